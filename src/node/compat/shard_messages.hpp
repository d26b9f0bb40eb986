#pragma once

#include <map>
#include <utility>

#include "node/clients/clients.hpp"
#include "node/shards/shard_links.hpp"

namespace holdfast::node {

// Brings the messages of PUBLISH to the subscribers at other shards, as release 0.4.0 does.
//
// A message is in the log of the shard that has executed it, and has a number there. Each node of
// that shard sends it to each node of the others, which delivers it once and in order. So nothing
// is missed while one sender can reach the receiver. If a message does not come from any of them,
// the subscribers are disconnected, as when their own node has missed one.
class ShardMessages {
 public:
  ShardMessages(Context& node, Clients& clients, ShardLinks& links)
      : node_(node), clients_(clients), links_(links) {}

  void note(std::span<const replica::Notice> notices);  // of this node's log
  // The numbers begin anew if another cluster has become that shard.
  void note_cluster(ShardId shard, std::uint64_t cluster) {
    if (std::exchange(clusters_[shard], cluster) != cluster) streams_.erase(shard);
  }
  void receive(ShardId from, std::string_view encoded);
  // A node of that shard has applied so many of its messages.
  void note_count(ShardId from, std::uint64_t published);
  // Some node of another shard still gets its messages in this way.
  void note_receiver() { needed_until_ = node_.now() + node_.work_time_max(); }
  void end_turn(Instant now);

 private:
  struct Stream {
    std::uint64_t delivered = 0;  // the number of the last message
    std::uint64_t known = 0;      // the highest number that is known to exist
    // Messages that have overtaken one, and their size.
    std::map<std::uint64_t, replica::Notice::Published> ahead = {};
    std::size_t ahead_bytes = 0;
    Instant progress_at = {};
  };

  void note_number(Stream& stream, std::uint64_t number) const;
  void deliver_due(Stream& stream);
  void report_missed(ShardId from);

  Context& node_;
  Clients& clients_;
  ShardLinks& links_;
  std::string unsent_;         // for each message: u64 number, bytes channel, bytes text
  bool has_replayed_ = false;  // the log from before this node's start
  Instant needed_until_;
  std::map<ShardId, Stream> streams_;
  std::map<ShardId, std::uint64_t> clusters_;
};

}  // namespace holdfast::node
