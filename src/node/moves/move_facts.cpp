#include "node/moves/move_facts.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace holdfast::node {

void add_move_facts(const kv::ShardState& state, ShardId id, const kv::MoveStatus& moves,
                    health::ShardFacts& shard, health::MoveFacts& store) {
  constexpr std::uint64_t kTroubleMsMax = 30'000;
  const kv::MovePlan& plan = state.moves.plan;
  const SlotSet owned = state.slots.slots_of(id);
  const std::string name = std::to_string(id.value());
  store.owned[name] = owned.text();
  if (const SlotSet coming = plan.coming(id, owned); !coming.empty())
    store.coming[name] = coming.text();
  shard.moving_slots = plan.leaving(id, owned).size();
  shard.lost_slots = moves.lost_slots;
  if (shard.moving_slots == 0) return;
  const kv::Sending& sending = moves.sending;
  store.slots += shard.moving_slots;
  store.left_bytes += sending.left_bytes;
  store.left_seconds = std::max(store.left_seconds, (sending.left_ms + 999) / 1000);
  if (!moves.pinned.empty()) {
    shard.move_trouble = fmt::format("a key in slot {} changes too much for --max-pause",
                                     moves.pinned.begin()->first);
  }
  if (sending.has_stopped(plan) || sending.trouble_ms >= kTroubleMsMax)
    shard.move_trouble = sending.trouble;
}

}  // namespace holdfast::node
