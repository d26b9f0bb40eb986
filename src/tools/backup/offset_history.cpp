#include "tools/backup/offset_history.hpp"

#include <algorithm>
#include <iterator>

#include "base/time_shift.hpp"

namespace holdfast::tools {

bool OffsetHistory::note(Step step) {
  const auto later = std::ranges::upper_bound(steps_, step.cluster_ms, {}, &Step::cluster_ms);
  const std::uint64_t known_ms = later == steps_.begin() ? 0 : std::prev(later)->offset_ms;
  if (known_ms == step.offset_ms || std::ranges::count(steps_, step) > 0) return false;
  if (step.offset_ms > step.cluster_ms) return false;  // no cluster has such an offset
  steps_.insert(later, step);
  find_lasting_steps();
  return true;
}

// If the cluster has returned to an earlier offset, the offsets in between came from clocks that
// were wrong for a while. The earlier one was right all the time.
void OffsetHistory::find_lasting_steps() {
  constexpr std::uint64_t kSameOffsetMs = 1000;
  std::vector<Step> all{Step()};
  all.insert(all.end(), steps_.begin(), steps_.end());
  lasting_.clear();
  for (auto end = all.end(); end != all.begin();) {
    const Step& last = *std::prev(end);
    end = std::find_if(all.begin(), end, [&](const Step& step) {
      const auto [low_ms, high_ms] = std::minmax(step.offset_ms, last.offset_ms);
      return high_ms - low_ms < kSameOffsetMs;
    });
    lasting_.push_back(last);
    if (*end != last) lasting_.push_back(*end);
  }
}

std::uint64_t OffsetHistory::unix_ms(std::uint64_t cluster_ms) const {
  std::uint64_t ms = cluster_ms;
  for (const Step& step : lasting_) {
    ms = std::min(ms, TimeShift(step.offset_ms, 0)(std::max(cluster_ms, step.cluster_ms)));
    if (step.cluster_ms <= cluster_ms) break;
  }
  return ms;
}

void OffsetHistory::encode(Writer& out) const {
  out.put(static_cast<std::uint32_t>(steps_.size()));
  for (const Step& step : steps_) {
    out.put(step.cluster_ms);
    out.put(step.offset_ms);
  }
}

OffsetHistory OffsetHistory::decode(Reader& in) {
  OffsetHistory history;
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left) {
    const Step& step = history.steps_.emplace_back(Step{in.u64(), in.u64()});
    if (step.offset_ms > step.cluster_ms) in.fail();
  }
  if (!in.ok() || !std::ranges::is_sorted(history.steps_, {}, &Step::cluster_ms)) {
    in.fail();
    return {};
  }
  history.find_lasting_steps();
  return history;
}

}  // namespace holdfast::tools
