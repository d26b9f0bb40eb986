#pragma once

#include "frontend/core/spanning_requests.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// While the store has one shard, counts the cross-slot requests that it would refuse with several,
// for `holdfast doctor` and `holdfast shard add`. Requests that it would split are left out.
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
