#include "replica/writes/data_limit.hpp"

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
  if (!limits_.may_evict || !eviction.settings().has_policy() || eviction.is_suspended()) return 0;
  if (machine_.tiering().is_on) return limits_.maxmemory / 16 * 13;
  return share_of(limits_.maxmemory);
}

std::uint64_t DataLimit::pinned_part_of(std::uint64_t bytes) const {
  const kv::ColdTotals cold = machine_.cold_totals();
  return bytes - std::min(bytes, can_cool_ ? cold.coolable_memory : 0) + cold.misplaced_memory;
}

std::uint64_t DataLimit::lasting_pinned_bytes() const {
  const std::uint64_t bytes = pinned_bytes();
  return can_cool_ ? bytes : bytes - std::min(bytes, machine_.cold_totals().coolable_memory);
}

// With an eviction policy, less is kept free, so that eviction holds writes back before they are
// refused.
std::uint64_t DataLimit::kept_free_bytes() const {
  return limits_.maxmemory / (own_bytes() == 0 ? 8 : 32);
}

// `maxmemory` is compared with the estimate of the data and not with the heap, which varies with
// the batches and snapshots under way.
kv::MemoryBudget DataLimit::tiered_budget(std::uint64_t heap_bytes) const {
  kv::MemoryBudget budget = kv::MemoryBudget::of(
      limits_.maxmemory, pinned_bytes() + kept_free_bytes(), machine_.footprint());
  budget.request_bytes_max = limits_.request_bytes_max;
  if (limits_.heap_bytes_max == 0) return budget;
  const auto by_heap = kv::MemoryBudget::of(limits_.heap_bytes_max, pinned_part_of(heap_bytes),
                                            machine_.footprint());
  budget.footprint_max = std::min(budget.footprint_max, by_heap.footprint_max);
  return budget;
}

// The log and two snapshots take up to four times the memory. A third of the rest is for garbage in
// the cold files, and for the copies that remove it.
kv::MemberRoom DataLimit::room(const DiskBytes& disk, std::uint64_t snapshot_log_bytes) const {
  if (limits_.maxmemory == 0) return {};
  const std::uint64_t unit = std::max(limits_.maxmemory, snapshot_log_bytes);
  const auto room_in = [&](std::uint64_t bytes) -> std::uint64_t {
    return bytes == UINT64_MAX ? 0 : (bytes - 4 * std::min(unit, bytes / 8)) / 3 * 2 + 1;
  };
  const kv::ColdTotals cold = machine_.cold_totals();
  const auto memory = static_cast<double>(machine_.memory() + cold.saved_memory);
  const auto footprint = static_cast<double>(machine_.footprint() + cold.covered_weight);
  const double share = std::min((footprint + 1) / (memory + 1), 1.0) * 7 / 8;
  return {static_cast<std::uint64_t>(static_cast<double>(limits_.maxmemory) * share) + 1,
          room_in(disk.most), room_in(disk.now)};
}

// Producers fill the memory while the heap is at its lowest. Buffers or a snapshot then take it
// above the limit, and would use up the reserves of the workers (see kv::Bookkeeping). So in a full
// store, the limit stays at the footprint at which it became full, and falls only with the data.
// That leaves no room for other writes, and it ends when the heap is far above the limit.
kv::MemoryBudget DataLimit::budget_for_writes(std::uint64_t heap_bytes) {
  constexpr std::uint64_t kToleranceDivisor = 4;
  kv::MemoryBudget budget = current_budget(heap_bytes);
  if (budget.maxmemory < kv::kRealMaxmemoryMin ||
      !kv::has(machine_.rules(), kv::feature::kWorkerReserve))
    return budget;
  full_at_ = std::max(budget.footprint_max, std::min(full_at_, machine_.footprint()));
  budget.footprint_max +=
      std::min(full_at_ - budget.footprint_max, budget.maxmemory / kToleranceDivisor);
  return budget;
}

std::uint64_t DataLimit::room_bytes(std::uint64_t heap_bytes) const {
  const kv::MemoryBudget budget = current_budget(heap_bytes);
  if (!budget.is_set()) return UINT64_MAX;
  return budget.footprint_max - std::min(budget.footprint_max, machine_.footprint());
}

kv::MemoryBudget DataLimit::current_budget(std::uint64_t heap_bytes) const {
  if (machine_.tiering().is_on) return tiered_budget(heap_bytes);
  // The data must still fit after a node loads it from a snapshot. It may need more heap then,
  // because copies of a key no longer share their memory. So count at least machine_.memory(),
  // which estimates the size without sharing.
  if (limits_.heap_bytes_max != 0) heap_bytes = std::max(heap_bytes, machine_.memory());
  heap_bytes = pinned_part_of(heap_bytes);  // values may still be cold after tiering has ended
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
  const std::uint64_t lasting =
      eviction.is_indexing()
          ? 0
          : machine_.memory() + machine_.cold_totals().saved_memory - store.bytes;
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

bool DataLimit::would_evict_for(NodeId peer) const {
  const auto told = peers_.find(peer);
  if (told == peers_.end() || told->second.bytes == 0) return false;
  const std::uint64_t smallest = smallest_bytes();
  return told->second.bytes <
         std::min(lasting_pinned_bytes(), smallest == 0 ? UINT64_MAX : smallest);
}

}  // namespace holdfast::replica
