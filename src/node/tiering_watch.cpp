#include "node/tiering_watch.hpp"

#include <algorithm>
#include <vector>

#include "kv/store/index_definitions.hpp"
#include "kv/store/key_scan.hpp"

namespace holdfast::node {
namespace {

constexpr std::uint64_t kSampledKeysPerStep = 32;
constexpr std::uint64_t kSampledKeysMin = 128;
// At this size the sums of the sample are halved, so that the estimate follows changes of the data.
constexpr std::uint64_t kSampledKeysMax = 4096;

// Returns null if the chosen key has expired. The choice goes by hash position, so it does not
// depend on the layout of the tables. REQUIRES: the keyspace has keys.
const kv::Entry* pick_entry(const kv::Keyspace& keyspace, Prng& prng) {
  const std::uint16_t slot = keyspace.tables().slot_of(prng.below(keyspace.size())).first;
  std::vector<kv::PositionedKey> keys;
  kv::add_keys(keyspace, slot, prng.next() >> (64 - kv::kHashPositionBits), 1, keys);
  if (keys.empty()) kv::add_keys(keyspace, slot, 0, 1, keys);
  return keys.empty() ? nullptr : keyspace.find(keys.front().key);
}

// Returns the rule that the database would have with tiering.
kv::ColdRule rule_with_tiering(const kv::StateMachine& machine, std::uint32_t database) {
  kv::ColdRule rule{.is_on = true};
  for (const auto& [name, defined] : machine.index_definitions().all()) {
    if (name.first != database) continue;
    for (const std::string& prefix : defined.definition->prefixes) rule.indexed_prefixes[prefix];
  }
  return rule;
}

}  // namespace

// Each database gets its share of the picks: the keys of all databases are numbered in a row, and
// the picks are evenly spaced in that row.
void TieringWatch::sample_keys(const kv::StateMachine& machine) {
  const std::uint64_t spacing = machine.key_count() / kSampledKeysPerStep + 1;
  std::uint64_t next = sample_.prng.below(spacing);
  for (const kv::DatabaseCounts& database : machine.databases()) {
    if (next < database.keys) {
      const kv::ColdRule rule = rule_with_tiering(machine, database.number);
      for (; next < database.keys; next += spacing, ++sample_.keys) {
        const kv::Entry* entry = pick_entry(machine.keyspace(database.number), sample_.prng);
        if (entry != nullptr && rule.covers(*entry))
          sample_.coolable_bytes += kv::memory_beyond_stub(*entry);
      }
    }
    next -= database.keys;
  }
  if (sample_.keys < kSampledKeysMax) return;
  sample_.keys /= 2;
  sample_.coolable_bytes /= 2;
}

void TieringWatch::update(Instant now, const kv::StateMachine& machine,
                          const replica::TieringStatus& status, const health::MemoryFacts& memory) {
  reads_.add(now, {.lookups = status.lookups,
                   .reads = status.loads.reads,
                   .read_time = status.loads.read_time});
  const bool is_nearly_full = health::is_near(memory.lasting_bytes(), memory.max_bytes) ||
                              health::is_near(memory.resident_bytes, memory.machine_bytes);
  if (is_nearly_full && !status.is_on) {
    sample_keys(machine);
  } else {
    sample_ = {};
  }
}

health::TieringFacts TieringWatch::facts(const kv::StateMachine& machine,
                                         const replica::TieringStatus& status) const {
  if (status.is_on || sample_.keys < kSampledKeysMin) return {.reads = reads_.facts()};
  const std::uint64_t estimate = sample_.coolable_bytes / sample_.keys * machine.key_count();
  return {.reads = reads_.facts(), .coolable_bytes = std::min(estimate, machine.memory())};
}

}  // namespace holdfast::node
