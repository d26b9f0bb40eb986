#include "cli/commands.hpp"

#include <CLI/CLI.hpp>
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
                                                                   LogPrinter& printer) {
  const auto folder = storage::read_identity(disk, dir).value_or(std::nullopt);
  if (folder && folder->version == storage::legacy::kOldFolderVersion) {
    return storage::legacy::read_old_log(disk, dir, *folder, printer);
  }
  return storage::read_log(disk, dir, printer);
}

int print_log(const std::string& dir, const LogPrintOptions& options) {
  storage::PosixDisk disk;
  // A folder without a log is damaged for a server, but here it is probably a wrong path.
  if (const auto log = disk.list(storage::log_dir(dir)); !log) return refuse(log.error());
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
