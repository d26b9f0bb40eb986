#include "cli/commands.hpp"

#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <string>

#include "base/prng.hpp"
#include "cli/backup/backup_file.hpp"
#include "cli/settings/arguments.hpp"
#include "node/options.hpp"
#include "storage/disk/posix_disk.hpp"
#include "storage/restore.hpp"

namespace holdfast::cli {

namespace {

struct RestoreSettings {
  std::string file;
  node::Options server;
};

// Reads the backup twice, so that nothing is created from a damaged one.
int restore(const RestoreSettings& settings) {
  const node::Options& options = settings.server;
  storage::PosixDisk disk;
  const auto backup = read_backup(disk, settings.file, [](std::uint32_t, const kv::Pair&) {});
  if (!backup) return report_bad_backup(backup.error());
  const auto restored = storage::restore_backup(disk, settings.file, options.data,
                                                storage::new_identity(options.id, random_number()));
  if (!restored) return report_bad_backup(restored.error());
  std::cout
      << "node " << options.id.value() << " in " << options.data << ": " << backup->state.keys
      << " keys and " << backup->state.sessions << " sessions, as of entry "
      << restored->id.last.index.value()
      << "\nStart it with the same --id and --data, and with --cluster, which names all nodes "
         "of the new cluster.\n";
  return 0;
}

void add_options(CLI::App& command, RestoreSettings& settings) {
  node::Options& options = settings.server;
  command.add_option("FILE", settings.file, "The backup")->required();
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

void add_restore_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("restore",
                                         "Create the data folder of a node of a new cluster\n"
                                         "from a backup. Run this for each node of the new\n"
                                         "cluster, with the same backup.\n"
                                         "Exit code 3: the backup is damaged");
  const auto settings = std::make_shared<RestoreSettings>();
  add_options(*command, *settings);
  command->callback([settings, &exit_code] {
    if (const auto error = node::check(settings->server)) {
      throw CLI::ValidationError(*error);
    }
    exit_code = restore(*settings);
  });
}

}  // namespace holdfast::cli
