#include "frontend/requests/multi_exec.hpp"

#include <algorithm>
#include <utility>

#include "frontend/core/login.hpp"
#include "frontend/core/text.hpp"
#include "frontend/requests/data_checks.hpp"
#include "frontend/requests/shard_checks.hpp"
#include "frontend/requests/subscriber.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/request/transaction.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {
namespace {

using kv::Reply;

constexpr std::string_view kOkReply = "+OK\r\n", kQueuedReply = "+QUEUED\r\n";

// `words` are views of the queued ones.
ClientCall call_of(const Transaction::Queued& queued, kv::Args words) {
  return {{.words = words, .row = queued.row, .args = words}, queued.local, queued.local};
}

bool changes_subscriptions(const Transaction::Queued& queued) {
  return queued.local != nullptr && queued.local->kind == LocalCommand::Kind::kSubscribe;
}

// After these commands, only the state machine can tell whether the keys of the next ones are
// allowed.
bool changes_slots(const Transaction::Queued& queued) {
  return queued.local != nullptr ? queued.local->spec.name == "select"
                                 : queued.row->reach == kv::Reach::kOwnSlots;
}

bool needs_earlier_replies(const Transaction::Queued& queued) {
  return queued.local != nullptr && queued.local->needs_earlier_replies();
}

// The tracking must be known before the transaction's reads are submitted.
bool is_report(const LocalCommand& command) {
  return command.needs_earlier_replies() && !command.changes_tracking;
}

Reply run_queued(ConnectionContext& c, const ClientCall& call) {
  auto refusal = refuse_local(c, call);
  Reply reply = refusal ? std::move(*refusal) : c.execute_local(*call.local, call.args);
  c.auditor.note_local_part(call, reply);
  return reply;
}

// A transaction that begins by taking something out may drain a queue, so the replicas decide.
std::optional<Reply> refuse_for_memory_in(const Transaction& transaction, const kv::Call& call,
                                          const ConnectionContext& c) {
  auto refusal = refuse_for_memory(call, c.settings, c.services);
  if (!refusal) return refusal;
  const kv::Command* first = transaction.commands().front().row;
  return first != nullptr && first->takes_out() ? std::nullopt : refusal;
}

std::optional<Reply> refuse_queued(const ConnectionContext& c, const ClientCall& call) {
  // The search comes last, because a transaction may have a million commands.
  const bool checks_slot = is_of_shards(c) && call.is_valid() &&
                           refuse_data_on_shards(c, call, true) &&
                           std::ranges::none_of(c.client.transaction.commands(), changes_slots);
  if (auto refusal = call.is_on_data() ? refuse_data(c, call, checks_slot) : refuse_local(c, call))
    return refusal;
  bool is_refused = call.spec()->has(kv::flag::kAlone);
  if (!call.is_on_data()) {
    if (auto refusal = Subscriber::refuse_long_pattern(*call.local, call.args)) return refusal;
    const bool can_run = call.local->run != nullptr || call.is(LocalCommand::Kind::kSubscribe);
    is_refused |= !can_run || credentials_in(call.args);  // a login may have to wait
  }
  if (is_refused) return Reply::error("ERR Command not allowed inside a transaction");
  const std::size_t bytes = c.client.transaction.bytes() + Transaction::bytes_of(call.words);
  if (bytes > c.settings.transaction_bytes_max) return transaction_too_large(c.settings);
  return std::nullopt;
}

// A command that was allowed when it was queued may be refused now, for example because another
// node leads. If the client repeats `ONCE … EXEC`, it must get the recorded reply, however much
// memory is used.
std::optional<Reply> refuse_exec(const ConnectionContext& c, const Transaction& transaction,
                                 const kv::Call& exec) {
  const bool is_answered = has_recorded_reply(exec, c.services);
  if (transaction.has_failed() || (transaction.was_out_of_memory() && !is_answered)) {
    return Reply::error(resp::ErrorCode::kExecAbort, {"of previous errors."});
  }
  if (transaction.has_failed_watch()) {
    return Reply::error(resp::ErrorCode::kExecAbort, {"WATCH failed."});
  }
  // A recorded reply may be of any age, so messages since the transaction could be lost.
  if (exec.once && std::ranges::any_of(transaction.commands(), changes_subscriptions)) {
    return Reply::error(resp::ErrorCode::kExecAbort, {"ONCE can't change subscriptions."});
  }
  std::vector<std::string_view> words;
  for (const Transaction::Queued& queued : transaction.commands()) {
    words.assign(queued.words.begin(), queued.words.end());
    const ClientCall call = call_of(queued, words);
    auto refusal = call.is_on_data() ? refuse_data(c, call, false) : refuse_local(c, call);
    if (!refusal && !is_answered) refusal = refuse_for_memory_in(transaction, call, c);
    if (refusal) return kv::discarded_because_of(std::get<Reply::Error>(refusal->value).text);
  }
  return std::nullopt;
}

// Runs the local commands, and makes the words for the log. It stops if these are too long.
kv::TransactionWords combine(ConnectionContext& c, const Transaction& transaction, bool is_in_once,
                             ReplyQueue::Exec& exec) {
  kv::TransactionWords words(transaction.watches().size());
  for (const auto& [watched, version] : transaction.watches()) {
    words.watch(watched.key, version, watched.database);
  }
  const std::uint32_t database = c.client.database;  // a SELECT in the transaction changes it
  std::vector<std::string_view> args;
  bool has_write = false;
  for (std::size_t position = 0; const Transaction::Queued& queued : transaction.commands()) {
    args.assign(queued.words.begin(), queued.words.end());
    ClientCall call = call_of(queued, args);
    call.database = c.client.database;
    if (call.is_on_data()) c.auditor.note_part(call, position);
    // After a SELECT in the transaction, the database is known only now.
    if (const auto partial = call.is_on_data() ? refuse_as_part(c, call) : std::nullopt) {
      words.local_reply(*partial);
    } else if (call.is_on_data()) {
      c.note_work(call);
      has_write |= call.is_valid() && call.row->is_write();
      words.command(args, call.database);
    } else if (changes_subscriptions(queued) ||
               (!exec.deferred.empty() && call.local->spec.has(kv::flag::kForSubscribers))) {
      // The reply to PING depends on whether the client has subscribed.
      exec.deferred.emplace(position, queued);
      words.local_reply(Reply::null());
    } else if (has_write && !is_in_once && is_report(*call.local)) {
      exec.reports.emplace(position, queued);
      words.local_reply(Reply::null());
    } else {
      words.local_reply(run_queued(c, call));
    }
    if (words.bytes() > c.settings.transaction_bytes_max) break;
    ++position;
  }
  exec.database = std::exchange(c.client.database, database);
  return words;
}

}  // namespace

Verdict queue(ConnectionContext& c, const ClientCall& call) {
  Transaction& transaction = c.client.transaction;
  if (auto refusal = refuse_queued(c, call)) {
    transaction.mark_failed();
    return c.answer(std::move(*refusal));
  }
  transaction.add(call.words, call.row, call.local);
  auto refusal = refuse_for_memory_in(transaction, call, c);
  if (refusal) transaction.mark_out_of_memory();
  return c.answer(refusal ? std::move(*refusal) : Reply::status("QUEUED"));
}

// A transaction is never stale, but its way to another shard could not tell it from a stale read.
bool only_reads(const ClientState& client, const ClientCall& exec) {
  const auto& commands = client.transaction.commands();
  const auto is_on_data = [](const Transaction::Queued& queued) { return queued.row != nullptr; };
  const auto is_harmless = [&](const Transaction::Queued& queued) {
    return is_on_data(queued) ? kv::is_plain_read(*queued.row) : !changes_subscriptions(queued);
  };
  return !exec.once && client.max_stale == Duration() &&
         std::ranges::all_of(commands, is_harmless) && std::ranges::any_of(commands, is_on_data);
}

Verdict run_exec(ConnectionContext& c, const ClientCall& call, ReplyQueue::Path path) {
  const bool is_read = path == ReplyQueue::Path::kRead;
  if (!c.client.transaction.is_open()) return c.answer(Reply::error("ERR EXEC without MULTI"));
  const bool waits = c.earlier.watches > 0 ||
                     std::ranges::any_of(c.client.transaction.commands(), needs_earlier_replies);
  if (waits && !c.out.replies.empty()) return c.earlier.hold_for_all();
  if (!is_read) {
    if (const Verdict verdict = c.hold_for_log(); !verdict.passes()) return verdict;
  }
  if (!c.executor->admits(call)) return Verdict::hold(*c.executor);
  const Transaction transaction = std::exchange(c.client.transaction, {});
  c.note_command(call.local->spec);
  if (auto refusal = refuse_exec(c, transaction, call)) return c.answer(std::move(*refusal));
  ReplyQueue::Exec exec;
  const kv::TransactionWords words = combine(c, transaction, call.once.has_value(), exec);
  if (words.bytes() > c.settings.transaction_bytes_max) {
    return c.answer(transaction_too_large(c.settings));
  }
  std::vector<std::string_view> stored(call.words.begin(), call.args.begin());
  stored.insert(stored.end(), words.words().begin(), words.words().end());
  const bool subscribes = !exec.deferred.empty();
  ReplyQueue::Form form = exec.form = c.next_form();
  form.silent |= subscribes;  // Subscriber writes the reply
  const std::size_t queued_bytes =
      kOkReply.size() + transaction.commands().size() * kQueuedReply.size();
  const bool came_at_once = c.out.replies.empty() && c.out.bytes.size() == queued_bytes &&
                            c.out.bytes.text().starts_with(kOkReply);
  if (came_at_once && !subscribes && queued_bytes < c.output_bytes_max())
    c.out.before_exec = queued_bytes;
  const auto request = c.expect(path, form, call.local->spec, stored);
  if (subscribes) c.services.shared.subscriptions.set_pending(c.client.id, true);
  c.earlier.changes_context =
      subscribes || !exec.reports.empty() || exec.database != c.client.database;
  if (c.earlier.changes_context) c.out.replies.purpose_of(request).kind = std::move(exec);
  kv::Call whole = kv::parse_logged_call(stored);
  whole.is_no_touch = c.client.is_no_touch;
  for (const Transaction::Queued& queued : transaction.commands()) {
    if (queued.row != nullptr && needs_script_limits(*queued.row)) whole.limits = script_limits(c);
  }
  if (c.client.tracking.remembers_keys()) c.note_read_keys(request, whole);
  if (c.executor->take(request, whole, !is_read)) return Verdict::done();
  c.services.replica.submit(
      {c.client.id, request},
      is_read ? Request(Read{.call = whole, .encode = c.long_read_encoder()}) : Write{whole});
  return Verdict::done();
}

void run_reports(ConnectionContext& c, const ReplyQueue::Exec& exec, Reply::Array& replies) {
  std::size_t bytes = 0;
  for (const auto& [position, queued] : exec.reports) {
    const auto words = views(queued.words);
    Reply& reply = replies.at(position);
    if (bytes > c.settings.transaction_bytes_max) {
      reply = longer_than("the reply", c.settings.transaction_bytes_max);
      continue;
    }
    reply = run_queued(c, call_of(queued, words));
    bytes += kv::full_bytes(reply);
  }
}

Verdict abort_exec(ConnectionContext& c, const Reply& refusal) {
  // The reply to a pending WATCH would otherwise count for the next transaction.
  if (c.earlier.watches > 0) return c.earlier.hold_for_all();
  c.client.transaction = {};
  std::string_view reason = std::get<Reply::Error>(refusal.value).text;
  if (reason.starts_with("ERR ")) reason.remove_prefix(4);
  return c.reject({}, kv::discarded_because_of(std::string(reason)));
}

Reply finish_watch(ConnectionContext& c, const ReplyQueue::WatchRead& watch, Reply reply) {
  --c.earlier.watches;
  const auto* versions = std::get_if<Reply::Array>(&reply.value);
  if (versions == nullptr) {
    c.client.transaction.fail_watch();
    return reply;
  }
  for (std::size_t i = 0; i < watch.keys.size(); ++i) {
    const auto version = std::get<std::int64_t>((*versions)[i].value);
    c.client.transaction.watch(watch.keys[i], static_cast<std::uint64_t>(version));
  }
  return Reply::ok();
}

}  // namespace holdfast::frontend
