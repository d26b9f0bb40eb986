// The executors for rules older than feature::kUndo. Under those rules, a request that reaches a
// limit keeps the changes that it has made, and only its remaining commands fail. The total work of
// a log entry is limited too.

#include "kv/compat/executors.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "kv/commands/estimates.hpp"
#include "kv/compat/first_release.hpp"
#include "kv/request/script_replies.hpp"
#include "kv/request/transaction.hpp"
#include "resp/errors.hpp"

namespace holdfast::kv {
namespace without_undo {
namespace {

Reply too_much_work(const Command& command) {
  return Reply::error(resp::ErrorCode::kTooMuchWork, {command.name, kWorkRemedy});
}

// Executes one command of a transaction, within the transaction's remaining work and reply bytes.
//
// A read's reply size is checked after the read has run. If the reply is too long, the later reads
// are refused without running, so that they waste no more time.
//
// A write can't be refused after it has run. So a write that returns a stored value checks
// `replied_bytes_max` itself, before it changes anything. Other writes need no check, because their
// replies are not much longer than their arguments.
Reply execute_within(const Command& command, Execution& execution, Args words) {
  const std::uint64_t work_left = kWorkMax - execution.noted_work;
  const std::uint64_t work = work_of(command, execution.keyspace(), execution.rules, words);
  if (work_left == 0 || work > work_left) {
    return Reply::error(
        "ERR the transaction takes too much work; this command of it was not executed");
  }
  execution.note_work(work);
  std::size_t& reply_bytes_left = execution.replied_bytes_max;
  const bool reads = !command.is_write();
  if (reads && reply_bytes_left == 0) return transaction_replies_too_long();
  const std::uint64_t weight = execution.databases.weight(execution.rules);
  Reply reply = execute(command, execution, words);
  // Charge the added bytes as work, because SETRANGE and SETBIT can make long values from short
  // arguments. The command has already run, so this charge may go beyond the work limit.
  execution.note_work(execution.databases.growth_since(weight, execution.rules));
  const std::size_t bytes = full_bytes(reply);
  const bool is_refused = reads && bytes > reply_bytes_left;
  reply_bytes_left -= std::min(reply_bytes_left, bytes);
  if (is_refused) return transaction_replies_too_long();
  return reply;
}

Reply execute_command(const Command& command, Execution& execution, Args args) {
  if (!command.has(flag::kTransaction)) return execute(command, execution, args);
  const auto transaction = parse_transaction(args);
  CHECK_MSG(transaction.has_value(), "malformed transaction");
  if (has_changed_watch(*transaction, execution)) return Reply::null_array();
  const std::size_t limit_outside =
      std::exchange(execution.replied_bytes_max, kTransactionReplyBytesMax);
  const std::uint32_t database_outside = execution.database;
  Reply::Array replies;
  for (const Args words : transaction->commands) {
    const Call call = parse_logged_call(words);
    execution.database = call.database;
    execution.notifier.position = replies.size();
    replies.push_back(is_in_force(call, execution.rules)
                          ? execute_within(*call.row, execution, call.args)
                          : not_in_force(words[0]));
  }
  execution.database = database_outside;
  execution.replied_bytes_max = limit_outside;
  return Reply::array(std::move(replies));
}

Reply write(const Command& command, Execution& execution, Args args) {
  if (!has(execution.rules, feature::kWorkLimits)) return execute_command(command, execution, args);
  if (execution.work_done >= kEntryWorkMax) return Reply::error(resp::ErrorCode::kEntryTooLong);
  const std::uint64_t estimate = work_of(command, execution.keyspace(), execution.rules, args);
  if (estimate > kWorkMax) return too_much_work(command);
  const std::uint64_t weight = execution.databases.weight(execution.rules);
  Reply reply = execute_command(command, execution, args);
  execution.work_done += std::max({estimate, execution.noted_work,
                                   execution.databases.growth_since(weight, execution.rules),
                                   std::uint64_t{full_bytes(reply)}});
  return reply;
}

Reply read(const Command& command, const Reading& reading, Args args) {
  const std::uint64_t estimate =
      work_of(command, reading.databases[reading.database], kRules, args);
  if (estimate > kWorkMax) return too_much_work(command);
  Reply reply = execute(command, reading, args);
  if (std::uint64_t* done = reading.context.work_done) *done += estimate + full_bytes(reply);
  return reply;
}

// Executes the commands that a script calls, and counts their work. A command that needs more work
// than is left gets an error, but the script continues.
class CountedCalls final : public ScriptCalls {
 public:
  using ScriptCalls::ScriptCalls;

  // The work of the script so far, and of the transaction around it. It is at most kWorkMax.
  std::uint64_t& work_done() { return execution() != nullptr ? execution()->noted_work : of_read_; }
  void add_work(std::uint64_t work) { work_done() += std::min(work, kWorkMax - work_done()); }

 private:
  std::optional<Reply> take_work(std::uint64_t work) override {
    if (work > kWorkMax - work_done()) {
      return Reply::error(
          "ERR the script takes too much work; this command of it was not executed");
    }
    add_work(work);
    return std::nullopt;
  }

  std::optional<Reply> admit(const Command& command, Args args) override {
    std::uint64_t work =
        work_of(command, reading().databases[reading().database], reading().rules, args);
    for (const std::string_view arg : args) work += arg.size();
    return take_work(work);
  }

  Reply execute_call(const Command& command, Args args) override {
    const std::uint64_t weight = reading().databases.weight(reading().rules);
    Reply reply = execution() == nullptr ? execute(command, reading(), args)
                                         : execute(command, *execution(), args);
    add_work(reading().databases.growth_since(weight, reading().rules) + full_bytes(reply));
    return reply;
  }

  bool needs_memory(const Command&) const override { return true; }

  std::uint64_t of_read_ = 0;
};

Reply run_script(const Reading& reading, Execution* execution, ScriptCalls::Rights rights,
                 RunScript run) {
  constexpr std::uint64_t kStepsMax = 50'000'000;
  // The work charged for one Lua step. Under these rules, one unit of work is one byte processed.
  constexpr std::uint64_t kWorkOfStep = kWorkMax / kStepsMax;
  ScriptReply result(execution == nullptr ? kReplyBytesMax
                                          : std::min(kReplyBytesMax, execution->replied_bytes_max));
  CountedCalls calls(reading, execution, rights);
  const std::uint64_t steps = std::min(kStepsMax, (kWorkMax - calls.work_done()) / kWorkOfStep);
  const script::Outcome outcome = run({.steps_max = static_cast<std::int64_t>(steps),
                                       .memory_bytes_max = script::kOlderMemoryBytesMax},
                                      calls, result);
  calls.add_work(static_cast<std::uint64_t>(outcome.steps) * kWorkOfStep);
  if (std::uint64_t* done = reading.context.work_done) *done += calls.work_done();
  return result.take();
}

constexpr Executor kExecutor{.write = write, .read = read, .run_script = run_script};
constexpr Executor kForFirstRelease{
    .write = execute_as_first_release, .read = read, .run_script = run_script};

}  // namespace
}  // namespace without_undo

const Executor& executor_for(std::uint32_t rules, bool is_of_first_release) {
  if (is_of_first_release) return without_undo::kForFirstRelease;
  return has(rules, feature::kUndo) ? kExecutorWithUndo : without_undo::kExecutor;
}

}  // namespace holdfast::kv
