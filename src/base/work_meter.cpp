#include "base/work_meter.hpp"

namespace holdfast {

// Each price is close to the best-case time of its operation, with all data in the CPU caches. The
// counted work thus errs on the low side, so a work limit never stops a request too early.
// bench/work compares the prices with measured times.
constexpr std::array<EffortPrice, kEffortCount> kEffortPrices = [] {
  std::array<EffortPrice, kEffortCount> prices{};
  const auto set = [&](Effort effort, std::uint32_t fixed_ns, std::uint32_t per_unit_ps) {
    prices[std::to_underlying(effort)] = {1000 * fixed_ns, per_unit_ps};
  };
  set(Effort::kKeySearch, 36, 500);
  set(Effort::kKeyChange, 50, 6000);
  set(Effort::kKeyCopy, 200, 9000);
  set(Effort::kKeyVisit, 0, 32000);
  set(Effort::kSlotVisit, 0, 2000);
  set(Effort::kFirstChange, 0, 27000);
  set(Effort::kUndoCopy, 400, 800);
  set(Effort::kFeedSearch, 20, 28000);
  set(Effort::kEvent, 60, 0);
  set(Effort::kDatabaseSwap, 600, 1000);
  set(Effort::kDatabaseSums, 0, 4000);
  set(Effort::kVisit, 0, 7000);
  set(Effort::kPick, 14, 1500);
  set(Effort::kComparison, 0, 800);
  set(Effort::kHashSearch, 20, 8000);
  set(Effort::kHashChange, 55, 7000);
  set(Effort::kIntegerSearch, 8, 1000);
  set(Effort::kIntegerChange, 40, 100);
  set(Effort::kScoreSearch, 15, 6000);
  set(Effort::kScoreChange, 150, 28000);
  set(Effort::kIndexChange, 0, 190000);
  set(Effort::kIdSearch, 3, 5800);
  set(Effort::kIdChange, 130, 12500);
  set(Effort::kGroupSearch, 10, 6000);
  set(Effort::kGroupChange, 100, 45000);
  set(Effort::kListChange, 30, 3000);
  set(Effort::kLeafDigest, 0, 2200);
  set(Effort::kCut, 100, 130000);
  set(Effort::kSorting, 0, 5000);
  set(Effort::kCopy, 0, 24);
  set(Effort::kParsing, 10, 300);
  set(Effort::kChecksum, 0, 500);
  set(Effort::kBitOperation, 0, 300);
  set(Effort::kLongFloat, 150, 13000);
  set(Effort::kGlobParsing, 40, 1000);
  set(Effort::kGlobMatch, 9, 800);
  set(Effort::kBitField, 10, 600);
  set(Effort::kRegisters, 0, 450);
  set(Effort::kPlace, 25, 0);
  set(Effort::kRoughDistance, 35, 0);
  set(Effort::kDistance, 330, 0);
  set(Effort::kAccessRules, 5, 2200);
  set(Effort::kOwnReply, 45, 0);
  set(Effort::kCompilation, 16000, 16000);
  set(Effort::kCodeIndex, 0, 50000);
  set(Effort::kJsonStep, 20, 350);
  set(Effort::kJsonNames, 0, 4000);
  set(Effort::kJsonParsing, 16, 1200);
  set(Effort::kJsonDouble, 25, 1200);
  set(Effort::kJsonPath, 30, 18000);
  set(Effort::kJsonChange, 50, 700);
  return prices;
}();

}  // namespace holdfast
