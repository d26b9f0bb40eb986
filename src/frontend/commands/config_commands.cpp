#include <algorithm>
#include <array>
#include <expected>
#include <ranges>

#include "base/integer.hpp"
#include "frontend/commands/rows.hpp"
#include "frontend/text.hpp"
#include "kv/core/glob.hpp"
#include "kv/core/memory_amount.hpp"
#include "kv/request/transaction.hpp"

namespace holdfast::frontend {
namespace {

using kv::parse_memory;
using Option = std::pair<std::string_view, std::string>;

constexpr const char* kNotANumber = "argument couldn't be parsed into an integer";

std::optional<std::uint64_t> parse_count(std::string_view text) {
  const auto number = parse_integer(text);
  if (!number || *number < 0) return std::nullopt;
  return static_cast<std::uint64_t>(*number);
}

// An option that CONFIG SET can change while the node runs.
struct MutableOption {
  std::string_view name;
  std::string (*get)(const Tunables&);
  const char* (*set)(Tunables&, std::string_view);  // returns why the value is invalid, or null
};

template <auto Field, auto Parse>
constexpr MutableOption mutable_option(std::string_view name) {
  return {name, [](const Tunables& t) { return std::to_string(t.*Field); },
          [](Tunables& t, std::string_view text) {
            const auto value = Parse(text);
            if (!value) return kNotANumber;
            t.*Field = *value;
            return static_cast<const char*>(nullptr);
          }};
}

std::string maxmemory_clients(const Tunables& tunables) {
  const std::int64_t value = tunables.maxmemory_clients;
  return value < 0 ? std::to_string(-value) + "%" : std::to_string(value);
}

const char* set_maxmemory_clients(Tunables& tunables, std::string_view text) {
  const bool is_percentage = text.ends_with('%');
  if (is_percentage) text.remove_suffix(1);
  const auto amount = is_percentage ? parse_count(text) : parse_memory(text);
  if (!amount || *amount > INT64_MAX) return "argument must be a memory or percent value";
  if (is_percentage && *amount > 100) return "percentage argument must be less or equal to 100";
  const auto value = static_cast<std::int64_t>(*amount);
  tunables.maxmemory_clients = is_percentage ? -value : value;
  return nullptr;
}

struct OutputClass {
  std::string_view name;
  OutputLimit Tunables::*limit;
};
constexpr std::array<OutputClass, 3> kOutputClasses{{{"normal", &Tunables::normal_output},
                                                     {"slave", &Tunables::replica_output},
                                                     {"pubsub", &Tunables::subscriber_output}}};

std::string output_limits(const Tunables& tunables) {
  std::string text;
  for (const auto& [name, member] : kOutputClasses) {
    const OutputLimit& limit = tunables.*member;
    text += (text.empty() ? "" : " ") + std::string(name);
    for (const std::uint64_t number : {limit.bytes_max, limit.bytes_slow, limit.slow_seconds}) {
      text += " " + std::to_string(number);
    }
  }
  return text;
}

// The text has four words for each class of clients that changes: its name, and its limits.
const char* set_output_limits(Tunables& tunables, std::string_view text) {
  std::vector<std::string_view> words;
  for (const auto part : std::views::split(text, ' ')) {
    if (!part.empty()) words.emplace_back(part);
  }
  if (words.size() % 4 != 0) return "Wrong number of arguments in buffer limit configuration.";
  for (std::size_t at = 0; at < words.size(); at += 4) {
    const std::string_view name = same_word(words[at], "replica") ? "slave" : words[at];
    const auto known = std::ranges::find_if(
        kOutputClasses, [&](const OutputClass& row) { return same_word(row.name, name); });
    if (known == kOutputClasses.end()) {
      return "Invalid client class specified in buffer limit configuration.";
    }
    const auto bytes_max = parse_memory(words[at + 1]), bytes_slow = parse_memory(words[at + 2]);
    const auto seconds = parse_count(words[at + 3]);
    if (!bytes_max || !bytes_slow || !seconds) {
      return "Error in hard, soft or soft_seconds setting in buffer limit configuration.";
    }
    tunables.*known->limit = {*bytes_max, *bytes_slow, *seconds};
  }
  return nullptr;
}

constexpr std::array kMutableOptions = {
    mutable_option<&Tunables::acllog_length_max, parse_count>("acllog-max-len"),
    MutableOption{"client-output-buffer-limit", output_limits, set_output_limits},
    mutable_option<&Tunables::latency_threshold_ms, parse_count>("latency-monitor-threshold"),
    mutable_option<&Tunables::maxmemory, parse_memory>("maxmemory"),
    MutableOption{"maxmemory-clients", maxmemory_clients, set_maxmemory_clients},
    mutable_option<&Tunables::slower_than_us, parse_integer>("slowlog-log-slower-than"),
    mutable_option<&Tunables::slowlog_length_max, parse_count>("slowlog-max-len"),
    mutable_option<&Tunables::tracking_keys_max, parse_count>("tracking-table-max-keys"),
};

// An option that tells Redis how to do its work, for example how often to save the data. Nothing
// that clients or operators can rely on depends on it. So every valid value is accepted and shown,
// but has no effect.
struct IgnoredOption {
  std::string_view name;
  std::string_view initial;
  std::string_view old_name = "";  // another name of the same option

  bool is_named(std::string_view other) const {
    return same_word(other, name) || (!old_name.empty() && same_word(other, old_name));
  }
};

constexpr std::array kIgnoredOptions = {
    IgnoredOption{"active-defrag-cycle-max", "25"},
    IgnoredOption{"active-defrag-cycle-min", "1"},
    IgnoredOption{"active-defrag-ignore-bytes", "104857600"},
    IgnoredOption{"active-defrag-max-scan-fields", "1000"},
    IgnoredOption{"active-defrag-threshold-lower", "10"},
    IgnoredOption{"active-defrag-threshold-upper", "100"},
    IgnoredOption{"active-expire-effort", "1"},
    IgnoredOption{"activedefrag", "no"},
    IgnoredOption{"activerehashing", "yes"},
    IgnoredOption{"aof-rewrite-incremental-fsync", "yes"},
    IgnoredOption{"aof-use-rdb-preamble", "yes"},
    IgnoredOption{"appendfsync", "always"},  // every acknowledged write is on disk anyway
    IgnoredOption{"appendonly", "yes"},
    IgnoredOption{"auto-aof-rewrite-min-size", "67108864"},
    IgnoredOption{"auto-aof-rewrite-percentage", "100"},
    IgnoredOption{"busy-reply-threshold", "5000", "lua-time-limit"},
    IgnoredOption{"dynamic-hz", "yes"},
    IgnoredOption{"hash-max-listpack-entries", "512", "hash-max-ziplist-entries"},
    IgnoredOption{"hash-max-listpack-value", "64", "hash-max-ziplist-value"},
    IgnoredOption{"hll-sparse-max-bytes", "3000"},
    IgnoredOption{"hz", "10"},
    IgnoredOption{"jemalloc-bg-thread", "yes"},
    IgnoredOption{"latency-tracking", "yes"},
    IgnoredOption{"lazyfree-lazy-eviction", "no"},
    IgnoredOption{"lazyfree-lazy-expire", "no"},
    IgnoredOption{"lazyfree-lazy-server-del", "no"},
    IgnoredOption{"lazyfree-lazy-user-del", "no"},
    IgnoredOption{"lazyfree-lazy-user-flush", "no"},
    IgnoredOption{"lfu-decay-time", "1"},
    IgnoredOption{"lfu-log-factor", "10"},
    IgnoredOption{"list-compress-depth", "0"},
    IgnoredOption{"list-max-listpack-size", "-2", "list-max-ziplist-size"},
    IgnoredOption{"maxmemory-eviction-tenacity", "10"},
    IgnoredOption{"maxmemory-samples", "5"},
    IgnoredOption{"no-appendfsync-on-rewrite", "no"},
    IgnoredOption{"rdb-save-incremental-fsync", "yes"},
    IgnoredOption{"rdbcompression", "yes"},
    IgnoredOption{"repl-backlog-size", "1048576"},
    IgnoredOption{"repl-backlog-ttl", "3600"},
    IgnoredOption{"repl-diskless-load", "disabled"},
    IgnoredOption{"repl-diskless-sync", "yes"},
    IgnoredOption{"repl-diskless-sync-delay", "5"},
    IgnoredOption{"repl-ping-replica-period", "10", "repl-ping-slave-period"},
    IgnoredOption{"repl-timeout", "60"},
    IgnoredOption{"sanitize-dump-payload", "yes"},
    IgnoredOption{"save", ""},
    IgnoredOption{"set-max-intset-entries", "512"},
    IgnoredOption{"set-max-listpack-entries", "128"},
    IgnoredOption{"set-max-listpack-value", "64"},
    IgnoredOption{"stop-writes-on-bgsave-error", "yes"},
    IgnoredOption{"stream-node-max-bytes", "4096"},
    IgnoredOption{"stream-node-max-entries", "100"},
    IgnoredOption{"zset-max-listpack-entries", "128", "zset-max-ziplist-entries"},
    IgnoredOption{"zset-max-listpack-value", "64", "zset-max-ziplist-value"},
};

// Returns the value in the form that CONFIG GET shows, or the reason why it is invalid. It must be
// of the same kind as the initial one.
std::expected<std::string, const char*> parse_ignored(std::string_view initial,
                                                      std::string_view value) {
  if (initial == "yes" || initial == "no") {
    if (same_word(value, "yes") || same_word(value, "no")) return lower(value);
    return std::unexpected("argument must be 'yes' or 'no'");
  }
  if (!parse_integer(initial) || parse_integer(value)) return std::string(value);
  if (const auto bytes = parse_memory(value)) return std::to_string(*bytes);
  return std::unexpected(kNotANumber);
}

// Is the same on all nodes, because a subscriber may use another node than the client that sets it.
constexpr std::string_view kKeyEvents = kv::kKeyEventsSetting;

// Redis options on whose values clients or operators may rely. They stay the same while the node
// runs. Another value must be refused, because it would have no effect.
std::vector<Option> fixed_options(const LocalCall& call) {
  const Settings& settings = call.settings;
  const Address address = call.services.cluster.client_address(settings.node).value_or(Address());
  return {
      {"acl-pubsub-default", "resetchannels"},
      {"bind", address.host},
      {"client-query-buffer-limit", std::to_string(settings.command_bytes_max)},
      {"cluster-enabled", settings.is_standalone ? "no" : "yes"},
      {"cluster-require-full-coverage", "yes"},
      {"daemonize", "no"},
      {"databases", std::to_string(settings.databases)},
      {"enable-debug-command", settings.enable_debug ? "yes" : "no"},
      {"min-replicas-to-write", "0"},
      {"min-slaves-to-write", "0"},
      {"port", std::to_string(address.port)},
      {"proto-max-bulk-len", std::to_string(settings.value_bytes_max)},
      {"replicaof", ""},
      {"slaveof", ""},
      {"timeout", std::to_string(settings.idle_time_max / std::chrono::seconds(1))},
  };
}

std::vector<Option> options(const LocalCall& call) {
  const Tunables& tunables = call.services.shared.statistics.tunables;
  std::vector<Option> all = fixed_options(call);
  for (const MutableOption& option : kMutableOptions) {
    all.emplace_back(option.name, option.get(tunables));
  }
  for (const IgnoredOption& option : kIgnoredOptions) {
    const auto changed = tunables.ignored.find(option.name);
    const std::string value(changed != tunables.ignored.end() ? changed->second : option.initial);
    all.emplace_back(option.name, value);
    if (!option.old_name.empty()) all.emplace_back(option.old_name, value);
  }
  const replica::Status status = call.services.replica.status();
  all.emplace_back(kKeyEvents, status.key_events);
  all.emplace_back(kv::kCachesSetting, status.cache_settings.caches());
  all.emplace_back(kv::kPolicySetting, status.cache_settings.policy_of(call.client.database));
  for (const kv::LimitSetting& limit : kv::limit_settings()) {
    all.emplace_back(limit.name, std::to_string(status.request_limits.*limit.field));
  }
  std::ranges::sort(all);
  return all;
}

Reply refuse_setting(std::string_view name, std::string_view reason) {
  return Reply::error("ERR CONFIG SET failed (possibly related to argument " + quoted(name) +
                      ") - " + std::string(reason));
}

// The settings that CONFIG SET changes.
struct ConfigChange {
  Tunables tunables;
  std::vector<Option> replicated;
  bool may_use_log = false;  // false in a transaction
};

// Returns the value as the log has it, or the reason why it is refused.
std::expected<std::string, std::string> parse_limit(const LocalCall& call,
                                                    const kv::LimitSetting& limit,
                                                    std::string_view text) {
  const auto value = limit.is_memory ? parse_memory(text) : parse_count(text);
  if (!value) return std::unexpected(kNotANumber);
  if (!limit.allows(*value)) {
    return std::unexpected("argument must be between " + std::to_string(limit.min) + " and " +
                           std::to_string(limit.max) + " inclusive");
  }
  if (!kv::has(call.services.replica.status().rules_for_writes, kv::feature::kLimitSettings)) {
    return std::unexpected("some nodes run a version of Holdfast without this setting");
  }
  return std::to_string(*value);
}

// Programs of earlier releases set `noeviction` in transactions and during upgrades. That succeeds
// without the log if it changes nothing.
std::optional<Reply> set_cache_option(const LocalCall& call, std::string_view name,
                                      std::string_view value, ConfigChange& change) {
  const bool is_policy = name == kv::kPolicySetting;
  kv::CacheSettings wanted;
  const auto parsed = is_policy ? wanted.set_policy(value) : wanted.set_caches(value);
  if (!parsed) return refuse_setting(name, parsed.error());
  const replica::Status status = call.services.replica.status();
  const bool has_rules = kv::has(status.rules_for_writes, kv::feature::kCaches);
  const bool changes_nothing =
      is_policy && !wanted.has_policy() && !status.cache_settings.has_policy();
  if (changes_nothing && (!has_rules || !change.may_use_log)) return std::nullopt;
  if (!has_rules)
    return refuse_setting(name, "some nodes run a version of Holdfast without eviction");
  change.replicated.emplace_back(name, is_policy ? std::string(wanted.policy()) : wanted.caches());
  return std::nullopt;
}

std::optional<Reply> set(const LocalCall& call, std::string_view name, std::string_view value,
                         ConfigChange& change) {
  Tunables& tunables = change.tunables;
  const auto refuse = [&](std::string_view reason) { return refuse_setting(name, reason); };
  if (const kv::LimitSetting* limit = kv::find_limit_setting(name)) {
    auto parsed = parse_limit(call, *limit, value);
    if (!parsed) return refuse(parsed.error());
    change.replicated.emplace_back(limit->name, std::move(*parsed));
    return std::nullopt;
  }
  for (const std::string_view setting : {kv::kCachesSetting, kv::kPolicySetting}) {
    if (same_word(name, setting)) return set_cache_option(call, setting, value, change);
  }
  if (same_word(name, kKeyEvents)) {
    if (!kv::EventSetting::parse(value)) {
      return refuse("Invalid event class character. Use 'Ag$lshzxeKEtdn'.");
    }
    change.replicated.emplace_back(kKeyEvents, value);
    if (kv::has(call.services.replica.status().rules_for_writes, kv::feature::kMessages))
      return std::nullopt;
    return refuse("some nodes run a version of Holdfast without keyspace notifications");
  }
  const auto is_named = [&](const auto& candidate) { return same_word(candidate, name); };
  if (const auto at = std::ranges::find_if(kMutableOptions, is_named, &MutableOption::name);
      at != kMutableOptions.end()) {
    const char* reason = at->set(tunables, value);
    return reason == nullptr ? std::nullopt : std::optional(refuse(reason));
  }
  for (const IgnoredOption& option : kIgnoredOptions) {
    if (!option.is_named(name)) continue;
    auto parsed = parse_ignored(option.initial, value);
    if (!parsed) return refuse(parsed.error());
    tunables.ignored[option.name] = std::move(*parsed);
    return std::nullopt;
  }
  const auto known = fixed_options(call);
  const auto option = std::ranges::find_if(known, is_named, &Option::first);
  if (option == known.end()) {
    return Reply::error("ERR Unknown option or number of arguments for CONFIG SET - " +
                        quoted(name));
  }
  if (option->second == value) return std::nullopt;
  return refuse("can't set immutable config");
}

std::expected<ConfigChange, Reply> parse_change(const LocalCall& call, bool may_use_log) {
  const kv::Args args = call.args;
  if (args.size() % 2 != 0) return std::unexpected(kv::wrong_arity("config|set"));
  ConfigChange change{.tunables = call.services.shared.statistics.tunables,
                      .replicated = {},
                      .may_use_log = may_use_log};
  for (std::size_t at = 2; at < args.size(); at += 2) {
    for (std::size_t before = 2; before < at; before += 2) {
      if (!same_word(args[at], args[before])) continue;
      return std::unexpected(refuse_setting(args[at], "duplicate parameter"));
    }
    if (auto error = set(call, args[at], args[at + 1], change)) {
      return std::unexpected(std::move(*error));
    }
  }
  return change;
}

// CONFIG GET pattern …: returns an option once, even if several patterns match it.
Reply do_config_get(LocalCall& call) {
  std::vector<Option> known = options(call);
  std::vector<bool> wanted(known.size());
  for (const std::string_view text : call.args.subspan(2)) {
    const auto pattern = kv::Glob::parse(text, kv::Case::kIgnored);
    for (std::size_t i = 0; pattern && i < known.size(); ++i) {
      if (pattern->matches(known[i].first)) wanted[i] = true;
    }
  }
  std::vector<Reply> items;
  for (std::size_t i = 0; i < known.size(); ++i) {
    if (!wanted[i]) continue;
    items.push_back(Reply::bulk(std::string(known[i].first)));
    items.push_back(Reply::bulk(std::move(known[i].second)));
  }
  return Reply::map(std::move(items));
}

// CONFIG SET option value …: changes all of the options or none. notify-keyspace-events, the
// caches and the limits of requests go through the log. All others affect only this node, and are
// lost when it restarts.
std::optional<Reply> submit_config_set(LocalCall& call, std::uint64_t request) {
  auto change = parse_change(call, true);
  if (!change) return std::move(change.error());
  call.services.shared.statistics.tunables = std::move(change->tunables);
  if (change->replicated.empty()) return Reply::ok();
  std::vector<std::string_view> write{kv::kConfigure};
  for (const auto& [name, value] : change->replicated) write.insert(write.end(), {name, value});
  // Older rules have a command for this one setting.
  if (write.size() == 3 && write[1] == kKeyEvents) write = {kv::kSetKeyEvents, write[2]};
  call.services.replica.submit({call.client.id, request}, Write{kv::parse_logged_call(write)});
  return std::nullopt;
}

Reply do_config_set(LocalCall& call) {
  auto change = parse_change(call, false);
  if (!change) return std::move(change.error());
  if (!change->replicated.empty()) {
    return refuse_setting(change->replicated[0].first, "not allowed inside a transaction");
  }
  call.services.shared.statistics.tunables = std::move(change->tunables);
  return Reply::ok();
}

Reply do_config_resetstat(LocalCall& call) {
  const replica::Status status = call.services.replica.status();
  call.services.shared.statistics.reset(status.keys_expired, status.keys_evicted);
  return Reply::ok();
}

Reply do_config_rewrite(LocalCall& call) {
  if (call.settings.has_config_file) {
    return Reply::error(
        "ERR Holdfast never rewrites its configuration file; to keep a setting of this node after "
        "a restart, edit the file");
  }
  return Reply::error("ERR The server is running without a config file");
}

// Redis has its password among the settings, so operators may try to set it there.
bool is_secret_of_setting(kv::Args args, std::size_t at) {
  return same_word(args[at - 1], "requirepass") || same_word(args[at - 1], "masterauth");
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
    {.spec = {.name = "config|set", .arity = -4, .flags = kAdmin | kLogged,
     .is_secret = is_secret_of_setting, .since = "2.0.0",
     .syntax = "parameter value [parameter value ...]",
     .summary = "Changes settings of this node, or replicated ones of all nodes."},
     .run = do_config_set, .submit = submit_config_set},
};
// clang-format on
constexpr LocalRows kConfigRows{group::kServer, kConfigTable};

}  // namespace holdfast::frontend
