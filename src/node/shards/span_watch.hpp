#pragma once

#include "frontend/core/spanning_requests.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// Counts the requests that a store with several shards would refuse, while it has only one. The
// doctor and `holdfast shard add` tell of them. Those that its settings would serve are left out.
class SpanWatch {
 public:
  explicit SpanWatch(Context& node) : node_(node) {}

  void note(const kv::Call& call);
  void end_turn(Instant now);

 private:
  Context& node_;
  frontend::SpanningRequests seen_;
  Instant last_at_;
};

}  // namespace holdfast::node
