#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/json.hpp>
#include <string>
#include <utility>

#include "tools/backup/archive.hpp"
#include "tools/backup/backup.hpp"
#include "tools/backup/backup_parts.hpp"
#include "tools/backup/backup_streams.hpp"
#include "tools/backup/shard_archives.hpp"
#include "tools/common/terminal.hpp"

namespace holdfast::tools {

namespace {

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

std::string summary_text(const std::string& path, const BackupSummary& backup, const Sums& sums) {
  std::string lines = path + ": complete and undamaged\n";
  const auto row = [&](const char* name, const std::string& text) {
    lines += fmt::format("{:<13} {}\n", name, text);
  };
  const raft::Position last = backup.file.meta.last;
  row("cluster", hex16(backup.file.meta.membership.cluster));
  if (const std::string shard = name_of_shard(backup); !shard.empty()) row("part", shard);
  row("last entry", fmt::format("{} (term {})", last.index.value(), last.term.value()));
  row("members", raft::to_string(backup.file.meta.membership));
  row("keys", fmt::format("{} ({} bytes)", backup.state.keys, sums.key_bytes));
  row("values", fmt::format("{} bytes", sums.value_bytes));
  row("sessions", std::to_string(backup.state.sessions));
  row("cluster time", time_text(backup.state.cluster_time_ms));
  row("file", fmt::format("{} bytes", backup.file_bytes));
  return lines;
}

std::string summary_json(const std::string& path, const BackupSummary& backup, const Sums& sums) {
  boost::json::object object;
  object["file"] = path;
  object["bytes"] = backup.file_bytes;
  object["cluster"] = hex16(backup.file.meta.membership.cluster);
  if (const ShardId shard = shards_in(backup).own) object["shard"] = shard.value();
  object["index"] = backup.file.meta.last.index.value();
  object["term"] = backup.file.meta.last.term.value();
  object["number"] = hex16(backup.file.number);
  object["members"] = raft::to_string(backup.file.meta.membership);
  object["keys"] = backup.state.keys;
  object["key_bytes"] = sums.key_bytes;
  object["value_bytes"] = sums.value_bytes;
  object["sessions"] = backup.state.sessions;
  object["cluster_time_ms"] = backup.state.cluster_time_ms;
  return boost::json::serialize(object) + "\n";
}

std::string archive_json(const Archive& archive, std::uint64_t entries) {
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
  return boost::json::serialize(object) + "\n";
}

// Returns the exit code, and adds the report for the user if it is zero. Adds the shards that
// the base backups of a home shard know.
int verify_archive(Environment& environment, const std::string& dir, bool json,
                   std::vector<std::string>& reports, kv::ShardGroups& known) {
  const Archive archive(environment.disk(), dir, environment.unix_ms());
  int exit_code = 0;
  const auto report = [&](const Failure& error) {
    environment.notice(error.what());
    exit_code = std::max<int>(exit_code, std::to_underlying(error.kind));
  };
  StatusLine line(environment);
  for (const BaseFile& base : archive.bases()) {
    if (line.is_due()) line.show("verifying " + base.path);
    try {
      const BackupSummary backup = or_throw(read_backup(*archive.open(base.path), base.path));
      archive.check_base(base, backup.file.meta, backup.state.cluster_time_ms);
      if (kv::ShardState shards = shards_in(backup); shards.own == kHomeShard)
        known.merge(shards.groups);
    } catch (const Failure& error) {
      report(error);
    }
  }
  std::uint64_t entries = 0;
  const auto count = [&](const ArchivedEntry& entry) {
    if (line.is_due()) line.show("verifying the log: " + local_time_text(entry.time_ms));
    return ++entries > 0;
  };
  archive.read(Index(1), count, report);
  if (environment.has_terminal()) line.show("");
  if (exit_code != 0) return exit_code;
  if (archive.head_damage()) throw Damage(*archive.head_damage());
  if (archive.bases().empty()) throw Failure(archive.dir() + " has no base backup yet");
  reports.push_back(
      json ? archive_json(archive, entries)
           : fmt::format("{}: undamaged, with {} base backups and {} log entries of cluster {}\n{}",
                         dir, archive.bases().size(), entries, hex16(archive.head().cluster),
                         archive.describe()));
  return 0;
}

int verify_archives(Environment& environment, const std::string& dir, bool json,
                    std::vector<std::string>& reports) {
  const std::vector<ShardId> shards = shards_of_archive(environment.disk(), dir);
  int exit_code = 0;
  kv::ShardGroups known;
  for (const ShardId shard : shards)
    exit_code = std::max(
        exit_code, verify_archive(environment, archive_of_shard(dir, shard), json, reports, known));
  for (const ShardId shard : shards) known.erase(shard);
  if (known.empty()) return exit_code;
  throw Damage(fmt::format("{} is missing", archive_of_shard(dir, known.begin()->first)));
}

void verify_file(Environment& environment, const std::string& path, bool json,
                 std::vector<std::string>& reports) {
  BackupInput input(environment, path);
  const std::vector<BackupPart> parts = parts_of(input.file(), input.name());
  std::vector<ShardId> owners(kSlotCount);
  for (const BackupPart& part : parts) {
    Sums sums;
    const auto add = [&](std::uint32_t, const kv::Pair& pair) {
      if (pair.is_complete) sums.key_bytes += pair.key.size();
      sums.value_bytes += pair.value.size();
    };
    const BackupSummary backup = or_throw(read_backup(*part.file, part.name, add));
    reports.push_back((json ? summary_json : summary_text)(part.name, backup, sums));
    const kv::ShardState shards = shards_in(backup);
    for (std::uint16_t slot = 0; part.shard && slot < kSlotCount; ++slot) {
      if (shards.slots.range_of(slot).owner == part.shard &&
          std::exchange(owners[slot], part.shard))
        throw Damage(fmt::format("in {}, slot {} has two owners", input.name(), slot));
    }
  }
}

}  // namespace

int verify(Environment& environment, const std::string& path, bool json) {
  std::vector<std::string> reports;  // one for each shard
  if (!is_archive(environment.disk(), path)) {
    verify_file(environment, path, json, reports);
  } else if (const int exit_code = verify_archives(environment, path, json, reports);
             exit_code != 0) {
    return exit_code;
  }
  if (!json || reports.size() == 1) {
    environment.print(fmt::format("{}", fmt::join(reports, "\n")));
  } else {
    for (std::string& report : reports) report.pop_back();
    environment.print(fmt::format("{{\"shards\":[{}]}}\n", fmt::join(reports, ",")));
  }
  return 0;
}

}  // namespace holdfast::tools
