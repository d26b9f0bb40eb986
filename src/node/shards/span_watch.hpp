#pragma once

#include "node/core/context.hpp"

namespace holdfast::node {

// Counts the requests that a store with several shards would refuse, while it has only one. The
// doctor and `holdfast shard add` tell of them. It sees only the keys that a script declares.
class SpanWatch {
 public:
  explicit SpanWatch(Context& node);

  void note(const kv::Call& call);
  void end_turn(Instant now);

 private:
  Context& node_;
  kv::ShardState with_second_shard_;  // which has no slots
  std::vector<const kv::Command*> shown_;
  Instant last_at_;
};

}  // namespace holdfast::node
