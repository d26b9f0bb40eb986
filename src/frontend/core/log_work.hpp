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
  // Whether the read may be too expensive for the log, and must wait for the pending requests.
  // Their work is added to the read's estimate, because they may create the collection that it
  // reads. For example, SMEMBERS after a pending SUNIONSTORE looks cheap while the set is missing.
  bool keeps_out(const kv::StateMachine& machine, const kv::Call& read) const {
    return read.is_valid() && read.row->work.may_be_long() &&
           work_ + machine.estimate_work(read) >= kv::kShortReadWorkMax;
  }

 private:
  std::uint64_t work_ = 0;
};

}  // namespace holdfast::frontend
