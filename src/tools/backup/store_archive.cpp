#include "tools/backup/store_archive.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/integer.hpp"
#include "tools/bucket/bucket_disk.hpp"

namespace holdfast::tools {
namespace {

constexpr std::uint64_t kArchiverLagMaxMs = 5'000;

// Returns how old the end of an archive may be while its archiver works at the default pace.
std::uint64_t end_age_max_ms(const std::string& dir) {
  return kArchiverLagMaxMs + idle_lag_ms(dir);
}

// Returns the shard number in a log's name, such as "2" or "2-TAG" (see tag_of_log()). Returns zero
// for any other text.
ShardId shard_in_name(std::string_view name) {
  constexpr std::size_t kTagBytes = 16;
  const std::size_t dash = name.find('-');
  const auto number = parse_unsigned<std::uint64_t>(name.substr(0, dash)).value_or(0);
  const std::string_view tag = name.substr(dash + 1);
  const bool is_name = dash == std::string_view::npos ||
                       (tag.size() == kTagBytes && parse_unsigned<std::uint64_t>(tag, 16));
  return is_name && number <= kShardsMax ? ShardId(number) : ShardId();
}

}  // namespace

std::vector<ShardFolder> folders_of_archive(storage::Disk& disk, const std::string& dir) {
  constexpr std::string_view kPrefix = "shard-";
  std::vector<ShardFolder> folders{{kHomeShard, dir}};
  const ArchiveFiles files = list_archive(disk, dir);
  for (const std::string_view name : files.others) {
    const ShardId shard =
        name.starts_with(kPrefix) ? shard_in_name(name.substr(kPrefix.size())) : ShardId();
    std::string path = fmt::format("{}/{}", dir, name);
    if (shard && is_archive(disk, path)) folders.push_back({shard, std::move(path)});
  }
  return folders;
}

std::string tag_of_log(const ArchiveHead& head) {
  return fmt::format("{:016x}", head.cluster + head.generation);
}

StoreArchive::StoreArchive(Environment& environment, std::string dir)
    : environment_(environment), dir_(std::move(dir)) {
  storage::Disk& disk = bucket::disk_for(environment, dir_);
  const std::vector<ShardFolder> folders = folders_of_archive(disk, dir_);
  for (const ShardFolder& folder : folders)
    logs_.push_back(
        {folder.shard, Archive(disk, folder.dir, environment.unix_ms(), folders.size())});
  std::ranges::sort(logs_, {}, [](const ShardLog& log) {
    const std::vector<BaseFile>& bases = log.archive.bases();
    return std::pair(log.shard, bases.empty() ? UINT64_MAX : bases.front().time_ms);
  });
  ShardId previous;
  for (ShardLog& log : logs_) {
    log.name = std::to_string(log.shard.value());
    if (std::exchange(previous, log.shard) == log.shard)
      log.name += "-" + tag_of_log(log.archive.head());
  }
}

// Finds the entry that the text SHARD/INDEX names. A shard has several logs if its cluster was
// replaced, and each may contain INDEX. The oldest such log is used, so that the same text always
// names the same entry.
std::optional<Cut> StoreArchive::find_entry(const std::string& text) const {
  const std::size_t slash = text.find('/');
  const std::string name = text.substr(0, slash);
  const Index index(parse_unsigned<std::uint64_t>(text.substr(slash + 1)).value_or(0));
  if (slash == std::string::npos || !shard_in_name(name) || !index) return std::nullopt;
  std::optional<Cut> found;
  for (const ShardLog& log : logs_) {
    const bool is_named = log.shard == shard_in_name(name) &&
                          (!name.contains('-') || name.ends_with(tag_of_log(log.archive.head())));
    if (!is_named || !time_of_entry(log.archive, index)) continue;
    if (!found) {
      found = {&log, {.index = index}};
    } else {
      environment_.notice(
          fmt::format("{} is read as an entry of {}. That of the cluster which has "
                      "replaced it is {}",
                      text, found->log->archive.dir(), log.name_of(index)));
    }
  }
  if (!found) throw Failure(fmt::format("{} has no entry {}", dir_, text));
  return found;
}

std::uint64_t idle_lag_ms(const std::string& dir) {
  constexpr std::uint64_t kIdleMs = kIdleSaveInterval / std::chrono::milliseconds(1);
  return bucket::is_url(dir) ? kIdleMs : 0;
}

bool StoreArchive::is_growing(const ShardLog& log) const {
  return log.archive.complete_ms() + end_age_max_ms(dir_) >= environment_.unix_ms();
}

void StoreArchive::await(std::uint64_t unix_ms) {
  if (unix_ms > environment_.unix_ms() + kArchiverLagMaxMs) return;
  const Instant end = environment_.now() + std::chrono::milliseconds(end_age_max_ms(dir_));
  for (ShardLog& log : logs_) {
    while (log.archive.complete_ms() < unix_ms && is_growing(log) && environment_.now() < end) {
      environment_.pause(std::chrono::milliseconds(bucket::is_url(dir_) ? 500 : 100));
      Archive later(bucket::disk_for(environment_, dir_), log.archive.dir(), environment_.unix_ms(),
                    logs_.size());
      // Stop if the archiver has renamed this log's folder and started a new log in its place.
      if (tag_of_log(later.head()) != tag_of_log(log.archive.head())) break;
      log.archive = std::move(later);
    }
  }
}

std::optional<std::uint64_t> time_of_entry(const Archive& archive, Index index) {
  std::optional<std::uint64_t> time_ms;
  for (const ArchiveSpan& span : archive.spans()) {
    if (span.last.next() == index) time_ms = span.until_ms;
  }
  const auto note_time = [&](const ArchivedEntry& entry) {
    if (entry.index == index) time_ms = entry.time_ms;
    return false;
  };
  archive.read(index, note_time, [](const Damage& error) { throw error; });
  return time_ms;
}

}  // namespace holdfast::tools
