// The settings of a server, one row each. config/setting.hpp explains the columns.

#include <vector>

#include "config/setting.hpp"
#include "kv/core/cache_settings.hpp"
#include "kv/core/call.hpp"
#include "kv/core/request_limits.hpp"
#include "kv/store/notifier.hpp"

namespace holdfast::config {

namespace {

using enum Type;
constexpr Changes kByReload = Changes::kByReload;
constexpr Changes kAnyTime = Changes::kByReloadOrCommand;
constexpr std::int64_t kMiB = 1 << 20;
constexpr std::int64_t kSecond = 1'000'000;
constexpr std::uint64_t kNoLimit = UINT64_MAX;

template <auto kMember>
constexpr auto in_replica = at<&Options::replica, kMember>;
template <auto kMember>
constexpr auto in_raft = at<&Options::replica, &replica::Config::raft, kMember>;

template <std::size_t kCount>
using Words = std::array<std::string_view, kCount>;
constexpr Words<2> kJoinRoles{"voter", "learner"};
constexpr Words<3> kDemands{"no", "optional", "yes"};
constexpr Words<2> kRedisModes{"cluster", "standalone"};
constexpr Words<2> kCrossSlotModes{"refuse", "split"};
constexpr Words<2> kPipelineOrders{"slot", "causal"};
constexpr Words<3> kReadModes{"read-index", "lease", "local"};
constexpr Words<4> kLogLevels{"debug", "info", "warn", "error"};
constexpr Words<2> kLogFormats{"text", "json"};

Parsed<std::string> normalize_caches(std::string_view text) {
  kv::CacheSettings parsed;
  if (auto result = parsed.set_caches(text); !result) return std::unexpected(result.error());
  return parsed.caches();
}

Parsed<std::string> normalize_key_events(std::string_view letters) {
  if (const auto events = kv::EventSetting::parse(letters)) return events->letters();
  return std::unexpected("Invalid event class character. Use 'Ag$lshzxeKEtdn'.");
}

std::string log_level_of_redis(const std::string& level) {
  if (level == "warn") return "warning";
  return level == "info" ? "notice" : level;
}

template <auto kLimit>
std::string limit_in_force(const Situation& now) {
  return std::to_string(now.status.request_limits.*kLimit);
}

// clang-format off
constexpr Setting kNodeRows[] = {
    {.name = "config", .type = kPath, .field = at<&Options::config_file>,
     .help = "TOML file with the settings listed here, named without the dashes. A flag takes "
             "precedence over its variable, and that over the file. SIGHUP reloads those that can "
             "change", .see = "configuration.md#a-configuration-file"},
    {.name = "id", .type = kNumber, .field = at<&Options::id>, .initial = "1",
     .min = 1, .max = kNodeIdMax,
     .help = "Number of this node in the cluster. It must never change, and no other node may ever "
             "have it"},
    {.name = "data", .redis_name = "dir", .type = kFolder, .field = at<&Options::data>,
     .help = "Folder for this node's log and snapshots, created if it does not exist. This setting "
             "is required", .see = "configuration.md#the-data-folder"},
    {.name = "listen", .type = kAddress, .field = at<&Options::listen>, .initial = "127.0.0.1:6379",
     .help = "Address to listen on for clients"},
    {.name = "peer-listen", .type = kAddress, .field = at<&Options::peer_listen>,
     .initial = "127.0.0.1:16379", .help = "Address to listen on for the other nodes"},
    {.name = "http-listen", .type = kAddress, .field = at<&Options::http_listen>,
     .help = "Address to listen on for HTTP: a page about the cluster, probes and "
             "/metrics. Off unless it is given", .see = "monitoring.md#the-http-port"},
    {.name = "unixsocket", .type = kPath, .field = at<&Options::unix_socket>,
     .help = "Unix socket to listen on for clients of this machine, in addition to --listen. It "
             "never uses TLS", .see = "configuration.md#a-unix-socket"},
    {.name = "unixsocketperm", .type = kMode, .field = at<&Options::unix_socket_mode>,
     .initial = "0", .max = 0777,
     .help = "Permissions of --unixsocket in octal, such as 770. 0: as the umask allows"},
    {.name = "unixsocketgroup", .field = at<&Options::unix_socket_group>,
     .help = "Group that --unixsocket belongs to. The server's user must be a member"},
    {.name = "advertise", .type = kAddress, .field = at<&Options::advertise>,
     .help = "Address at which clients reach this node, if it differs from --listen"},
    {.name = "advertise-peer", .type = kAddress, .field = at<&Options::advertise_peer>,
     .help = "Address at which the other nodes reach this one. The default is its address in "
             "--cluster, or else --peer-listen"},
};

constexpr Setting kClusterRows[] = {
    {.name = "cluster", .type = kMembers, .field = at<&Options::cluster>,
     .help = "The nodes that begin a new cluster, this one included, and the addresses at which "
             "the others reach them. Give all nodes the same list, at later starts, too. Without "
             "--cluster, --join and --id, a new node is a cluster of its own",
     .see = "configuration.md#the-node-and-its-cluster"},
    {.name = "cluster-name", .field = at<&Options::cluster_name>,
     .help = "A name for the new cluster. Nodes that were given different names do not begin a "
             "cluster together, even if --cluster has a wrong address"},
    {.name = "join", .type = kServers, .field = at<&Options::join>,
     .help = "Client addresses (--listen) or URLs of some members of an existing cluster. If this "
             "node has no data yet, they add it to the cluster. Not with --cluster",
     .see = "operating.md#add-a-node"},
    {.name = "join-as", .type = kChoice, .field = at<&Options::join_as_learner>, .initial = "voter",
     .choices = kJoinRoles,
     .help = "The role of a node that joins. voter: it gets a vote when it has caught up. learner: "
             "it gets all data and serves clients, but has no vote"},
    {.name = "repair", .type = kSwitch, .field = at<&Options::repair>, .initial = "no",
     .help = "If this node's data is damaged, move it to the folder damaged-N in --data, and get "
             "the data from the other nodes. Needs --join, or --cluster with several nodes. A "
             "majority of the voters must be up without this node",
     .see = "failures.md#repair-a-damaged-data-folder"},
    {.name = "auto-join", .type = kSwitch, .field = at<&Options::auto_join>, .initial = "no",
     .help = "If the cluster of --cluster exists already and this node is not a member at its "
             "start, join it, also after a removal", .see = "operating.md#add-a-node"},
    {.name = "stop-keeps-quorum", .type = kSwitch, .field = at<&Options::stop_keeps_quorum>,
     .initial = "no", .changes = kAnyTime,
     .help = "After SIGTERM, go on serving until the other voters are a quorum without this node",
     .see = "operating.md#restart-nodes-one-by-one"},
};

constexpr Setting kSecurityRows[] = {
    {.name = "password", .redis_name = "requirepass", .field = at<&Options::password>,
     .secret = Secret::kYes,
     .help = "Password of the user `default`, which clients send with AUTH or HELLO. Without it, "
             "all clients of this machine have access, and no others", .see = "security.md"},
    {.name = "cluster-secret", .type = kKey, .field = at<&Options::cluster_secret>,
     .secret = Secret::kWithoutFlag,
     .help = "File with a secret by which the nodes prove to each other that they belong together. "
             "The same on all nodes; it is never sent. Without it or certificates, only nodes "
             "on loopback are admitted"},
    {.name = "other-cluster-secret", .type = kKey, .field = at<&Options::other_cluster_secret>,
     .secret = Secret::kWithoutFlag,
     .help = "File with a second secret that this node accepts from the others, while the secret "
             "is being changed", .see = "security.md#changes-without-downtime"},
    {.name = "join-user", .field = at<&Options::join_user>,
     .help = "User as whom this node asks a member to add it, also after its disk was replaced. "
             "The default is `default`"},
    {.name = "join-password", .field = at<&Options::join_password>, .secret = Secret::kWithoutFlag,
     .help = "File with the password of --join-user. The default is this node's own password"},
    {.name = "rescue-password", .field = at<&Options::rescue_password>,
     .changes = kByReload, .secret = Secret::kWithoutFlag,
     .help = "File with a password for the user `rescue`, which this node then creates with all "
             "permissions. Use it if no administrator can log in",
     .see = "security.md#if-no-administrator-can-log-in"},
    {.name = "tls-cert-file", .type = kPath, .field = at<&Options::tls, &tls::Files::certificate>,
     .help = "Certificate of this node, for clients and nodes. With it, clients connect with TLS "
             "1.2 or 1.3. `holdfast certs` makes one",
     .see = "security.md#certificates"},
    {.name = "tls-key-file", .type = kPath, .field = at<&Options::tls, &tls::Files::key>,
     .help = "Private key of --tls-cert-file"},
    {.name = "tls-ca-cert-file", .type = kPath, .field = at<&Options::tls, &tls::Files::authorities>,
     .help = "Certificates of the authorities by which those of clients and other nodes are "
             "checked. A node that joins needs it to check the member that it asks"},
    {.name = "tls-auth-clients", .type = kChoice, .field = at<&Options::client_certificates>,
     .initial = "no", .choices = kDemands, .is_shared = true,
     .help = "Whether clients must have a certificate. Its common name is the user that they are "
             "logged in as"},
    {.name = "allow-plaintext", .type = kSwitch, .field = at<&Options::allow_plaintext>,
     .initial = "no",
     .help = "Also accept clients and nodes that don't use TLS, while a cluster changes to it"},
    {.name = "protected-mode", .type = kChoice, .field = at<&Options::protected_mode>,
     .initial = "yes",
     .help = "yes: without a password or certificates, only this machine can connect. no: a "
             "node without them trusts everybody who can reach its ports"},
};

constexpr Setting kFailoverRows[] = {
    {.name = "sentinel-listen", .type = kAddress, .field = at<&Options::sentinel_listen>,
     .help = "Address at which this node answers as a Redis Sentinel, so that clients find another "
             "node by themselves. Redis uses port 26379. Off unless it is given",
     .see = "clients.md#the-sentinel-port"},
    {.name = "sentinel-name", .field = at<&Options::sentinel_name>, .initial = "mymaster",
     .is_shared = true,
     .help = "Name of the master for which clients ask at --sentinel-listen. The same on all nodes"},
    {.name = "sentinel-password", .field = at<&Options::sentinel_password>, .secret = Secret::kYes,
     .is_shared = true,
     .help = "Password for --sentinel-listen. Without it, anybody who can connect learns the "
             "nodes' addresses"},
    {.name = "advertise-sentinel", .type = kAddress, .field = at<&Options::advertise_sentinel>,
     .help = "Address at which clients reach --sentinel-listen. By default, it has the host of "
             "--advertise"},
    {.name = "replica-listen", .type = kAddress, .field = at<&Options::replica_listen>,
     .help = "A second address for clients, at which a follower calls itself a replica. Without "
             "it, a node with --sentinel-listen does so at --listen",
     .see = "clients.md#the-sentinel-port"},
    {.name = "advertise-replica", .type = kAddress, .field = at<&Options::advertise_replica>,
     .help = "Address at which clients reach --replica-listen. By default, it has the host of "
             "--advertise"},
    {.name = "shard", .type = kNumber, .field = at<&Options::shard>, .initial = "1",
     .min = 1, .max = kShardsMax, .is_shared = true,
     .help = "Number of this cluster in a store with several shards. From 2 on, it serves no data "
             "until `holdfast shard add` has added it", .see = "shards.md"},
    {.name = "shard-listen", .type = kAddress, .field = at<&Options::shard_listen>,
     .help = "Address to listen on for clients of Redis Cluster. Each node of a store with several "
             "shards needs one", .see = "shards.md#clients"},
    {.name = "advertise-shard", .type = kAddress, .field = at<&Options::advertise_shard>,
     .help = "Address at which clients reach --shard-listen. By default, it has the host of "
             "--advertise"},
    {.name = kv::kCrossSlotSetting, .type = kChoice, .field = at<&Options::cross_slot_commands>,
     .choices = kCrossSlotModes, .owner = Owner::kCluster, .changes = kAnyTime,
     .in_force = [](const Situation& now) {
       return std::string(now.status.request_limits.splits_commands ? "split" : "refuse");
     },
     .help = "With several shards, split lets MGET, MSET, JSON.MGET, JSON.MSET, DEL, UNLINK, "
             "EXISTS and TOUCH at --listen name keys of several slots. They are then atomic only "
             "for each slot",
     .see = "shards.md#clients"},
    {.name = "pipeline-order", .type = kChoice,
     .field = at<&Options::orders_pipelines_across_shards>, .initial = "causal",
     .choices = kPipelineOrders, .changes = kAnyTime,
     .help = "causal: a push, message, script or transaction waits for the earlier writes of its "
             "connection at other shards. slot: a pipeline keeps its order only within each slot, "
             "which is faster", .see = "guarantees.md#with-shards"},
    {.name = "redis-mode", .type = kChoice, .field = at<&Options::is_standalone>,
     .initial = "cluster", .choices = kRedisModes, .is_shared = true,
     .help = "The mode that INFO, HELLO and CLUSTER show. Choose standalone for libraries that "
             "take cluster mode from that, and then refuse commands on several keys",
     .see = "moving-in.md#keep-the-mode-of-your-old-server"},
    {.name = "announce-moves", .type = kSwitch, .field = at<&Options::announces_moves>,
     .initial = "no",
     .help = "Before this node stops, tell clients that support MOVING the address of another "
             "one. They never return to their DNS name or load balancer",
     .see = "clients.md#connect-with-failover"},
};

constexpr Setting kClientRows[] = {
    {.name = "max-clients", .redis_name = "maxclients", .type = kNumber,
     .field = at<&Options::max_clients>, .initial = "10000", .min = 1, .max = 1'000'000,
     .changes = kAnyTime,
     .help = "Maximum number of client connections. The server raises its limit of open files as "
             "far as the system allows"},
    {.name = "io-threads", .type = kNumber, .field = at<&Options::io_threads>, .max = 128,
     .help = "Threads for the sockets of clients. 0: the node's own thread. The default is half of "
             "the processors, at most 4, and 0 with fewer than 4 processors"},
    {.name = "timeout", .type = kSeconds, .field = at<&Options::idle_time_max>, .initial = "0",
     .max = 365 * 86'400 * kSecond, .changes = kAnyTime,
     .help = "Close the connection of a client that is silent for this long, unless it waits for "
             "something. 0: never"},
    {.name = "tcp-keepalive", .type = kSeconds, .field = at<&Options::keepalive_time>,
     .initial = "300", .max = 32'000 * kSecond, .changes = kAnyTime,
     .help = "Check whether a client that is silent for this long still exists. A change applies "
             "to new connections. 0: never"},
    {.name = "client-output-buffer-limit", .type = kList, .field = at<&Options::output_limits>,
     .initial = "normal 0 0 0 slave 256mb 64mb 60 pubsub 32mb 8mb 60", .changes = kAnyTime,
     .help = "Limits for replies and messages that a client has not read, as 'CLASS HARD SOFT "
             "SECONDS' with the class normal or pubsub. It is disconnected above HARD, or after "
             "SECONDS above SOFT. 0: no limit"},
    {.name = "tracking-table-max-keys", .type = kNumber, .field = at<&Options::tracking_keys_max>,
     .initial = "1000000", .changes = kAnyTime,
     .help = "Keys that this node remembers for the caches of clients (CLIENT TRACKING). Beyond "
             "it, clients are told to drop some. 0: no limit"},
    {.name = kv::kKeyEventsSetting, .field = at<&Options::key_events>,
     .normalize = normalize_key_events, .owner = Owner::kCluster,
     .changes = kAnyTime,
     .in_force = [](const Situation& now) { return now.status.key_events; },
     .help = "The events of keys that are published, in the letters of Redis, such as KEA",
     .see = "messages.md"},
};

constexpr Setting kLimitRows[] = {
    {.name = "databases", .redis_name = "cluster-databases", .type = kNumber,
     .field = at<&Options::databases>, .initial = "16", .min = 1, .max = kv::kDatabasesMax,
     .is_shared = true,
     .help = "How many databases clients can SELECT. Each that has keys takes 1 MiB of memory for "
             "itself. Set the same number on all nodes"},
    {.name = "max-key-bytes", .type = kSize, .field = at<&Options::key_bytes_max>,
     .initial = "64kb", .min = 1, .max = 512 * kMiB, .is_shared = true,
     .help = "Maximum size of a key, at most --max-value-bytes. SIZE is a number of bytes, or has "
             "a unit: kb, mb or gb"},
    {.name = "max-value-bytes", .redis_name = "proto-max-bulk-len", .type = kSize,
     .field = at<&Options::value_bytes_max>, .initial = "64mb", .min = 1, .max = 512 * kMiB,
     .is_shared = true,
     .help = "Maximum size of a value", .see = "limits.md"},
    {.name = kv::kWorkSetting, .type = kNumber, .field = at<&Options::work_ms_max>,
     .owner = Owner::kCluster, .changes = kAnyTime,
     .in_force = limit_in_force<&kv::RequestLimits::work_ms>,
     .help = "Maximum work of a command, transaction or script, in milliseconds of an ordinary "
             "processor. It is counted and not measured",
     .see = "limits.md#limits-of-transactions-and-scripts"},
    {.name = kv::kReplySetting, .type = kSize, .field = at<&Options::reply_bytes_max>,
     .owner = Owner::kCluster, .changes = kAnyTime,
     .in_force = limit_in_force<&kv::RequestLimits::reply_bytes>,
     .help = "Maximum size of the replies of a transaction, and of the messages of a transaction "
             "or script"},
    {.name = kv::kScriptMemorySetting, .type = kSize, .field = at<&Options::script_bytes_max>,
     .owner = Owner::kCluster, .changes = kAnyTime,
     .in_force = limit_in_force<&kv::RequestLimits::script_memory_bytes>,
     .help = "Maximum memory of a script"},
    {.name = kv::kGuardSetting, .type = kSwitch, .field = at<&Options::guards_scripts>,
     .owner = Owner::kCluster, .changes = kAnyTime,
     .in_force = [](const Situation& now) {
       return std::string(now.status.request_limits.guards_scripts ? "yes" : "no");
     },
     .help = "Throttle a script that is stopped for its work again and again, so that other "
             "clients have nine tenths of the time", .see = "scripts.md#an-endless-script"},
};

constexpr Setting kMemoryRows[] = {
    {.name = "memory-limit", .type = kSize, .field = at<&Options::memory_limit>,
     .may_be_auto = true, .is_shared = true,
     .in_force = [](const Situation& now) {
       return std::to_string(now.options.memory_limit_in_force());
     },
     .help = "The process stays below this much memory. --maxmemory and the other limits follow "
             "from it, unless they are set. Default: the limit of the cgroup, or else 3/4 of the "
             "machine's memory; none if --maxmemory is set. auto: the cgroup's limit, or else all "
             "of that memory. Set the same value on all nodes. 0: no limit",
     .see = "memory.md#one-limit-for-the-process"},
    {.name = "maxmemory", .type = kSize, .field = at<&Options::maxmemory>,
     .follows = &Options::default_memory_limit, .max = kNoLimit, .changes = kAnyTime,
     .is_shared = true,
     .help = "When this node uses more memory than this, it refuses its clients' writes with an "
             "OOM error, but still serves reads and deletes. Each node checks only its own memory, "
             "so set the same value on all. Default: it follows from --memory-limit. 0: no limit",
     .see = "memory.md#room-in-memory"},
    {.name = kv::kTieringSetting, .type = kSwitch, .field = at<&Options::data_tiering>,
     .owner = Owner::kCluster, .changes = kAnyTime,
     .in_force = [](const Situation& now) {
       return std::string(now.status.request_limits.tiers_data ? "yes" : "no");
     },
     .help = "When the memory gets short, move values that are not in use to the data folder. All "
             "keys stay in memory. Needs --memory-limit or --maxmemory. Only CONFIG SET turns it off",
     .see = "tiering.md"},
    {.name = kv::kPolicySetting, .type = kChoice, .field = at<&Options::maxmemory_policy>,
     .choices = kv::kMemoryPolicies, .owner = Owner::kCluster,
     .changes = kAnyTime,
     .in_force = [](const Situation& now) {
       return std::string(now.status.cache_settings.policy_of(now.database)); },
     .help = "Evict any key at --maxmemory, as Redis does. Needs --memory-limit or --maxmemory",
     .see = "memory.md#the-whole-store-as-in-redis"},
    {.name = kv::kCachesSetting, .type = kList, .field = at<&Options::caches>,
     .normalize = normalize_caches, .owner = Owner::kCluster,
     .changes = kAnyTime,
     .in_force = [](const Situation& now) { return now.status.cache_settings.caches(); },
     .help = "Keys that may be evicted, such as 'db=1 budget=1gb' or 'prefix=page: budget=256mb "
             "policy=lfu'", .see = "memory.md#caches-and-eviction"},
    {.name = "client-eviction", .type = kChoice, .field = at<&Options::allows_client_eviction>,
     .initial = "yes", .changes = Changes::kByReload, .is_shared = true,
     .help = "no: clients of this node can't turn eviction on with CONFIG SET, except as its own "
             "settings have it. Set the same value on all nodes",
     .see = "memory.md#caches-and-eviction"},
    {.name = "maxmemory-clients", .type = kSizeOrShare, .field = at<&Options::maxmemory_clients>,
     .initial = "1gb", .changes = kAnyTime,
     .help = "Memory for what clients send, and for replies that they have not read; also a share "
             "of --maxmemory, such as 10%. Beyond it, the node slows down, and then disconnects "
             "slow readers. 0: no limit"},
    {.name = "max-pending-bytes", .type = kSize,
     .field = in_replica<&replica::Config::pending_bytes_max>, .min = 2, .max = kMiB * kMiB,
     .help = "Memory for requests that wait for a leader or to be executed, at least twice "
             "--max-value-bytes. Beyond it, the node answers TRYAGAIN"},
    {.name = "log-memory", .type = kSize, .field = in_raft<&raft::Config::log_memory_bytes>,
     .max = kNoLimit,
     .help = "Keep this much of the log in memory, too, but at most 1/64 of --maxmemory. Followers "
             "that lag get older entries from disk"},
    {.name = "activedefrag", .type = kChoice, .field = at<&Options::defragments>, .initial = "yes",
     .changes = kAnyTime,
     .help = "Move data out of sparsely used pages in small steps, so that memory goes back to the "
             "system", .see = "memory.md#fragmentation"},
};

constexpr Setting kDiskRows[] = {
    {.name = "segment-bytes", .type = kSize, .field = at<&Options::segment_bytes>,
     .initial = "64mb", .min = kMiB, .max = 1024 * kMiB, .help = "Size of each file of the log"},
    {.name = "disk-reserve", .type = kSize, .field = at<&Options::disk_reserve_bytes>,
     .initial = "64mb", .max = kNoLimit,
     .help = "Disk space to keep for deletes and a snapshot on a full disk, but at most a "
             "sixteenth of the disk. 0: none", .see = "failures.md#a-full-disk"},
    {.name = "snapshot-log-bytes", .type = kSize,
     .field = in_replica<&replica::Config::snapshot_log_bytes>, .min = kMiB, .max = kNoLimit,
     .help = "Write a snapshot when the log since the last one is larger than this and larger than "
             "the data", .see = "sizing.md#snapshots"},
    {.name = "snapshot-rate", .type = kSize,
     .field = in_replica<&replica::Config::snapshot_bytes_per_second>, .min = kMiB, .max = kNoLimit,
     .help = "Send at most this many bytes of snapshots per second, to all other nodes together. "
             "The rate doubles each time that a node can't catch up with the writes at it"},
    {.name = "backup-max-age", .type = kSeconds, .field = at<&Options::backup_age_max>,
     .initial = "129600", .max = 3650 * 86'400 * kSecond, .changes = kAnyTime, .is_shared = true,
     .help = "The doctor and an alert warn if the last backup is older than this. 0: never",
     .see = "backup.md#watch-the-backups"},
    {.name = "archive-max-lag", .type = kSeconds, .field = at<&Options::archive_lag_max>,
     .initial = "60", .max = 3650 * 86'400 * kSecond, .changes = kAnyTime, .is_shared = true,
     .help = "The doctor and an alert warn if an archive ends longer ago than this. 0: never",
     .see = "backup.md#watch-the-backups"},
};

constexpr Setting kConsensusRows[] = {
    {.name = "heartbeat-interval", .type = kTime,
     .field = in_raft<&raft::Config::heartbeat_interval>, .min = 1000, .max = 60 * kSecond,
     .is_shared = true,
     .help = "Time between two heartbeats of the leader. TIME needs a unit: us, ms, s, m or h",
     .see = "configuration.md#timeouts"},
    {.name = "election-timeout-min", .type = kTime,
     .field = in_raft<&raft::Config::election_timeout_min>, .max = 60 * kSecond, .is_shared = true,
     .help = "A follower starts an election when it has heard nothing from the leader for a random "
             "time between this and --election-timeout-max. At least 3 times --heartbeat-interval; "
             "set the same on all nodes"},
    {.name = "election-timeout-max", .type = kTime,
     .field = in_raft<&raft::Config::election_timeout_max>, .max = 60 * kSecond, .is_shared = true,
     .help = "The longest such time. At least 1.5 times --election-timeout-min"},
    {.name = "request-timeout", .type = kTime,
     .field = in_replica<&replica::Config::request_timeout>, .max = 3600 * kSecond,
     .help = "A request fails after waiting this long for a leader or a majority. At least "
             "--election-timeout-max"},
    {.name = kv::kReadModeSetting, .type = kChoice, .field = at<&Options::read_mode>,
     .choices = kReadModes, .owner = Owner::kCluster, .changes = kAnyTime, .is_shared = true,
     .in_force = [](const Situation& now) {
       if (now.status.request_limits.reads_locally) return std::string("local");
       return std::string(now.options.has_leader_lease() ? "lease" : "read-index");
     },
     .help = "How a node makes sure that a read returns the newest data. read-index: it asks a "
             "majority. lease: the leader need not ask, if all nodes have this setting. local: no "
             "voter need ask. The last two are safe only if the nodes' clocks never stop, and "
             "differ in speed by less than 10 %",
     .see = "reads.md"},
};

constexpr Setting kLogRows[] = {
    {.name = "log-level", .redis_name = "loglevel", .type = kChoice,
     .field = at<&Options::log_level>, .initial = "info", .choices = kLogLevels,
     .changes = kAnyTime, .in_words_of_redis = log_level_of_redis,
     .help = "Log messages of this level and above to stderr"},
    {.name = "log-format", .type = kChoice, .field = at<&Options::logs_json>, .initial = "text",
     .choices = kLogFormats, .changes = kByReload,
     .help = "json: each line of the log is a JSON object", .see = "monitoring.md#logs"},
    {.name = "audit-log", .type = kPath, .field = at<&Options::audit_log>, .is_shared = true,
     .help = "File that records logins and administrative commands as lines of JSON. Off unless "
             "it is given", .see = "security.md#the-audit-log"},
    {.name = "slowlog-log-slower-than", .redis_name = "commandlog-execution-slower-than",
     .type = kNumber, .field = at<&Options::slower_than_us>, .initial = "10000", .min = INT64_MIN,
     .changes = kAnyTime,
     .help = "SLOWLOG records commands that take at least this many microseconds. Negative: none"},
    {.name = "slowlog-max-len", .redis_name = "commandlog-slow-execution-max-len", .type = kNumber,
     .field = at<&Options::slowlog_length_max>, .initial = "128", .changes = kAnyTime,
     .help = "Entries that SLOWLOG keeps"},
    {.name = "latency-monitor-threshold", .type = kNumber,
     .field = at<&Options::latency_threshold_ms>, .initial = "0", .changes = kAnyTime,
     .help = "LATENCY records phases of requests that take at least this many milliseconds. 0: "
             "none"},
    {.name = "acllog-max-len", .type = kNumber, .field = at<&Options::acllog_length_max>,
     .initial = "128", .changes = kAnyTime, .help = "Entries that ACL LOG keeps"},
};

constexpr Setting kTestRows[] = {
    {.name = "enable-fault-injection", .type = kSwitch,
     .field = at<&Options::enable_fault_injection>, .initial = "no",
     .help = "Allow RAFT CUT and RAFT HEAL, which simulate a network failure between nodes"},
    {.name = "enable-debug-command", .type = kSwitch, .field = at<&Options::enable_debug_command>,
     .initial = "no", .help = "Allow DEBUG SLEEP, which blocks a node"},
    {.name = "cool-at-once", .type = kSwitch, .field = at<&Options::cools_at_once>, .initial = "no",
     .help = "With --data-tiering, move most values to the disk before the next request"},
};
// clang-format on

struct Group {
  std::string_view heading;
  std::span<const Setting> rows;
};

std::vector<Setting> all_rows() {
  std::vector<Setting> all;
  for (const auto& [heading, rows] : {Group{"The node", kNodeRows},
                                      {"Its cluster", kClusterRows},
                                      {"Security", kSecurityRows},
                                      {"Failover of clients", kFailoverRows},
                                      {"Clients", kClientRows},
                                      {"Limits", kLimitRows},
                                      {"Memory", kMemoryRows},
                                      {"Disk", kDiskRows},
                                      {"Consensus", kConsensusRows},
                                      {"Logs", kLogRows},
                                      {"For tests", kTestRows},
                                      {"", redis_settings()}}) {
    for (Setting row : rows) {
      row.group = heading;
      // The state machine also validates some limits, when it applies log entries. Use the state
      // machine's ranges for these rows, so that both checks agree.
      if (const kv::LimitSetting* limit = kv::find_limit_setting(row.name)) {
        row.min = static_cast<std::int64_t>(limit->min);
        row.max = limit->max;
      }
      all.push_back(row);
    }
  }
  return all;
}

}  // namespace

std::span<const Setting> settings() {
  static const std::vector<Setting> rows = all_rows();
  return rows;
}

}  // namespace holdfast::config
