#pragma once

#include <cstdint>
#include <string>

#include "base/checksum.hpp"
#include "base/codec.hpp"
#include "kv/machine/state.hpp"

namespace holdfast::sim {

// Whether the sums of memory equal those of the single keys. It visits all keys.
inline bool has_right_account(const kv::StateMachine& machine) {
  const kv::Databases& databases = machine.contents().databases;
  std::uint64_t memory = 0, footprint = 0, size = 0, cached = 0, unswept = 0;
  kv::ColdTotals cold;
  for (const kv::Keyspace& keyspace : databases) {
    footprint += keyspace.footprint();
    keyspace.for_each([&](const kv::Entry& entry) {
      const bool is_indexed = keyspace.cache_index().member_of(entry) != nullptr;
      memory += is_indexed ? cached_bytes_of(entry) : memory_of(entry);
      cached += is_indexed ? cached_bytes_of(entry) : 0;
      ++size;
      cold.add(cold_totals_of(entry, keyspace.tables().cold_rule()), 1);
      const auto* set = entry.resident<collection::SortedSet>();
      if (set != nullptr && set->is_worth_sweeping()) ++unswept;
    });
  }
  for (const kv::Cache& cache : databases.caches()) cached -= cache.bytes;
  return memory == databases.memory() && footprint == databases.footprint() &&
         size == databases.size() && cached == 0 && unswept == databases.unswept() &&
         cold == databases.cold();
}

// Returns a digest of the part of the state that a refused request must leave as it is: keys,
// revisions, functions, users and settings. It may be called between two requests of an entry, too.
inline std::uint64_t digest_of_data(kv::StateMachine& machine) {
  kv::State& state = machine.contents();
  std::string bytes = state.users.encoded();
  Writer out(bytes);
  out.put(state.databases.digest(state.rules));
  if (kv::has(state.rules, kv::feature::kWatchOfMissingKeys))
    out.put(state.databases.digest_of_removed_keys());
  out.put(state.libraries.digest());
  out.put_bytes(state.feeds.encoded());
  out.put(machine.index_definitions().digest());
  out.put_raw(machine.holds().encoded());
  out.put(machine.footprint());
  out.put(machine.next_expiry_ms().value_or(0));
  out.put(machine.key_events().bits());
  for (const kv::LimitSetting& setting : kv::limit_settings())
    out.put(state.request_limits.*setting.field);
  return checksum(bytes);
}

}  // namespace holdfast::sim
