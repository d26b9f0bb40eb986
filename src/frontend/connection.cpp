#include "frontend/connection.hpp"

#include <algorithm>
#include <utility>

#include "base/planted.hpp"
#include "frontend/data_checks.hpp"
#include "frontend/login.hpp"
#include "frontend/redis_commands.hpp"
#include "frontend/reply_writer.hpp"
#include "frontend/text.hpp"
#include "kv/core/key_positions.hpp"
#include "kv/core/placed_command.hpp"

namespace holdfast::frontend {

namespace {

using Event = resp::RequestParser::Event;
using Path = ReplyQueue::Path;

kv::Reply not_authenticated() {
  return kv::Reply::error("NOAUTH Authentication required.");
}

// A malicious web page can make a browser send HTTP requests to this port. Like Redis, close such a
// connection without a reply.
bool is_http(std::string_view name) {
  return same_word(name, "post") || same_word(name, "host:");
}

}  // namespace

std::size_t Connection::request_bytes(kv::Args args) {
  constexpr std::size_t kOverhead = 128;  // besides the arguments' bytes
  std::size_t bytes = kOverhead;
  for (const std::string_view arg : args) bytes += arg.size() + sizeof(arg);
  return bytes;
}

Connection::Connection(std::uint64_t id, std::string address, const Settings& settings,
                       NodeServices& services, Instant now)
    : settings_(settings), services_(services), now_(now) {
  client_.id = id;
  client_.address = std::move(address);
  client_.connected_at = client_.last_received_at = now;
  log_in_at_first(client_, settings, services);
  apply_limits();
  ++services_.shared.statistics.clients;
}

Connection::~Connection() {
  --services_.shared.statistics.clients;
  if (client_.is_monitor) --services_.shared.statistics.monitors;
  services_.shared.waiters.remove(client_.id);
  services_.shared.subscriptions.remove_client(client_.id);
  services_.shared.tracking.stop(client_.id, client_.tracking);
  if (services_.shared.pause) services_.shared.pause->clients.erase(client_.id);
}

void Connection::log_in(std::string_view user) {
  client_.certificate_user = user;
  log_in_at_first(client_, settings_, services_);
  apply_limits();
}

bool Connection::is_denied() const {
  return !client_.authenticated && is_kept_out(client_, settings_, services_);
}

Instant Connection::idle_until() const {
  const bool waits = !replies_.empty() || client_.is_monitor ||
                     services_.shared.subscriptions.has_client(client_.id);
  const Duration limit = client_.authenticated ? settings_.idle_time_max : settings_.login_time_max;
  return waits || limit == Duration() ? Instant::max() : client_.last_received_at + limit;
}

void Connection::receive(Instant now, std::string_view bytes) {
  services_.shared.statistics.received(now, bytes.size());
  now_ = client_.last_received_at = now;
  if (client_.closing || overflowed_) return;
  // One failed confirmation refuses a whole pipeline. The next commands get another attempt.
  if (confirmation_ && confirmation_->reply.is_error()) confirmation_.reset();
  parser_.feed(bytes);
  process_input();
}

void Connection::complete(Instant now, replica::Completion&& completion) {
  auto& [key, reply, timings, keys_read, encoded] = completion;
  const std::uint64_t request = key.request;
  now_ = now;
  if (overflowed_) return;
  if (wait_ && wait_->request == request && keeps_waiting(reply)) return;
  const bool confirms = confirmation_ && confirmation_->request == request;
  if (confirms) confirmation_->reply = reply;
  if (confirms || request == users_asked_) {
    replies_.complete(request, kv::Reply::null());  // is not sent
    return process_input();
  }
  if (auto watch = watching_.extract(request)) {
    reply = finish_watch(watch.mapped(), std::move(reply));
  }
  std::optional<PendingExec> exec;
  if (pending_exec_ && pending_exec_->request == request) {
    exec = std::exchange(pending_exec_, {});
    const bool was_executed = std::holds_alternative<kv::Reply::Array>(reply.value);
    if (was_executed) client_.database = exec->database;
  }
  const std::string_view name = replies_.name_of(request);
  if (request < rights_changed_at_) reply = check_again(request, std::move(reply), timings);
  count(name, reply, timings);
  note_outcome(replies_.path_of(request), reply, timings);
  if (exec && !exec->deferred.empty()) {
    finish_subscribing_exec(*exec, std::move(reply));
  } else if (encoded && !reply.is_error()) {
    replies_.complete(request, std::move(encoded));
  } else if (subscribing_.empty()) {
    if (replies_.path_of(request) == Path::kLog) count_receivers(reply);
    replies_.complete(request, std::move(reply));
  } else {
    replies_.complete(request, kv::Reply::null());  // is not sent
    finish_subscribe(name, reply);
  }
  if (const auto keys = caching_.extract(request)) {
    remember_keys(keys.mapped());
    remember_keys(keys_read);
  }
  // The transaction's own messages come next. Later commands must not overtake them, so those wait
  // for resume().
  if (subscription_changes_) return replies_.write_to(output_, output_bytes_max());
  process_input();
}

// The limit applies to the lines that wait already, so one long line does not close the connection.
bool Connection::send_monitor_line(std::string_view line) {
  if (!client_.is_monitor || client_.closing || overflowed_) return false;
  const std::size_t unread = output_.size() + replies_.reply_bytes();
  if (unread > settings_.monitor_bytes_max) return close_as_slow(unread), true;
  std::string message;
  resp::ReplyWriter(message, client_.protocol).status(line);
  replies_.put_message(message, output_);
  return true;
}

// The message is that of Redis Enterprise: ["MOVING", number, seconds, "host:port" or null].
bool Connection::announce_move(const Address& address, std::int64_t seconds, std::int64_t number) {
  const bool can_be_told = client_.wants_moves && client_.protocol == resp::Protocol::kResp3;
  if (!can_be_told || client_.closing || overflowed_) return false;
  std::string message;
  resp::ReplyWriter writer(message, client_.protocol);
  writer.push(4);
  writer.bulk("MOVING");
  writer.integer(number);
  writer.integer(seconds);
  client_.wants_no_address ? writer.null() : writer.bulk(address.to_string());
  replies_.put_message(message, output_);
  return true;
}

void Connection::resume(Instant now) {
  now_ = now;
  sending_bytes_ = 0;
  if (slow_since_) close_if_slow();
  process_input();
}

std::string Connection::take_output() {
  services_.shared.statistics.sent(now_, output_.size());
  sending_bytes_ = output_.size();
  output_allowance_ = 0;
  return std::exchange(output_, {});
}

// While the client waits, further input is read but not parsed. Otherwise the node would not notice
// that the client is gone.
bool Connection::wants_read() const {
  constexpr std::size_t kReadAheadMax = 64 << 10;
  return !input_ended_ && hold_ == Hold::kNone && may_parse() &&
         (!wait_ || parser_.unread_bytes() < kReadAheadMax);
}

void Connection::set_backlog(Instant now, std::size_t bytes) {
  if (bytes > backlog_bytes_) client_.last_received_at = now;
  backlog_bytes_ = bytes;
}

void Connection::allow_more_output(Instant now, std::size_t bytes) {
  now_ = now;
  output_allowance_ += bytes;
  process_input();
}

bool Connection::should_close() const {
  const bool ends = client_.closing || (input_ended_ && hold_ == Hold::kNone);
  return overflowed_ || (ends && replies_.empty() && output_.empty());
}

std::string Connection::describe(Instant now) const {
  return frontend::describe(client_, load(), now);
}

void Connection::process_input() {
  for (;;) {
    replies_.write_to(output_, output_bytes_max());
    close_if_slow();
    if (!may_parse() || wait_) return;
    if (hold_ == Hold::kNone) {
      const Event event = parser_.next();
      if (event == Event::kNeedMore) return;
      if (event == Event::kError) return fail(parser_.error());
      if (event == Event::kTooLarge) {
        client_.transaction.mark_failed();
        add_reply(too_large(parser_.excess(), settings_));
        continue;
      }
      if (services_.shared.statistics.monitors > 0) tell_monitors(parser_.args());
    } else if (!is_released()) {
      return;
    }
    hold_ = Hold::kNone;
    if (!run_command()) return;
    // CLIENT CACHING is about the next command or transaction only.
    const bool is_over = client_.tracking.caching_given && !client_.transaction.is_open() &&
                         client_.last_command != "client|caching";
    if (is_over) client_.tracking.caching_given = false;
  }
}

bool Connection::may_parse() const {
  return !client_.closing && !overflowed_ && replies_.size() < settings_.pending_requests_max &&
         (replies_.empty() || replies_.bytes() < settings_.pending_bytes_max) && !is_output_full();
}

bool Connection::is_released() {
  switch (hold_) {
    case Hold::kNone:
      return true;
    case Hold::kUntilReadsAnswered:
      return replies_.waiting(Path::kRead) == 0;
    case Hold::kUntilAllAnswered:
      return replies_.empty();
    case Hold::kUntilPauseEnds:
      return !is_paused(parser_.args());
    case Hold::kUntilLoginMayBeTried:
      return login_at_ <= now_;
  }
  return true;
}

bool Connection::wants_data(kv::Args args) const {
  const LocalCommand* local = find_local(args[0]);
  const bool subscribes = local != nullptr && local->kind == LocalKind::kSubscribe;
  return subscribes || kv::find_command(args) != nullptr;
}

bool Connection::run_command() {
  // The command must wait for the replies to SELECT and SUBSCRIBE. The first one chooses the
  // database for it, and the second one may forbid it.
  if (pending_exec_ || !subscribing_.empty()) return hold(Hold::kUntilAllAnswered);
  subscription_changes_.reset();
  const kv::Args args = parser_.args();
  if (is_for_operator_ && wants_data(args)) return fail(kTooManyClients), false;
  if (is_paused(args)) {
    services_.shared.pause->clients.insert(client_.id);
    return hold(Hold::kUntilPauseEnds);
  }
  if (client_.authenticated && client_.is_unconfirmed && !credentials_in(args)) {
    const Login login = confirm_login(args);
    if (login != Login::kSuffices) return login == Login::kRefused || hold(Hold::kUntilAllAnswered);
  }
  if (must_queue(args)) return queue(args), true;
  const kv::CommandSpec* spec = kv::find_command(args);
  if (spec == nullptr) return run_local(args);
  const kv::Args once = kv::command_in_once(args);
  if (once.size() == 1 && same_word(once[0], "exec")) {
    auto refusal = client_.is_restricted ? refuse_access(*spec, args) : std::nullopt;
    if (client_.is_restricted && !refusal) refusal = refuse_access(find_local("exec")->spec, once);
    if (!refusal) return run_exec(args.first(args.size() - 1));
    client_.transaction.mark_failed();
    return reject(spec->name, std::move(*refusal)), true;
  }
  return run_data(*spec, args).has_value();
}

std::optional<std::uint64_t> Connection::run_data(const kv::CommandSpec& spec, kv::Args args) {
  const bool behind_write = replies_.waiting(Path::kLog) > 0 && !planted(Bug::kReadOvertakesWrite);
  // A script in ONCE always counts as a write.
  const bool is_script = (spec.flags & kv::flag::kRunsScript) != 0;
  const bool may_write =
      is_script ? !services_.machine.is_read(args) : kv::is_writing_call(spec, args);
  // In the log, a long read would delay the clients of all nodes.
  if (behind_write && !may_write && is_long(spec, args)) {
    return hold(Hold::kUntilAllAnswered), std::nullopt;
  }
  const Path path = may_write || behind_write ? Path::kLog : Path::kRead;
  if (path == Path::kLog && !may_use_log()) return std::nullopt;
  client_.last_command = spec.name;
  auto refusal = refuse_data(spec, args);
  if (!refusal) refusal = refuse_for_memory(spec, args, services_);
  if (refusal) return reject(spec.name, std::move(*refusal)), 0;
  const auto request = replies_.expect(path, next_form(), request_bytes(args), spec.name);
  // A read that follows a pending WATCH must not return older data than the version WATCH records.
  const bool may_be_stale = client_.max_stale > Duration() && watching_.empty();
  const kv::ScriptLimits limits =
      kv::runs_script(spec, args) ? script_limits(client_, services_) : kv::ScriptLimits();
  const kv::PlacedWords placed(client_.database, args, limits);
  if (begins_to_wait(request, spec, args, placed.words())) {
    // The command is sent later.
  } else if (path == Path::kLog) {
    note_work(spec, args);
    services_.replica.submit({client_.id, request}, Write{placed.words(), now_});
  } else {
    services_.replica.submit({client_.id, request},
                             Read{placed.words(), may_be_stale ? client_.max_stale : Duration(),
                                  long_read_encoder(), now_});
  }
  if (client_.tracking.remembers_keys()) note_read_keys(request, args);
  return request;
}

// Holds the command and returns false if it can't go through the log yet. A write must not overtake
// earlier reads. And all writers wait for the commands that are in the log before theirs, so one
// client may not put many long ones there at once.
bool Connection::may_use_log() {
  if (replies_.waiting(Path::kRead) > 0) return hold(Hold::kUntilReadsAnswered);
  if (replies_.waiting(Path::kLog) == 0) work_in_log_ = 0;
  return work_in_log_ <= kv::kWorkAtOnce || hold(Hold::kUntilAllAnswered);
}

// The estimate does not know the results of this client's pending writes. If they are long or move
// a value, they may create a large collection.
bool Connection::is_long(const kv::CommandSpec& spec, kv::Args args) const {
  if ((spec.flags & kv::flag::kMayTakeLong) == 0) return false;
  return work_in_log_ + services_.machine.estimate_work(client_.database, args) >=
         kv::kShortReadWorkMax;
}

// A key may change while a long read is executed. A client with its own cache would get the
// invalidation before the reply, and keep the old value for ever. So its reads are executed at
// once.
replica::ReplyEncoder Connection::long_read_encoder() const {
  return client_.tracking.is_on ? nullptr : encoder_for(client_.protocol);
}

void Connection::note_work(const kv::CommandSpec& spec, kv::Args args) {
  const kv::KeyedCommand inside = kv::keyed_command(spec, args);
  if (inside.spec == nullptr) return;
  const bool moves_value = inside.spec->keys.last == 2 && inside.spec->group == "generic";
  if (moves_value) work_in_log_ = std::max(work_in_log_, kv::kShortReadWorkMax);
  if ((inside.spec->flags & kv::flag::kMayTakeLong) == 0) return;
  work_in_log_ += services_.machine.estimate_work(client_.database, inside.args);
}

std::optional<kv::Reply> Connection::refuse_data(const kv::CommandSpec& spec, kv::Args args) const {
  if (!kv::arity_matches(spec, args.size())) return kv::wrong_arity(spec.name);
  if (!client_.authenticated) return not_authenticated();
  if (client_.is_restricted) {
    if (auto refusal = refuse_access(spec, args)) return refusal;
  }
  if (auto refusal = refuse_subscriber(spec)) return refusal;
  return refuse_data_command(spec, args, client_, settings_, services_);
}

// A node executes its clients' writes in order. So once a write was executed, each earlier one was
// executed as well, or never will be.
void Connection::note_outcome(Path path, const kv::Reply& reply, const replica::Timings& timings) {
  const auto* error = std::get_if<kv::Reply::Error>(&reply.value);
  if (error != nullptr && error->text.starts_with("UNKNOWN ")) {
    client_.has_unknown_write = true;
  } else if (path == Path::kLog && timings.committed > Instant()) {
    client_.has_unknown_write = false;
  }
}

std::expected<const LocalCommand*, kv::Reply> Connection::resolve_local(kv::Args args) const {
  const LocalCommand* command = find_local(args[0]);
  if (command == nullptr) {
    report_missing(find_redis_command(args[0]));
    return std::unexpected(kv::unknown_command(args));
  }
  if (command->kind == LocalKind::kContainer && args.size() > 1) {
    const LocalCommand& container = *command;
    command = find_local(args[0], args[1]);
    if (command == nullptr) {
      report_missing(find_redis_command(args[0], args[1]));
      return std::unexpected(unknown_subcommand(container, args[1]));
    }
  }
  if (!kv::arity_matches(command->spec, args.size())) {
    return std::unexpected(kv::wrong_arity(command->spec.name));
  }
  const bool is_allowed_before_auth = (command->spec.flags & kv::flag::kNoAuth) != 0;
  if (!client_.authenticated && !is_allowed_before_auth)
    return std::unexpected(not_authenticated());
  if (client_.is_restricted) {
    if (auto refusal = refuse_access(command->spec, args)) {
      return std::unexpected(std::move(*refusal));
    }
  }
  if (auto refusal = refuse_subscriber(command->spec)) return std::unexpected(std::move(*refusal));
  return command;
}

void Connection::report_missing(std::string_view command) const {
  if (command.empty() || !client_.authenticated) return;
  std::string client = client_.address;
  for (const std::string& label : {client_.name, client_.lib_name}) {
    if (!label.empty()) client += " " + quoted(label);
  }
  services_.audit.report_missing_command(client, command);
}

bool Connection::run_local(kv::Args args) {
  if (is_http(args[0])) {
    client_.closing = true;
    return true;
  }
  const auto command = resolve_local(args);
  if (!command) {
    client_.transaction.mark_failed();
    return reject({}, command.error()), true;
  }
  const LocalKind kind = (*command)->kind;
  const bool is_subscribe = kind == LocalKind::kSubscribe;
  if (((*command)->needs_earlier_replies() || is_subscribe) && !replies_.empty()) {
    return hold(Hold::kUntilAllAnswered);
  }
  if (kind == LocalKind::kBeforeAuth) {
    if (must_delay_login(args)) return hold(Hold::kUntilLoginMayBeTried);
    if (must_ask_for_user(args)) return hold(Hold::kUntilAllAnswered);
    login_at_.reset();
  }
  if (kind == LocalKind::kExec) return run_exec({});
  if (kind == LocalKind::kWatch) return run_watch(args);
  if (kind == LocalKind::kWait) return run_wait(**command, args);
  if (is_subscribe) return run_subscribe(**command, args);
  if ((*command)->submit != nullptr) return submit(**command, args), true;
  add_reply(execute_local(**command, args));
  return true;
}

kv::Reply Connection::run_now(const LocalCommand& command, kv::Args args) {
  const ConnectionLoad current_load = load();
  LocalCall call{args, client_, current_load, settings_, services_, now_};
  return command.run(call);
}

kv::Reply Connection::execute_local(const LocalCommand& command, kv::Args args) {
  client_.last_command = command.spec.name;
  report_change(command.spec, args);
  // Fast commands are not measured: reading the clock would take as long as they do.
  const bool is_fast = (command.spec.flags & kv::flag::kFast) != 0;
  const auto unix_time = [&] {
    return Duration(is_fast ? 0 : static_cast<Duration::rep>(services_.process.unix_time_us()));
  };
  const Duration began = unix_time();
  kv::Reply reply = run_now(command, args);
  const TimeSpent spent{.total = std::max(unix_time() - began, Duration())};
  apply_limits();
  services_.shared.statistics.answered(now_, command.spec.name, spent.total, reply);
  note_time(args, spent);
  return reply;
}

// Treats the request like a write, so that later commands need not wait for its reply. The reply
// may take minutes, for example that of RAFT ADD.
void Connection::submit(const LocalCommand& command, kv::Args args) {
  client_.last_command = command.spec.name;
  report_change(command.spec, args);
  const ConnectionLoad current_load = load();
  LocalCall call{args, client_, current_load, settings_, services_, now_};
  const auto request =
      replies_.expect(Path::kLog, next_form(), request_bytes(args), command.spec.name);
  if (auto reply = command.submit(call, request)) {
    reply->is_error() ? services_.shared.statistics.rejected(command.spec.name, *reply)
                      : services_.shared.statistics.answered(now_, command.spec.name, {}, *reply);
    replies_.complete(request, std::move(*reply));
  }
}

bool Connection::hold(Hold until) {
  hold_ = until;
  return false;
}

void Connection::reject(std::string_view name, kv::Reply reply) {
  services_.shared.statistics.rejected(name, reply);
  add_reply(std::move(reply));
}

void Connection::add_reply(kv::Reply reply) {
  replies_.put(std::move(reply), next_form());
}

void Connection::fail(const std::string& protocol_error) {
  add_reply(kv::Reply::error(protocol_error));
  client_.closing = true;
  replies_.write_to(output_, output_bytes_max());
}

void Connection::close_as_slow(std::size_t unread) {
  services_.audit.report_closed_client(
      client_.address, "it did not read " + std::to_string(unread) + " bytes that were sent to it");
  end_of_input();
  overflowed_ = true;
  replies_ = {};
  std::string().swap(output_);
}

void Connection::apply_limits() {
  resp::RequestLimits limits;
  limits.authenticated = client_.authenticated;
  limits.argument_bytes_max = std::max(settings_.value_bytes_max, settings_.key_bytes_max);
  limits.command_bytes_max = settings_.command_bytes_max;
  parser_.set_limits(limits);
}

// Must be called exactly once for each command. For a local command it is called after the command
// ran, because CLIENT REPLY decides whether its own reply is sent.
ReplyQueue::Form Connection::next_form() {
  const bool silent = client_.replies_off || client_.skips_this_reply || client_.skips_next_reply;
  client_.skips_this_reply = std::exchange(client_.skips_next_reply, false);
  return {client_.protocol, silent};
}

std::size_t Connection::memory() const {
  return backlog_bytes_ + parser_.buffered_bytes() + sending_bytes_ + output_.size() +
         replies_.reply_bytes() + client_.transaction.bytes() +
         services_.shared.subscriptions.bytes_of(client_.id);
}

ConnectionLoad Connection::load() const {
  return {backlog_bytes_ + parser_.buffered_bytes(),
          sending_bytes_ + output_.size() + replies_.reply_bytes(),
          services_.shared.subscriptions.counts_of(client_.id), waits_for_others()};
}

}  // namespace holdfast::frontend
