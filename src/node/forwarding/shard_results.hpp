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
  // Pass true while clients are about to subscribe, so that they count as subscribers already. A
  // node without subscribers does not keep messages in order across slot moves, so a new subscriber
  // could get one message and miss a later one.
  void expect_subscribers(bool are_coming) { expects_subscribers_ = are_coming; }
  void expect(ShardId shard, const kv::SlotMap& slots) {
    move_order_.expect(shard, slots, has_subscribers());
  }
  void forget(ShardId shard, const kv::SlotMap& slots) {
    if (move_order_.forget(shard, slots) == MoveOrder::Verdict::kMissed) close_subscribers(shard);
  }
  // Whether a message from `shard` may be delivered now, or must wait for the messages of a slot's
  // former owner. `slots` is the slot map that `shard` had when it published the message.
  bool may_publish(ShardId shard, const kv::SlotMap& slots);

  // Notes that this node's own shard has completed the read for barrier `number` (see Barriers).
  // The clients that wait for this barrier must first get the other results of this turn, so it
  // passes only in end_own_results().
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
  bool was_congested_ = false;  // congested clients have left results undelivered in this turn
};

}  // namespace holdfast::node
