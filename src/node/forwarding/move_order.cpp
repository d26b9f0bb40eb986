#include "node/forwarding/move_order.hpp"

#include <algorithm>
#include <ranges>
#include <span>
#include <vector>

#include "base/patience.hpp"

namespace holdfast::node {
namespace {

// Whether `shard` may still have pub/sub messages for a slot of `range` that it published before
// the range's epoch. `passed` is the map that `shard` had at its last delivered result. Returns
// true if one of the slots:
// - belonged to `shard` in `passed` and has moved since, or
// - has moved at least twice since `passed`, so that `shard` may have owned it in between.
bool may_have_owned(ShardId shard, const kv::SlotMap& passed, const kv::SlotRange& range) {
  for (std::size_t slot = range.first; slot <= range.last;) {
    const kv::SlotRange& known = passed.range_of(static_cast<std::uint16_t>(slot));
    if (known.epoch + (known.owner == shard ? 0 : 1) < range.epoch) return true;
    slot = known.last + 1U;
  }
  return false;
}

// Returns the ranges for which `shard` may have published between the maps `passed` and `slots`,
// each with the last epoch in which `shard` may have owned it. They include slots that have moved
// on, because a node that catches up delivers the messages of several moves under one map.
std::vector<kv::SlotRange> ranges_of(ShardId shard, const kv::SlotMap& passed,
                                     const kv::SlotMap& slots) {
  std::vector<kv::SlotRange> owned;
  for (const kv::SlotRange& range : slots.ranges()) {
    if (range.owner == shard) {
      owned.push_back(range);
    } else if (may_have_owned(shard, passed, range)) {
      --owned.emplace_back(range).epoch;
    }
  }
  return owned;
}

// Whether shard `other` may still have messages that are older than those for `ranges`.
bool may_precede(ShardId other, const kv::SlotMap& passed, std::span<const kv::SlotRange> ranges) {
  return std::ranges::any_of(
      ranges, [&](const kv::SlotRange& range) { return may_have_owned(other, passed, range); });
}

}  // namespace

void MoveOrder::expect(ShardId shard, const kv::SlotMap& slots, bool has_subscribers) {
  Shard& state = shards_[shard];
  if (!state.passed || (!state.has_had_stream && !has_subscribers)) state.passed = slots;
}

void MoveOrder::note_passed(ShardId shard, const kv::SlotMap& slots) {
  Shard& state = shards_[shard];
  state.passed = state.passed && state.has_had_stream ? state.passed->merged_with(slots) : slots;
  state.has_had_stream = true;
  state.lost_at = Instant::max();
}

MoveOrder::Verdict MoveOrder::forget(ShardId shard, const kv::SlotMap& slots) {
  const std::optional<kv::SlotMap> passed = std::move(shards_[shard].passed);
  shards_.erase(shard);
  for (const ShardId owner : shards_ | std::views::keys) {
    if (passed && may_precede(shard, *passed, ranges_of(owner, slots, slots)))
      return Verdict::kMissed;
  }
  return Verdict::kDeliver;
}

MoveOrder::Verdict MoveOrder::judge(Instant now, ShardId shard, const kv::SlotMap& slots) {
  Shard& own = shards_[shard];
  if (own.cleared == slots) return Verdict::kDeliver;
  const std::vector<kv::SlotRange> ranges = ranges_of(shard, own.passed.value_or(slots), slots);
  Verdict verdict = Verdict::kDeliver;
  for (auto& [id, other] : shards_) {
    if (id == shard || !other.passed || !may_precede(id, *other.passed, ranges)) continue;
    own.waits_since = own.waits_since.value_or(now);
    if (now - std::min(*own.waits_since, other.lost_at) < stretched(kPatience))
      return Verdict::kWait;
    other.passed = other.passed->merged_with(slots);
    verdict = Verdict::kMissed;
  }
  own.cleared = slots;
  own.waits_since.reset();
  return verdict;
}

}  // namespace holdfast::node
