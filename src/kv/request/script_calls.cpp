#include "kv/request/script_calls.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "base/check.hpp"
#include "base/version.hpp"
#include "base/work_meter.hpp"
#include "kv/core/info_text.hpp"
#include "kv/request/command_table.hpp"
#include "kv/request/rights.hpp"
#include "kv/request/script_replies.hpp"
#include "kv/request/slot_guard.hpp"
#include "kv/state/libraries.hpp"
#include "kv/state/scripts.hpp"
#include "kv/state/subscribers.hpp"
#include "kv/store/apply_events.hpp"

namespace holdfast::kv {
namespace {

constexpr Command pubsub_row(std::string_view name, int arity) {
  return {.name = name,
          .arity = arity,
          .flags = flag::kPubsub,
          .feature = feature::kSubscriberCounts,
          .group = &group::kPubsub};
}

// When a client sends one of these, its node answers it without the log. A script gets the same
// answer on every node.
constexpr std::array<Command, 12> kOwnCommands{{
    {.name = "cluster|keyslot",
     .arity = 3,
     .feature = feature::kRedis74Identity,
     .group = &group::kCluster},
    {.name = "info",
     .arity = -1,
     .feature = feature::kRedis74Identity,
     .group = &group::kServer,
     .categories = categories({"dangerous"})},
    {.name = "lastsave",
     .arity = 1,
     .flags = flag::kFast | flag::kAdmin,
     .feature = feature::kRedis74Identity,
     .group = &group::kServer},
    {.name = "echo", .arity = 2, .flags = flag::kFast, .group = &group::kConnection},
    {.name = "ping", .arity = -1, .flags = flag::kFast, .group = &group::kConnection},
    {.name = "select", .arity = 2, .flags = flag::kFast, .group = &group::kConnection},
    {.name = "time", .arity = 1, .flags = flag::kFast, .group = &group::kServer},
    pubsub_row("pubsub|channels", -2),
    pubsub_row("pubsub|numpat", 2),
    pubsub_row("pubsub|numsub", -2),
    pubsub_row("pubsub|shardchannels", -2),
    pubsub_row("pubsub|shardnumsub", -2),
}};

bool is_called_by(Args args, const Command& row) {
  const std::size_t bar = row.name.find('|');
  if (!same_word(args[0], row.name.substr(0, bar))) return false;
  return !row.is_subcommand() || (args.size() > 1 && same_word(args[1], row.name.substr(bar + 1)));
}

// The subscribers that the log has told about. It counts the work of looking at them.
struct LoggedSubscribers final : SubscriberView {
  static constexpr std::uint64_t kNameWork = 100;
  static constexpr std::uint64_t kByteWork = 4;  // to match a pattern

  explicit LoggedSubscribers(const Subscribers& subscribers) : all(subscribers) {}
  std::uint64_t count(Subscribers::Kind kind, std::string_view name) const override {
    work += kNameWork + name.size();
    return all.count(kind, name);
  }
  std::vector<std::string_view> names(Subscribers::Kind kind) const override {
    auto found = all.names(kind);
    for (const std::string_view name : found) work += kNameWork + kByteWork * name.size();
    return found;
  }

  const Subscribers& all;
  mutable std::uint64_t work = 0;
};

// If the rules in force don't have a command, other nodes may not know it.
const Command* find_allowed(Args args, std::uint32_t rules) {
  if (const Command* row = parse_call(args).outer())
    return has(rules, row->feature) ? row : nullptr;
  count_work(Effort::kOwnReply);
  const auto* own = std::ranges::find_if(kOwnCommands, [&](const Command& row) {
    return has(rules, row.feature) && is_called_by(args, row);
  });
  return own == kOwnCommands.end() ? nullptr : own;
}

// Comparing long keys with the patterns of a user takes time.
std::uint64_t work_of_check(Args args) {
  constexpr std::uint64_t kByteWork = 8;
  std::uint64_t bytes = 0;
  for (const std::string_view arg : args) bytes += arg.size();
  return kByteWork * bytes;
}

Reply refusal_of(const Denial& denial, const User& user, const Reading& reading) {
  if (has(reading.rules, feature::kCommonReplies)) {
    count_work(Effort::kAccessRules, reading.users.all().size());
    const auto named =
        std::ranges::find(reading.users.all(), &user, [](const auto& one) { return &one.second; });
    return Reply::error("ERR ACL failure in script: " + refusal_text(denial, named->first));
  }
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

// A script gets only the lines of INFO that are the same on all replicas. Whichever node has got
// the script, it runs on the newest data and may write, as on a master.
Reply replicated_info(const Reading& reading, std::uint64_t now_ms, Args args) {
  InfoText text(args.subspan(1));
  if (text.begin("Server")) {
    text.add("redis_version", kRedisVersion);
    text.add("server_name", "holdfast");
    text.add("server_time_usec", reading.databases[0].to_unix()(now_ms) * 1000);
  }
  if (text.begin("Memory")) {
    text.add("number_of_cached_scripts", reading.scripts.size());
    text.add("number_of_functions", reading.libraries.function_count());
    text.add("number_of_libraries", reading.libraries.all().size());
    text.add("maxmemory_policy", reading.databases.cache_settings().policy_of(reading.database));
  }
  if (text.begin("Persistence")) {
    text.add("loading", "0");
    text.add("aof_enabled", "1");
  }
  if (text.begin("Replication")) text.add("role", "master");
  if (!text.begin("Keyspace")) return text.take();
  for (std::uint32_t number = 0; number < reading.databases.count(); ++number) {
    const Keyspace& keyspace = reading.databases[number];
    if (keyspace.size() == 0) continue;
    text.add_database(number, keyspace.size(), keyspace.expiring(),
                      std::max(keyspace.mean_expiry_ms(), now_ms) - now_ms,
                      keyspace.hashes_expiring());
  }
  return text.take();
}

// Charges the script for what `action` counts. execute_part() has a meter of its own.
template <class Action>
auto metered(std::uint32_t rules, const Action& action) {
  const WorkMeter meter;
  auto result = action();
  if (meter.work() > 0 && has(rules, feature::kVisitedWork))
    script::charge_steps(static_cast<std::int64_t>(meter.work()));
  return result;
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
  write_to(reply, protocol, reading_.rules, metered(reading_.rules, [&] { return run(args); }));
}

Reply ScriptCalls::run(Args args) {
  // Lua holds a string once however often it is passed, but a command may copy each argument.
  if (has(reading_.rules, feature::kScratchMemory)) {
    std::uint64_t bytes = 0;
    for (const std::string_view arg : args) bytes += arg.size();
    // NOLINTNEXTLINE(misc-throw-by-value-catch-by-reference): the exception is an enumerator.
    if (bytes > reading_.budget->script_memory_bytes()) throw script::LimitReached::kMemory;
  }
  const Command* command = find_allowed(args, reading_.rules);
  if (command == nullptr) return Reply::error("ERR Unknown Redis command called from script");
  if (command->audit && execution_ != nullptr) return run_audited(*command, args);
  return run_known(*command, args);
}

Reply ScriptCalls::run_audited(const Command& spec, Args args) {
  const auto note = [&](AuditOutcome outcome) {
    ++execution_->audited_calls.counts[{spec.name, spec.audit.event, reading_.database, outcome}];
  };
  const auto is_denied = [&] {
    const WorkMeter uncounted;  // older releases don't count this check's work
    return rights_.user != nullptr && spec.accepts(args.size()) && rights_.user->check(spec, args);
  };
  try {
    Reply reply = run_known(spec, args);
    if (reply.is_error()) {
      note(is_denied() ? AuditOutcome::kDenied : AuditOutcome::kFailed);
    } else {
      note(AuditOutcome::kOk);
    }
    return reply;
  } catch (const script::LimitReached&) {
    note(AuditOutcome::kFailed);
    throw;
  }
}

// With only one return statement, the reply is not moved.
Reply ScriptCalls::run_known(const Command& spec, Args args) {
  const bool is_own = std::holds_alternative<std::monostate>(spec.run);
  std::optional<Reply> refusal = refuse(spec, args);
  const Notifier* notifier = execution_ == nullptr ? nullptr : &execution_->notifier;
  if (notifier != nullptr && !refusal) {
    const WorkMeter uncounted;  // each node has other monitors
    notifier->events->called(notifier->origin, reading_.database, spec.name, args);
  }
  Reply reply = refusal ? *refusal : is_own ? answer(spec.name, args) : run(spec, args);
  if (notifier != nullptr && reply.is_error())
    notifier->events->call_failed(notifier->origin, spec.name, reply, !refusal);
  const auto* receivers = std::get_if<Reply::Receivers>(&reply.value);
  if (receivers != nullptr && has(reading_.rules, feature::kSubscriberCounts))
    reply = count(*receivers);
  return reply;
}

Reply ScriptCalls::run(const Command& command, Args args) {
  // A client can't send longer arguments.
  const auto is_long = [&](std::string_view arg) {
    return arg.size() > execution_->value_bytes_max;
  };
  if (execution_ != nullptr && std::ranges::any_of(args, is_long)) return too_long(*execution_);
  if (SlotGuard* slots = reading_.slots;
      slots != nullptr &&
      !slots->admits_in_script(command, args, reading_.database, rights_.may_cross_slots)) {
    reading_.budget->stop(Limit::kOfCommand);  // the guard has the reply
    throw script::LimitReached::kSteps;
  }
  if (auto refusal = admit(command, args)) return std::move(*refusal);
  if (KeyNames* keys = reading_.context.keys_read; keys != nullptr && !command.is_write()) {
    for_each_key(command.keys, args, [&](std::size_t at) { keys->emplace(args[at]); });
  }
  if (command.is_write()) rights_.may_grow = true;
  return execute_call(command, args);
}

// The interpreter and the budget count the same work, so each learns here what the other has used.
Reply ScriptCalls::execute_call(const Command& command, Args args) {
  RequestBudget& budget = *reading_.budget;
  const auto work_before = static_cast<std::uint64_t>(script::steps_left());
  budget.spend(budget.work_left() - work_before);
  Reply reply = execution_ == nullptr ? execute_part(command, reading_, args)
                                      : execute_part(command, *execution_, args);
  // The budget remembers which limit it was.
  if (budget.reached()) throw script::LimitReached::kSteps;
  script::charge_steps(static_cast<std::int64_t>(work_before - budget.work_left()));
  return reply;
}

std::optional<Reply> ScriptCalls::refuse(const Command& spec, Args args) {
  if (!spec.accepts(args.size()) || (spec.name == "ping" && args.size() > 2)) {
    return Reply::error("ERR Wrong number of args calling Redis command from script");
  }
  // As in Redis 7.2, a script may call BLPOP and the like. They don't wait then.
  if (spec.has(flag::kNoScript) && !spec.has(flag::kBlocking)) {
    return Reply::error("ERR This Redis command is not allowed from script");
  }
  if (rights_.user != nullptr) {
    if (auto refusal = take_work(work_of_check(args))) return refusal;
    if (const auto denial = rights_.user->check(spec, args))
      return refusal_of(*denial, *rights_.user, reading_);
  }
  if (spec.is_write() && !rights_.may_write) {
    return Reply::error("ERR Write commands are not allowed from read-only scripts.");
  }
  if (spec.has(flag::kDenyOom) && !rights_.may_grow && needs_memory(spec)) return out_of_memory();
  return std::nullopt;
}

Reply ScriptCalls::answer(std::string_view own_command, Args args) {
  if (own_command == "select") return select(args[1]);
  if (own_command.starts_with("pubsub|")) return pubsub(args);
  if (own_command == "cluster|keyslot") {
    count_work(Effort::kKeySearch, args[2].size());
    return Reply::integer(key_slot(args[2]));
  }
  const std::uint64_t now_ms =
      std::max(reading_.context.now_ms, reading_.databases[reading_.database].now_ms());
  const std::uint64_t unix_ms = reading_.databases[0].to_unix()(now_ms);
  if (own_command == "time") return clock_reply(unix_ms);
  if (own_command == "lastsave") return size_reply(unix_ms / 1000);
  if (own_command == "info") {
    constexpr std::uint64_t kPartWork = 2000;  // for an argument, or for a database
    const auto in_use =
        static_cast<std::size_t>(std::ranges::count_if(reading_.databases, &Keyspace::size));
    auto refusal = take_work(kPartWork * (args.size() + in_use));
    return refusal ? std::move(*refusal) : replicated_info(reading_, now_ms, args);
  }
  return args.size() == 2 ? Reply::bulk_of(args[1]) : Reply::status("PONG");
}

Reply ScriptCalls::pubsub(Args args) {
  const LoggedSubscribers view(reading_.subscribers);
  const WorkMeter meter;
  Reply reply = answer_pubsub(args, view);
  if (has(reading_.rules, feature::kVisitedWork)) view.work = std::max(view.work, meter.work());
  return take_work(view.work).value_or(std::move(reply));
}

Reply ScriptCalls::count(const Reply::Receivers& receivers) {
  const Subscribers& all = reading_.subscribers;
  const std::uint64_t pattern_work =
      LoggedSubscribers::kNameWork + LoggedSubscribers::kByteWork * receivers.channel.size();
  if (auto refusal = take_work(pattern_work * all.size(Subscribers::Kind::kPattern))) {
    return std::move(*refusal);
  }
  const WorkMeter uncounted;  // the index's history decides which patterns are tried
  return Reply::integer(
      static_cast<std::int64_t>(all.receivers(receivers.channel, receivers.is_sharded)));
}

std::optional<Reply> ScriptCalls::take_work(std::uint64_t work) {
  script::charge_steps(static_cast<std::int64_t>(work));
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
  const Command* spec = metered(reading_.rules, [&] { return find_allowed(args, reading_.rules); });
  if (spec == nullptr) return std::nullopt;
  if (rights_.user == nullptr) return true;
  return !take_work(work_of_check(args)) &&
         metered(reading_.rules, [&] { return !rights_.user->check(*spec, args); });
}

void ScriptCalls::log(script::LogLevel level, std::string_view text) {
  constexpr std::size_t kLinesMax = 100;
  constexpr std::size_t kLineBytesMax = 1024;
  if (execution_ == nullptr || ++log_lines_ > kLinesMax) return;
  const Notifier& notifier = execution_->notifier;
  notifier.events->logged(notifier.origin, level, text.substr(0, kLineBytesMax));
}

}  // namespace holdfast::kv
