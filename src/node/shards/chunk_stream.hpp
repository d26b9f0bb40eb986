#pragma once

#include <deque>
#include <memory>

#include "node/shards/chunk_window.hpp"
#include "node/shards/shard_calls.hpp"

namespace holdfast::node {

// Brings the numbered chunks of one step of a move into the log of the target, in their order. A
// few are under way at once. After a loss, or a change of the target's leader, those that are not
// confirmed are sent again.
class ChunkStream {
 public:
  ChunkStream(Context& node, ShardLinks& links, ShardCalls& calls, ShardId to, Index step);

  // Adds the command `name from step number arguments…`.
  void add(std::string_view name, std::vector<std::string> arguments);
  void end_turn(Instant now);
  Instant next_deadline() const;

  bool has_room() const { return unconfirmed_.size() < kChunksMax; }
  // Whether a further chunk would delay the clients of the target.
  bool is_target_busy() const { return !window_.has_room(); }
  bool is_confirmed() const { return unconfirmed_.empty(); }
  const std::string& last_reply() const { return last_reply_; }
  const std::string& failure() const { return failure_; }  // not empty if the step must end
  // The highest rate of a single chunk, from its sending to its confirmation.
  std::uint64_t bytes_per_second() const { return bytes_per_second_; }

 private:
  static constexpr std::size_t kChunksMax = 8;

  void send(NodeId peer, std::uint64_t number, Instant now);
  void confirm(std::uint64_t number, const kv::Reply& reply, Duration took);

  Context& node_;
  ShardLinks& links_;
  ShardCalls& calls_;
  ShardId to_;
  Index step_;
  ChunkWindow window_;
  std::deque<std::vector<std::string>> unconfirmed_;
  std::uint64_t first_ = 0;  // the number of the first of them
  std::uint64_t next_ = 0;   // the number of the next one to be sent
  // Answers count only while this object lives. Errors count only in the attempt with this number.
  std::shared_ptr<std::uint64_t> attempt_ = std::make_shared<std::uint64_t>(0);
  Instant paused_until_;
  Instant progress_at_;
  std::string last_reply_, last_error_, failure_;
  std::uint64_t bytes_per_second_ = 0;
};

}  // namespace holdfast::node
