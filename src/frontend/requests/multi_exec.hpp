#pragma once

#include "frontend/requests/connection_context.hpp"

namespace holdfast::frontend {

// MULTI and EXEC. Commands after MULTI are checked and queued in ClientState::transaction. EXEC
// combines them into a single command, which the replicas execute as a whole.
//
// Local commands, which this node answers without the log, run at one of two times:
// - Most, such as PING, run when EXEC arrives. The combined command contains only their replies.
// - Some run after the combined command: SUBSCRIBE and the like, and reports such as INFO that
//   follow a write in the transaction.

inline bool must_queue(const ConnectionContext& c, const ClientCall& call) {
  return c.client.transaction.is_open() && (call.first == nullptr || !call.first->is_never_queued);
}
Verdict queue(ConnectionContext& c, const ClientCall& call);
// Whether this EXEC, or `ONCE … EXEC`, may be executed as a read.
bool only_reads(const ClientState& client, const ClientCall& exec);
// Runs EXEC or `ONCE … EXEC`. REQUIRES: for Path::kRead, only_reads() is true.
Verdict run_exec(ConnectionContext& c, const ClientCall& call, ReplyQueue::Path path);
// Runs INFO and the other local commands that had to wait for the transaction's writes. Puts their
// results into `replies`.
void run_reports(ConnectionContext& c, const ReplyQueue::Exec& exec, kv::Reply::Array& replies);
// Answers an EXEC that was refused. As in Redis, this ends the transaction.
Verdict abort_exec(ConnectionContext& c, const kv::Reply& refusal);
// Completes a WATCH. Stores the keys' versions, which are in `reply`, in the client's transaction.
// Returns the reply for the client: OK, or the error if the versions could not be read.
kv::Reply finish_watch(ConnectionContext& c, const ReplyQueue::WatchRead& watch, kv::Reply reply);

}  // namespace holdfast::frontend
