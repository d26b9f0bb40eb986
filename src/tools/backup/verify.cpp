#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/json.hpp>
#include <string>
#include <utility>

#include "tools/backup/archive.hpp"
#include "tools/backup/backup.hpp"
#include "tools/backup/backup_streams.hpp"
#include "tools/backup/replay.hpp"
#include "tools/backup/store_backup.hpp"
#include "tools/backup/store_history.hpp"
#include "tools/backup/survivors.hpp"
#include "tools/bucket/path.hpp"
#include "tools/common/terminal.hpp"

namespace holdfast::tools {

namespace {

struct Sums {
  std::uint64_t key_bytes = 0;
  std::uint64_t value_bytes = 0;
  std::size_t indexes = 0;  // all shards have the same
};

std::string hex16(std::uint64_t number) {
  return fmt::format("{:016x}", number);
}

// Formats a cluster time as a date. It tells when the backup was made.
std::string time_text(std::uint64_t unix_ms) {
  const std::chrono::sys_time<std::chrono::milliseconds> time{std::chrono::milliseconds(unix_ms)};
  return fmt::format("{:%Y-%m-%d %H:%M:%S} UTC", time);
}

std::string summary_text(const std::string& path, const BackupSummary& backup, const Sums& sums,
                         bool is_whole) {
  std::string lines = path + (is_whole ? ": complete and undamaged\n" : ": undamaged\n");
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
  if (sums.indexes > 0) row("indexes", std::to_string(sums.indexes));
  row("cluster time", time_text(backup.state.unix_ms()));
  if (is_of_survivor(backup)) row("saved", "without a quorum, so it may lack the last writes");
  row("file", fmt::format("{} bytes", backup.file_bytes));
  return lines;
}

boost::json::object summary_json(const std::string& path, const BackupSummary& backup,
                                 const Sums& sums) {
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
  object["search_indexes"] = sums.indexes;
  object["cluster_time_ms"] = backup.state.unix_ms();
  if (is_of_survivor(backup)) object["without_quorum"] = true;
  return object;
}

boost::json::object archive_json(const Archive& archive, std::uint64_t entries) {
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
  return object;
}

// The result in both forms. Only a store with shards has `store`.
struct VerifyReport {
  std::vector<std::string> paragraphs;
  boost::json::array shards;
  boost::json::object store;
};

// Returns the exit code, and adds to `result` if it is zero.
int verify_archive(Environment& environment, const ShardLog& log, bool is_part,
                   VerifyReport& result) {
  const Archive& archive = log.archive;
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
    } catch (const bucket::Trouble&) {
      throw;
    } catch (const Failure& error) {
      report(error);
    }
  }
  std::uint64_t entries = 0;
  const auto count = [&](const ArchivedEntry& entry) {
    if (line.is_due()) line.show("verifying the log: " + local_time_text(entry.time_ms));
    if (raises_to_newer_rules(entry.entry)) {
      report(TooNew(fmt::format("{} needs a newer version of Holdfast from entry {} on.",
                                archive.dir(), entry.index.value())));
    }
    return ++entries > 0;
  };
  archive.read(Index(1), count, report);
  if (environment.has_terminal()) line.show("");
  if (exit_code != 0) return exit_code;
  if (archive.head_damage()) throw Damage(*archive.head_damage());
  if (archive.bases().empty()) return 0;
  boost::json::object json = archive_json(archive, entries);
  if (is_part) json["shard"] = log.shard.value();
  result.shards.emplace_back(std::move(json));
  result.paragraphs.push_back(
      fmt::format("{}: undamaged, with {} base backups and {} log entries of cluster {}\n{}",
                  archive.dir(), archive.bases().size(), entries, hex16(archive.head().cluster),
                  is_part ? archive.describe_as_part() : archive.describe()));
  return 0;
}

void report_history(const StoreHistory& history, VerifyReport& result) {
  boost::json::array ranges, gaps;
  for (const StoreHistory::Period& period : history.periods()) {
    boost::json::object json{{"from_ms", period.from_ms}, {"to_ms", period.to_ms}};
    boost::json::array shards;
    for (const ShardId shard : period.missing) shards.emplace_back(shard.value());
    if (!shards.empty()) json["shards"] = shards;
    (shards.empty() ? ranges : gaps).emplace_back(std::move(json));
  }
  if (ranges.empty())
    throw Failure("the archive has no moment of all shards yet\n" + history.describe());
  result.store["ranges"] = std::move(ranges);
  result.store["gaps"] = std::move(gaps);
  result.paragraphs.push_back("the whole store:\n" + history.describe());
}

int verify_archives(Environment& environment, const std::string& dir, VerifyReport& result) {
  const StoreArchive archive(environment, dir);
  const StoreHistory history(archive);
  std::set<ShardId> absent = history.last_owners();
  int exit_code = 0;
  for (const ShardLog& log : archive.logs()) {
    exit_code = std::max(exit_code, verify_archive(environment, log, history.has_shards(), result));
    absent.erase(log.shard);
  }
  if (exit_code != 0) return exit_code;
  if (result.shards.empty()) throw Failure(dir + " has no base backup yet");
  if (!absent.empty())
    throw Damage(fmt::format("{}/shard-{} is missing\n{}", dir, absent.begin()->value(),
                             history.describe()));
  if (history.has_shards()) report_history(history, result);
  return 0;
}

// In a bucket, the archiver may remove the oldest files before they have been read.
int verify_growing_archive(Environment& environment, const std::string& dir, VerifyReport& result) {
  constexpr int kAttempts = 3;
  for (int attempt = 1;; ++attempt) {
    try {
      return verify_archives(environment, dir, result = {});
    } catch (const bucket::Removed&) {
      if (attempt == kAttempts) throw;
      environment.notice("old files were removed meanwhile; beginning again");
    }
  }
}

void verify_file(Environment& environment, const std::string& path, VerifyReport& result) {
  BackupInput input(environment, path);
  const StoreBackup store(input.file(), input.name());
  // The snapshot of one node is not meant to have the other shards.
  const bool is_whole = store.missing().empty() || !has_parts(input.file());
  for (const StoreBackup::Part& part : store.parts()) {
    Sums sums{.indexes = store.indexes().all().size()};
    const auto add = [&](std::uint32_t, const kv::Pair& pair) {
      if (pair.is_complete) sums.key_bytes += pair.key.size();
      sums.value_bytes += pair.value.size();
    };
    const BackupSummary backup = StoreBackup::read(part, {.pair = add});
    result.paragraphs.push_back(summary_text(part.stored.name, backup, sums, is_whole));
    result.shards.emplace_back(summary_json(part.stored.name, backup, sums));
  }
  if (store.missing().empty()) return;
  result.paragraphs.push_back(fmt::format("{} is partial: it lacks the keys of {}\n", input.name(),
                                          store.describe_missing()));
  boost::json::array missing;
  for (const auto& [shard, slots] : store.missing())
    missing.emplace_back(
        boost::json::object{{"shard", shard.value()}, {"slots", slots.within(SlotSpan()).text()}});
  (is_whole ? result.shards.front().as_object() : result.store)["missing"] = std::move(missing);
}

}  // namespace

int verify(Environment& environment, const std::string& path, bool json) {
  VerifyReport result;
  if (!is_archive(environment, path)) {
    verify_file(environment, path, result);
  } else if (const int exit_code = verify_growing_archive(environment, path, result);
             exit_code != 0) {
    return exit_code;
  }
  if (!json) {
    environment.print(fmt::format("{}", fmt::join(result.paragraphs, "\n")));
  } else if (result.shards.size() == 1 && result.store.empty()) {
    environment.print(boost::json::serialize(result.shards.front()) + "\n");
  } else {
    result.store["shards"] = std::move(result.shards);
    environment.print(boost::json::serialize(result.store) + "\n");
  }
  return 0;
}

}  // namespace holdfast::tools
