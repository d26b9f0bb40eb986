#pragma once

#include <deque>
#include <memory>

#include "kv/shards/move_entries.hpp"
#include "node/shards/shard_calls.hpp"

namespace holdfast::node {

// Sends the numbered chunks of one step of a move (a batch of slots) to the target shard's log, in
// order. Several chunks are in flight at once. If a chunk is lost or the target's leader changes,
// the unacknowledged chunks are sent again.
class ChunkStream {
 public:
  // Is called for each acknowledged chunk of keys, with its size, send time and the target's reply.
  using Staged = std::function<void(std::size_t, Instant, const kv::Reply&)>;

  ChunkStream(Context& node, const ShardLinks& links, ShardCalls& calls, ShardId to, Index step,
              Staged staged);

  // Numbers the chunk and queues it. `Chunk` is kv::BeginMove, kv::StageMove or kv::SealMove.
  template <class Chunk>
  void add(Chunk chunk) {
    if (unconfirmed_.empty()) progress_at_ = node_.now();
    chunk.id = {node_.replica.machine().shards().own, step_, first_ + unconfirmed_.size()};
    unconfirmed_.push_back(kv::move_words(chunk));
  }
  void end_turn(Instant now);
  Instant next_deadline() const;

  std::size_t under_way() const { return unconfirmed_.size(); }
  bool is_confirmed() const { return unconfirmed_.empty(); }
  const std::string& last_reply() const { return last_reply_; }
  // Returns why this step of the move must be aborted, or an empty string.
  const std::string& failure() const { return failure_; }

 private:
  void send(NodeId peer, std::uint64_t number, Instant now);
  void confirm(std::uint64_t number, const kv::Reply& reply, Instant sent_at);

  Context& node_;
  const ShardLinks& links_;
  ShardCalls& calls_;
  ShardId to_;
  Index step_;
  Staged staged_;
  std::deque<std::vector<std::string>> unconfirmed_;
  std::uint64_t first_ = 0;  // the number of the first chunk in unconfirmed_
  std::uint64_t next_ = 0;   // the number of the next chunk to send
  // The number of the current attempt. An error from an earlier attempt causes no further retry.
  // Callbacks hold a weak_ptr to this counter, to detect that the ChunkStream has been destroyed.
  std::shared_ptr<std::uint64_t> attempt_ = std::make_shared<std::uint64_t>(0);
  Instant paused_until_;
  Instant progress_at_;
  std::string last_reply_, last_error_, failure_;
};

}  // namespace holdfast::node
