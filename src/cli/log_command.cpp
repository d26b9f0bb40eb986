#include "cli/commands.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>
#include <limits>
#include <memory>
#include <string>

#include "cli/cli.hpp"
#include "cli/log_printer.hpp"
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

}  // namespace

void add_log_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("log",
                                         "Print the Raft log in a server's data folder, also\n"
                                         "while the server is running.\n"
                                         "Exit code 3: the log is damaged");
  struct LogSettings {
    std::string dir;
    std::uint64_t from = 1;
    LogPrintOptions print;
  };
  const auto settings = std::make_shared<LogSettings>();
  command->add_option("DIR", settings->dir, "The data folder of a server (its --data)")->required();
  command->add_flag("--json", settings->print.json, "One JSON object per line, for programs");
  constexpr auto kIndexMax = std::numeric_limits<std::int64_t>::max();
  as_number(command->add_option("--from", settings->from, "Index of the first entry to print"), 1,
            kIndexMax)
      ->type_name("INDEX")
      ->capture_default_str();
  as_number(
      command->add_option("--limit", settings->print.limit, "Print at most this many entries"), 0,
      kIndexMax)
      ->type_name("N");
  command->callback([settings, &exit_code] {
    settings->print.from = Index(settings->from);
    exit_code = print_log(settings->dir, settings->print);
  });
}

}  // namespace holdfast::cli
