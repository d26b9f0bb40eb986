#include "toolsim/move_monitor.hpp"

#include <algorithm>
#include <ranges>

#include "kv/store/keyspace.hpp"

namespace holdfast::sim {

namespace {

struct SlotContents {
  std::uint64_t digest = 0;
  std::uint64_t highest_revision = 0;
};

SlotContents contents_of(const kv::Keyspace& keyspace, SlotSpan span) {
  std::vector<kv::PositionedKey> keys;
  for (std::uint16_t slot = span.first; slot <= span.last; ++slot) {
    if (const std::size_t size = keyspace.size_of_slot(slot))
      keyspace.add_keys(slot, 0, size, keys, true);
  }
  SlotContents contents;
  for (const kv::PositionedKey& key : keys) {
    const kv::Entry& entry = *keyspace.find_even_if_expired(key.key);
    contents.digest += digest_of(entry);
    contents.highest_revision = std::max(contents.highest_revision, entry.revision());
  }
  return contents;
}

}  // namespace

MoveMonitor::MoveMonitor(ShardedWorld& world, Counters& counters)
    : world_(world), counters_(counters), rng_(world.rng().fork()) {
  for (const ShardId shard : world.shards()) seen_[shard] = {};
  seen_[kHomeShard].owned = SlotSet(SlotSpan());
  world.watch([this] { look(); });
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
    const kv::StateMachine* state = world_.newest_state(shard);
    if (state == nullptr || state->applied_index() <= seen.applied || state->is_inside_entry() ||
        !state->shards().is_sharded())
      continue;
    seen.applied = state->applied_index();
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
    // Since the freeze, writes to other slots may have raised the shard's counter.
    const auto [digest, highest_revision] = contents_of(state.keyspace(0), step->span);
    frozen_[{shard, step->step}] = {digest, std::max(highest_revision, seen.revision)};
    return aim_at("freeze", shard, step->to, 0.15);
  }
  releases_.push_back({shard, seen.applied, state.shards().slots.last_gift().time_ms});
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
  const Frozen& frozen = frozen_.at({step->from, step->step});
  if (frozen.digest != contents_of(state.keyspace(0), step->span).digest)
    throw Monitor::Violation("the slots " + step->span.text() + " have arrived with other keys");
  if (state.keyspace(0).revision() < frozen.revision)
    throw Monitor::Violation("the revisions of the slots " + step->span.text() + " would fall");
  aim_at("seal", step->from, shard, 0.15);
}

void MoveMonitor::follow_owners(ShardId shard, const kv::StateMachine& state, Seen& seen) {
  if (state.shards().slots == seen.slots) return;
  const std::uint64_t given_ms = state.shards().slots.last_gift().time_ms;
  // A shard whose clock is far behind does not wait; see kv::learn_slots().
  if (given_ms != seen.slots.last_gift().time_ms && given_ms > state.cluster_time_ms() &&
      given_ms < state.cluster_time_ms() + 1000)
    throw Monitor::Violation("a shard knows of a move before its time\n" + world_.describe());
  seen.slots = state.shards().slots;
  const SlotSet before = std::exchange(seen.owned, seen.slots.slots_of(shard));
  for (const auto& [other, its] : seen_) {
    SlotSet alone = seen.owned;
    alone.remove(its.owned);
    if (other != shard && alone != seen.owned)
      throw Monitor::Violation("two shards serve the same slot\n" + world_.describe());
  }
  if (seen.owned.size() > before.size()) aim_at("activate", shard, shard);
}

// A leader that is cut off or paused may go on later with what it has begun.
void MoveMonitor::aim_at(const std::string& entry, ShardId source, ShardId target, double chance) {
  constexpr std::uint64_t kAimedFault = std::uint64_t{52} << 56;  // an event, for Events::at()
  counters_.add("moves: " + entry);
  if (!world_.has_faults() || !rng_.chance(chance)) return;
  counters_.add("moves: faults aimed at " + entry);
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
        cuts_links ? world_.isolate(victim, 2 * fault.lasts) : world_.strike(victim, fault);
      });
}

}  // namespace holdfast::sim
