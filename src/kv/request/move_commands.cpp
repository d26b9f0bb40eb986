#include "kv/request/move_commands.hpp"

#include <algorithm>

#include "base/planted.hpp"
#include "kv/commands/rows.hpp"
#include "kv/core/number_floor.hpp"
#include "kv/request/state_limits.hpp"
#include "kv/state/sessions.hpp"
#include "kv/state/slot_copier.hpp"
#include "kv/store/snapshot_chunk.hpp"
#include "resp/errors.hpp"

namespace holdfast::kv {
namespace {

using MovePhase = Outgoing::Phase;

// A target that is ahead by more would shorten the locks that it gets.
constexpr std::uint64_t kMoveClocksApartMaxMs = 1000;
// From this difference of the clocks on, the doctor's check shard_clock fails.
constexpr std::uint64_t kHintWaitMaxMs = 5000;
// After this time without a chunk, a step that is not sealed yields to that of another source.
constexpr std::uint64_t kMoveSilenceMaxMs = 10'000;
constexpr std::size_t kKeysSweptAtOnce = 2000;

std::uint64_t move_number(std::string_view word) {
  return parse_unsigned<std::uint64_t>(word).value_or(0);
}

std::optional<SlotSpan> move_span(std::string_view first, std::string_view last) {
  if (move_number(first) > move_number(last) || move_number(last) >= kSlotCount) return {};
  return SlotSpan{static_cast<std::uint16_t>(move_number(first)),
                  static_cast<std::uint16_t>(move_number(last))};
}

Reply step_is_over() {
  return Reply::error("ERR the step was aborted");
}

std::optional<Reply> wait_until(const Execution& execution, std::uint64_t time_ms) {
  const std::uint64_t now_ms = execution.databases[0].now_ms();
  return now_ms < time_ms ? std::optional(size_reply(time_ms - now_ms)) : std::nullopt;
}

Outgoing* find_outgoing(Execution& execution, std::string_view step, MovePhase phase) {
  auto& outgoing = execution.shards.moves.outgoing;
  const bool fits =
      outgoing && outgoing->step == Index(move_number(step)) && outgoing->phase == phase;
  return fits ? &*outgoing : nullptr;
}

Incoming* find_incoming(Execution& execution, Args args) {
  auto& incoming = execution.shards.moves.incoming;
  const bool fits = incoming && incoming->from == ShardId(move_number(args[1])) &&
                    incoming->step == Index(move_number(args[2]));
  return fits ? &*incoming : nullptr;
}

Reply do_start_move(Execution& execution, Args args) {
  ShardState& shards = execution.shards;
  const auto span = move_span(args[1], args[2]);
  const ShardId to(move_number(args[3]));
  if (!span || shards.moves.outgoing || to == shards.own || !shards.moves.plan.gives(*span, to) ||
      !shards.hidden_slots().within(*span).empty() || execution.import.is_active())
    return step_is_over();
  shards.moves.outgoing = {execution.index, *span, to};
  return Reply::bulk(std::to_string(execution.index.value()));
}

Reply do_freeze_move(Execution& execution, Args args) {
  Outgoing* step = find_outgoing(execution, args[1], MovePhase::kCopying);
  if (step == nullptr) return step_is_over();
  if (auto wait = wait_until(execution, execution.shards.moves.held_until_ms)) return *wait;
  step->phase = MovePhase::kFrozen;
  step->mark = execution.databases[0].mark_of(step->span);
  return Reply::ok();
}

// FLUSHALL and the end of a feed do not wait for frozen slots. They change the mark.
Reply do_release_move(Execution& execution, Args args) {
  ShardState& shards = execution.shards;
  const Keyspace& keyspace = execution.databases[0];
  if (planted(Bug::kReleaseAfterAbort) && !find_outgoing(execution, args[1], MovePhase::kFrozen)) {
    const SlotSpan span = move_span(args[3], args[4]).value_or(SlotSpan());
    shards.moves.outgoing = {Index(move_number(args[1])), span, ShardId(move_number(args[5])),
                             MovePhase::kFrozen, keyspace.mark_of(span)};
  }
  Outgoing* step = find_outgoing(execution, args[1], MovePhase::kFrozen);
  if (step == nullptr || !shards.moves.plan.gives(step->span, step->to) ||
      step->mark != keyspace.mark_of(step->span))
    return step_is_over();
  if (auto wait = wait_until(execution, move_number(args[2]))) return *wait;
  step->phase = MovePhase::kReleased;
  shards.slots.give(step->span.first, step->span.last, shards.own, step->to,
                    {keyspace.revision(), keyspace.now_ms()});
  execution.feeds.forget(step->span);
  return Reply::ok();
}

Reply do_abort_move(Execution& execution, Args args) {
  constexpr std::size_t kNameBytesMax = 200;
  if (find_outgoing(execution, args[1], MovePhase::kCopying) == nullptr &&
      find_outgoing(execution, args[1], MovePhase::kFrozen) == nullptr)
    return Reply::ok();
  Moves& moves = execution.shards.moves;
  moves.outgoing.reset();
  if (args.size() > 2) moves.stays[key_slot(args[2])] = args[2].substr(0, kNameBytesMax);
  return Reply::ok();
}

Reply do_end_move(Execution& execution, Args args) {
  if (find_outgoing(execution, args[1], MovePhase::kReleased) != nullptr)
    execution.shards.moves.outgoing.reset();
  return Reply::ok();
}

Reply do_hold_moves(Execution& execution, Args args) {
  constexpr std::uint64_t kHoldMaxMs = 60'000;
  const auto ms = parse_unsigned<std::uint64_t>(args[1]);
  if (!ms || *ms > kHoldMaxMs) return Reply::error("ERR the time must be from 0 to 60000 ms");
  std::uint64_t& until_ms = execution.shards.moves.held_until_ms;
  if (execution.shards.own) until_ms = std::max(until_ms, execution.databases[0].now_ms() + *ms);
  return Reply::ok();
}

Reply took_chunk(const Execution& execution) {
  return Reply::bulk(std::to_string(execution.databases[0].now_ms()));
}

Reply do_begin_move(Execution& execution, Args args) {
  ShardState& shards = execution.shards;
  const Keyspace& keyspace = execution.databases[0];
  if (find_incoming(execution, args) != nullptr) return took_chunk(execution);
  const auto span = move_span(args[5], args[6]);
  if (!span || move_number(args[2]) == 0 || shards.catalog_version == 0) return syntax_error();
  const Incoming step{.step = Index(move_number(args[2])),
                      .span = *span,
                      .from = ShardId(move_number(args[1])),
                      .cluster = move_number(args[4]),
                      .heard_ms = keyspace.now_ms()};
  if (execution.import.is_active()) return Reply::error("ERR it follows an import");
  if (move_number(args[7]) != execution.rules)
    return Reply::error("ERR it runs under other rules; finish the upgrade of all shards");
  const std::uint64_t source_ms = move_number(args[8]);
  if (std::max(source_ms, step.heard_ms) - std::min(source_ms, step.heard_ms) >
      kMoveClocksApartMaxMs)
    return Reply::error("ERR the clocks of the two shards differ by more than a second");
  const auto& other = shards.moves.incoming;
  const bool is_busy =
      other && (other->is_sealed || step.heard_ms < other->heard_ms + kMoveSilenceMaxMs);
  if (is_busy || !shards.slots.slots_of(shards.own).within(*span).empty())
    return Reply::error("ERR it is in another step of a move");
  if (keyspace.size_of(SlotSet(*span)) > 0 && !planted(Bug::kOldKeysRemain))
    return Reply::error("ERR it still removes older keys of these slots");
  shards.moves.incoming = step;
  return took_chunk(execution);
}

bool stage_record(Execution& execution, SlotSpan span, Reader& in) {
  const std::uint8_t kind = in.u8();
  if (kind == kScriptRecord) {
    const std::string_view source = in.bytes();
    if (const auto script = execution.scripts.compile(source))
      execution.scripts.keep(*script, source, execution.index, evaluated_bytes_max(execution));
    return in.ok();
  }
  if (kind >= kTypeCount && kind != kRemovalRecord) return false;
  const Pair pair = kind == kRemovalRecord ? Pair{in.bytes(), {}} : get_pair(Type{kind}, in);
  if (!in.ok() || !span.contains(key_slot(pair.key))) return false;
  Keyspace& keyspace = execution.databases[0];
  if (kind == kRemovalRecord) return keyspace.unstage(pair.key), true;
  keyspace.raise_revisions(pair.revision, 0);
  return keyspace.stage(pair);
}

// Calls take(step) if the chunk is the next one. Its result is an error, or empty.
template <class Take>
Reply take_chunk(Execution& execution, Args args, const Take& take) {
  Incoming* step = find_incoming(execution, args);
  if (step != nullptr && move_number(args[3]) <= step->chunks) return took_chunk(execution);
  if (step == nullptr || step->is_sealed || move_number(args[3]) != step->chunks + 1)
    return Reply::error(resp::ErrorCode::kTryAgain, {"an earlier chunk is missing"});
  Keyspace& keyspace = execution.databases[0];
  if (std::max(move_number(args[4]), move_number(args[5])) > Entry::kRevisionMax / 2)
    return syntax_error();
  keyspace.raise_revisions(move_number(args[4]), move_number(args[5]));
  if (const std::string error = take(*step); !error.empty()) {
    execution.shards.moves.incoming.reset();
    return Reply::error("ERR " + error);
  }
  ++step->chunks;
  step->heard_ms = keyspace.now_ms();
  return took_chunk(execution);
}

Reply do_stage_move(Execution& execution, Args args) {
  execution.work_done += args[6].size();
  return take_chunk(execution, args, [&](const Incoming& step) {
    for (Reader in(args[6]); !in.at_end();) {
      if (!stage_record(execution, step.span, in)) return "a chunk is malformed";
    }
    return "";
  });
}

void activate(Execution& execution, const Incoming& step) {
  Reader in(step.baggage);
  execution.feeds.adopt(in.bytes(), execution.session_time_ms);
  std::vector<Session> sessions;
  while (!in.at_end()) sessions.push_back(get_session(in));
  if (!in.ok()) sessions.clear();
  execution.sessions.adopt(step.span, std::move(sessions), execution.session_time_ms);
  execution.databases[0].note_arrival(step.span);
}

Reply do_seal_move(Execution& execution, Args args) {
  ShardState& shards = execution.shards;
  Reply reply = take_chunk(execution, args, [&](Incoming& step) {
    const bool counts = !planted(Bug::kDeletionNotSent) && !planted(Bug::kOldKeysRemain);
    if (counts && execution.databases[0].size_of(SlotSet(step.span)) != move_number(args[6]))
      return "it has got another number of keys than were sent";
    step.is_sealed = true;
    step.baggage = args[7];
    return "";
  });
  const auto& step = shards.moves.incoming;
  if (planted(Bug::kActiveBeforeRelease) && step && step->is_sealed) {
    SlotMap map = shards.slots;
    map.give(step->span.first, step->span.last, step->from, shards.own, {});
    learn_slots(execution, map);
  }
  return reply;
}

Reply do_drop_move(Execution& execution, Args args) {
  if (find_incoming(execution, args) != nullptr) execution.shards.moves.incoming.reset();
  return Reply::ok();
}

Reply do_accept_loss(Execution& execution, Args) {
  Moves& moves = execution.shards.moves;
  if (execution.databases[0].size_of(moves.lost) > 0 || (!moves.lost.empty() && moves.incoming))
    return Reply::error(resp::ErrorCode::kTryAgain,
                        {"older keys of these slots are being removed"});
  moves.lost = {};
  return Reply::ok();
}

Reply do_sweep_keys(Execution& execution, Args) {
  constexpr std::uint64_t kWorkPerKey = 500;
  execution.databases[0].drop_leftovers(kKeysSweptAtOnce);
  execution.work_done += kKeysSweptAtOnce * kWorkPerKey;
  return Reply::ok();
}

Reply do_resume_slots(Execution& execution, Args args) {
  auto& fences = execution.shards.moves.fences;
  const auto fence = fences.find(execution.notifier.origin.source);
  if (fence == fences.end()) return Reply::ok();
  Reader in(args[1]);
  fence->second.remove(SlotSet::decode(in));
  if (fence->second.empty()) fences.erase(fence);
  return Reply::ok();
}

template <WriteHandler kRun>
Reply changing_slots(Execution& execution, Args args) {
  Reply reply = kRun(execution, args);
  hide_moving_slots(execution.shards, execution.databases[0]);
  return reply;
}

constexpr Command kHoldMovesRight{
    .name = "shard|hold", .flags = flag::kAdmin, .group = &group::kCluster};
constexpr Command kAcceptLossRight{
    .name = "shard|accept", .flags = flag::kAdmin, .group = &group::kCluster};
constexpr Flags kEndsMove = flag::kAlone | kFrees;

// A shard whose restore has kept its numbers short keeps them so, unless the gift had long ones.
std::uint64_t floor_for_lost_slots(const Execution& execution, SlotMap::Gift gift) {
  const std::uint64_t own = execution.databases.revision_floor();
  const std::uint64_t now_ms = execution.databases[0].now_ms();
  const bool is_short =
      has(execution.rules, feature::kShortNumbers) && own != 0 && own < kShortFloorEnd;
  return std::max(
      {own, gift.revision,
       is_short ? floor_after({gift.revision, gift.time_ms}, now_ms) : floor_at(now_ms)});
}

}  // namespace

// This entry must not have an earlier time than the one that has given the slots. Otherwise expired
// keys could return. And in a store restored to a moment in between, the slots would have two
// owners, or a third shard would name an owner that lacks their keys. Only such a third shard
// does not wait if its clock is far behind.
//
// Only a restored shard gets slots for which it has no sealed step.
Reply learn_slots(Execution& execution, const SlotMap& other) {
  ShardState& shards = execution.shards;
  Moves& moves = shards.moves;
  const SlotMap merged = shards.slots.merged_with(other);
  SlotSet gained = merged.gained_since(shards.slots, shards.own);
  const std::uint64_t given_ms = merged.last_gift().time_ms;
  const bool is_soon = given_ms <= execution.databases[0].now_ms() + kHintWaitMaxMs;
  if ((is_soon || !gained.empty()) && !planted(Bug::kSlotsTakenBeforeGift)) {
    if (auto wait = wait_until(execution, given_ms)) return *wait;
  }
  shards.slots = merged;
  if (moves.incoming && moves.incoming->is_sealed && gained.covers(moves.incoming->span)) {
    gained.remove(moves.incoming->span);
    activate(execution, *std::exchange(moves.incoming, {}));
  }
  Databases& databases = execution.databases;
  for (const SlotSpan span : gained.spans()) {
    moves.lost.add(span);
    execution.feeds.forget(span);
    execution.sessions.adopt(span, {}, execution.session_time_ms);
    databases.set_revision_floor(floor_for_lost_slots(execution, merged.last_gift()));
  }
  SlotSet foreign{SlotSpan()};
  foreign.remove(merged.slots_of(shards.own));
  moves.lost.remove(foreign);
  for (const SlotSpan span : foreign.spans()) execution.feeds.forget(span);
  hide_moving_slots(shards, databases[0]);
  return Reply::ok();
}

void hide_moving_slots(const ShardState& shards, Keyspace& keyspace) {
  const Moves& moves = shards.moves;
  MovingSlots moving{.hidden = shards.hidden_slots(), .staged = {}, .frozen = {}};
  if (moves.incoming) moving.staged = moving.hidden.within(moves.incoming->span);
  if (moves.outgoing && moves.outgoing->phase == MovePhase::kFrozen)
    moving.frozen.add(moves.outgoing->span);
  keyspace.set_moving(std::move(moving));
}

// clang-format off
constexpr Command kMoveCommands[] = {
    {.name = kStartMove, .arity = 4, .flags = kEndsMove, .run = do_start_move},
    {.name = kFreezeMove, .arity = 2, .flags = kEndsMove, .run = changing_slots<do_freeze_move>},
    {.name = kReleaseMove, .arity = 6, .flags = kEndsMove, .run = changing_slots<do_release_move>},
    {.name = kAbortMove, .arity = -2, .flags = kEndsMove, .run = changing_slots<do_abort_move>},
    {.name = kEndMove, .arity = 2, .flags = kEndsMove, .run = do_end_move},
    {.name = kHoldMoves, .arity = 2, .flags = kEndsMove, .run = do_hold_moves,
     .checked_as = &kHoldMovesRight},
    {.name = kBeginMove, .arity = 9, .flags = flag::kAlone, .run = changing_slots<do_begin_move>},
    {.name = kStageMove, .arity = 7, .flags = flag::kAlone, .run = changing_slots<do_stage_move>},
    {.name = kSealMove, .arity = 8, .flags = flag::kAlone, .run = changing_slots<do_seal_move>},
    {.name = kDropMove, .arity = 3, .flags = kEndsMove, .run = changing_slots<do_drop_move>},
    {.name = kAcceptLoss, .arity = 1, .flags = kEndsMove, .run = changing_slots<do_accept_loss>,
     .checked_as = &kAcceptLossRight},
    {.name = kSweepKeys, .arity = 1, .flags = kEndsMove, .run = do_sweep_keys},
    {.name = kResumeSlots, .arity = 2, .flags = kEndsMove, .run = do_resume_slots},
};
// clang-format on
extern constexpr Rows kMoveRows{group::kCluster, feature::kShards, kMoveCommands};

}  // namespace holdfast::kv
