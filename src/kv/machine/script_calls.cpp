#include "kv/machine/script_calls.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "base/check.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/core/key_positions.hpp"
#include "kv/core/text.hpp"
#include "kv/machine/full_memory.hpp"
#include "kv/machine/script_replies.hpp"

namespace holdfast::kv {
namespace {

// When a client sends one of these, its node answers it without the log. A script gets the same
// answer on every node.
constexpr std::array<CommandSpec, 4> kOwnCommands{{
    {"echo", 2, flag::kFast, {}, "connection", "", "", ""},
    {"ping", -1, flag::kFast, {}, "connection", "", "", ""},
    {"select", 2, flag::kFast, {}, "connection", "", "", ""},
    {"time", 1, flag::kFast, {}, "server", "", "", ""},
}};

const CommandSpec* find_own(Args args) {
  const auto found = std::ranges::find_if(
      kOwnCommands, [&](const CommandSpec& own) { return same_word(args[0], own.name); });
  return found == kOwnCommands.end() ? nullptr : found;
}

// A script must not send the commands that only nodes make. If the rules in force don't have a
// command, other nodes may not know it.
const Command* find_allowed(Args args, std::uint32_t rules) {
  const Command* command = args[0].starts_with('|') ? nullptr : find_handler(args);
  return command != nullptr && command->rules <= rules ? command : nullptr;
}

// Comparing long keys with the patterns of a user takes time.
std::uint64_t work_of_check(Args args) {
  constexpr std::uint64_t kByteWork = 8;
  std::uint64_t bytes = 0;
  for (const std::string_view arg : args) bytes += arg.size();
  return kByteWork * bytes;
}

Reply refusal_of(const Denial& denial) {
  const std::string text = "ERR The user executing the script can't ";
  switch (denial.reason) {
    case Denial::Reason::kCommand:
      return Reply::error(text + "run this command or subcommand");
    case Denial::Reason::kKey:
      return Reply::error(text +
                          "access at least one of the keys mentioned in the command arguments");
    case Denial::Reason::kChannel:
      break;
  }
  return Reply::error(text + "publish to the channel mentioned in the command");
}

Reply clock_reply(std::uint64_t ms) {
  return Reply::array(
      {Reply::bulk(std::to_string(ms / 1000)), Reply::bulk(std::to_string(ms % 1000 * 1000))});
}

}  // namespace

ScriptCalls::ScriptCalls(const Reading& reading, Execution* execution, Rights rights)
    : reading_(reading),
      execution_(execution),
      rights_(rights),
      database_outside_(reading.database),
      replied_bytes_outside_(0) {
  CHECK(execution != nullptr || !rights.may_write);
  // The limit is for the reply of the script, not for what it reads.
  if (execution != nullptr) {
    replied_bytes_outside_ = std::exchange(execution->replied_bytes_max, kReplyBytesMax);
  }
}

ScriptCalls::~ScriptCalls() {
  if (execution_ == nullptr) return;
  execution_->database = database_outside_;
  execution_->replied_bytes_max = replied_bytes_outside_;
}

// The reply is complete before any of it is written, because writing may end the script.
void ScriptCalls::call(Args args, script::Protocol protocol, script::ReplySink& reply) {
  write_to(reply, protocol, reading_.rules, run(args));
}

Reply ScriptCalls::run(Args args) {
  const CommandSpec* own = find_own(args);
  const Command* command = own != nullptr ? nullptr : find_allowed(args, reading_.rules);
  if (own == nullptr && command == nullptr) {
    return Reply::error("ERR Unknown Redis command called from script");
  }
  const CommandSpec& spec = own != nullptr ? *own : command->spec;
  std::optional<Reply> refusal = refuse(spec, args);
  const Notifier* notifier = execution_ == nullptr ? nullptr : &execution_->notifier;
  if (notifier != nullptr && !refusal) notifier->called(reading_.database, spec.name, args);
  Reply reply = refusal ? *refusal : own != nullptr ? answer(own->name, args) : run(*command, args);
  if (notifier != nullptr && reply.is_error()) notifier->call_failed(spec.name, reply, !refusal);
  return reply;
}

Reply ScriptCalls::run(const Command& command, Args args) {
  if (auto refusal = refuse_for_size(command, args)) return std::move(*refusal);
  if (KeyNames* keys = reading_.context.keys_read; keys != nullptr && !command.spec.is_write()) {
    for_each_key(command.spec, args, [&](std::size_t at) { keys->emplace(args[at]); });
  }
  if (execution_ == nullptr) reading_.context.seed += std::uint64_t{1} << 48;
  if (command.spec.is_write()) rights_.may_grow = true;
  if (reading_.step != nullptr) return run_in_step(command, args);
  const std::uint64_t weight = reading_.databases.weight(reading_.rules);
  Reply reply = execution_ == nullptr ? execute(command, reading_, args)
                                      : execute(command, *execution_, args);
  std::uint64_t work = reading_.databases.growth_since(weight, reading_.rules);
  if (reading_.rules >= kRulesWithWorkLimits) work += full_bytes(reply);
  work_left() -= std::min(work_left(), work);
  return reply;
}

// The interpreter and the step count the same work, so each learns here what the other has used.
Reply ScriptCalls::run_in_step(const Command& command, Args args) {
  Step& step = *reading_.step;
  const auto work_before = static_cast<std::uint64_t>(script::steps_left());
  step.spend(step.work_left() - work_before);
  Reply reply = execution_ == nullptr ? execute_part(command, reading_, args)
                                      : execute_part(command, *execution_, args);
  // The step remembers which limit it was.
  if (step.reached()) throw script::LimitReached::kSteps;
  script::charge_steps(static_cast<std::int64_t>(work_before - step.work_left()));
  return reply;
}

std::optional<Reply> ScriptCalls::refuse(const CommandSpec& spec, Args args) {
  if (!arity_matches(spec, args.size()) || (spec.name == "ping" && args.size() > 2)) {
    return Reply::error("ERR Wrong number of args calling Redis command from script");
  }
  // As in Redis 7.2, a script may call BLPOP and the like. They don't wait then.
  const bool is_allowed_anyway =
      (spec.flags & flag::kBlocking) != 0 && reading_.rules >= kRulesCloserToRedis;
  if ((spec.flags & flag::kNoScript) != 0 && !is_allowed_anyway) {
    return Reply::error("ERR This Redis command is not allowed from script");
  }
  if (rights_.user != nullptr) {
    if (auto refusal = take_work(work_of_check(args))) return refusal;
    if (const auto denial = rights_.user->check(spec, args)) return refusal_of(*denial);
  }
  if (spec.is_write() && !rights_.may_write) {
    return Reply::error("ERR Write commands are not allowed from read-only scripts.");
  }
  if ((spec.flags & flag::kDenyOom) != 0 && !rights_.may_grow) {
    if (reading_.step == nullptr || !takes_out(spec)) return out_of_memory();
  }
  return std::nullopt;
}

Reply ScriptCalls::answer(std::string_view own_command, Args args) {
  if (own_command == "select") return select(args[1]);
  if (own_command == "time") {
    return clock_reply(
        std::max(reading_.context.now_ms, reading_.databases[reading_.database].now_ms()));
  }
  return args.size() == 2 ? Reply::bulk_of(args[1]) : Reply::status("PONG");
}

std::optional<Reply> ScriptCalls::refuse_for_size(const Command& command, Args args) {
  std::uint64_t work = 0;
  for (const std::string_view arg : args) {
    // A client can't send longer arguments.
    if (execution_ != nullptr && arg.size() > execution_->value_bytes_max) {
      return too_long(*execution_);
    }
    work += arg.size();
  }
  if (reading_.step != nullptr) return std::nullopt;  // execute_part() counts the work
  return take_work(work +
                   work_of(command, reading_.databases[reading_.database], reading_.rules, args));
}

std::optional<Reply> ScriptCalls::take_work(std::uint64_t work) {
  if (reading_.step != nullptr) {
    script::charge_steps(static_cast<std::int64_t>(work));
    return std::nullopt;
  }
  if (work > work_left()) {
    return Reply::error("ERR the script takes too much work; this command of it was not executed");
  }
  work_left() -= work;
  return std::nullopt;
}

// Nodes can offer fewer databases (--databases), but a script must have the same result everywhere.
Reply ScriptCalls::select(std::string_view number) {
  const auto database = parse_database(number, kDatabasesMax);
  if (!database) return database.error();
  reading_.database = *database;
  if (execution_ != nullptr) execution_->database = *database;
  return Reply::ok();
}

std::optional<bool> ScriptCalls::may_call(Args args) {
  const CommandSpec* spec = find_own(args);
  if (spec == nullptr) {
    const Command* command = find_allowed(args, reading_.rules);
    if (command == nullptr) return std::nullopt;
    spec = &command->spec;
  }
  if (rights_.user == nullptr) return true;
  return !take_work(work_of_check(args)) && !rights_.user->check(*spec, args);
}

void ScriptCalls::log(script::LogLevel level, std::string_view text) {
  constexpr std::size_t kLinesMax = 100;
  constexpr std::size_t kLineBytesMax = 1024;
  if (execution_ == nullptr || ++log_lines_ > kLinesMax) return;
  execution_->notifier.logged(level, text.substr(0, kLineBytesMax));
}

}  // namespace holdfast::kv
