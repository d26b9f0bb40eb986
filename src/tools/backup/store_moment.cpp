#include "tools/backup/store_moment.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <ranges>
#include <utility>

#include "tools/backup/replay.hpp"
#include "tools/backup/store_backup.hpp"
#include "tools/backup/store_cut.hpp"
#include "tools/backup/store_history.hpp"
#include "tools/bucket/path.hpp"
#include "tools/common/values.hpp"

namespace holdfast::tools {
namespace {

// In a healthy store, the archived logs of all shards end within this time of each other.
constexpr std::uint64_t kEndsApartMaxMs = 5'000;

std::uint64_t end_of_cut_log(const Cut& cut) {
  return cut.log->archive.complete_ms();
}

std::vector<Cut> cuts_in(const std::map<ShardId, Cut>& by_shard) {
  const auto cuts = by_shard | std::views::values;
  return {cuts.begin(), cuts.end()};
}

std::vector<Cut> ends_of_logs(const StoreArchive& archive) {
  std::map<ShardId, Cut> ends;
  for (const ShardLog& log : archive.logs()) {
    const Cut end{&log, {.index = log.archive.head().last.next()}};
    if (archive.has_shards() && log.archive.bases().empty()) continue;
    if (!ends.contains(log.shard) || end_of_cut_log(ends[log.shard]) <= end_of_cut_log(end))
      ends[log.shard] = end;
  }
  return cuts_in(ends);
}

// Adds a cut for each shard whose log does not cover `time_ms`. That shard is restored to its last
// archived state before that time.
std::vector<Cut> fill_gaps(Environment& environment, const StoreArchive& archive,
                           const std::vector<Cut>& cuts, std::uint64_t time_ms) {
  std::map<ShardId, Cut> all;
  for (const ShardLog& log : archive.logs()) {
    for (const ArchiveSpan& span : log.archive.spans()) {
      if (span.until_ms < time_ms) all[log.shard] = {&log, {span.last.next(), span.until_ms}};
    }
  }
  for (const Cut& cut : cuts) all.erase(cut.log->shard);
  for (const auto& [shard, cut] : all)
    environment.notice(fmt::format("shard {} is taken as of {}", shard.value(),
                                   local_time_text(cut.moment.unix_ms)));
  for (const Cut& cut : cuts) all[cut.log->shard] = cut;
  return cuts_in(all);
}

// Interprets `--until INDEX`, which names no shard, as an entry of the home shard (shard 1). Throws
// unless the entry is older than the archives of all other shards. Back then, `holdfast log`
// printed indexes without a shard.
Cut entry_before_shards(const StoreArchive& archive, Index index) {
  const ShardLog& home = archive.logs().front();
  const auto time_ms = time_of_entry(home.archive, index);
  const auto begins_later = [&](const ShardLog& log) {
    return log.archive.bases().empty() || log.archive.bases().front().time_ms > time_ms;
  };
  if (time_ms && std::ranges::all_of(archive.logs() | std::views::drop(1), begins_later))
    return {&home, {.index = index}};
  throw BadValue(
      "--until: each shard has a log of its own. Name a time, or an entry as SHARD/INDEX, as "
      "`holdfast log` prints it");
}

DraftedBackup save_cut(Environment& environment, const Cut& cut, const MomentOptions& options,
                       storage::SnapshotDraft draft) {
  save_moment(environment, cut.log->archive, cut.moment, options.replay, draft, options.spool_near);
  BackupSummary summary = or_throw(read_backup(draft.file(), draft.path()));
  return {cut.log->archive.dir(), std::move(summary), std::move(draft)};
}

DraftedBackup save_cuts(Environment& environment, const std::vector<Cut>& cuts,
                        const MomentOptions& options, const DraftMaker& make_draft) {
  if (cuts.size() == 1) return save_cut(environment, cuts.front(), options, make_draft());
  const std::uint64_t last_ms = end_of_cut_log(std::ranges::max(cuts, {}, end_of_cut_log));
  std::vector<DraftedBackup> parts;
  for (const Cut& cut : cuts) {
    // Skip shards that were not in the store at the restored moment, according to the home shard.
    const kv::ShardState first =
        parts.empty() ? kv::ShardState() : shards_in(parts.front().summary);
    if (first.own == kHomeShard && !first.groups.contains(cut.log->shard)) continue;
    DraftedBackup part = save_cut(environment, cut, options, make_spool_for(environment, options));
    const bool is_shard = shards_in(part.summary).has_several();
    if (!is_shard && cut.log->shard == kHomeShard)
      return save_cut(environment, cut, options, make_draft());
    if (is_shard) parts.push_back(std::move(part));
    const std::uint64_t apart_max_ms = kEndsApartMaxMs + idle_lag_ms(options.dir);
    if (!options.replay.until.empty() || last_ms - end_of_cut_log(cut) <= apart_max_ms) continue;
    environment.notice(fmt::format("warning: the log of shard {} ends before the others, at {}",
                                   cut.log->shard.value(), local_time_text(end_of_cut_log(cut))));
  }
  if (parts.empty()) throw Failure(options.dir + " has no shard of the store at this moment");
  PartsWriter writer(make_draft(), parts.size());
  for (DraftedBackup& part : parts | std::views::reverse) writer.add(std::move(part));
  return std::move(writer).finish(fmt::format("{} shards in {}", parts.size(), options.dir));
}

}  // namespace

std::vector<Cut> find_moment(Environment& environment, StoreArchive& archive,
                             const ReplayOptions& options) {
  if (options.until.empty()) return ends_of_logs(archive);
  const ShardLog& home = archive.logs().front();
  std::optional<Cut> entry = archive.find_entry(options.until);
  const Moment moment =
      entry ? entry->moment
            : read_moment_option(environment, "--until", options.until, home.archive.last_known());
  if (!archive.has_shards()) {
    archive.await(moment.unix_ms);
    return {Cut{&home, moment}};
  }
  if (moment.index && !entry) entry = entry_before_shards(archive, moment.index);
  const std::uint64_t time_ms =
      entry ? time_of_entry(entry->log->archive, moment.index).value() : moment.unix_ms;
  std::vector<Cut> cuts = cut_store(environment, archive, time_ms, entry);
  if (options.stops_at_damage && !cuts.empty())
    cuts = fill_gaps(environment, archive, cuts, time_ms);
  return cuts;
}

storage::SnapshotDraft make_spool_for(Environment& environment, const MomentOptions& options) {
  return bucket::is_url(options.dir) ? make_spool_or_memory(environment, options.spool_near)
                                     : make_spool(environment, options.spool_near);
}

Failure lacks_moment(const StoreArchive& archive, const std::string& what) {
  return Failure(
      fmt::format("at this moment, {} lacks {}. In a gap, --stop-at-damage takes a shard's last "
                  "state before it, "
                  "and --partial leaves the shard out. Or choose with --until:\n{}",
                  archive.dir(), what, StoreHistory(archive).describe()));
}

DraftedBackup save_store_moment(Environment& environment, const MomentOptions& options,
                                const DraftMaker& make_draft) {
  StoreArchive archive(environment, options.dir);
  for (ReplayOptions replay = options.replay;;) {
    const std::vector<Cut> cuts = find_moment(environment, archive, replay);
    if (cuts.empty()) throw lacks_moment(archive, "all shards");
    DraftedBackup backup = save_cuts(environment, cuts, options, make_draft);
    const bool is_subfolder =
        !archive.has_shards() && shards_in(backup.summary).has_copy_of_catalog();
    const std::string missing = StoreBackup(backup.draft.file(), options.dir).describe_missing();
    if (missing.empty() || options.is_partial || is_subfolder) return backup;
    // Slots may be missing because the logs end during a move: one shard's log has given them away,
    // but the other's has not received them yet. If so, retry with the last moment that all logs
    // cover.
    auto periods = StoreHistory(archive).periods();
    if (!replay.until.empty() || periods.empty() || !periods.back().missing.empty())
      throw lacks_moment(archive, missing);
    replay.until = local_time_text(periods.back().to_ms);
    environment.notice("the logs end during a move, so their last common moment is taken");
  }
}

}  // namespace holdfast::tools
