#include "frontend/requests/data_checks.hpp"

#include <algorithm>

#include "frontend/core/cluster_view.hpp"
#include "frontend/core/redis_commands.hpp"
#include "frontend/core/text.hpp"
#include "frontend/requests/shard_checks.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/request/rights.hpp"
#include "resp/errors.hpp"

namespace holdfast::frontend {
namespace {

using kv::Denial;
using kv::Reply;

// Returns "-MOVED slot host:port" if another node is the client's master. The master owns all
// slots, but the slot must still be that of the first key. A cluster client updates its table for
// the named slot only, and with another slot it would send the command to this node again and
// again.
std::optional<kv::Reply> moved(std::string_view key, const ClientState& client,
                               const Settings& settings, const NodeServices& services) {
  const auto address = master_elsewhere(client, services, settings);
  if (!address) return std::nullopt;
  return redirect_to(*address, kv::key_slot(key), client);
}

// A client that has sent READONLY knows other nodes, so it need not wait for this one. With
// MAXSTALE, this node's data may still be new enough.
std::optional<Reply> refuse_while_catching_up(const ConnectionContext& c, std::string_view key) {
  if (c.client.max_stale > Duration() || !c.services.cluster.is_catching_up()) return std::nullopt;
  if (auto redirect = moved(key, c.client, c.settings, c.services)) return redirect;
  return catching_up();
}

// Tells the node if the client asked for a command of Redis that Holdfast does not have.
void report_missing(const ConnectionContext& c, std::string_view command) {
  if (command.empty() || !c.client.authenticated || c.services.is_sentinel()) return;
  std::string client = c.client.address;
  for (const std::string& label : {c.client.name, c.client.lib_name}) {
    if (!label.empty()) client += " " + quoted(label);
  }
  c.services.audit.report_missing_command(client, command);
}

// The checks that commands on data and local ones have in common.
std::optional<Reply> refuse_any(const ConnectionContext& c, const kv::Call& call) {
  const kv::Command& spec = *call.outer();
  if (!spec.accepts(call.words.size())) return kv::wrong_arity(spec.name);
  if (!c.client.authenticated && !spec.has(kv::flag::kNoAuth)) {
    return Reply::error(resp::ErrorCode::kNoAuth, {"Authentication required."});
  }
  if (auto refusal = refuse_access(c, call)) return refusal;
  // RESP2 has no pushes. So after SUBSCRIBE, a client could not tell replies from messages.
  const bool may_be_mixed =
      c.client.protocol == resp::Protocol::kResp3 || spec.has(kv::flag::kForSubscribers);
  if (may_be_mixed || !c.services.shared.subscriptions.has_client(c.client.id)) return std::nullopt;
  return Reply::error("ERR Can't execute '" + std::string(spec.name) +
                      "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed "
                      "in this context");
}

}  // namespace

std::string_view reason_of(const Denial& denial) {
  switch (denial.reason) {
    case Denial::Reason::kCommand:
      return "command";
    case Denial::Reason::kKey:
      return "key";
    case Denial::Reason::kChannel:
      break;
  }
  return "channel";
}

std::optional<Reply> refuse_access(const ConnectionContext& c, const kv::Call& call) {
  // An internal command comes from WATCH, which was checked.
  if (!c.client.is_restricted || call.outer()->is_internal()) return std::nullopt;
  const kv::User* user = c.services.machine.users().find(c.client.user);
  const auto denial =
      user == nullptr ? std::optional(Denial{.object = call.outer()->name}) : user->check(call);
  if (!denial) return std::nullopt;
  Statistics& statistics = c.services.shared.statistics;
  statistics.acl_log.add({.reason = reason_of(*denial),
                          .context = c.client.transaction.is_open() ? "multi" : "toplevel",
                          .object = std::string(denial->object),
                          .user = c.client.user,
                          .client = describe(c.client, c.load(), c.now),
                          .at = c.now},
                         c.settings.acllog_length_max);
  return kv::no_permission(*denial, c.client.user);
}

std::optional<Reply> refuse_data(const ConnectionContext& c, const ClientCall& call,
                                 bool checks_slot) {
  if (auto refusal = refuse_any(c, call)) return refusal;
  if (call.row == nullptr) {
    // Names that begin with '|' are for the nodes' own commands (kv/request/transaction.hpp).
    if (call.args[0].starts_with('|')) return kv::unknown_command(call.args);
    if (call.first == nullptr) return std::nullopt;
    return Reply::error("ERR " + frontend::quoted(lower(call.args[0])) +
                        " is not allowed in ONCE: it is not a data command");
  }
  if (!call.is_valid()) return std::nullopt;
  // The replicas can't decide this, because each node has its own number of databases.
  const auto names_database_from = call.row->names_database_from;
  if (names_database_from != nullptr && names_database_from(call.args, c.settings.databases)) {
    return kv::no_such_database();
  }
  bool too_long = false;
  std::optional<std::string_view> first_key;
  kv::for_each_key(call.row->keys, call.args, [&](std::size_t at) {
    too_long = too_long || call.args[at].size() > c.settings.key_bytes_max;
    if (!first_key) first_key = call.args[at];
  });
  if (too_long) return longer_than("key", c.settings.key_bytes_max);
  if (is_of_shards(c)) {
    if (auto refusal = refuse_data_on_shards(c, call, checks_slot)) return refusal;
  }
  const bool stays_here = c.client.read_only && !call.outer()->is_write();
  if (!first_key) return std::nullopt;
  if (stays_here) return refuse_while_catching_up(c, *first_key);
  return moved(*first_key, c.client, c.settings, c.services);
}

std::optional<Reply> refuse_local(const ConnectionContext& c, const ClientCall& call) {
  const kv::Args args = call.args;
  if (call.local != nullptr) {
    auto refusal = refuse_any(c, {.words = args, .row = &call.local->spec, .args = args});
    return refusal || !is_of_shards(c) ? refusal : refuse_local_on_shards(c, call);
  }
  if (call.first == nullptr) {
    const std::string_view name = find_redis_command(args[0]);
    report_missing(c, name);
    Reply reply = kv::unknown_command(args);
    // `redis-cli --rdb` and other tools for backups send these commands, and print the error.
    if (name == "sync" || name == "psync" || name == "replconf") {
      std::get<Reply::Error>(reply.value).text +=
          "(Holdfast sends no RDB file. `holdfast backup` saves the data, and `holdfast export "
          "--format rdb` makes an RDB file of a backup)";
    }
    return reply;
  }
  report_missing(c, find_redis_command(args[0], args[1]));
  return Reply::error(resp::ErrorCode::kUnknownSubcommand,
                      {quoted(args[1]) + ". Try " + shown_name(call.first->spec.name) + " HELP."});
}

bool is_over_maxmemory(const Settings& settings, const NodeServices& services) {
  const std::uint64_t bound = settings.maxmemory;
  const bool replicas_decide = bound >= kv::kRealMaxmemoryMin;
  return bound != 0 && !replicas_decide && services.process.used_memory() > bound;
}

// The default of maxmemory-clients is a sixteenth of memory-limit, which leaves room for a full
// store. An operator who has set a lower value means it. The loan ends before writes get OOM.
std::size_t loan_for_subscriptions(const Settings& settings, const NodeServices& services) {
  const std::uint64_t limit = settings.memory_limit_in_force();
  if (limit == 0 || services.is_sentinel() || settings.client_bytes_max() < limit / 16) return 0;
  const std::size_t used = services.process.used_memory();
  const std::size_t subscribed = services.shared.subscriptions.bytes();
  const std::size_t lent = subscribed - std::min(subscribed, settings.client_bytes_max());
  const std::size_t by_others = used - std::min(used, lent);
  const std::size_t usable = settings.maxmemory - settings.maxmemory / 10;
  return std::min<std::size_t>(usable - std::min(usable, by_others), settings.maxmemory / 2);
}

std::size_t subscription_bytes_max(const ConnectionContext& c) {
  return c.settings.client_bytes_max() + loan_for_subscriptions(c.settings, c.services);
}

std::optional<Reply> refuse_for_memory(const kv::Call& call, const Settings& settings,
                                       const NodeServices& services) {
  if (!call.has(kv::flag::kDenyOom) || !is_over_maxmemory(settings, services)) return std::nullopt;
  if (has_recorded_reply(call, services)) return std::nullopt;
  if (call.row->takes_out()) return std::nullopt;
  return kv::out_of_memory();
}

std::optional<kv::Reply> Executor::refuse(const ClientCall& call) const {
  if (auto refusal = refuse_data(c_, call, true)) return refusal;
  return refuse_for_memory(call, c_.settings, c_.services);
}

kv::ScriptLimits script_limits(const ConnectionContext& c) {
  kv::ScriptLimits limits{.memory_is_full = is_over_maxmemory(c.settings, c.services)};
  if (c.client.is_restricted) limits.user = c.client.user;
  if (!c.settings.audit_log.empty()) limits.address = c.client.address;
  limits.is_for_shard = c.client.takes_one_shard() && c.services.machine.shards().has_several();
  return limits;
}

bool has_recorded_reply(const kv::Call& call, const NodeServices& services) {
  return call.once && services.machine.has_recorded_reply(call.once->session, call.once->request);
}

kv::Reply longer_than(const char* what, std::size_t bytes_max) {
  return kv::Reply::error(resp::ErrorCode::kTooLong, {what, std::to_string(bytes_max) + " bytes"});
}

kv::Reply catching_up() {
  return Reply::error(resp::ErrorCode::kLoading, {"this node is catching up with the leader"});
}

kv::Reply transaction_too_large(const Settings& settings) {
  return kv::Reply::error(
      resp::ErrorCode::kTooLong,
      {"the transaction",
       std::to_string(settings.transaction_bytes_max) +
           " bytes. Nothing of it is executed. --max-pending-bytes raises the limit"});
}

kv::Reply too_large(resp::RequestParser::Excess excess, const Settings& settings) {
  using enum resp::RequestParser::Excess;
  switch (excess) {
    case kArgument:
      return longer_than("value", settings.value_bytes_max);
    case kArguments:
      return kv::Reply::error("ERR command has more arguments than the limit of " +
                              std::to_string(resp::RequestLimits().arguments_max));
    case kNone:
    case kCommand:
      break;
  }
  return longer_than("command", settings.command_bytes_max);
}

}  // namespace holdfast::frontend
