#include "frontend/shared/abandoned_writes.hpp"

#include <utility>

#include "base/check.hpp"

namespace holdfast::frontend {

void AbandonedWrites::add(Write write, std::uint64_t client) {
  for (const std::uint16_t slot : {write.slot, kSummarySlot}) {
    Entry& entry = writes_[{write.stage, slot, write.close}];
    ++entry.count;
    entry.client = client;
  }
}

void AbandonedWrites::remove(Write write) {
  for (const std::uint16_t slot : {write.slot, kSummarySlot}) {
    const auto found = writes_.find({write.stage, slot, write.close});
    CHECK(found != writes_.end());
    if (--found->second.count > 0) continue;
    woken_.insert(woken_.end(), found->second.waiting.begin(), found->second.waiting.end());
    writes_.erase(found);
  }
  if (write.stage == Stage::kInInput) awaited_.erase(write.close);
  if (writes_.empty()) deadlines_.clear();
}

void AbandonedWrites::end_doubt() {
  for (const Write write : std::exchange(in_doubt_, {})) remove(write);
}

// Looks at the writes with the same stage and slot as `limit`. Returns the one with the highest
// `close` that is at most `limit.close`, or end() if there is none.
AbandonedWrites::Writes::iterator AbandonedWrites::find_newest(Write limit) {
  auto found = writes_.upper_bound(limit);
  if (found == writes_.begin()) return writes_.end();
  --found;
  const bool matches = found->first.stage == limit.stage && found->first.slot == limit.slot;
  return matches ? found : writes_.end();
}

// If several abandoned writes match, the client waits for the newest, which is likely to finish
// last. This avoids waking the client once for each closed connection.
bool AbandonedWrites::wait(std::uint64_t client, Stage stage, std::span<const std::uint16_t> slots,
                           std::uint64_t until) {
  if (slots.empty()) return false;
  auto newest = find_newest({stage, kAnySlot, until});
  for (const std::uint16_t slot : slots) {
    const auto found = find_newest({stage, slot == kAnySlot ? kSummarySlot : slot, until});
    if (found == writes_.end()) continue;
    if (newest == writes_.end() || found->first.close > newest->first.close) newest = found;
  }
  if (newest == writes_.end()) return false;
  auto& [write, entry] = *newest;
  entry.waiting.insert(client);
  if (stage == Stage::kInInput && awaited_.insert(write.close).second)
    woken_.push_back(entry.client);
  return true;
}

std::vector<std::uint64_t> AbandonedWrites::take_woken(Instant now) {
  while (!deadlines_.empty() && deadlines_.begin()->first <= now)
    woken_.push_back(deadlines_.extract(deadlines_.begin()).value().second);
  return std::exchange(woken_, {});
}

Instant AbandonedWrites::next_deadline() const {
  if (!woken_.empty()) return {};
  return deadlines_.empty() ? Instant::max() : deadlines_.begin()->first;
}

}  // namespace holdfast::frontend
