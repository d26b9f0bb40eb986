#include "cli/commands.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>
#include <limits>
#include <memory>
#include <string>
#include <vector>

#include "cli/backup/archive_printer.hpp"
#include "cli/backup/log_printer.hpp"
#include "cli/cli.hpp"
#include "cli/settings/arguments.hpp"
#include "storage/data_folder.hpp"
#include "storage/disk/posix_disk.hpp"
#include "storage/legacy_formats.hpp"
#include "storage/legacy_log.hpp"
#include "storage/snapshot/snapshot_read.hpp"
#include "storage/snapshot/snapshot_store.hpp"

namespace holdfast::cli {

namespace {

constexpr int kDamaged = 3;

int refuse(const storage::StorageError& error) {
  std::cerr << "holdfast log: " << error.message << "\n";
  return error.kind == storage::StorageError::Kind::kDamaged ? kDamaged : kFailed;
}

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

int print_log(const std::string& dir, LogPrintOptions options) {
  storage::PosixDisk disk;
  // A folder without a log is damaged for a server, but here it is probably a wrong path.
  if (const auto log = disk.list(storage::log_dir(dir)); !log) return refuse(log.error());
  if (options.json) options.cluster = find_cluster_id(disk, dir);
  LogPrinter printer(std::cout, options);
  const auto end = read_any_log(disk, dir, printer);
  std::cout << std::flush;
  if (end) {
    if (!options.json) std::cout << end->describe() << "\n";
    return 0;
  }
  return refuse(end.error());
}

struct LogSettings {
  std::string dir;
  std::string from, until;
  std::vector<std::string> commands, keys;
  LogPrintOptions print;
};

ArchivePrintOptions read_range(const LogSettings& settings, Index last_entry) {
  ArchivePrintOptions options{
      .json = settings.print.json, .until = {}, .limit = settings.print.limit};
  if (!settings.from.empty())
    options.from = read_moment_option("--from", settings.from, last_entry);
  if (!settings.until.empty())
    options.until = read_moment_option("--until", settings.until, last_entry);
  return options;
}

int report_search(const LogSearch& search, std::uint64_t found) {
  if (search.is_empty() || found > 0) return 0;
  std::cerr << "holdfast log: no such request was found\n";
  return kFailed;
}

int search_archive(storage::Disk& disk, const LogSettings& settings, LogSearch& search) {
  const Archive archive(disk, settings.dir);
  const PrintedArchive printed =
      print_archive(disk, archive, search, read_range(settings, archive.last_known()));
  (settings.print.json ? std::cerr : std::cout) << archive.describe();
  return printed.has_damage ? kDamaged : report_search(search, printed.entries);
}

int search_data_folder(const LogSettings& settings, LogSearch& search) {
  // The last entry is not known yet, so all numbers are indexes.
  const ArchivePrintOptions range = read_range(settings, Index(UINT64_MAX));
  LogPrintOptions options = settings.print;
  options.from = range.from.index;
  if (search.is_empty() && range.from.index && !range.until)
    return print_log(settings.dir, options);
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
  const int exit_code = print_log(settings.dir, options);
  return exit_code != 0 ? exit_code : report_search(search, found);
}

int run_log(const LogSettings& settings) {
  storage::PosixDisk disk;
  LogSearch search(settings.commands, settings.keys);
  if (is_archive(disk, settings.dir)) return search_archive(disk, settings, search);
  return search_data_folder(settings, search);
}

}  // namespace

void add_log_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("log",
                                         "Print or search the Raft log in a server's data\n"
                                         "folder or in an archive, also while it is written.\n"
                                         "Exit code 1: a search has found nothing\n"
                                         "Exit code 3: the log is damaged");
  const auto settings = std::make_shared<LogSettings>();
  command
      ->add_option(
          "DIR", settings->dir,
          "The data folder of a server (its --data), or an\narchive of `holdfast backup --follow`")
      ->required();
  command->add_flag("--json", settings->print.json, "One JSON object per line, for programs");
  command
      ->add_option(
          "--command", settings->commands,
          "Find this command, also in transactions, and\nscripts that name it. May be repeated")
      ->type_name("NAME")
      ->delimiter(',')
      ->allow_extra_args(false);
  command
      ->add_option(
          "--key", settings->keys,
          "Find the writes to this key, or to those that match\nthis pattern. May be repeated")
      ->type_name("KEY")
      ->allow_extra_args(false);
  command
      ->add_option(
          "--from", settings->from,
          "The first entry to print: its index, or a time such\nas '2026-03-01 14:05' or '10m ago'")
      ->type_name("INDEX|TIME");
  command->add_option("--until", settings->until, "Leave out this entry and all later ones")
      ->type_name("INDEX|TIME");
  as_number(
      command->add_option("--limit", settings->print.limit, "Print at most this many entries"), 0,
      std::numeric_limits<std::int64_t>::max())
      ->type_name("N");
  command->callback([settings, &exit_code] {
    exit_code = run_backup_command([&] { return run_log(*settings); });
  });
}

}  // namespace holdfast::cli
