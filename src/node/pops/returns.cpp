#include "node/pops/returns.hpp"

#include <algorithm>

namespace holdfast::node {

// No round ends while a shard is down. So at the limit of rounds, the numbers join the last round,
// whose confirmations start over.
void Returns::add(const NumberSet& numbers) {
  constexpr std::size_t kRoundsMax = 16;
  if (rounds_.size() < kRoundsMax) rounds_.emplace_back();
  Round& round = rounds_.back();
  round.id = ++last_round_;
  round.numbers.add(numbers);
  round.unconfirmed = SlotSet({0, kHomeSlot});
}

NumberSet Returns::confirm(std::uint64_t round, const SlotSet& slots) {
  NumberSet finished;
  for (Round& earlier : rounds_) {
    if (earlier.id <= round) earlier.unconfirmed.remove(slots);
    if (earlier.unconfirmed.empty()) finished.add(earlier.numbers);
  }
  std::erase_if(rounds_, [](const Round& earlier) { return earlier.unconfirmed.empty(); });
  return finished;
}

NumberSet Returns::numbers() const {
  NumberSet all;
  for (const Round& round : rounds_) all.add(round.numbers);
  return all;
}

// The last round has the fewest confirmations.
bool Returns::awaits(const SlotSet& slots) const {
  return !rounds_.empty() && std::ranges::any_of(slots.spans(), [this](SlotSpan span) {
    return !rounds_.back().unconfirmed.within(span).empty();
  });
}

}  // namespace holdfast::node
