#pragma once

#include <deque>

#include "node/forwarding/barriers.hpp"
#include "node/forwarding/move_order.hpp"

namespace holdfast::node {

// Brings the results of the other shards to this node's clients, as Delivery does with those of its
// own log. Each shard's results keep their order, and wait while the clients are congested.
class ShardResults {
 public:
  using Queue = std::deque<forwarded::Result>;

  ShardResults(Context& node, Clients& clients) : node_(node), clients_(clients) {}

  void deliver(Instant now, ShardId shard, Queue& results);
  void begin_turn() { was_congested_ = false; }
  bool can_go_on() const { return was_congested_ && !clients_.is_congested(); }
  // Says whether clients are about to subscribe. Messages are ordered across slot moves only while
  // there are subscribers, and these clients must already count. Otherwise a new subscriber could
  // get one message and miss a later one.
  void expect_subscribers(bool are_coming) { expects_subscribers_ = are_coming; }
  void expect(ShardId shard, const kv::SlotMap& slots) {
    move_order_.expect(shard, slots, has_subscribers());
  }
  void forget(ShardId shard, const kv::SlotMap& slots) {
    if (move_order_.forget(shard, slots) == MoveOrder::Verdict::kMissed) close_subscribers(shard);
  }
  // Whether a message that a shard has published under this map may be delivered now.
  bool may_publish(ShardId shard, const kv::SlotMap& slots);

  // Notes that the read for a barrier (see Barriers) has completed at this node's own shard. The
  // barrier passes only in end_own_results(), after the other results of this turn are delivered.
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
  std::vector<replica::Notice::Changed> changes_;  // for Clients::broadcast()
  std::uint64_t own_barrier_ = 0;
  bool expects_subscribers_ = false;
  bool was_congested_ = false;  // congested clients have left results undelivered in this turn
};

}  // namespace holdfast::node
