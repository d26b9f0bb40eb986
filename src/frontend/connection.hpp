#pragma once

#include <concepts>
#include <cstdint>
#include <list>
#include <string>
#include <string_view>

#include "frontend/connection_gates.hpp"
#include "frontend/requests/blocked_command.hpp"
#include "frontend/requests/data_requests.hpp"
#include "frontend/requests/departure.hpp"
#include "frontend/requests/messenger.hpp"

namespace holdfast::frontend {

// The memory that a client takes, in bytes.
struct ConnectionMemory {
  // The total covers the input, the output, and the names that the client watches or subscribes to.
  std::size_t total = 0;
  // This part of `total` is output that the client has not read yet.
  std::size_t unread = 0;
  // This part of `unread` is shared with other clients; see Push::Share.
  std::size_t common = 0;
  // This part of `total` belongs to a request or transaction whose end has not arrived.
  std::size_t upload = 0;
  // Spare memory is kept for the client's next input, and is not part of `total`.
  std::size_t spare = 0;
};

// The protocol logic of one client connection. It parses the client's bytes, submits requests to
// NodeServices, and produces the bytes of the replies. It does no I/O and has no clock and no
// thread.
//
// REQUIRES: all calls come from the node's thread. `settings` and `services` outlive the
// connection.
//
// The owner passes input to receive() while wants_read() is true. It sends the output of
// take_output() one chunk at a time, and calls resume() after each. When should_close() is true and
// the last chunk was sent, it closes the socket.
//
// Order: replies are sent in the order of the requests, and a pipeline gives the same results as
// one command at a time; see DataRequests and LocalCommand::AtOnce. A connection outlives its
// socket while it has_abandoned_writes(); see CloseOrder.
//
// Waiting: each command passes the gates of make_gates(), any of which may hold it.
//
// Memory: Settings limits the pending requests, their bytes and the replies. At a limit, parsing
// stops and wants_read() is false. A connection may also hold the unparsed input of one receive().
class Connection {
 public:
  Connection(std::uint64_t id, std::string address, const Settings& settings,
             NodeServices& services, Instant now);
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // The client has proved by its certificate that it is this user. If there is no such user, or if
  // the user is off, the certificate has no effect.
  void log_in(std::string_view user);
  void set_local_address(std::string address) { c_.client.local_address = std::move(address); }
  void show_true_role() { c_.client.sees_true_role = true; }
  void serve_at_shard_port() { c_.client.is_at_shard_port = c_.client.cluster_aware = true; }
  // The client got a place that is kept free for operators. They need no data, so the client is
  // refused with resp::ErrorCode::kTooManyClients when it wants any.
  void serve_operator_only() { gates_.get<OperatorGate>().reserve(); }
  // Whether protected mode refuses the client; see Settings::protected_mode.
  bool is_denied() const;
  const ClientState& state() const { return c_.client; }
  ConnectionLoad load() const { return c_.load(); }
  void receive(Instant now, std::string_view bytes);
  // The client sends no more input. Its requests are still answered; then should_close() is true.
  // But a client that waits in a command such as BLPOP is probably gone, so it gets nothing more.
  void end_of_input();
  // The client has closed its side. The owner still holds this input, and may pass it on later.
  void note_close(const std::list<std::string>& backlog);
  // The client has closed its side, although some of its input may not have been read yet. Its
  // writes are withdrawn if the node has had an outage while the client was waiting for them.
  void note_hang_up(std::optional<Instant> now = {});
  // An outage of the node begins; see AbandonedWrites::note_outage().
  void note_outage(Instant now);
  // The client itself has ended its input, so it may be gone; see Departure.
  void suspect_departure() { departure_.note_close(); }
  // The client's search has to wait for a thread.
  void note_delayed_search(Instant /*now*/) { departure_.note_delay(); }
  // The socket is gone. The input is still executed, except for searches. All output is dropped.
  void disconnect();
  // Ignores the input that has not begun to execute.
  void drop_input();
  // Must be called when no further reply will be passed to complete(); see Auditor::give_up().
  void give_up_requests() { c_.auditor.give_up(); }
  // Whether the client has closed, and a write of it has not ended yet.
  bool has_abandoned_writes() const {
    return order_.has_abandoned_writes() || c_.pops.awaits_result();
  }
  // Whether a request of another client waits for a write in this closed connection's input.
  bool is_input_awaited() const { return order_.is_input_awaited(); }
  // Sets the reply to the request that was submitted to LocalReplica with this number.
  void complete(Instant now, replica::Completion&& completion);
  void complete(Instant now, std::uint64_t request, kv::Reply reply) {
    complete(now, {{c_.client.id, request}, std::move(reply)});
  }
  // Calls report(ShardEvents&) for an event of the Router, and goes on with what that has changed.
  void tell_executor(Instant now, const auto& report) {
    c_.now = now;
    follow_shards();
    if (shard_events_ != nullptr) report(*shard_events_);
    take_replies();
  }
  Messenger& messenger() { return messenger_; }
  // Users were created, changed or deleted. Closes the connection if its own user was deleted, or
  // has lost the right to MONITOR or to a channel from which the client gets messages.
  void users_changed(Instant now);
  // Tries the command for which the client waits again, because its keys have changed. Returns
  // whether the client got a reply during this call.
  bool try_again(Instant now);
  // Ends the client's waiting: its timeout has passed, or CLIENT UNBLOCK was sent. It gets this
  // reply, unless a try is on its way that finds something. Returns false if it does not wait.
  bool end_wait(Instant now, kv::Reply reply);
  // Reports that the event for which this gate waits may have happened. A command that is held for
  // another reason is left alone, so that unrelated events don't change the order of the clients.
  template <std::derived_from<HoldReason> Gate>
  void wake(Instant now) {
    c_.now = now;
    if (c_.hold == &gates_.get<Gate>()) process_input();
  }
  // Must be called when the output of take_output() was sent. Continues with the remaining input.
  void resume(Instant now);
  // Must be called before take_output() in each turn that has had an event for this connection.
  void end_turn(Instant now);

  SplicedText take_output();
  bool has_output() const {
    return c_.out.untaken() > 0 && !c_.out.is_holding && !is_output_early();
  }
  // A client that has sent a whole transaction at once waits for the reply to EXEC. The replies
  // before it can go with that one, which saves a system call on each side.
  bool is_output_early() const {
    return c_.out.before_exec == c_.out.bytes.size() && c_.out.before_exec > 0 &&
           !c_.out.replies.empty();
  }
  // Whether it has received requests that it has not begun to execute.
  bool has_input() const { return c_.parser.unread_bytes() > 0 || c_.is_held(); }
  bool wants_read() const;
  // Besides ClientState::closing, wants_read() may stay false for ever for two reasons: the client
  // does not read its replies, or it waits in a command such as BLPOP or during CLIENT PAUSE.
  bool is_output_full() const { return c_.out.bytes.size() >= c_.output_bytes_max(); }
  bool waits_for_others() const { return c_.waits_for_others(); }
  // Whether the client waits in a command that has found nothing.
  bool is_blocked() const {
    return blocked_.exists() ? blocked_.has_found_nothing() : c_.is_blocked;
  }
  // The owner holds this many bytes of input, which it will pass to receive() later.
  void set_backlog(Instant now, std::size_t bytes);
  // Lets the output grow by so many bytes more, until the next take_output().
  void allow_more_output(Instant now, std::size_t bytes);
  bool should_close() const;
  // The client left more unread than OutputLimit allows. The owner closes the socket at once,
  // without waiting until the last chunk is sent.
  bool overflowed() const { return c_.out.overflowed; }

  std::uint64_t id() const { return c_.client.id; }
  // When the connection must be closed if nothing arrives; Instant::max() if never. See
  // Settings::idle_time_max.
  Instant idle_until() const;
  // Whether a node that is cut off should close this connection, so that the client goes elsewhere.
  // `has_failed`: a request of the client has just failed.
  bool should_leave(Instant now, bool has_failed) const;
  // Must be called in each turn while the node is cut off. Returns true if the client waits in a
  // pop that the caller must end.
  bool give_up_pops(Instant now);
  // Whether the client has no request under way, no open transaction and no WATCH.
  bool is_at_rest() const;
  ConnectionMemory memory() const;
  // Equals memory().unread, and is cheap enough to call after each reply.
  std::size_t unread_bytes() const { return c_.out.unread(); }
  // Frees spare memory, and returns the new value of memory().spare.
  std::size_t release_spare();
  // Frees the output, drops the input, and makes overflowed() true.
  void drop_output();

 private:
  // Appends the replies that are due to the output, and runs commands from the input, until a limit
  // is reached or a command is held.
  void process_input();
  bool run_next_command();
  void audit_parsed_call();
  void note_progress();
  void maybe_withdraw_writes();
  void follow_shards();
  bool may_parse() const;
  Verdict run_command(ClientCall& call);
  Verdict run_local(const ClientCall& call);
  Verdict run_transaction(const ClientCall& call);
  void take_replies();
  bool keeps_waiting(replica::Completion& completion) {
    return blocked_.exists() && blocked_.request() == completion.key.request &&
           blocked_.keeps_waiting(completion);
  }
  void answer(replica::Completion& completion);
  // Gives the reply to a request its place, after it was counted.
  void deliver(replica::Completion& completion, ReplyQueue::Purpose& purpose);
  void close_if_slow();

  ConnectionContext c_;
  LoginGuard login_{c_};
  BlockedCommand blocked_{c_};
  Producer producer_{c_.services.shared.waiters, c_.services.clients, c_.client.transaction,
                     c_.out.replies, c_.now};
  DataRequests data_{c_, blocked_, producer_};
  CloseOrder order_ =
      CloseOrder(c_.services.shared.abandoned_writes, c_.settings, c_.services.machine,
                 c_.services.replica, c_.client, c_.out.replies, c_.earlier, Refusals(c_), c_.now);
  Subscriber subscriber_{c_};
  Messenger messenger_{c_, subscriber_, [this] { drop_output(); }};
  Departure departure_{c_};
  IndexSteps index_steps_{c_};
  IndexRequests indexes_{c_, index_steps_};
  ConnectionGates gates_ = make_gates({c_, subscriber_, login_, indexes_, order_, producer_});
  ShardEvents* shard_events_ = nullptr;  // is set once the store has had several shards
  bool input_ended_ = false;
  bool is_connected_ = true;
};

}  // namespace holdfast::frontend
