#pragma once

#include <functional>
#include <list>

#include "node/shards/shard_calls.hpp"

namespace holdfast::node {

// Passes a new session on to the other shards that are up, before its client learns the id.
//
// A slot move copies the existing sessions to the slot's new owner, but can miss a session that is
// opened during the handover. So an attempt succeeds only if all shards agree on the slot map, and
// none is handing slots over.
//
// After a failed attempt, the session is replaced by one with a new id. Sending the same id again
// would be unsafe: a late duplicate could reopen the session at some shard, and the reopened
// session would lack the replies that were saved before.
class SessionSharing {
 public:
  using Done = std::function<void(kv::Reply)>;

  SessionSharing(Context& node, const ShardLinks& links, ShardCalls& calls);

  std::uint64_t own_slots() const { return state().slots.digest_of(state().own); }
  // Starts sending session `id` to the other shards. `slots` is what own_slots() returned before
  // the session was opened here. A later end_turn() calls `done` with the reply for the client.
  void share(std::int64_t id, std::uint64_t slots, Done done);
  void end_turn(Instant now);
  Instant next_deadline() const;

 private:
  struct Opening {
    kv::Reply reply;  // the session id of the current attempt, or an error
    Done done;
    Instant last_try_at;
    Duration pause = std::chrono::milliseconds(5);
    Instant next_try_at = {};
    std::size_t calls = 0;  // the number of unanswered calls
    bool has_met_move = false;
  };

  void pass_on(Opening& opening, std::uint64_t slots);
  void replace(Opening& opening);
  const kv::ShardState& state() const { return node_.replica.machine().shards(); }

  Context& node_;
  const ShardLinks& links_;
  ShardCalls& calls_;
  OwnWrites::TopicId topic_;
  std::list<Opening> openings_;  // each stays until its calls are answered
};

}  // namespace holdfast::node
