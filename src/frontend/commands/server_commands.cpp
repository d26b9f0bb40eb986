#include "frontend/commands/rows.hpp"
#include "frontend/text.hpp"

namespace holdfast::frontend {
namespace {

std::optional<Reply> refuse_debug(const LocalCall& call) {
  if (call.settings.enable_debug) return std::nullopt;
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
  const auto seconds = parse_seconds(call.args[2]);
  if (!seconds) return Reply::error("ERR value is not a valid float");
  call.services.process.sleep(Duration(static_cast<std::int64_t>(*seconds * 1e6)));
  return Reply::ok();
}

// DEBUG SET-ACTIVE-EXPIRE has no effect: keys always expire on time.
Reply do_debug_accept(LocalCall& call) {
  if (auto refusal = refuse_debug(call)) return std::move(*refusal);
  return Reply::ok();
}

// While a script runs, its node does nothing else. So it is over when a client gets an answer.
Reply do_script_kill(LocalCall&) {
  return Reply::error("NOTBUSY No scripts in execution right now.");
}

// No client waits for these snapshots, so the requests have no key.
Reply do_bgsave(LocalCall& call) {
  const bool is_scheduled = call.args.size() == 2 && same_word(call.args[1], "schedule");
  if (call.args.size() > 1 && !is_scheduled) return syntax_error();
  call.services.replica.submit({}, MakeSnapshot());
  return Reply::status("Background saving started");
}

Reply do_bgrewriteaof(LocalCall& call) {
  call.services.replica.submit({}, MakeSnapshot());
  return Reply::status("Background append only file rewriting started");
}

Reply do_lastsave(LocalCall& call) {
  return number_reply(call.services.process.unix_time_us() / 1'000'000);
}

Reply do_lolwut(LocalCall& call) {
  return Reply::verbatim("Holdfast ver. " + call.settings.version + "\n");
}

Reply do_module_list(LocalCall&) {
  return Reply::array({});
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
  const std::uint64_t bound = call.services.shared.statistics.tunables.maxmemory;
  const std::uint64_t used = call.services.process.used_memory();
  if (bound != 0 && used > bound) {
    return Reply::verbatim(
        "Used memory is above maxmemory: writes that may need more memory are refused with -OOM. "
        "Delete keys, or raise the limit with CONFIG SET maxmemory.\n");
  }
  if (bound == 0) {
    return Reply::verbatim(
        "No memory limit is set. With CONFIG SET maxmemory <bytes>, or --maxmemory, writes are "
        "refused before the machine runs out of memory.\n");
  }
  return Reply::verbatim("Used memory is within the limit: " + std::to_string(used) + " of " +
                         std::to_string(bound) + " bytes are used.\n");
}

// The allocator returns freed memory by itself, so there is nothing to do.
Reply do_memory_purge(LocalCall&) {
  return Reply::ok();
}

Reply do_monitor(LocalCall& call) {
  if (!call.client.is_monitor) ++call.services.shared.statistics.monitors;
  call.client.is_monitor = true;
  return Reply::ok();
}

}  // namespace

constexpr std::array kServerTable = {
    row("bgrewriteaof", 1, kAdmin, do_bgrewriteaof, "server", "1.0.0", "",
        "Begins a snapshot of this node, which replaces its log."),
    row("bgsave", -1, kAdmin, do_bgsave, "server", "1.0.0", "[SCHEDULE]",
        "Begins a snapshot of this node."),
    in_categories({"admin", "dangerous"},
                  row("debug", -2, kNone, nullptr, "server", "1.0.0", "",
                      "A container for debugging commands.", Kind::kContainer)),
    help_of("debug|help", "server", "5.0.0"),
    row("debug|set-active-expire", 3, kAdmin, do_debug_accept, "server", "1.0.0", "0 | 1",
        "Accepted, but has no effect: keys always expire on time."),
    row("debug|sleep", 3, kAdmin, do_debug_sleep, "server", "1.0.0", "seconds",
        "Blocks the server for some seconds."),
    in_categories({}, row("function", -2, kNone, nullptr, "scripting", "7.0.0", "",
                          "A container for function commands.", Kind::kContainer)),
    help_of("function|help", "scripting", "7.0.0"),
    row("function|kill", 2, kNone, do_script_kill, "scripting", "7.0.0", "",
        "Refused: a node answers only when no function is running."),
    row("lastsave", 1, kAdmin | kFast, do_lastsave, "server", "1.0.0", "",
        "Returns the current time, because every acknowledged write is on disk."),
    in_categories({"read"}, row("lolwut", -1, kFast, do_lolwut, "server", "5.0.0",
                                "[VERSION version]", "Displays the version.")),
    row("memory", -2, kNone, nullptr, "server", "4.0.0", "",
        "A container for memory diagnostics commands.", Kind::kContainer),
    row("memory|doctor", 2, kNone, do_memory_doctor, "server", "4.0.0", "",
        "Outputs a memory problems report."),
    help_of("memory|help", "server", "4.0.0"),
    row("memory|purge", 2, kNone, do_memory_purge, "server", "4.0.0", "",
        "Accepted, but has no effect: the allocator releases memory by itself."),
    row("memory|stats", 2, kNone, do_memory_stats, "server", "4.0.0", "",
        "Returns details about memory usage."),
    row("module", -2, kNone, nullptr, "server", "4.0.0", "", "A container for module commands.",
        Kind::kContainer),
    help_of("module|help", "server", "5.0.0"),
    row("module|list", 2, kAdmin, do_module_list, "server", "4.0.0", "",
        "Returns an empty list: there are no modules."),
    row("monitor", 1, kAdmin, do_monitor, "server", "1.0.0", "",
        "Listens for all requests received by the server in real-time."),
    in_categories({}, row("object", -2, kNone, nullptr, "generic", "2.2.3", "",
                          "A container for object introspection commands.", Kind::kContainer)),
    help_of("object|help", "generic", "6.2.0"),
    in_categories({}, row("script", -2, kNone, nullptr, "scripting", "2.6.0", "",
                          "A container for Lua scripts management commands.", Kind::kContainer)),
    help_of("script|help", "scripting", "5.0.0"),
    row("script|kill", 2, kNone, do_script_kill, "scripting", "2.6.0", "",
        "Refused: a node answers only when no script is running."),
    row("shutdown", -1, kAdmin | kLogged, do_shutdown, "server", "1.0.0",
        "[NOSAVE | SAVE] [NOW] [FORCE]", "Shuts down the server."),
    row("time", 1, kFast, do_time, "server", "2.6.0", "", "Returns the server time."),
    in_categories({}, row("xgroup", -2, kNone, nullptr, "stream", "5.0.0", "",
                          "A container for consumer groups commands.", Kind::kContainer)),
    help_of("xgroup|help", "stream", "5.0.0"),
    in_categories({}, row("xinfo", -2, kNone, nullptr, "stream", "5.0.0", "",
                          "A container for stream introspection commands.", Kind::kContainer)),
    help_of("xinfo|help", "stream", "5.0.0"),
};
constinit const LocalRows kServerRows = kServerTable;

}  // namespace holdfast::frontend
