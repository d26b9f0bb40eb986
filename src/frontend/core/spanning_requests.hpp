#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "kv/core/call.hpp"
#include "kv/core/spanning_examples.hpp"
#include "kv/shards/shard_state.hpp"

namespace holdfast::frontend {

// Counts the requests that a store with several shards would refuse, and keeps a few examples. For
// a script, only the declared keys are checked.
class SpanningRequests {
 public:
  // If a store with several shards would refuse the call, counts it and returns true.
  bool note(const kv::Call& call);

  std::uint64_t count() const { return count_; }
  std::uint64_t splittable_count() const { return splittable_count_; }
  const kv::SpanningExamples& examples() const { return examples_; }

 private:
  bool is_refused(const kv::Call& call) const;

  kv::ShardState two_shards_{kHomeShard, {{kHomeShard, {}}, {ShardId(2), {}}}};
  std::uint64_t count_ = 0;
  std::uint64_t splittable_count_ = 0;
  kv::SpanningExamples examples_;
  std::vector<const kv::Command*> splittable_shown_, atomic_shown_;
};

}  // namespace holdfast::frontend
