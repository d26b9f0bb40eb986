#include "frontend/data_checks.hpp"

#include "base/integer.hpp"
#include "frontend/cluster_view.hpp"
#include "frontend/local_command.hpp"
#include "frontend/text.hpp"
#include "kv/core/common_replies.hpp"
#include "kv/core/key_positions.hpp"
#include "kv/machine/full_memory.hpp"

namespace holdfast::frontend {

namespace {

kv::Reply longer_than(const char* what, std::size_t bytes_max) {
  return kv::Reply::error(std::string("ERR ") + what + " is longer than the limit of " +
                          std::to_string(bytes_max) + " bytes");
}

// Returns "-MOVED slot host:port" if another node is the client's master. The master owns all
// slots, but the slot must still be that of the first key. A cluster client updates its table for
// the named slot only, and with another slot it would send the command to this node again and
// again.
std::optional<kv::Reply> moved(std::string_view key, const ClientState& client,
                               const Settings& settings, const NodeServices& services) {
  const auto address = master_elsewhere(client, services, settings);
  if (!address) return std::nullopt;
  return kv::Reply::error("MOVED " + std::to_string(kv::key_slot(key)) + " " +
                          address->to_string());
}

// Whether the command names a database that this node does not offer. The replicas can't decide
// this, because each node has its own setting. They report all other errors, so this returns false
// if Redis would report another error first.
bool names_missing_database(const kv::CommandSpec& spec, kv::Args args, const Settings& settings) {
  const auto number_at = [&](std::size_t at) {
    const auto number = parse_integer(args[at]);
    return number && *number >= INT32_MIN && *number <= INT32_MAX ? number : std::nullopt;
  };
  const auto is_missing = [&](std::size_t at) { return number_at(at) >= settings.databases; };
  if (kv::same_word(spec.name, "move")) return is_missing(2);
  if (kv::same_word(spec.name, "swapdb")) {
    return number_at(1) && number_at(2) && (is_missing(1) || is_missing(2));
  }
  if (!kv::same_word(spec.name, "copy")) return false;
  for (std::size_t at = 3; at < args.size(); ++at) {
    if (same_word(args[at], "replace")) continue;
    if (!same_word(args[at], "db") || ++at == args.size() || !number_at(at)) return false;
    if (is_missing(at)) return true;
  }
  return false;
}

// Usually the replicas decide instead of this node; see kv::MemoryBudget.
bool is_over_maxmemory(const NodeServices& services) {
  const std::uint64_t bound = services.shared.statistics.tunables.maxmemory;
  const bool replicas_decide =
      services.machine.rules() >= kv::kRulesAtRealSize && bound >= kv::kRealMaxmemoryMin;
  return bound != 0 && !replicas_decide && services.process.used_memory() > bound;
}

}  // namespace

std::optional<kv::Reply> refuse_data_command(const kv::CommandSpec& spec, kv::Args args,
                                             const ClientState& client, const Settings& settings,
                                             const NodeServices& services) {
  // Names that begin with '|' are for the nodes' own commands (kv/machine/transaction.hpp).
  const kv::Args once = kv::command_in_once(args);
  if (!once.empty() && once[0].starts_with('|')) return kv::unknown_command(once);
  if (!once.empty() && kv::find_command(once) == nullptr && find_local(once[0]) != nullptr) {
    return kv::Reply::error("ERR " + quoted(lower(once[0])) +
                            " is not allowed in ONCE: it is not a data command");
  }
  const kv::KeyedCommand keyed = kv::keyed_command(spec, args);
  if (keyed.spec == nullptr) return std::nullopt;
  if (names_missing_database(*keyed.spec, keyed.args, settings)) {
    return kv::Reply::error("ERR DB index is out of range");
  }
  bool too_long = false;
  std::optional<std::string_view> first_key;
  kv::for_each_key(*keyed.spec, keyed.args, [&](std::size_t at) {
    too_long = too_long || keyed.args[at].size() > settings.key_bytes_max;
    if (!first_key) first_key = keyed.args[at];
  });
  if (too_long) return longer_than("key", settings.key_bytes_max);
  const bool stays_here = client.read_only && !spec.is_write();
  if (stays_here || !first_key) return std::nullopt;
  return moved(*first_key, client, settings, services);
}

std::optional<kv::Reply> refuse_for_memory(const kv::CommandSpec& spec, kv::Args args,
                                           const NodeServices& services) {
  if (!is_over_maxmemory(services)) return std::nullopt;
  const kv::CommandSpec* executed = kv::keyed_command(spec, args).spec;
  const bool may_grow = executed != nullptr && (executed->flags & kv::flag::kDenyOom) != 0;
  if (!may_grow || has_recorded_reply(args, services)) return std::nullopt;
  if (services.machine.rules() >= kv::kRulesAtRealSize && kv::takes_out(*executed))
    return std::nullopt;
  return kv::out_of_memory();
}

kv::ScriptLimits script_limits(const ClientState& client, const NodeServices& services) {
  kv::ScriptLimits limits{.memory_is_full = is_over_maxmemory(services)};
  if (client.is_restricted) limits.user = client.user;
  return limits;
}

bool has_recorded_reply(kv::Args args, const NodeServices& services) {
  if (args.size() < 3 || !same_word(args[0], "once")) return false;
  const auto session = parse_unsigned<std::uint64_t>(args[1]);
  const auto request = parse_unsigned<std::uint64_t>(args[2]);
  return session && request && services.machine.has_recorded_reply(*session, *request);
}

kv::Reply transaction_too_large(const Settings& settings) {
  return kv::Reply::error(
      "ERR the transaction is longer than the limit of " +
      std::to_string(settings.transaction_bytes_max) +
      " bytes. Nothing of it is executed. --max-pending-bytes raises the limit");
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
