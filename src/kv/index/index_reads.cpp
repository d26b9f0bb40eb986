#include "kv/index/index_reads.hpp"

#include <algorithm>
#include <utility>

#include "base/planted.hpp"
#include "kv/commands/rows.hpp"
#include "kv/core/reply_limit.hpp"
#include "kv/core/text.hpp"
#include "kv/index/index_commands.hpp"
#include "kv/index/indexer.hpp"
#include "resp/errors.hpp"
#include "search/search.hpp"

namespace holdfast::kv {
namespace {

std::optional<search::Verb> verb_of(const Command& row) {
  if (row.name == "ft.search") return search::Verb::kSearch;
  if (row.name == "ft.aggregate") return search::Verb::kAggregate;
  if (row.name == "ft.info") return search::Verb::kInfo;
  if (row.name == "ft.tagvals") return search::Verb::kTagValues;
  return std::nullopt;
}

resp::Protocol protocol_for(SearchForm form) {
  return form.is_resp3 ? resp::Protocol::kResp3 : resp::Protocol::kResp2;
}

// A shard's part begins with the digest of its definition, which is zero if it has none.
Reply in_form(SearchForm form, std::uint64_t digest, Reply reply) {
  if (!form.is_part) return reply;
  return Reply::array_of(Reply::integer(static_cast<std::int64_t>(digest)), std::move(reply));
}

bool may_read_index(const Call& call, const Reading& reading, const search::Definition& index) {
  const User* user = reading.users.find(reading.sender);
  if (user == nullptr) return !call.sender;
  if (call.sender && user->created_at != call.sender->created_at) return false;
  const bool deletes = call.row->name == kIndexedKeys;
  return user->may_use_prefixes(deletes ? kDropIndexRight : *call.row, call.args, index.prefixes,
                                {.reads = true, .writes = deletes});
}

Reply array_of_words(const std::vector<std::string>& words) {
  Reply::Array items;
  for (const std::string& word : words) items.push_back(Reply::bulk_of(word));
  return Reply::array(std::move(items));
}

Reply read_definitions(const Call& call, const Reading& reading) {
  const IndexDefinitions& definitions = reading.databases.indexes();
  if (call.row->name == kIndexExists)
    return flag_reply(definitions.find(call.database, call.args[1]) != nullptr);
  const bool lists_names = call.row->name == "ft._list";
  Reply::Array items;
  for (const auto& [name, defined] : definitions.all()) {
    if (name.first != call.database) continue;
    if (lists_names) {
      const bool is_one_line = name.second.find_first_of("\r\n") == std::string::npos;
      items.push_back(is_one_line ? Reply::status(name.second) : Reply::bulk_of(name.second));
    } else if (may_read_index(call, reading, *defined.definition)) {
      for (const auto& words : definitions.commands_of(name))
        items.push_back(array_of_words(words));
    }
  }
  if (lists_names && call.search_form.is_resp3) return Reply::set(std::move(items));
  return Reply::array(std::move(items));
}

Reply missing_index(const Call& call) {
  const auto verb = verb_of(*call.row);
  if (verb != search::Verb::kSearch && verb != search::Verb::kAggregate) return unknown_index();
  return Reply::error(printable(call.args[1], 128) + ": no such index");
}

std::expected<const search::Index*, Reply> find_postings(const Indexer& indexer, const Call& call,
                                                         const Reading& reading,
                                                         const IndexDefinitions::Defined& defined) {
  const auto failure = [](resp::ErrorCode code, std::string_view text) {
    return std::unexpected(Reply::error(code, {text}));
  };
  if (!may_read_index(call, reading, *defined.definition))
    return std::unexpected(no_right_to_index());
  if (!call.search_form.is_part && !reading.databases[call.database].moving().hidden.empty()) {
    return failure(resp::ErrorCode::kClusterDown,
                   "slots have moved to a new shard during the command; send it again");
  }
  const DerivedIndex* index = indexer.find(call.database, defined);
  if (index == nullptr || indexer.is_behind(call.database, defined)) {
    return failure(resp::ErrorCode::kLoading,
                   "the index is being built, and is " +
                       std::to_string(index == nullptr ? 0 : index->percent()) + " % complete");
  }
  if (index->postings) return &*index->postings;
  return failure(resp::ErrorCode::kOutOfMemory,
                 "the index does not fit into a node's memory-limit; see `holdfast doctor`");
}

Reply batch_of_keys(const search::Index& postings, const search::Scope& scope) {
  Reply::Array keys;
  std::size_t bytes = 0;
  for (std::string& key : search::some_keys(postings, kBatchKeysMax, scope)) {
    if (is_full_batch(keys.size(), bytes)) break;
    bytes += key.size();
    keys.push_back(Reply::bulk(std::move(key)));
  }
  return Reply::array(std::move(keys));
}

std::vector<std::string_view> views_of_strings(std::span<const std::string> strings) {
  return {strings.begin(), strings.end()};
}

std::uint64_t search_work_limit(std::uint64_t request_work) {
  return std::max(request_work, kLongReadWorkMax);
}

// A search without its data, so that it can run on the index itself or on a copy.
struct IndexQuery {
  search::Verb verb;
  SearchForm form;
  std::uint64_t digest;
  search::Scope scope;

  std::expected<std::string, search::Error> run(const search::Index& postings, Args words) const {
    if (form.is_part) return search::answer_part(postings, verb, words, scope);
    std::string bytes;
    resp::ReplyWriter out(bytes, protocol_for(form));
    auto done = search::answer(postings, verb, words, scope, out);
    if (!done) return std::unexpected(std::move(done.error()));
    return bytes;
  }

  std::expected<std::string, search::Error> merge(std::span<const std::string> parts,
                                                  Args words) const {
    std::string bytes;
    resp::ReplyWriter out(bytes, protocol_for(form));
    auto done = search::merge(views_of_strings(parts), verb, words, scope, out);
    if (!done) return std::unexpected(std::move(done.error()));
    return bytes;
  }

  Reply reply_of(std::expected<std::string, search::Error> result) const {
    if (!result) return in_form(form, digest, Reply::error(std::move(result.error().text)));
    return in_form(form, digest, {Reply::Encoded{std::move(*result)}});
  }
};

DetachedRead detach_query(const IndexQuery& query, const search::Index& postings, Args args) {
  constexpr std::uint64_t kWorkPerDocument = 200;
  auto execute = [query, copy = postings.clone(),
                  hidden = query.scope.hidden == nullptr ? SlotSet() : *query.scope.hidden,
                  words = std::vector<std::string>(args.begin(), args.end())] {
    IndexQuery own = query;
    own.scope.hidden = hidden.empty() ? nullptr : &hidden;
    own.scope.work_done = nullptr;
    return own.reply_of(own.run(copy, views_of_strings(words)));
  };
  return {std::move(execute), kWorkPerDocument * postings.size()};
}

DetachedRead detach_merge(IndexQuery query, std::vector<std::string> parts, Args args,
                          std::uint64_t request_work) {
  constexpr std::uint64_t kWorkPerMergedByte = 10;
  std::uint64_t work = 0;
  for (const std::string& part : parts) work += kWorkPerMergedByte * part.size();
  query.scope.work_max = search_work_limit(request_work);
  auto execute = [query, kept = std::move(parts),
                  words = std::vector<std::string>(args.begin(), args.end())] {
    return query.reply_of(query.merge(kept, views_of_strings(words)));
  };
  return {std::move(execute), work};
}

// StateMachine::read() gives these commands to read_indexes(), so only the log can get here.
Reply refuse_logged_search(const Keyspace& /*keyspace*/, Args /*args*/) {
  return Reply::error("ERR an index can't be read in a transaction, in a script or in ONCE");
}

constexpr Flags kReadsIndex = flag::kOfThisNode | flag::kAlone | kNoScript;

}  // namespace

bool reads_only_definitions(const Command& row) {
  return !verb_of(row) && row.name != kIndexedKeys;
}

// The work of a search is not known in advance. So it begins on the node's thread, and begins again
// on another one if it turns out to be long.
Reply read_indexes(const Indexer& indexer, const Call& call, const Reading& reading,
                   std::uint64_t work_max, DetachedRead& detached) {
  if (reads_only_definitions(*call.row)) return read_definitions(call, reading);
  const SearchForm form = call.search_form;
  const auto* defined = reading.databases.indexes().find(call.database, call.args[1]);
  if (defined == nullptr) return in_form(form, 0, missing_index(call));
  auto postings = find_postings(indexer, call, reading, *defined);
  if (!postings) return in_form(form, defined->digest, std::move(postings.error()));

  const Keyspace& keyspace = reading.databases[call.database];
  const SlotSet& hidden = keyspace.moving().hidden;
  const std::uint64_t limit = search_work_limit(reading.request_limits.work());
  const search::Scope scope{
      .now_ms = keyspace.expired_until_ms(),
      .hidden = hidden.empty() || planted(Bug::kSearchSeesHiddenKeys) ? nullptr : &hidden,
      .work_max = std::min(work_max, limit),
      .bytes_max = ReplyLimit::bytes(),
      .work_done = reading.context.work_done};
  const auto verb = verb_of(*call.row);
  if (!verb) return in_form(form, defined->digest, batch_of_keys(**postings, scope));

  IndexQuery query{*verb, form, defined->digest, scope};
  auto result = query.run(**postings, call.args.subspan(1));
  if (result || !result.error().is_too_much_work || work_max >= limit)
    return query.reply_of(std::move(result));
  query.scope.work_max = limit;
  detached = detach_query(query, **postings, call.args.subspan(1));
  return Reply::null();
}

Reply merge_index_parts(const Call& call, std::span<Reply> parts, std::uint64_t request_work,
                        DetachedRead& detached) {
  if (reads_only_definitions(*call.row)) return std::move(parts.front());
  const auto item = [](Reply& part, std::size_t at) -> Reply& {
    return std::get<Reply::Array>(part.value).at(at);
  };
  if (std::ranges::any_of(parts, [&](Reply& part) { return item(part, 0) != item(parts[0], 0); }))
    return Reply::refused({Refusal::Kind::kOutOfOrder});
  Reply::Array keys;
  std::vector<std::string> results;
  for (Reply& part : parts) {
    Reply& result = item(part, 1);
    if (auto* batch = std::get_if<Reply::Array>(&result.value)) {
      std::ranges::move(*batch, std::back_inserter(keys));
    } else if (auto* encoded = std::get_if<Reply::Encoded>(&result.value)) {
      results.push_back(std::move(encoded->bytes));
    } else {
      return std::move(result);
    }
  }
  const auto verb = verb_of(*call.row);
  if (!verb) return Reply::array(std::move(keys));
  const IndexQuery query{*verb,
                         {.is_resp3 = call.search_form.is_resp3},
                         0,
                         {.work_max = kShortReadWorkMax, .bytes_max = ReplyLimit::bytes()}};
  auto merged = query.merge(results, call.args.subspan(1));
  if (merged || !merged.error().is_too_much_work) return query.reply_of(std::move(merged));
  detached = detach_merge(query, std::move(results), call.args.subspan(1), request_work);
  return Reply::null();
}

// clang-format off
constexpr Command kIndexReadCommands[] = {
    {.name = "ft.search", .arity = -3, .flags = kReadsIndex, .reach = Reach::kAllKeys,
     .run = refuse_logged_search, .since = "8.0.0",
     .syntax = "index query [NOCONTENT] [VERBATIM] [WITHSCORES] [RETURN count field [field ...]] "
         "[SCORER scorer] [SORTBY field [ASC | DESC]] [LIMIT offset count] "
         "[PARAMS count name value [name value ...]] [DIALECT dialect]",
     .summary = "Finds the documents that match a query."},
    {.name = "ft.aggregate", .arity = -3, .flags = kReadsIndex, .reach = Reach::kAllKeys,
     .run = refuse_logged_search, .since = "8.0.0", .syntax = "index query [step ...]",
     .summary = "Computes, filters, groups and sorts rows from the documents that match a query."},
    {.name = "ft.info", .arity = 2, .flags = kReadsIndex, .reach = Reach::kAllKeys,
     .run = refuse_logged_search, .since = "8.0.0", .syntax = "index",
     .summary = "Describes an index, and counts its documents."},
    {.name = "ft.tagvals", .arity = 3, .flags = kReadsIndex, .reach = Reach::kAllKeys,
     .run = refuse_logged_search, .since = "8.0.0", .syntax = "index field",
     .summary = "Lists the different tags in a field."},
    {.name = "ft._list", .arity = 1, .flags = kReadsIndex, .reach = Reach::kAllKeys,
     .run = refuse_logged_search, .since = "8.0.0",
     .summary = "Names the indexes of the selected database."},
    {.name = "ft._definitions", .arity = 1, .flags = kReadsIndex, .reach = Reach::kAllKeys,
     .run = refuse_logged_search, .since = "0.5.0",
     .summary = "Returns the commands that create the selected database's indexes and aliases."},
    {.name = kIndexExists, .arity = 2, .flags = kReadsIndex, .reach = Reach::kAllKeys,
     .run = refuse_logged_search},
    {.name = kIndexedKeys, .arity = 2, .flags = kReadsIndex, .reach = Reach::kAllKeys,
     .run = refuse_logged_search, .checked_as = &kDropIndexRight},
};
// clang-format on
extern constexpr Rows kIndexReadRows{group::kSearch, feature::kIndexes, kIndexReadCommands};

}  // namespace holdfast::kv
