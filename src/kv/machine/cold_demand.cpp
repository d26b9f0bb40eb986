#include "kv/machine/cold_demand.hpp"

#include <algorithm>

#include "kv/cold/needed_parts.hpp"
#include "kv/cold/needed_values.hpp"
#include "kv/machine/index_demand.hpp"
#include "kv/machine/state.hpp"
#include "kv/request/transaction.hpp"
#include "kv/store/allowance.hpp"

namespace holdfast::kv {
namespace {

// Returns the work of reading the parts that have no copy.
std::uint64_t work_of_parts(const Call& call, const Entry& entry, std::size_t at,
                            std::uint32_t rules) {
  constexpr std::uint64_t kCountedWeightMax = 16 << 20;  // this fills any window
  if (call.row->needs_cells == needs_no_cells) return 0;
  const CellNeeds needs = cell_needs_of(*call.row, entry, call.args, at, rules);
  if (needs.is_unbounded) return std::min(entry.parts().weight, kCountedWeightMax);
  std::uint64_t work = 0;
  for_each_needed_part(entry, needs, kCountedWeightMax, [&](const PartStub& part) {
    const ColdValue& record = part.record();
    if (!part.file().loaded_values().has_copy(record.place)) work += record.summary.weight;
  });
  return work;
}

}  // namespace

void ColdDemand::add(const StateMachine& machine, const Call& call, bool counts_hot) {
  constexpr std::size_t kLongArgumentBytes = 16 << 10;
  if (!call.is_valid()) return;
  if (call.has(flag::kTransaction)) {
    for (const Args command : parse_transaction(call.args).value_or(Transaction()).commands)
      add(machine, parse_logged_call(command), counts_hot);
    return;
  }
  const Command& row = *call.row;
  if (row.is_internal() || is_for_other_shard(machine, call)) return;
  const bool is_script = row.has(flag::kRunsScript);
  const bool writes = is_script ? !machine.is_read(call) : row.is_write();
  scripts += is_script ? 1 : 0;
  if (writes && !row.has(flag::kFreesSpace) && (is_script || row.reach == Reach::kKeys) &&
      row.group != &group::kPubsub && row.group != &group::kSessions) {
    adds_data = true;
    for (const std::string_view word : call.args)
      work += word.size() < kLongArgumentBytes ? 0 : word.size();
  }
  const Keyspace& keyspace = machine.keyspace(call.database);
  for_each_needed_value(
      row, keyspace, machine.contents().feeds, call.args, [&](const Entry& entry, std::size_t at) {
        if (!is_script && entry.has_parts())
          work += work_of_parts(call, entry, at, machine.rules());
        if (!entry.is_cold() &&
            !(counts_hot && writes && keyspace.tables().cold_rule().covers(entry)))
          return;
        if (!writes && entry.cold().place.file()->loaded_values().has_copy(entry.cold().place))
          return;
        work += cold_work_of(entry);
        warms_values |= writes;
      });
}

}  // namespace holdfast::kv
