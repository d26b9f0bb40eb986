#include "frontend/commands/handlers.hpp"
#include "frontend/text.hpp"

namespace holdfast::frontend {

namespace {

using kv::Reply;

std::optional<Reply> refuse_debug(const LocalCall& call) {
  if (call.settings.enable_debug) return std::nullopt;
  return Reply::error("ERR DEBUG command not allowed on this server");
}

}  // namespace

// [seconds, microseconds]
Reply do_time(LocalCall& call) {
  constexpr std::uint64_t kMicros = 1'000'000;
  const std::uint64_t now = call.services.unix_time_us();
  return Reply::array(
      {Reply::bulk(std::to_string(now / kMicros)), Reply::bulk(std::to_string(now % kMicros))});
}

Reply do_debug_sleep(LocalCall& call) {
  if (auto refusal = refuse_debug(call)) return std::move(*refusal);
  const auto seconds = parse_seconds(call.args[2]);
  if (!seconds) return Reply::error("ERR value is not a valid float");
  const auto error = call.services.sleep(Duration(static_cast<std::int64_t>(*seconds * 1e6)));
  return error ? Reply::error(*error) : Reply::ok();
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
  call.services.submit({}, MakeSnapshot());
  return Reply::status("Background saving started");
}

Reply do_bgrewriteaof(LocalCall& call) {
  call.services.submit({}, MakeSnapshot());
  return Reply::status("Background append only file rewriting started");
}

Reply do_lastsave(LocalCall& call) {
  return number_reply(call.services.unix_time_us() / 1'000'000);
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
  if (const auto error = call.services.shutdown()) return Reply::error(*error);
  // Send no reply: clients treat any reply as a failure, and a closed connection as success.
  call.client.replies_off = true;
  call.client.closing = true;
  return Reply::ok();
}

}  // namespace holdfast::frontend
