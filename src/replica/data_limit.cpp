#include "replica/data_limit.hpp"

#include <algorithm>
#include <utility>

#include "kv/state/eviction.hpp"

namespace holdfast::replica {

namespace {

constexpr Duration kOverheadPeriod = std::chrono::milliseconds(500);
constexpr Duration kPeerLimitLasts = std::chrono::seconds(3);
// The writes that the leader proposes ahead of evictions add less than this.
constexpr std::uint64_t kOvershootBytes = 32 << 20;

}  // namespace

// The caches' estimate is the better one, but with a volatile policy they lack the lasting keys.
std::uint64_t DataLimit::data_bytes() const {
  const auto caches = machine_.eviction().caches();
  std::uint64_t cached = 0;
  for (const kv::Cache& cache : caches) cached += cache.bytes;
  return caches.back().rule.scope.needs_expiry ? std::max(cached, machine_.footprint()) : cached;
}

std::uint64_t DataLimit::note_overhead(Instant now, std::uint64_t bytes) {
  if (now >= period_end_) {
    earlier_overhead_ = std::exchange(overhead_, UINT64_MAX);
    period_end_ = now + kOverheadPeriod;
  }
  overhead_ = std::min(overhead_, bytes);
  return std::min(overhead_, earlier_overhead_);
}

kv::MemoryBudget DataLimit::set_memory(Instant now, std::uint64_t maxmemory,
                                       std::uint64_t used_bytes) {
  std::erase_if(peers_, [&](const auto& peer) { return now - peer.second.at > kPeerLimitLasts; });
  own_bytes_ = 0;
  if (maxmemory == 0) return {};
  const kv::Eviction& eviction = machine_.eviction();
  const std::uint64_t footprint = machine_.footprint();
  if (!eviction.settings().has_policy() || eviction.is_suspended()) {
    return kv::MemoryBudget::of(maxmemory, used_bytes, footprint);
  }
  const auto unlimited = kv::MemoryBudget::of(maxmemory, 0, footprint + kOvershootBytes);
  if (eviction.is_indexing()) return unlimited;  // the size of the data is not known yet
  const std::uint64_t data = data_bytes();
  const std::uint64_t rest =
      used_bytes - std::min<std::uint64_t>(used_bytes, data + machine_.snapshot_bytes_waiting());
  const std::uint64_t overhead = std::min(note_overhead(now, rest), maxmemory / 2);
  own_bytes_ = maxmemory - overhead;
  const kv::Cache& store = eviction.caches().back();
  const std::uint64_t lasting = data - store.bytes + eviction.feed_bytes(store);
  if (store.rule.scope.needs_expiry || lasting >= own_bytes_) {
    return kv::MemoryBudget::of(maxmemory, overhead + lasting, footprint);
  }
  return unlimited;
}

std::uint64_t DataLimit::smallest_bytes() const {
  std::uint64_t smallest = own_bytes_;
  for (const auto& [peer, told] : peers_) {
    if (told.bytes != 0 && (smallest == 0 || told.bytes < smallest)) smallest = told.bytes;
  }
  return smallest;
}

}  // namespace holdfast::replica
