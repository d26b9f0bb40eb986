#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/address.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "replica/core/types.hpp"
#include "tls/context.hpp"

namespace holdfast::config {

inline constexpr std::int64_t kNodeIdMax = 65'535;

// Limits for the replies that a client has not read yet. Zero means no limit.
struct OutputLimit {
  std::uint64_t bytes_max = 0;   // hard limit: the client is disconnected at once
  std::uint64_t bytes_slow = 0;  // soft limit: the client is disconnected after `slow_seconds`
  std::uint64_t slow_seconds = 0;

  bool operator==(const OutputLimit&) const = default;
};

struct OutputLimits {
  OutputLimit normal;
  OutputLimit replica;  // has no effect, because replicas do not connect as clients
  OutputLimit subscriber;

  bool operator==(const OutputLimits&) const = default;
};

// The values of a server's settings. The rows in config/table.cpp say what each field means, and
// give it its default.
struct Options {
  Options();

  NodeId id;
  bool id_is_given{};  // whether `id` comes from a setting and not from its default
  std::string data;
  std::string config_file;
  Address listen;
  Address peer_listen;
  std::optional<Address> http_listen;
  std::string unix_socket;
  std::uint32_t unix_socket_mode{};
  std::string unix_socket_group;
  std::optional<Address> advertise;
  std::optional<Address> advertise_peer;

  // The initial members. If `cluster` is empty, a new node joins through the addresses in `join`.
  // If both are empty, a new node bootstraps a single-node cluster. But with `id_is_given`, such a
  // node refuses to start.
  std::map<NodeId, Address> cluster;
  std::string cluster_name;
  std::vector<Address> join;
  bool join_as_learner{};
  bool repair{};
  bool auto_join{};
  bool stop_keeps_quorum{};

  std::string password;
  std::string cluster_secret;
  std::string other_cluster_secret;
  std::string join_user;
  std::string join_password;
  std::string rescue_password;
  tls::Files tls;
  tls::Demand client_certificates{};
  bool allow_plaintext{};
  bool protected_mode{};

  std::optional<Address> sentinel_listen;
  std::optional<Address> advertise_sentinel;
  std::string sentinel_name;
  std::string sentinel_password;
  std::optional<Address> replica_listen;
  std::optional<Address> advertise_replica;
  std::uint64_t shard{};
  std::optional<Address> shard_listen;
  std::optional<Address> advertise_shard;
  bool orders_pipelines_across_shards = true;
  bool is_standalone{};
  bool announces_moves{};

  std::uint64_t max_clients{};
  std::optional<std::uint64_t> io_threads;
  Duration idle_time_max{};
  Duration keepalive_time{};
  OutputLimits output_limits;
  std::uint64_t tracking_keys_max{};
  std::uint32_t databases{};
  std::uint64_t key_bytes_max{};
  std::uint64_t value_bytes_max{};

  std::uint64_t memory_limit{};  // bytes for the whole process; other limits derive from it
  // The limit that takes the place of `memory_limit` while nobody has set that or `maxmemory`, and
  // otherwise zero. It never causes eviction.
  std::uint64_t default_memory_limit{};
  std::uint64_t usable_memory{};  // bytes of the machine or container; zero if not known
  std::uint64_t maxmemory{};
  bool defragments{};
  std::int64_t maxmemory_clients{};  // in bytes, or if negative, in percent of `maxmemory`
  std::uint64_t segment_bytes{};
  std::uint64_t disk_reserve_bytes{};
  Duration backup_age_max{};
  Duration archive_lag_max{};

  // The values that this node requests for cluster-wide settings, formatted as in CONFIG GET. The
  // effective values are part of the replicated state.
  std::optional<std::string> caches;
  std::optional<std::string> maxmemory_policy;
  std::optional<std::string> key_events;
  std::optional<std::string> work_ms_max;
  std::optional<std::string> reply_bytes_max;
  std::optional<std::string> script_bytes_max;
  std::optional<std::string> guards_scripts;
  std::optional<std::string> cross_slot_commands;
  std::optional<std::string> data_tiering;
  std::optional<std::string> read_mode;  // if "lease", it applies only to this node
  bool allows_client_eviction{};

  bool has_leader_lease() const { return read_mode == "lease"; }

  // Timeouts and limits for consensus, requests and snapshots. The node fills in the ids, the seeds
  // and the values that follow from other settings.
  replica::Config replica;

  std::string log_level;
  bool logs_json{};
  std::string audit_log;
  std::int64_t slower_than_us{};
  std::uint64_t slowlog_length_max{};
  std::uint64_t latency_threshold_ms{};
  std::uint64_t acllog_length_max{};
  bool enable_fault_injection{};
  bool cools_at_once{};
  bool enable_debug_command{};

  // The values of Redis settings that are accepted and shown, but have no effect, by name.
  std::map<std::string_view, std::string> without_effect;
  std::string build;  // the program's version and commit

  // The maximum total size of one command's arguments, including their overhead.
  std::uint64_t argument_bytes_max() const { return value_bytes_max + value_bytes_max / 2; }
  // The limit for the whole process, whether it was set or is the default. Zero means no limit.
  std::uint64_t memory_limit_in_force() const {
    return memory_limit != 0 ? memory_limit : default_memory_limit;
  }
  // The maxmemory that somebody has set, directly or by memory-limit. Zero if nobody has.
  std::uint64_t chosen_maxmemory() const { return default_memory_limit == 0 ? maxmemory : 0; }
  // Whether tiering cools values although the memory has room, as it does only in tests.
  bool cools_eagerly() const {
    return cools_at_once ||
           replica.tiering.eagerness != replica::TieringConfig::Eagerness::kUnderPressure;
  }
  // The memory that all clients together may take. Zero means no limit.
  std::uint64_t client_bytes_max() const {
    if (maxmemory_clients >= 0) return static_cast<std::uint64_t>(maxmemory_clients);
    return maxmemory / 100 * static_cast<std::uint64_t>(-maxmemory_clients);
  }
};

// A callback that changes some settings of a running node. It must write only the fields of these
// settings, because other threads read the remaining fields.
using Change = std::function<void(Options&)>;

// How the nodes of a cluster prove to each other that they belong to it.
enum class PeerProof : std::uint8_t {
  kNone,
  kSecret,
  kCertificate,  // certificates with the names that node::certificate_name() returns
};
PeerProof peer_proof(const Options& options);

// A member that is silent for this long counts as down.
Duration down_after(const Options& options);

}  // namespace holdfast::config
