#include "frontend/requests/cursor_requests.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "base/checksum.hpp"
#include "base/integer.hpp"
#include "base/slot.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/core/text.hpp"
#include "search/paging.hpp"
#include "search/search.hpp"

namespace holdfast::frontend {
namespace {

// A cursor id has random bits above the node's id. It stays below 2^52, so it is exact as a double.
constexpr unsigned kCursorNodeBits = 24;
constexpr unsigned kCursorRandomBits = 28;

// Returns the memory limit for all cursors of a node. It is two thirds of the room below maxmemory,
// so that writes keep the rest, but between 1/16 and 1/4 of memory-limit.
std::uint64_t cursor_bytes_max(const Settings& settings, std::uint64_t data_bytes) {
  constexpr std::uint64_t kBytesMax = 1 << 30;
  const std::uint64_t limit = settings.memory_limit_in_force();
  if (limit == 0) return kBytesMax;
  const std::uint64_t room = settings.maxmemory - std::min(settings.maxmemory, data_bytes);
  return std::min(std::clamp(room / 3 * 2, limit / 16, limit / 4), kBytesMax);
}

kv::Reply only_answer(std::vector<kv::Reply> replies) {
  if (!replies.empty()) return std::move(replies.front());
  return kv::Reply::error("ERR the node that has the cursor does not answer; run the query again");
}

}  // namespace

std::string CursorRequests::owner() const {
  return std::to_string(c_.client.database) + " " + c_.client.user;
}

NodeId CursorRequests::own_node() const {
  return far_node(c_.services.machine.shards().own, c_.services.replica.status().id);
}

Verdict CursorRequests::open(const ClientCall& call, const search::CursorOptions& options) {
  if (IndexSteps::Step* step = steps_.last()) {
    if (step->stage == kOpening) return pack_rows(call, options, std::move(step->reply));
    return step->stage == kPacking ? keep_rows(call, options) : go_on(call, *step);
  }
  if (const Verdict verdict = steps_.begin(call); !verdict.passes()) return verdict;
  const search::Paging paging{.kind = search::Paging::Kind::kOpenCursor,
                              .round = search::Paging::kWantsOrigin};
  return steps_.send(call.words, kOpening, {.paging = paging.encode()});
}

Verdict CursorRequests::pack_rows(const ClientCall& call, const search::CursorOptions& options,
                                  kv::Reply rows) {
  const auto bytes_of = [](const kv::Reply& reply) {
    return std::get<kv::Reply::Bulk>(reply.value).bytes.view();
  };
  const std::uint64_t work = search::CursorRows::work_for(bytes_of(rows));
  packed_ = std::make_shared<std::optional<search::CursorRows>>();
  auto pack = [bytes_of, packed = packed_, encoded = std::move(rows),
               known = c_.services.shared.cursors.dictionaries()] {
    packed->emplace(bytes_of(encoded), known);
    return kv::Reply::ok();
  };
  if (work > c_.settings.replica.short_read_work_max)
    return steps_.run({std::move(pack), work}, *call.row, kPacking);
  static_cast<void>(pack());
  return keep_rows(call, options);
}

Verdict CursorRequests::keep_rows(const ClientCall& call, const search::CursorOptions& options) {
  Cursors& cursors = c_.services.shared.cursors;
  std::uint64_t id = 0;
  for (std::uint64_t seed = c_.services.process.unix_time_us(); id == 0 || cursors.has(id);
       ++seed) {
    const std::uint64_t random = checksum(c_.client.address, seed) >> (64 - kCursorRandomBits);
    id = random << kCursorNodeBits | own_node().value();
  }
  search::CursorRows rows = std::move(**std::exchange(packed_, nullptr));
  // The pages are loaded by the index's own name, because an alias may move meanwhile.
  const std::string index(rows.index().empty() ? call.args[1] : rows.index());
  std::vector<std::string_view> words(call.args.begin(), call.args.end());
  words[1] = index;
  Cursors::Cursor cursor{.owner = owner(),
                         .index = {c_.client.database, index},
                         .command = kv::encoded_command(words),
                         .rows = std::move(rows),
                         .count = options.count,
                         .idle_max = std::chrono::milliseconds(options.idle_ms)};
  const std::uint64_t bytes_max = cursor_bytes_max(c_.settings, c_.services.machine.memory());
  if (!cursors.open(c_.now, id, std::move(cursor), bytes_max)) {
    return steps_.finish(call, kv::Reply::error("ERR the open cursors of this node take too much "
                                                "memory; read them to their ends, or close them"));
  }
  page_ = std::make_unique<Page>(Page{.cursor = id, .is_first = true});
  return ask(call, kPeeking, "peek", {"0"});
}

void CursorRequests::give_up() {
  if (page_ && page_->is_first) c_.services.shared.cursors.close(page_->cursor);
  page_.reset();
  packed_.reset();
}

std::string_view CursorRequests::census() {
  census_ = search::Paging{.rows = c_.services.shared.cursors.census(c_.client.database)}.encode();
  return census_;
}

Verdict CursorRequests::read(const ClientCall& call) {
  if (IndexSteps::Step* step = steps_.last()) return go_on(call, *step);
  if (const Verdict verdict = steps_.begin(call); !verdict.passes()) return verdict;
  const kv::Args args = call.args;
  const auto id = parse_unsigned<std::uint64_t>(args[3]);
  if (!id) return steps_.finish(call, kv::Reply::error("Bad cursor ID"));
  page_ = std::make_unique<Page>(*id);
  if (kv::same_word(args[1], "del") && args.size() == 4) return ask(call, kClosing, "close", {});
  const bool has_count = args.size() == 6 && kv::same_word(args[4], "count") &&
                         parse_unsigned<std::uint64_t>(args[5]).has_value();
  if (!kv::same_word(args[1], "read") || (args.size() > 4 && !has_count))
    return steps_.finish(call, kv::syntax_error());
  return ask(call, kPeeking, "peek", {has_count ? args[5] : "0"});
}

Verdict CursorRequests::go_on(const ClientCall& call, IndexSteps::Step& step) {
  if (step.reply.is_null()) {
    const std::string text = "Cursor not found, id: " + std::to_string(page_->cursor);
    return steps_.finish(call,
                         kv::Reply::error(step.stage == kClosing ? "Cursor does not exist" : text));
  }
  if (step.stage == kPeeking) {
    const auto item = [&](std::size_t at) {
      const kv::Reply& each = std::get<kv::Reply::Array>(step.reply.value).at(at);
      return std::get<kv::Reply::Bulk>(each.value).bytes.view();
    };
    page_->from = item(2);
    page_->to = item(3);
    return steps_.send(kv::decoded_command(item(0)), kLoading,
                       {.is_resp3 = call.search_form.is_resp3, .paging = item(1)});
  }
  if (step.stage == kLoading) {
    page_->rows = std::move(step.reply);
    return ask(call, kPassing, "pass", {page_->from, page_->to});
  }
  if (step.stage == kClosing) return steps_.finish(call, kv::Reply::ok());
  return end_page(call, step.reply != kv::Reply::integer(0));
}

// A client may take an empty page for the end. So a page whose documents are all gone is skipped,
// unless the command has already taken very many steps.
Verdict CursorRequests::end_page(const ClientCall& call, bool has_more) {
  constexpr int kEmptyPagesMax = 1000;
  const bool is_empty = search::has_no_rows(std::get<kv::Reply::Encoded>(page_->rows.value).bytes);
  if (has_more && is_empty && ++page_->empty_pages <= kEmptyPagesMax)
    return ask(call, kPeeking, "peek", {"0"});
  const std::unique_ptr<Page> page = std::move(page_);
  const auto next = static_cast<std::int64_t>(has_more ? page->cursor : 0);
  return steps_.finish(call, kv::Reply::array_of(std::move(page->rows), kv::Reply::integer(next)));
}

Verdict CursorRequests::ask(const ClientCall& call, Stage stage, std::string_view verb,
                            std::initializer_list<std::string_view> arguments) {
  const std::string id = std::to_string(page_->cursor);
  const std::string user = owner();
  std::vector<std::string_view> words{Cursors::kRequest, verb, id, user};
  words.insert(words.end(), arguments);
  const auto is_holder = [&, shard = c_.services.machine.shards().own](NodeId peer) {
    const NodeId named = shard_of(peer) ? peer : far_node(shard, peer);
    return named.value() == page_->cursor % (std::uint64_t{1} << kCursorNodeBits);
  };
  AskPeers question{{}, words, std::nullopt, only_answer};
  if (!is_holder(own_node()))
    std::ranges::copy_if(peers_to_ask(c_.services), std::back_inserter(question.nodes), is_holder);
  if (question.nodes.empty()) question.own_reply = c_.services.shared.cursors.answer(c_.now, words);
  return steps_.ask(question, *call.row, stage);
}

}  // namespace holdfast::frontend
