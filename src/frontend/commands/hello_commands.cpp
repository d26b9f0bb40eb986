#include "base/integer.hpp"
#include "frontend/commands/modules.hpp"
#include "frontend/commands/rows.hpp"
#include "frontend/core/cluster_view.hpp"
#include "frontend/core/login.hpp"
#include "frontend/core/text.hpp"
#include "kv/core/call.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {
namespace {

// Somebody who guesses passwords must wait longer each time, and connect again after a few
// attempts. The log does not name an unknown user, because that may be a password.
Reply wrong_password(LocalCall& call, std::string_view user) {
  call.services.audit.report_wrong_password(call.client.address,
                                            name_if_known(user, call.services).value_or(""));
  call.services.shared.login_delays.add_wrong_password(call.now, call.client.address);
  Statistics& statistics = call.services.shared.statistics;
  statistics.acl_log.add({.reason = "auth",
                          .context = "toplevel",
                          .object = same_word(call.args[0], "auth") ? "AUTH" : "HELLO",
                          .user = std::string(user.substr(0, 128)),
                          .client = describe(call.client, call.load, call.now),
                          .at = call.now},
                         call.settings.acllog_length_max);
  if (++call.client.wrong_passwords >= call.settings.wrong_passwords_max) {
    call.client.closing = true;
  }
  // The password may be right, and libraries give up after WRONGPASS. The attempt counts all the
  // same, because it tells that the password is not one that this node knows.
  if (call.client.are_users_loading) {
    return Reply::error(resp::ErrorCode::kLoading,
                        {"this node does not know this user or password, but is still receiving "
                         "the data"});
  }
  return Reply::error(resp::ErrorCode::kWrongPassword,
                      {"invalid username-password pair or user is disabled."});
}

// At the sentinel port, the password of a user of the data is as good as the port's own. A user
// that accepts any password proves nothing.
bool log_in_to_data(LocalCall& call, const Credentials& credentials) {
  const DataPort& data = *call.services.data;
  const auto user = find_user(credentials.user, data.settings, data.services);
  if (!is_right_password(call.client, credentials, data.settings, data.services)) return false;
  if (user->needs_no_password() && !call.settings.password.empty()) return false;
  call.client.data_login = {std::string(credentials.user), password_hash(credentials.password)};
  frontend::log_in(call.client, kv::kDefaultUser, "", call.services);
  return true;
}

// Whether a password for `default` would be compared with anything.
bool has_default_password(const Settings& settings, const NodeServices& services) {
  if (!find_user(kv::kDefaultUser, settings, services)->needs_no_password()) return true;
  return services.is_sentinel() &&
         has_default_password(services.data->settings, services.data->services);
}

// Returns an error reply if the credentials are wrong.
std::optional<Reply> log_in(LocalCall& call, const Credentials& credentials) {
  if (call.services.is_sentinel()) {
    if (log_in_to_data(call, credentials)) return std::nullopt;
    if (call.settings.password.empty()) return wrong_password(call, credentials.user);
  }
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
  for (kv::OptionReader in(args.subspan(std::min<std::size_t>(2, args.size()))); in.has_more();) {
    if (in.take("auth", 2)) {
      options.auth = Credentials{in.word(), in.word()};
    } else if (in.take("setname", 1)) {
      options.name = in.word();
      if (auto error = refuse_client_name("Client names", *options.name)) return error;
    } else {
      return Reply::error("ERR Syntax error in HELLO option " + frontend::quoted(in.word()));
    }
  }
  return std::nullopt;
}

Reply describe_server(LocalCall& call) {
  const bool is_master = master_of(call.client, call.services, call.settings) == call.settings.node;
  call.client.was_told_replica = !is_master;
  Fields fields;
  fields.add("server", "redis");
  fields.add("version", kRedisVersion);
  fields.add("proto", Reply::integer(static_cast<int>(call.client.protocol)));
  fields.add("id", Reply::integer(static_cast<std::int64_t>(call.client.id)));
  if (call.services.is_sentinel()) {
    fields.add("mode", "sentinel");
  } else {
    fields.add("mode", call.is_standalone() ? "standalone" : "cluster");
    fields.add("role", is_master ? "master" : "replica");
  }
  fields.add("modules", describe_modules(call));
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
        resp::ErrorCode::kNoAuth,
        {"HELLO must be called with the client already authenticated, otherwise the HELLO "
         "<proto> AUTH <user> <pass> option can be used to authenticate the client and select the "
         "RESP protocol version at the same time"});
  }
  if (options.name) call.client.name = *options.name;
  if (protocol) call.client.protocol = *protocol;
  return describe_server(call);
}

Reply do_auth(LocalCall& call) {
  const auto credentials = credentials_in(call.args);
  if (!credentials) return syntax_error();
  if (call.args.size() == 2 && !has_default_password(call.settings, call.services)) {
    return Reply::error(
        resp::ErrorCode::kNoPasswordSet,
        {"<password> called without any password configured for the default user. Are you "
         "sure your configuration is correct?"});
  }
  auto refusal = log_in(call, *credentials);
  return refusal ? std::move(*refusal) : Reply::ok();
}

Reply do_ping(LocalCall& call) {
  if (call.args.size() > 2) return kv::wrong_arity("ping");
  // Probes of liveness that are made for Redis know this error, and don't restart the server. Those
  // for Sentinel expect PONG, even without a quorum.
  if (call.services.cluster.link() == Link::kCutOff && !call.services.is_sentinel()) {
    return Reply::error(resp::ErrorCode::kMasterDown,
                        {"this node is cut off from the majority; use another one"});
  }
  if (call.services.cluster.is_shard_stopped() && !call.services.is_sentinel()) {
    return Reply::error(resp::ErrorCode::kMasterDown,
                        {"this shard has stopped serving; see `holdfast doctor`"});
  }
  if (call.services.replica.may_be_wrong()) {
    return Reply::error(resp::ErrorCode::kMasterDown,
                        {"the data of this node may be wrong; see `holdfast doctor`"});
  }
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
  if (is_stack_exchange_echo(call.args[1])) call.client.has_echoed_guid = true;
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
  fresh.sees_true_role = call.client.sees_true_role;
  fresh.is_at_shard_port = fresh.cluster_aware = call.client.is_at_shard_port;
  fresh.can_redirect = call.client.can_redirect;
  fresh.certificate_user = call.client.certificate_user;
  fresh.lib_name = call.client.lib_name;
  fresh.lib_version = call.client.lib_version;
  fresh.has_echoed_guid = call.client.has_echoed_guid;
  fresh.last_command = call.client.last_command;
  fresh.connected_at = call.client.connected_at;
  fresh.last_received_at = call.client.last_received_at;
  log_in_at_first(fresh, call.settings, call.services);
  audit_certificate(fresh, call.settings, call.services);
  fresh.wrong_passwords = call.client.wrong_passwords;
  fresh.far_writes = call.client.far_writes;
  fresh.has_unknown_write = call.client.has_unknown_write;
  call.services.shared.statistics.monitors.erase(call.client.id);
  call.services.shared.subscriptions.remove_client(call.client.id);
  call.services.shared.tracking.stop(call.client.id, call.client.tracking);
  call.client = std::move(fresh);
  return Reply::status("RESET");
}

Reply do_select(LocalCall& call) {
  const auto database = kv::parse_database(call.args[1], call.settings.databases);
  if (!database) return database.error();
  const bool is_away = call.services.machine.shards().has_copy_of_catalog();
  if (*database != 0 && is_away && call.client.takes_one_shard())
    return Reply::error("ERR only database 0 is sharded; the others are at the nodes of shard 1");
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

// clang-format off
constexpr LocalCommand kHelloTable[] = {
    {.spec = {.name = "auth", .arity = -2, .flags = kFast | flag::kHasPassword,
     .audit = audit::kLogin, .since = "1.0.0",
     .syntax = "[username] password",
     .summary = "Logs in with a password, as `default` or as another user."}, .run = do_auth,
     .kind = Kind::kBeforeAuth, .is_at_sentinel = true},
    {.spec = {.name = "echo", .arity = 2, .flags = kFast, .since = "1.0.0", .syntax = "message",
     .summary = "Replies with its argument."}, .run = do_echo, .at_once = AtOnce::kUnaffected},
    {.spec = {.name = "hello", .arity = -1, .flags = kFast | flag::kHasPassword,
     .audit = audit::kLogin, .since = "6.0.0",
     .syntax = "[protocol [AUTH username password] [SETNAME name]]",
     .summary = "Chooses RESP2 or RESP3, can log in, and describes the node."}, .run = do_hello,
     .kind = Kind::kBeforeAuth, .is_at_sentinel = true},
    {.spec = {.name = "ping", .arity = -1, .flags = kFast | flag::kForSubscribers, .since = "1.0.0",
     .syntax = "[message]", .summary = "Replies with PONG, unless the node is cut off for seconds."},
     .run = do_ping, .at_once = AtOnce::kUnaffected, .is_at_sentinel = true},
    {.spec = {.name = "quit", .arity = -1, .flags = kFast | flag::kForSubscribers, .since = "1.0.0",
     .summary = "Disconnects after the replies that are due."}, .run = do_quit,
     .kind = Kind::kBeforeAuth,
     .at_once = AtOnce::kOfConnection, .is_never_queued = true, .is_at_sentinel = true},
    {.spec = {.name = "reset", .arity = 1, .flags = kFast | flag::kNoAuth | flag::kForSubscribers,
     .since = "6.2.0", .summary = "Makes the connection like a new one."}, .run = do_reset,
     .is_never_queued = true, .changes_tracking = true,
     .is_at_sentinel = true},
    {.spec = {.name = "select", .arity = 2, .flags = kFast, .since = "1.0.0", .syntax = "index",
     .summary = "Chooses the database for the following commands."}, .run = do_select,
     .at_once = AtOnce::kOfConnection},
};
// clang-format on
constexpr LocalRows kHelloRows{group::kConnection, kHelloTable};

}  // namespace holdfast::frontend
