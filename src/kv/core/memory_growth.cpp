#include "kv/core/memory_growth.hpp"

#include <algorithm>
#include <utility>

namespace holdfast::kv {

std::uint64_t MemoryGrowth::end_of_reserves(const MemoryBudget& budget) {
  const std::uint64_t reserves = budget.maxmemory / kTakingDivisor + budget.request_bytes_max;
  return budget.footprint_max + std::min(reserves, UINT64_MAX - budget.footprint_max);
}

// Whether the command may grow the data. This includes commands without flag::kDenyOom, such as
// XREADGROUP. Deletions don't count, although they can add entries to a change feed, because they
// must never be refused.
bool MemoryGrowth::may_add_data(const Command& spec) {
  return spec.is_write() && spec.reach == Reach::kKeys && !spec.is_internal() &&
         !spec.has(flag::kFreesSpace | flag::kAdmin);
}

void MemoryGrowth::note_write(const Command& spec, const Write& write) {
  now_ = write.footprint;
  if (budget_.request_bytes_max != 0)
    held_ = write.held_bytes - std::min(write.held_bytes, removed_coolable_);
  has_added_lasting_key_ |= write.has_added_lasting_key;
  has_growing_command_ |= grows(spec, budget_);
  if (exhausted_at_ != UINT64_MAX) may_have_added_ |= may_add_data(spec);
  if (write.has_changed_keys && !std::exchange(has_changed_keys_, true)) {
    has_taken_first_ = spec.takes_out();
  }
}

// A request is stopped midway if it exceeds this ceiling. The ceiling lies above the memory limit,
// because a request may need extra memory briefly, as when it copies data and deletes the original.
std::uint64_t MemoryGrowth::ceiling() const {
  constexpr std::uint64_t kRoomBytes = 16 << 20;
  const std::uint64_t limit = std::max(first_, budget_.footprint_max);
  const std::uint64_t room =
      budget_.request_bytes_max != 0 ? budget_.request_bytes_max : kRoomBytes + first_ / 2;
  return limit + std::min(room, UINT64_MAX - limit);
}

bool MemoryGrowth::has_grown_beyond_limit() const {
  return has_growing_command_ && !may_exceed_ && now_ > std::max(first_, budget_.footprint_max);
}

// As in Redis, the command that crosses the limit is allowed. So is one that removes an element,
// such as LMOVE, because it adds at most a key for that element.
bool MemoryGrowth::is_too_much_for_one(const Command& spec) const {
  if (has_grown_beyond_reserves()) return true;
  if (!has_grown_beyond_limit() || has_taken_first_) return false;
  return pins(spec, budget_) || (was_full() && (!bookkeeping_ || is_too_much()));
}

// In a full store, the workers of a job queue must still be able to write, or the queue would never
// drain. A request that begins by removing an element, such as a job, has the largest reserve.
// Producers don't begin that way, so they can't use it up. Bookkeeping has the smaller reserves.
bool MemoryGrowth::is_too_much() const {
  if (has_grown_beyond_reserves()) return true;
  if (!has_grown_beyond_limit()) return false;
  const std::uint64_t excess = now_ - budget_.footprint_max;
  const std::uint64_t growth = now_ - first_;
  if (has_taken_first_ && budget_.maxmemory < kRealMaxmemoryMin) return false;
  if (has_taken_first_) return excess > budget_.maxmemory / kTakingDivisor;
  if (bookkeeping_) return excess > bookkeeping_->reserve(growth, budget_.maxmemory);
  // Older rules have only this reserve, and only for transactions and scripts.
  const bool is_small = !has_added_lasting_key_ && growth <= Bookkeeping::kSmallBytes;
  return !is_small || excess > Bookkeeping::small_reserve(budget_.maxmemory);
}

}  // namespace holdfast::kv
