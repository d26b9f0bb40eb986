#include <algorithm>
#include <array>
#include <charconv>

#include "base/integer.hpp"
#include "frontend/handlers.hpp"
#include "frontend/text.hpp"

namespace holdfast::frontend {

namespace {

using kv::Reply;

std::optional<std::uint64_t> parse_client_id(std::string_view text) {
  const auto id = parse_integer(text);
  if (!id || *id <= 0) return std::nullopt;
  return static_cast<std::uint64_t>(*id);
}

struct KillRequest {
  ClientFilter filter;
  bool skip_me = true;
  bool is_for_nobody = false;  // no client can match, for example CLIENT KILL TYPE replica
};

bool is_client_type(std::string_view name) {
  constexpr std::array<std::string_view, 5> kTypes{"normal", "master", "replica", "slave",
                                                   "pubsub"};
  return std::ranges::any_of(kTypes, [&](std::string_view type) { return same_word(name, type); });
}

std::optional<Reply> parse_kill(const LocalCall& call, KillRequest& request) {
  constexpr std::int64_t kCenturySeconds = std::int64_t{100} * 365 * 24 * 60 * 60;
  const kv::Args pairs = call.args.subspan(2);
  if (pairs.size() % 2 != 0) return syntax_error();
  for (std::size_t at = 0; at < pairs.size(); at += 2) {
    const std::string_view name = pairs[at], value = pairs[at + 1];
    if (same_word(name, "id")) {
      request.filter.id = parse_client_id(value);
      if (!request.filter.id) return Reply::error("ERR client-id should be greater than 0");
    } else if (same_word(name, "addr")) {
      request.filter.address = std::string(value);
    } else if (same_word(name, "type") && is_client_type(value)) {
      request.is_for_nobody |= !same_word(value, "normal") && !same_word(value, "pubsub");
      request.filter.subscribes = same_word(value, "pubsub");
    } else if (same_word(name, "type")) {
      return Reply::error("ERR Unknown client type " + quoted(value));
    } else if (same_word(name, "user")) {
      if (value != kv::kDefaultUser && call.services.users().find(value) == nullptr) {
        return Reply::error("ERR No such user " + quoted(value));
      }
      request.filter.user = std::string(value);
    } else if (same_word(name, "maxage")) {
      const auto seconds = parse_integer(value);
      if (!seconds) return not_an_integer();
      if (*seconds <= 0) return Reply::error("ERR maxage should be greater than 0");
      request.filter.connected_until =
          call.now - std::chrono::seconds(std::min(*seconds, kCenturySeconds));
    } else if (same_word(name, "skipme") && (same_word(value, "yes") || same_word(value, "no"))) {
      request.skip_me = same_word(value, "yes");
    } else {
      return syntax_error();
    }
  }
  return std::nullopt;
}

// If the filter matches the connection that sent this command, that connection closes itself after
// its reply. It must not be destroyed while it runs a command.
std::size_t kill(LocalCall& call, KillRequest request) {
  if (request.is_for_nobody) return 0;
  const bool is_me = request.filter.matches(call.client, call.services.subscriptions());
  request.filter.except = call.client.id;
  std::size_t killed = call.services.kill_clients(request.filter);
  if (is_me && !request.skip_me) {
    call.client.closing = true;
    ++killed;
  }
  return killed;
}

// Returns the lines of CLIENT LIST for which is_wanted(id) is true.
template <class IsWanted>
std::string filter_lines(const std::string& list, const IsWanted& is_wanted) {
  std::string kept;
  for (std::size_t begin = 0; begin < list.size();) {
    const std::size_t end = std::min(list.find('\n', begin), list.size() - 1) + 1;
    const std::string_view line = std::string_view(list).substr(begin, end - begin);
    const std::string_view id = line.substr(3, line.find(' ') - 3);  // after "id="
    if (is_wanted(parse_client_id(id).value_or(0))) kept += line;
    begin = end;
  }
  return kept;
}

}  // namespace

Reply do_client_accept(LocalCall&) {
  return Reply::ok();
}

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

// CLIENT LIST [TYPE type] [ID id …]
Reply do_client_list(LocalCall& call) {
  const kv::Args args = call.args;
  if (args.size() == 2) return Reply::verbatim(call.services.client_list());
  if (args.size() == 4 && same_word(args[2], "type")) {
    const bool subscribes = same_word(args[3], "pubsub");
    if (!is_client_type(args[3])) return Reply::error("ERR Unknown client type " + quoted(args[3]));
    if (!subscribes && !same_word(args[3], "normal")) return Reply::verbatim("");
    return Reply::verbatim(filter_lines(call.services.client_list(), [&](std::uint64_t id) {
      return call.services.subscriptions().has_client(id) == subscribes;
    }));
  }
  if (args.size() < 4 || !same_word(args[2], "id")) return syntax_error();
  std::vector<std::uint64_t> ids;
  for (const std::string_view word : args.subspan(3)) {
    const auto id = parse_client_id(word);
    if (!id) return Reply::error("ERR Invalid client ID");
    ids.push_back(*id);
  }
  return Reply::verbatim(filter_lines(call.services.client_list(), [&](std::uint64_t id) {
    return std::ranges::find(ids, id) != ids.end();
  }));
}

// CLIENT KILL addr, or CLIENT KILL [ID id] [ADDR addr] [TYPE type] [USER user] [MAXAGE seconds]
// [SKIPME yes|no]
Reply do_client_kill(LocalCall& call) {
  KillRequest request;
  if (call.args.size() == 3) {
    request.filter.address = std::string(call.args[2]);
    request.skip_me = false;
    return kill(call, std::move(request)) > 0 ? Reply::ok() : Reply::error("ERR No such client");
  }
  if (auto error = parse_kill(call, request)) return std::move(*error);
  return Reply::integer(static_cast<std::int64_t>(kill(call, std::move(request))));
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
