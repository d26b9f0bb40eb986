#include <algorithm>
#include <expected>
#include <map>

#include "config/setting.hpp"
#include "frontend/commands/rows.hpp"
#include "frontend/core/text.hpp"
#include "health/rooms.hpp"
#include "kv/core/glob.hpp"
#include "kv/request/transaction.hpp"
#include "kv/shards/shard_state.hpp"
#include "kv/state/cluster_settings.hpp"

namespace holdfast::frontend {
namespace {

config::Situation situation_of(const LocalCall& call, const replica::Status& status) {
  return {call.settings, status,
          call.services.cluster.client_address(call.settings.node).value_or(Address()),
          call.client.database, call.client.is_at_shard_port};
}

// CONFIG GET pattern …: returns a setting once, even if several patterns match it.
Reply do_config_get(LocalCall& call) {
  const replica::Status status = call.services.replica.status();
  const config::Situation situation = situation_of(call, status);
  std::map<std::string_view, std::string> found;
  for (const std::string_view text : call.args.subspan(2)) {
    const auto pattern = kv::Glob::parse(text, kv::Case::kIgnored);
    for (const config::Setting& row : config::settings()) {
      if (!pattern || row.secret != config::Secret::kNo) continue;
      if (pattern->matches(row.name)) found[row.name] = row.shown(situation);
      if (row.redis_name.empty() || !pattern->matches(row.redis_name)) continue;
      const std::string value = row.shown(situation);
      found[row.redis_name] = row.in_words_of_redis ? row.in_words_of_redis(value) : value;
    }
  }
  Fields fields;
  for (const auto& [name, value] : found) fields.add(name, value);
  return fields.take();
}

Reply refuse_setting(std::string_view name, std::string_view reason) {
  return Reply::error("ERR CONFIG SET failed (possibly related to argument " + quoted(name) +
                      ") - " + std::string(reason));
}

// The settings that CONFIG SET changes.
struct ConfigChange {
  config::Options wanted;  // has the new values of the rows below
  std::vector<const config::Setting*> local = {};
  std::vector<const config::Setting*> replicated = {};
  bool may_use_log = false;  // false in a transaction
};

// The cluster knows only `local` and `read-index`. Whether the latter means `lease` is each node's
// own setting. In a transaction, a value that changes nothing needs no log.
std::optional<std::string> add_read_mode(const config::Setting& row,
                                         const config::Situation& situation, ConfigChange& change) {
  std::optional<std::string>& wanted = change.wanted.read_mode;
  const bool is_local = situation.status.request_limits.reads_locally;
  if (wanted != "local") {
    if (change.wanted.has_leader_lease() != situation.options.has_leader_lease())
      return "can't set immutable config: only a node's settings choose between read-index and "
             "lease";
    if (!is_local && !change.may_use_log) return std::nullopt;
    wanted = "read-index";
  }
  change.replicated.push_back(&row);
  return std::nullopt;
}

bool is_forbidden_eviction(const config::Setting& row, const config::Options& own,
                           const config::Options& wanted) {
  return !own.allows_client_eviction && kv::ClusterSettings::is_about_eviction(row.name) &&
         !row.is_equal(own, wanted) &&
         row.text(wanted) != kv::ClusterSettings::default_of(row.name);
}

// Returns the reason why the value is refused.
std::optional<std::string> add_setting(const config::Setting& row, std::string_view value,
                                       const config::Situation& situation, ConfigChange& change) {
  if (row.secret != config::Secret::kNo) {
    return "a secret comes only from the node's settings; ACL SETUSER changes passwords of users";
  }
  if (row.changes != config::Changes::kByReloadOrCommand) {
    if (row.shown(situation) == value) return std::nullopt;
    return row.changes == config::Changes::kNever
               ? "can't set immutable config"
               : "only a reload of the configuration file changes this setting";
  }
  if (auto parsed = row.parse(value, change.wanted); !parsed) return std::move(parsed.error());
  if (is_forbidden_eviction(row, situation.options, change.wanted)) {
    if (row.shown(situation) == row.text(change.wanted)) return std::nullopt;
    return "clients may not turn eviction on, because this node has client-eviction no";
  }
  if (row.name == kv::kReadModeSetting) return add_read_mode(row, situation, change);
  // Client libraries set `noeviction`, also in transactions. There, that succeeds without the log
  // if it changes nothing.
  if (!change.may_use_log && row.name == kv::kPolicySetting &&
      change.wanted.maxmemory_policy == kv::kMemoryPolicies[0] &&
      !situation.status.cache_settings.has_policy())
    return std::nullopt;
  (row.owner == config::Owner::kCluster ? change.replicated : change.local).push_back(&row);
  return std::nullopt;
}

// Refuses to turn data tiering off if the last report of another shard says that its data would not
// fit into memory. The home shard checks its own data when it applies the change.
std::optional<Reply> refuse_end_of_tiering(const LocalCall& call) {
  for (const auto& [shard, group] : call.services.machine.shards().groups) {
    if (shard == kHomeShard) continue;
    const auto tiered = call.services.cluster.shard_status(shard).moves.tiered;
    if (!tiered || !tiered->needs_tiering) continue;
    return Reply::error("ERR data-tiering stays on, because the data of shard " +
                        std::to_string(shard.value()) +
                        " does not fit into the memory of all its nodes. Delete keys, or give the "
                        "nodes more memory");
  }
  return std::nullopt;
}

// Judges this node by the limit and the policy that the same command sets.
std::optional<Reply> refuse_start_of_tiering(const LocalCall& call, const ConfigChange& change) {
  const auto changes = [&](std::string_view name) {
    return std::ranges::contains(change.replicated, name, &config::Setting::name);
  };
  const config::Options& wanted = change.wanted;
  if (!changes(kv::kTieringSetting) || wanted.data_tiering != "yes" || wanted.cools_eagerly() ||
      call.services.machine.request_limits().tiers_data)
    return std::nullopt;
  health::View view = call.services.cluster.health_view();
  health::Facts& own = *std::ranges::find(view.members, view.observer, &health::Member::id)->facts;
  if (wanted.maxmemory != own.memory.max_bytes)
    own.memory.max_bytes = own.memory.limit_bytes = wanted.maxmemory;
  if (changes(kv::kPolicySetting))
    own.tiering.needs.has_policy = wanted.maxmemory_policy != kv::kMemoryPolicies[0];
  const auto obstacle = health::obstacle_to_tiering(view);
  if (!obstacle) return std::nullopt;
  return Reply::error("ERR data-tiering stays off, because " + obstacle->text);
}

std::expected<ConfigChange, Reply> parse_change(const LocalCall& call, bool may_use_log) {
  const kv::Args args = call.args;
  if (args.size() % 2 != 0) return std::unexpected(kv::wrong_arity("config|set"));
  const replica::Status status = call.services.replica.status();
  const config::Options& options = call.settings;
  ConfigChange change{.wanted = options, .may_use_log = may_use_log};
  for (std::size_t at = 2; at < args.size(); at += 2) {
    for (std::size_t before = 2; before < at; before += 2) {
      if (!same_word(args[at], args[before])) continue;
      return std::unexpected(refuse_setting(args[at], "duplicate parameter"));
    }
    const config::Setting* row = config::find_setting(args[at]);
    if (row == nullptr) {
      return std::unexpected(Reply::error(
          "ERR Unknown option or number of arguments for CONFIG SET - " + quoted(args[at])));
    }
    if (const auto reason = add_setting(*row, args[at + 1], situation_of(call, status), change)) {
      return std::unexpected(refuse_setting(args[at], *reason));
    }
    if (row->name != kv::kTieringSetting || row->text(change.wanted) != "no") continue;
    if (auto refusal = refuse_end_of_tiering(call)) return std::unexpected(std::move(*refusal));
  }
  if (auto refusal = refuse_start_of_tiering(call, change))
    return std::unexpected(std::move(*refusal));
  return change;
}

// Returns an error if the node refuses the change.
std::optional<Reply> change_own_settings(const LocalCall& call, const ConfigChange& change) {
  if (change.local.empty()) return std::nullopt;
  const auto reason = call.services.process.change_settings([&](config::Options& options) {
    for (const config::Setting* row : change.local) row->copy(change.wanted, options);
  });
  return reason ? std::optional(Reply::error("ERR CONFIG SET failed - " + *reason)) : std::nullopt;
}

// CONFIG SET setting value …: changes all of the settings or none. Those of the cluster go through
// the log. All others affect only this node, and are lost when it restarts.
std::optional<Reply> submit_config_set(LocalCall& call, std::uint64_t request) {
  auto change = parse_change(call, true);
  if (!change) return std::move(change.error());
  if (auto error = change_own_settings(call, *change)) return error;
  if (change->replicated.empty()) return Reply::ok();
  std::vector<std::string> write{std::string(kv::kConfigure)};
  for (const config::Setting* row : change->replicated) {
    write.insert(write.end(), {std::string(row->name), row->text(change->wanted)});
  }
  return submit_write(call, request, views(write));
}

Reply do_config_set(LocalCall& call) {
  auto change = parse_change(call, false);
  if (!change) return std::move(change.error());
  if (!change->replicated.empty()) {
    return refuse_setting(change->replicated[0]->name, "not allowed inside a transaction");
  }
  return change_own_settings(call, *change).value_or(Reply::ok());
}

Reply do_config_resetstat(LocalCall& call) {
  call.services.shared.statistics.reset(call.services.replica.status().removals);
  call.services.process.reset_statistics();
  return Reply::ok();
}

Reply do_config_rewrite(LocalCall& call) {
  if (!call.settings.config_file.empty()) {
    return Reply::error(
        "ERR Holdfast never rewrites its configuration file; to keep a setting of this node after "
        "a restart, edit the file");
  }
  return Reply::error("ERR The server is running without a config file");
}

// Redis has its password among the settings, so operators may try to set it there.
bool is_secret_of_setting(kv::Args args, std::size_t at) {
  const bool is_name = at % 2 == 0 && config::find_setting(args[at]) != nullptr;
  if (is_name) return false;
  const config::Setting* row = config::find_setting(args[at - 1]);
  return row != nullptr
             ? row->secret != config::Secret::kNo
             : same_word(args[at - 1], "masterauth") || same_word(args[at - 1], "primaryauth");
}

}  // namespace

// clang-format off
constexpr LocalCommand kConfigTable[] = {
    {.spec = {.name = "config", .arity = -2, .since = "2.0.0", .summary = "Settings."},
     .kind = Kind::kContainer},
    {.spec = {.name = "config|get", .arity = -3, .flags = kAdmin, .since = "2.0.0",
     .syntax = "pattern [pattern ...]", .summary = "Shows the settings whose names fit patterns."},
     .run = do_config_get},
    help_of("config|help", group::kServer, "5.0.0"),
    {.spec = {.name = "config|resetstat", .arity = 2, .flags = kAdmin, .since = "2.0.0",
     .summary = "Puts this node's counters in INFO back to zero."}, .run = do_config_resetstat},
    {.spec = {.name = "config|rewrite", .arity = 2, .flags = kAdmin, .since = "2.8.0",
     .summary = "Refused: Holdfast never changes its configuration file."}, .run = do_config_rewrite},
    {.spec = {.name = "config|set", .arity = -4, .flags = kAdmin, .audit = audit::kSettings,
     .reach = kv::Reach::kCatalog,
     .is_secret = is_secret_of_setting, .since = "2.0.0",
     .syntax = "parameter value [parameter value ...]",
     .summary = "Changes settings of this node, or replicated ones of all nodes."},
     .run = do_config_set, .submit = submit_config_set},
};
// clang-format on
constexpr LocalRows kConfigRows{group::kServer, kConfigTable};

}  // namespace holdfast::frontend
