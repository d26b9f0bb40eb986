#pragma once

#include <algorithm>
#include <cstdint>

#include "kv/machine/state_machine.hpp"

namespace holdfast::frontend {

// Estimates the work of one client's pending requests in the log. Every node executes logged
// requests, and other clients' writes wait meanwhile. So a client may have only a few expensive
// requests in the log at once, and expensive reads are kept out of the log.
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
  // Whether the read may be too expensive for the log. Such a read must wait for the pending
  // requests instead. The estimate includes the pending work, which may create the data to be read.
  // For example, SMEMBERS looks cheap until a pending SUNIONSTORE has created the set.
  bool keeps_out(const kv::StateMachine& machine, const kv::Call& read) const {
    return read.is_valid() && read.row->work.may_be_long() &&
           work_ + machine.estimate_work(read) >= kv::kShortReadWorkMax;
  }

 private:
  std::uint64_t work_ = 0;
};

}  // namespace holdfast::frontend
