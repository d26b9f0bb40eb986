#include "frontend/requests/index_requests.hpp"

#include <array>
#include <utility>

#include "frontend/requests/shard_checks.hpp"
#include "kv/core/text.hpp"
#include "kv/index/index_commands.hpp"
#include "kv/index/index_reads.hpp"
#include "kv/store/index_definitions.hpp"
#include "replica/reads/long_read_lanes.hpp"
#include "search/paging.hpp"

namespace holdfast::frontend {

Verdict IndexRequests::prepare(ClientCall& call) {
  if (call.once) return Verdict::pass();
  IndexSteps::Step* step = steps_.last();
  if (step != nullptr && step->reply.is_error()) {
    cursors_.give_up();
    return steps_.finish(call, std::move(step->reply));
  }
  if (call.row->name == "ft.create") return prepare_creation(call);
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
  if (const IndexSteps::Step* step = steps_.last()) {
    if (step->reply != kv::Reply::integer(1)) return Verdict::pass();
    return steps_.finish(call, kv::index_exists());
  }
  const kv::IndexDefinitions& known = c_.services.machine.index_definitions();
  if (known.find(c_.client.database, call.args[1]) == nullptr) return Verdict::pass();
  if (const Verdict verdict = steps_.begin(call); !verdict.passes()) return verdict;
  return steps_.send(std::array{kv::kIndexExists, call.args[1]});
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
