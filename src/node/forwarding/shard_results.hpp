#pragma once

#include <deque>

#include "node/forwarding/barriers.hpp"
#include "node/forwarding/move_order.hpp"

namespace holdfast::node {

// Delivers other shards' results (replies, pub/sub messages, invalidations) to this node's clients.
// Each shard's results keep their order, and wait while the clients have too much unread output.
// The class Delivery does the same for this node's own shard.
class ShardResults {
 public:
  using Queue = std::deque<forwarded::Result>;

  ShardResults(Context& node, Clients& clients) : node_(node), clients_(clients) {}

  void deliver(Instant now, ShardId shard, Queue& results);
  void begin_turn() { was_congested_ = false; }
  bool can_go_on() const { return was_congested_ && !clients_.is_congested(); }
  // Pass true while clients are about to subscribe. Normally, messages are kept in order across
  // slot moves only if the node has subscribers. This call starts the ordering early. Otherwise a
  // new subscriber could get one message and miss a later one.
  void expect_subscribers(bool are_coming) { expects_subscribers_ = are_coming; }
  void expect(ShardId shard, const kv::SlotMap& slots) {
    move_order_.expect(shard, slots, has_subscribers());
  }
  void forget(ShardId shard, const kv::SlotMap& slots) {
    if (move_order_.forget(shard, slots) == MoveOrder::Verdict::kMissed) close_subscribers(shard);
  }
  // Whether a message from `shard` may be delivered now. False while messages from a moved slot's
  // former owner must come first. `slots` is the slot map of `shard` at the time of publishing.
  bool may_publish(ShardId shard, const kv::SlotMap& slots);

  // Notes that this node's own shard has completed the read for barrier `number` (see Barriers).
  // The barrier does not pass until end_own_results(), because the waiting clients must first get
  // the other results of this turn.
  void note_own_barrier(std::uint64_t number) { own_barrier_ = std::max(own_barrier_, number); }
  void end_own_results(const kv::SlotMap& slots);

  Barriers& barriers() { return barriers_; }
  const Barriers& barriers() const { return barriers_; }

 private:
  bool has_subscribers() const;
  bool must_wait(ShardId shard, const forwarded::Result& result);
  void pass_on(Instant now, ShardId shard, forwarded::Result& result);
  void answer(Instant now, forwarded::Answer& answer);
  void close_subscribers(ShardId shard);

  Context& node_;
  Clients& clients_;
  Barriers barriers_{node_, clients_};
  MoveOrder move_order_;
  std::map<ShardId, kv::SlotMap> slots_;  // the slot map that each shard has announced last
  // Changed keys, collected for the clients with CLIENT TRACKING BCAST.
  std::vector<replica::Notice::Changed> changes_;
  std::uint64_t own_barrier_ = 0;
  bool expects_subscribers_ = false;
  // In this turn, delivery has stopped early because the clients had too much unread output.
  bool was_congested_ = false;
};

}  // namespace holdfast::node
