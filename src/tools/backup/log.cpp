// `holdfast log`, for archives and for data folders.

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "health/text.hpp"
#include "kv/request/transaction.hpp"
#include "storage/data_folder.hpp"
#include "storage/legacy_formats.hpp"
#include "storage/legacy_log.hpp"
#include "storage/snapshot/snapshot_read.hpp"
#include "storage/snapshot/snapshot_store.hpp"
#include "tools/backup/archive.hpp"
#include "tools/backup/backup.hpp"
#include "tools/backup/log_printer.hpp"
#include "tools/backup/log_search.hpp"
#include "tools/backup/shard_archives.hpp"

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
  std::string text = fmt::format("node {} #{}", request.source.value(), request.seq);
  if (request.call.sender) text += ", user " + readable(request.call.sender->name);
  if (!request.is_transaction()) return text + ":" + command_text(request.call);
  text += ": MULTI;";
  for (const kv::Call& call : request.commands) {
    if (call.args[0] != kv::kLocalReply) text += command_text(call) + ";";
  }
  return text + " EXEC";
}

// The scripts follow the header, so the rest of the file need not be read. If it is damaged, the
// search knows fewer scripts.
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

// Prints a line for each request. With a search, it prints the requests that are found, and for
// each entry the command that restores the state before it.
class ArchivePrinter {
 public:
  ArchivePrinter(const TextSink& out, const Archive& archive, LogSearch& search, bool json)
      : out_(out), archive_(archive), spans_(archive.spans()), search_(search), json_(json) {}

  // Returns false if the search finds nothing in the entry.
  bool print(const ArchivedEntry& entry) {
    std::vector<std::string> found;
    std::map<std::string_view, std::uint64_t> others;  // by name
    const bool is_decoded = visit_requests(entry.entry, [&](const LoggedRequest& request) {
      if (search_.is_empty() || search_.matches(request)) {
        found.push_back(request_text(request));
      } else if (request.call.row != nullptr) {
        ++others[request.is_transaction() ? "exec" : request.call.row->name];
      }
    });
    if (!is_decoded) found.emplace_back("requests that this version of Holdfast can't decode");
    if (found.empty() && !search_.is_empty()) return false;
    if (json_) {
      const auto& [term, kind, payload] = entry.entry;
      out_(entry_as_json(entry.index, {term, kind, Payload(std::string(payload))}) + "\n");
      return true;
    }
    if (found.empty()) found.emplace_back("no requests");
    const std::string time = local_time_text(entry.time_ms);
    for (const std::string& line : found) {
      out_(fmt::format("{}  entry {}  {}\n", time, entry.index.value(), line));
    }
    if (!search_.is_empty()) print_way_back(entry.index, others);
    return true;
  }

 private:
  void print_way_back(Index index, const std::map<std::string_view, std::uint64_t>& others) const {
    std::string counts;
    for (const auto& [name, count] : others) {
      counts += fmt::format("{}{} {}", counts.empty() ? "" : ", ", count, name);
    }
    const std::string dir = health::for_the_shell(archive_.dir());
    if (!counts.empty()) {
      out_(fmt::format("    also in this entry ({}): holdfast log {} --from {} --limit 1\n", counts,
                       dir, index.value()));
    }
    const auto has_it = [&](const ArchiveSpan& span) { return span.contains({.index = index}); };
    if (std::ranges::none_of(spans_, has_it)) {
      out_("    the archive has no base backup that leads to this entry\n");
      return;
    }
    out_(fmt::format(
        "    the state before it: holdfast restore {} --until {} --id 1 --data restored/1\n", dir,
        index.value()));
  }

  const TextSink& out_;
  const Archive& archive_;
  const std::vector<ArchiveSpan> spans_;
  LogSearch& search_;
  const bool json_;
};

// The log is also read if the identity file is missing or damaged.
std::expected<storage::LogEnd, storage::StorageError> read_any_log(storage::Disk& disk,
                                                                   const std::string& dir,
                                                                   storage::LogVisitor& visitor) {
  const auto folder = storage::read_identity(disk, dir).value_or(std::nullopt);
  if (folder && folder->version == storage::legacy::kOldFolderVersion) {
    return storage::legacy::read_old_log(disk, dir, *folder, visitor);
  }
  return storage::read_log(disk, dir, visitor);
}

struct ClusterInLog final : storage::LogVisitor {
  void segment(const std::string&, const storage::SegmentHeader&) override {}
  void record(storage::ScannedRecord record) override {
    const auto* written = std::get_if<storage::EntriesRecord>(&record.content);
    if (written == nullptr) return;
    for (const raft::Entry& entry : written->entries) {
      if (entry.kind != raft::EntryKind::kMembership) continue;
      if (const auto members = raft::decode_membership(entry.payload.view())) id = members->cluster;
    }
  }

  std::uint64_t id = 0;
};

// Returns the id in the folder's newest membership, or zero. Errors in the log are reported when it
// is printed.
std::uint64_t find_cluster_id(storage::Disk& disk, const std::string& dir) {
  ClusterInLog in_log;
  static_cast<void>(read_any_log(disk, dir, in_log));  // NOLINT(bugprone-unused-return-value)
  if (in_log.id != 0) return in_log.id;
  auto names = disk.list(storage::snapshot_dir(dir)).value_or(std::vector<std::string>());
  std::erase_if(names, [](const std::string& name) { return !name.ends_with(".snap"); });
  if (names.empty()) return 0;
  const std::string path = storage::snapshot_dir(dir) + "/" + std::ranges::max(names);
  const auto file = disk.open(path, storage::OpenMode::kRead);
  if (!file) return 0;
  const auto snapshot = storage::read_snapshot_header(**file, path);
  return snapshot ? snapshot->header.meta.membership.cluster : 0;
}

struct LogRange {
  Moment from{.index = Index(1)};
  std::optional<Moment> until;
};

LogRange read_range(Environment& environment, const LogOptions& given, Index last) {
  LogRange range;
  if (!given.from.empty()) range.from = read_moment_option(environment, "--from", given.from, last);
  if (!given.until.empty())
    range.until = read_moment_option(environment, "--until", given.until, last);
  return range;
}

// These two return the number of entries that were found.
std::uint64_t search_archive(Environment& environment, const TextSink& out, const LogOptions& given,
                             LogSearch& search) {
  const Archive archive(environment.disk(), given.dir, environment.unix_ms());
  const LogRange range = read_range(environment, given, archive.last_known());
  // The entries between a base backup and `from` may load scripts.
  Index first(1);
  for (const BaseFile& base : archive.bases()) {
    if (!range.from.is_reached_by(base.index, base.time_ms)) first = base.index.next();
  }
  for (const BaseFile& base : archive.bases()) {
    if (search.needs_scripts() && base.index.next() >= first)
      note_scripts_of(archive, base, search);
  }
  if (range.from.index && !search.needs_scripts()) first = range.from.index;

  ArchivePrinter printer(out, archive, search, given.json);
  std::uint64_t found = 0;
  const auto visit = [&](const ArchivedEntry& entry) {
    if (range.until && range.until->is_reached_by(entry.index, entry.time_ms)) return false;
    if (range.from.is_reached_by(entry.index, entry.time_ms)) {
      found += printer.print(entry) ? 1 : 0;
    } else if (search.needs_scripts()) {
      visit_requests(entry.entry, [&](const LoggedRequest& request) { search.matches(request); });
    }
    return found < given.limit;
  };
  bool has_damage = false;
  const auto damaged = [&](const Failure& error) {
    environment.notice(error.what());
    has_damage = true;
  };
  if (given.limit > 0) archive.read(first, visit, damaged);
  given.json ? environment.print_error(archive.describe()) : out(archive.describe());
  if (has_damage) throw Damage(given.dir + " is damaged");
  return found;
}

std::uint64_t search_data_folder(Environment& environment, const TextSink& out,
                                 const LogOptions& given, LogSearch& search) {
  storage::Disk& disk = environment.disk();
  // The last entry is not known yet, so all numbers are indexes.
  const LogRange range = read_range(environment, given, Index(UINT64_MAX));
  // A folder without a log is damaged for a server, but here it is probably a wrong path.
  or_throw(disk.list(storage::log_dir(given.dir)));
  LogPrintOptions options{.json = given.json, .from = range.from.index, .limit = given.limit};
  if (options.json) options.cluster = find_cluster_id(disk, given.dir);
  std::uint64_t time_ms = 0, found = 0;
  options.selects = [&](Index index, const raft::Entry& entry) {
    const replica::EntryView view{entry.term, entry.kind, entry.payload.view()};
    time_ms = cluster_time_after(view, time_ms);
    bool is_found = search.is_empty();
    visit_requests(view,
                   [&](const auto& request) { is_found = search.matches(request) || is_found; });
    is_found = is_found && range.from.is_reached_by(index, time_ms) &&
               !(range.until && range.until->is_reached_by(index, time_ms));
    found += is_found ? 1 : 0;
    return is_found;
  };
  if (search.is_empty() && range.from.index && !range.until) options.selects = nullptr;
  LogPrinter printer(out, options);
  const storage::LogEnd end = or_throw(read_any_log(disk, given.dir, printer));
  if (!options.json) out(end.describe() + "\n");
  return found;
}

}  // namespace

int print_log(Environment& environment, const LogOptions& options) {
  constexpr std::size_t kPrintedAtOnce = 4096;
  std::string lines;
  const TextSink out = [&](const std::string& text) {
    lines += text;
    if (lines.size() >= kPrintedAtOnce) environment.print(std::exchange(lines, {}));
  };
  if (shards_of_archive(environment.disk(), options.dir).size() > 1)
    environment.notice("this is the log of shard 1; each other shard has its own in " +
                       options.dir + "/shard-N");
  LogSearch search(options.commands, options.keys);
  const auto find =
      is_archive(environment.disk(), options.dir) ? search_archive : search_data_folder;
  try {
    if (find(environment, out, options, search) == 0 && !search.is_empty()) {
      throw Failure("no such request was found");
    }
  } catch (const OutputClosed&) {
    return 1;  // `holdfast log | head` needs no message
  } catch (const Failure&) {
    environment.print(lines);
    throw;
  }
  if (!lines.empty()) environment.print(lines);
  return 0;
}

}  // namespace holdfast::tools
