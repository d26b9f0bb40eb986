#include "cli/commands.hpp"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <boost/json.hpp>
#include <iostream>
#include <memory>
#include <string>

#include "cli/backup/archive.hpp"
#include "cli/backup/backup_streams.hpp"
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

void print_archive_json(const Archive& archive, std::uint64_t entries) {
  boost::json::array ranges, gaps;
  for (const ArchiveSpan& span : archive.spans()) {
    ranges.emplace_back(boost::json::object{{"from_index", span.base.index.value()},
                                            {"from_ms", span.base.time_ms},
                                            {"to_index", span.last.value()},
                                            {"to_ms", span.until_ms}});
  }
  for (const ArchiveLogHeader& gap : archive.gaps()) {
    if (!gap.previous) continue;
    gaps.emplace_back(boost::json::object{{"from_index", gap.previous.next().value()},
                                          {"from_ms", gap.previous_ms},
                                          {"to_index", gap.first.prev().value()}});
  }
  boost::json::object object;
  object["archive"] = archive.dir();
  object["cluster"] = hex16(archive.head().cluster);
  object["bases"] = archive.bases().size();
  object["entries"] = entries;
  object["ranges"] = std::move(ranges);
  object["gaps"] = std::move(gaps);
  std::cout << boost::json::serialize(object) << "\n";
}

int verify_archive(storage::Disk& disk, const VerifySettings& settings) {
  const Archive archive(disk, settings.file);
  int exit_code = 0;
  const auto report = [&](const BackupError& error) {
    exit_code = std::max(exit_code, report_bad_backup(error));
  };
  for (const BaseFile& base : archive.bases()) {
    try {
      const BackupSummary backup =
          or_throw(read_backup(BackupInput(disk, base.path).file(), base.path));
      archive.check_base(base, backup.file.meta, backup.state.cluster_time_ms);
    } catch (const BackupError& error) {
      report(error);
    }
  }
  std::uint64_t entries = 0;
  archive.read(
      Index(1), [&](const ArchivedEntry&) { return ++entries > 0; }, report);
  if (exit_code != 0) return exit_code;
  if (archive.head_damage()) throw BackupError(*archive.head_damage());
  if (archive.bases().empty()) throw BackupError(archive.dir() + " has no base backup yet");
  if (settings.json) return print_archive_json(archive, entries), 0;
  std::cout << fmt::format(
      "{}: undamaged, with {} base backups and {} log entries of cluster {}\n{}", archive.dir(),
      archive.bases().size(), entries, hex16(archive.head().cluster), archive.describe());
  return 0;
}

int verify(const VerifySettings& settings) {
  storage::PosixDisk disk;
  if (is_archive(disk, settings.file)) return verify_archive(disk, settings);
  BackupInput input(disk, settings.file);
  Sums sums;
  const auto add = [&](std::uint32_t, const kv::Pair& pair) {
    if (pair.is_complete) sums.key_bytes += pair.key.size();
    sums.value_bytes += pair.value.size();
  };
  const BackupSummary backup = or_throw(read_backup(input.file(), input.name(), add));
  (settings.json ? print_sums_json : print_sums)(input.name(), backup, sums);
  return 0;
}

}  // namespace

void add_verify_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("verify",
                                         "Check a whole backup or archive, and show what is\n"
                                         "in it.\n"
                                         "Exit code 3: it is damaged or incomplete");
  const auto settings = std::make_shared<VerifySettings>();
  command
      ->add_option(
          "FILE", settings->file,
          "A backup, - for stdin, the folder of an archive, or\na snapshot file in a data folder")
      ->required();
  command->add_flag("--json", settings->json, "One JSON object, for programs");
  command->callback([settings, &exit_code] {
    exit_code = run_backup_command([&] { return verify(*settings); });
  });
}

}  // namespace holdfast::cli
