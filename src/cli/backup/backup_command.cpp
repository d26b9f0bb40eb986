#include "cli/commands.hpp"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <filesystem>
#include <iostream>
#include <memory>
#include <optional>
#include <string>

#include "base/integer.hpp"
#include "base/prng.hpp"
#include "cli/backup/archive_restore.hpp"
#include "cli/backup/backup_fetch.hpp"
#include "cli/backup/backup_folder.hpp"
#include "cli/backup/backup_streams.hpp"
#include "cli/backup/follower.hpp"
#include "cli/settings/arguments.hpp"
#include "cli/settings/values.hpp"
#include "server/entry_watch.hpp"
#include "storage/disk/posix_disk.hpp"

namespace holdfast::cli {

namespace {

struct BackupSettings {
  std::shared_ptr<Endpoints> endpoints;
  std::string file;
  std::string data;
  ArchiveTarget target;
  bool force = false;
  bool follows = false;
  std::optional<Duration> keep;
};

void deliver_backup(const BackupOutput& destination, storage::SnapshotDraft& draft,
                    const BackupSummary& backup, const std::string& source) {
  destination.deliver(draft);
  (destination.is_stream() ? std::cerr : std::cout) << fmt::format(
      "{}: {} keys and {} sessions, {} bytes, up to log entry {} of term {}, from {}\n",
      destination.name(), backup.state.keys, backup.state.sessions, backup.file_bytes,
      backup.file.meta.last.index.value(), backup.file.meta.last.term.value(), source);
}

void save_stopped_node(storage::Disk& disk, const BackupSettings& settings,
                       storage::SnapshotDraft& draft) {
  const std::string& text = settings.target.until;
  const Index until(parse_unsigned<std::uint64_t>(text).value_or(0));
  if (!text.empty() && !until) {
    throw BadValue("--until: " + text + " is not the index of a log entry, such as 1234");
  }
  if (settings.target.stops_at_damage) throw BadValue("--stop-at-damage needs an archive");
  const server::EntryWatch watch([](const std::string& line) { std::cerr << line + "\n"; });
  replay_folder(disk, settings.data, until).save(draft, random_number());
}

Duration read_keep(const std::string& text) {
  try {
    Remarks remarks;
    const Duration keep = read_time(text, BareTime::kRefused, remarks);
    if (keep < std::chrono::seconds(1)) throw BadValue("it must be at least 1s");
    for (const auto& remark : remarks) std::cerr << "holdfast: --keep: " << remark << "\n";
    return keep;
  } catch (const BadValue& error) {
    throw CLI::ValidationError("--keep", error.what());
  }
}

int back_up(const BackupSettings& settings) {
  if (settings.follows && settings.file == "-") throw BadValue("--follow needs a folder");
  if (settings.follows) follow_cluster(*settings.endpoints, settings.file, settings.keep);
  storage::PosixDisk disk;
  const BackupOutput destination(disk, settings.file);
  if (destination.is_terminal()) {
    throw BackupError(destination.name() +
                      " is a terminal; pipe the backup into a program, or name a file");
  }
  if (std::filesystem::is_directory(settings.file) && !destination.is_stream()) {
    throw BackupError(settings.file + " is a folder; name a file, or add --follow for an archive");
  }
  if (!settings.force && !destination.is_stream() && std::filesystem::exists(settings.file)) {
    throw BackupError(settings.file + " already exists; use --force to replace it");
  }
  if (settings.data.empty()) {
    FetchedBackup fetched = fetch_backup(*settings.endpoints, [&] { return destination.draft(); });
    const char* role = fetched.is_leader ? "the leader" : "a follower";
    deliver_backup(destination, fetched.draft, fetched.summary,
                   fmt::format("node {} ({})", fetched.node, role));
    return 0;
  }
  storage::SnapshotDraft draft = destination.draft();
  if (is_archive(disk, settings.data)) {
    replay_archive(disk, settings.data, settings.target, draft);
  } else {
    save_stopped_node(disk, settings, draft);
  }
  deliver_backup(destination, draft, or_throw(read_backup(draft.file(), draft.path())),
                 settings.data);
  return 0;
}

}  // namespace

void add_backup_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("backup",
                                         "Save the data of a running cluster to a file. It\n"
                                         "has every write that was acknowledged before the\n"
                                         "command started. With --follow, keep an archive\n"
                                         "from which any moment can be restored");
  const auto settings = std::make_shared<BackupSettings>();
  command
      ->add_option(
          "FILE", settings->file,
          "The backup file to write, or - for stdout. With\n--follow, the folder of the archive")
      ->required();
  settings->endpoints = add_endpoints(*command);
  as_path(command->add_option(
              "--data", settings->data,
              "Save the data folder of a stopped node instead.\nUse this if a majority of the "
              "nodes is lost for\ngood. DIR may also be an archive"))
      ->type_name("DIR");
  add_target_options(
      *command, settings->target,
      "With --data: leave out this log entry and all later\nones. Use this if the entry ends "
      "every node. For an\narchive it may be a time, as for `holdfast restore`");
  for (const char* name : {"--until", "--stop-at-damage"})
    command->get_option(name)->needs("--data");
  command->add_flag("--force", settings->force,
                    "If FILE exists, replace it once the new backup is\ncomplete");
  command
      ->add_flag("--follow", settings->follows,
                 "Add each committed log entry to an archive, with a\nnew base backup from time to "
                 "time, until stopped")
      ->excludes("--data");
  command
      ->add_option_function<std::string>(
          "--keep", [settings](const std::string& text) { settings->keep = read_keep(text); },
          "With --follow: how far back the archive reaches.\nThe default is its last setting, at "
          "first 7d")
      ->type_name("TIME")
      ->needs("--follow");
  command->callback([settings, &exit_code] {
    exit_code = run_backup_command([&] { return back_up(*settings); });
  });
}

}  // namespace holdfast::cli
