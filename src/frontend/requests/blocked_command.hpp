#pragma once

#include <optional>
#include <string>
#include <vector>

#include "frontend/requests/connection_context.hpp"

namespace holdfast::frontend {

// A blocking request: BLPOP and the like (see kv/commands/waiting.hpp), WAIT or WAITAOF. It is
// always the client's last request, because no further command is parsed until it is answered.
//
// Each attempt to execute the command is a "try". A try of a write such as BLPOP has three forms:
// - If it may find an element, it goes through the log.
// - If this node's state shows no element, the try is a "look": a read that confirms that the state
//   is current. So waiting on an idle key writes nothing to the log.
// - If a pending write is expected to add an element, an "early try" goes through the log without
//   waiting for that write to be applied; see Waiters.
//
// If another shard owns the keys, the client still waits at this node. The owner queues the client
// and makes the looks. It removes an element only when this node sends a try.
//
// If a function returns a reply, the caller must complete request() with that reply.
class BlockedCommand {
 public:
  explicit BlockedCommand(ConnectionContext& context) : c_(context) {}

  bool exists() const { return wait_.has_value(); }
  bool has_found_nothing() const { return wait_ && !wait_->is_trying; }
  // Whether the command is a pop outside a session, and end() has not been called.
  bool is_open_pop() const {
    return wait_ && wait_->local == nullptr && wait_->call.row->is_pop && !wait_->call.once &&
           !wait_->end;
  }
  std::uint64_t request() const { return wait_->request; }
  // Estimates the memory that the wait takes, in bytes, from the command's keys.
  std::size_t memory() const { return wait_ ? wait_->bytes : 0; }

  static bool may_wait(const kv::Call& call);
  // Called before a data command is submitted, and starts a wait if the command may block. Returns
  // true if this class has taken the command over, so that the caller must not submit it.
  bool begin(std::uint64_t request, const kv::Call& call);
  // Runs WAIT or WAITAOF.
  void begin(const LocalCommand& command, kv::Args args);
  // Called with the reply to a try. Returns true if the client stays blocked, and false if the
  // caller must send the reply to the client.
  bool keeps_waiting(replica::Completion& completion);
  std::optional<kv::Reply> try_again();
  // Ends the wait with this reply, unless a pending try finds something. REQUIRES: exists().
  std::optional<kv::Reply> end(kv::Reply reply);
  void client_is_gone();

  // Called when the shard that owns the keys has queued the client. The try's null reply follows.
  void note_far_wait(FarWait far);
  // Called when that shard wakes the client, for example because an element has arrived.
  std::optional<kv::Reply> wake(WakeUp wake_up);

 private:
  struct Wait {
    std::uint64_t request = 0;
    bool is_in_log = false;
    const LocalCommand* local = nullptr;  // WAIT or WAITAOF
    kv::Call call = {};                   // its string views dangle; rebuild them from `words`
    std::vector<std::string> words;       // a copy of the command, for retries
    Instant since;
    std::uint64_t place = 0;  // the client's position in the queue of Waiters
    std::size_t bytes = 0;
    bool is_trying = true;    // a try is in flight
    bool is_looking = false;  // the try is only a read, outside the log
    bool is_early = false;    // the try was sent before the expected element was added
    // False if the client has joined the queue without checking the keys. The command is then tried
    // once before it times out.
    bool has_tried = true;
    bool is_far = false;        // another shard owns the keys
    bool is_rejoining = false;  // the try only puts the client back in that shard's queue
    bool has_moved = false;     // the slot has left this shard during the try
    // The reply for the client if the last try finds nothing. Set by end(), as at a timeout.
    std::optional<kv::Reply> end = {};
  };

  bool follows_slots() const { return c_.far_tries != nullptr && !c_.client.takes_one_shard(); }
  std::optional<kv::Waiting> waiting();
  std::optional<std::string> key_if_futile(const std::optional<kv::Waiting>& how) const;
  bool look(const std::optional<kv::Waiting>& how);
  void submit_try(kv::Call call);
  void forward(FarRequest::Kind kind);
  bool is_overdue();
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
