#pragma once

#include <deque>

#include "node/clients/clients.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// Keeps the requests that the state machine has refused because their slot is changing its shard,
// so that no client sees that refusal. When the slot has settled, each gets MOVED or is submitted
// again.
//
// Writes must keep their order. After the first refusal, the log refuses all of this node's
// requests for that slot (kv::Moves::fences), until kv::ResumeSlots. When that is applied, they
// have all come back. New ones wait behind them while it is under way.
class HeldRequests {
 public:
  HeldRequests(Context& node, Clients& clients);

  // Returns true if it keeps the write. Otherwise the caller submits it.
  bool take_write(replica::RequestKey key, const kv::Call& call) {
    return !resuming_.empty() && take_while_resuming(key, call);
  }
  bool cancel_write(replica::RequestKey key);  // returns false if it is not here
  // Takes the refusals, and leaves their completions without a client.
  void take_completions(std::span<replica::Completion> completions);
  void end_turn(Instant now);
  Instant next_deadline() const;

 private:
  struct Held {
    replica::RequestKey key;
    std::string command;  // as in the log
    std::uint16_t slot = 0;
    bool is_for_log = false;
    Instant deadline;
    std::optional<kv::Reply> reply = {};  // it is answered instead of submitted
  };

  bool take_while_resuming(replica::RequestKey key, const kv::Call& call);
  void resume();
  // Submits or answers the request, and returns true, unless it has to wait longer.
  bool release(Instant now, Held& held, std::vector<replica::Completion>& answers);
  const kv::ShardState& state() const { return node_.replica.machine().shards(); }

  Context& node_;
  Clients& clients_;
  OwnWrites::TopicId topic_;
  std::deque<Held> refused_;
  std::deque<Held> queued_;          // are newer than all of refused_, and were never submitted
  SlotSet resuming_;                 // the slots of the ResumeSlots that is under way
  std::optional<bool> has_resumed_;  // its outcome
};

}  // namespace holdfast::node
