#include "node/forwarding/move_order.hpp"

#include <ranges>

#include "base/patience.hpp"

namespace holdfast::node {
namespace {

// Whether shard `other` may still have pub/sub messages for slots that have since moved to `owner`.
// The newer messages of `owner` must then wait.
//
// `slots` is the current slot map. `passed` is the map that `other` had at its last delivered
// result. Returns true if one of `owner`'s slots:
// - belonged to `other` in `passed`, or
// - has moved at least twice since `passed`, so that `other` may have owned it in between.
bool may_precede(ShardId other, const kv::SlotMap& passed, ShardId owner,
                 const kv::SlotMap& slots) {
  for (const kv::SlotRange& range : slots.ranges()) {
    for (std::size_t slot = range.first; range.owner == owner && slot <= range.last;) {
      const kv::SlotRange& known = passed.range_of(static_cast<std::uint16_t>(slot));
      if (known.epoch + (known.owner == other ? 0 : 1) < range.epoch) return true;
      slot = known.last + 1U;
    }
  }
  return false;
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
    if (passed && may_precede(shard, *passed, owner, slots)) return Verdict::kMissed;
  }
  return Verdict::kDeliver;
}

MoveOrder::Verdict MoveOrder::judge(Instant now, ShardId shard, const kv::SlotMap& slots) {
  Shard& own = shards_[shard];
  if (own.cleared == slots) return Verdict::kDeliver;
  Verdict verdict = Verdict::kDeliver;
  for (auto& [id, other] : shards_) {
    if (id == shard || !other.passed || !may_precede(id, *other.passed, shard, slots)) continue;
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
