// Chooses where to cut (stop replaying) each shard's log for a point-in-time restore.
//
// Cutting all logs at the same cluster time gives a consistent state, because the entries of a slot
// move have increasing times across shards. A log may also be cut later than that time, but not
// past its next change of slot ownership. A restore needs this freedom to stop just before a flush
// (FLUSHALL or FLUSHDB), because each shard logs the flush at a slightly different time.

#include "tools/backup/store_cut.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <ranges>

#include "kv/index/index_commands.hpp"
#include "kv/shard_commands/shard_commands.hpp"
#include "kv/shards/move_entries.hpp"
#include "kv/shards/routing.hpp"
#include "tools/backup/log_search.hpp"

namespace holdfast::tools {
namespace {

// A FLUSHALL or FLUSHDB has one entry in each shard's log. The restore looks for such entries
// within kFlushSearchMs of the requested moment. Two entries without a flush_id can count as the
// same command only if they are at most kFlushSpreadMs apart.
constexpr std::uint64_t kFlushSearchMs = 600'000;
constexpr std::uint64_t kFlushSpreadMs = 60'000;

struct EntryMark {
  Index index;
  std::uint64_t time_ms = 0;
  std::uint64_t flush_id = 0;

  std::uint64_t distance_to(std::uint64_t other_ms) const {
    return std::max(time_ms, other_ms) - std::min(time_ms, other_ms);
  }
};

// One shard's cut, and the nearby log entries that may shift it. `flushes` are the entries that
// empty database 0. `handovers` are the entries that change the owner of slots.
struct MarkedLog {
  Cut cut;
  std::vector<EntryMark> flushes = {};
  std::vector<EntryMark> handovers = {};

  bool includes(const EntryMark& mark) const {
    return !cut.moment.is_reached_by(mark.index, mark.time_ms);
  }
  std::string name_of(const EntryMark& mark) const { return cut.log->name_of(mark.index); }
  std::vector<EntryMark> flushes_like(const EntryMark& flush) const {
    std::vector<EntryMark> alike = flushes;
    std::erase_if(alike, [&](const EntryMark& other) {
      return other.flush_id != flush.flush_id ||
             (flush.flush_id == 0 && other.distance_to(flush.time_ms) > kFlushSpreadMs);
    });
    return alike;
  }
};
using MarkedLogs = std::map<ShardId, MarkedLog>;

// Whether the call is FLUSHALL, or FLUSHDB in database 0. The deletions of FT.DROPINDEX with DD
// count too, because they are likewise sent to all shards.
bool flushes_database_0(const kv::Call& call) {
  if (!call.is_valid()) return false;
  const std::string_view name = call.row->name;
  return name == "flushall" ||
         (call.database == 0 && (name == "flushdb" || name == kv::kDeleteIndexed));
}

void find_marks(MarkedLog& log, std::uint64_t time_ms) {
  const Archive& archive = log.cut.log->archive;
  Index first(1);
  for (const BaseFile& base : archive.bases()) {
    if (base.time_ms + kFlushSearchMs < time_ms) first = base.index.next();
  }
  const auto visit = [&](const ArchivedEntry& entry) {
    if (entry.time_ms + kFlushSearchMs < time_ms) return true;
    visit_requests(entry.entry, [&](const LoggedRequest& request) {
      const std::string_view name = request.call.args[0];
      if (name == kv::ReleaseMove::kName || name == kv::kLearnSlots || name == kv::kCopyCatalog)
        log.handovers.push_back({entry.index, entry.time_ms});
      if (std::ranges::none_of(request.commands, flushes_database_0)) return;
      const auto routing = kv::Routing::decode(request.call.routing).value_or(kv::Routing());
      log.flushes.push_back({entry.index, entry.time_ms, routing.flush_id});
    });
    return entry.time_ms <= time_ms + kFlushSearchMs;
  };
  // Ignore damage here. If it affects the restore, it is reported when the log is replayed.
  archive.read(first, visit, [](const Damage&) {});
}

// For each shard, picks the log that covers `time_ms`, and finds the flushes and slot handovers
// near that time. Two logs may cover the time if a shard's cluster was replaced. The later log is
// used then.
MarkedLogs mark_logs(const StoreArchive& archive, std::uint64_t time_ms,
                     const std::optional<Cut>& entry) {
  const Moment time{.index = {}, .unix_ms = time_ms};
  MarkedLogs logs;
  for (const ShardLog& log : archive.logs()) {
    if (log.archive.contains(time)) logs[log.shard].cut = {&log, time};
  }
  if (entry) logs[entry->log->shard].cut = *entry;
  for (MarkedLog& log : logs | std::views::values) find_marks(log, time_ms);
  return logs;
}

// `flush` is a FLUSHALL or FLUSHDB in the log `own`. Returns the same command's entry in the log
// `other`, normally found by its flush_id.
//
// A flush has no id if a cluster client sent it to each master. If both logs have equally many such
// flushes, they are paired in order. Otherwise the flush that is nearest in time is taken.
std::optional<EntryMark> part_of_flush(const EntryMark& flush, const MarkedLog& own,
                                       const MarkedLog& other) {
  const std::vector<EntryMark> here = own.flushes_like(flush), there = other.flushes_like(flush);
  if (there.empty()) return std::nullopt;
  if (flush.flush_id != 0) return there.front();
  if (here.size() == there.size())
    return *(there.begin() +
             (std::ranges::find(here, flush.index, &EntryMark::index) - here.begin()));
  return std::ranges::min(there, {},
                          [&](const EntryMark& mark) { return mark.distance_to(flush.time_ms); });
}

bool is_flush_everywhere(const EntryMark& flush, const MarkedLogs& logs) {
  return std::ranges::none_of(logs | std::views::values, [&](const MarkedLog& log) {
    return log.flushes_like(flush).empty();
  });
}

// If the user's restore point is exactly the index or time of a FLUSHALL or FLUSHDB, returns that
// entry and its shard.
std::optional<std::pair<ShardId, EntryMark>> find_named_flush(const MarkedLogs& logs,
                                                              const std::optional<Cut>& entry) {
  for (const auto& [shard, log] : logs) {
    for (const EntryMark& flush : log.flushes) {
      if (entry ? flush.index == log.cut.moment.index : flush.time_ms == log.cut.moment.unix_ms)
        return std::pair(shard, flush);
    }
  }
  return std::nullopt;
}

// Given that `log` is cut just before the entry `end`, returns the time at which to cut the other
// logs. Entries from that time on are left out. Normally the result is the time of `end`.
//
// The result is 1 ms later if all of this may have happened within one millisecond:
// 1. Another shard logs that it has received the keys of some slots (kv::SealMove).
// 2. `log` hands these slots over.
// 3. `log` gets the entry `end`.
// The restore includes step 2, so it must include step 1 too.
std::uint64_t time_for_others(const MarkedLog& log, const EntryMark& end) {
  const auto is_tied = [&](const EntryMark& mark) {
    return mark.index < end.index && mark.time_ms == end.time_ms;
  };
  return end.time_ms + (std::ranges::any_of(log.handovers, is_tied) ? 1 : 0);
}

void cut_before_flush(Environment& environment, MarkedLogs& logs, ShardId named,
                      const EntryMark& flush) {
  std::map<ShardId, EntryMark> parts;
  std::uint64_t first_ms = UINT64_MAX;
  for (const auto& [shard, log] : logs) {
    if (const auto part = part_of_flush(flush, logs.at(named), log)) {
      parts[shard] = *part;
      first_ms = std::min(first_ms, time_for_others(log, *part));
    }
  }
  for (auto& [shard, log] : logs) {
    if (!parts.contains(shard)) {
      log.cut.moment = {.index = {}, .unix_ms = first_ms};
      environment.notice(
          fmt::format("no part of this flush was found at shard {}, which may have had no slots. "
                      "It ends before {}",
                      shard.value(), log.cut.moment.to_string()));
      continue;
    }
    const EntryMark& part = parts.at(shard);
    const auto move = std::ranges::lower_bound(log.handovers, first_ms, {}, &EntryMark::time_ms);
    const bool has_move = move != log.handovers.end() && move->index < part.index;
    log.cut.moment = {.index = has_move ? move->index : part.index};
    if (has_move) {
      environment.notice(fmt::format(
          "slots may have moved during the flush, so shard {} ends {} ms before its part of it",
          shard.value(), part.time_ms - move->time_ms));
    }
    if (flush.flush_id != 0 || shard == named) continue;
    environment.notice(
        fmt::format("this flush has no id, so entry {} of {} is taken for a part of it",
                    log.name_of(part), local_time_text(part.time_ms)));
  }
}

// Warns if the restored state would include a FLUSHALL or FLUSHDB on one shard, but not on another.
void warn_of_half_flushes(Environment& environment, const MarkedLogs& logs) {
  for (const MarkedLog& log : logs | std::views::values) {
    const auto after = std::ranges::find_if_not(
        log.flushes, [&](const EntryMark& mark) { return log.includes(mark); });
    if (after == log.flushes.begin()) continue;
    const EntryMark& flush = *std::prev(after);
    const auto has_later_part = [&](const MarkedLog& other) {
      const std::vector<EntryMark> alike = other.flushes_like(flush);
      return &other != &log && !alike.empty() && !other.includes(alike.back());
    };
    if (std::ranges::none_of(logs | std::views::values, has_later_part)) continue;
    environment.notice(fmt::format(
        "warning: at this moment, shard {0} is flushed already (entry {1}), and the flush of "
        "another shard follows. For the state before both, use --until {1}",
        log.cut.log->shard.value(), log.name_of(flush)));
  }
}

}  // namespace

std::vector<Cut> cut_store(Environment& environment, StoreArchive& archive, std::uint64_t time_ms,
                           std::optional<Cut> entry) {
  constexpr std::uint64_t kLatePartMs = 1000;
  archive.await(time_ms);
  MarkedLogs logs = mark_logs(archive, time_ms, entry);
  if (const auto flush = find_named_flush(logs, entry)) {
    if (!is_flush_everywhere(flush->second, logs)) {
      archive.await(time_ms + kLatePartMs);
      logs = mark_logs(archive, time_ms, entry);
    }
    cut_before_flush(environment, logs, flush->first, flush->second);
  } else if (entry) {
    const std::uint64_t others_ms =
        time_for_others(logs.at(entry->log->shard), {entry->moment.index, time_ms});
    for (MarkedLog& log : logs | std::views::values) log.cut.moment.unix_ms = others_ms;
    environment.notice("the other shards end before " + local_time_text(others_ms) +
                       ", by their own clocks");
  }
  warn_of_half_flushes(environment, logs);
  std::vector<Cut> cuts;
  for (const MarkedLog& log : logs | std::views::values) {
    if (log.cut.log->archive.contains(log.cut.moment)) cuts.push_back(log.cut);
  }
  return cuts;
}

}  // namespace holdfast::tools
