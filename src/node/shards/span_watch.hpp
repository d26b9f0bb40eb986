#pragma once

#include "frontend/core/spanning_requests.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// While the store has one shard, counts the requests that would get CROSSSLOT if it had several, so
// that `holdfast doctor` and `holdfast shard add` can warn of them. Requests that a sharded store
// would split by slot, such as MGET, are not reported.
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
