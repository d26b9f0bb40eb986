#pragma once

#include <map>
#include <set>

#include "node/clients/clients.hpp"
#include "node/core/context.hpp"
#include "node/forwarding/downstream.hpp"

namespace holdfast::node {

// A barrier is a linearizable read. When it completes, all earlier writes of the shard are applied.
//
// read_for_barrier() submits this read under the made-up client id `stream` + kBarrierClient.
// `stream` says who has asked for the barrier: it is the id of another node's Downstream, or
// frontend::kFirstFarClient for this node.
inline constexpr std::uint64_t kBarrierClient = Downstream::kClientsMax - 1;
void read_for_barrier(Context& node, std::uint64_t stream, std::uint64_t barrier);

// Tracks the barriers for which this node's clients wait. A barrier passes when this node has
// received the Pub/Sub messages and cache invalidations of a shard's earlier writes; see
// frontend::Router::begin_barrier(). Barriers that begin in the same turn share a number.
//
// A shard counts as unreachable ("lost") when its stream of results ends or a barrier times out. It
// counts as reachable again when a later barrier passes.
class Barriers {
 public:
  Barriers(Context& node, Clients& clients) : node_(node), clients_(clients) {}

  std::uint64_t begin(std::uint64_t client, frontend::ShardSet shards);
  bool has_passed(std::uint64_t barrier, frontend::ShardSet shards) const;

  void note_passed(ShardId shard, std::uint64_t barrier);
  void note_lost(ShardId shard);
  void give_up_overdue(Instant now);
  // Calls ask() for each barrier that is due. ask() returns false if the shard can't be asked now.
  void flush(Instant now, const std::function<bool(ShardId, std::uint64_t barrier)>& ask);

 private:
  struct Shard {
    std::set<std::pair<std::uint64_t, std::uint64_t>> waiting;  // (barrier, client)
    std::uint64_t asked = 0;
    std::uint64_t passed = 0;
    std::uint64_t given_up = 0;
    Instant asked_at;
    Instant waits_since;
    bool is_lost = false;
  };

  Context& node_;
  Clients& clients_;
  std::map<ShardId, Shard> shards_;
  std::uint64_t next_ = 1;
};

}  // namespace holdfast::node
