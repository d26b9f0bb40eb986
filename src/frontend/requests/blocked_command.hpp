#pragma once

#include <optional>
#include <string>
#include <vector>

#include "frontend/requests/connection_context.hpp"

namespace holdfast::frontend {

// A blocking request: BLPOP and the like (see kv/commands/waiting.hpp), WAIT or WAITAOF. It is
// always the client's last request, because no further command is parsed until it is answered.
//
// Each attempt to execute the command is a "try". A try goes through the log only if it may find
// something. Otherwise it is a "look": a read that confirms that this node's state is current. So a
// wait that times out writes nothing.
//
// An early try (see Waiters) goes through the log although this node's state has nothing yet.
//
// If another shard has the keys, the client still waits at this node. That shard queues the client
// and makes the looks, but removes no element before this node sends a try.
//
// If a function returns a reply, the caller must complete request() with that reply.
class BlockedCommand {
 public:
  explicit BlockedCommand(ConnectionContext& context) : c_(context) {}

  bool exists() const { return wait_.has_value(); }
  bool has_found_nothing() const { return wait_ && !wait_->is_trying; }
  std::uint64_t request() const { return wait_->request; }
  // Estimates the bytes that the command's arguments and its keys in Waiters take.
  std::size_t memory() const { return wait_ ? wait_->bytes : 0; }

  static bool may_wait(const kv::Call& call);
  // Called before a data command is submitted. Returns true if it must not be submitted now.
  bool begin(std::uint64_t request, const kv::Call& call);
  // Runs WAIT or WAITAOF.
  void begin(const LocalCommand& command, kv::Args args);
  // Called with the reply to a try. Returns false if the client gets this reply.
  bool keeps_waiting(replica::Completion& completion);
  std::optional<kv::Reply> try_again();
  // Ends the wait with this reply, unless a pending try finds something. REQUIRES: exists().
  std::optional<kv::Reply> end(kv::Reply reply);
  void client_is_gone();

  // These two take the answers of another shard. note_far_wait() is called before a null reply.
  void note_far_wait(FarWait far);
  std::optional<kv::Reply> wake(WakeUp wake_up);

 private:
  struct Wait {
    std::uint64_t request = 0;
    bool is_in_log = false;
    const LocalCommand* local = nullptr;  // WAIT or WAITAOF
    kv::Call call = {};                   // its views are stale; rebuild them from `words`
    std::vector<std::string> words;       // a copy of the command, for retries
    Instant since;
    std::uint64_t place = 0;            // the position in the queue of Waiters
    std::size_t bytes = 0;              // see memory()
    bool is_trying = true;              // a try is in flight
    bool is_looking = false;            // the try is only a read, outside the log
    bool is_early = false;              // the try is for an element that a pending write adds
    bool has_tried = true;              // at least one try was sent
    bool is_far = false;                // see FarTries
    bool is_rejoining = false;          // the try is only a FarRequest::Kind::kWait
    bool has_moved = false;             // the slot has left this shard during the try
    std::optional<kv::Reply> end = {};  // the reply if the next try finds nothing
  };

  bool follows_slots() const { return c_.far_tries != nullptr && !c_.client.takes_one_shard(); }
  std::optional<kv::Waiting> waiting();
  std::optional<std::string> key_if_futile(const std::optional<kv::Waiting>& how) const;
  bool look(const std::optional<kv::Waiting>& how);
  void forward(FarRequest::Kind kind);
  bool follow_slot(kv::Reply& reply);
  void end_early_try(kv::Reply& reply);
  void join_waiters(kv::Waiting waiting);
  bool needs_more_nodes(const LocalCommand& command, kv::Args args);
  void finish();
  void leave_unanswered();

  ConnectionContext& c_;
  std::optional<Wait> wait_;
};

}  // namespace holdfast::frontend
