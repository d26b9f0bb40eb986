#include "node/tiering_watch.hpp"

#include <algorithm>
#include <vector>

#include "base/prng.hpp"
#include "health/rooms.hpp"
#include "kv/state/eviction.hpp"
#include "kv/store/index_definitions.hpp"
#include "kv/store/key_scan.hpp"

namespace holdfast::node {
namespace {

constexpr std::size_t kSampledKeys = 512;
constexpr std::size_t kSampledKeysWithRoom = 32;  // while half of the memory is free

// Returns null if the chosen key has expired. The choice goes by hash position, so it does not
// depend on the layout of the tables. REQUIRES: the keyspace has keys.
const kv::Entry* pick_entry(const kv::Keyspace& keyspace, Prng& prng) {
  const std::uint16_t slot = keyspace.tables().slot_of(prng.below(keyspace.size())).first;
  std::vector<kv::PositionedKey> keys;
  kv::add_keys(keyspace, slot, prng.next() >> (64 - kv::kHashPositionBits), 1, keys);
  if (keys.empty()) kv::add_keys(keyspace, slot, 0, 1, keys);
  return keys.empty() ? nullptr : keyspace.find(keys.front().key);
}

// Estimates the share of KeyTables::Totals::tierable_memory that no index keeps in memory.
// REQUIRES: the keyspace has keys.
double unindexed_share(const kv::Keyspace& keyspace, const kv::ColdRule& rule,
                       std::size_t samples) {
  const kv::ColdRule without_indexes{.is_on = true};
  Prng prng{1};
  double tierable = 0;
  double coolable = 0;
  for (std::size_t left = std::min(samples, 4 * keyspace.size()); left > 0; --left) {
    const kv::Entry* entry = pick_entry(keyspace, prng);
    if (entry == nullptr) continue;
    const bool is_long = kv::long_weight_of(*entry) > 0;
    if (!is_long && !without_indexes.covers(*entry)) continue;
    const auto bytes = static_cast<double>(kv::memory_beyond_stub(*entry));
    tierable += bytes;
    if (is_long || rule.covers(*entry)) coolable += bytes;
  }
  return tierable == 0 ? 0 : coolable / tierable;
}

// Returns the memory that tiering would save. That is exact for a database without indexes. The
// other databases are estimated from `samples` keys each.
std::uint64_t coolable_memory(const kv::StateMachine& machine, std::size_t samples) {
  std::uint64_t sum = 0;
  for (const kv::DatabaseCounts& database : machine.databases()) {
    const kv::Keyspace& keyspace = machine.keyspace(database.number);
    const std::uint64_t bytes = keyspace.tables().totals().tierable_memory;
    if (bytes == 0) continue;
    const kv::ColdRule rule =
        kv::ColdRule::with_indexes(machine.index_definitions(), database.number, machine.rules());
    if (rule.indexed_prefixes.empty()) {
      sum += bytes;
    } else {
      sum += static_cast<std::uint64_t>(static_cast<double>(bytes) *
                                        unindexed_share(keyspace, rule, samples));
    }
  }
  return sum;
}

}  // namespace

void TieringWatch::update(Instant now, const replica::TieringStatus& status) {
  reads_.add(now, {.lookups = status.lookups,
                   .reads = status.loads.reads,
                   .read_time = status.loads.read_time});
  if (status.is_on && status.room.shared_disk_bytes != 0) {
    shared_disk_bytes_.add(status.room.shared_disk_bytes);
  } else {
    shared_disk_bytes_ = {};
  }
}

health::TieringFacts TieringWatch::facts(const replica::TieringStatus& status,
                                         const health::MemoryFacts& memory) const {
  const kv::StateMachine& machine = node_.replica.machine();
  health::TieringFacts facts{.reads = reads_.facts(),
                             .room = {status.room.disk_bytes, status.room.shared_disk_bytes},
                             .cooling_failure = status.cooling_failure};
  if (status.is_on) {
    if (shared_disk_bytes_.value() != 0) facts.room.shared_disk_bytes = shared_disk_bytes_.value();
    const kv::DiskLimit limit = machine.tiering().limit_of_disks();
    facts.limiting_node = limit.node;
    facts.is_limit_shared = limit.is_shared;
    for (const auto& [learner, reason] : status.unfit_learners) {
      if (!reason.empty()) facts.unfit_learners[std::to_string(learner.value())] = reason;
    }
    return facts;
  }
  const std::uint64_t whole = machine.memory() + status.bytes;
  const std::uint64_t limit = memory.max_bytes != 0 ? memory.max_bytes : memory.machine_bytes;
  const bool is_half_full = limit != 0 && std::max(whole, memory.used_bytes) > limit / 2;
  facts.coolable_bytes =
      std::min(coolable_memory(machine, is_half_full ? kSampledKeys : kSampledKeysWithRoom), whole);
  facts.needs = {.memory_bytes = whole - facts.coolable_bytes,
                 .disk_bytes = status.data_bytes,
                 .has_policy = machine.eviction().settings().has_policy()};
  return facts;
}

// A voter must have some room to spare before it counts as recovered, so that data at its limit
// does not fill the log.
void TieringWatch::log_rooms(const health::View& view) {
  const std::uint64_t bytes = health::tiered_data_bytes(view);
  std::erase_if(without_room_, [&](NodeId id) { return view.find(id) == nullptr; });
  for (const health::Member& member : view.reporting()) {
    if (member.is_voter() && health::lacks_room(*member.facts, bytes)) {
      if (!without_room_.insert(member.id).second) continue;
      const health::Problem problem = health::room_problem(member, bytes);
      node_.log(LogLevel::kWarning, "{} {}", problem.text, problem.advice);
    } else if (!health::lacks_room(*member.facts, bytes + bytes / 32) &&
               without_room_.erase(member.id) > 0) {
      node_.log(LogLevel::kInfo, "node {} has room for the data again", member.id.value());
    }
  }
}

}  // namespace holdfast::node
