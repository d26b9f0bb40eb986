#include "frontend/shards/sharded_executor.hpp"

#include "frontend/requests/data_checks.hpp"
#include "frontend/requests/shard_checks.hpp"
#include "kv/request/routed_request.hpp"
#include "kv/request/slot_guard.hpp"
#include "kv/request/transaction.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {
namespace {

ShardSet only(ShardId shard) {
  return ShardSet().set(shard.value());
}

kv::Reply too_many_forwarded() {
  return kv::Reply::error(resp::ErrorCode::kTryAgain,
                          {"too many requests wait for that shard; the command was not executed"});
}

// Caches the script sources in the call. Returns true if the call names a script by its hash.
bool note_scripts(const ConnectionContext& c, const kv::Call& call) {
  if (call.has(kv::flag::kTransaction)) {
    const auto transaction = kv::parse_transaction(call.args).value_or(kv::Transaction());
    bool has_hash = false;
    for (const kv::Args words : transaction.commands)
      has_hash |= note_scripts(c, kv::parse_logged_call(words));
    return has_hash;
  }
  if (!call.has(kv::flag::kRunsScript)) return false;
  if (const auto source = kv::script_source_in(call)) {
    c.services.shared.script_sources.note_flushes(c.services.machine.shards().script_flushes);
    c.services.shared.script_sources.remember(*source, c.settings.maxmemory);
  }
  return kv::names_script_by_hash(call);
}

// Changes a SCRIPT EXISTS reply to 1 for each script whose source this node has cached. EVALSHA
// works for such a script, because the node sends the source to any shard that lacks it.
void add_known_scripts(const ConnectionContext& c, replica::Completion& completion) {
  auto* found = std::get_if<kv::Reply::Array>(&completion.reply.value);
  const auto words = kv::decoded_command(completion.timings.command.view());
  if (found == nullptr || words.size() < found->size()) return;
  for (std::size_t at = 0; const std::string_view hash : kv::Args(words).last(found->size())) {
    if (find_script(c, hash) != nullptr) (*found)[at] = kv::Reply::integer(1);
    ++at;
  }
}

void show_known_script(const ConnectionContext& c, replica::Completion& completion) {
  const auto words = kv::decoded_command(completion.timings.command.view());
  const std::string* source = words.empty() ? nullptr : find_script(c, words.back());
  if (source != nullptr) completion.reply = kv::Reply::bulk_of(*source);
}

}  // namespace

// The connection may already have unanswered requests. They are noted in inherited_, so that they
// can be rerouted if their slots move. A blocked command such as BLPOP does not need this: it
// follows a moved slot by itself, and no later request can overtake it.
ShardedExecutor::ShardedExecutor(ConnectionContext& context, BlockedCommand& blocked)
    : Executor(context), blocked_(blocked), inherited_(c_.out.replies.unanswered_requests()) {
  if (blocked.exists()) inherited_.erase(blocked.request());
}

bool ShardedExecutor::reads_through_log() const {
  return router().must_read_through_log() && c_.max_stale() == Duration();
}

bool ShardedExecutor::admits(const ClientCall& call) {
  const bool is_exec = call.executes_transaction();
  route_.reset();
  if (is_exec || !call.is_on_data()) {
    // A command that changes CLIENT TRACKING waits until all earlier output is sent. CacheOrder
    // inserts invalidations in front of the unsent output, which is safe only if that output
    // consists of whole RESP3 replies.
    if (call.local->changes_tracking) return c_.out.replies.empty() && c_.out.untaken() == 0;
    if (is_exec && is_routed(c_) && awaits_scripts()) return false;
    if (!subscriptions_.admits(call)) return false;
    if (!is_exec) return true;
  }
  if (!is_routed(c_)) {
    if (!is_routed(c_, call)) return dispatcher_.empty();
    // This command (a search) goes to all shards, although the client's other requests are not
    // routed. The dispatcher can't order it after those, so wait until they are answered.
    if (!c_.out.replies.empty()) return false;
  }
  route_ = is_exec ? route_of(c_, c_.client.transaction) : route_of(c_, call);
  return is_released();
}

// Returns true if EXEC must wait, because the transaction has an EVALSHA whose script this node
// lacks. The node asks all shards for the script in an extra request, which the client never sees.
bool ShardedExecutor::awaits_scripts() {
  ReplyQueue& replies = c_.out.replies;
  const std::vector<std::string_view> words = scripts_.question();
  if (words.empty()) return false;
  if (!replies.empty()) return true;
  const kv::Call call = kv::parse_logged_call(words);
  const auto request = replies.expect(ReplyQueue::Path::kRead, {.silent = true}, 0, *call.row);
  scripts_.note_asked(request);
  Dispatch dispatch = dispatch_of(request, call, route_of(c_, call), false);
  dispatch.how.max_stale = {};
  dispatch.command = kv::encoded_command(words);
  send_parts(std::move(dispatch), call);
  send_due();
  return true;
}

bool ShardedExecutor::is_released() const {
  if (!route_) return c_.out.replies.empty() && !subscriptions_.is_waiting();
  return inherited_.empty() && !merging_ && !dispatcher_.has_done() && dispatcher_.may_add(*route_);
}

// Returns an error if the command must not be executed. This node's memory limit is not checked for
// a forwarded request, because the executing shard checks its own.
std::optional<kv::Reply> ShardedExecutor::refuse(const ClientCall& call) const {
  const Route route = route_.value_or(Route());
  const bool is_split = route.parts == Route::Parts::kBySlot;
  if (auto refusal = refuse_data(c_, call, !route.slot && !is_split)) return refusal;
  if (is_split) return SplitRequest::find_error(call);
  return is_far(route) ? std::nullopt : refuse_for_memory(call, c_.settings, c_.services);
}

Dispatch ShardedExecutor::dispatch_of(std::uint64_t request, const kv::Call& call,
                                      const Route& route, bool may_write) const {
  const ReplyQueue& replies = c_.out.replies;
  const bool is_read = replies.path_of(request) == ReplyQueue::Path::kRead;
  FarRequest how{.kind = is_read ? FarRequest::Kind::kRead : FarRequest::Kind::kLog,
                 .may_write = may_write,
                 .max_stale = c_.max_stale(),
                 .is_no_touch = c_.client.is_no_touch,
                 .is_cached = replies.cached_keys_of(request) != nullptr};
  // Let the shard encode a long reply in the client's protocol, except for an internal request of a
  // paged search, whose reply this node has to process itself.
  if (c_.long_read_encoder() != nullptr && call.search_form.paging.empty())
    how.long_read_protocol = replies.protocol_of(request);
  return {.id = {request},
          .route = route,
          .how = how,
          .since = c_.now,
          .has_scripts = note_scripts(c_, call)};
}

kv::Call ShardedExecutor::as_logged(kv::Call call) const {
  call.sender = sender_of(c_.client);
  return call;
}

bool ShardedExecutor::take(std::uint64_t request, kv::Call& call, bool may_write) {
  // `is_alone` means that the store has shrunk to one shard. Note the request in inherited_ then:
  // if a shard is added before the reply comes, the request may have to be rerouted.
  const bool is_alone = !route_ && !c_.services.machine.shards().has_several();
  if (is_alone) cache_.note_own_keys();
  if (BlockedCommand::may_wait(call)) return false;
  if (is_alone) inherited_.insert(request);
  if (!route_) return false;
  Route route = *route_;
  if (call.has(kv::flag::kTransaction)) route.slot = route_of(c_, call).slot;
  Dispatch dispatch = dispatch_of(request, call, route, may_write);
  if (call.has(kv::flag::kTransaction) && scripts_.is_complete_for(request)) {
    dispatch.has_scripts = false;
    dispatch.brings_scripts = true;
  }
  if (!dispatch.brings_scripts && !is_far(route) && !dispatcher_.follows_doubt(route)) {
    routing_ = dispatcher_.add_submitted(std::move(dispatch));
    call.routing = routing_;
    return false;
  }

  kv::Call logged = as_logged(call);
  // Send a command for all shards, such as FLUSHALL, in database 0. Only the home shard has the
  // other databases, and the client's selected database does not affect such a command.
  if (route.parts == Route::Parts::kByShard) {
    logged.database = 0;
    logged.search_form.is_part = kv::reads_indexes(*call.row);
  }
  dispatch.command = kv::encoded_command(kv::LoggedWords(logged).words());
  bool is_added = false;
  if (route.parts != Route::Parts::kOne) {
    is_added = send_parts(std::move(dispatch), logged);
  } else if (dispatcher_.has_room(shard_for(c_, route.slot))) {
    is_added = true;
    dispatcher_.add(std::move(dispatch));
  } else {
    reply_later(request, too_many_forwarded());
  }
  if (is_added && may_write) c_.services.shared.waiters.expect(call);
  send_due();
  return true;
}

// Returns false, and replies TRYAGAIN, if too many requests are pending for one of the shards.
bool ShardedExecutor::send_parts(Dispatch whole, const kv::Call& call) {
  const std::uint64_t request = whole.id.request;
  if (!gathering_.begin(std::move(whole), call)) {
    reply_later(request, too_many_forwarded());
    return false;
  }
  cache_.begin_parts(request);
  return true;
}

void ShardedExecutor::reply_later(std::uint64_t request, kv::Reply reply) {
  replies_.push_back({{c_.client.id, request}, std::move(reply)});
  router().wake_at(c_.client.id, c_.now);
}

void ShardedExecutor::send_due() {
  if (!inherited_.empty()) return;
  const bool had_done = dispatcher_.has_done();
  dispatcher_.send_due();
  if (!had_done && dispatcher_.has_done()) router().wake_at(c_.client.id, c_.now);
}

bool ShardedExecutor::take_back(replica::Completion& completion) {
  if (completion.key.request == merging_) merging_.reset();
  if (dispatcher_.receive(completion)) return true;
  if (inherited_.erase(completion.key.request) > 0 && take_over(completion)) return true;
  note_reply(completion, only(own()));
  return false;
}

// Handles the completion of a request that was submitted while the store had one shard. Returns
// true if the request is dispatched again, because its slot has moved or it must be split.
bool ShardedExecutor::take_over(replica::Completion& completion) {
  refuse_if_partial(c_, completion);
  const auto words = kv::decoded_command(completion.timings.command.view());
  if (words.empty() || !is_routed(c_)) return false;
  const kv::Call call = kv::parse_logged_call(words);
  const Route route = route_of(c_, call);
  const bool may_write = call.outer() != nullptr && call.outer()->is_write();
  const std::uint64_t request = completion.key.request;
  const bool has_moved = kv::moved_slot(completion.reply).has_value();
  if (!has_moved && !completion.reply.is_error(resp::ErrorCode::kCrossSlot)) {
    if (route.slot) dispatcher_.note_overtaking(request, *route.slot, may_write);
    return false;
  }
  const bool is_split = route.parts == Route::Parts::kBySlot;
  if (!is_split && !has_moved) return false;
  Dispatch dispatch = dispatch_of(request, call, route, may_write);
  dispatch.command = completion.timings.command.view();
  if (!is_split) {
    dispatcher_.add(std::move(dispatch));
  } else if (auto error = SplitRequest::find_error(call)) {
    reply_later(request, std::move(*error));
  } else {
    send_parts(std::move(dispatch), call);
  }
  return true;
}

void ShardedExecutor::answered(replica::Completion&& completion, std::optional<FarWait>&& wait) {
  if (dispatcher_.receive(completion) && wait) blocked_.note_far_wait(std::move(*wait));
}

std::optional<replica::Completion> ShardedExecutor::next_reply() {
  while (auto completion = next_completion()) {
    if (!scripts_.take_answer(*completion)) return completion;
    c_.out.replies.complete(completion->key.request, kv::Reply::null());
  }
  return std::nullopt;
}

std::optional<replica::Completion> ShardedExecutor::next_completion() {
  while (auto done = dispatcher_.take_done()) {
    if (done->dispatch.id.part == 0) {
      if (blocked_.exists())
        waits_at_ = done->completion.reply.is_null() ? done->dispatch.shard : ShardId();
      note_reply(done->completion, only(done->dispatch.shard));
      return std::move(done->completion);
    }
    if (auto whole = gathering_.add(std::move(*done))) {
      note_reply(whole->completion, whole->shards);
      cache_.end_parts(whole->completion);
      if (!whole->long_merge) return std::move(whole->completion);
      replica::LongRead job{
          std::move(whole->long_merge), nullptr, std::move(whole->completion), {}};
      merging_ = job.completion.key.request;
      c_.services.replica.submit(job.completion.key, LongMerge{job});
    }
  }
  if (replies_.empty()) return std::nullopt;
  std::optional<replica::Completion> completion = std::move(replies_.back());
  replies_.pop_back();
  return completion;
}

void ShardedExecutor::note_reply(replica::Completion& completion, ShardSet from) {
  const ReplyQueue& replies = c_.out.replies;
  const std::uint64_t request = completion.key.request;
  if (!is_routed(c_) || completion.reply.is_error(resp::ErrorCode::kClusterDown)) return;
  if (replies.row_of(request).name == "script|exists") add_known_scripts(c_, completion);
  if (replies.row_of(request).name == "script|show" && completion.reply.is_error())
    show_known_script(c_, completion);
  cache_.note_output(from, replies.cached_keys_of(request) != nullptr);
}

void ShardedExecutor::go_on() {
  cache_.go_on();
  subscriptions_.go_on();
  send_due();
}

void ShardedExecutor::end_turn() {
  cache_.end_turn();
  if (c_.out.replies.empty() && !c_.is_held() && c_.backlog_bytes + c_.parser.unread_bytes() == 0)
    dispatcher_.end_pipeline();
}

// Sends one non-blocking attempt of a command such as BLPOP to the shard that owns its slot.
//
// If the slot has moved to this node's own shard, the attempt is delayed a little to avoid a busy
// loop. The local replica may not know of the move yet, and would hand the request straight back.
void ShardedExecutor::forward_try(std::uint64_t request, const kv::Call& call,
                                  FarRequest::Kind kind, std::uint64_t place) {
  const bool may_write = kind != FarRequest::Kind::kWait && call.outer()->is_write();
  Dispatch dispatch = dispatch_of(request, call, route_of(c_, call), may_write);
  dispatch.how.kind = kind;
  dispatch.how.place = place;
  dispatch.command = kv::encoded_command(kv::LoggedWords(as_logged(call)).words());
  const ShardId owner = shard_for(c_, dispatch.route.slot);
  if (owner == own()) dispatcher_.pause(c_.now);
  if (waits_at_ && waits_at_ != owner) router().end_wait(c_.client.id);
  waits_at_ = owner;
  dispatcher_.add(std::move(dispatch));
  send_due();
  if (may_write) c_.services.shared.waiters.expect(call);
}

bool ShardedExecutor::withdraw(std::uint64_t request) {
  waits_at_ = {};
  router().end_wait(c_.client.id);
  std::erase_if(replies_, [&](const auto& reply) { return reply.key.request == request; });
  return dispatcher_.withdraw({request});
}

// Resumes sending, and checks whether the slot of a blocked command has moved. If so, the client
// queues at the new owner at once, so that clients that block later don't get ahead of it.
void ShardedExecutor::wake() {
  dispatcher_.wake();
  if (!blocked_.has_found_nothing() || !route_) return;
  const ShardId owner = shard_for(c_, route_->slot);
  if (waits_at_ && waits_at_ != owner) blocked_.wake({WakeUp::Kind::kWaitAgain});
  if (!waits_at_ && owner != own()) blocked_.end(kv::moved_to({0, owner}));
}

void ShardedExecutor::woken(std::uint64_t request, WakeUp&& wake_up) {
  if (!blocked_.exists() || blocked_.request() != request) return;
  if (auto reply = blocked_.wake(std::move(wake_up))) {
    replies_.push_back({{c_.client.id, request}, std::move(*reply)});
    note_reply(replies_.back(), only(waits_at_));
  }
}

void ShardedExecutor::listening_changed(const LocalCommand& command, kv::Args names) {
  if (command.changes_tracking) cache_.tracking_changed();
  router().subscriptions_changed(c_.client.id, command.topic, names);
}

bool ShardedExecutor::admits_message(ShardId from) {
  if (!subscriptions_.admits_message(from)) return false;
  cache_.note_output(only(from ? from : own()), false);
  return true;
}

void ShardedExecutor::shard_lost(ShardId shard) {
  cache_.shard_lost(shard);
  subscriptions_.shard_lost(shard);
  if (shard != waits_at_) return;
  blocked_.wake({WakeUp::Kind::kWaitAgain});
}

void ShardedExecutor::shard_is_back(ShardId shard) {
  cache_.shard_is_back(shard);
  subscriptions_.shard_is_back(shard);
}

}  // namespace holdfast::frontend
