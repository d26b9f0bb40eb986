#include "kv/core/memory_growth.hpp"

#include <algorithm>
#include <utility>

namespace holdfast::kv {
namespace {

// Requests that begin by removing an element may exceed the memory limit by `maxmemory` divided by
// this number; see is_too_much().
constexpr std::uint64_t kTakingDivisor = 8;

}  // namespace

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
  if (budget_.request_bytes_max != 0) held_ = write.held_bytes;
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

// In a full store, the workers of a job queue must still be able to write a lock or an event for
// each job, or the queue would never drain. So two kinds of requests may exceed the limit:
//  - Bookkeeping may exceed it by maxmemory / 32. A request counts as bookkeeping if it adds few
//    bytes, and all its new keys have an expiry.
//  - A request that begins by removing an element, such as a job, may exceed it by maxmemory / 8.
//    Producers don't begin that way, so they can't use up this larger reserve.
bool MemoryGrowth::is_too_much() const {
  constexpr std::uint64_t kBookkeepingBytes = 1024;
  constexpr std::uint64_t kBookkeepingDivisor = 32;
  if (has_grown_beyond_reserves()) return true;
  if (!has_grown_beyond_limit()) return false;
  const std::uint64_t excess = now_ - budget_.footprint_max;
  if (has_taken_first_ && budget_.maxmemory < kRealMaxmemoryMin) return false;
  if (has_taken_first_) return excess > budget_.maxmemory / kTakingDivisor;
  const bool is_bookkeeping = !has_added_lasting_key_ && now_ - first_ <= kBookkeepingBytes;
  return !is_bookkeeping || excess > budget_.maxmemory / kBookkeepingDivisor;
}

}  // namespace holdfast::kv
