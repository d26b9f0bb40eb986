#pragma once

#include <cstdint>
#include <deque>
#include <string_view>
#include <utility>

#include "node/shards/shard_calls.hpp"

namespace holdfast::node {

// Slows a move to the pace of the target's search indexes. When the source has sent enough
// documents to fill their backlog, it waits until the target says that its indexes have read them.
class IndexBrake {
 public:
  IndexBrake(Context& node, const ShardLinks& links, ShardCalls& calls);

  // The next three functions are for the source. `records` are those of a kv::StageMove.
  void note_sent(std::string_view records);
  bool is_engaged() const;
  // REQUIRES: is_engaged(), and the target has confirmed all chunks.
  void ask(ShardId target);

  // At the target, answers the sources whose chunks the indexes have read.
  void end_turn();

 private:
  Context& node_;
  const ShardLinks& links_;
  ShardCalls& calls_;
  std::uint64_t sent_work_ = 0;  // since the target's last answer
  bool is_asking_ = false;
  // The open questions of other shards, each with the kv::Indexer::turn() of its arrival.
  std::deque<std::pair<std::uint64_t, ShardCalls::Answer>> questions_;
};

}  // namespace holdfast::node
