#include "tools/common/slot_hold.hpp"

#include <algorithm>

#include "base/patience.hpp"

namespace holdfast::tools {
namespace {

Words hold_request() {
  return {"SHARD", "HOLD", "5000"};
}

// Pauses the shard's slot moves with SHARD HOLD, and retries until no slot is in the middle of
// changing its owner (a handover). SHARD HOLD goes through the log, so the node that has answered
// it knows of every handover that began earlier.
void hold_and_await_handover(Cluster& shard) {
  shard.run({}, [&](Cluster::Node& node) {
    const resp::Value held = node.link.call(hold_request());
    if (is_error(held, resp::ErrorCode::kDiskFull)) return;  // a full shard can't move slots
    node.link.throw_if_passing(held);
    if (held.is_error()) return;
    for (const Fields& row : Fields::of_rows(node.link.call({"SHARD", "MOVES"}))) {
      if (row.number("shard") != shard.shard().value() || row.number("sending") == 0) continue;
      if (row.number("handing_over") != 0) throw LinkLost("slots are changing their shard");
    }
  });
}

bool know_same_owners(const std::vector<Cluster*>& shards) {
  const auto map_of = [](Cluster* shard) {
    return client::ShardMap::of(shard->call({"SHARD", "STATUS"})).shards;
  };
  const auto slots = &client::ShardMap::Shard::slots;
  const auto first = map_of(shards.front());
  return std::all_of(shards.begin() + 1, shards.end(), [&](Cluster* shard) {
    return std::ranges::equal(first, map_of(shard), {}, slots, slots);
  });
}

}  // namespace

SlotHold::SlotHold(Environment& environment, const std::vector<Cluster*>& shards) {
  for (Cluster* shard : shards) {
    renewals_.push_back(
        environment.spawn([group = shard->group(), access = shard->access()](Environment& own) {
          Cluster cluster(own, group, access);
          while (!is_error(cluster.call(hold_request(), {.patience = Attempts::kForever}),
                           resp::ErrorCode::kNoPermission))
            own.pause(std::chrono::seconds(1));
        }));
  }
  for (Cluster* shard : shards) hold_and_await_handover(*shard);
  // Wait until all shards agree on the slot owners, because a shard that took no part in a move
  // learns of it late. The wait has a deadline, because a partitioned shard would never agree.
  const Instant end = environment.now() + stretched(std::chrono::seconds(5));
  while (!know_same_owners(shards) && environment.now() < end)
    environment.pause(std::chrono::milliseconds(20));
}

}  // namespace holdfast::tools
