#include "cli/commands.hpp"

#include <unistd.h>

#include <CLI/CLI.hpp>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <iostream>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

#include "cli/backup/backup_fetch.hpp"
#include "cli/backup/rebuild_commands.hpp"
#include "cli/settings/arguments.hpp"
#include "resp/reply_writer.hpp"
#include "storage/disk/posix_disk.hpp"
#include "storage/snapshot/snapshot_draft.hpp"

namespace holdfast::cli {

namespace {

constexpr std::size_t kBufferBytes = 256 << 10;

struct ExportSettings {
  std::string file;  // the backup to export; if empty, the running cluster is exported
  std::string output;
  std::shared_ptr<Endpoints> endpoints;
};

// Writes commands to the file `path`, or to stdout if `path` is empty. The file is called
// `path`.part until it is complete.
class Output {
 public:
  Output(storage::Disk& disk, const std::string& path) : path_(path) {
    if (path.empty()) return;
    auto draft = storage::SnapshotDraft::create(disk, path + ".part");
    if (!draft) throw std::runtime_error(draft.error().message());
    draft_.emplace(std::move(*draft));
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
    if (!draft_) return;
    if (auto done = draft_->publish(path_); !done) throw std::runtime_error(done.error().message());
  }

 private:
  void write_buffer() {
    if (draft_) {
      auto done = draft_->append(buffer_);
      if (!done) throw std::runtime_error(done.error().message());
    } else {
      write_to_stdout();
    }
    buffer_.clear();
  }

  void write_to_stdout() const {
    for (std::string_view rest = buffer_; !rest.empty();) {
      const ssize_t size = ::write(STDOUT_FILENO, rest.data(), rest.size());
      if (size >= 0) {
        rest.remove_prefix(static_cast<std::size_t>(size));
      } else if (errno != EINTR) {
        throw std::runtime_error(std::string("can't write to stdout: ") + std::strerror(errno));
      }
    }
  }

  std::string path_;
  std::optional<storage::SnapshotDraft> draft_;
  RebuildCommands keys_;
  std::string buffer_;
  std::uint32_t database_ = 0;
};

// Reads the backup twice, the first time only to verify it: no command of a damaged backup is
// written.
int write_commands(storage::Disk& disk, const std::string& backup, const std::string& output) {
  const auto verified = read_backup(disk, backup, [](std::uint32_t, const kv::Pair&) {});
  if (!verified) return report_bad_backup(verified.error());
  Output out(disk, output);
  const auto write_pair = [&](std::uint32_t database, const kv::Pair& pair) {
    out.select(database);
    out.add(pair);
  };
  const auto write_script = [&](const kv::ScriptSource& script) { out.load(script); };
  const auto read = read_backup(disk, backup, write_pair, write_script);
  if (!read) return report_bad_backup(read.error());
  out.finish();
  std::cerr << "holdfast: exported " << read->state.keys << " keys, up to log entry "
            << read->file.meta.last.index.value() << "\n";
  return 0;
}

// A new temporary folder, which only this user can open. The destructor removes it.
class TemporaryFolder {
 public:
  TemporaryFolder() : path_(std::filesystem::temp_directory_path() / "holdfast-export-XXXXXX") {
    if (::mkdtemp(path_.data()) == nullptr) {
      throw std::runtime_error("can't make the folder " + path_ + ": " + std::strerror(errno));
    }
  }
  ~TemporaryFolder() {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }
  TemporaryFolder(const TemporaryFolder&) = delete;
  TemporaryFolder& operator=(const TemporaryFolder&) = delete;
  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

int export_cluster(storage::Disk& disk, const ExportSettings& settings) {
  const TemporaryFolder folder;
  const std::string backup = folder.path() + "/backup";
  const auto fetched = fetch_backup(*settings.endpoints, disk, backup);
  if (!fetched) {
    std::cerr << "holdfast: " << fetched.error() << "\n";
    return kBackupFailed;
  }
  return write_commands(disk, backup, settings.output);
}

int run_export(const ExportSettings& settings) {
  storage::PosixDisk disk;
  if (settings.file.empty()) return export_cluster(disk, settings);
  return write_commands(disk, settings.file, settings.output);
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
                      "A backup. Without it, the running cluster is\nexported");
  settings->endpoints = add_endpoints(*command);
  as_path(
      command->add_option("-o,--output", settings->output, "Write to this file instead of stdout"))
      ->type_name("FILE");
  command->callback([settings, &exit_code] { exit_code = run_export(*settings); });
}

}  // namespace holdfast::cli
