#include "replica/data_limit.hpp"

#include <algorithm>

#include "base/patience.hpp"
#include "kv/state/eviction.hpp"

namespace holdfast::replica {

namespace {

constexpr Duration kPeerLimitLasts = std::chrono::seconds(3);
// An upper bound on the data added by writes that the leader proposes before evictions catch up.
constexpr std::uint64_t kOvershootBytes = 32 << 20;

}  // namespace

void DataLimit::set_limits(Instant now, const MemoryLimits& limits) {
  std::erase_if(
      peers_, [&](const auto& peer) { return now - peer.second.at > stretched(kPeerLimitLasts); });
  limits_ = limits;
}

std::uint64_t DataLimit::own_bytes() const {
  const kv::Eviction& eviction = machine_.eviction();
  if (!eviction.settings().has_policy() || eviction.is_suspended()) return 0;
  return share_of(limits_.maxmemory);
}

kv::MemoryBudget DataLimit::budget_for_writes(std::uint64_t heap_bytes) {
  // The data must still fit after a node loads it from a snapshot. It may need more heap then,
  // because copies of a key no longer share their memory. So count at least machine_.memory(),
  // which estimates the size without sharing.
  if (limits_.heap_bytes_max != 0 && kv::has(machine_.rules(), kv::feature::kStateMemory))
    heap_bytes = std::max(heap_bytes, machine_.memory());
  const std::uint64_t footprint = machine_.footprint();
  const auto footprint_at = [&](std::uint64_t limit, std::uint64_t used) {
    return kv::MemoryBudget::of(limit, used, footprint).footprint_max;
  };
  kv::MemoryBudget budget = kv::MemoryBudget::of(limits_.maxmemory, heap_bytes, footprint);
  budget.request_bytes_max = limits_.request_bytes_max;
  const std::uint64_t limit = own_bytes();
  if (limit == 0) return budget;

  // Until the eviction index is complete, the size of the unevictable data is unknown: assume 0.
  const kv::Eviction& eviction = machine_.eviction();
  const kv::Cache& store = eviction.caches().back();
  const std::uint64_t lasting = eviction.is_indexing() ? 0 : machine_.memory() - store.bytes;
  const bool may_last = store.rule.scope.needs_expiry || lasting >= limit;
  const std::uint64_t overshoot = std::min(kOvershootBytes, UINT64_MAX - limit);
  budget.footprint_max =
      may_last ? footprint_at(limit, lasting) : footprint_at(limit + overshoot, 0);
  if (limits_.heap_bytes_max != 0) {
    budget.footprint_max =
        std::min(budget.footprint_max, footprint_at(limits_.heap_bytes_max, heap_bytes));
  }
  return budget;
}

std::uint64_t DataLimit::smallest_bytes() const {
  std::uint64_t smallest = own_bytes();
  for (const auto& [peer, told] : peers_) {
    const raft::Member* member = core_.membership().find(peer);
    if (told.bytes == 0 || member == nullptr || !(member->votes || member->voted)) continue;
    if (smallest == 0 || told.bytes < smallest) smallest = told.bytes;
  }
  return smallest;
}

}  // namespace holdfast::replica
