#include "base/integer.hpp"
#include "frontend/cluster_view.hpp"
#include "frontend/commands/rows.hpp"
#include "frontend/login.hpp"
#include "frontend/text.hpp"
#include "kv/core/placed_command.hpp"

namespace holdfast::frontend {
namespace {

// Somebody who guesses passwords must wait longer each time, and connect again after a few
// attempts. The log does not name an unknown user, because that may be a password.
Reply wrong_password(LocalCall& call, std::string_view user) {
  const bool is_known = find_user(user, call.settings, call.services).has_value();
  call.services.audit.report_wrong_password(call.client.address, is_known ? user : "");
  call.services.shared.login_delays.add_wrong_password(call.now, call.client.address);
  Statistics& statistics = call.services.shared.statistics;
  statistics.acl_log.add({.reason = "auth",
                          .context = "toplevel",
                          .object = same_word(call.args[0], "auth") ? "AUTH" : "HELLO",
                          .user = std::string(user.substr(0, 128)),
                          .client = describe(call.client, call.load, call.now),
                          .at = call.now},
                         statistics.tunables.acllog_length_max);
  if (++call.client.wrong_passwords >= call.settings.wrong_passwords_max) {
    call.client.closing = true;
  }
  return Reply::error("WRONGPASS invalid username-password pair or user is disabled.");
}

// Returns an error reply if the credentials are wrong.
std::optional<Reply> log_in(LocalCall& call, const Credentials& credentials) {
  if (!is_right_password(call.client, credentials, call.settings, call.services)) {
    return wrong_password(call, credentials.user);
  }
  frontend::log_in(call.client, credentials.user, password_hash(credentials.password),
                   call.services);
  return std::nullopt;
}

struct HelloOptions {
  std::optional<Credentials> auth;
  std::optional<std::string_view> name;
};

// Parses the options after the protocol version. Returns an error reply if they are malformed.
std::optional<Reply> parse_hello(kv::Args args, HelloOptions& options) {
  for (std::size_t at = 2; at < args.size();) {
    const std::size_t more = args.size() - at - 1;
    if (same_word(args[at], "auth") && more >= 2) {
      options.auth = Credentials{args[at + 1], args[at + 2]};
      at += 3;
    } else if (same_word(args[at], "setname") && more >= 1) {
      options.name = args[at + 1];
      if (auto error = refuse_client_name("Client names", *options.name)) return error;
      at += 2;
    } else {
      return Reply::error("ERR Syntax error in HELLO option " + quoted(args[at]));
    }
  }
  return std::nullopt;
}

Reply describe_server(const LocalCall& call) {
  const bool is_master = !master_elsewhere(call.client, call.services, call.settings);
  Fields fields;
  fields.add("server", "redis");
  fields.add("version", kRedisVersion);
  fields.add("proto", Reply::integer(static_cast<int>(call.client.protocol)));
  fields.add("id", Reply::integer(static_cast<std::int64_t>(call.client.id)));
  fields.add("mode", "cluster");
  fields.add("role", is_master ? "master" : "replica");
  fields.add("modules", Reply::array({}));
  return fields.take();
}

Reply do_hello(LocalCall& call) {
  std::optional<resp::Protocol> protocol;
  if (call.args.size() > 1) {
    const auto version = parse_integer(call.args[1]);
    if (!version) return Reply::error("ERR Protocol version is not an integer or out of range");
    if (*version != 2 && *version != 3) return Reply::error("NOPROTO unsupported protocol version");
    protocol = static_cast<resp::Protocol>(*version);
  }
  HelloOptions options;
  if (auto error = parse_hello(call.args, options)) return std::move(*error);
  if (options.auth) {
    if (auto refusal = log_in(call, *options.auth)) return std::move(*refusal);
  }
  if (!call.client.authenticated) {
    return Reply::error(
        "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO "
        "<proto> AUTH <user> <pass> option can be used to authenticate the client and select the "
        "RESP protocol version at the same time");
  }
  if (options.name) call.client.name = *options.name;
  if (protocol) call.client.protocol = *protocol;
  return describe_server(call);
}

Reply do_auth(LocalCall& call) {
  const auto credentials = credentials_in(call.args);
  if (!credentials) return syntax_error();
  const auto default_user = find_user(kv::kDefaultUser, call.settings, call.services);
  if (call.args.size() == 2 && default_user->needs_no_password()) {
    return Reply::error(
        "ERR AUTH <password> called without any password configured for the default user. Are you "
        "sure your configuration is correct?");
  }
  auto refusal = log_in(call, *credentials);
  return refusal ? std::move(*refusal) : Reply::ok();
}

Reply do_ping(LocalCall& call) {
  if (call.args.size() > 2) return kv::wrong_arity("ping");
  // RESP2 clients that have subscribed take every reply for a message, which is an array.
  if (call.client.protocol == resp::Protocol::kResp2 &&
      call.services.shared.subscriptions.has_client(call.client.id)) {
    const std::string_view message = call.args.size() == 1 ? "" : call.args[1];
    return Reply::array({Reply::bulk("pong"), Reply::bulk(std::string(message))});
  }
  if (call.args.size() == 1) return Reply::status("PONG");
  return Reply::bulk(std::string(call.args[1]));
}

Reply do_echo(LocalCall& call) {
  return Reply::bulk(std::string(call.args[1]));
}

Reply do_quit(LocalCall& call) {
  call.client.closing = true;
  return Reply::ok();
}

// Returns the connection to its initial state. It keeps its identity, its library's name, and what
// is known about its wrong passwords and unknown writes.
Reply do_reset(LocalCall& call) {
  ClientState fresh;
  fresh.id = call.client.id;
  fresh.address = call.client.address;
  fresh.local_address = call.client.local_address;
  fresh.can_redirect = call.client.can_redirect;
  fresh.certificate_user = call.client.certificate_user;
  fresh.lib_name = call.client.lib_name;
  fresh.lib_version = call.client.lib_version;
  fresh.last_command = call.client.last_command;
  fresh.connected_at = call.client.connected_at;
  fresh.last_received_at = call.client.last_received_at;
  log_in_at_first(fresh, call.settings, call.services);
  fresh.wrong_passwords = call.client.wrong_passwords;
  fresh.has_unknown_write = call.client.has_unknown_write;
  if (call.client.is_monitor) --call.services.shared.statistics.monitors;
  call.services.shared.subscriptions.remove_client(call.client.id);
  call.services.shared.tracking.stop(call.client.id, call.client.tracking);
  call.client = std::move(fresh);
  return Reply::status("RESET");
}

Reply do_select(LocalCall& call) {
  const auto database = kv::parse_database(call.args[1], call.settings.databases);
  if (!database) return database.error();
  call.client.database = *database;
  return Reply::ok();
}

}  // namespace

std::optional<Credentials> credentials_in(kv::Args args) {
  if (same_word(args[0], "hello")) {
    HelloOptions options;
    static_cast<void>(parse_hello(args, options));
    return options.auth;
  }
  if (!same_word(args[0], "auth") || args.size() > 3) return std::nullopt;
  return Credentials{args.size() == 3 ? args[1] : kv::kDefaultUser, args.back()};
}

constexpr std::array kHelloTable = {
    row("auth", -2, kFast, do_auth, "connection", "1.0.0", "[username] password",
        "Authenticates the connection.", Kind::kBeforeAuth),
    row("echo", 2, kFast, do_echo, "connection", "1.0.0", "message", "Returns the given string."),
    row("hello", -1, kFast, do_hello, "connection", "6.0.0",
        "[protocol [AUTH username password] [SETNAME name]]", "Handshakes with the server.",
        Kind::kBeforeAuth),
    row("ping", -1, kFast | flag::kForSubscribers, do_ping, "connection", "1.0.0", "[message]",
        "Returns the server's liveliness response."),
    row("quit", -1, kFast | flag::kForSubscribers, do_quit, "connection", "1.0.0", "",
        "Closes the connection.", Kind::kBeforeAuth),
    row("reset", 1, kFast | flag::kNoAuth | flag::kForSubscribers, do_reset, "connection", "6.2.0",
        "", "Resets the connection.", Kind::kAfterPrevious),
    row("select", 2, kFast, do_select, "connection", "1.0.0", "index",
        "Changes the selected database."),
};
constinit const LocalRows kHelloRows = kHelloTable;

}  // namespace holdfast::frontend
