#include "kv/core/memory_growth.hpp"

#include <algorithm>
#include <utility>

namespace holdfast::kv {
namespace {

constexpr std::uint64_t kTakingDivisor = 8;  // see is_too_much()

}  // namespace

std::uint64_t MemoryGrowth::end_of_reserves(const MemoryBudget& budget) {
  const std::uint64_t reserves = budget.maxmemory / kTakingDivisor + budget.request_bytes_max;
  return budget.footprint_max + std::min(reserves, UINT64_MAX - budget.footprint_max);
}

// A deletion is never refused, even if the feed entries that it causes are larger than the data
// that it frees.
bool MemoryGrowth::may_add_data(const Command& spec) {
  return spec.is_write() && spec.reach == Reach::kKeys && !spec.is_internal() &&
         !spec.has(flag::kFreesSpace | flag::kAdmin);
}

void MemoryGrowth::note_write(const Command& spec, const Write& write) {
  now_ = write.footprint;
  if (budget_.request_bytes_max != 0) held_ = write.held_bytes;
  has_added_lasting_key_ |= write.has_added_lasting_key;
  has_growing_command_ |= spec.has(flag::kDenyOom);
  if (exhausted_at_ != UINT64_MAX) may_have_added_ |= may_add_data(spec);
  if (write.has_changed_keys && !std::exchange(has_changed_keys_, true)) {
    has_taken_first_ = spec.takes_out();
  }
}

// A request may copy data before it deletes the original, so it may exceed the limit temporarily.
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

// A queue worker must be able to write a lock or an event for each job, or a full queue would never
// drain. So there are two reserves above the limit. The smaller reserve is for requests that only
// do such bookkeeping. The larger one is for requests that begin by removing an element, so
// producers can't use it up.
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
