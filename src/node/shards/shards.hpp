#pragma once

#include "node/shards/guests.hpp"
#include "node/shards/held_requests.hpp"
#include "node/shards/mover.hpp"
#include "node/shards/shard_keeper.hpp"
#include "node/shards/shard_messages.hpp"
#include "node/shards/shard_requests.hpp"
#include "node/shards/shard_tunnels.hpp"
#include "node/shards/span_watch.hpp"

namespace holdfast::node {

// A node's part in a store with several shards; see docs/internals/shards.md. It does nothing while
// the store has none.
class Shards {
 public:
  Shards(Context& node, Clients& clients, const Start& start)
      : node_(node), clients_(clients), links_(node, start.seed) {}

  // These are for a far_node(); see PeerEvents.
  void introduced(const wire::Hello& hello);
  void receive(NodeId from, const wire::PeerMessage& message);
  void lost(NodeId peer);

  // Returns true if the write is taken care of. Otherwise the caller submits it. The store may have
  // got shards of which this node does not know yet, but only if the node has a shard port.
  bool take_write(replica::RequestKey key, const kv::Call& call) {
    if (!node_.options.shard_listen && !is_sharded()) return false;
    note_read(call);
    return requests_.take_write(key, call) || held_.take_write(key, call);
  }
  void note_read(const kv::Call& call) {
    if (node_.options.shard_listen && !node_.replica.machine().shards().has_several())
      spans_.note(call);
  }
  bool cancel_write(replica::RequestKey key) { return held_.cancel_write(key); }
  // Must be called before the clients get the output.
  void take_output(replica::Output& output);
  // `clients_are_behind`: some results of the applied entries have not reached them yet.
  void end_turn(Instant now, bool clients_are_behind);
  // Must be called after the clients were flushed, because guests write into trunks.
  void send_relayed(Instant now);
  Instant next_deadline() const;

  ShardTunnels& tunnels() { return tunnels_; }
  const ShardLinks& links() const { return links_; }

 private:
  bool is_sharded() const { return node_.replica.machine().shards().is_sharded(); }
  void follow_own_slots(Instant now);
  void receive_relayed(NodeId from, const wire::Report& report);

  Context& node_;
  Clients& clients_;
  ShardLinks links_;
  ShardCalls calls_{node_, links_};
  ShardKeeper keeper_{node_, links_, calls_};
  ShardRequests requests_{node_, clients_, links_, calls_};
  ShardMessages messages_{node_, clients_, links_};
  Mover mover_{node_, links_, calls_};
  HeldRequests held_{node_, clients_};
  SpanWatch spans_{node_};
  ShardTunnels tunnels_{node_, clients_, links_};
  Guests guests_{node_, clients_, links_};
  kv::SlotMap slots_;              // as of the last turn
  std::pair<Index, Index> steps_;  // the same for the outgoing and the incoming step
};

}  // namespace holdfast::node
