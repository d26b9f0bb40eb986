#pragma once

#include <deque>

#include "node/shards/shard_calls.hpp"

namespace holdfast::node {

// The answer to a chunk with keys that the target has staged. The source sets its pace by it.
struct ChunkReceipt {
  std::uint64_t client_requests = 0;  // see kv::StateMachine::client_requests()
  Duration took = {};                 // at the target

  kv::Reply reply() const;
  static std::optional<ChunkReceipt> of(const kv::Reply& reply);  // release 0.4.0 sends none
};

// Lets the chunks of a move into this shard's log, as long as all of its nodes have room for them.
// Close to a limit they go in one by one, because their memory is known only after they are
// applied.
class MoveGate {
 public:
  static constexpr std::string_view kNoRoom = "it has no room";  // begins a refusal, after ERR

  MoveGate(Context& node, ShardCalls& calls);

 private:
  struct Chunk {
    std::vector<std::string> words;
    ShardCalls::Answer answer;
  };

  void admit_waiting();
  // Names the limit that these records would pass, if `doubt` further bytes came before them.
  std::optional<std::string> limit_passed_by(std::string_view records, std::uint64_t doubt) const;
  void submit(Chunk chunk, std::size_t record_bytes);
  void refuse_waiting(const kv::Reply& error);

  Context& node_;
  OwnWrites::TopicId topic_;
  std::deque<Chunk> waiting_;
  std::uint64_t bytes_under_way_ = 0;
};

}  // namespace holdfast::node
