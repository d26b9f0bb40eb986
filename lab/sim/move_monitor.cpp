#include "sim/move_monitor.hpp"

#include <algorithm>
#include <ranges>

#include "kv/store/key_scan.hpp"
#include "kv/store/keyspace.hpp"
#include "kv/store/moving_keys.hpp"
#include "sim/world.hpp"

namespace holdfast::sim {

namespace {

struct SlotContents {
  std::uint64_t digest = 0;
  std::uint64_t timeless_digest = 0;  // of the names and the revisions
  std::uint64_t highest_revision = 0;
};

SlotContents contents_of(const kv::Keyspace& keyspace, SlotSpan span) {
  std::vector<kv::PositionedKey> keys;
  for (std::uint16_t slot = span.first; slot <= span.last; ++slot) {
    if (const std::size_t size = keyspace.size_of_slot(slot))
      kv::add_keys(keyspace, slot, 0, size, keys, true);
  }
  SlotContents contents;
  for (const kv::PositionedKey& key : keys) {
    const kv::Entry& entry = *keyspace.tables().find(key.key);
    contents.digest += digest_of(entry);
    contents.timeless_digest += checksum(key.key, entry.revision());
    contents.highest_revision = std::max(contents.highest_revision, entry.revision());
  }
  return contents;
}

// Returns whether a node is in the middle of applying an entry after `seen`. Such a node may
// already have told another shard about the progress of a move. The monitor does not know of that
// progress yet, because it inspects states only between entries.
bool is_ahead_of_monitor(Cluster& cluster, Index seen) {
  return std::ranges::any_of(cluster.nodes(), [&](NodeId node) {
    const Program* program = cluster.process(node).program();
    return program != nullptr && program->is_inside_entry() && program->applied_index() >= seen;
  });
}

}  // namespace

MoveMonitor::MoveMonitor(World& world) : world_(world), rng_(world.rng().fork()) {}

void MoveMonitor::follow(Cluster& cluster) {
  Seen& seen = seen_[cluster.shard()];
  if (seen.cluster == &cluster) return;
  // Stop checking if this is a replacement cluster, whose moves were not observed from their start.
  has_given_up_ |= cluster.site() > world_.plan().shards;
  seen = {.cluster = &cluster};
  if (cluster.shard() == kHomeShard) seen.owned = SlotSet(SlotSpan());
}

bool MoveMonitor::plan(const std::string& key, ShardId to) {
  const std::string slot = std::to_string(key_slot(key));
  const auto reply = world_.ask(
      kHomeShard, {"SHARD", "PLAN", "100", "1000000", slot, slot, std::to_string(to.value())});
  return reply && !reply->is_error();
}

void MoveMonitor::move(const std::string& key) {
  using namespace std::chrono_literals;
  world_.await([this] { return !is_busy_; }, "another workload keeps moving slots");
  is_busy_ = true;
  const ShardId to = world_.other_than(owner_of(key));
  // Sometimes wait only briefly, so that the next SHARD PLAN arrives in the middle of this move.
  const Duration patience = rng_.chance(0.25) ? rng_.between(0ms, 200ms) : 2s;
  if (plan(key, to))
    world_.run_until([&, slot = key_slot(key)] { return owner_of(slot) == to; }, patience);
  is_busy_ = false;
}

bool MoveMonitor::is_at_rest(ShardId shard) const {
  const kv::StateMachine* state = world_.newest_state(shard);
  const kv::StateMachine* home = world_.newest_state(kHomeShard);
  if (state == nullptr || home == nullptr) return false;
  // Nodes that have just started may not have applied the newest plan yet.
  if (const auto seen = seen_.find(shard);
      seen != seen_.end() && state->applied_index() < seen->second.applied)
    return false;
  const kv::Moves& moves = state->shards().moves;
  if (moves.outgoing || moves.incoming || moves.plan.id != home->shards().moves.plan.id)
    return false;
  const auto planned = moves.plan.slots.find(shard);
  SlotSet missing = planned == moves.plan.slots.end() ? SlotSet() : planned->second;
  missing.remove(state->shards().slots.slots_of(shard));
  return missing.empty() && kv::hidden_size(state->keyspace(0)) == 0;
}

void MoveMonitor::await_end() {
  const auto rests = [this](ShardId shard) { return is_at_rest(shard); };
  world_.await([&] { return std::ranges::all_of(world_.shards(), rests); },
               "a move did not end after the faults, or has left keys behind");
}

ShardId MoveMonitor::owner_of(std::string_view key) const {
  const ShardId owner = owner_of(key_slot(key));
  return std::ranges::count(world_.shards(), owner) > 0 ? owner : kHomeShard;
}

bool MoveMonitor::is_moving(std::uint16_t slot) const {
  return std::ranges::any_of(seen_ | std::views::values, [&](const Seen& seen) {
    return seen.outgoing && seen.outgoing->span.contains(slot);
  });
}

ShardId MoveMonitor::owner_of(std::uint16_t slot) const {
  for (const auto& [shard, seen] : seen_) {
    if (seen.owned.contains(slot)) return shard;
  }
  return {};
}

void MoveMonitor::look() {
  for (auto& [shard, seen] : seen_) {
    if (seen.cluster->monitor().committed() <= seen.applied) continue;
    const kv::StateMachine* state = seen.cluster->newest_state();
    if (state == nullptr || state->applied_index() <= seen.applied || state->is_inside_entry() ||
        !state->shards().is_sharded())
      continue;
    seen.applied = state->applied_index();
    if (has_given_up_) {
      seen.owned = state->shards().slots.slots_of(shard);
      seen.outgoing = state->shards().moves.outgoing;
      continue;
    }
    if (!state->shards().moves.lost.empty())
      throw Monitor::Violation("a shard has got slots without their keys\n" + world_.describe());
    follow_source(shard, *state, seen);
    follow_target(shard, *state, seen);
    follow_owners(shard, *state, seen);
    seen.revision = state->keyspace(0).revision();
  }
}

void MoveMonitor::follow_source(ShardId shard, const kv::StateMachine& state, Seen& seen) {
  using Phase = kv::Outgoing::Phase;
  const auto& step = state.shards().moves.outgoing;
  const auto before = std::exchange(seen.outgoing, step);
  const bool is_same_step = before && step && before->step == step->step;
  if (before && !is_same_step)
    aim_at(before->phase == Phase::kReleased ? "done" : "abort", shard, before->to);
  if (!step || (is_same_step && before->phase == step->phase)) return;
  if (step->phase == Phase::kCopying) return aim_at("start", shard, step->to);
  if (step->phase == Phase::kFrozen) {
    // Record what the target must end up with: the keys' digest, and a minimum revision. Use
    // `seen.revision`, the source's revision before the freeze. The source's current revision could
    // be too high, because writes to other slots continue after the freeze.
    const auto [digest, timeless_digest, highest_revision] =
        contents_of(state.keyspace(0), step->span);
    frozen_[{shard, step->step}] = {digest, timeless_digest,
                                    std::max(highest_revision, seen.revision)};
    return aim_at("freeze", shard, step->to, 0.15);
  }
  releases_.push_back({shard, seen.applied, state.shards().slots.last_handover().time_ms});
  aim_at("release", shard, step->to);
}

void MoveMonitor::follow_target(ShardId shard, const kv::StateMachine& state, Seen& seen) {
  const auto& step = state.shards().moves.incoming;
  const bool is_new = step && step->step != seen.incoming_step;
  const bool was_sealed = std::exchange(seen.is_sealed, step && step->is_sealed) && !is_new;
  seen.incoming_step = step ? step->step : Index();
  if (!step) return;
  if (is_new) aim_at("begin", step->from, shard);
  if (std::exchange(seen.chunks, step->chunks) < step->chunks && !step->is_sealed)
    aim_at("stage", step->from, shard, 0.01);
  if (!step->is_sealed || was_sealed) return;
  if (!frozen_.contains({step->from, step->step})) {
    const Seen& source = seen_.at(step->from);
    if (is_ahead_of_monitor(*source.cluster, source.applied)) return;
    throw Monitor::Violation("the slots " + step->span.text() + " are sealed, but were not frozen");
  }
  const Frozen& frozen = frozen_.at({step->from, step->step});
  const SlotContents arrived = contents_of(state.keyspace(0), step->span);
  const bool is_equal = has_offsets_ ? frozen.timeless_digest == arrived.timeless_digest
                                     : frozen.digest == arrived.digest;
  if (!step->is_flushed && !is_equal)
    throw Monitor::Violation("the slots " + step->span.text() + " have arrived with other keys");
  if (state.keyspace(0).revision() < frozen.revision)
    throw Monitor::Violation("the revisions of the slots " + step->span.text() + " would fall");
  aim_at("seal", step->from, shard, 0.15);
}

void MoveMonitor::follow_owners(ShardId shard, const kv::StateMachine& state, Seen& seen) {
  has_offsets_ |= state.keyspace(0).clock_offset_ms() != 0;
  if (state.shards().slots == seen.slots) return;
  const std::uint64_t given_ms = state.shards().slots.last_handover().time_ms;
  const std::uint64_t now_ms = state.keyspace(0).unix_ms();
  // A shard must not learn of a slot handover before its own clock has reached the handover's time.
  // A shard whose clock is far behind is exempt; see kv::learn_slots().
  if (given_ms != seen.slots.last_handover().time_ms && given_ms > now_ms &&
      given_ms < now_ms + 1000 && world_.plan().has_right_clocks())
    throw Monitor::Violation("a shard knows of a move before its time\n" + world_.describe());
  seen.slots = state.shards().slots;
  const SlotSet before = std::exchange(seen.owned, seen.slots.slots_of(shard));
  for (const auto& [other, its] : seen_) {
    SlotSet alone = seen.owned;
    alone.remove(its.owned);
    if (other != shard && alone != seen.owned && !is_ahead_of_monitor(*its.cluster, its.applied))
      throw Monitor::Violation("two shards serve the same slot\n" + world_.describe());
  }
  if (seen.owned.size() > before.size()) aim_at("activate", shard, shard);
}

// With probability `chance`, injects a fault at the source or the target of a move. The faults
// include pauses and isolation, after which a stale leader may resume its part of the move.
void MoveMonitor::aim_at(const std::string& entry, ShardId source, ShardId target, double chance) {
  constexpr std::uint64_t kAimedFault = std::uint64_t{52} << 56;  // event tag for Events::at()
  world_.counters().add("moves: " + entry);
  if (!world_.has_faults() || !world_.plan().aims_at_moves || !rng_.chance(chance)) return;
  world_.counters().add("moves: faults aimed at " + entry);
  const ShardId victim = rng_.chance(0.6) ? source : target;
  const Fault fault{
      .kind = rng_.pick(std::vector{FaultKind::kLeaderKill, FaultKind::kLeaderKill,
                                    FaultKind::kAllDown, FaultKind::kLeaderPause,
                                    FaultKind::kIsolation, FaultKind::kLeadershipTransfer}),
      .lasts = rng_.between(Duration(std::chrono::milliseconds(10)),
                            Duration(std::chrono::milliseconds(1500))),
      .draw = rng_.seed() & ~(std::uint64_t{1} << 40)};
  const bool cuts_links = rng_.chance(0.2);
  world_.events().after(
      rng_.chance(0.5) ? Duration()
                       : rng_.between(Duration(), Duration(std::chrono::milliseconds(10))),
      kAimedFault, [this, victim, fault, cuts_links] {
        if (!cuts_links) return world_.strike(victim, fault);
        world_.isolate(victim, std::min(2 * fault.lasts, world_.calm_at() - world_.now()));
      });
}

}  // namespace holdfast::sim
