#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "frontend/client_state.hpp"
#include "frontend/local_command.hpp"
#include "frontend/node_services.hpp"
#include "frontend/reply_queue.hpp"
#include "frontend/settings.hpp"
#include "frontend/subscription_changes.hpp"
#include "resp/request_parser.hpp"

namespace holdfast::frontend {

inline constexpr const char* kTooManyClients = "ERR max number of clients reached";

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
// Order: replies are sent in the order of the requests. A pipeline gives the same results as one
// command at a time, because all requests that are pending together use the same path:
//   - A read that follows a pending write also goes through the log. A long one is held instead.
//   - A write that follows pending reads is held until they are answered.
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
  void set_local_address(std::string address) { client_.local_address = std::move(address); }
  // The client got a place that is kept free for operators. They need no data, so the client is
  // refused with kTooManyClients when it wants any.
  void serve_operator_only() { is_for_operator_ = true; }
  // Whether protected mode refuses the client; see Settings::protected_mode.
  bool is_denied() const;
  const ClientState& state() const { return client_; }
  void receive(Instant now, std::string_view bytes);
  // The client sends no more input. Its requests are still answered; then should_close() is true.
  // But a client that waits in a command such as BLPOP is probably gone, so it gets nothing more.
  void end_of_input();
  // Sets the reply to the request that was submitted to LocalReplica with this number.
  void complete(Instant now, replica::Completion&& completion);
  void complete(Instant now, std::uint64_t request, kv::Reply reply) {
    complete(now, {{client_.id, request}, std::move(reply)});
  }
  // Sends a line of MONITOR's output to the client. Returns false if the client did not send
  // MONITOR, or if the connection is closing.
  bool send_monitor_line(std::string_view line);
  // Tells the client to connect to `address` within `seconds`. `number` identifies the message.
  // Returns false if the client did not ask for such messages (CLIENT MAINT_NOTIFICATIONS).
  bool announce_move(const Address& address, std::int64_t seconds, std::int64_t number);
  // Sends a message that no request has asked for, for example {"message", channel, text}. It is a
  // push in RESP3, and an array in RESP2.
  void push(Instant now, kv::Args parts);
  // How the transaction that was answered last has changed the client's subscriptions. Null if it
  // has not, or if the client has sent another command since.
  const SubscriptionChanges* subscription_changes() const { return subscription_changes_.get(); }
  // Tells the client that these keys may have changed; none: that any key may have. The message is
  // meant for the cache of this client, or of one that has chosen it by CLIENT TRACKING REDIRECT.
  void invalidate(Instant now, kv::Args keys, bool is_redirected);
  // Users were created, changed or deleted. Closes the connection if its own user was deleted, or
  // has lost the right to MONITOR or to a channel from which the client gets messages.
  void users_changed(Instant now);
  // The client to which this one's invalidations are redirected has disconnected.
  void redirect_broke(Instant now);
  const TrackingMode& tracking() const { return client_.tracking; }
  // Tries the command for which the client waits again, because its keys have changed. Returns
  // whether the client got a reply during this call.
  bool try_again(Instant now);
  // Ends the client's waiting: its timeout has passed, or CLIENT UNBLOCK was sent. It gets this
  // reply, unless a try is on its way that finds something. Returns false if it does not wait.
  bool end_wait(Instant now, kv::Reply reply);
  // CLIENT PAUSE is over.
  void end_pause(Instant now);
  // The client's login has waited as long as LoginDelays demands.
  void end_login_delay(Instant now);
  // Must be called when the output of take_output() was sent. Continues with the remaining input.
  void resume(Instant now);

  std::string take_output();
  bool has_output() const { return !output_.empty(); }
  bool wants_read() const;
  // Three reasons why wants_read() may stay false for ever: the client does not read its replies,
  // it waits in a command such as BLPOP or for the end of CLIENT PAUSE, or its input is ignored.
  bool is_output_full() const { return output_.size() >= output_bytes_max(); }
  bool waits_for_others() const { return wait_ || hold_ == Hold::kUntilPauseEnds; }
  bool is_closing() const { return client_.closing; }
  // Whether the client waits in a command that has found nothing.
  bool is_blocked() const { return wait_ && !wait_->is_trying; }
  // The owner holds this many bytes of input, which it will pass to receive() later.
  void set_backlog(Instant now, std::size_t bytes);
  // Lets the output grow by so many bytes more, until the next take_output().
  void allow_more_output(Instant now, std::size_t bytes);
  bool should_close() const;
  // The client left more unread than OutputLimit allows. The owner closes the socket at once,
  // without waiting until the last chunk is sent.
  bool overflowed() const { return overflowed_; }

  std::uint64_t id() const { return client_.id; }
  const std::string& address() const { return client_.address; }
  bool is_authenticated() const { return client_.authenticated; }
  // When the connection must be closed if nothing arrives; Instant::max() if never. See
  // Settings::idle_time_max.
  Instant idle_until() const;
  bool matches(const ClientFilter& filter) const { return filter.matches(client_, load()); }
  // The memory that the client takes, in bytes: for what it has sent and not read yet, and for the
  // names that it watches or has subscribed to.
  std::size_t memory() const;
  // CLIENT NO-EVICT: the client is not disconnected because all clients take too much memory.
  bool is_kept() const { return client_.is_kept; }
  // Returns the client's line for CLIENT LIST, without a line break.
  std::string describe(Instant now) const;

 private:
  using LocalKind = LocalCommand::Kind;
  // The event that a parsed command must wait for before it may run.
  enum class Hold : std::uint8_t {
    kNone,
    kUntilReadsAnswered,
    kUntilAllAnswered,
    kUntilPauseEnds,
    kUntilLoginMayBeTried,
  };
  // A request that is not answered before there is something to answer, such as BLPOP. It is always
  // the last one, because no further command is parsed until then.
  struct Wait {
    std::uint64_t request = 0;
    ReplyQueue::Path path = ReplyQueue::Path::kLog;
    const LocalCommand* local = nullptr;  // WAIT or WAITAOF
    std::vector<std::string> words;       // of the command, which is sent again
    Instant since;
    std::uint64_t place = 0;            // among those that wait; see Waiters
    bool is_trying = true;              // the command is on its way
    bool has_tried = true;              // or was on its way before
    std::optional<kv::Reply> end = {};  // the reply if the next try finds nothing
  };

  // A pending transaction that changes the client's subscriptions or its database. That happens
  // only if the transaction is executed, so later commands are held until then.
  struct PendingExec {
    std::uint64_t request = 0;
    std::uint32_t database = 0;
    // SUBSCRIBE and its relatives, and the PINGs after them, by their positions in the transaction.
    std::map<std::size_t, Transaction::Words> deferred = {};
    ReplyQueue::Form form = {};  // of the reply to EXEC
  };

  // Returns the memory that a pending request takes in the replica, in bytes.
  static std::size_t request_bytes(kv::Args args);

  // Appends the replies that are due to the output, and runs commands from the input, until a limit
  // is reached or a command is held.
  void process_input();
  bool may_parse() const;
  std::size_t output_bytes_max() const { return settings_.output_bytes_pause + output_allowance_; }
  bool wants_data(kv::Args args) const;
  bool is_released();
  // Returns false if the command is held.
  bool run_command();
  bool may_use_log();
  bool is_long(const kv::CommandSpec& spec, kv::Args args) const;
  replica::ReplyEncoder long_read_encoder() const;
  void note_work(const kv::CommandSpec& spec, kv::Args args);
  // Returns the pending request's number, zero if the command was refused, or nullopt if it is
  // held.
  std::optional<std::uint64_t> run_data(const kv::CommandSpec& spec, kv::Args args);
  std::optional<kv::Reply> refuse_data(const kv::CommandSpec& spec, kv::Args args) const;
  bool run_local(kv::Args args);
  // Returns the table row of a well-formed command, or the reply to send instead of running it.
  std::expected<const LocalCommand*, kv::Reply> resolve_local(kv::Args args) const;
  // Tells the node if the client asked for a command of Redis that Holdfast does not have.
  void report_missing(std::string_view command) const;
  kv::Reply run_now(const LocalCommand& command, kv::Args args);
  kv::Reply execute_local(const LocalCommand& command, kv::Args args);
  void tell_monitors(kv::Args args);
  void note_outcome(ReplyQueue::Path path, const kv::Reply& reply, const replica::Timings& timings);
  void count(std::string_view name, const kv::Reply& reply, const replica::Timings& timings);
  void count_transaction(kv::Args words, const kv::Reply& reply, Duration took);
  // Tells the slow log and LATENCY how long a request took. They only keep those that took long.
  void note_time(kv::Args args, const TimeSpent& spent);
  void submit(const LocalCommand& command, kv::Args args);
  // connection_transaction.cpp
  bool must_queue(kv::Args args) const;
  void queue(kv::Args args);
  std::optional<kv::Reply> refuse_queued(kv::Args args) const;
  std::optional<kv::Reply> refuse_exec(const Transaction& transaction, kv::Args once) const;
  bool transaction_needs_earlier_replies() const;
  bool run_exec(kv::Args once);
  bool run_watch(kv::Args args);
  kv::Reply finish_watch(const std::vector<Transaction::WatchedKey>& keys, kv::Reply reply);

  // connection_waiting.cpp
  bool begins_to_wait(std::uint64_t request, const kv::CommandSpec& spec, kv::Args args,
                      kv::Args placed);
  bool keeps_waiting(kv::Reply& reply);
  bool needs_more_nodes(const LocalCommand& command, kv::Args args);
  bool run_wait(const LocalCommand& command, kv::Args args);
  void leave_unanswered();
  bool is_paused(kv::Args args) const;
  bool may_write(kv::Args args) const;

  // connection_messages.cpp
  bool run_subscribe(const LocalCommand& command, kv::Args args);
  void finish_subscribe(std::string_view command, const kv::Reply& reply);
  void finish_subscribing_exec(const PendingExec& exec, kv::Reply reply);
  // Executes SUBSCRIBE or one of its relatives, and returns the confirmations. `position` is that
  // in the transaction, if subscription_changes_ is set.
  std::string change_subscriptions(std::string_view command, kv::Args names,
                                   std::size_t position = 0);
  void confirm(std::string_view command, std::optional<std::string_view> name,
               std::string& out) const;
  static std::optional<kv::Reply> refuse_long_pattern(std::string_view command, kv::Args args);
  std::optional<kv::Reply> refuse_subscriber(const kv::CommandSpec& spec) const;
  void send(Instant now, const std::string& message);
  void close_if_slow();
  void close_as_slow(std::size_t unread);
  void note_read_keys(std::uint64_t request, kv::Args args);
  void remember_keys(const kv::KeyNames& keys);
  // Replaces each kv::Reply::Receivers by their number.
  void count_receivers(kv::Reply& reply) const;

  // connection_access.cpp
  // Returns an error reply if the user may not execute the command.
  std::optional<kv::Reply> refuse_access(const kv::CommandSpec& spec, kv::Args args) const;
  enum class Login : std::uint8_t { kSuffices, kIsBeingConfirmed, kRefused };
  Login confirm_login(kv::Args args);
  std::uint64_t read_anything();
  bool must_delay_login(kv::Args args);
  bool must_ask_for_user(kv::Args args);
  bool hears_forbidden(const kv::User& user) const;
  kv::Reply check_again(std::uint64_t request, kv::Reply reply,
                        const replica::Timings& timings) const;
  void report_change(const kv::CommandSpec& spec, kv::Args args) const;

  bool hold(Hold until);
  // Appends the reply to a command that is complete.
  void add_reply(kv::Reply reply);
  // Counts the command as rejected and appends the reply.
  void reject(std::string_view name, kv::Reply reply);
  void fail(const std::string& protocol_error);
  void apply_limits();
  ReplyQueue::Form next_form();
  ConnectionLoad load() const;

  const Settings& settings_;
  NodeServices& services_;
  ClientState client_;
  resp::RequestParser parser_;
  ReplyQueue replies_;
  // The keys of pending WATCHes, by the number of the request.
  std::map<std::uint64_t, std::vector<Transaction::WatchedKey>> watching_;
  // Keys of pending reads that the client wants to have in its own cache; see CLIENT TRACKING.
  std::map<std::uint64_t, kv::KeyNames> caching_;
  std::optional<Wait> wait_;
  std::vector<std::string> subscribing_;  // names of a pending SUBSCRIBE; empty: there is none
  std::optional<PendingExec> pending_exec_;
  std::unique_ptr<SubscriptionChanges> subscription_changes_;
  std::optional<Instant> login_at_;           // when the login that has arrived may be tried
  std::optional<std::uint64_t> users_asked_;  // the read of must_ask_for_user()
  struct Confirmation {
    std::uint64_t request = 0;
    kv::Reply reply = {};
  };
  std::optional<Confirmation> confirmation_;  // the read of confirm_login()
  std::uint64_t rights_changed_at_ = 0;       // requests with lower numbers are checked again
  std::uint64_t work_in_log_ = 0;             // see may_use_log()
  std::string output_;
  std::size_t sending_bytes_ = 0;      // taken by take_output(), but not sent yet
  std::size_t output_allowance_ = 0;   // see allow_more_output()
  std::size_t backlog_bytes_ = 0;      // see set_backlog()
  std::optional<Instant> slow_since_;  // see OutputLimit::bytes_slow
  Hold hold_ = Hold::kNone;
  bool overflowed_ = false;
  bool input_ended_ = false;
  bool is_for_operator_ = false;  // see serve_operator_only()
  Instant now_;
};

}  // namespace holdfast::frontend
