#include "cli/commands.hpp"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <filesystem>
#include <iostream>
#include <memory>
#include <string>

#include "base/integer.hpp"
#include "cli/backup/backup_fetch.hpp"
#include "cli/backup/backup_folder.hpp"
#include "cli/settings/arguments.hpp"
#include "server/entry_watch.hpp"
#include "storage/disk/posix_disk.hpp"

namespace holdfast::cli {

namespace {

struct BackupSettings {
  std::shared_ptr<Endpoints> endpoints;
  std::string file;
  std::string data;
  Index until;
  bool force = false;
};

std::string describe(const std::string& file, const BackupSummary& backup) {
  return fmt::format("{}: {} keys and {} sessions, {} bytes, up to log entry {} of term {}", file,
                     backup.state.keys, backup.state.sessions, backup.file_bytes,
                     backup.file.meta.last.index.value(), backup.file.meta.last.term.value());
}

int back_up_stopped_node(storage::Disk& disk, const BackupSettings& settings) {
  const server::EntryWatch watch([](const std::string& line) { std::cerr << line + "\n"; });
  try {
    const auto backup = back_up_folder(disk, settings.data, settings.file, settings.until);
    if (!backup) return report_bad_backup(backup.error());
    std::cout << describe(settings.file, *backup) << ", from " << settings.data << "\n";
    return 0;
  } catch (const std::exception& error) {
    server::EntryWatch::exit_if_executing(error);
    throw;
  }
}

Index parse_until(const std::string& text) {
  const std::int64_t index = parse_integer(text).value_or(0);
  if (index < 1) {
    throw CLI::ValidationError("--until", text + " is not the index of a log entry, such as 1234");
  }
  return Index(static_cast<std::uint64_t>(index));
}

int back_up(const BackupSettings& settings) {
  if (!settings.force && std::filesystem::exists(settings.file)) {
    std::cerr << "holdfast: " << settings.file << " already exists; use --force to replace it\n";
    return kBackupFailed;
  }
  storage::PosixDisk disk;
  if (!settings.data.empty()) return back_up_stopped_node(disk, settings);
  const auto fetched = fetch_backup(*settings.endpoints, disk, settings.file);
  if (!fetched) {
    std::cerr << "holdfast: " << fetched.error() << "; nothing was written\n";
    return kBackupFailed;
  }
  std::cout << describe(settings.file, fetched->summary) << ", from node " << fetched->node << " ("
            << (fetched->is_leader ? "the leader" : "a follower") << ")\n";
  return 0;
}

}  // namespace

void add_backup_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("backup",
                                         "Save the data of a running cluster to a file. It\n"
                                         "has every write that was acknowledged before the\n"
                                         "command started");
  const auto settings = std::make_shared<BackupSettings>();
  command->add_option("FILE", settings->file, "The backup file to write")->required();
  settings->endpoints = add_endpoints(*command);
  as_path(command->add_option(
              "--data", settings->data,
              "Save the data folder of a stopped node instead.\nUse this if a majority of the "
              "nodes is lost for\ngood"))
      ->type_name("DIR");
  command
      ->add_option_function<std::string>(
          "--until", [settings](const std::string& text) { settings->until = parse_until(text); },
          "With --data: leave out this log entry and all later\nones. Use this if the entry ends "
          "every node")
      ->type_name("INDEX")
      ->needs("--data");
  command->add_flag("--force", settings->force,
                    "If FILE exists, replace it once the new backup is\ncomplete");
  command->callback([settings, &exit_code] { exit_code = back_up(*settings); });
}

}  // namespace holdfast::cli
