#pragma once

#include "node/shards/shard_keeper.hpp"
#include "node/shards/shard_messages.hpp"
#include "node/shards/shard_requests.hpp"

namespace holdfast::node {

// A node's part in a store with several shards; see docs/internals/shards.md. It does nothing while
// the store has none.
class Shards {
 public:
  Shards(Context& node, Clients& clients) : node_(node), clients_(clients) {}

  // These are for a far_node(); see PeerEvents.
  void introduced(const wire::Hello& hello);
  void receive(NodeId from, const wire::PeerMessage& message);

  // See ShardRequests::take_write().
  bool take_write(replica::RequestKey key, const kv::Call& call) {
    return is_sharded() && requests_.take_write(key, call);
  }
  // Must be called before the clients get the output.
  void take_output(replica::Output& output);
  void end_turn(Instant now);
  Instant next_deadline() const;

  ShardLinks& links() { return links_; }
  const ShardLinks& links() const { return links_; }

 private:
  bool is_sharded() const { return node_.replica.machine().shards().is_sharded(); }
  void follow_own_slots();

  Context& node_;
  Clients& clients_;
  ShardLinks links_{node_};
  ShardCalls calls_{node_, links_};
  ShardKeeper keeper_{node_, links_, calls_};
  ShardRequests requests_{node_, clients_, links_, calls_};
  ShardMessages messages_{node_, clients_, links_};
  kv::SlotMap slots_;  // as of the last turn
};

}  // namespace holdfast::node
