#include "tools/backup/store_history.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <ranges>
#include <utility>

#include "kv/shard_commands/shard_commands.hpp"
#include "kv/shards/move_entries.hpp"
#include "tools/backup/backup_parts.hpp"
#include "tools/backup/log_search.hpp"
#include "tools/bucket/path.hpp"

namespace holdfast::tools {
namespace {

// Changes of slot ownership, keyed by the time (ms) from which each applies.
using OwnerChanges = std::multimap<std::uint64_t, std::function<void(kv::SlotMap&)>>;

void add_known_map(kv::SlotMap map, std::uint64_t time_ms, OwnerChanges& changes) {
  const std::uint64_t from_ms = std::max(time_ms, map.last_handover().time_ms) + 1;
  changes.emplace(from_ms, [known = std::move(map)](kv::SlotMap& owners) {
    owners = owners.merged_with(known);
  });
}

// Adds the slot map of each base backup. Returns false if a backup is not of `log.shard`.
bool add_maps_of_bases(const ShardLog& log, OwnerChanges& changes) {
  for (const BaseFile& base : log.archive.bases()) {
    try {
      const kv::ShardState shards =
          shards_in(read_backup_head(*log.archive.open(base.path), base.path));
      if (shards.own && shards.own != log.shard) return false;
      add_known_map(shards.slots, base.time_ms, changes);
    } catch (const Damage&) {  // NOLINT(bugprone-empty-catch): `holdfast verify` reports it
    }
  }
  return true;
}

// Adds the changes of slot ownership in `log` to `changes`. A `release` entry hands over one batch
// of slots (a step), but the log does not record whether it succeeded. So the last `release` of
// each step is assumed to have taken effect, unless an `abort` follows.
void add_moves_of_log(const ShardLog& log, OwnerChanges& changes) {
  std::map<Index, std::pair<std::uint64_t, kv::ReleaseMove>> releases;  // by step
  const auto note = [&](kv::Args args, std::uint64_t time_ms) {
    if (const auto release = kv::decode_move<kv::ReleaseMove>(args))
      releases[release->step] = {time_ms, *release};
    if (const auto abort = kv::decode_move<kv::AbortMove>(args)) releases.erase(abort->step);
    if (args.size() != 2 || args[0] != kv::kLearnSlots) return;
    Reader in(args[1]);
    add_known_map(kv::SlotMap::decode(in), time_ms, changes);
  };
  const auto visit = [&](const ArchivedEntry& entry) {
    if (entry.entry.payload.contains("|move-") || entry.entry.payload.contains(kv::kLearnSlots))
      visit_requests(entry.entry,
                     [&](const LoggedRequest& request) { note(request.call.args, entry.time_ms); });
    return true;
  };
  log.archive.read(Index(1), visit, [](const Damage&) {});
  for (const auto& timed : releases | std::views::values) {
    changes.emplace(timed.first + 1,
                    [release = timed.second, from = log.shard](kv::SlotMap& owners) {
                      owners.give(release.span.first, release.span.last, from, release.to, {});
                    });
  }
}

}  // namespace

StoreHistory::StoreHistory(const StoreArchive& archive)
    : has_shards_(archive.has_shards()),
      usual_lag_ms_((bucket::is_url(archive.dir()) ? 5'000 : 2'000) + idle_lag_ms(archive.dir())) {
  OwnerChanges changes;
  std::uint64_t end_ms = 0;
  for (const ShardLog& log : archive.logs()) {
    if (!add_maps_of_bases(log, changes)) continue;
    add_moves_of_log(log, changes);
    for (const ArchiveSpan& span : log.archive.spans()) {
      changes.emplace(span.base.time_ms + 1, nullptr);
      changes.emplace(span.until_ms + 1, nullptr);
      end_ms = std::max(end_ms, span.until_ms);
    }
  }
  kv::SlotMap owners;
  for (auto next = changes.begin(); next != changes.end() && next->first <= end_ms;) {
    const auto& [from_ms, change] = *next++;
    if (change) change(owners);
    if (next->first == from_ms) continue;
    last_owners_ = {kHomeShard};
    for (const kv::SlotRange& range : owners.ranges()) last_owners_.insert(range.owner);
    has_shards_ = has_shards_ || last_owners_.size() > 1;
    std::set<ShardId> missing = last_owners_;
    for (const ShardLog& log : archive.logs()) {
      if (log.archive.contains({.index = {}, .unix_ms = from_ms})) missing.erase(log.shard);
    }
    if (periods_.empty() || periods_.back().missing != missing)
      periods_.push_back({from_ms, 0, missing});
    periods_.back().to_ms = next->first - 1;
  }
}

std::vector<StoreHistory::Period> StoreHistory::periods() const {
  const auto is_whole = [](const Period& period) { return period.missing.empty(); };
  const auto first = std::ranges::find_if(periods_, is_whole);
  if (first == periods_.end()) return periods_;
  std::vector<Period> shown(first, periods_.end());
  while (!is_whole(shown.back()) && periods_.back().to_ms - shown.back().from_ms < usual_lag_ms_)
    shown.pop_back();
  return shown;
}

std::set<ShardId> StoreHistory::missing_at(std::uint64_t unix_ms) const {
  const auto period = std::ranges::lower_bound(periods_, unix_ms, {}, &Period::to_ms);
  return period == periods_.end() || unix_ms < period->from_ms ? last_owners_ : period->missing;
}

std::string StoreHistory::describe() const {
  std::string text;
  for (const Period& period : periods()) {
    const std::string times = fmt::format("from {} to {}", local_time_text(period.from_ms),
                                          local_time_text(period.to_ms));
    text += period.missing.empty()
                ? fmt::format("can restore {}\n", times)
                : fmt::format("gap: the archive lacks {} {}\n", name_shards(period.missing), times);
  }
  return text;
}

std::string name_shards(const std::set<ShardId>& shards) {
  return fmt::format("{} {}", shards.size() == 1 ? "shard" : "shards",
                     fmt::join(shards | std::views::transform(&ShardId::value), ", "));
}

}  // namespace holdfast::tools
