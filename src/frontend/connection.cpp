#include "frontend/connection.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "config/outage_time.hpp"
#include "frontend/core/login.hpp"
#include "frontend/core/text.hpp"
#include "frontend/replies/reply_writer.hpp"
#include "frontend/requests/data_checks.hpp"
#include "frontend/requests/multi_exec.hpp"
#include "frontend/requests/reporting.hpp"
#include "frontend/requests/shard_checks.hpp"
#include "frontend/shards/sharded_executor.hpp"
#include "kv/request/transaction.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {
namespace {

using Event = resp::RequestParser::Event;
using LocalKind = LocalCommand::Kind;
using Path = ReplyQueue::Path;

// A node that is cut off gives up a client that has sent nothing for this long.
constexpr Duration kIdleTime = std::chrono::seconds(2);

// A node executes its clients' writes in order. So once a write was executed, each earlier one was
// executed as well, or never will be.
void note_outcome(ClientState& client, Path path, const kv::Reply& reply,
                  const replica::Timings& timings) {
  if (reply.is_error(resp::ErrorCode::kUnknownOutcome)) {
    client.has_unknown_write = true;
  } else if (path == Path::kLog && (timings.committed > Instant() || timings.was_relayed)) {
    client.has_unknown_write = false;
  }
}

// The call that was answered. It has views of `words` and of the other arguments. It has no row if
// the request was not a command on data or a subscription.
kv::Call call_of(const replica::Completion& completion, const ReplyQueue::Purpose& purpose,
                 std::vector<std::string_view>& words) {
  if (const auto* subscribe = std::get_if<ReplyQueue::Subscribe>(&purpose.kind)) {
    words = views(subscribe->words);
    return {.words = words, .row = &subscribe->command->spec, .args = words};
  }
  words = kv::decoded_command(completion.timings.command.view());
  return words.empty() ? kv::Call() : kv::parse_logged_call(words);
}

// Returns the client's words if the node has submitted another command for them, or else null.
const Transaction::Words* replaced_words(const ReplyQueue::Purpose& purpose) {
  if (const auto* subscribe = std::get_if<ReplyQueue::Subscribe>(&purpose.kind))
    return &subscribe->words;
  const auto* submitted = std::get_if<ReplyQueue::Submitted>(&purpose.kind);
  return submitted != nullptr ? &submitted->words : nullptr;
}

void count_answer(ConnectionContext& c, const replica::Completion& completion,
                  const ReplyQueue::Purpose& purpose) {
  const kv::Command& row = c.out.replies.row_of(completion.key.request);
  const Transaction::Words* replaced = replaced_words(purpose);
  if (replaced == nullptr) return count_request(c, row, completion.reply, completion.timings);
  const auto words = views(*replaced);
  const kv::Call sent{.words = words, .row = &row, .args = words};
  count_request(c, row, completion.reply, completion.timings, &sent);
}

}  // namespace

Connection::Connection(std::uint64_t id, std::string address, const Settings& settings,
                       NodeServices& services, Instant now)
    : c_{settings, services, now} {
  c_.executor = std::make_unique<Executor>(c_);
  c_.client.id = id;
  c_.client.address = std::move(address);
  c_.client.connected_at = c_.client.last_received_at = now;
  log_in_at_first(c_.client, settings, services);
  c_.apply_limits();
  ++services.shared.statistics.clients;
}

Connection::~Connection() {
  if (is_connected_) --c_.services.shared.statistics.clients;
  c_.services.shared.statistics.monitors.erase(c_.client.id);
  c_.services.shared.waiters.remove(c_.client.id);
  c_.services.shared.subscriptions.remove_client(c_.client.id);
  c_.services.shared.tracking.stop(c_.client.id, c_.client.tracking);
  if (c_.services.shared.pause) c_.services.shared.pause->clients.erase(c_.client.id);
}

void Connection::log_in(std::string_view user) {
  c_.client.certificate_user = user;
  log_in_at_first(c_.client, c_.settings, c_.services);
  audit_certificate(c_.client, c_.settings, c_.services);
  c_.apply_limits();
}

bool Connection::is_denied() const {
  return !c_.client.authenticated && is_kept_out(c_.client, c_.settings, c_.services);
}

Instant Connection::idle_until() const {
  const bool waits = !c_.out.replies.empty() || c_.client.is_monitor ||
                     c_.services.shared.subscriptions.has_client(c_.client.id);
  const Duration limit =
      c_.client.authenticated ? c_.settings.idle_time_max : c_.settings.login_time_max;
  return waits || limit == Duration() ? Instant::max() : c_.client.last_received_at + limit;
}

// A pending request may still succeed, so it keeps its connection. Operators need theirs, and a
// client that accepts old data has chosen this node on purpose. A client that pipelines may have
// further requests on their way, whose outcome it would not learn.
bool Connection::should_leave(Instant now, bool has_failed) const {
  const ClientState& client = c_.client;
  if (client.tracking.is_on || c_.services.shared.subscriptions.has_client(client.id)) {
    return has_failed || now - client.connected_at >= kIdleTime;
  }
  if (client.is_operator || client.is_monitor || client.is_kept) return false;
  const bool is_idle =
      c_.out.replies.empty() && !c_.is_held() && now - client.last_received_at >= kIdleTime;
  return (has_failed && !c_.has_pipelined) || (is_idle && client.max_stale == Duration());
}

// The client may have dropped the connection during the partition, so that its close never arrives.
// An element that was sent to it afterwards would be lost.
bool Connection::give_up_pops(Instant now) {
  if (now - c_.client.last_received_at < kIdleTime) return false;
  c_.pops.give_up_client();
  return blocked_.is_open_pop();
}

bool Connection::is_at_rest() const {
  const Transaction& transaction = c_.client.transaction;
  return c_.out.replies.empty() && !c_.is_held() && c_.parser.buffered_bytes() == 0 &&
         c_.backlog_bytes == 0 && !transaction.is_open() && transaction.watches().empty();
}

void Connection::receive(Instant now, std::string_view bytes) {
  c_.services.shared.statistics.received(now, bytes.size());
  c_.client.totals.bytes_in += bytes.size();
  c_.now = c_.client.last_received_at = now;
  if (c_.client.closing) return;
  if (c_.out.replies.empty() && !c_.is_held()) note_progress();
  follow_shards();
  login_.input_arrived();
  if (!c_.is_held()) order_.restart_timeout();
  c_.parser.feed(bytes);
  process_input();
}

void Connection::complete(Instant now, replica::Completion&& completion) {
  c_.now = now;
  follow_shards();  // the store may have got its second shard since the request began
  if (keeps_waiting(completion)) return;
  if (c_.executor->take_back(completion)) return take_replies();
  answer(completion);
}

void Connection::follow_shards() {
  Router* router = c_.services.router;
  if (shard_events_ != nullptr || router == nullptr || !c_.services.machine.shards().has_several())
    return;
  auto sharded = std::make_unique<ShardedExecutor>(c_, blocked_);
  c_.far_tries = sharded.get();
  shard_events_ = sharded.get();
  CHECK(c_.hold != c_.executor.get());  // only a ShardedExecutor holds commands
  c_.executor = std::move(sharded);
  if (c_.client.tracking.broadcasts) router->tracking_changed();
}

void Connection::take_replies() {
  bool has_answered = false;
  while (auto completion = c_.executor->next_reply()) {
    has_answered = !keeps_waiting(*completion);
    if (has_answered) answer(*completion);
  }
  if (c_.client.closing) end_of_input();
  if (!has_answered) process_input();
}

void Connection::answer(replica::Completion& completion) {
  const std::uint64_t request = completion.key.request;
  kv::Reply& reply = completion.reply;
  ReplyQueue& replies = c_.out.replies;
  note_progress();
  if (!c_.pops.admits(request, reply)) {
    reply = kv::Reply::error(resp::ErrorCode::kClusterDown,
                             {"a node has stalled or lost its leader; the pop is undone"});
  }
  order_.note_answer(completion);
  departure_.note_answer();
  c_.auditor.note_answer(request, reply);
  if (reply.is_error()) complete_refusal(c_, reply, replies.row_of(request).has(kv::flag::kSplits));
  const auto special = replies.take_purpose(request);
  ReplyQueue::Purpose plain;
  ReplyQueue::Purpose& purpose = special ? *special : plain;
  if (const auto* read = std::get_if<ReplyQueue::LoginRead>(&purpose.kind)) {
    login_.read_answered(*read, reply);
    replies.complete(request, kv::Reply::null());  // is not sent
    return process_input();
  }
  if (std::holds_alternative<ReplyQueue::IndexStep>(purpose.kind)) {
    index_steps_.answered(completion);
    replies.complete(request, kv::Reply::null());
    return process_input();
  }
  if (const auto* watch = std::get_if<ReplyQueue::WatchRead>(&purpose.kind)) {
    reply = finish_watch(c_, *watch, std::move(reply));
  }
  if (login_.have_rights_changed_since(request)) {
    std::vector<std::string_view> words;
    if (auto refusal = login_.check_again(request, call_of(completion, purpose, words))) {
      reply = std::move(*refusal);
    }
  }
  count_answer(c_, completion, purpose);
  note_outcome(c_.client, replies.path_of(request), reply, completion.timings);
  deliver(completion, purpose);
  if (purpose.cached_keys) {
    subscriber_.remember_keys(*purpose.cached_keys);
    subscriber_.remember_keys(completion.keys_read);
  }
  // The transaction's own messages come next. Later commands must not overtake them, so those wait
  // for resume().
  subscriber_.changes() != nullptr ? c_.write_replies() : process_input();
}

void Connection::deliver(replica::Completion& completion, ReplyQueue::Purpose& purpose) {
  auto& [key, reply, timings, keys_read, encoded, unfinished] = completion;
  ReplyQueue& replies = c_.out.replies;
  const auto* subscribe = std::get_if<ReplyQueue::Subscribe>(&purpose.kind);
  const auto* exec = std::get_if<ReplyQueue::Exec>(&purpose.kind);
  if (subscribe != nullptr || exec != nullptr) c_.earlier.changes_context = false;
  if (auto* items = exec != nullptr ? std::get_if<kv::Reply::Array>(&reply.value) : nullptr) {
    c_.client.database = exec->database;
    run_reports(c_, *exec, *items);
  }
  if (c_.client.wants_resp2_shapes()) choose_resp2_shapes(reply);
  if (subscribe != nullptr) {
    replies.complete(key.request, kv::Reply::null());  // is not sent
    subscriber_.finish(*subscribe, reply);
  } else if (exec != nullptr && !exec->deferred.empty()) {
    replies.complete(key.request, kv::Reply::null());
    subscriber_.finish(*exec, std::move(reply));
    // The user may have lost the right to a channel while the transaction was on its way.
    if (login_.have_rights_changed_since(key.request)) users_changed(c_.now);
  } else if (encoded && !reply.is_error()) {
    replies.complete(key.request, std::move(encoded));
  } else {
    if (replies.path_of(key.request) == Path::kLog) subscriber_.count_receivers(reply);
    replies.complete(key.request, std::move(reply));
  }
}

void Connection::users_changed(Instant now) {
  c_.now = now;
  if (login_.users_changed()) return;
  drop_input();  // ends its waiting, too
}

void Connection::end_of_input() {
  input_ended_ = true;
  blocked_.client_is_gone();
  order_.forget_dropped();
  if (c_.client.closing) order_.end_input();
}

void Connection::note_close(const std::list<std::string>& backlog) {
  if (!c_.services.is_sentinel()) order_.note_close({c_.is_held(), c_.parser, backlog});
}

void Connection::note_progress() {
  if (!c_.client.has_hung_up) c_.client.waits_since = c_.now;
}

void Connection::note_hang_up(std::optional<Instant> now) {
  ClientState& client = c_.client;
  if (client.has_hung_up) return;
  c_.now = now.value_or(c_.now);
  if (c_.out.replies.empty() && !has_input() && c_.backlog_bytes == 0) note_progress();
  client.has_hung_up = true;
  // Another thread ends the handshakes, so a client may have sent its first requests, and have
  // given up, some time before the node got its connection.
  const Duration hand_over = config::outage_time(c_.settings);
  if (!c_.settings.tls.certificate.empty() && c_.now - client.connected_at < hand_over)
    client.waits_since = client.connected_at - hand_over;
  c_.pops.note_hang_up();
  maybe_withdraw_writes();
}

void Connection::note_outage(Instant now) {
  c_.now = now;
  maybe_withdraw_writes();
}

void Connection::maybe_withdraw_writes() {
  const ClientState& client = c_.client;
  if (client.has_hung_up &&
      c_.services.shared.abandoned_writes.had_outage_since(client.waits_since, c_.now))
    c_.withdraw_writes();
}

void Connection::disconnect() {
  if (!std::exchange(is_connected_, false)) return;
  --c_.services.shared.statistics.clients;
  c_.out.drop();
  departure_.cancel_searches();
  if (c_.is_blocked) end_of_input();
}

void Connection::drop_input() {
  c_.pops.note_dismissal();
  c_.client.closing = true;
  end_of_input();
}

bool Connection::try_again(Instant now) {
  c_.now = now;
  auto reply = blocked_.try_again();
  if (reply) complete(now, blocked_.request(), std::move(*reply));
  return reply.has_value();
}

bool Connection::end_wait(Instant now, kv::Reply reply) {
  if (!c_.is_blocked) return false;
  c_.now = now;
  follow_shards();
  if (auto due = blocked_.end(std::move(reply))) complete(now, blocked_.request(), std::move(*due));
  return true;
}

void Connection::resume(Instant now) {
  c_.now = now;
  c_.out.note_sent();
  if (c_.out.slow_since) close_if_slow();
  process_input();
}

void Connection::end_turn(Instant now) {
  c_.now = now;
  producer_.end_turn();
  follow_shards();
  wake<Producer>(now);
  if (c_.is_held() && c_.hold->is_deliberate() && order_.is_input_awaited()) drop_input();
  c_.executor->end_turn();
  if (c_.out.sending_bytes == 0) return;
  if (c_.client.is_monitor) close_if_slow();
  c_.out.left_over = c_.out.unread() - c_.out.sending_bytes;
}

SplicedText Connection::take_output() {
  Output& out = c_.out;
  const std::uint64_t end = out.held.empty() ? out.replies.first_unwritten() : out.held_end;
  SplicedText output = departure_.with_probe(out.take());
  if (!output.empty() && !out.overflowed) c_.pops.send_before(end);
  const std::size_t bytes = output.size();
  c_.services.shared.statistics.sent(c_.now, bytes);
  c_.client.totals.bytes_out += bytes;
  return output;
}

// While the client waits, further input is read but not parsed. Otherwise the node would not notice
// that the client is gone.
bool Connection::wants_read() const {
  constexpr std::size_t kReadAheadMax = 64 << 10;
  return !input_ended_ && !c_.is_held() && may_parse() &&
         (!c_.is_blocked || c_.parser.unread_bytes() < kReadAheadMax);
}

void Connection::set_backlog(Instant now, std::size_t bytes) {
  if (bytes > c_.backlog_bytes) c_.client.last_received_at = now;
  c_.backlog_bytes = bytes;
}

void Connection::allow_more_output(Instant now, std::size_t bytes) {
  c_.now = now;
  c_.out.allowance += bytes;
  process_input();
}

bool Connection::should_close() const {
  const bool ends = c_.client.closing || (input_ended_ && !c_.is_held());
  return c_.out.overflowed || (ends && c_.out.replies.empty() && c_.out.untaken() == 0);
}

ConnectionMemory Connection::memory() const {
  const std::size_t unread = c_.out.unread();
  const bool awaits_input = wants_read() && !c_.is_blocked;
  return {.total = c_.backlog_bytes + c_.parser.buffered_bytes() + unread + c_.client.memory() +
                   blocked_.memory() + c_.services.shared.subscriptions.bytes_of(c_.client.id),
          .unread = unread,
          .common = c_.out.common_bytes + c_.out.common_sending,
          .upload = awaits_input ? c_.parser.buffered_bytes() + c_.client.transaction.bytes() : 0,
          .spare = c_.parser.spare_bytes()};
}

std::size_t Connection::release_spare() {
  c_.parser.release_spare();
  return c_.parser.spare_bytes();
}

void Connection::process_input() {
  do {
    c_.write_replies();
    close_if_slow();
    c_.executor->go_on();
  } while (run_next_command());
  order_.forget_dropped();
  if (c_.client.closing) order_.end_input();
}

// Returns false if no further command can run now.
bool Connection::run_next_command() {
  const bool has_nothing = !c_.is_held() && c_.parser.buffered_bytes() == 0;
  if (!has_nothing && (!may_parse() || c_.is_blocked)) return false;
  if (c_.is_held() && !c_.hold->is_released()) return false;
  const bool is_new = std::exchange(c_.hold, nullptr) == nullptr;
  const Event event = has_nothing ? Event::kNeedMore : is_new ? c_.parser.next() : Event::kCommand;
  switch (event) {
    case Event::kNeedMore:
      if (c_.backlog_bytes == 0) order_.end_input();
      return false;
    case Event::kError:
      c_.fail(c_.parser.error());
      return false;
    case Event::kTooLarge:
      c_.client.transaction.mark_failed();
      c_.add_reply(too_large(c_.parser.excess(), c_.settings));
      return true;
    case Event::kCommand:
      break;
  }
  // Load balancers check a node by inline commands. They should use followers, too, and no library
  // that looks for a replica sends such commands.
  if (c_.parser.is_inline() && !c_.settings.replica_listen.has_value())
    c_.client.sees_true_role = false;
  ClientCall call = c_.parsed_call();
  if (is_new && !c_.services.shared.statistics.monitors.empty()) tell_monitors(c_, call);
  c_.hold = run_command(call).reason();
  if (c_.auditor.follows(call)) audit_parsed_call();
  if (!is_connected_) blocked_.client_is_gone();
  if (c_.is_held()) return false;
  // CLIENT CACHING is about the next command or transaction only.
  if (!c_.is_caching_announced && !c_.client.transaction.is_open())
    c_.client.tracking.caching_given = false;
  return true;
}

// The call is resolved again, because a gate may have rewritten it.
void Connection::audit_parsed_call() {
  if (c_.is_held()) {
    c_.auditor.note_held(c_.parsed_call());
  } else {
    c_.auditor.note_done(c_.parsed_call(), c_.out.replies);
  }
}

bool Connection::may_parse() const {
  return !c_.client.closing && c_.out.replies.size() < c_.settings.pending_requests_max &&
         (c_.out.replies.empty() || c_.out.replies.bytes() < c_.settings.pending_bytes_max) &&
         !is_output_full();
}

Verdict Connection::run_command(ClientCall& call) {
  leave_cluster_mode(c_);
  if (must_queue(c_, call))
    return gates_.run<calls::kQueued>(call, [&] { return queue(c_, call); });
  if (call.is_on_data() && !call.is_exec_in_once())
    return gates_.run<calls::kData>(call, [&] { return data_.run(call); });
  if (call.executes_transaction())
    return gates_.run<calls::kExec>(call, [&] { return run_transaction(call); });
  if (call.is(LocalKind::kWatch))
    return gates_.run<calls::kWatch>(call, [&] { return data_.run_watch(call.args); });
  return gates_.run<calls::kLocal>(call, [&] { return run_local(call); });
}

Verdict Connection::run_transaction(const ClientCall& call) {
  const bool is_read = only_reads(c_.client, call);
  if (is_read && data_.must_await_writes()) return c_.earlier.hold_for_all();
  return run_exec(c_, call, is_read && data_.may_bypass_log() ? Path::kRead : Path::kLog);
}

Verdict Connection::run_local(const ClientCall& call) {
  const LocalCommand& command = *call.local;
  if (call.is(LocalKind::kSubscribe)) return subscriber_.run(command, call.args);
  const bool is_alone = call.is(LocalKind::kAsksPeers) && peers_to_ask(c_.services).empty();
  if (call.is(LocalKind::kWait)) {
    blocked_.begin(command, call.args);
  } else if (command.submit != nullptr && !is_alone) {
    c_.submit_local(command, call.args);
  } else {
    c_.add_reply(c_.execute_local(command, call.args));
    if (call.is(LocalKind::kMonitor)) c_.out.replies.let_messages_follow_last();
  }
  return Verdict::done();
}

void Connection::close_if_slow() {
  if (report_if_slow_reader(c_)) drop_output();
}

void Connection::drop_output() {
  drop_input();
  c_.out.drop();
}

}  // namespace holdfast::frontend
