#pragma once

#include <cstdint>

#include "frontend/replies/reply_queue.hpp"
#include "frontend/requests/gate_chain.hpp"

namespace holdfast::frontend {

// When a connection adds elements, lets this node's blocked clients (as in BLPOP) take them before
// the connection's next command runs. A blocked client takes an element by retrying its command.
//
// For a push, the arguments show how many elements it adds. So the retries are submitted right
// behind the push, in the same batch.
//
// Other writes, such as scripts and RENAME, are opaque: only their execution shows what they add.
// After an opaque write, a command that could see or remove the elements is held until the retries
// are submitted. Further pushes and scripts are not held, so they can share a commit.
class Producer final : public HoldReason {
 public:
  static constexpr CallKinds kGuards = calls::kData | calls::kExec;

  Producer(const Waiters& waiters, ConnectedClients& clients, const Transaction& transaction,
           const ReplyQueue& replies, const Instant& now)
      : waiters_(waiters),
        clients_(clients),
        transaction_(transaction),
        replies_(replies),
        now_(now) {}

  [[gnu::always_inline]] Verdict admit(const ClientCall& call) {
    call_has_takers_ = waiters_.has_takers();
    if (!call_has_takers_) return Verdict::pass();
    if (!let_waiters_go_first(call)) return Verdict::hold(*this);
    call_is_opaque_ = may_add_unseen(call);
    return Verdict::pass();
  }
  void note_outcome(const ClientCall& /*call*/, Verdict outcome) {
    if (call_has_takers_ && outcome.is_done()) note_submitted(call_is_opaque_);
  }
  bool is_released() const override { return !has_opaque_write(); }

  // Whether a read must go through the log. That is so after an opaque write, while blocked clients
  // are retrying: a read outside the log could see an element that they should have taken first.
  bool follows_tries() const { return opaque_ == Opaque::kApplied && waiters_.has_due_tries(); }
  // REQUIRES: `waiters_` already knows which keys were changed by the writes that have completed.
  void end_turn() {
    if (has_opaque_write() && !has_writes()) opaque_ = Opaque::kApplied;
  }

 private:
  enum class Opaque : std::uint8_t { kNone, kUnderWay, kApplied };

  bool has_opaque_write() const { return opaque_ == Opaque::kUnderWay; }
  bool has_writes() const { return replies_.waiting(ReplyQueue::Path::kLog) > 0; }
  bool let_waiters_go_first(const ClientCall& call);
  bool may_add_unseen(const ClientCall& call) const;
  void note_submitted(bool is_opaque);

  const Waiters& waiters_;
  ConnectedClients& clients_;
  const Transaction& transaction_;
  const ReplyQueue& replies_;
  const Instant& now_;
  Opaque opaque_ = Opaque::kNone;
  // admit() sets these two for note_outcome().
  bool call_has_takers_ = false;
  bool call_is_opaque_ = false;
};

}  // namespace holdfast::frontend
