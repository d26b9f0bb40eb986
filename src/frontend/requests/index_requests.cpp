#include "frontend/requests/index_requests.hpp"

#include <array>
#include <string>
#include <utility>
#include <vector>

#include "frontend/requests/data_checks.hpp"
#include "frontend/requests/shard_checks.hpp"
#include "kv/core/text.hpp"
#include "kv/index/index_commands.hpp"
#include "kv/index/index_reads.hpp"
#include "kv/store/index_definitions.hpp"
#include "kv/store/keyspace.hpp"
#include "replica/reads/long_read_lanes.hpp"
#include "search/definition.hpp"
#include "search/paging.hpp"

namespace holdfast::frontend {

Verdict IndexRequests::prepare(ClientCall& call) {
  const bool creates = call.has(kv::flag::kPinsValues);
  if (c_.client.transaction.is_open()) return creates ? count_prefixes(call) : Verdict::pass();
  if (creates) return prepare_creation(call);
  if (call.once) return Verdict::pass();
  IndexSteps::Step* step = steps_.last();
  if (step != nullptr && step->reply.is_error()) {
    cursors_.give_up();
    return steps_.finish(call, std::move(step->reply));
  }
  if (call.row->name == "ft.dropindex" && call.args.size() == 3 &&
      kv::same_word(call.args[2], "dd"))
    return delete_documents(call);
  call.database = c_.client.database;
  call.search_form.is_resp3 = kv::reads_indexes(*call.row) &&
                              c_.client.protocol == resp::Protocol::kResp3 &&
                              !c_.client.wants_resp2_shapes();
  return prepare_search(call);
}

Verdict IndexRequests::prepare_creation(const ClientCall& call) {
  if (IndexSteps::Step* step = steps_.last()) {
    if (step->stage > 0) return count_prefixes(call);
    if (step->reply.is_error()) return steps_.finish(call, std::move(step->reply));
    if (step->reply != kv::Reply::integer(1)) return count_prefixes(call);
    return steps_.finish(call, kv::index_exists());
  }
  const kv::IndexDefinitions& known = c_.services.machine.index_definitions();
  if (known.find(c_.client.database, call.args[1]) == nullptr) return count_prefixes(call);
  if (call.once || call.row->name != "ft.create") return Verdict::pass();
  if (const Verdict verdict = steps_.begin(call); !verdict.passes()) return verdict;
  return steps_.send(std::array{kv::kIndexExists, call.args[1]});
}

// The stage is the number of steps so far. FT.CREATE is correct without these steps, so it also
// follows a step that has failed.
Verdict IndexRequests::count_prefixes(const ClientCall& call) {
  const kv::StateMachine& machine = c_.services.machine;
  if (!machine.tiering().is_on || !kv::has(machine.rules(), kv::feature::kPrefixCounts))
    return Verdict::pass();
  const IndexSteps::Step* step = steps_.last();
  const int steps = step == nullptr ? 0 : step->stage;
  if (steps > 0 && step->reply.is_error()) return Verdict::pass();
  if (steps > 0 && step->reply == kv::Reply::integer(0)) return Verdict::pass();
  const auto definition =
      search::parse_definition(call.args.subspan(1), search::Syntax::kWithTuning);
  if (!definition) return Verdict::pass();
  const std::string number = std::to_string(steps);
  std::vector<std::string_view> words{kv::kCountPrefixes, number};
  words.append_range(definition->prefixes);
  if (!machine.shards().has_several()) {
    const kv::Keyspace& keyspace = machine.keyspace(c_.client.database);
    const kv::Args prefixes = kv::Args(words).subspan(2);
    // The count is already there if the client repeats the command after a timeout.
    if (!kv::may_need_counting(keyspace, prefixes, 0) ||
        keyspace.tables().prefix_totals().has_walked(prefixes))
      return Verdict::pass();
  }
  // A queued command gets its refusal when it is queued, because that must fail its transaction.
  const bool is_queued = c_.client.transaction.is_open();
  if (is_queued && steps == 0 && refuse_data(c_, call, false)) return Verdict::pass();
  const Verdict verdict = is_queued ? Verdict::pass() : steps_.begin(call);
  return verdict.passes() ? steps_.send(words, steps + 1) : verdict;
}

Verdict IndexRequests::delete_documents(ClientCall& call) {
  constexpr int kLastBatch = 1;
  const IndexSteps::Step* step = steps_.last();
  const auto* keys = step != nullptr ? std::get_if<kv::Reply::Array>(&step->reply.value) : nullptr;
  if ((step != nullptr && step->stage == kLastBatch) || (keys != nullptr && keys->empty())) {
    call.words = call.args = call.args.first(2);
    return Verdict::pass();
  }
  if (const Verdict verdict = steps_.begin(call); !verdict.passes()) return verdict;
  if (keys == nullptr) return steps_.send(std::array{kv::kIndexedKeys, call.args[1]});
  std::vector<std::string_view> words{kv::kDeleteIndexed, call.args[1]};
  std::size_t bytes = 0;
  for (const kv::Reply& key : *keys)
    bytes += words.emplace_back(std::get<kv::Reply::Bulk>(key.value).bytes.view()).size();
  return steps_.send(words, kv::is_full_batch(keys->size(), bytes) ? 0 : kLastBatch);
}

Verdict IndexRequests::prepare_search(ClientCall& call) {
  // A search of several shards with a LIMIT offset above this value is split up. The first query
  // finds the keys on the requested page, and the second loads only their documents. For smaller
  // offsets, the second query would cost more than it saves.
  constexpr std::uint64_t kSkippedDocumentsMax = 64;
  if (call.row->name == "ft.cursor") return cursors_.read(call);
  const auto verb = kv::verb_of(*call.row);
  if (verb && c_.out.overflowed) {
    cursors_.give_up();
    return steps_.finish(call, replica::cancelled_search());
  }
  if (verb == search::Verb::kInfo) {
    call.search_form.paging = cursors_.census();
    return Verdict::pass();
  }
  const bool is_split = is_routed(c_, call) && kv::covers_all_shards(*call.row, call.database);
  if (!verb || (verb != search::Verb::kAggregate && !is_split)) return Verdict::pass();
  const search::Plan plan = search::plan_of(*verb, call.args.subspan(1));
  if (plan.cursor) return cursors_.open(call, *plan.cursor);
  const bool is_late = is_split && plan.skipped_documents > kSkippedDocumentsMax;
  if (!is_late && steps_.last() == nullptr) return Verdict::pass();
  return load_late_page(call);
}

Verdict IndexRequests::load_late_page(const ClientCall& call) {
  kv::SearchForm form = call.search_form;
  const std::string first = search::Paging{.kind = search::Paging::Kind::kLatePage}.encode();
  form.paging = first;
  if (IndexSteps::Step* step = steps_.last()) {
    const auto* next = std::get_if<kv::Reply::Bulk>(&step->reply.value);
    if (next == nullptr) return steps_.finish(call, std::move(step->reply));
    form.paging = next->bytes.view();
  }
  if (const Verdict verdict = steps_.begin(call); !verdict.passes()) return verdict;
  return steps_.send(call.words, 0, form);
}

}  // namespace holdfast::frontend
