#include "node/defragmenter.hpp"

#include <algorithm>

namespace holdfast::node {

namespace {

constexpr Duration kHeapLookPause = std::chrono::seconds(1);
constexpr Duration kStepPauseMin = std::chrono::milliseconds(1);
constexpr Duration kLastingWasteTime = std::chrono::minutes(5);
constexpr std::uint64_t kBlocksInStep = 1000;  // makes a step take about half a millisecond

// Whether this shard is moving slots away and receives none. Defragmentation pauses then, because
// deleting the moved keys would fragment the heap again. A shard that also receives slots keeps
// defragmenting, because it needs the memory for the incoming keys.
bool is_giving_keys_away(const kv::StateMachine& machine) {
  const auto& moves = machine.shards().moves;
  return moves.outgoing && moves.outgoing->phase == kv::Outgoing::Phase::kCopying &&
         !moves.incoming;
}

}  // namespace

Instant Defragmenter::next_deadline() const {
  if (node_.replica.machine().needs_sweep()) return next_sweep_at_;
  return is_walking_ ? next_at_ : Instant::max();
}

void Defragmenter::sweep() {
  constexpr std::uint64_t kMembersInStep = 4000;  // these take about a millisecond
  const Instant begin = node_.now();
  if (begin < next_sweep_at_) return;
  node_.replica.machine_for_upkeep().sweep(kMembersInStep);
  const Instant end = node_.now();
  next_sweep_at_ = end + std::max(kStepPauseMin, end - begin);
}

void Defragmenter::end_turn(Instant now) {
  if (node_.replica.machine().needs_sweep()) return sweep();
  if (now < next_at_) return;
  next_at_ = now + kHeapLookPause;
  is_walking_ = node_.options.defragments && (is_walking_ || is_worthwhile(now));
  const kv::StateMachine& machine = node_.replica.machine();
  // Don't relocate allocations during a snapshot, which holds pointers into the tables.
  if (is_walking_ && !machine.is_taking_snapshot() && !is_giving_keys_away(machine)) step();
  std::optional<Instant>& since = node_.activities.defragmenting_since;
  if (since && !is_walking_) node_.activities.defragmenting_time += now - *since;
  since = is_walking_ ? std::optional(since.value_or(now)) : std::nullopt;
}

bool Defragmenter::is_worthwhile(Instant now) {
  constexpr std::uint64_t kWasteMin = 8 << 20;
  const std::uint64_t allocated = node_.environment.allocated_bytes();
  const std::uint64_t waste = node_.environment.wasted_bytes();
  lasting_waste_ = now < lasting_until_ ? std::min(lasting_waste_, waste) : 0;
  seen_ = moved_ = 0;
  return waste - lasting_waste_ > std::max(kWasteMin, allocated / 10);
}

void Defragmenter::step() {
  const Instant now = node_.now();
  constexpr std::uint64_t kFewMovedDivisor = 50;
  node_.environment.move_memory([&](const collection::Compaction::IsSparse& is_sparse) {
    collection::Compaction compaction(is_sparse, kBlocksInStep);
    is_walking_ = !node_.replica.machine_for_upkeep().compact(compaction);
    seen_ += compaction.seen();
    moved_ += compaction.moved();
    node_.activities.blocks_seen += compaction.seen();
    node_.activities.blocks_moved += compaction.moved();
  });
  if (is_walking_) {
    const Instant end = node_.now();
    next_at_ = end + std::max(kStepPauseMin, 3 * (end - now));
  } else if (moved_ <= seen_ / kFewMovedDivisor) {
    lasting_waste_ = node_.environment.wasted_bytes();
    lasting_until_ = now + kLastingWasteTime;
  }
}

}  // namespace holdfast::node
