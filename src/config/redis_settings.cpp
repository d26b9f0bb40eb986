// The Redis and Valkey settings that CONFIG GET shows only for compatibility.
// docs/internals/info-and-config.md lists the Redis settings that it does not show.

#include "config/redis_settings.hpp"

#include <sys/socket.h>

#include "base/integer.hpp"
#include "config/setting.hpp"
#include "kv/core/memory_amount.hpp"

namespace holdfast::config {

namespace {

Parsed<std::string> normalize_amount(std::string_view text) {
  if (parse_integer(text)) return std::string(text);
  if (const auto bytes = kv::parse_memory(text)) return std::to_string(*bytes);
  return std::unexpected("argument couldn't be parsed into an integer");
}

// Makes the row for a Redis tuning setting that has no effect here, such as how often to save. No
// guarantee to clients or operators depends on it, so any value of the same type as `initial` is
// accepted.
constexpr Setting accepted(std::string_view name, std::string_view initial,
                           std::string_view old_name = {}) {
  const bool is_number = initial.find_first_of("-0123456789") == 0;
  return {.name = name,
          .redis_name = old_name,
          .type = initial == "yes" || initial == "no" ? Type::kSwitch : Type::kText,
          .initial = initial,
          .normalize = is_number ? normalize_amount : nullptr,
          .owner = Owner::kNobody,
          .changes = Changes::kByReloadOrCommand};
}

// derived() and constant() make rows for read-only settings. An attempt to set a different value
// fails instead of being ignored, because clients or operators may rely on these settings.
constexpr Setting derived(std::string_view name, std::string (*value)(const Situation&),
                          std::string_view old_name = {}) {
  return {.name = name, .redis_name = old_name, .owner = Owner::kDerived, .in_force = value};
}
constexpr Setting constant(std::string_view name, std::string_view value,
                           std::string_view old_name = {}) {
  return {.name = name, .redis_name = old_name, .initial = value, .owner = Owner::kDerived};
}

std::string yes_if(bool holds) {
  return holds ? "yes" : "no";
}
std::string own_host(const Situation& now) {
  return now.address.host;
}
std::string own_port(const Situation& now) {
  return std::to_string(now.address.port);
}
std::string tls_port(const Situation& now) {
  return now.options.tls.certificate.empty() ? "0" : own_port(now);
}
std::string announced_host(const Situation& now) {
  return now.options.advertise.value_or(Address()).host;
}
std::string announced_port(const Situation& now) {
  return std::to_string(now.options.advertise.value_or(Address()).port);
}
std::string peer_port(const Situation& now) {
  return std::to_string(now.options.peer_listen.port);
}
std::string announced_peer_port(const Situation& now) {
  return std::to_string(now.options.advertise_peer.value_or(Address()).port);
}
std::string peers_use_tls(const Situation& now) {
  return yes_if(peer_proof(now.options) != PeerProof::kNone);
}
std::string cluster_enabled(const Situation& now) {
  return yes_if(!now.options.is_standalone || now.is_at_shard_port);
}
std::string node_timeout(const Situation& now) {
  return std::to_string(down_after(now.options) / std::chrono::milliseconds(1));
}
std::string command_limit(const Situation& now) {
  return std::to_string(now.options.argument_bytes_max());
}

constexpr Setting kRedisRows[] = {
    constant("acl-pubsub-default", "resetchannels"),
    constant("aclfile", ""),
    derived("bind", own_host),
    derived("client-query-buffer-limit", command_limit),
    constant("cluster-allow-reads-when-down", "no"),
    derived("cluster-announce-bus-port", announced_peer_port),
    derived("cluster-announce-ip", announced_host),
    derived("cluster-announce-port", announced_port),
    derived("cluster-enabled", cluster_enabled),
    derived("cluster-node-timeout", node_timeout),
    derived("cluster-port", peer_port),
    constant("cluster-require-full-coverage", "yes"),
    constant("daemonize", "no"),
    constant("enable-module-command", "no"),
    constant("enable-protected-configs", "no"),
    constant("latency-tracking-info-percentiles", "50 99 99.9"),
    constant("logfile", ""),
    constant("min-replicas-to-write", "0", "min-slaves-to-write"),
    constant("oom-score-adj", "no"),
    constant("pidfile", ""),
    derived("port", own_port),
    derived("replica-announce-ip", announced_host, "slave-announce-ip"),
    derived("replica-announce-port", announced_port, "slave-announce-port"),
    constant("replica-serve-stale-data", "no", "slave-serve-stale-data"),
    constant("replicaof", "", "slaveof"),
    constant("set-proc-title", "no"),
    constant("slowlog-entry-max-argc", "32"),
    constant("slowlog-entry-max-string-len", "128"),
    constant("supervised", "auto"),
    constant("syslog-enabled", "no"),
    derived("tcp-backlog", [](const Situation&) { return std::to_string(SOMAXCONN); }),
    constant("tls-auth-clients-user", "CN"),
    constant("tls-auto-reload-interval", "1"),
    derived("tls-cluster", peers_use_tls),
    derived("tls-port", tls_port),
    constant("tls-protocols", "TLSv1.2 TLSv1.3"),
    derived("tls-replication", peers_use_tls),

    accepted("active-defrag-cycle-max", "25"),
    accepted("active-defrag-cycle-min", "1"),
    accepted("active-defrag-ignore-bytes", "104857600"),
    accepted("active-defrag-max-scan-fields", "1000"),
    accepted("active-defrag-threshold-lower", "10"),
    accepted("active-defrag-threshold-upper", "100"),
    accepted("active-expire-effort", "1"),
    accepted("activerehashing", "yes"),
    accepted("aof-rewrite-incremental-fsync", "yes"),
    accepted("aof-use-rdb-preamble", "yes"),
    accepted("appendfsync", "always"),  // every acknowledged write is on disk anyway
    accepted("appendonly", "yes"),
    accepted("auto-aof-rewrite-min-size", "67108864"),
    accepted("auto-aof-rewrite-percentage", "100"),
    accepted("busy-reply-threshold", "5000", "lua-time-limit"),
    accepted("dynamic-hz", "yes"),
    accepted("hash-max-listpack-entries", "512", "hash-max-ziplist-entries"),
    accepted("hash-max-listpack-value", "64", "hash-max-ziplist-value"),
    accepted("hll-sparse-max-bytes", "3000"),
    accepted("hz", "10"),
    accepted("jemalloc-bg-thread", "yes"),
    accepted("latency-tracking", "yes"),
    accepted("lazyfree-lazy-eviction", "no"),
    accepted("lazyfree-lazy-expire", "no"),
    accepted("lazyfree-lazy-server-del", "no"),
    accepted("lazyfree-lazy-user-del", "no"),
    accepted("lazyfree-lazy-user-flush", "no"),
    accepted("lfu-decay-time", "1"),
    accepted("lfu-log-factor", "10"),
    accepted("list-compress-depth", "0"),
    accepted("list-max-listpack-size", "-2", "list-max-ziplist-size"),
    accepted("maxmemory-eviction-tenacity", "10"),
    accepted("maxmemory-samples", "5"),
    accepted("no-appendfsync-on-rewrite", "no"),
    accepted("rdb-save-incremental-fsync", "yes"),
    accepted("rdbcompression", "yes"),
    accepted("repl-backlog-size", "1048576"),
    accepted("repl-backlog-ttl", "3600"),
    accepted("repl-diskless-load", "disabled"),
    accepted("repl-diskless-sync", "yes"),
    accepted("repl-diskless-sync-delay", "5"),
    accepted("repl-ping-replica-period", "10", "repl-ping-slave-period"),
    accepted("repl-timeout", "60"),
    accepted("sanitize-dump-payload", "yes"),
    accepted("save", ""),
    accepted("set-max-intset-entries", "512"),
    accepted("set-max-listpack-entries", "128"),
    accepted("set-max-listpack-value", "64"),
    accepted("stop-writes-on-bgsave-error", "yes"),
    accepted("stream-node-max-bytes", "4096"),
    accepted("stream-node-max-entries", "100"),
    accepted("zset-max-listpack-entries", "128", "zset-max-ziplist-entries"),
    accepted("zset-max-listpack-value", "64", "zset-max-ziplist-value"),
};

struct Advice {
  std::string_view names;  // each name has a space before and after it
  std::string_view text;
};
constexpr Advice kAdviceForRedisSettings[] = {
    {" aclfile ", "users are replicated data: `holdfast import FILE` creates those of an ACL file"},
    {" user ",
     "users are replicated data: `holdfast import redis.conf --copy-users` or ACL SETUSER creates "
     "them"},
    {" acl-pubsub-default ", "a new user gets no channels; the rule &* gives it all"},
    {" rename-command ",
     "commands keep their names and stay allowed; ACL SETUSER USER -COMMAND forbids one"},
    {" loadmodule ",
     "JSON, search and Bloom filters are built in, and no other module can be loaded"},
    {" replicaof slaveof masterauth masteruser primaryauth primaryuser ",
     "`cluster` or `join` makes a node a member, and `holdfast import --follow` follows a Redis"},
    {" min-replicas-to-write min-slaves-to-write min-replicas-max-lag min-slaves-max-lag ",
     "a majority of the nodes has every acknowledged write"},
    {" save appendonly appendfsync ", "every acknowledged write is on disk"},
    {" dbfilename appendfilename appenddirname ", "`holdfast import FILE` brings this data in"},
    {" busy-reply-threshold lua-time-limit ", "`max-work-ms` ends a long script, and undoes it"},
    {" daemonize pidfile supervised ",
     "the server runs in the foreground, under a service manager"},
    {" logfile syslog-enabled syslog-ident syslog-facility ", "the log goes to the standard error"},
    {" sentinel ", "with `sentinel-listen`, the nodes answer as sentinels themselves"},
    {" tls-cluster tls-replication ", "nodes with a password, a secret or certificates use TLS"},
    {" tls-key-file-pass ", "a service needs a key without a pass phrase"},
    {" tls-ca-cert-dir ", "put the certificates into one file for `tls-ca-cert-file`"},
};

}  // namespace

std::string_view advice_for_redis_setting(std::string_view name) {
  const std::string word = " " + kv::lower_case(name) + " ";
  for (const auto& [names, text] : kAdviceForRedisSettings) {
    if (names.contains(word)) return text;
  }
  return {};
}

std::span<const Setting> redis_settings() {
  return kRedisRows;
}

}  // namespace holdfast::config
