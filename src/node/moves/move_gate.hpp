#pragma once

#include <deque>

#include "node/shards/shard_calls.hpp"

namespace holdfast::node {

// The target shard's reply to a chunk of moved keys. The source shard uses it to pace the move.
struct ChunkReceipt {
  std::uint64_t client_requests = 0;  // a counter that rises while the target serves clients
  Duration took = {};  // the time that the target needed to commit and apply the chunk

  kv::Reply reply() const;
  static std::optional<ChunkReceipt> of(const kv::Reply& reply);  // nullopt if it is none
};

// Decides when the chunks of an incoming slot move may enter this shard's log. A chunk is admitted
// only if all nodes of the shard have the memory and disk space for it. Near a limit, chunks are
// admitted one at a time, because a chunk's memory use is known only after it is applied.
class MoveGate {
 public:
  // The error for a chunk that does not fit begins with "ERR " and this text.
  static constexpr std::string_view kNoRoom = "it has no room";

  MoveGate(Context& node, ShardCalls& calls);

 private:
  struct Chunk {
    std::vector<std::string> words;
    ShardCalls::Answer answer;
  };

  void admit_waiting();
  // Returns the limit that `records` would exceed, if any. `doubt` is the memory, in bytes, that
  // the chunks still in flight may take.
  std::optional<std::string> limit_passed_by(std::string_view records, std::uint64_t doubt) const;
  void submit(Chunk chunk, std::size_t record_bytes);
  void refuse_waiting(const kv::Reply& error);

  Context& node_;
  OwnWrites::TopicId topic_;
  std::deque<Chunk> waiting_;
  std::uint64_t bytes_under_way_ = 0;
};

}  // namespace holdfast::node
