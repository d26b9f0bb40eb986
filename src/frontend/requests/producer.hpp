#pragma once

#include <cstdint>

#include "frontend/requests/connection_context.hpp"

namespace holdfast::frontend {

// Lets the clients that wait at this node take what a connection has added, before the next command
// of that connection is executed.
//
// The words of a push tell how many clients it serves, so their tries follow it in the same batch.
// Other writes, such as scripts and RENAME, are opaque: only their execution shows what they add.
// After one of them, a command that could see or remove the elements is held until the tries are
// submitted. Further pushes and scripts are not held, so a pipeline of them shares its commits.
class Producer {
 public:
  explicit Producer(ConnectionContext& context) : c_(context) {}

  // Calls submit(), which runs a command on data or EXEC, unless the command must be held.
  template <class Submit>
  Hold run(const ClientCall& call, const Submit& submit) {
    if (!c_.services.shared.waiters.has_takers()) return submit();
    if (!let_waiters_go_first(call)) return Hold::kUntilWaitersTry;
    const bool is_opaque = may_add_unseen(call);
    const Hold hold = submit();
    if (hold == Hold::kNone) note_submitted(is_opaque);
    return hold;
  }
  bool has_opaque_write() const { return opaque_ == Opaque::kUnderWay; }
  // Whether a read must go through the log, because it would overtake the tries otherwise.
  bool follows_tries() const {
    return opaque_ == Opaque::kApplied && c_.services.shared.waiters.has_due_tries();
  }
  // REQUIRES: the waiting clients have seen the changes of all writes that were answered.
  void end_turn() {
    if (has_opaque_write() && !has_writes()) opaque_ = Opaque::kApplied;
  }

 private:
  enum class Opaque : std::uint8_t { kNone, kUnderWay, kApplied };

  bool has_writes() const { return c_.out.replies.waiting(ReplyQueue::Path::kLog) > 0; }
  bool let_waiters_go_first(const ClientCall& call);
  bool may_add_unseen(const ClientCall& call) const;
  void note_submitted(bool is_opaque);

  ConnectionContext& c_;
  Opaque opaque_ = Opaque::kNone;
};

}  // namespace holdfast::frontend
