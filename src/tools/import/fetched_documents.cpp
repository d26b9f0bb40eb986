#include "tools/import/fetched_documents.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include "json/parser.hpp"
#include "tools/import/document_text.hpp"

namespace holdfast::tools::importing {
namespace {

using Fate = ChangedKeys::Fate;

bool is_lasting_refusal(const std::string& error) {
  const resp::ErrorCode code = resp::classify_error(error).code;
  return code == resp::ErrorCode::kNoPermission || code == resp::ErrorCode::kUnknownCommand;
}

// Maps the target's database `selected` back to the source's database number, as the inverse of
// OneDatabase::select(). If only one database is imported, `selected` may just mean "a skipped
// database". Any skipped number will then do, so the result is 0, or 1 if 0 is the imported one.
std::uint32_t selected_at_source(const DatabaseChoice& choice, std::uint32_t selected) {
  if (!choice.source) return selected;
  if (selected == choice.target_of(*choice.source)) return *choice.source;
  return *choice.source == 0 ? 1 : 0;
}

}  // namespace

bool FetchedDocuments::is_allowed(Link& server) {
  KeyReader reader(server);
  reader.request_dump("");
  return !is_lasting_refusal(reader.next().error);
}

FetchedDocuments::FetchedDocuments(Environment& environment, Links links, Destination& next,
                                   StoreWriter& writer, const Target& target,
                                   const Options& options, const Position& begin,
                                   std::uint64_t& foreseen)
    : links_(std::move(links)),
      next_(next),
      writer_(writer),
      databases_(options.databases),
      values_(environment, writer, target, leave_out_if_allowed(environment, options)),
      reader_(links_.queries),
      changes_(selected_at_source(databases_, writer.database()), databases_.source,
               std::ranges::max(writer.positions(), {}, &Position::offset).offset),
      lookahead_({}, begin.offset, changes_),
      read_(begin),
      foreseen_(foreseen) {
  links_.queries.notice_hangs(Duration::max(), links_.while_waiting);
}

void FetchedDocuments::preview(std::string_view bytes) {
  const std::uint64_t known = std::min<std::uint64_t>(ahead_, bytes.size());
  ahead_ -= known;
  read_.offset += bytes.size() - known;
  lookahead_.feed(bytes.substr(known));
}

void FetchedDocuments::add(const Place& place, Args args) {
  const std::uint32_t selected = writer_.database();
  const bool is_chosen = !databases_.source || selected == databases_.target_of(*databases_.source);
  if (is_json_command(args) && is_chosen) {
    writer_.note_request(args);
  } else {
    next_.add(place, args);
  }
  for (auto& all = changes_.all(); !all.empty() && all.front().offset <= place.offset;) {
    const Change& change = all.front();
    while (change.fate == Fate::kStays && !change.fetched) fetch_first_changes();
    foreseen_ = std::max(foreseen_, read_.offset);
    const std::uint32_t database = databases_.target_of(change.database);
    if (database != selected) writer_.add_words(place, {"SELECT", std::to_string(database)});
    apply(place, args, change);
    if (database != selected) writer_.add_words(place, {"SELECT", std::to_string(selected)});
    changes_.drop_first();
  }
}

void FetchedDocuments::apply(const Place& place, Args command, const Change& change) {
  if (change.fate == Fate::kStays) {
    const auto& payload = change.fetched->payload;
    if (payload && is_document(*payload)) {
      if (!values_.add_dumped({place, change.key, change.fetched->expires_ms}, *payload))
        throw Failure("the dump of " + in_quotes(change.key) + " has a wrong checksum");
      values_.flush();
    } else if (!payload || change.is_withheld) {
      writer_.add_words(place, {"UNLINK", change.key});
    }
  } else if (change.is_withheld && change.fate == Fate::kIsVacant) {
    writer_.add_words(place, {"UNLINK", change.key});
  } else if (change.is_withheld) {
    // Write a placeholder, because a later command needs this key to exist. For example, after
    // `JSON.SET a` and `RENAME a b`, only `b` is fetched, but the RENAME still needs `a`.
    //
    // The placeholder is normally null. If `command` sets the whole document, that document is
    // used, for the sake of clients that read the key meanwhile.
    const bool is_whole = command.size() == 4 && kv::same_word(command[0], "json.set") &&
                          (command[2] == "$" || command[2] == ".") && json::to_compact(command[3]);
    writer_.add_words(place, {"JSON.SET", change.key, "$", is_whole ? command[3] : "null", "NX"});
  }
}

void FetchedDocuments::fetch_first_changes() {
  constexpr std::size_t kChangesAtOnce = 200;
  const Change& first = changes_.all().front();
  std::vector<Change*> wanted;
  for (Change& change : changes_.all() | std::views::take(kChangesAtOnce)) {
    if (change.keyspace != first.keyspace || change.fate != Fate::kStays || change.fetched)
      continue;
    change.covers_later_commands = false;
    wanted.push_back(&change);
  }
  const std::uint32_t database = changes_.database_of(first);
  if (database != 0) links_.queries.demand({"SELECT", std::to_string(database)});
  std::vector<Change*> documents = wanted;
  leave_other_types(documents);
  for (const Change* change : documents) reader_.request_dump(change->key);
  for (Change* change : documents) {
    const std::string& error = change->fetched.emplace(reader_.next()).error;
    if (error.empty()) continue;
    const std::string text = "the source refuses DUMP " + in_quotes(change->key) + ": " + error;
    if (is_lasting_refusal(error)) throw Failure(text);
    throw LinkLost(text);
  }
  if (database != 0) links_.queries.demand({"SELECT", "0"});
  const std::uint64_t swaps = changes_.count_swaps();
  read_up_to_present();
  if (changes_.count_swaps() == swaps) return;
  for (Change* change : wanted) change->fetched.reset();
}

// Removes the keys that are not JSON documents from `changes`. (A RENAME adds a key of any type.)
// Such keys need no fetch, and the DUMP of a large collection would block the source.
void FetchedDocuments::leave_other_types(std::vector<Change*>& changes) {
  for (const Change* change : changes) {
    if (!change->is_withheld) links_.queries.send_command({"TYPE", change->key});
  }
  std::erase_if(changes, [&](Change* change) {
    if (change->is_withheld) return false;
    const resp::Value type = links_.queries.receive();
    if (type.is_error() || text_in(type) == "none" || text_in(type) == kv::name_of(kv::Type::kJson))
      return false;
    change->fetched = DumpedKey{.payload = ""};
    return true;
  });
}

// Reads ahead in the replication stream until `changes_` has seen every write that the source
// executed before this call.
void FetchedDocuments::read_up_to_present() {
  const SourceInfo about{.info = Fields::of_info(links_.queries.demand({"INFO", "replication"}))};
  if (about.position().id != read_.id) throw LinkLost("the source has changed its history");
  while (read_.offset < about.position().offset) {
    links_.while_waiting();
    const std::string bytes = links_.stream.peek(ahead_, std::chrono::milliseconds(200));
    ahead_ += bytes.size();
    read_.offset += bytes.size();
    lookahead_.feed(bytes);
  }
}

}  // namespace holdfast::tools::importing
