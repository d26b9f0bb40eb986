#include <charconv>

#include "frontend/commands/modules.hpp"
#include "frontend/commands/rows.hpp"
#include "frontend/core/text.hpp"
#include "health/refusals.hpp"

namespace holdfast::frontend {
namespace {

std::optional<Reply> refuse_debug(const LocalCall& call) {
  if (call.settings.enable_debug_command) return std::nullopt;
  return Reply::error("ERR DEBUG command not allowed on this server");
}

// [seconds, microseconds]
Reply do_time(LocalCall& call) {
  constexpr std::uint64_t kMicros = 1'000'000;
  const std::uint64_t now = call.services.process.unix_time_us();
  return Reply::array(
      {Reply::bulk(std::to_string(now / kMicros)), Reply::bulk(std::to_string(now % kMicros))});
}

Reply do_debug_sleep(LocalCall& call) {
  if (auto refusal = refuse_debug(call)) return std::move(*refusal);
  const std::string_view text = call.args[2];
  double seconds = 0;
  const char* end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, seconds, std::chars_format::fixed);
  // The negated comparison is also true for NaN, which must be rejected.
  if (error != std::errc() || stop != end || !(seconds >= 0 && seconds <= 3600))
    return Reply::error("ERR value is not a valid float");
  call.services.process.sleep(Duration(static_cast<std::int64_t>(seconds * 1e6)));
  return Reply::ok();
}

// DEBUG SET-ACTIVE-EXPIRE has no effect: keys always expire on time.
Reply do_debug_accept(LocalCall& call) {
  return refuse_debug(call).value_or(Reply::ok());
}

// While a script runs, its node does nothing else. So it is over when a client gets an answer.
Reply do_script_kill(LocalCall&) {
  return Reply::error("NOTBUSY No scripts in execution right now.");
}

// No client waits for these snapshots, so the requests have no key.
Reply do_bgsave(LocalCall& call) {
  const bool is_scheduled = call.args.size() == 2 && same_word(call.args[1], "schedule");
  if (call.args.size() > 1 && !is_scheduled) return syntax_error();
  call.services.replica.submit({}, replica::SnapshotRequest());
  return Reply::status("Background saving started");
}

Reply do_bgrewriteaof(LocalCall& call) {
  call.services.replica.submit({}, replica::SnapshotRequest());
  return Reply::status("Background append only file rewriting started");
}

Reply do_lastsave(LocalCall& call) {
  return number_reply(call.services.process.unix_time_us() / 1'000'000);
}

Reply do_lolwut(LocalCall& call) {
  return Reply::verbatim("Holdfast ver. " + call.settings.version + "\n");
}

// SHUTDOWN [NOSAVE | SAVE | NOW | FORCE] …: all data is always saved, so the options do nothing.
Reply do_shutdown(LocalCall& call) {
  for (const std::string_view option : call.args.subspan(1)) {
    const bool known = same_word(option, "nosave") || same_word(option, "save") ||
                       same_word(option, "now") || same_word(option, "force");
    if (!known) return syntax_error();
  }
  call.services.process.shutdown();
  // Send no reply: clients treat any reply as a failure, and a closed connection as success.
  call.client.replies_off = true;
  call.client.closing = true;
  return Reply::ok();
}

Reply do_memory_stats(LocalCall& call) {
  const replica::Status status = call.services.replica.status();
  return Reply::map({Reply::bulk("total.allocated"),
                     number_reply(call.services.process.used_memory()), Reply::bulk("keys.count"),
                     number_reply(status.keys), Reply::bulk("dataset.bytes"),
                     number_reply(status.state_bytes), Reply::bulk("log.bytes"),
                     number_reply(status.log_memory_bytes), Reply::bulk("pending.bytes"),
                     number_reply(status.pending_bytes), Reply::bulk("sessions.bytes"),
                     number_reply(status.session_reply_bytes)});
}

Reply do_memory_doctor(LocalCall& call) {
  const health::Facts facts = call.services.cluster.health_view().own();
  const auto [used, bound] = facts.room_in_memory();
  if (health::is_memory_full(facts)) {
    return Reply::verbatim(
        "The room in memory is full: writes that may need more are refused with -OOM. "
        "Delete keys, or raise the limit with --memory-limit or CONFIG SET maxmemory.\n");
  }
  if (bound == 0) {
    return Reply::verbatim(
        "No memory limit is set. With CONFIG SET maxmemory <bytes>, or --maxmemory, writes are "
        "refused before the machine runs out of memory.\n");
  }
  return Reply::verbatim("There is room in memory: " + std::to_string(bound - used) + " of " +
                         std::to_string(bound) + " bytes are left for the data.\n");
}

Reply do_monitor(LocalCall& call) {
  call.services.shared.statistics.monitors.insert(call.client.id);
  call.client.is_monitor = true;
  return Reply::ok();
}

}  // namespace

// clang-format off
constexpr LocalCommand kServerTable[] = {
    {.spec = {.name = "bgrewriteaof", .arity = 1, .flags = kAdmin, .since = "1.0.0",
     .summary = "Begins a snapshot of this node, which replaces its log."}, .run = do_bgrewriteaof},
    {.spec = {.name = "bgsave", .arity = -1, .flags = kAdmin, .since = "1.0.0",
     .syntax = "[SCHEDULE]", .summary = "Begins a snapshot of this node."}, .run = do_bgsave},
    {.spec = {.name = "debug", .arity = -2, .categories = categories({"admin", "dangerous"}),
     .since = "1.0.0", .summary = "Aids for tests."}, .kind = Kind::kContainer},
    help_of("debug|help", group::kServer, "5.0.0"),
    {.spec = {.name = "debug|set-active-expire", .arity = 3, .flags = kAdmin, .since = "1.0.0",
     .syntax = "0 | 1", .summary = "Accepted, but has no effect: keys always expire on time."},
     .run = do_debug_accept},
    {.spec = {.name = "debug|sleep", .arity = 3, .flags = kAdmin, .since = "1.0.0",
     .syntax = "seconds", .summary = "Freezes this node for a while, for tests."},
     .run = do_debug_sleep},
    {.spec = {.name = "function", .arity = -2, .group = &group::kScripting, .categories = 0,
     .since = "7.0.0", .summary = "Libraries of Lua functions."}, .kind = Kind::kContainer},
    help_of("function|help", group::kScripting, "7.0.0"),
    {.spec = {.name = "function|kill", .arity = 2, .group = &group::kScripting, .since = "7.0.0",
     .summary = "Refused: a node answers only when no function is running."},
     .run = do_script_kill},
    {.spec = {.name = "lastsave", .arity = 1, .flags = kAdmin | kFast, .since = "1.0.0",
     .summary = "Returns the current time, because every acknowledged write is on disk."},
     .run = do_lastsave},
    {.spec = {.name = "lolwut", .arity = -1, .flags = kFast, .categories = categories({"read"}),
     .since = "5.0.0", .syntax = "[VERSION version]", .summary = "Tells which Holdfast this is."},
     .run = do_lolwut, .at_once = AtOnce::kUnaffected},
    {.spec = {.name = "memory", .arity = -2, .since = "4.0.0", .summary = "The use of memory."},
     .kind = Kind::kContainer},
    {.spec = {.name = "memory|doctor", .arity = 2, .since = "4.0.0",
     .summary = "Says in words how much memory is used."}, .run = do_memory_doctor},
    help_of("memory|help", group::kServer, "4.0.0"),
    {.spec = {.name = "memory|purge", .arity = 2, .since = "4.0.0",
     .summary = "Accepted, but has no effect: the allocator releases memory by itself."},
     .run = do_nothing},
    {.spec = {.name = "memory|stats", .arity = 2, .since = "4.0.0",
     .summary = "Shows figures about this node's memory."}, .run = do_memory_stats},
    {.spec = {.name = "module", .arity = -2, .since = "4.0.0",
     .summary = "The built-in modules."}, .kind = Kind::kContainer},
    help_of("module|help", group::kServer, "5.0.0"),
    {.spec = {.name = "module|list", .arity = 2, .flags = kAdmin, .since = "4.0.0",
     .summary = "Names the built-in modules of Redis."}, .run = describe_modules},
    {.spec = {.name = "monitor", .arity = 1, .flags = kAdmin | flag::kAlone,
     .audit = audit::kFetch, .since = "1.0.0",
     .summary = "Streams a line for each command that this node gets."}, .run = do_monitor,
     .kind = Kind::kMonitor},
    {.spec = {.name = "object", .arity = -2, .group = &group::kGeneric, .categories = 0,
     .since = "2.2.3", .summary = "Facts about a value."}, .kind = Kind::kContainer},
    help_of("object|help", group::kGeneric, "6.2.0"),
    {.spec = {.name = "feed", .arity = -2, .group = &group::kStream, .categories = 0,
     .since = "0.3.0", .summary = "Streams of the changes of keys."}, .kind = Kind::kContainer},
    help_of("feed|help", group::kStream, "0.3.0"),
    {.spec = {.name = "import", .arity = -2, .categories = 0, .since = "0.3.0",
     .summary = "The commands that `holdfast import` sends."}, .kind = Kind::kContainer},
    help_of("import|help", group::kServer, "0.3.0"),
    {.spec = {.name = "script", .arity = -2, .group = &group::kScripting, .categories = 0,
     .since = "2.6.0", .summary = "The scripts that EVALSHA can run."}, .kind = Kind::kContainer},
    help_of("script|help", group::kScripting, "5.0.0"),
    {.spec = {.name = "script|kill", .arity = 2, .group = &group::kScripting, .since = "2.6.0",
     .summary = "Refused: a node answers only when no script is running."}, .run = do_script_kill},
    {.spec = {.name = "shutdown", .arity = -1, .flags = kAdmin | flag::kAlone,
     .audit = audit::kShutdown,
     .since = "1.0.0", .syntax = "[NOSAVE | SAVE] [NOW] [FORCE]",
     .summary = "Stops this node; a leader hands over first."}, .run = do_shutdown},
    {.spec = {.name = "time", .arity = 1, .flags = kFast, .since = "2.6.0",
     .summary = "Reads this node's clock."}, .run = do_time, .at_once = AtOnce::kUnaffected},
    {.spec = {.name = "xgroup", .arity = -2, .group = &group::kStream, .categories = 0,
     .since = "5.0.0", .summary = "The consumer groups of a stream."}, .kind = Kind::kContainer},
    help_of("xgroup|help", group::kStream, "5.0.0"),
    {.spec = {.name = "xinfo", .arity = -2, .group = &group::kStream, .categories = 0,
     .since = "5.0.0", .summary = "Facts about a stream."}, .kind = Kind::kContainer},
    help_of("xinfo|help", group::kStream, "5.0.0"),
};
// clang-format on
constexpr LocalRows kServerRows{group::kServer, kServerTable};

}  // namespace holdfast::frontend
