#pragma once

#include <algorithm>
#include <cstdint>

#include "kv/machine/state_machine.hpp"
#include "kv/store/index_definitions.hpp"

namespace holdfast::frontend {

// Estimates the work of one client's pending requests in the log. Every node executes logged
// requests, and other clients' writes wait meanwhile. So a client may have only a few expensive
// requests in the log at once, and expensive reads are kept out of the log.
//
// Any call of a script may change indexed documents, even if no earlier call has, and IndexPace
// learns that only when the call is applied. So while the store has an index, a pipeline's scripts
// go to the log in rounds. The first round is short, and each of the next three is twice as long.
class LogWork {
 public:
  // Must be called when all of the client's logged requests are answered.
  void clear() {
    if (scripts_ > 0) round_ = has_full_round() ? std::min(round_ + 1, kLongestRound) : 0;
    work_ = scripts_ = 0;
  }
  void add(const kv::StateMachine& machine, const kv::Call& call) {
    if (call.has(kv::flag::kMovesValue)) work_ = std::max(work_, kv::kShortReadWorkMax);
    work_ += machine.estimate_work(call);
    if (!machine.index_definitions().empty()) add_scripts(machine, call);
  }

  // Whether further requests must wait until the pending ones are answered.
  bool is_full() const { return work_ > kv::kWorkAtOnce || has_full_round(); }
  // Whether the read may be too expensive for the log. Such a read must wait for the pending
  // requests instead. The estimate includes the pending work, which may create the data to be read.
  // For example, SMEMBERS looks cheap until a pending SUNIONSTORE has created the set.
  bool keeps_out(const kv::StateMachine& machine, const kv::Call& read) const {
    return read.is_valid() && read.row->work.may_be_long() &&
           work_ + machine.estimate_work(read) >= kv::kShortReadWorkMax;
  }

 private:
  static constexpr unsigned kLongestRound = 3;

  void add_scripts(const kv::StateMachine& machine, const kv::Call& call);
  bool has_full_round() const { return scripts_ >= scripts_max_; }

  std::uint64_t work_ = 0;
  std::uint64_t scripts_ = 0;
  std::uint64_t scripts_max_ = UINT64_MAX;  // in this round
  unsigned round_ = 0;
};

}  // namespace holdfast::frontend
