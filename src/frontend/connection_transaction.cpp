// MULTI, EXEC and WATCH. Commands after MULTI are checked and queued here. EXEC combines them into
// a single command, which the replicas execute as a whole. A command that this node answers without
// the log, such as PING, runs at EXEC; its reply takes its place in the transaction.
// SUBSCRIBE and its relatives run when the transaction is answered.

#include <algorithm>
#include <array>
#include <utility>

#include "base/integer.hpp"
#include "frontend/connection.hpp"
#include "frontend/data_checks.hpp"
#include "frontend/login.hpp"
#include "frontend/text.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/core/key_positions.hpp"
#include "kv/machine/full_memory.hpp"
#include "kv/machine/transaction.hpp"

namespace holdfast::frontend {

namespace {

using kv::Reply;
using Path = ReplyQueue::Path;

// Whether a command is never queued: it ends the transaction, or is not allowed in one.
bool is_never_queued(kv::Args args) {
  constexpr std::array<std::string_view, 6> kNames{"multi", "exec",  "discard",
                                                   "watch", "reset", "quit"};
  const kv::Args inside = kv::command_in_once(args);
  const std::string_view name = inside.empty() ? args[0] : inside[0];
  return std::ranges::any_of(kNames, [&](std::string_view n) { return same_word(name, n); });
}

bool changes_subscriptions(const Transaction::Words& words) {
  const LocalCommand* local = find_local(words[0]);
  return local != nullptr && local->kind == LocalCommand::Kind::kSubscribe;
}

// A transaction that begins by taking something out may drain a queue, so the replicas decide.
std::optional<Reply> refuse_for_memory_in(const Transaction& transaction,
                                          const kv::CommandSpec& spec, kv::Args args,
                                          const NodeServices& services) {
  auto refusal = refuse_for_memory(spec, args, services);
  if (!refusal || services.machine.rules() < kv::kRulesAtRealSize) return refusal;
  const kv::CommandSpec* first = kv::find_command(views(transaction.commands().front()));
  return first != nullptr && kv::takes_out(*first) ? std::nullopt : refusal;
}

Reply not_in_a_transaction() {
  return Reply::error("ERR Command not allowed inside a transaction");
}

}  // namespace

bool Connection::must_queue(kv::Args args) const {
  return client_.transaction.is_open() && !is_never_queued(args);
}

void Connection::queue(kv::Args args) {
  if (auto refusal = refuse_queued(args)) {
    client_.transaction.mark_failed();
    return add_reply(std::move(*refusal));
  }
  client_.transaction.add(args);
  const kv::CommandSpec* spec = kv::find_command(args);
  auto refusal = spec == nullptr
                     ? std::nullopt
                     : refuse_for_memory_in(client_.transaction, *spec, args, services_);
  if (refusal) client_.transaction.mark_out_of_memory();
  add_reply(refusal ? std::move(*refusal) : Reply::status("QUEUED"));
}

std::optional<Reply> Connection::refuse_queued(kv::Args args) const {
  if (const kv::CommandSpec* spec = kv::find_command(args)) {
    if (auto refusal = refuse_data(*spec, args)) return refusal;
    if (!kv::may_be_queued(args)) return not_in_a_transaction();
  } else {
    const auto local = resolve_local(args);
    if (!local) return local.error();
    const std::string_view name = (*local)->spec.name;
    if (auto refusal = refuse_long_pattern(name, args)) return refusal;
    const bool can_run = (*local)->run != nullptr || (*local)->kind == LocalKind::kSubscribe;
    const bool is_refused = !can_run || name == "shutdown" || name == "monitor" ||
                            credentials_in(args);  // a login may have to wait
    if (is_refused) return not_in_a_transaction();
  }
  const std::size_t bytes = client_.transaction.bytes() + Transaction::bytes_of(args);
  if (bytes > settings_.transaction_bytes_max) return transaction_too_large(settings_);
  return std::nullopt;
}

// A command that was allowed when it was queued may be refused now, for example because another
// node leads. If the client repeats `ONCE … EXEC`, it must get the recorded reply, however much
// memory is used.
std::optional<Reply> Connection::refuse_exec(const Transaction& transaction, kv::Args once) const {
  const bool is_answered = has_recorded_reply(once, services_);
  if (transaction.has_failed() || (transaction.was_out_of_memory() && !is_answered)) {
    return Reply::error("EXECABORT Transaction discarded because of previous errors.");
  }
  if (transaction.has_failed_watch()) {
    return Reply::error("EXECABORT Transaction discarded because WATCH failed.");
  }
  // A recorded reply may be of any age, so messages since the transaction could be lost.
  if (!once.empty() && std::ranges::any_of(transaction.commands(), changes_subscriptions)) {
    return Reply::error("EXECABORT Transaction discarded because ONCE can't change subscriptions.");
  }
  for (const auto& command : transaction.commands()) {
    const auto args = views(command);
    const kv::CommandSpec* spec = kv::find_command(args);
    std::optional<Reply> refusal;
    if (spec == nullptr) {
      if (const auto local = resolve_local(args); !local) refusal = local.error();
    } else {
      refusal = refuse_data(*spec, args);
      if (!refusal && !is_answered)
        refusal = refuse_for_memory_in(transaction, *spec, args, services_);
    }
    const auto* error = refusal ? std::get_if<Reply::Error>(&refusal->value) : nullptr;
    if (error == nullptr) continue;
    return kv::discarded_because_of(error->text);
  }
  return std::nullopt;
}

// Whether a queued command's reply depends on earlier requests, as that of WAIT does.
bool Connection::transaction_needs_earlier_replies() const {
  return std::ranges::any_of(client_.transaction.commands(), [](const auto& words) {
    const LocalCommand* local = find_local(words[0]);
    return local != nullptr && local->needs_earlier_replies();
  });
}

// `once` holds the words before EXEC if the client sent `ONCE … EXEC`. Otherwise it is empty.
bool Connection::run_exec(kv::Args once) {
  if (!client_.transaction.is_open())
    return add_reply(Reply::error("ERR EXEC without MULTI")), true;
  const bool waits = !watching_.empty() || transaction_needs_earlier_replies();
  if (waits && !replies_.empty()) return hold(Hold::kUntilAllAnswered);
  if (!may_use_log()) return false;
  const Transaction transaction = std::exchange(client_.transaction, {});
  client_.last_command = "exec";
  if (auto refusal = refuse_exec(transaction, once)) return add_reply(std::move(*refusal)), true;
  kv::TransactionWords words(transaction.watches().size());
  for (const auto& [watched, version] : transaction.watches()) {
    words.watch(watched.key, version, watched.database);
  }
  const std::uint32_t database = client_.database;  // a SELECT in the transaction changes it
  bool has_script = false;
  PendingExec pending;
  for (std::size_t position = 0; const auto& command : transaction.commands()) {
    const auto args = views(command);
    const kv::CommandSpec* spec = kv::find_command(args);
    if (spec != nullptr) {
      has_script |= kv::runs_script(*spec, args);
      note_work(*spec, args);
      words.command(args, client_.database);
    } else if (changes_subscriptions(command) ||
               (!pending.deferred.empty() && same_word(args[0], "ping"))) {
      // The reply to PING depends on whether the client has subscribed.
      pending.deferred.emplace(position, command);
      words.local_reply(Reply::null());
    } else {
      const auto local = resolve_local(args);
      words.local_reply(local ? execute_local(**local, args) : local.error());
    }
    if (words.bytes() > settings_.transaction_bytes_max) break;
    ++position;
  }
  pending.database = std::exchange(client_.database, database);
  if (words.bytes() > settings_.transaction_bytes_max)
    return add_reply(transaction_too_large(settings_)), true;
  std::vector<std::string_view> stored(once.begin(), once.end());
  stored.insert(stored.end(), words.words().begin(), words.words().end());
  const bool subscribes = !pending.deferred.empty();
  ReplyQueue::Form form = pending.form = next_form();
  form.silent |= subscribes;  // finish_subscribing_exec() writes the reply
  const auto request = pending.request =
      replies_.expect(Path::kLog, form, request_bytes(stored), "exec");
  if (subscribes) services_.shared.subscriptions.set_pending(client_.id, true);
  if (subscribes || pending.database != database) pending_exec_ = std::move(pending);
  const kv::ScriptLimits limits =
      has_script ? script_limits(client_, services_) : kv::ScriptLimits();
  const kv::PlacedWords placed(0, stored, limits);
  services_.replica.submit({client_.id, request}, Write{placed.words()});
  if (client_.tracking.remembers_keys()) {
    for (const auto& command : transaction.commands()) note_read_keys(request, views(command));
  }
  return true;
}

bool Connection::run_watch(kv::Args args) {
  if (client_.transaction.is_open()) {
    return add_reply(Reply::error("ERR WATCH inside MULTI is not allowed")), true;
  }
  const std::size_t bytes = client_.transaction.bytes() + Transaction::bytes_of(args);
  if (bytes > settings_.transaction_bytes_max)
    return add_reply(transaction_too_large(settings_)), true;
  std::vector<std::string_view> versions(args.begin(), args.end());
  versions[0] = kv::kVersions;
  const auto request = run_data(kv::versions_spec(), versions);
  if (!request) return false;
  if (*request == 0) {
    client_.transaction.fail_watch();
  } else {
    auto& keys = watching_[*request];
    for (const auto key : args.subspan(1)) keys.push_back({client_.database, std::string(key)});
  }
  return true;
}

Reply Connection::finish_watch(const std::vector<Transaction::WatchedKey>& keys, Reply reply) {
  const auto* versions = std::get_if<Reply::Array>(&reply.value);
  if (versions == nullptr) {
    client_.transaction.fail_watch();
    return reply;
  }
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const auto version = std::get<std::int64_t>((*versions)[i].value);
    client_.transaction.watch(keys[i], static_cast<std::uint64_t>(version));
  }
  return Reply::ok();
}

}  // namespace holdfast::frontend
