#include "cli/commands.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <array>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "cli/backup/backup_fetch.hpp"
#include "cli/backup/backup_streams.hpp"
#include "cli/settings/arguments.hpp"
#include "kv/acl/users.hpp"
#include "resp/reply_writer.hpp"
#include "storage/disk/posix_disk.hpp"
#include "tools/import/rebuild_commands.hpp"

namespace holdfast::cli {

namespace {

constexpr std::size_t kBufferBytes = 256 << 10;

struct ExportSettings {
  std::string file;  // the backup to export; if empty, the running cluster is exported
  std::string output = "-";
  std::shared_ptr<Endpoints> endpoints;
};

// Writes the commands that rebuild a backup.
class Output {
 public:
  explicit Output(const BackupOutput& destination) : destination_(destination) {
    if (!destination.is_stream()) draft_.emplace(destination.draft());
  }

  // Writes the next keys to this database. A client begins with database 0.
  void select(std::uint32_t database) {
    if (database == std::exchange(database_, database)) return;
    resp::write_request(std::array<std::string_view, 2>{"SELECT", std::to_string(database)},
                        buffer_);
  }

  void add(const kv::Pair& pair) {
    keys_.put(pair, buffer_);
    if (buffer_.size() >= kBufferBytes) write_buffer();
  }

  // Leaves out the scripts that only EVAL has kept, because clients send them again.
  void load(const kv::ScriptSource& script) {
    const std::array<std::string_view, 4> library{"FUNCTION", "LOAD", "REPLACE", script.source};
    const std::array<std::string_view, 3> loaded{"SCRIPT", "LOAD", script.source};
    if (script.is_library) {
      resp::write_request(library, buffer_);
    } else if (!script.used) {
      resp::write_request(loaded, buffer_);
    }
  }

  void finish() {
    write_buffer();
    draft_ ? destination_.deliver(*draft_) : destination_.finish();
  }

 private:
  void write_buffer() {
    draft_ ? or_throw(draft_->append(buffer_)) : destination_.write(buffer_);
    buffer_.clear();
  }

  const BackupOutput& destination_;
  std::optional<storage::SnapshotDraft> draft_;
  tools::importing::RebuildCommands keys_;
  std::string buffer_;
  std::uint32_t database_ = 0;
};

void name_what_is_left_out(const kv::StateHeader& state) {
  kv::Users users;
  if (!state.users.empty() && users.restore(state.users) && users.changed_at()) {
    std::cerr << "holdfast: users are not exported; ACL LIST shows them\n";
  }
  if (state.key_events.bits() != 0) {
    std::cerr << "holdfast: the setting notify-keyspace-events is not exported\n";
  }
  if (!state.caches.is_default()) {
    std::cerr << "holdfast: the settings caches and maxmemory-policy are not exported\n";
  }
}

// REQUIRES: the backup was verified, so that no command of a damaged one is written.
int write_commands(storage::File& backup, const std::string& name,
                   const BackupOutput& destination) {
  Output out(destination);
  const auto write_pair = [&](std::uint32_t database, const kv::Pair& pair) {
    out.select(database);
    out.add(pair);
  };
  const auto write_script = [&](const kv::ScriptSource& script) { out.load(script); };
  const BackupSummary read = or_throw(read_backup(backup, name, write_pair, write_script));
  out.finish();
  name_what_is_left_out(read.state);
  std::cerr << "holdfast: exported " << read.state.keys << " keys, up to log entry "
            << read.file.meta.last.index.value() << "\n";
  return 0;
}

// True for a terminal and for /dev/null.
bool is_stdin_a_device() {
  struct ::stat status {};
  return ::fstat(STDIN_FILENO, &status) == 0 && S_ISCHR(status.st_mode);
}

int run_export(const ExportSettings& settings) {
  storage::PosixDisk disk;
  const BackupOutput destination(disk, settings.output);
  if (settings.file.empty()) {
    FetchedBackup fetched = fetch_backup(*settings.endpoints, [&] { return make_spool(disk); });
    return write_commands(fetched.draft.file(), fetched.draft.path(), destination);
  }
  if (settings.file == "-" && is_stdin_a_device()) {
    throw BackupError(
        "- reads a backup from stdin, which has none; leave it out to export a cluster");
  }
  BackupInput input(disk, settings.file);
  or_throw(read_backup(input.file(), input.name()));
  return write_commands(input.file(), input.name(), destination);
}

}  // namespace

void add_export_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("export",
                                         "Write the keys and values of a running cluster, or\n"
                                         "of a backup, as commands for `holdfast import` and\n"
                                         "`redis-cli --pipe`.\n"
                                         "Exit code 3: the backup is damaged");
  const auto settings = std::make_shared<ExportSettings>();
  command->add_option("FILE", settings->file,
                      "A backup, or - for stdin. Without it, the running\ncluster is exported");
  settings->endpoints = add_endpoints(*command);
  as_path(
      command->add_option("-o,--output", settings->output, "Write to this file instead of stdout"))
      ->type_name("FILE");
  command->callback([command, settings, &exit_code] {
    // `export - --endpoints …` without any input can only mean stdout.
    if (settings->file == "-" && command->count("--endpoints") > 0 && is_stdin_a_device())
      settings->file.clear();
    if (settings->output.empty()) settings->output = "-";
    exit_code = run_backup_command([&] { return run_export(*settings); });
  });
}

}  // namespace holdfast::cli
