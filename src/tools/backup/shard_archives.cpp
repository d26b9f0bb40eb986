#include "tools/backup/shard_archives.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/integer.hpp"
#include "base/planted.hpp"
#include "tools/backup/archive.hpp"
#include "tools/common/values.hpp"

namespace holdfast::tools {

std::string archive_of_shard(const std::string& dir, ShardId shard) {
  return shard == kHomeShard ? dir : fmt::format("{}/shard-{}", dir, shard.value());
}

std::vector<ShardId> shards_of_archive(storage::Disk& disk, const std::string& dir) {
  if (!is_archive(disk, dir)) return {};
  const std::vector<std::string> names = list_archive(disk, dir).others;
  std::vector<ShardId> shards{kHomeShard};
  for (std::uint64_t number = 2; number <= kShardsMax; ++number) {
    if (std::ranges::count(names, fmt::format("shard-{}", number)) > 0) shards.emplace_back(number);
  }
  return shards;
}

ReplayOptions for_all_shards(Environment& environment, const std::string& dir,
                             ReplayOptions options) {
  const std::string text = options.until;
  if (text.empty()) return options;
  const std::size_t slash = text.find('/');
  const auto shard = parse_unsigned<std::uint64_t>(text.substr(0, slash));
  const auto index = parse_unsigned<std::uint64_t>(text.substr(slash + 1));
  std::uint64_t time_ms = 0;
  if (slash != std::string::npos && shard && index) {
    if (planted(Bug::kRestoreCutsByIndex)) return options.until = std::to_string(*index), options;
    const Archive archive(environment.disk(), archive_of_shard(dir, ShardId(*shard)));
    const auto note_time = [&](const ArchivedEntry& entry) {
      if (entry.index == Index(*index)) time_ms = entry.time_ms;
      return false;
    };
    archive.read(Index(*index), note_time, [](const Damage& error) { throw error; });
    if (time_ms == 0) throw Failure(fmt::format("{} has no entry {}", archive.dir(), *index));
  } else {
    time_ms = read_moment(text, environment.unix_ms(), {}).unix_ms;
  }
  if (time_ms == 0) {
    throw BadValue(
        "--until: each shard has a log of its own. Name a time, or SHARD/INDEX such as 2/" + text);
  }
  options.until = local_time_text(time_ms);
  return options;
}

void ShardArchivers::step() {
  for (auto& [shard, running] : running_) {
    if (running.task->is_done()) running.task->join();
  }
  if (home_.shard() > kHomeShard || (!home_.shard() && running_.empty()) ||
      environment_.now() < search_due_)
    return;
  search_due_ = environment_.now() + std::chrono::seconds(1);
  try {
    find_shards();
  } catch (const LinkLost&) {  // NOLINT(bugprone-empty-catch): the home shard's archiver tells why
  }
}

void ShardArchivers::find_shards() {
  Store store(environment_, home_, {Choice::kLeaderFirst, Duration()});
  std::erase_if(running_, [&](const auto& running) {
    const client::ShardMap::Shard* shard = store.map().find(running.first);
    return shard == nullptr || shard->cluster != running.second.cluster;
  });
  for (const client::ShardMap::Shard& shard : store.map().shards) {
    if (shard.id == kHomeShard || shard.cluster == 0 || running_.contains(shard.id)) continue;
    ArchiveOptions options = options_;
    options.dir = archive_of_shard(options_.dir, shard.id);
    options.when_working = nullptr;
    set_aside_if_other(options.dir, shard.cluster);
    Running& running = running_[shard.id];
    running.cluster = shard.cluster;
    running.task = environment_.spawn(
        [this, &running, options, group = store.at(shard.id).group()](Environment& own) {
          Cluster cluster(own, group, home_.access());
          running.exit_code = keep_(own, cluster, options);
        });
  }
}

// A shard may be added again after its removal, or replaced. Its log then begins anew.
void ShardArchivers::set_aside_if_other(const std::string& dir, std::uint64_t cluster) {
  storage::Disk& disk = environment_.disk();
  const std::uint64_t before = is_archive(disk, dir) ? Archive(disk, dir).head().cluster : 0;
  if (before == 0 || before == cluster) return;
  const std::string aside = fmt::format("{}-{:016x}", dir, before);
  or_throw(disk.rename(dir, aside));
  or_throw(disk.sync_dir(options_.dir));
  environment_.notice(
      fmt::format("another cluster is that shard now; its earlier moments are in {}", aside));
}

int ShardArchivers::stop() {
  int exit_code = 0;
  for (auto& [shard, running] : running_) {
    running.task.reset();
    exit_code = std::max(exit_code, running.exit_code);
  }
  return exit_code;
}

}  // namespace holdfast::tools
