#pragma once

#include <deque>

#include "node/clients/clients.hpp"
#include "node/core/context.hpp"

namespace holdfast::node {

// Hides slot moves from clients. The state machine refuses a request while the request's slot is
// changing owners, and this class holds such requests. Once the owner is settled, each request gets
// MOVED or is submitted again.
//
// A later write must not overtake a refused one:
//   1. After the first refusal, the state machine refuses all of this node's logged requests for
//      that slot (kv::Moves::fences).
//   2. The node writes kv::ResumeSlots to lift this fence. Meanwhile, it queues new writes here.
//   3. When kv::ResumeSlots is applied, all earlier requests have come back refused. The node
//      resubmits them in order, and then submits the queued writes.
class HeldRequests {
 public:
  HeldRequests(Context& node, Clients& clients);

  // Returns true if the write is held here. Otherwise the caller submits it.
  bool take_write(replica::RequestKey key, const kv::Call& call) {
    return !resuming_.empty() && take_while_resuming(key, call);
  }
  bool cancel_write(replica::RequestKey key);  // returns false if the write is not held here
  // Holds the requests refused because of a move, and clears their completions to hide the refusal.
  void take_completions(std::span<replica::Completion> completions);
  void end_turn(Instant now);
  Instant next_deadline() const;

 private:
  struct Held {
    replica::RequestKey key;
    std::string command;  // encoded as in the log
    std::uint16_t slot = 0;
    bool is_for_log = false;
    Instant deadline;
    std::optional<kv::Reply> reply = {};  // if set, the request gets this reply and is not retried
  };

  bool take_while_resuming(replica::RequestKey key, const kv::Call& call);
  void resume();
  // Submits or answers the request. Returns false if the request has to wait longer instead.
  bool release(Instant now, Held& held, std::vector<replica::Completion>& answers);
  const kv::ShardState& state() const { return node_.replica.machine().shards(); }

  Context& node_;
  Clients& clients_;
  OwnWrites::TopicId topic_;
  std::deque<Held> refused_;
  std::deque<Held> queued_;          // newer than all of refused_, and not yet submitted
  SlotSet resuming_;                 // the slots of the kv::ResumeSlots in flight
  std::optional<bool> has_resumed_;  // whether kv::ResumeSlots succeeded, once it has completed
};

}  // namespace holdfast::node
