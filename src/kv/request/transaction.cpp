#include "kv/request/transaction.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "base/check.hpp"
#include "base/checksum.hpp"
#include "base/integer.hpp"
#include "kv/commands/rows.hpp"
#include "kv/request/request.hpp"
#include "kv/request/rights.hpp"
#include "kv/store/key_versions.hpp"

// MULTI and EXEC, as they are written to the log.

namespace holdfast::kv {
namespace {

std::optional<std::size_t> parse_count(std::string_view word) {
  const auto n = parse_integer(word);
  if (!n || *n < 0) return std::nullopt;
  return static_cast<std::size_t>(*n);
}

// Returns nullopt if the bytes are malformed.
std::optional<Reply> parse_local_reply(std::string_view encoded) {
  Reader in(encoded);
  // Leaves one level for the array around the reply.
  Reply reply = decode_reply(in, kReplyDepthMax - 1);
  if (!in.finished()) return std::nullopt;
  return reply;
}

bool is_any_changed(const Transaction& transaction, const Databases& databases, std::uint32_t rules,
                    RequestBudget* budget) {
  return std::ranges::any_of(transaction.watches, [&](const Transaction::Watch& watch) {
    const Keyspace& keyspace = databases[watch.database];
    if (!has(rules, feature::kWatchOfMissingKeys))
      return version_of(keyspace, watch.key) != watch.version;
    std::uint64_t work = 0;
    if (may_have_changed(keyspace, watch.key, watch.version, work)) return true;
    return budget != nullptr && !budget->spend(work);
  });
}

Reply do_exec(Execution& execution, Args args) {
  const auto transaction = parse_transaction(args);
  CHECK_MSG(transaction.has_value(), "malformed transaction");
  if (has_changed_watch(*transaction, execution)) return Reply::null_array();
  Reply::Array replies;
  replies.reserve(transaction->commands.size());
  RequestBudget& budget = *execution.budget;
  const std::uint32_t database_outside = execution.database;
  for (const Args words : transaction->commands) {
    const Call call = parse_logged_call(words);
    execution.database = call.database;
    execution.notifier.position = replies.size();
    if (!is_in_force(call, execution.rules)) {
      replies.push_back(not_in_force(words[0]));
      continue;
    }
    replies.push_back(execute_part(*call.row, execution, call.args));
    budget.add_reply(full_bytes(replies.back()));
    if (budget.reached() || (execution.aborts_at_error && replies.back().is_error())) break;
  }
  execution.database = database_outside;
  if (execution.aborts_at_error && replies.back().is_error()) {
    return discarded_because_of(std::get<Reply::Error>(replies.back().value).text, replies.size());
  }
  return Reply::array(std::move(replies));
}

Reply do_local_reply(const Keyspace&, Args args) {
  auto reply = parse_local_reply(args[1]);
  CHECK_MSG(reply.has_value(), "malformed reply");
  return std::move(*reply);
}

Reply do_versions(const Keyspace& keyspace, std::uint32_t rules, Args args) {
  Reply::Array versions;
  for (const auto key : args.subspan(1)) {
    const bool is_exact = has(rules, feature::kWatchOfMissingKeys);
    versions.push_back(
        size_reply(is_exact ? exact_version_of(keyspace, key) : version_of(keyspace, key)));
  }
  return Reply::array(std::move(versions));
}

bool is_executable_inside(Args words) {
  const Call call = parse_logged_call(words);
  return !call.once && !call.has(flag::kAlone | flag::kTransaction) && is_executable(call);
}

// Returns true if `bytes` holds exactly `count` commands, all known and with a valid number of
// arguments.
bool commands_are_valid(std::string_view bytes, std::uint32_t count) {
  Reader in(bytes);
  std::vector<std::string_view> args;
  for (std::uint32_t i = 0; i < count; ++i) {
    get_command(in, args);
    if (!in.ok() || !is_executable(parse_logged_call(args))) return false;
  }
  return in.finished();
}

std::optional<Transaction::Watch> parse_watch(std::string_view key, std::string_view text) {
  const std::size_t at = std::min(text.find('@'), text.size());
  const auto version = parse_count(text.substr(0, at));
  const auto database = at == text.size() ? 0 : parse_count(text.substr(at + 1));
  if (!version || !database || *database >= kDatabasesMax) return std::nullopt;
  return Transaction::Watch{key, *version, static_cast<std::uint32_t>(*database)};
}

}  // namespace

std::optional<Transaction> parse_transaction(Args args) {
  if (args.size() < 2 || args[0] != kExec) return std::nullopt;
  const auto watches = parse_count(args[1]);
  args = args.subspan(2);
  if (!watches || *watches > args.size() / 2) return std::nullopt;
  Transaction transaction;
  for (std::size_t i = 0; i < *watches; ++i, args = args.subspan(2)) {
    const auto watch = parse_watch(args[0], args[1]);
    if (!watch) return std::nullopt;
    transaction.watches.push_back(*watch);
  }
  transaction.commands.reserve(std::min<std::size_t>(args.size() / 3, 16));
  while (!args.empty()) {
    const auto words = parse_count(args[0]);
    args = args.subspan(1);
    if (words.value_or(0) == 0 || *words > args.size()) return std::nullopt;
    transaction.commands.push_back(args.first(*words));
    args = args.subspan(*words);
  }
  return transaction;
}

bool has_changed_watch(const Transaction& transaction, const Execution& execution) {
  return is_any_changed(transaction, execution.databases, execution.rules, execution.budget);
}

bool is_plain_read(const Command& row) {
  const bool needs_only_keys = std::holds_alternative<ReadHandler>(row.run) ||
                               std::holds_alternative<ContextReadHandler>(row.run) ||
                               std::holds_alternative<RulesReadHandler>(row.run);
  return needs_only_keys && !row.is_write() && !row.has(flag::kOfThisNode | flag::kPubsub) &&
         (row.reach == Reach::kKeys || row.reach == Reach::kAllKeys);
}

Reply read_transaction(const Call& call, const Reading& reading) {
  const auto transaction = parse_transaction(call.args);
  CHECK_MSG(transaction.has_value(), "malformed transaction");
  if (reading.users.changed_at()) {
    if (auto user = check_rights(reading.users, call, reading.rules); !user) return user.error();
  }
  RequestBudget budget(reading.request_limits, MemoryGrowth(reading.context.memory, 0));
  Reading within = reading;
  within.budget = &budget;
  const bool is_aborted = is_any_changed(*transaction, reading.databases, reading.rules, &budget);
  Reply::Array replies;
  for (const Args words : transaction->commands) {
    if (is_aborted || budget.reached()) break;
    const Call part = parse_logged_call(words);
    within.database = part.database;
    replies.push_back(execute_part(*part.row, within, part.args));
    budget.add_reply(full_bytes(replies.back()));
  }
  if (std::uint64_t* done = reading.context.work_done) *done += budget.work_done();
  if (const auto limit = budget.reached()) return budget.refusal(*limit, true, reading.rules);
  return is_aborted ? Reply::null_array() : Reply::array(std::move(replies));
}

void TransactionWords::watch(std::string_view key, std::uint64_t version, std::uint32_t database) {
  words_.emplace_back(key);
  words_.push_back(std::to_string(version));
  if (database != 0) words_.back() += '@' + std::to_string(database);
}

void TransactionWords::command(Args command, std::uint32_t database) {
  const LoggedWords logged({.words = command, .database = database});
  const Args args = logged.words();
  constexpr std::size_t kUsualWords = 24;
  words_.reserve(kUsualWords);
  words_.push_back(std::to_string(args.size()));
  for (const std::string_view arg : args) bytes_ += sizeof(std::string) + arg.size();
  words_.insert(words_.end(), args.begin(), args.end());
}

void TransactionWords::local_reply(const Reply& reply) {
  std::string encoded;
  Writer out(encoded);
  encode(reply, out);
  command(std::array<std::string_view, 2>{kLocalReply, encoded});
}

// The fingerprint covers only the commands of the transaction. When a client repeats a transaction,
// the versions of the watched keys may have changed, if only by the transaction itself. The replies
// of commands that the node answers by itself may differ as well.
std::uint64_t fingerprint_of(const Transaction& transaction) {
  std::uint64_t sum = checksum(kExec, transaction.commands.size());
  for (const Args words : transaction.commands) {
    const Args covered = words[0] == kLocalReply ? words.first(1) : words;
    for (const auto word : covered) sum = checksum(word, sum);
  }
  return sum;
}

bool frees_space(const Call& call) {
  if (const auto transaction = parse_transaction(call.args)) {
    return std::ranges::all_of(transaction->commands, frees_space, parse_logged_call);
  }
  return call.row != nullptr && call.row->has(flag::kFreesSpace | flag::kReadonly);
}

bool is_executable(const Call& call) {
  // The client gets the errors of its own command inside ONCE as the reply.
  if (call.once && !call.args[0].starts_with('|')) return true;
  if (!call.is_valid()) return false;
  if (call.args[0] == kLocalReply) return parse_local_reply(call.args[1]).has_value();
  if (!call.row->has(flag::kTransaction)) return true;
  const auto transaction = parse_transaction(call.args);
  return transaction && std::ranges::all_of(transaction->commands, is_executable_inside);
}

std::optional<Batch> get_batch(Reader& in) {
  auto batch = get_validated_batch(in);
  const auto* commands = batch ? std::get_if<CommandBatch>(&*batch) : nullptr;
  if (commands != nullptr && !commands_are_valid(commands->commands, commands->count)) {
    in.fail();
    return std::nullopt;
  }
  return batch;
}

// clang-format off
constexpr Command kTransactionCommands[] = {
    {.name = kExec, .arity = -2, .flags = flag::kTransaction, .run = do_exec},
    {.name = kLocalReply, .arity = 2, .run = do_local_reply},
    {.name = kVersions, .arity = -2, .flags = flag::kNoTouch | kNoValues,
     .keys = all_keys(Use::kLook),
     .run = do_versions},
};
// clang-format on
extern constexpr Rows kTransactionRows{group::kTransactions, feature::kStrings,
                                       kTransactionCommands};

}  // namespace holdfast::kv
