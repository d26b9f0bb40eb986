#pragma once

#include <cstddef>
#include <cstdint>

#include "replica/reads/read_queue.hpp"
#include "replica/writes/proposer.hpp"
#include "replica/writes/write_queue.hpp"

namespace holdfast::replica {

// Describes the requests and entries that wait in a replica. It is cheap enough for each turn.
class Backlog {
 public:
  // The arguments must outlive this object.
  Backlog(const raft::Core& core, const kv::StateMachine& machine, const WriteQueue& writes,
          const ReadQueue& reads, const Proposer& proposer, const ColdWindow& cold_window)
      : core_(core),
        machine_(machine),
        writes_(writes),
        reads_(reads),
        proposer_(proposer),
        cold_window_(cold_window) {}

  // Whether there are committed entries to apply, which may take a while.
  bool has_entries() const { return core_.commit_index() > machine_.applied_index(); }
  std::size_t request_bytes() const { return writes_.bytes() + reads_.bytes(); }
  // True if this node may wait for its disk without making anybody else wait: a follower without
  // requests, or a leader whose disk writes the only request there is.
  bool is_free() const {
    const std::size_t requests = writes_.size() + reads_.size();
    return core_.is_leader() ? requests <= 1 && !proposer_.is_awaited() : requests == 0;
  }
  // Whether writes wait here to be forwarded or proposed.
  bool has_unsent_writes() const { return proposer_.waiting_bytes() > 0; }
  // Whether a write that got UNKNOWN, or one of an earlier process, may still be executed.
  bool has_writes_in_doubt() const { return writes_.awaits_epoch(); }
  const ColdWindow& cold_window() const { return cold_window_; }

 private:
  const raft::Core& core_;
  const kv::StateMachine& machine_;
  const WriteQueue& writes_;
  const ReadQueue& reads_;
  const Proposer& proposer_;
  const ColdWindow& cold_window_;
};

}  // namespace holdfast::replica
