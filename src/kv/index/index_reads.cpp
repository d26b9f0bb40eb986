#include "kv/index/index_reads.hpp"

#include <algorithm>
#include <utility>

#include "kv/commands/rows.hpp"
#include "kv/core/reply_limit.hpp"
#include "kv/core/text.hpp"
#include "kv/index/index_commands.hpp"
#include "kv/index/index_query.hpp"
#include "kv/index/indexer.hpp"
#include "resp/errors.hpp"

namespace holdfast::kv {
namespace {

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

struct Searchable {
  const search::Index* postings;
  IndexedMoment moment;
};

// Returns the version of the index that `call` can search: the current one if it is built, and
// otherwise the one from before FT.ALTER. Returns nullopt if the call must wait for the indexer.
std::optional<Searchable> searchable_copy(const Indexer& indexer, const DerivedIndex& index,
                                          const Call& call) {
  const std::optional<QueuedIndex>& copy = index.is_built ? index.queued : index.previous;
  const std::uint64_t turn = std::max(call.indexer_turn, index.is_built ? index.scanned_turn : 0);
  auto moment = copy ? indexer.moment_of(call.database, *copy, turn) : std::nullopt;
  if (!moment) return std::nullopt;
  if (!index.is_built) {
    const auto verb = verb_of(*call.row);
    const std::size_t old_fields = copy->postings().definition().fields.size();
    if (!verb || search::uses_fields_from(old_fields, *index.defined.definition, *verb,
                                          call.args.subspan(1)))
      return std::nullopt;
  }
  return Searchable{&copy->postings(), std::move(*moment)};
}

std::expected<Searchable, Reply> find_postings(const Indexer& indexer, const Call& call,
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
  if (index != nullptr && !index->queued) {
    return failure(resp::ErrorCode::kOutOfMemory,
                   "the index does not fit into a node's memory-limit; see `holdfast doctor`");
  }
  if (auto copy = index != nullptr ? searchable_copy(indexer, *index, call) : std::nullopt)
    return std::move(*copy);
  if (index != nullptr && index->is_built)
    return failure(resp::ErrorCode::kLoading, "the index has not read the latest writes yet");
  return failure(resp::ErrorCode::kLoading,
                 "the index is being built, and is " +
                     std::to_string(index == nullptr ? 0 : index->percent()) + " % complete");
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

std::uint64_t search_work_limit(std::uint64_t request_work) {
  return std::max(request_work, kLongReadWorkMax);
}

// The command table's handler for FT.SEARCH and the other index reads. It runs only for a command
// in a log entry, where indexes must not be read. Normal reads go to read_indexes() instead.
Reply refuse_logged_search(const Keyspace& /*keyspace*/, Args /*args*/) {
  return Reply::error("ERR an index can't be read in a transaction, in a script or in ONCE");
}

constexpr Flags kReadsIndex = flag::kOfThisNode | flag::kAlone | kNoScript;

}  // namespace

std::optional<search::Verb> verb_of(const Command& row) {
  if (row.name == "ft.search") return search::Verb::kSearch;
  if (row.name == "ft.aggregate") return search::Verb::kAggregate;
  if (row.name == "ft.info") return search::Verb::kInfo;
  if (row.name == "ft.tagvals") return search::Verb::kTagValues;
  return std::nullopt;
}

bool awaits_index(const Indexer& indexer, const IndexDefinitions& definitions, const Call& call) {
  if (reads_only_definitions(*call.row)) return false;
  const auto* defined = definitions.find(call.database, call.args[1]);
  if (defined == nullptr) return false;
  const DerivedIndex* index = indexer.find(call.database, *defined);
  return index == nullptr || (index->queued && !searchable_copy(indexer, *index, call));
}

bool reads_only_definitions(const Command& row) {
  return !verb_of(row) && row.name != kIndexedKeys;
}

Reply read_indexes(const Indexer& indexer, const Call& call, const Reading& reading,
                   std::uint64_t work_max, DetachedRead& detached) {
  if (reads_only_definitions(*call.row)) return read_definitions(call, reading);
  const SearchForm form = call.search_form;
  const auto* defined = reading.databases.indexes().find(call.database, call.args[1]);
  if (defined == nullptr) return in_form(form, 0, missing_index(call));
  auto found = find_postings(indexer, call, reading, *defined);
  if (!found) return in_form(form, defined->digest, std::move(found.error()));

  const SlotSet& hidden = found->moment.hidden;
  const std::uint64_t limit = search_work_limit(reading.request_limits.work());
  const search::Scope scope{
      .now_ms = found->moment.expired_until_ms,
      .hidden = hidden.empty() ? nullptr : &hidden,
      .work_max = std::min(work_max, limit),
      .bytes_max = ReplyLimit::bytes(),
      .work_done = reading.context.work_done,
      .paging = form.paging,
      .keys_replaced_at = reading.databases[call.database].revisions().all_changed};
  const auto verb = verb_of(*call.row);
  if (!verb) return in_form(form, defined->digest, batch_of_keys(*found->postings, scope));
  const IndexQuery query{*verb, call.args.subspan(1), form, defined->digest, scope, limit};
  return query.search(*found->postings, detached);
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
  const SearchForm form{.is_resp3 = call.search_form.is_resp3};
  const search::Scope scope{.work_max = kShortReadWorkMax,
                            .bytes_max = ReplyLimit::bytes(),
                            .paging = call.search_form.paging};
  const IndexQuery query{*verb, call.args.subspan(1),           form, 0,
                         scope, search_work_limit(request_work)};
  return query.merge(std::move(results), detached);
}

// clang-format off
constexpr Command kIndexReadCommands[] = {
    {.name = "ft.search", .arity = -3, .flags = kReadsIndex, .reach = Reach::kAllKeys,
     .run = refuse_logged_search, .since = "8.0.0",
     .syntax = "index query [NOCONTENT] [VERBATIM] [WITHSCORES] [RETURN count field [field ...]] "
         "[FILTER field min max] [GEOFILTER field longitude latitude radius unit] "
         "[LANGUAGE language] [SCORER scorer] [SORTBY field [ASC | DESC]] [LIMIT offset count] "
         "[PARAMS count name value [name value ...]] [DIALECT dialect]",
     .summary = "Finds the documents that match a query."},
    {.name = "ft.aggregate", .arity = -3, .flags = kReadsIndex, .reach = Reach::kAllKeys,
     .run = refuse_logged_search, .since = "8.0.0", .syntax = "index query [step ...] [WITHCURSOR [COUNT count] [MAXIDLE milliseconds]]",
     .summary = "Computes, filters, groups and sorts rows from the documents that match a query."},
    {.name = "ft.cursor", .arity = -4, .flags = kReadsIndex, .reach = Reach::kAllKeys,
     .run = refuse_logged_search, .feature = feature::kSearchSteps, .since = "8.0.0",
     .syntax = "READ index cursor [COUNT count] | DEL index cursor",
     .summary = "Reads the next rows of an FT.AGGREGATE with WITHCURSOR, or closes its cursor."},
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
