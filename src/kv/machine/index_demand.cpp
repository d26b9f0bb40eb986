#include "kv/machine/index_demand.hpp"

#include <algorithm>

#include "base/checksum.hpp"
#include "base/slot.hpp"
#include "kv/machine/state_machine.hpp"
#include "kv/request/transaction.hpp"
#include "kv/shards/shard_state.hpp"
#include "kv/store/keyspace.hpp"

namespace holdfast::kv {
namespace {

// A document that takes this much work counts as an IndexDemand::LongDocument.
constexpr std::uint64_t kLongDocumentWork = 1'000'000;

// Whether the command may leave a hash or a JSON document that an index has to read. A deletion is
// cheap for an index, and so are writes of other types.
bool may_change_document(const Command& row) {
  using namespace group;
  if (!row.is_write()) return false;
  if (row.group == &kGeneric) return row.name != "del" && row.name != "unlink";
  return row.group == &kHash || row.group == &kJson || row.group == &kServer ||
         row.has(flag::kRunsScript);
}

bool takes_whole_value(const Command& row) {
  return row.has(flag::kMovesValue) || row.names_database_from != nullptr;
}

// Whether the command may change the terms of a document. Any indexed field counts, because a
// document with an invalid value has no terms. After other commands, the index only compares the
// old and the new values of a hash, which is quick.
bool may_change_terms(const Call& call, const search::Definition& index) {
  constexpr std::size_t kComparedWordsMax = 64;
  const Command& row = *call.row;
  const bool keeps_fields =
      row.group == &group::kGeneric && !row.has(flag::kDenyOom) && !takes_whole_value(row);
  if (index.on == search::KeyType::kJson || call.args.size() > kComparedWordsMax) return true;
  if (row.group != &group::kHash) return !keeps_fields;
  return std::ranges::any_of(index.fields, [&](const search::Field& field) {
    return std::ranges::contains(call.args, field.identifier);
  });
}

// Widens the demand's place so that it includes `more`.
void add_place(IndexDemand& demand, const IndexPlace& more) {
  if (!demand.place) demand.place = more;
  if (demand.place->database != more.database) demand.place = IndexPlace();
  if (demand.place->prefix != more.prefix) demand.place->prefix.reset();
}

// Returns the bytes that the command brings: its arguments, and a value that it moves or copies.
std::uint64_t new_bytes_of(const StateMachine& machine, const Call& call) {
  std::uint64_t bytes = 0;
  for (const std::string_view word : call.args) bytes += word.size();
  if (!takes_whole_value(*call.row)) return bytes;
  return bytes + indexed_weight(machine.keyspace(call.database), call.args[1]);
}

// Adds the work of the command's keys in the indexes of one database. Returns the part of it that
// goes to reading existing documents again.
std::uint64_t add_keys(IndexDemand& demand, const StateMachine& machine, const Call& call,
                       std::uint32_t database, const DatabaseIndexes& indexes) {
  std::uint64_t rereading = 0;
  std::uint64_t covering_max = 0;
  for_each_key(call.row->keys, call.args, [&](std::size_t at) {
    const std::string_view key = call.args[at];
    std::uint64_t work = 0;
    std::uint64_t covering = 0;
    indexes.for_each_covering(key, [&](std::string_view prefix, const QueuedIndex& index) {
      if (++covering == 1) add_place(demand, {database, prefix});
      // If all documents are short, the charge for the command's bytes covers them.
      if (work_of_bytes(index.weight_max()) == work_of_bytes(0)) return;
      if (may_change_terms(call, index.postings().definition()))
        work += work_to_reread(index, machine.keyspace(database), key);
    });
    covering_max = std::max(covering_max, covering);
    rereading += work;
    if (work < kLongDocumentWork) {
      demand.work += work;
    } else {
      demand.documents.push_back({checksum(key, database), work});
    }
  });
  if (covering_max == 0) return 0;
  demand.work += covering_max * work_of_bytes(new_bytes_of(machine, call));
  demand.moves_value |= takes_whole_value(*call.row);
  return rereading;
}

// `declared_work` is the part of the script's work that was already counted for its declared keys.
void add_script(IndexDemand& demand, const Indexer& indexer, const Call& call,
                std::uint64_t declared_work) {
  const ScriptCosts& costs = indexer.script_costs();
  const auto known = costs.find(ScriptCosts::id_of(call.database, call.args));
  if (known == 0 || indexer.by_database().empty()) return;
  if (!known) ++demand.new_scripts;
  const std::uint64_t undeclared =
      std::max(known.value_or(costs.of_new_ones()), declared_work) - declared_work;
  if (!demand.place || !known || undeclared > work_of_bytes(0)) add_place(demand, {});
  demand.work += undeclared;
}

}  // namespace

bool is_for_other_shard(const StateMachine& machine, const Call& call) {
  if (!machine.shards().is_sharded()) return false;
  if (call.database != 0) return machine.shards().own != kHomeShard;
  const SlotSet& hidden = machine.keyspace(0).moving().hidden;
  bool is_elsewhere = false;
  for_each_key(call.row->keys, call.args,
               [&](std::size_t at) { is_elsewhere |= hidden.contains(key_slot(call.args[at])); });
  return is_elsewhere;
}

void IndexDemand::add(const StateMachine& machine, const Call& call) {
  if (!call.is_valid()) return;
  if (call.has(flag::kTransaction)) {
    for (const Args command : parse_transaction(call.args).value_or(Transaction()).commands)
      add(machine, parse_logged_call(command));
    return;
  }
  if (!may_change_document(*call.row) || is_for_other_shard(machine, call)) return;
  const Command& row = *call.row;
  if (row.group == &group::kServer && row.names_database_from != nullptr) return;  // SWAPDB
  const bool is_script = row.has(flag::kRunsScript);
  if (is_script && machine.is_read(call)) return;
  const std::uint64_t work_before = work;
  std::uint64_t rereading = 0;
  for (const auto& [database, indexes] : machine.indexer().by_database()) {
    // COPY and MOVE may write to another database.
    if (database != call.database && row.names_database_from == nullptr) continue;
    rereading += add_keys(*this, machine, call, database, indexes);
  }
  if (is_script) add_script(*this, machine.indexer(), call, rereading);
  if (work == work_before) outside_bytes += new_bytes_of(machine, call);
}

}  // namespace holdfast::kv
