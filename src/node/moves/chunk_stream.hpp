#pragma once

#include <deque>
#include <memory>

#include "kv/shards/move_entries.hpp"
#include "node/shards/shard_calls.hpp"

namespace holdfast::node {

// Brings the numbered chunks of one step of a move into the log of the target, in their order. A
// few are under way at once. After a loss, or a change of the target's leader, those that are not
// confirmed are sent again.
class ChunkStream {
 public:
  // Gets each confirmed chunk with keys: its size, when it was sent, and the target's reply.
  using Staged = std::function<void(std::size_t, Instant, const kv::Reply&)>;

  ChunkStream(Context& node, const ShardLinks& links, ShardCalls& calls, ShardId to, Index step,
              Staged staged);

  // Gives the chunk its id. It is a kv::BeginMove, StageMove or SealMove.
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
  const std::string& failure() const { return failure_; }  // not empty if the step must end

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
  std::uint64_t first_ = 0;  // the number of the first of them
  std::uint64_t next_ = 0;   // the number of the next one to be sent
  // Answers count only while this object lives. Errors count only in the attempt with this number.
  std::shared_ptr<std::uint64_t> attempt_ = std::make_shared<std::uint64_t>(0);
  Instant paused_until_;
  Instant progress_at_;
  std::string last_reply_, last_error_, failure_;
};

}  // namespace holdfast::node
