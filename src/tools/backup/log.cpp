// `holdfast log`, for archives and for data folders.

#include <fmt/format.h>

#include <string>
#include <utility>

#include "storage/data_folder.hpp"
#include "storage/legacy_formats.hpp"
#include "storage/legacy_log.hpp"
#include "tools/backup/archive.hpp"
#include "tools/backup/archive_search.hpp"
#include "tools/backup/backup.hpp"
#include "tools/backup/file_kinds.hpp"
#include "tools/backup/log_printer.hpp"
#include "tools/backup/log_search.hpp"
#include "tools/common/values.hpp"

namespace holdfast::tools {

namespace {

// Reads a data folder's log in the current or the legacy format. This works even if the folder's
// identity file is missing or damaged.
std::expected<storage::LogEnd, storage::StorageError> read_any_log(storage::Disk& disk,
                                                                   const std::string& dir,
                                                                   storage::LogVisitor& visitor) {
  const auto folder = storage::read_identity(disk, dir).value_or(std::nullopt);
  if (folder && folder->version == storage::legacy::kOldFolderVersion) {
    return storage::legacy::read_old_log(disk, dir, *folder, visitor);
  }
  return storage::read_log(disk, dir, visitor);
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

// Prints the matching entries of a data folder's log, and returns how many there are.
std::uint64_t search_data_folder(Environment& environment, const TextSink& out,
                                 const LogOptions& given, LogSearch& search) {
  storage::Disk& disk = environment.disk();
  refuse_other_than_folder(environment, given.dir,
                           "It has no log; `holdfast verify` and `holdfast export` read it");
  if (given.shard) throw BadValue("--shard needs an archive; a data folder has only one log");
  // The log's last index is not known yet, so pass UINT64_MAX. Every plain number then counts as an
  // index, because read_range() interprets only numbers far above the last index as Unix times.
  const LogRange range = read_range(environment, given, Index(UINT64_MAX));
  // Fail with a plain error if there is no log directory. The log reader would call that damage,
  // but more likely the user has given a wrong path.
  or_throw(disk.list(storage::log_dir(given.dir)));
  LogPrintOptions options{.json = given.json, .from = range.from.index, .limit = given.limit};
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
  LogSearch search(options.commands, options.keys);
  const auto find = is_archive(environment, options.dir) ? search_archive : search_data_folder;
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
