#include "kv/shard_commands/recovery_commands.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "kv/commands/rows.hpp"
#include "kv/core/number_floor.hpp"
#include "kv/shard_commands/move_commands.hpp"
#include "kv/shard_commands/shard_commands.hpp"
#include "kv/shards/catalog.hpp"
#include "kv/state/sessions.hpp"
#include "kv/store/feed_writer.hpp"
#include "kv/store/feeds.hpp"
#include "resp/errors.hpp"

namespace holdfast::kv {
namespace {

Reply do_note_mark(Execution& execution, Args args) {
  Reader in(args[1]);
  const CommitMark mark = CommitMark::decode(in);
  if (!in.finished()) return syntax_error();
  ShardRecovery& recovery = execution.shards.recovery;
  for (const auto& [shard, group] : execution.shards.groups) {
    if (group.cluster == mark.cluster && mark.supersedes(recovery.mark_of(shard)))
      recovery.marks[shard] = mark;
  }
  return Reply::ok();
}

Reply do_check_shard(Execution& execution, Args args) {
  Reader in(args[1]);
  const Suspicion suspicion{decode_stop_reason(in), in.u64(), in.u64(), in.id<Index>()};
  if (!in.finished()) return syntax_error();
  ShardRecovery& recovery = execution.shards.recovery;
  if (recovery.stop != StopReason::kReplaced &&
      suspicion.holds(execution.shards, execution.index)) {
    recovery.stop = suspicion.reason;
    recovery.generation = std::max(recovery.generation, suspicion.generation);
  }
  return Reply::ok();
}

// Raises the counters for revisions, session ids and feed positions, so that they don't repeat
// numbers that clients got from lost log entries. `knows_old_numbers` is false for a new cluster
// that replaces a lost shard. The counters then jump to floor_at(), which is above any number that
// the lost shard can have handed out.
void skip_lost_numbers(Execution& execution, bool knows_old_numbers) {
  KnownNumber known{execution.databases.revision_floor(), execution.databases[0].now_ms()};
  for (const Keyspace& keyspace : execution.databases)
    known.highest = std::max(known.highest, keyspace.revision());
  const std::uint64_t long_floor = std::max(floor_at(known.cluster_ms), known.highest);
  const bool is_short = knows_old_numbers && !is_above_short_floor(known);
  const std::uint64_t floor = is_short ? floor_after(known, known.cluster_ms) : long_floor;
  execution.databases.set_revision_floor(floor);
  execution.sessions.restore_last_id(std::max(execution.sessions.last_id(), long_floor));
  execution.feeds.skip_to(floor);
  FeedWriter* writer = execution.notifier.feed_writer;
  if (writer == nullptr) return;
  std::set<std::uint32_t> with_feeds;
  for (const Feed& feed : execution.feeds) with_feeds.insert(feed.database);
  for (const std::uint32_t number : with_feeds)
    writer->note_change(number, std::nullopt, KeyChange::kWritten);
}

std::optional<std::string> objection_to_adoption(const Execution& execution,
                                                 const Catalog& catalog) {
  const ShardState& shards = execution.shards;
  const bool is_stopped = shards.recovery.stop != StopReason::kNone;
  if (shards.has_copy_of_catalog()) return "that cluster is not a shard 1";
  if (shards.is_listed() && !is_stopped) return "that cluster is shard 1 of a running store";
  if (shards.own && shards.groups.at(kHomeShard).origin != catalog.groups.at(kHomeShard).origin)
    return "that cluster has the data of another store";
  if (!shards.own && !is_stopped && execution.databases.size() > 0)
    return "that cluster has keys, and was not restored from a backup of shard 1";
  const SlotMap merged = shards.slots.merged_with(catalog.slots);
  for (const SlotRange& range : merged.ranges()) {
    if (catalog.groups.contains(range.owner)) continue;
    return "the other shards do not know shard " + std::to_string(range.owner.value()) +
           " yet; name its nodes in --endpoints";
  }
  return std::nullopt;
}

// Makes this cluster the replacement for a store's lost shard 1, the home shard. The other shards
// accept only a catalog that is newer than theirs. So the catalog version jumps above any version
// that an earlier home shard can have reached.
Reply do_adopt_store(Execution& execution, Args args) {
  constexpr std::uint64_t kVersionsSkipped = 1 << 24;
  auto catalog = Catalog::decode(args[1], execution.rules, execution.request_limits);
  Reader in(args[2]);
  ShardGroup own = ShardGroup::decode(in);
  if (!catalog || !in.finished()) return syntax_error();
  if (const auto objection = objection_to_adoption(execution, *catalog))
    return Reply::error("ERR " + *objection);
  ShardState& shards = execution.shards;
  own.origin = catalog->groups.at(kHomeShard).origin;
  catalog->groups[kHomeShard] = std::move(own);
  catalog->version = std::max(std::max(catalog->version, shards.catalog_version) + kVersionsSkipped,
                              execution.databases[0].now_ms() * 1000);
  const ShardState before = shards;
  shards.own = kHomeShard;
  Reply reply = take_catalog(execution, std::move(*catalog));
  if (reply != Reply::ok()) {
    shards = before;
    hide_moving_slots(shards, execution.databases[0]);
    return reply;
  }
  if (!before.is_sharded()) {
    execution.sessions.close_all();
    skip_lost_numbers(execution, false);
  }
  if (shards.recovery.stop == StopReason::kNone) shards.recovery.stop = StopReason::kUnlisted;
  return reply;
}

Reply do_follow_home(Execution& execution, Args args) {
  const ShardState& shards = execution.shards;
  auto catalog = Catalog::decode(args[1], execution.rules, execution.request_limits);
  if (!catalog) return syntax_error();
  const auto own = catalog->groups.find(shards.own);
  if (!shards.has_copy_of_catalog() || own == catalog->groups.end() ||
      own->second.cluster != shards.find_group(shards.own)->cluster)
    return Reply::error("ERR this cluster is no further shard of that catalog's store");
  if (catalog->version <= shards.catalog_version) return Reply::ok();
  return take_catalog(execution, std::move(*catalog));
}

Reply do_resume_shard(Execution& execution, Args) {
  ShardState& shards = execution.shards;
  ShardRecovery& recovery = shards.recovery;
  if (recovery.stop == StopReason::kNone) return Reply::ok();
  const bool is_alone = has(execution.rules, feature::kLastShard) && !shards.is_listed() &&
                        !shards.has_copy_of_catalog();
  if (!is_alone && (!shards.is_listed() || shards.catalog_version == 0))
    return Reply::error(resp::ErrorCode::kTryAgain, {"this cluster has no catalog yet"});
  const bool has_lost = std::exchange(recovery.stop, StopReason::kNone) != StopReason::kUnlisted;
  if (has_lost || is_alone)
    recovery.generation = std::max(recovery.generation + 1, execution.databases[0].now_ms());
  if (!has_lost) return Reply::ok();
  skip_lost_numbers(execution, true);
  shards.forwarders.close_all();
  auto& step = shards.moves.outgoing;
  if (step && step->phase != Outgoing::Phase::kReleased) step.reset();
  hide_moving_slots(shards, execution.databases[0]);
  return Reply::ok();
}

constexpr Command kAdoptRight = admin_right("shard|adopt", group::kCluster);
constexpr Command kFollowHomeRight = admin_right("shard|follow", group::kCluster);
constexpr Command kResumeRight = admin_right("shard|resume", group::kCluster);
constexpr Flags kOfRecovery = flag::kAlone | kFrees;

}  // namespace

// Whether another shard's evidence (this Suspicion) proves that this shard must stop serving.
// `entry` is the index at which the Suspicion was written to this shard's log.
//
// kPutBack means that this shard has lost committed entries. There are two proofs of that:
// - The log has shrunk. For example, another shard saw index 100 committed here, but `entry` is 90.
// - This is the home shard, which creates all catalog versions, but another shard has a newer one.
bool Suspicion::holds(const ShardState& shards, Index entry) const {
  if (shards.has_left_old_store()) return false;
  const bool has_older_catalog = shards.catalog_version < catalog_version;
  switch (reason) {
    case StopReason::kNone:
      break;
    case StopReason::kReplaced:
      return shards.is_listed() && shards.catalog_version > 0 && has_older_catalog;
    case StopReason::kUnlisted:
      return !shards.is_listed();
    case StopReason::kPutBack:
      return std::pair(shards.recovery.generation, entry) <= std::pair(generation, committed) ||
             (!shards.has_copy_of_catalog() && has_older_catalog);
  }
  return false;
}

std::vector<std::string> Suspicion::command() const {
  std::string bytes;
  Writer out(bytes);
  out.put(std::to_underlying(reason));
  out.put(catalog_version);
  out.put(generation);
  out.put(committed);
  return {std::string(kCheckShard), bytes};
}

// clang-format off
constexpr Command kRecoveryCommands[] = {
    {.name = kNoteMark, .arity = 2, .flags = kOfRecovery, .run = do_note_mark},
    {.name = kCheckShard, .arity = 2, .flags = kOfRecovery, .run = do_check_shard},
    {.name = kAdoptStore, .arity = 3, .flags = kOfRecovery, .run = do_adopt_store,
     .is_secret = [](Args, std::size_t) { return true; }, .checked_as = &kAdoptRight},
    {.name = kFollowHome, .arity = 2, .flags = kOfRecovery, .run = do_follow_home,
     .is_secret = [](Args, std::size_t) { return true; }, .checked_as = &kFollowHomeRight},
    {.name = kResumeShard, .arity = 1, .flags = kOfRecovery, .run = do_resume_shard,
     .checked_as = &kResumeRight},
};
// clang-format on
extern constexpr Rows kRecoveryRows{group::kCluster, feature::kShardRecovery, kRecoveryCommands};

}  // namespace holdfast::kv
