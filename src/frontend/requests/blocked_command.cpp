#include "frontend/requests/blocked_command.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "base/integer.hpp"
#include "frontend/core/text.hpp"
#include "frontend/requests/data_checks.hpp"
#include "kv/request/slot_guard.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {
namespace {

using kv::Reply;

// A timeout of zero means that the client waits forever.
Instant deadline_of(Instant since, std::uint64_t timeout_ms) {
  constexpr std::uint64_t kCenturyMs = std::uint64_t{100} * 365 * 24 * 60 * 60 * 1000;
  const bool is_forever = timeout_ms == 0 || timeout_ms > kCenturyMs;
  return is_forever ? Instant::max() : since + std::chrono::milliseconds(timeout_ms);
}

}  // namespace

bool BlockedCommand::may_wait(const kv::Call& call) {
  const auto is_block = [](std::string_view word) { return same_word(word, "block"); };
  return call.has(kv::flag::kBlocking) &&
         (!call.has(kv::flag::kWaitsIfAsked) || std::ranges::any_of(call.args, is_block));
}

// If others wait for the same keys already, the client tries when it is its turn, or when its
// timeout has passed. It also joins those that are trying, if nothing is left for it.
//
// Two kinds of commands always try at once: those of streams, because XREAD takes nothing away from
// others and XREADGROUP creates its consumer, and a request with ONCE, whose reply may be recorded.
bool BlockedCommand::begin(std::uint64_t request, const kv::Call& call) {
  if (!may_wait(call)) return false;
  const bool is_of_streams = call.has(kv::flag::kWaitsIfAsked);
  c_.is_blocked = true;
  wait_ = Wait{.request = request,
               .is_in_log = c_.out.replies.path_of(request) == ReplyQueue::Path::kLog,
               .call = call,
               .words = {call.words.begin(), call.words.end()},
               .since = c_.now,
               .place = c_.services.shared.waiters.take_place()};
  constexpr std::size_t kAwaitedKeyBytes = 512, kCopies = 3;
  kv::for_each_key(call.row->keys, call.args, [&](std::size_t at) {
    wait_->bytes += kAwaitedKeyBytes + kCopies * call.args[at].size();
  });
  if (c_.far_tries != nullptr && c_.far_tries->is_far(call)) {
    forward(FarRequest::Kind::kTry);
    return true;
  }
  if (call.once || !call.row->is_write()) return false;
  auto how = waiting();
  if (!how || is_of_streams) return look(how);
  const Waiters& waiters = c_.services.shared.waiters;
  const bool joins =
      waiters.has_idle(how->awaited) || (waiters.has_any(how->awaited) && key_if_futile(how));
  if (!joins) return look(how);
  wait_->is_trying = wait_->has_tried = false;
  join_waiters(std::move(*how));
  return true;
}

void BlockedCommand::begin(const LocalCommand& command, kv::Args args) {
  if (!needs_more_nodes(command, args)) return c_.add_reply(c_.execute_local(command, args));
  c_.client.awaited_index = c_.services.replica.status().commit_index;
  c_.is_blocked = true;
  wait_ = Wait{.request = c_.expect(ReplyQueue::Path::kRead, c_.next_form(), command.spec, args),
               .local = &command,
               .words = {args.begin(), args.end()},
               .since = c_.now,
               .place = c_.services.shared.waiters.take_place(),
               .is_trying = false};
  join_waiters({parse_unsigned<std::uint64_t>(args.back()).value_or(0), {}});
}

std::optional<kv::Waiting> BlockedCommand::waiting() {
  if (wait_->local != nullptr) return std::nullopt;
  return c_.services.machine.waiting_of(wait_->call.with(views(wait_->words)), wait_->words);
}

// Returns one of the keys if this node's state shows that a try in the log would change nothing.
std::optional<std::string> BlockedCommand::key_if_futile(
    const std::optional<kv::Waiting>& how) const {
  const kv::StateMachine& machine = c_.services.machine;
  const bool follows_write = c_.out.replies.waiting(ReplyQueue::Path::kLog) > 1;
  if (!wait_->call.row->is_write() || wait_->call.once || follows_write ||
      !kv::has(machine.rules(), wait_->call.row->feature) || machine.import_state().is_active()) {
    return std::nullopt;
  }
  if (!how || how->awaited.empty() ||
      how->futile_until_ms <= c_.services.process.unix_time_us() / 1000) {
    return std::nullopt;
  }
  return how->awaited.front().key;
}

// Returns false if the command must be tried in the log instead.
bool BlockedCommand::look(const std::optional<kv::Waiting>& how) {
  const auto key = key_if_futile(how);
  if (!key) return false;
  const std::array<std::string_view, 2> words{"exists", *key};
  kv::Call read = kv::parse_call(words);
  read.database = wait_->call.database;
  wait_->is_looking = true;
  c_.services.replica.submit({c_.client.id, request()}, Read{read});
  return true;
}

void BlockedCommand::submit_try(kv::Call call) {
  c_.pops.mark(request(), call);
  c_.services.replica.submit({c_.client.id, request()}, Write{call});
}

void BlockedCommand::forward(FarRequest::Kind kind) {
  wait_->is_far = wait_->is_trying = true;
  wait_->is_rejoining = kind == FarRequest::Kind::kWait;
  c_.services.shared.waiters.set_far(c_.client.id, true);
  const bool has_place = c_.services.shared.waiters.contains(c_.client.id);
  const auto words = views(wait_->words);
  kv::Call call = wait_->call.with(words);
  if (kind != FarRequest::Kind::kWait) c_.pops.mark(request(), call);
  c_.far_tries->forward_try(request(), call, kind, has_place ? wait_->place : 0);
}

void BlockedCommand::note_far_wait(FarWait far) {
  if (!wait_ || c_.services.shared.waiters.contains(c_.client.id)) return;
  if (far.words.size() == wait_->words.size()) wait_->words = std::move(far.words);
  wait_->place = far.place;
  wait_->has_tried = far.has_found_nothing;
}

// A try that is under way reaches the owner after the wake-up has left it, and so answers that.
std::optional<Reply> BlockedCommand::wake(WakeUp wake_up) {
  using enum WakeUp::Kind;
  if (!has_found_nothing() || !wait_->is_far) return std::nullopt;
  if (wake_up.kind == kReply) {
    return refuse_access(c_, wait_->call.with(views(wait_->words)))
        .value_or(std::move(wake_up.reply));
  }
  if (wake_up.kind == kWaitAgain) forward(FarRequest::Kind::kWait);
  if (wake_up.kind == kWaitAgain || c_.services.shared.pause) return std::nullopt;
  c_.services.shared.waiters.wake(c_.client.id, wake_up.kind == kTryEarly);
  return try_again();
}

// The slot has left this node's shard, or has come to it. Returns true if a request is under way
// again. Otherwise `reply` becomes null.
bool BlockedCommand::follow_slot(Reply& reply) {
  using enum FarRequest::Kind;
  Waiters& waiters = c_.services.shared.waiters;
  const bool has_place = waiters.contains(c_.client.id);
  reply = Reply::null_array();
  wait_->is_early = false;
  if (c_.client.closing) return false;
  if (!std::exchange(wait_->is_far, false)) {
    forward(wait_->end ? kLastTry : has_place ? kWait : kTry);
    return true;
  }
  waiters.set_far(c_.client.id, false);
  if (has_place && !wait_->end) {
    const kv::Waiting how = waiting().value_or(kv::Waiting());
    for (const kv::Awaited& awaited : how.awaited) waiters.key_changed(awaited.key);
    return false;
  }
  const auto words = views(wait_->words);
  const kv::Call call = wait_->call.with(words);
  if (call.row->is_write() || call.once) {
    submit_try(call);
  } else {
    c_.services.replica.submit({c_.client.id, request()}, Read{call});
  }
  return true;
}

void BlockedCommand::join_waiters(kv::Waiting waiting) {
  c_.services.shared.waiters.add(c_.client.id, wait_->place, std::move(waiting.awaited),
                                 deadline_of(wait_->since, waiting.timeout_ms));
  c_.services.shared.waiters.set_far(c_.client.id, wait_->is_far);
}

// Whether this node's trouble has delayed the answer well beyond the client's timeout. Libraries
// close the connection then, but after a partition their close arrives only seconds later.
bool BlockedCommand::is_overdue() {
  constexpr Duration kDelayMax = std::chrono::milliseconds(500);
  if (!c_.services.shared.abandoned_writes.had_trouble_since(wait_->since, c_.now)) return false;
  const auto how = waiting();
  return how && deadline_of(wait_->since, how->timeout_ms) < c_.now - kDelayMax;
}

bool BlockedCommand::keeps_waiting(replica::Completion& completion) {
  Waiters& waiters = c_.services.shared.waiters;
  Reply& reply = completion.reply;
  const bool is_too_late = c_.pops.awaits_result() && !reply.is_error() && !reply.is_null() &&
                           is_overdue() && c_.pops.give_back(request());
  if (is_too_late || !c_.pops.admits(request(), reply)) reply = Reply::null_array();
  if (std::exchange(wait_->is_looking, false)) {
    completion.timings = {};  // they are about another command
    const bool may_write = !reply.is_error() && !c_.client.closing && !c_.services.shared.pause;
    if (may_write && !key_if_futile(waiting())) {
      submit_try(wait_->call.with(views(wait_->words)));
      return true;
    }
    if (!reply.is_error()) reply = Reply::null_array();
  }
  wait_->is_rejoining = false;
  const bool has_moved = std::exchange(wait_->has_moved, false) && reply.is_null();
  if ((has_moved || kv::moved_slot(reply)) && follows_slots() && follow_slot(reply)) return true;
  const bool has_lost_place = wait_->is_far && reply.is_error();
  if (std::exchange(wait_->is_early, false)) end_early_try(reply);
  if (has_lost_place && reply.is_null() && !wait_->end && !c_.client.closing) {
    forward(FarRequest::Kind::kWait);
    return true;
  }
  // This node has begun to load a snapshot just before XREAD could read. That wakes it again.
  if (reply.is_error(resp::ErrorCode::kLoading) && !wait_->call.row->is_write() &&
      waiters.contains(c_.client.id)) {
    reply = Reply::null_array();
  }
  wait_->is_trying = false;
  if (reply.is_null() && c_.client.closing) return leave_unanswered(), true;
  if (reply.is_null() && wait_->end && wait_->is_far && !wait_->has_tried) {
    wait_->has_tried = true;
    forward(FarRequest::Kind::kLastTry);
    return true;
  }
  if (reply.is_null() && wait_->end) {
    reply = std::move(*wait_->end);
  } else if (reply.is_null() && waiters.contains(c_.client.id)) {
    return waiters.found_nothing(c_.client.id), true;
  } else if (reply.is_null()) {
    if (auto how = waiting()) return join_waiters(std::move(*how)), true;
  }
  finish();
  c_.client.awaited_index = {};
  return false;
}

// The client would not have tried yet, so a refusal does not end its waiting. If the cause lasts,
// the try for a real element meets it, too. A session may have recorded the refusal, though.
void BlockedCommand::end_early_try(Reply& reply) {
  if (reply.is_null() && !wait_->is_far) wait_->has_tried = true;
  const bool is_refusal = reply.is_error() && !reply.is_error(resp::ErrorCode::kUnknownOutcome);
  const bool is_only_try = wait_->end && !wait_->has_tried;
  if (is_refusal && !wait_->call.once && !is_only_try) reply = Reply::null_array();
}

std::optional<Reply> BlockedCommand::try_again() {
  if (!has_found_nothing()) return std::nullopt;
  const auto words = views(wait_->words);
  if (wait_->local != nullptr) {
    if (needs_more_nodes(*wait_->local, words)) return std::nullopt;
    return c_.run_now(*wait_->local, words);
  }
  const kv::Call call = wait_->call.with(words);
  // The user may have lost rights since the client began to wait.
  if (auto refusal = refuse_access(c_, call)) return refusal;
  wait_->is_trying = true;
  wait_->is_early = c_.services.shared.waiters.tries_early(c_.client.id);
  // The owner leaves out a try that is not the client's turn, so only the last one counts.
  if (wait_->is_far ? wait_->end.has_value() : !wait_->is_early) wait_->has_tried = true;
  const replica::RequestKey key{c_.client.id, request()};
  if (wait_->is_far) {
    forward(wait_->end ? FarRequest::Kind::kLastTry : FarRequest::Kind::kTry);
  } else if (!call.row->is_write() && !call.once) {
    // The first try has shown that this node had all earlier writes. Each later state of the node
    // was the newest one at some time since then, so XREAD is linearizable without the leader.
    c_.services.replica.submit(key, Read{call, Duration::max(), c_.long_read_encoder()});
  } else if (wait_->is_early || !look(waiting())) {
    submit_try(call);
  }
  return std::nullopt;
}

// A client that never tried tries now. Otherwise, a node that is behind could reply that there is
// nothing, although an element was added long before.
std::optional<Reply> BlockedCommand::end(Reply reply) {
  if (kv::moved_slot(reply) && follows_slots()) {
    wait_->has_moved = wait_->is_trying && !wait_->is_far;
    if (!wait_->is_trying && !wait_->is_far) forward(FarRequest::Kind::kWait);
    return std::nullopt;
  }
  if (wait_->is_rejoining && wait_->has_tried && c_.far_tries->withdraw(request()))
    wait_->is_trying = false;
  // WAIT also replies with a number if that is too low.
  const bool counts = wait_->local != nullptr && !reply.is_error();
  wait_->end = counts ? c_.run_now(*wait_->local, views(wait_->words)) : std::move(reply);
  if (auto refusal = wait_->has_tried ? std::nullopt : try_again()) return refusal;
  return wait_->is_trying ? std::nullopt : std::optional(Reply::null());
}

void BlockedCommand::client_is_gone() {
  if (!wait_) return;
  c_.client.closing = true;  // so the commands behind this one are not executed
  if (!wait_->is_trying || (wait_->is_far && c_.far_tries->withdraw(request()))) {
    leave_unanswered();
  } else if (wait_->is_in_log && !wait_->is_far) {
    c_.services.replica.cancel_write({c_.client.id, request()});
  }
}

void BlockedCommand::finish() {
  c_.pops.give_back(request());
  if (wait_->is_far) c_.far_tries->withdraw(request());
  c_.services.shared.waiters.remove(c_.client.id);
  c_.is_blocked = false;
  wait_.reset();
}

void BlockedCommand::leave_unanswered() {
  c_.out.replies.drop_last();
  finish();
}

// Whether WAIT or WAITAOF must wait. They run when the client's earlier writes were answered, so a
// majority of the nodes has them. Only the leader learns about more nodes.
bool BlockedCommand::needs_more_nodes(const LocalCommand& command, kv::Args args) {
  if (c_.client.has_unknown_write) return false;
  const Reply reply = c_.run_now(command, args);
  if (reply.is_error()) return false;
  const auto is_below = [](const Reply& count, std::string_view wanted) {
    return std::get<std::int64_t>(count.value) < parse_integer(wanted).value_or(0);
  };
  const bool leads = c_.services.cluster.leader() == c_.settings.node && c_.client.far_writes == 0;
  const auto* counts = std::get_if<Reply::Array>(&reply.value);
  if (counts == nullptr) return leads && is_below(reply, args[1]);
  return is_below((*counts)[0], args[1]) || (leads && is_below((*counts)[1], args[2]));
}

}  // namespace holdfast::frontend
