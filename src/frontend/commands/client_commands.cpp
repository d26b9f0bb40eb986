#include <algorithm>

#include "base/integer.hpp"
#include "frontend/commands/handlers.hpp"
#include "frontend/text.hpp"

namespace holdfast::frontend {

using kv::Reply;

Reply do_client_id(LocalCall& call) {
  return Reply::integer(static_cast<std::int64_t>(call.client.id));
}

Reply do_client_getname(LocalCall& call) {
  return call.client.name.empty() ? Reply::null() : Reply::bulk(call.client.name);
}

std::optional<Reply> refuse_client_name(std::string_view what, std::string_view name) {
  constexpr std::size_t kBytesMax = 1024;  // CLIENT LIST has the names of all clients
  const std::string start = "ERR " + std::string(what);
  if (!is_plain_name(name)) {
    return Reply::error(start + " cannot contain spaces, newlines or special characters.");
  }
  if (name.size() <= kBytesMax) return std::nullopt;
  return Reply::error(start + " can have at most " + std::to_string(kBytesMax) + " bytes");
}

Reply do_client_setname(LocalCall& call) {
  if (auto error = refuse_client_name("Client names", call.args[2])) return std::move(*error);
  call.client.name = call.args[2];
  return Reply::ok();
}

Reply do_client_setinfo(LocalCall& call) {
  const std::string_view option = call.args[2], value = call.args[3];
  const bool is_name = same_word(option, "lib-name");
  if (!is_name && !same_word(option, "lib-ver")) {
    return Reply::error("ERR Unrecognized option " + quoted(option));
  }
  if (auto error = refuse_client_name(lower(option), value)) return std::move(*error);
  (is_name ? call.client.lib_name : call.client.lib_version) = value;
  return Reply::ok();
}

Reply do_client_info(LocalCall& call) {
  return Reply::verbatim(describe(call.client, call.load, call.now) + "\n");
}

// CLIENT CAPA capability …. Only the filters of CLIENT LIST and CLIENT KILL look at the result.
Reply do_client_capa(LocalCall& call) {
  const auto is_redirect = [](std::string_view word) { return same_word(word, "redirect"); };
  call.client.can_redirect |= std::ranges::any_of(call.args.subspan(2), is_redirect);
  return Reply::ok();
}

// CLIENT MAINT_NOTIFICATIONS ON|OFF [MOVING-ENDPOINT-TYPE type]. A node has only one address, so
// all types except NONE mean the same.
Reply do_client_maint_notifications(LocalCall& call) {
  const kv::Args args = call.args;
  const bool on = same_word(args[2], "on");
  if (!on && !same_word(args[2], "off")) return syntax_error();
  std::string_view type;
  if (args.size() == 5 && same_word(args[3], "moving-endpoint-type")) {
    type = args[4];
  } else if (args.size() != 3) {
    return syntax_error();
  }
  if (on && call.client.protocol != resp::Protocol::kResp3) {
    return Reply::error("ERR maintenance notifications need RESP3; send HELLO 3 first");
  }
  call.client.wants_moves = on;
  call.client.wants_no_address = same_word(type, "none");
  return Reply::ok();
}

Reply do_client_on_off(LocalCall& call) {
  const bool known = same_word(call.args[2], "on") || same_word(call.args[2], "off");
  return known ? Reply::ok() : syntax_error();
}

Reply do_client_no_evict(LocalCall& call) {
  Reply reply = do_client_on_off(call);
  if (!reply.is_error()) call.client.is_kept = same_word(call.args[2], "on");
  return reply;
}

// Sets flags only. The connection then decides whether to send the reply to this command.
Reply do_client_reply(LocalCall& call) {
  ClientState& client = call.client;
  if (same_word(call.args[2], "on")) {
    client.replies_off = client.skips_this_reply = client.skips_next_reply = false;
  } else if (same_word(call.args[2], "off")) {
    client.replies_off = true;
  } else if (same_word(call.args[2], "skip")) {
    if (!client.replies_off) client.skips_next_reply = true;
  } else {
    return syntax_error();
  }
  return Reply::ok();
}

// CLIENT UNBLOCK id [TIMEOUT | ERROR]
Reply do_client_unblock(LocalCall& call) {
  const bool with_error = call.args.size() == 4 && same_word(call.args[3], "error");
  const bool is_valid = call.args.size() == 3 || with_error || same_word(call.args[3], "timeout");
  if (call.args.size() > 4) return syntax_error();
  if (!is_valid) return Reply::error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  const auto id = parse_integer(call.args[2]);
  if (!id) return not_an_integer();
  const Reply reply = with_error ? Reply::error("UNBLOCKED client unblocked via CLIENT UNBLOCK")
                                 : Reply::null_array();
  const bool was_blocked = call.services.unblock_client(static_cast<std::uint64_t>(*id), reply);
  return Reply::integer(was_blocked ? 1 : 0);
}

// CLIENT PAUSE milliseconds [WRITE | ALL]. As in Redis, a pause never makes an earlier one shorter
// or weaker.
Reply do_client_pause(LocalCall& call) {
  constexpr std::int64_t kMsMax = std::int64_t{365} * 24 * 60 * 60 * 1000;
  const bool only_writes = call.args.size() > 3 && same_word(call.args[3], "write");
  const auto ms = parse_integer(call.args[2]);
  if (call.args.size() > 4) return syntax_error();
  if (call.args.size() == 4 && !only_writes && !same_word(call.args[3], "all")) {
    return Reply::error("ERR CLIENT PAUSE mode must be WRITE or ALL");
  }
  if (!ms) return Reply::error("ERR timeout is not an integer or out of range");
  if (*ms < 0) return Reply::error("ERR timeout is negative");
  const Instant until = call.now + std::chrono::milliseconds(std::min(*ms, kMsMax));
  auto& pause = call.services.pause;
  const bool has_begun = pause && pause->until > call.now;
  if (!pause) pause = NodeServices::Pause{.until = until};
  pause->until = has_begun ? std::max(until, pause->until) : until;
  pause->only_writes = only_writes && (!has_begun || pause->only_writes);
  return Reply::ok();
}

Reply do_client_unpause(LocalCall& call) {
  if (call.services.pause) call.services.pause->until = call.now;
  return Reply::ok();
}

}  // namespace holdfast::frontend
