#include "frontend/requests/connection_context.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "frontend/replies/reply_writer.hpp"
#include "frontend/requests/reporting.hpp"
#include "kv/request/transaction.hpp"

namespace holdfast::frontend {

Verdict ConnectionContext::reject(std::string_view name, kv::Reply reply) {
  services.shared.statistics.rejected(name, reply);
  return answer(std::move(reply));
}

void ConnectionContext::fail(const std::string& protocol_error) {
  add_reply(kv::Reply::error(protocol_error));
  client.closing = true;
  write_replies();
}

void ConnectionContext::send(const std::string& message) {
  if (!client.closing && !out.overflowed) out.replies.put_message(message, out.bytes.text());
}

// Must be called exactly once for each command. For a local command it is called after the command
// ran, because CLIENT REPLY decides whether its own reply is sent.
ReplyQueue::Form ConnectionContext::next_form() {
  const bool silent = client.replies_off || client.skips_this_reply || client.skips_next_reply;
  client.skips_this_reply = std::exchange(client.skips_next_reply, false);
  return {client.protocol, silent};
}

std::uint64_t ConnectionContext::expect(Path path, ReplyQueue::Form form, const kv::Command& row,
                                        kv::Args words) {
  constexpr std::size_t kOverhead = 128;  // of a request in the replica, besides its words
  std::size_t bytes = kOverhead;
  for (const std::string_view word : words) bytes += word.size() + sizeof(word);
  note_command(row);
  has_pipelined |= out.replies.waiting(path) > 0;
  return out.replies.expect(path, form, bytes, row);
}

void ConnectionContext::read_anything(std::uint64_t request, bool is_for_login) {
  constexpr std::array<std::string_view, 1> kAnyRead{"dbsize"};
  services.replica.submit({client.id, request},
                          Read{.call = kv::parse_call(kAnyRead), .is_for_login = is_for_login});
}

// A write must not overtake earlier reads.
Verdict ConnectionContext::hold_for_log() {
  if (out.replies.waiting(Path::kRead) > 0) return earlier.hold_for_reads();
  if (out.replies.waiting(Path::kLog) == 0) log_work.clear();
  return log_work.is_full() ? earlier.hold_for_all() : Verdict::pass();
}

void ConnectionContext::note_read_keys(std::uint64_t request, const kv::Call& call) {
  if (call.has(kv::flag::kTransaction)) {
    const auto transaction = kv::parse_transaction(call.args).value_or(kv::Transaction());
    for (const kv::Args words : transaction.commands)
      note_read_keys(request, kv::parse_logged_call(words));
    return;
  }
  // The keys that a script reads are only known after it has run.
  const bool is_script = call.has(kv::flag::kRunsScript);
  if (!call.is_valid() || (!is_script && call.row->is_write())) return;
  auto& keys = out.replies.purpose_of(request).cached_keys;
  if (!keys) keys.emplace();
  if (is_script) return;
  kv::for_each_key(call.row->keys, call.args,
                   [&](std::size_t at) { keys->emplace(call.args[at]); });
}

// A key may change while a long read is executed. A client with its own cache would get the
// invalidation before the reply, and keep the old value for ever. So its reads are executed at
// once.
replica::ReplyEncoder ConnectionContext::long_read_encoder() const {
  if (client.tracking.is_on) return nullptr;
  return encoder_for(client.protocol);
}

kv::Reply ConnectionContext::run_now(const LocalCommand& command, kv::Args args) {
  const ConnectionLoad current_load = load();
  LocalCall call{args, client, current_load, settings, services, now};
  return command.run(call);
}

kv::Reply ConnectionContext::execute_local(const LocalCommand& command, kv::Args args) {
  note_command(command.spec);
  is_caching_announced = command.kind == LocalCommand::Kind::kCaching;
  // Fast commands are not measured: reading the clock would take as long as they do.
  const bool is_fast = command.spec.has(kv::flag::kFast);
  const auto unix_time = [&] {
    return Duration(is_fast ? 0 : static_cast<Duration::rep>(services.process.unix_time_us()));
  };
  const Duration began = unix_time();
  kv::Reply reply = run_now(command, args);
  const Duration took = std::max(unix_time() - began, Duration());
  const TimeSpent spent{.total = took, .execution = took};
  apply_limits();
  if (command.changes_tracking) executor->listening_changed(command, {});
  count_executed(command.spec, spent.total, reply);
  services.shared.statistics.counts.execution_sum += spent.execution;
  note_time(*this, {.words = args, .row = &command.spec, .args = args}, spent);
  return reply;
}

// The command may change users or settings, by which the node checks the next one.
void ConnectionContext::submit_local(const LocalCommand& command, kv::Args args) {
  earlier.runs_alone |= command.needs_earlier_replies() && !command.lets_later_pass;
  const ConnectionLoad current_load = load();
  LocalCall call{args, client, current_load, settings, services, now};
  const auto request = expect(Path::kLog, next_form(), command.spec, args);
  out.replies.purpose_of(request).kind = ReplyQueue::Submitted{{args.begin(), args.end()}};
  if (auto reply = command.submit(call, request)) {
    reply->is_error() ? services.shared.statistics.rejected(command.spec.name, *reply)
                      : count_executed(command.spec, {}, *reply);
    out.replies.complete(request, std::move(*reply));
  }
}

void ConnectionContext::withdraw_writes() {
  client.are_writes_withdrawn = true;
  services.replica.withdraw_writes(client.id);
}

void ConnectionContext::apply_limits() {
  resp::RequestLimits limits;
  limits.authenticated = client.authenticated;
  limits.argument_bytes_max = std::max(settings.value_bytes_max, settings.key_bytes_max);
  limits.command_bytes_max = settings.command_bytes_max;
  parser.set_limits(limits);
}

ConnectionLoad ConnectionContext::load() const {
  return {backlog_bytes + parser.buffered_bytes(), out.unread(),
          services.shared.subscriptions.counts_of(client.id), waits_for_others()};
}

}  // namespace holdfast::frontend
