#include "kv/core/bookkeeping.hpp"

#include <algorithm>

namespace holdfast::kv {

void Bookkeeping::note_addition(const Addition& addition) {
  if (first_.bytes == 0) first_ = addition;
  elements_max_ = std::max(elements_max_, addition.elements);
  if (addition.elements == 0) loose_bytes_ += addition.bytes;
  if (addition.target == Target::kExpiringString) expiring_string_bytes_ += addition.bytes;
  has_pushed_ |= addition.target == Target::kList;
  has_registered_ |= addition.target == Target::kSet || addition.target == Target::kExpiringHash;
  has_locked_ |= addition.target == Target::kLock;
}

void Bookkeeping::note_keys(std::int64_t lasting, std::int64_t expiring) {
  lasting_keys_ += lasting;
  has_set_expiry_ |= expiring > 0;
}

std::uint64_t Bookkeeping::reserve(std::uint64_t growth, std::uint64_t maxmemory) const {
  constexpr std::uint64_t kShareDivisor = 64;
  // The first element is free, so that a worker can note a job of any size.
  const auto is_short = [&](std::uint64_t elements) {
    return elements <= 1 || growth <= maxmemory / kShareDivisor / (elements - 1);
  };
  const bool is_small = growth <= kSmallBytes;
  const std::uint64_t result_bytes = has_published_ ? expiring_string_bytes_ : 0;
  if (!has_pushed_ && is_short(elements_max_) && loose_bytes_ - result_bytes <= kSmallBytes) {
    if (has_registered_ || result_bytes > 0 || (has_locked_ && is_small))
      return 3 * small_reserve(maxmemory);
    if (has_set_expiry_) return small_reserve(maxmemory);
  }
  // A small request may end with a push, as when BullMQ returns a stalled job or reports progress.
  const bool begins_with_backlog = first_.target == Target::kList || !is_short(first_.elements);
  return is_small && lasting_keys_ <= 0 && !begins_with_backlog ? small_reserve(maxmemory) : 0;
}

}  // namespace holdfast::kv
