#include "cli/commands.hpp"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <boost/json.hpp>
#include <iostream>
#include <memory>
#include <string>

#include "cli/backup/backup_file.hpp"
#include "storage/disk/posix_disk.hpp"

namespace holdfast::cli {

namespace {

struct VerifySettings {
  std::string file;
  bool json = false;
};

struct Sums {
  std::uint64_t key_bytes = 0;
  std::uint64_t value_bytes = 0;
};

std::string hex16(std::uint64_t number) {
  return fmt::format("{:016x}", number);
}

// Formats a cluster time as a date. It tells when the backup was made.
std::string time_text(std::uint64_t unix_ms) {
  const std::chrono::sys_time<std::chrono::milliseconds> time{std::chrono::milliseconds(unix_ms)};
  return fmt::format("{:%Y-%m-%d %H:%M:%S} UTC", time);
}

void print_sums(const std::string& path, const BackupSummary& backup, const Sums& sums) {
  const auto row = [](const char* name, const std::string& text) {
    std::cout << fmt::format("{:<13} {}\n", name, text);
  };
  const raft::Position last = backup.file.meta.last;
  std::cout << path << ": complete and undamaged\n";
  row("cluster", hex16(backup.file.meta.membership.cluster));
  row("last entry", fmt::format("{} (term {})", last.index.value(), last.term.value()));
  row("members", raft::to_string(backup.file.meta.membership));
  row("keys", fmt::format("{} ({} bytes)", backup.state.keys, sums.key_bytes));
  row("values", fmt::format("{} bytes", sums.value_bytes));
  row("sessions", std::to_string(backup.state.sessions));
  row("cluster time", time_text(backup.state.cluster_time_ms));
  row("file", fmt::format("{} bytes", backup.file_bytes));
}

void print_sums_json(const std::string& path, const BackupSummary& backup, const Sums& sums) {
  boost::json::object object;
  object["file"] = path;
  object["bytes"] = backup.file_bytes;
  object["cluster"] = hex16(backup.file.meta.membership.cluster);
  object["index"] = backup.file.meta.last.index.value();
  object["term"] = backup.file.meta.last.term.value();
  object["number"] = hex16(backup.file.number);
  object["members"] = raft::to_string(backup.file.meta.membership);
  object["keys"] = backup.state.keys;
  object["key_bytes"] = sums.key_bytes;
  object["value_bytes"] = sums.value_bytes;
  object["sessions"] = backup.state.sessions;
  object["cluster_time_ms"] = backup.state.cluster_time_ms;
  std::cout << boost::json::serialize(object) << "\n";
}

int verify(const VerifySettings& settings) {
  storage::PosixDisk disk;
  Sums sums;
  const auto backup = read_backup(disk, settings.file, [&](std::uint32_t, const kv::Pair& pair) {
    if (pair.is_complete) sums.key_bytes += pair.key.size();
    sums.value_bytes += pair.value.size();
  });
  if (!backup) return report_bad_backup(backup.error());
  (settings.json ? print_sums_json : print_sums)(settings.file, *backup, sums);
  return 0;
}

}  // namespace

void add_verify_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("verify",
                                         "Check a whole backup and show what is in it.\n"
                                         "Exit code 3: it is damaged or incomplete");
  const auto settings = std::make_shared<VerifySettings>();
  command->add_option("FILE", settings->file, "A backup, or a snapshot file in a data folder")
      ->required();
  command->add_flag("--json", settings->json, "One JSON object, for programs");
  command->callback([settings, &exit_code] { exit_code = verify(*settings); });
}

}  // namespace holdfast::cli
