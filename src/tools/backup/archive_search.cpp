#include "tools/backup/archive_search.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <map>
#include <utility>

#include "health/text.hpp"
#include "kv/request/transaction.hpp"
#include "tools/backup/index_drops.hpp"
#include "tools/backup/store_history.hpp"

namespace holdfast::tools {
namespace {

std::string command_text(const kv::Call& call) {
  std::string text = call.database == 0 ? "" : fmt::format(" database {}:", call.database);
  for (const std::string_view word : kv::without_passwords(call.row, call.args)) {
    text += fmt::format(" \"{}\"", readable(word));
  }
  return text;
}

std::string request_text(const LoggedRequest& request) {
  std::string text = origin_text(request.source, request.seq, request.call);
  if (!request.is_transaction()) return text + ":" + command_text(request.call);
  text += ": MULTI;";
  for (const kv::Call& call : request.commands) {
    if (call.args[0] != kv::kLocalReply) text += command_text(call) + ";";
  }
  return text + " EXEC";
}

// Passes the scripts in a base backup to `search`. They directly follow the header, so the rest of
// the file is not read. Damage is ignored: the search merely knows fewer scripts.
void note_scripts_of(const Archive& archive, const BaseFile& base, LogSearch& search) {
  kv::StateReader reader;
  [[maybe_unused]] const auto ended =
      storage::read_snapshot(*archive.open(base.path), base.path, [&](std::string_view chunk) {
        const auto contents = reader.read(chunk);
        if (!contents) return false;
        const auto* scripts = std::get_if<std::vector<kv::ScriptSource>>(&*contents);
        if (scripts == nullptr) return std::holds_alternative<kv::StateHeader>(*contents);
        for (const kv::ScriptSource& script : *scripts) {
          search.note_script(script.source, script.is_library);
        }
        return true;
      });
}

// The value of --from or --until. If it names an entry of one shard, the other shards' logs are
// bounded by that entry's time.
struct SearchBound {
  Cut cut;
  bool is_plain_index = false;  // an index without a shard: only `cut.log` is searched

  Moment in(const ShardLog& log) const {
    return {&log == cut.log ? cut.moment.index : Index(), cut.moment.unix_ms};
  }
};

SearchBound read_bound(Environment& environment, const StoreArchive& archive, const ShardLog& first,
                       std::string_view option, const std::string& text) {
  if (text.empty()) return {{nullptr, {Index(), option == "--from" ? 0 : UINT64_MAX}}};
  if (auto entry = archive.find_entry(text)) {
    entry->moment.unix_ms = time_of_entry(entry->log->archive, entry->moment.index).value();
    return {*entry};
  }
  const Moment moment = read_moment_option(environment, option, text, first.archive.last_known());
  if (moment.index && archive.has_shards())
    environment.notice(fmt::format("{} {} is read as an entry of {}, and no other log is searched",
                                   option, text, first.archive.dir()));
  return {{&first, moment}, static_cast<bool>(moment.index)};
}

class EntryFormatter {
 public:
  EntryFormatter(const StoreArchive& archive, bool json) : archive_(archive), json_(json) {
    if (archive.has_shards()) history_.emplace(archive);
  }

  // Formats the entry's requests that match `search`. Returns "" if none does.
  std::string text_of(const ShardLog& log, const ArchivedEntry& entry, LogSearch& search,
                      IndexDrops& drops) const {
    Moment begin{entry.index, entry.time_ms};
    std::vector<std::string> found;
    std::map<std::string_view, std::uint64_t> others;  // counts non-matching requests by command
    const bool is_decoded = visit_requests(entry.entry, [&](const LoggedRequest& request) {
      const Moment first_step = drops.add(request.call, {entry.index, entry.time_ms});
      if (search.is_empty() || search.matches(request)) {
        if (first_step.index < begin.index) begin = first_step;
        found.push_back(request_text(request));
      } else if (request.call.row != nullptr) {
        ++others[request.is_transaction() ? "exec" : request.call.row->name];
      }
    });
    if (!is_decoded) found.emplace_back("requests that this version of Holdfast can't decode");
    if (found.empty() && !search.is_empty()) return {};
    const std::string name = name_of(log, entry.index);
    if (json_) {
      const auto& [term, kind, payload] = entry.entry;
      return entry_as_json(entry.index, {term, kind, Payload(std::string(payload))},
                           history_ ? log.shard : ShardId(), name, entry.time_ms) +
             "\n";
    }
    if (found.empty()) found.emplace_back("no requests");
    const std::string time = local_time_text(entry.time_ms);
    std::string text, counts;
    for (const std::string& line : found)
      text += fmt::format("{}  entry {}  {}\n", time, name, line);
    for (const auto& [command, count] : others)
      counts += fmt::format("{}{} {}", counts.empty() ? "" : ", ", count, command);
    if (!counts.empty()) {
      text += fmt::format("    also in this entry ({}): holdfast log {} --from {} --limit 1{}\n",
                          counts, dir_, name,
                          history_ ? fmt::format(" --shard {}", log.shard.value()) : "");
    }
    if (begin.index != entry.index) {
      text += fmt::format("    part of an FT.DROPINDEX with DD, which began at entry {}\n",
                          name_of(log, begin.index));
    }
    return search.is_empty() ? text : fmt::format("{}    {}\n", text, way_back(log, begin));
  }

  std::string summary() const {
    return history_ ? history_->describe() : archive_.logs().front().archive.describe();
  }

 private:
  std::string name_of(const ShardLog& log, Index index) const {
    return history_ ? log.name_of(index) : std::to_string(index.value());
  }

  std::string way_back(const ShardLog& log, const Moment& entry) const {
    if (!log.archive.contains({.index = entry.index}))
      return "the archive has no base backup that leads to this entry";
    std::set<ShardId> missing =
        history_ ? history_->missing_at(entry.unix_ms) : std::set<ShardId>();
    missing.erase(log.shard);
    for (const ShardLog& other : archive_.logs()) {
      if (archive_.is_growing(other) && other.archive.complete_ms() < entry.unix_ms)
        missing.erase(other.shard);
    }
    if (!missing.empty()) return "the archive lacks " + name_shards(missing) + " at this time";
    return fmt::format(
        "the state before it: holdfast restore {} --until {} --id 1 --data restored/1", dir_,
        name_of(log, entry.index));
  }

  const StoreArchive& archive_;
  std::string dir_ = health::for_the_shell(archive_.dir());
  bool json_;
  std::optional<StoreHistory> history_;  // only with shards
};

// Searches one log, and buffers a few matches until they are printed.
class SearchCursor {
 public:
  SearchCursor(const ShardLog& log, LogSearch search, Moment from, Moment until)
      : log_(log), search_(std::move(search)), from_(from), until_(until) {
    // Start reading at the last base backup before `from`. Entries before `from` are not printed,
    // but they may load scripts that the search must know.
    for (const BaseFile& base : log.archive.bases()) {
      if (!from.is_reached_by(base.index, base.time_ms)) next_ = base.index.next();
    }
    for (const BaseFile& base : log.archive.bases()) {
      if (search_.needs_scripts() && base.index.next() >= next_)
        note_scripts_of(log.archive, base, search_);
    }
    if (from.index && !search_.needs_scripts()) next_ = from.index;
  }

  // If the buffer is empty, refills it with up to `count` matching entries.
  void fill(const EntryFormatter& formatter, std::uint64_t count,
            const Archive::DamageVisitor& damaged) {
    const auto visit = [&](const ArchivedEntry& entry) {
      if (until_.is_reached_by(entry.index, entry.time_ms)) return false;
      if (from_.is_reached_by(entry.index, entry.time_ms)) {
        std::string text = formatter.text_of(log_, entry, search_, drops_);
        if (!text.empty()) found_.emplace_back(entry.time_ms, std::move(text));
      } else if (search_.needs_scripts()) {
        visit_requests(entry.entry, [&](const LoggedRequest& request) {
          search_.matches(request);
          drops_.add(request.call, {entry.index, entry.time_ms});
        });
      }
      if (found_.size() >= count) next_ = entry.index.next();
      return !next_;
    };
    if (found_.empty() && next_) log_.archive.read(std::exchange(next_, {}), visit, damaged);
  }

  std::uint64_t next_ms() const { return found_.empty() ? UINT64_MAX : found_.front().first; }
  // Removes and returns the next buffered match. Returns "" at the end of the log.
  std::string take() {
    if (found_.empty()) return {};
    std::string text = std::move(found_.front().second);
    found_.pop_front();
    return text;
  }

 private:
  const ShardLog& log_;
  LogSearch search_;
  IndexDrops drops_;
  Moment from_, until_;
  Index next_{1};                                            // zero: the search has ended
  std::deque<std::pair<std::uint64_t, std::string>> found_;  // the entries' times and texts
};

std::deque<SearchCursor> open_cursors(Environment& environment, const StoreArchive& archive,
                                      const LogOptions& given, const LogSearch& search) {
  const auto first =
      std::ranges::find(archive.logs(), std::max(given.shard, kHomeShard), &ShardLog::shard);
  if (first == archive.logs().end())
    throw Failure(fmt::format("{} has no shard {}", given.dir, given.shard.value()));
  const SearchBound from = read_bound(environment, archive, *first, "--from", given.from);
  const SearchBound until = read_bound(environment, archive, *first, "--until", given.until);
  std::deque<SearchCursor> cursors;
  for (const ShardLog& log : archive.logs()) {
    const bool is_chosen = from.is_plain_index || until.is_plain_index
                               ? &log == &*first
                               : !given.shard || log.shard == given.shard;
    if (is_chosen) cursors.emplace_back(log, search, from.in(log), until.in(log));
  }
  return cursors;
}

}  // namespace

std::uint64_t search_archive(Environment& environment, const TextSink& out, const LogOptions& given,
                             LogSearch& search) {
  constexpr std::uint64_t kEntriesAhead = 256;
  const StoreArchive archive(environment, given.dir);
  std::deque<SearchCursor> cursors = open_cursors(environment, archive, given, search);
  const EntryFormatter formatter(archive, given.json);
  bool has_damage = false;
  const Archive::DamageVisitor damaged = [&](const Failure& error) {
    environment.notice(error.what());
    has_damage = true;
  };
  std::uint64_t found = 0;
  for (; found < given.limit; ++found) {
    for (SearchCursor& cursor : cursors)
      cursor.fill(formatter, std::min(kEntriesAhead, given.limit - found), damaged);
    const std::string text = std::ranges::min_element(cursors, {}, &SearchCursor::next_ms)->take();
    if (text.empty()) break;
    out(text);
  }
  if (given.json) {
    environment.print_error(formatter.summary());
  } else {
    out(formatter.summary());
  }
  if (has_damage) throw Damage(given.dir + " is damaged");
  return found;
}

}  // namespace holdfast::tools
