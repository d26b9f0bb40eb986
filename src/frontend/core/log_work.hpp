#pragma once

#include <algorithm>
#include <cstdint>

#include "kv/machine/state_machine.hpp"

namespace holdfast::frontend {

// Estimates the execution cost of one client's pending requests in the log. They delay the writers
// at all nodes, so a client may log only a few expensive requests at once, and no expensive read.
class LogWork {
 public:
  // Must be called when all of the client's logged requests are answered.
  void clear() { work_ = 0; }
  void add(const kv::StateMachine& machine, const kv::Call& call) {
    if (call.has(kv::flag::kMovesValue)) work_ = std::max(work_, kv::kShortReadWorkMax);
    work_ += machine.estimate_work(call);
  }

  // Whether further requests must wait until the pending ones are answered.
  bool is_full() const { return work_ > kv::kWorkAtOnce; }
  // Whether the read must wait for the pending requests, instead of following them into the log.
  // The read's estimate can't see their results, and a request that is expensive or moves a value
  // may create a large collection.
  bool keeps_out(const kv::StateMachine& machine, const kv::Call& read) const {
    return read.is_valid() && read.row->work.may_be_long() &&
           work_ + machine.estimate_work(read) >= kv::kShortReadWorkMax;
  }

 private:
  std::uint64_t work_ = 0;
};

}  // namespace holdfast::frontend
