#pragma once

#include "node/forwarding/forwarder.hpp"
#include "node/forwarding/forwarding_host.hpp"
#include "node/moves/held_requests.hpp"
#include "node/moves/move_gate.hpp"
#include "node/moves/mover.hpp"
#include "node/shards/change_barrier.hpp"
#include "node/shards/shard_gate.hpp"
#include "node/shards/shard_keeper.hpp"
#include "node/shards/shard_requests.hpp"
#include "node/shards/span_watch.hpp"
#include "node/shards/store_rules.hpp"

namespace holdfast::node {

// Holds all of a node's components for a store with several shards; see docs/internals/shards.md.
// They are mostly idle while the store is not sharded.
class Shards {
 public:
  Shards(Context& node, Clients& clients, frontend::SharedState& shared, Channels& channels,
         Questions& questions, const Start& start);

  // Takes a message from a node of another shard.
  void receive(NodeId from, const wire::PeerMessage& message);

  // Returns true if this class takes over the write. Otherwise the caller submits the write. With
  // `shard_listen`, the write is examined even if the store seems unsharded, because this node may
  // not yet have applied the entries that added shards.
  bool take_write(replica::RequestKey key, const kv::Call& call) {
    barrier_.note_write(key, call);
    if (!node_.options.shard_listen && !is_sharded()) return false;
    note_read(call);
    return requests_.take_write(key, call) || held_.take_write(key, call);
  }
  void note_read(const kv::Call& call) {
    if (node_.options.shard_listen && !node_.replica.machine().shards().has_several())
      spans_.note(call);
  }
  bool cancel_write(replica::RequestKey key) {
    return gate_.cancel_write(key) || held_.cancel_write(key);
  }
  // Must be called before the clients get the output.
  void take_output(replica::Output& output);
  // `clients_are_behind` means that some results of applied entries are not delivered yet.
  void end_turn(Instant now, bool clients_are_behind);
  // Must be called after Clients::flush().
  void flush(Instant now);
  void forget_client(std::uint64_t client) {
    forwarder_.forget_client(client);
    barrier_.forget_client(client);
  }
  void cancel_searches(std::uint64_t client) { forwarder_.cancel_searches(client); }
  Instant next_deadline() const;

  frontend::Router& router() { return forwarder_; }
  ForwardingHost& host() { return host_; }
  const StoreRules& rules() const { return rules_; }
  ShardGate& gate() { return gate_; }
  ShardCalls& calls() { return calls_; }
  ShardLinks& links() { return links_; }
  const ShardLinks& links() const { return links_; }

 private:
  bool is_sharded() const { return node_.replica.machine().shards().is_sharded(); }
  void maybe_empty_caches();
  void follow_own_slots(Instant now);
  void receive_report(NodeId from, std::string_view encoded);

  Context& node_;
  Clients& clients_;
  Channels& channels_;
  ShardLinks links_;
  StoreRules rules_{node_, links_};
  ShardGate gate_{node_, clients_, links_};
  ShardCalls calls_;
  ShardKeeper keeper_{node_, links_, calls_};
  ChangeBarrier barrier_;
  ShardRequests requests_{node_, clients_, links_, calls_, barrier_};
  IndexBrake index_brake_{node_, links_, calls_};
  Mover mover_{node_, links_, calls_, index_brake_};
  MoveGate move_gate_{node_, calls_};
  HeldRequests held_{node_, clients_};
  SpanWatch spans_{node_};
  Forwarder forwarder_;
  ForwardingHost host_;
  kv::SlotMap slots_;              // the slot map as of the last event-loop turn
  std::pair<Index, Index> steps_;  // ids of the outgoing and incoming move steps last seen
};

}  // namespace holdfast::node
