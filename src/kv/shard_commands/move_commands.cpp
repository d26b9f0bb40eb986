#include "kv/shard_commands/move_commands.hpp"

#include <algorithm>
#include <map>
#include <vector>

#include "base/work_meter.hpp"
#include "kv/commands/rows.hpp"
#include "kv/core/number_floor.hpp"
#include "kv/request/state_limits.hpp"
#include "kv/shards/collection_sender.hpp"
#include "kv/shards/move_metadata.hpp"
#include "kv/shards/string_sender.hpp"
#include "kv/state/scripts.hpp"
#include "kv/state/sessions.hpp"
#include "kv/store/feed_writer.hpp"
#include "kv/store/moving_keys.hpp"
#include "kv/store/snapshot_chunk.hpp"
#include "resp/errors.hpp"

namespace holdfast::kv {
namespace {

using MovePhase = Outgoing::Phase;

// A slot move is refused if the clocks of the two shards differ by more than this. If the target's
// clock is ahead, moved keys, such as locks, expire early.
constexpr std::uint64_t kMoveClocksApartMaxMs = 1000;
// A shard normally waits until its clock has reached the time of a slot handover, and then records
// the handover. A shard that gains no slots skips a wait that would be longer than this. `holdfast
// doctor` uses the same limit in its check shard_clock.
constexpr std::uint64_t kHintWaitMaxMs = 5000;
// If an incomplete incoming transfer gets no chunk for this long, the target may drop it in favor
// of a transfer from another shard.
constexpr std::uint64_t kMoveSilenceMaxMs = 10'000;
// A cluster client sends FLUSHALL to each shard separately. We assume that all shards get the
// command within this time.
constexpr std::uint64_t kFlushOfAllMastersMs = 1000;
constexpr std::size_t kKeysSweptAtOnce = 2000;

Reply was_just_flushed() {
  return Reply::error("ERR it was flushed a moment ago");
}

Reply step_is_over() {
  return Reply::error("ERR the step was aborted");
}

std::optional<Reply> wait_until(const Execution& execution, std::uint64_t time_ms) {
  const std::uint64_t now_ms = execution.databases[0].now_ms();
  return now_ms < time_ms ? std::optional(size_reply(time_ms - now_ms)) : std::nullopt;
}

Outgoing* find_outgoing(Execution& execution, Index step, MovePhase phase) {
  auto& outgoing = execution.shards.moves.outgoing;
  return outgoing && outgoing->step == step && outgoing->phase == phase ? &*outgoing : nullptr;
}

Incoming* find_incoming(Execution& execution, ShardId from, Index step) {
  auto& incoming = execution.shards.moves.incoming;
  return incoming && incoming->from == from && incoming->step == step ? &*incoming : nullptr;
}

Reply apply_move(Execution& execution, const StartMove& start) {
  ShardState& shards = execution.shards;
  const auto [span, to] = start;
  if (shards.moves.outgoing || to == shards.own || !shards.moves.plan.gives(span, to) ||
      !shards.hidden_slots().within(span).empty() || execution.import.is_active())
    return step_is_over();
  shards.moves.outgoing = {execution.index, span, to};
  return Reply::bulk(std::to_string(execution.index.value()));
}

Reply apply_move(Execution& execution, const FreezeMove& freeze) {
  Outgoing* step = find_outgoing(execution, freeze.step, MovePhase::kCopying);
  if (step == nullptr) return step_is_over();
  if (auto wait = wait_until(execution, execution.shards.moves.held_until_ms)) return *wait;
  step->phase = MovePhase::kFrozen;
  step->mark = mark_of_slots(execution.databases[0], step->span);
  return Reply::ok();
}

void forget_holds(Execution& execution, const SlotSet& slots) {
  execution.holds().drop_keys_if([&](std::uint32_t database, std::string_view key) {
    return database == 0 && slots.contains(key_slot(key));
  });
}

// Hands the frozen slots over to the target. FLUSHALL and the removal of a feed can delete keys
// even in frozen slots, which makes the target's copy stale. So the handover fails if the slots'
// checksum (mark_of_slots()) has changed since the freeze.
Reply apply_move(Execution& execution, const ReleaseMove& release) {
  ShardState& shards = execution.shards;
  const Keyspace& keyspace = execution.databases[0];
  Outgoing* step = find_outgoing(execution, release.step, MovePhase::kFrozen);
  if (step == nullptr || !shards.moves.plan.gives(step->span, step->to) ||
      step->mark != mark_of_slots(keyspace, step->span))
    return step_is_over();
  if (auto wait = wait_until(execution, release.sealed_ms)) return *wait;
  step->phase = MovePhase::kReleased;
  // The target would wait for the time of an earlier handover between shards that were ahead.
  if (has(execution.rules, feature::kClockOffset) &&
      shards.slots.last_handover().time_ms > keyspace.unix_ms() + kHintWaitMaxMs)
    shards.slots.set_back_to(keyspace.unix_ms());
  shards.slots.give(step->span.first, step->span.last, shards.own, step->to,
                    {keyspace.revision(), keyspace.unix_ms()});
  execution.feeds.forget(step->span);
  forget_holds(execution, SlotSet(step->span));
  return Reply::ok();
}

Reply apply_move(Execution& execution, const AbortMove& abort) {
  constexpr std::size_t kNameBytesMax = 200;
  if (find_outgoing(execution, abort.step, MovePhase::kCopying) == nullptr &&
      find_outgoing(execution, abort.step, MovePhase::kFrozen) == nullptr)
    return Reply::ok();
  Moves& moves = execution.shards.moves;
  moves.outgoing.reset();
  if (const auto key = abort.busy_key) moves.pinned[key_slot(*key)] = key->substr(0, kNameBytesMax);
  return Reply::ok();
}

Reply apply_move(Execution& execution, const EndMove& end) {
  if (find_outgoing(execution, end.step, MovePhase::kReleased) != nullptr)
    execution.shards.moves.outgoing.reset();
  return Reply::ok();
}

// Executes HoldMoves, which keeps moves from freezing slots for a while. The duration is a client's
// argument to SHARD HOLD, so it must be validated.
Reply do_hold_moves(Execution& execution, Args args) {
  constexpr std::uint64_t kHoldMaxMs = 60'000;
  const auto hold = decode_move<HoldMoves>(args);
  if (!hold || hold->duration_ms > kHoldMaxMs)
    return Reply::error("ERR the time must be from 0 to 60000 ms");
  std::uint64_t& until_ms = execution.shards.moves.held_until_ms;
  if (execution.shards.own)
    until_ms = std::max(until_ms, execution.databases[0].now_ms() + hold->duration_ms);
  return Reply::ok();
}

Reply took_chunk(const Execution& execution) {
  return Reply::bulk(std::to_string(execution.databases[0].now_ms()));
}

Reply apply_move(Execution& execution, const BeginMove& begin) {
  ShardState& shards = execution.shards;
  const Keyspace& keyspace = execution.databases[0];
  if (find_incoming(execution, begin.id.from, begin.id.step) != nullptr)
    return took_chunk(execution);
  if (shards.catalog_version == 0) return syntax_error();
  const Incoming step{.step = begin.id.step,
                      .span = begin.span,
                      .from = begin.id.from,
                      .cluster = begin.cluster,
                      .heard_ms = keyspace.now_ms()};
  if (execution.import.is_active()) return Reply::error("ERR it follows an import");
  if (begin.rules != execution.rules)
    return Reply::error("ERR it runs under other rules; finish the upgrade of all shards");
  if (std::max(begin.time_ms, step.heard_ms) - std::min(begin.time_ms, step.heard_ms) >
      kMoveClocksApartMaxMs)
    return Reply::error("ERR the clocks of the two shards differ by more than a second");
  if (step.heard_ms < shards.moves.flushing_until_ms) return was_just_flushed();
  const auto& other = shards.moves.incoming;
  const bool is_busy =
      other && (other->is_sealed || step.heard_ms < other->heard_ms + kMoveSilenceMaxMs);
  if (is_busy || !shards.slots.slots_of(shards.own).within(step.span).empty())
    return Reply::error("ERR it is in another step of a move");
  if (size_of_slots(keyspace, SlotSet(step.span)) > 0)
    return Reply::error("ERR it still removes older keys of these slots");
  shards.moves.incoming = step;
  return took_chunk(execution);
}

bool stage_record(Execution& execution, SlotSpan span, const MoveRecord& record) {
  const Pair& pair = record.pair;
  Keyspace& keyspace = execution.databases[0];
  const bool has_key = record.writes_key() || record.kind == MoveRecord::Kind::kRemoval;
  if (has_key && !span.contains(key_slot(pair.key))) return false;
  if (record.writes_key()) raise_revisions(keyspace, pair.revision, 0);
  switch (record.kind) {
    case MoveRecord::Kind::kPair:
      return stage_key(keyspace, pair);
    case MoveRecord::Kind::kStringChange:
      return change_staged_key(keyspace, pair, [&](const EntryHandle& entry) {
        return change_string(entry, pair.value);
      });
    case MoveRecord::Kind::kCollectionChange:
      return change_staged_key(keyspace, pair, [&](const EntryHandle& entry) {
        return change_collection(entry, pair.value, keyspace.garbage());
      });
    case MoveRecord::Kind::kRemoval:
      unstage_key(keyspace, pair.key);
      break;
    case MoveRecord::Kind::kScript:
      if (const auto script = execution.scripts.compile(pair.value))
        execution.scripts.keep(*script, pair.value, execution.index,
                               evaluated_bytes_max(execution));
      break;
    case MoveRecord::Kind::kPadding:
      break;
  }
  return true;
}

// Calls take(step) if the chunk is the next in sequence. `take` returns an error text, or "".
template <class Take>
Reply take_chunk(Execution& execution, ChunkId id, MovedRevisions revisions, const Take& take) {
  Incoming* step = find_incoming(execution, id.from, id.step);
  if (step != nullptr && step->is_flushed) return was_just_flushed();
  if (step != nullptr && id.number <= step->chunks) return took_chunk(execution);
  if (step == nullptr || step->is_sealed || id.number != step->chunks + 1)
    return Reply::error(resp::ErrorCode::kTryAgain, {"an earlier chunk is missing"});
  Keyspace& keyspace = execution.databases[0];
  raise_revisions(keyspace, revisions.last, revisions.all_changed);
  if (const std::string error = take(*step); !error.empty()) {
    execution.shards.moves.incoming.reset();
    return Reply::error("ERR " + error);
  }
  ++step->chunks;
  step->heard_ms = keyspace.now_ms();
  return took_chunk(execution);
}

void for_each_changed_key(std::string_view records, StagedKeyVisitor visit) {
  for (Reader in(records); !in.at_end();) {
    const MoveRecord record = MoveRecord::decode(in);
    const bool replaces_key = record.kind == MoveRecord::Kind::kPair && record.pair.piece == 0;
    if (in.ok() && record.writes_key() && !replaces_key) visit(0, record.pair.key);
  }
}

void for_each_key_of_chunk(Args args, StagedKeyVisitor visit) {
  if (const auto stage = decode_move<StageMove>(args)) for_each_changed_key(stage->records, visit);
}

// A chunk can't be undone. So if it may need parts of a key, it is first tried on a copy of that
// key. This loads the parts, or throws before anything has changed.
void load_changed_parts(const Keyspace& keyspace, std::string_view records) {
  const WorkMeter hidden;
  std::map<std::string_view, std::vector<std::string_view>> changes;
  for (Reader in(records); !in.at_end();) {
    const MoveRecord record = MoveRecord::decode(in);
    if (in.ok() && record.kind == MoveRecord::Kind::kCollectionChange)
      changes[record.pair.key].push_back(record.pair.value);
  }
  for (const auto& [key, of_key] : changes) {
    const Entry* entry = keyspace.tables().find(key);
    const auto needs_parts = [&](std::string_view one) { return may_load_parts(*entry, one); };
    if (entry == nullptr || !entry->has_parts() || std::ranges::none_of(of_key, needs_parts))
      continue;
    loaded_values_of_parts(*entry).note_user(key);
    const EntryHandle copy(key, *entry);
    collection::Garbage garbage;
    for (const std::string_view change : of_key) change_collection(copy, change, garbage);
  }
}

Reply apply_move(Execution& execution, const StageMove& stage) {
  if (execution.databases.has_cold_values()) {
    for_each_changed_key(stage.records, [&](std::uint32_t database, std::string_view key) {
      warm_staged_key(execution.databases, database, key);
    });
    load_changed_parts(execution.databases[0], stage.records);
  }
  execution.work_done += stage.records.size();
  return take_chunk(execution, stage.id, stage.revisions, [&](const Incoming& step) {
    for (Reader in(stage.records); !in.at_end();) {
      const MoveRecord record = MoveRecord::decode(in);
      if (!in.ok() || !has(execution.rules, record.needs())) return "a chunk is malformed";
      if (!stage_record(execution, step.span, record))
        return "its copy of a key differs from the original";
    }
    return "";
  });
}

void activate(Execution& execution, const Incoming& step) {
  MoveMetadata metadata = MoveMetadata::decode(step.metadata).value_or(MoveMetadata());
  execution.feeds.adopt(metadata.feeds, execution.session_time_ms);
  execution.sessions.adopt(step.span, std::move(metadata.sessions), execution.session_time_ms);
  if (!step.is_flushed && has(execution.rules, feature::kHolds))
    execution.holds().adopt(metadata.holds, execution.databases[0].from_unix());
  note_arrival(execution.databases[0], step.span);
  if (!step.is_flushed) return;
  execution.notifier.feed_writer = execution.feed_writer;
  execution.feed_writer->note_reset(step.span);
}

Reply apply_move(Execution& execution, const SealMove& seal) {
  return take_chunk(execution, seal.id, seal.revisions, [&](Incoming& step) {
    if (size_of_slots(execution.databases[0], SlotSet(step.span)) != seal.keys)
      return "it has got another number of keys than were sent";
    step.is_sealed = true;
    step.metadata = seal.metadata;
    return "";
  });
}

Reply apply_move(Execution& execution, const DropMove& drop) {
  if (find_incoming(execution, drop.from, drop.step) != nullptr)
    execution.shards.moves.incoming.reset();
  return Reply::ok();
}

Reply apply_move(Execution& execution, const AcceptLoss&) {
  Moves& moves = execution.shards.moves;
  if (size_of_slots(execution.databases[0], moves.lost) > 0 ||
      (!moves.lost.empty() && moves.incoming))
    return Reply::error(resp::ErrorCode::kTryAgain,
                        {"older keys of these slots are being removed"});
  moves.lost = {};
  return Reply::ok();
}

Reply apply_move(Execution& execution, const SweepKeys&) {
  constexpr std::uint64_t kWorkPerKey = 500;
  drop_leftovers(execution.databases[0], kKeysSweptAtOnce);
  execution.work_done += kKeysSweptAtOnce * kWorkPerKey;
  return Reply::ok();
}

Reply apply_move(Execution& execution, const ResumeSlots& resume) {
  auto& fences = execution.shards.moves.fences;
  const auto fence = fences.find(execution.notifier.origin.source);
  if (fence == fences.end()) return Reply::ok();
  fence->second.remove(resume.slots);
  if (fence->second.empty()) fences.erase(fence);
  return Reply::ok();
}

template <class Move>
Reply decoding(Execution& execution, Args args) {
  const auto command = decode_move<Move>(args);
  return command ? apply_move(execution, *command) : syntax_error();
}

template <class Move>
Reply changing_slots(Execution& execution, Args args) {
  Reply reply = decoding<Move>(execution, args);
  hide_moving_slots(execution.shards, execution.databases[0]);
  return reply;
}

constexpr Command kHoldMovesRight = admin_right("shard|hold", group::kCluster);
constexpr Command kAcceptLossRight = admin_right("shard|accept", group::kCluster);
constexpr Flags kEndsMove = flag::kAlone | kFrees;

// Returns the new revision floor for a shard that gains slots whose keys are lost. All further
// revisions are above the floor, so they don't repeat those of the lost keys.
//
// Lua prints only 14 digits. So if the current floor fits in 14 digits (`is_short`), the new floor
// does too if possible; see number_floor.hpp.
std::uint64_t floor_for_lost_slots(const Execution& execution, SlotMap::Handover handover) {
  const std::uint64_t own = execution.databases.revision_floor();
  const std::uint64_t now_ms = execution.databases[0].now_ms();
  const bool is_short =
      has(execution.rules, feature::kShortNumbers) && own != 0 && own < kShortFloorEnd;
  return std::max(
      {own, handover.revision,
       is_short ? floor_after({handover.revision, handover.time_ms}, now_ms) : floor_at(now_ms)});
}

}  // namespace

// Normally, the maps are merged only once this shard's cluster time has reached the time of the
// last slot handover. There are two reasons to wait:
//  - Keys that had expired at the former owner must not reappear here.
//  - A restore to a time before the handover must not find the new owner in this shard's map. The
//    slots would have two owners, or an owner that lacks their keys.
// A shard that gains no slots skips a wait that would be longer than kHintWaitMaxMs.
//
// If this shard gains slots without having received all their keys, it marks the slots as lost.
// That happens only after the shard was restored from a backup.
Reply learn_slots(Execution& execution, const SlotMap& other) {
  ShardState& shards = execution.shards;
  Moves& moves = shards.moves;
  const SlotMap merged = shards.slots.merged_with(other);
  SlotSet gained = merged.gained_since(shards.slots, shards.own);
  const std::uint64_t given_ms = execution.databases[0].from_unix()(merged.last_handover().time_ms);
  const bool is_soon = given_ms <= execution.databases[0].now_ms() + kHintWaitMaxMs;
  if (is_soon || !gained.empty()) {
    if (auto wait = wait_until(execution, given_ms)) return *wait;
  }
  const bool activates =
      moves.incoming && moves.incoming->is_sealed && gained.covers(moves.incoming->span);
  if (activates) warm_staged_streams(execution.databases, Reader(moves.incoming->metadata).bytes());
  shards.slots = merged;
  if (!gained.empty()) shards.forwarders.close_all();
  if (activates) {
    gained.remove(moves.incoming->span);
    activate(execution, *std::exchange(moves.incoming, {}));
  }
  Databases& databases = execution.databases;
  for (const SlotSpan span : gained.spans()) {
    moves.lost.add(span);
    execution.feeds.forget(span);
    execution.sessions.adopt(span, {}, execution.session_time_ms);
    databases.set_revision_floor(floor_for_lost_slots(execution, merged.last_handover()));
  }
  SlotSet foreign{SlotSpan()};
  foreign.remove(merged.slots_of(shards.own));
  moves.lost.remove(foreign);
  for (const SlotSpan span : foreign.spans()) execution.feeds.forget(span);
  forget_holds(execution, foreign);
  hide_moving_slots(shards, databases[0]);
  return Reply::ok();
}

void hide_moving_slots(const ShardState& shards, Keyspace& keyspace) {
  const Moves& moves = shards.moves;
  MovingSlots moving{.hidden = shards.hidden_slots(), .staged = {}, .frozen = {}};
  if (moves.incoming) moving.staged = moving.hidden.within(moves.incoming->span);
  if (moves.is_frozen()) moving.frozen.add(moves.outgoing->span);
  keyspace.set_moving(std::move(moving));
}

// FLUSHALL reaches the two shards of a slot move at different times. Keys could survive it by
// moving from a source that is not flushed yet to a target that already is. The target prevents
// that as follows:
//
//   incoming transfer        effect of FLUSHALL at the target
//   complete (sealed)        the received keys are deleted, and the slots arrive empty
//   in progress              the transfer fails
//   not begun yet            BeginMove is refused for kFlushOfAllMastersMs
void note_flush_for_moves(Execution& execution, bool is_routed) {
  if (!has(execution.rules, feature::kMovedChanges)) return;
  Moves& moves = execution.shards.moves;
  const Keyspace& keyspace = execution.databases[0];
  if (!is_routed) moves.flushing_until_ms = keyspace.now_ms() + kFlushOfAllMastersMs;
  // Check that the received keys are really gone, because the flush may have been rolled back.
  if (moves.incoming && size_of_slots(keyspace, SlotSet(moves.incoming->span)) == 0)
    moves.incoming->is_flushed = true;
}

// clang-format off
constexpr Command kMoveCommands[] = {
    {.name = StartMove::kName, .arity = 4, .flags = kEndsMove, .run = decoding<StartMove>},
    {.name = FreezeMove::kName, .arity = 2, .flags = kEndsMove, .run = changing_slots<FreezeMove>},
    {.name = ReleaseMove::kName, .arity = 6, .flags = kEndsMove, .run = changing_slots<ReleaseMove>},
    {.name = AbortMove::kName, .arity = -2, .flags = kEndsMove, .run = changing_slots<AbortMove>},
    {.name = EndMove::kName, .arity = 2, .flags = kEndsMove, .run = decoding<EndMove>},
    {.name = HoldMoves::kName, .arity = 2, .flags = kEndsMove, .run = do_hold_moves,
     .checked_as = &kHoldMovesRight},
    {.name = BeginMove::kName, .arity = 9, .flags = flag::kAlone, .run = changing_slots<BeginMove>},
    {.name = StageMove::kName, .arity = 7, .flags = flag::kAlone, .run = changing_slots<StageMove>,
     .for_each_staged_key = for_each_key_of_chunk},
    {.name = SealMove::kName, .arity = 8, .flags = flag::kAlone, .run = changing_slots<SealMove>},
    {.name = DropMove::kName, .arity = 3, .flags = kEndsMove, .run = changing_slots<DropMove>},
    {.name = AcceptLoss::kName, .arity = 1, .flags = kEndsMove, .run = changing_slots<AcceptLoss>,
     .checked_as = &kAcceptLossRight},
    {.name = SweepKeys::kName, .arity = 1, .flags = kEndsMove, .run = decoding<SweepKeys>},
    {.name = ResumeSlots::kName, .arity = 2, .flags = kEndsMove, .run = decoding<ResumeSlots>},
};
// clang-format on
extern constexpr Rows kMoveRows{group::kCluster, feature::kShards, kMoveCommands};

}  // namespace holdfast::kv
