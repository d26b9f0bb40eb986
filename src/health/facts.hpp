#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "health/shard_health.hpp"

namespace holdfast::health {

struct RaftFacts {
  std::string role = {};
  std::uint64_t term = 0;
  std::uint64_t commit_index = 0;
  std::uint64_t applied_index = 0;
  std::uint64_t lag_entries = 0;  // are committed, but not applied by this node
  std::uint64_t behind_ms = 0;    // how long the node has known of the oldest such entry
  bool has_majority = false;      // stays true during a short election
  bool is_caught_up = false;
  std::vector<NodeId> unheard = {};  // the members that are down, as this node sees them
  std::uint64_t snapshot_received_bytes = 0;
  std::uint64_t snapshot_total_bytes = 0;  // zero unless a snapshot is being received
  std::string snapshot_trouble = {};
  std::uint64_t rules = 0;
  std::uint64_t rules_known = 0;
  bool has_lease = false;
  std::uint64_t lease_lost_ms = 0;  // since the node lost its lease of `read-mode local`, or zero

  // The node knows newer rules than those in force, which it always knows.
  bool awaits_upgrade() const { return rules != rules_known; }
};

struct DiskFacts {
  std::uint64_t size_bytes = 0;  // of the file system; zero if it is not known
  std::uint64_t free_bytes = 0;
  bool is_full = false;          // the node refuses writes
  std::uint64_t sync_us = 0;     // the median of the log's recent syncs; zero if there were none
  std::uint64_t syncing_ms = 0;  // how long the running sync has taken so far
  std::string lost_writes = {};  // a folder with acknowledged writes that the cluster lacks
  std::string lost_files = {};   // what is gone from the data folder; `is_full` is then set too
};

// A limit of zero means that there is none, or that it is not known.
struct MemoryFacts {
  std::uint64_t used_bytes = 0;
  std::uint64_t max_bytes = 0;  // --maxmemory
  std::uint64_t resident_bytes = 0;
  std::uint64_t machine_bytes = 0;  // the memory of the machine, or the limit of the control group
  std::uint64_t evictable_bytes =
      0;  // of keys that maxmemory-policy evicts before a write is refused
  std::uint64_t buffer_bytes =
      0;  // all but the data, if maxmemory-policy is set; no write is refused for it
  std::uint64_t machine_id = 0;   // is equal for nodes that share `machine_bytes`
  std::uint64_t limit_bytes = 0;  // --memory-limit, or else --maxmemory

  double fragmentation() const {
    return used_bytes == 0 ? 0
                           : static_cast<double>(resident_bytes) / static_cast<double>(used_bytes);
  }
};

// These are sums over all declared caches.
struct CacheFacts {
  std::uint64_t bytes = 0;
  std::uint64_t budget_bytes = 0;
  std::uint64_t evicted_keys = 0;  // since the node was started
};

// These are sums over the search indexes. Each text names one index, or is empty.
struct IndexFacts {
  std::uint64_t count = 0;
  std::uint64_t documents = 0;
  std::uint64_t failures = 0;  // documents that could not be indexed
  std::uint64_t bytes = 0;
  std::uint64_t percent = 100;  // of the building that has come least far
  std::string most_failures = {};
  std::string without_memory = {};
  bool is_rebuilding = false;  // after a start or a snapshot; a new index does not count
};

// The rates and times are those of about the last second. Each command that is no write is a read.
struct LoadFacts {
  std::uint64_t keys = 0;
  std::uint64_t data_bytes = 0;
  std::uint64_t clients = 0;
  std::uint64_t clients_max = 0;
  std::uint64_t reads_per_second = 0;
  std::uint64_t writes_per_second = 0;
  std::uint64_t read_p99_us = 0;
  std::uint64_t write_p99_us = 0;
};

struct SecurityFacts {
  // The common name of the certificate that ends first, among the node's own and its authorities.
  std::string certificate = {};  // empty: the node has none
  std::int64_t certificate_left_seconds = 0;
  bool is_open_to_clients = false;  // other machines need no password or certificate
  bool is_open_to_nodes = false;    // other machines can pose as nodes
  bool allows_plaintext = false;
};

// A restore into a running store shows as an import from such a source.
inline bool names_a_backup(std::string_view import_source) {
  return import_source.starts_with("backup://");
}

// These keep clients waiting, or refuse their writes, although the node is well.
struct ObstacleFacts {
  std::string import_source = {};      // empty unless the cluster follows a server
  std::uint64_t import_silent_ms = 0;  // since this node has applied the last step of the import
  std::uint64_t paused_ms = 0;         // until CLIENT PAUSE ends
  bool pauses_reads = false;
  bool asks_shards = false;  // the node has just started, and waits for their answers
  std::string shard_refusal =
      {};  // the error for clients if the other shards have stopped this one
  // This shard of a store to which the node does not belong expects another cluster at the node's
  // address. Zero if none has done so in the last seconds.
  std::uint64_t claiming_shard = 0;

  bool is_restoring() const { return names_a_backup(import_source); }
};

// The newest backup and archive that any member knows of. A time of zero means that there is none,
// and a limit of zero that nobody watches it.
struct BackupFacts {
  std::uint64_t saved_unix_ms = 0;
  std::uint64_t age_seconds = 0;
  std::uint64_t age_max_seconds = 0;
  std::uint64_t archived_unix_ms = 0;  // the archive has all entries that were committed by then
  std::uint64_t archived_index = 0;
  std::uint64_t lag_seconds = 0;
  std::uint64_t lag_max_seconds = 0;
};

// The further ports to which clients are sent, as HOST:PORT. Empty if the node has no such port.
struct PortFacts {
  std::string sentinel = {};
  std::string replica = {};
  std::string shard = {};
};

// A shard of the node's store, as the node sees it.
struct ShardFacts {
  std::uint64_t shard = 0;
  std::string address = {};  // for clients: its leader's, or else that of any node
  std::uint64_t slots = 0;
  std::uint64_t keys = 0;
  std::uint64_t memory_bytes = 0;
  std::uint64_t nodes = 0;  // zero: it was restored, and not added again
  std::uint64_t nodes_up = 0;
  bool is_up = false;
  std::uint64_t behind_ms = 0;  // how long its slots or its catalog have differed from this node's
  std::int64_t clock_ahead_ms = 0;
  std::uint64_t moving_slots = 0;  // that it is still to give away
  std::uint64_t lost_slots = 0;
  std::string move_trouble = {};  // why these have not moved for some time
};
template <class AnyShardFacts, class Visit>
void for_each_shard_field(AnyShardFacts& facts, const Visit& visit) {
  visit("shard", facts.shard);
  visit("address", facts.address);
  visit("slots", facts.slots);
  visit("keys", facts.keys);
  visit("memory_used_bytes", facts.memory_bytes);
  visit("nodes", facts.nodes);
  visit("nodes_up", facts.nodes_up);
  visit("up", facts.is_up);
  visit("behind_ms", facts.behind_ms);
  visit("clock_ahead_ms", facts.clock_ahead_ms);
  visit("moving_slots", facts.moving_slots);
  visit("lost_slots", facts.lost_slots);
  visit("move_trouble", facts.move_trouble);
}

// The requests of a node's clients that a store with several shards would refuse. A node counts
// them if it has --shard-listen, and begins again after a day without one.
struct SpanFacts {
  bool is_counted = false;
  std::uint64_t requests = 0;
  std::string examples = {};  // see kv::SpanningExamples
  std::string splittable_examples = {};
};

// A script that a node has stopped at a limit lately. The names are those of kv::ThrottledCalls.
struct ScriptFacts {
  std::string script;
  std::string user;
  std::uint64_t throttled_ms = 0;  // until it has the full limit again
};
// Adds the script to the list, or keeps the longer throttling if it is there already.
void add_script(const ScriptFacts& script, std::vector<ScriptFacts>& all);

// For each peer to which a node has no connection, by its id: "at HOST:PORT: reason".
using LinkFailures = std::map<std::string, std::string>;

// The slots of a store, and their moves.
struct MoveFacts {
  // These two have ranges of slots, such as "7,10-99", for the numbers of shards.
  std::map<std::string, std::string> owned = {};
  std::map<std::string, std::string> coming = {};
  std::uint64_t slots = 0;  // that are still to move
  std::uint64_t left_bytes = 0;
  std::uint64_t left_seconds = 0;  // zero if it is not known
};

// A difference between a node's settings and the state of its cluster.
struct Drift {
  std::string text;  // one sentence without its full stop, which begins with a setting's name
  std::string advice;
  bool is_problem = true;  // false: the operator may well have meant it

  auto operator<=>(const Drift&) const = default;
};

// The state of one node, as it tells the other members and `holdfast doctor`.
struct Facts {
  std::string build = {};  // version and commit
  Settings settings = {};  // those that should be the same on all nodes
  std::uint64_t uptime_seconds = 0;
  bool is_stopping = false;
  std::int64_t clock_ahead_ms = 0;  // of the median of the members' wall clocks
  RaftFacts raft = {};
  DiskFacts disk = {};
  MemoryFacts memory = {};
  LoadFacts load = {};
  SecurityFacts security = {};
  CacheFacts caches = {};
  std::vector<Drift> drift = {};
  ObstacleFacts obstacles = {};
  BackupFacts backups = {};
  PortFacts ports = {};
  LinkFailures link_failures = {};
  bool waits_to_stop = false;           // see awaited_before_stop()
  std::uint64_t shard = 0;              // zero: the store has no shards
  std::vector<ShardFacts> shards = {};  // empty until this shard was added
  SpanFacts spans = {};
  std::vector<ScriptFacts> stopped_scripts = {};
  std::string busy = {};  // see Busy::text(); empty unless further requests wait
  MoveFacts moves = {};
  IndexFacts indexes = {};
};

// Calls visit(name, field) for each field. The names are those in JSON. The order is that of the
// encoding, which other versions read, so a new field must come last.
template <class AnyFacts, class Visit>
void for_each_field(AnyFacts& facts, const Visit& visit) {
  visit("build", facts.build);
  visit("settings", facts.settings);
  visit("uptime_seconds", facts.uptime_seconds);
  visit("stopping", facts.is_stopping);
  visit("clock_ahead_ms", facts.clock_ahead_ms);
  visit("role", facts.raft.role);
  visit("term", facts.raft.term);
  visit("commit_index", facts.raft.commit_index);
  visit("applied_index", facts.raft.applied_index);
  visit("lag_entries", facts.raft.lag_entries);
  visit("behind_ms", facts.raft.behind_ms);
  visit("has_majority", facts.raft.has_majority);
  visit("caught_up", facts.raft.is_caught_up);
  visit("unheard", facts.raft.unheard);
  visit("snapshot_received_bytes", facts.raft.snapshot_received_bytes);
  visit("snapshot_total_bytes", facts.raft.snapshot_total_bytes);
  visit("snapshot_trouble", facts.raft.snapshot_trouble);
  visit("rules", facts.raft.rules);
  visit("rules_known", facts.raft.rules_known);
  visit("disk_size_bytes", facts.disk.size_bytes);
  visit("disk_free_bytes", facts.disk.free_bytes);
  visit("disk_full", facts.disk.is_full);
  visit("sync_us", facts.disk.sync_us);
  visit("syncing_ms", facts.disk.syncing_ms);
  visit("memory_used_bytes", facts.memory.used_bytes);
  visit("memory_max_bytes", facts.memory.max_bytes);
  visit("memory_resident_bytes", facts.memory.resident_bytes);
  visit("memory_machine_bytes", facts.memory.machine_bytes);
  visit("keys", facts.load.keys);
  visit("data_bytes", facts.load.data_bytes);
  visit("clients", facts.load.clients);
  visit("clients_max", facts.load.clients_max);
  visit("reads_per_second", facts.load.reads_per_second);
  visit("writes_per_second", facts.load.writes_per_second);
  visit("read_p99_us", facts.load.read_p99_us);
  visit("write_p99_us", facts.load.write_p99_us);
  visit("certificate", facts.security.certificate);
  visit("certificate_left_seconds", facts.security.certificate_left_seconds);
  visit("open_to_clients", facts.security.is_open_to_clients);
  visit("open_to_nodes", facts.security.is_open_to_nodes);
  visit("allows_plaintext", facts.security.allows_plaintext);
  visit("memory_evictable_bytes", facts.memory.evictable_bytes);
  visit("cache_bytes", facts.caches.bytes);
  visit("cache_budget_bytes", facts.caches.budget_bytes);
  visit("evicted_keys", facts.caches.evicted_keys);
  visit("drift", facts.drift);
  visit("import_source", facts.obstacles.import_source);
  visit("import_silent_ms", facts.obstacles.import_silent_ms);
  visit("paused_ms", facts.obstacles.paused_ms);
  visit("paused_reads", facts.obstacles.pauses_reads);
  visit("backup_unix_ms", facts.backups.saved_unix_ms);
  visit("backup_age_seconds", facts.backups.age_seconds);
  visit("backup_age_max_seconds", facts.backups.age_max_seconds);
  visit("archive_unix_ms", facts.backups.archived_unix_ms);
  visit("archive_index", facts.backups.archived_index);
  visit("archive_lag_seconds", facts.backups.lag_seconds);
  visit("archive_lag_max_seconds", facts.backups.lag_max_seconds);
  visit("sentinel_address", facts.ports.sentinel);
  visit("replica_address", facts.ports.replica);
  visit("link_failures", facts.link_failures);
  visit("waits_to_stop", facts.waits_to_stop);
  visit("memory_buffer_bytes", facts.memory.buffer_bytes);
  visit("shard", facts.shard);
  visit("shards", facts.shards);
  visit("counts_spanning", facts.spans.is_counted);
  visit("spanning_requests", facts.spans.requests);
  visit("spanning_examples", facts.spans.examples);
  visit("lost_writes", facts.disk.lost_writes);
  visit("stopped_scripts", facts.stopped_scripts);
  visit("busy", facts.busy);
  visit("shard_address", facts.ports.shard);
  visit("machine_id", facts.memory.machine_id);
  visit("memory_limit_bytes", facts.memory.limit_bytes);
  visit("asks_shards", facts.obstacles.asks_shards);
  visit("shard_refusal", facts.obstacles.shard_refusal);
  visit("splittable_examples", facts.spans.splittable_examples);
  visit("slots_owned", facts.moves.owned);
  visit("slots_coming", facts.moves.coming);
  visit("moving_slots", facts.moves.slots);
  visit("move_remaining_bytes", facts.moves.left_bytes);
  visit("move_remaining_seconds", facts.moves.left_seconds);
  visit("indexes", facts.indexes.count);
  visit("index_documents", facts.indexes.documents);
  visit("index_failures", facts.indexes.failures);
  visit("index_bytes", facts.indexes.bytes);
  visit("index_percent", facts.indexes.percent);
  visit("index_with_most_failures", facts.indexes.most_failures);
  visit("index_without_memory", facts.indexes.without_memory);
  visit("lost_files", facts.disk.lost_files);
  visit("claiming_shard", facts.obstacles.claiming_shard);
  visit("rebuilds_indexes", facts.indexes.is_rebuilding);
  visit("has_lease", facts.raft.has_lease);
  visit("lease_lost_ms", facts.raft.lease_lost_ms);
}

struct Member {
  NodeId id;
  std::string address = {};  // for clients; that for peers if the node has never connected
  bool votes = true;         // see raft::Member
  bool voted = true;
  bool is_connected = false;
  bool is_up = false;
  std::uint64_t silent_ms = 0;  // since it was last heard; zero if it never was
  // The last that it has told. A node of an earlier version tells nothing.
  std::optional<Facts> facts = {};

  bool is_voter() const { return votes || voted; }
  // Null unless the member is up and has told its facts.
  const Facts* current() const { return is_up && facts ? &*facts : nullptr; }
};

// The cluster, as one node sees it.
struct View {
  NodeId observer;            // is among the members, with its facts; zero after merge()
  std::uint64_t cluster = 0;  // zero: the observer belongs to none yet
  std::vector<Member> members = {};
  std::vector<ShardHealth> other_shards = {};  // release 0.4.0 tells none

  const Member* find(NodeId id) const;
  // REQUIRES: `observer` is not zero.
  const Facts& own() const { return *find(observer)->facts; }
};

// The decoders return nullopt if the bytes are malformed. They skip fields of later versions.
std::string encode(const Facts& facts);
std::optional<Facts> decode_facts(std::string_view bytes);
std::string encode(const View& view);
std::optional<View> decode_view(std::string_view bytes);

// Combines the views of several nodes. The members are those that the node with the most committed
// entries knows. Each is described by itself, or else by the node that has heard it last. Views of
// other clusters are left out. REQUIRES: there is a view, and each has an observer.
View merge(const std::vector<View>& views);

}  // namespace holdfast::health
