#include "cli/commands.hpp"

#include <CLI/CLI.hpp>
#include <filesystem>
#include <iostream>
#include <memory>
#include <string>

#include "base/prng.hpp"
#include "cli/backup/archive_restore.hpp"
#include "cli/backup/backup_streams.hpp"
#include "cli/settings/arguments.hpp"
#include "cli/settings/values.hpp"
#include "node/options.hpp"
#include "storage/disk/posix_disk.hpp"
#include "storage/restore.hpp"

namespace holdfast::cli {

namespace {

struct RestoreSettings {
  std::string file;
  ArchiveTarget target;
  node::Options server;
};

// Reads the backup twice, so that nothing is created from a damaged one.
BackupSummary restore_file(storage::Disk& disk, storage::File& file, const std::string& name,
                           const node::Options& options) {
  BackupSummary backup = or_throw(read_backup(file, name));
  or_throw(storage::restore_backup(disk, file, name, options.data,
                                   storage::new_identity(options.id, random_number())));
  std::cout << "node " << options.id.value() << " in " << options.data << ": " << backup.state.keys
            << " keys and " << backup.state.sessions << " sessions, as of entry "
            << backup.file.meta.last.index.value() << "\n";
  return backup;
}

void restore_archive(storage::Disk& disk, const RestoreSettings& settings) {
  // The replay may take long, so the most likely mistake is found before it.
  if (std::filesystem::exists(storage::identity_path(settings.server.data))) {
    throw BackupError(settings.server.data +
                      " is not empty: it has a node's data. Name an empty folder, or one that does "
                      "not exist yet.");
  }
  storage::SnapshotDraft spool = make_spool(disk, settings.server.data);
  replay_archive(disk, settings.file, settings.target, spool);
  const BackupSummary backup = restore_file(disk, spool.file(), spool.path(), settings.server);
  std::cout << "That entry is of " << local_time_text(backup.state.cluster_time_ms)
            << ". Restore all other nodes with --until "
            << backup.file.meta.last.index.next().value() << ".\n";
}

int restore(const RestoreSettings& settings) {
  storage::PosixDisk disk;
  if (is_archive(disk, settings.file)) {
    restore_archive(disk, settings);
  } else {
    BackupInput input(disk, settings.file, settings.server.data);
    if (!settings.target.until.empty() || settings.target.stops_at_damage) {
      throw BadValue(
          "--until and --stop-at-damage need an archive of `holdfast backup --follow`; a backup "
          "has only one moment");
    }
    restore_file(disk, input.file(), input.name(), settings.server);
  }
  std::cout << "Start it with the same --id and --data, and with --cluster, which names all nodes "
               "of the new cluster.\n";
  return 0;
}

void add_options(CLI::App& command, RestoreSettings& settings) {
  node::Options& options = settings.server;
  command
      .add_option("FILE", settings.file, "The backup, - for stdin, or the folder of an\narchive")
      ->required();
  add_target_options(command, settings.target,
                     "For an archive: leave out this log entry and all\n"
                     "later ones, or those from this time on, such as\n"
                     "'2026-03-01 14:05' (local), 2026-03-01T13:05:09Z,\n"
                     "14:05, '10m ago' or @UNIXTIME");
  as_path(command.add_option("--data", options.data,
                             "The data folder to create. It must be empty if it\nexists"))
      ->type_name("DIR")
      ->required();
  const auto set_id = [&options](std::uint64_t id) { options.id = NodeId(id); };
  as_number(command.add_option_function<std::uint64_t>("--id", set_id,
                                                       "The id of the node in the new cluster"),
            1, node::kNodeIdMax)
      ->type_name("N")
      ->required();
  add_cluster_option(command, options,
                     "The list that `holdfast server` will get. This\ncommand only checks it, and "
                     "does not store it");
  command.add_option("--cluster-name", options.cluster_name,
                     "The name that `holdfast server` will get. This\ncommand only checks it, and "
                     "does not store it");
}

}  // namespace

void add_target_options(CLI::App& command, ArchiveTarget& target, const std::string& until_help) {
  // An empty variable in a script must not restore the mistake, too.
  const auto set_until = [&target](const std::string& text) {
    if (text.empty()) throw CLI::ValidationError("--until", "the value is empty");
    target.until = text;
  };
  command.add_option_function<std::string>("--until", set_until, until_help)
      ->type_name("INDEX|TIME");
  command.add_flag(
      "--stop-at-damage", target.stops_at_damage,
      "If the archive is damaged or cut off, go up to its\nlast sound entry instead of failing");
}

void add_restore_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("restore",
                                         "Create the data folder of a node of a new cluster\n"
                                         "from a backup, or from a moment in an archive. Run\n"
                                         "this for each node of the new cluster, with the\n"
                                         "same backup.\n"
                                         "Exit code 3: the backup is damaged");
  const auto settings = std::make_shared<RestoreSettings>();
  add_options(*command, *settings);
  command->callback([settings, &exit_code] {
    if (const auto error = node::check(settings->server)) {
      throw CLI::ValidationError(*error);
    }
    exit_code = run_backup_command([&] { return restore(*settings); });
  });
}

}  // namespace holdfast::cli
