#pragma once

#include <algorithm>
#include <concepts>
#include <cstdint>
#include <map>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "base/ids.hpp"
#include "health/shard_health.hpp"

namespace holdfast::health {

struct RaftFacts {
  std::string role = {};
  std::uint64_t term = 0;
  std::uint64_t commit_index = 0;
  std::uint64_t applied_index = 0;
  std::uint64_t lag_entries = 0;  // entries that are committed, but not applied by this node
  std::uint64_t behind_ms = 0;    // how long the node has known of its oldest unapplied entry
  bool has_majority = false;      // stays true during a short election
  bool is_caught_up = false;
  std::vector<NodeId> unheard = {};  // the members that are down, as this node sees them
  std::uint64_t snapshot_received_bytes = 0;
  std::uint64_t snapshot_total_bytes = 0;  // zero unless a snapshot is being received
  std::string snapshot_trouble = {};
  std::uint64_t rules = 0;
  std::uint64_t rules_known = 0;
  bool has_lease = false;
  std::uint64_t lease_lost_ms = 0;  // time since the `read-mode local` lease was lost, or zero

  // Whether this build supports a newer version of the rules for log entries than the cluster uses.
  // `rules_known` is never lower than `rules`.
  bool awaits_upgrade() const { return rules != rules_known; }
  // The members whose disks were put back, if that is why no leader can be elected.
  std::vector<NodeId> blocking_suspects = {};
};

struct AuditFacts {
  std::uint64_t lost_lines = 0;  // since the node's start
  std::string trouble = {};      // why the audit log can't be written now; empty if it can
};

struct DiskFacts {
  std::uint64_t size_bytes = 0;  // the size of the file system; zero if unknown
  std::uint64_t free_bytes = 0;
  bool is_full = false;          // the node refuses writes
  std::uint64_t sync_us = 0;     // the median of the log's recent syncs; zero if there were none
  std::uint64_t syncing_ms = 0;  // how long the running sync has taken so far
  // If the cluster has lost acknowledged writes that this node still had, this is the folder in
  // which the node has set them aside.
  std::string lost_writes = {};
  // Describes the files that have vanished from the data directory. If set, `is_full` is set too.
  std::string lost_files = {};
  AuditFacts audit = {};
  // The texts say why the node refuses reads or writes because of its own disk or those of others.
  // They are empty if it does not.
  std::string read_refusal = {};
  std::string write_refusal = {};
  bool refuses_deletes = false;
  // The names and the size of the folders damaged-N, to which the node has moved old data.
  std::string set_aside = {};
  std::uint64_t set_aside_bytes = 0;
};

// Whether a limit for the data makes a node refuse writes with OOM; see ShortageMeter.
struct Shortage {
  bool has_refused = false;  // a write has recently been refused
  bool is_full = false;      // so little room is left that further writes will be refused
};

// The data that no eviction can remove, beside the limit at which writes get OOM.
struct DataRoom {
  std::uint64_t used_bytes = 0;
  std::uint64_t limit_bytes = 0;  // zero if there is no limit

  std::uint64_t left_bytes() const { return limit_bytes - std::min(limit_bytes, used_bytes); }
  bool is_used_up() const { return limit_bytes != 0 && used_bytes >= limit_bytes; }
};

// A limit of zero means that there is none, or that it is not known.
struct MemoryFacts {
  std::uint64_t used_bytes = 0;
  std::uint64_t max_bytes = 0;  // --maxmemory
  std::uint64_t resident_bytes = 0;
  std::uint64_t machine_bytes = 0;  // the memory of the machine, or the limit of the control group
  // Memory of the keys that maxmemory-policy would evict before a write is rejected.
  std::uint64_t evictable_bytes = 0;
  // The memory used for anything but the data. It is reported only if maxmemory-policy is set. With
  // such a policy, this memory does not count against maxmemory.
  std::uint64_t buffer_bytes = 0;
  std::uint64_t machine_id = 0;   // equal for nodes that compete for the same memory
  std::uint64_t limit_bytes = 0;  // --memory-limit, or else --maxmemory; zero if neither is set
  std::uint64_t default_limit_bytes = 0;  // the default of memory-limit, if neither is set
  Shortage shortage = {};

  // Whether `max_bytes` follows from the default of memory-limit, which never causes eviction.
  bool has_default_limit() const { return max_bytes != 0 && limit_bytes == 0; }
  double fragmentation() const {
    return used_bytes == 0 ? 0
                           : static_cast<double>(resident_bytes) / static_cast<double>(used_bytes);
  }
};

// The reads of cold values in the last minute.
struct ColdReadFacts {
  std::uint64_t per_minute = 0;
  std::uint64_t per_mille = 0;  // their share of the values that commands have needed
  std::uint64_t mean_us = 0;
  // The number of minutes in a row in which both the rate and the share were high; at most five.
  std::uint64_t busy_minutes = 0;
};

// How much data a node's disk can hold with data tiering; see kv::MemberRoom. Zero means unknown.
struct RoomFacts {
  std::uint64_t disk_bytes = 0;
  std::uint64_t shared_disk_bytes = 0;  // beside the other files on that disk
};

// The room that the data would need if tiering were turned on.
struct TieringNeeds {
  std::uint64_t memory_bytes = 0;  // for the data that can't be cold
  std::uint64_t disk_bytes = 0;
  bool has_policy = false;  // maxmemory-policy evicts keys before the room is used up
};

// See replica::TieringStatus. A limit of zero means that there is none.
struct TieringFacts {
  bool is_on = false;
  std::uint64_t hot_bytes = 0;
  std::uint64_t cold_bytes = 0;
  std::uint64_t pinned_bytes = 0;
  std::uint64_t pinned_bytes_max = 0;
  std::uint64_t data_bytes = 0;
  std::uint64_t data_bytes_max = 0;
  ColdReadFacts reads = {};
  // The memory that tiering would free, and the needs, are reported only while tiering is off.
  std::uint64_t coolable_bytes = 0;
  TieringNeeds needs = {};
  RoomFacts room = {};
  // The voter whose disk sets `data_bytes_max`, and whether other files have lowered that limit.
  NodeId limiting_node = {};
  bool is_limit_shared = false;
  // Only the leader reports the learners that are too small. It maps their ids to the reasons.
  std::map<std::string, std::string> unfit_learners = {};
  std::uint64_t large_collection_bytes = 0;  // see kv::ColdTotals::large_collection_memory
  std::uint64_t damaged_keys = 0;
  std::uint64_t halted_at = 0;
  std::string cooling_failure = {};
  bool is_stalled = false;
  bool is_exhausted = false;  // see replica::MemberPressures
  Shortage shortage = {};     // of `data_bytes_max`
};

// These are sums over all declared caches.
struct CacheFacts {
  std::uint64_t bytes = 0;
  std::uint64_t budget_bytes = 0;
  std::uint64_t evicted_keys = 0;  // since the node was started
};

// The popped elements that may go back, but wait for a node that is down.
struct WaitingPops {
  std::uint64_t elements = 0;
  std::string nodes = {};  // for example "node 2 and node 1 of shard 3"
};

// Totals over all search indexes. `most_failures` names the index with the most failures, and
// `without_memory` an index that was dropped for lack of memory. Each is empty if there is none.
struct IndexFacts {
  std::uint64_t count = 0;
  std::uint64_t documents = 0;
  std::uint64_t failures = 0;  // documents that could not be indexed
  std::uint64_t bytes = 0;
  std::uint64_t percent = 100;  // build progress of the least complete index
  std::string most_failures = {};
  std::string without_memory = {};
  // True while indexes are rebuilt after a start or a snapshot, and while those of a follower are
  // catching up, but not while a new index is built.
  bool is_rebuilding = false;
  std::uint64_t backlog = 0;     // changed keys that the indexes have yet to read
  std::uint64_t backlog_ms = 0;  // how long the oldest of them has waited
};

// Rates and latencies cover about the last second. Every command but a write counts as a read.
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
  // The common name of the certificate that expires first, among the node's own and its CAs'.
  std::string certificate = {};  // empty: the node has none
  std::int64_t certificate_left_seconds = 0;
  bool is_open_to_clients = false;  // other machines need no password or certificate
  bool is_open_to_nodes = false;    // other machines can pose as nodes
  bool allows_plaintext = false;
};

// A restore into a running store is reported as an import whose source is a backup:// URL.
inline bool names_a_backup(std::string_view import_source) {
  return import_source.starts_with("backup://");
}

// Conditions that make a healthy node delay its clients or reject their writes.
struct ObstacleFacts {
  std::string import_source = {};      // the server that an import follows; empty if none
  std::uint64_t import_silent_ms = 0;  // time since this node last applied a write of the import
  std::uint64_t paused_ms = 0;         // time until CLIENT PAUSE ends
  bool pauses_reads = false;
  // The node has just started, and waits for the other shards to confirm that it may serve.
  bool asks_shards = false;
  // The error that clients get if the other shards have made this shard stop serving.
  std::string shard_refusal = {};
  // Nonzero if a shard of another store has contacted this node in the last seconds, expecting to
  // find a different cluster at this address. The value is that shard's number.
  std::uint64_t claiming_shard = 0;
  // Says how the node's data differs from that of other members, if it therefore refuses clients.
  std::string wrong_data = {};

  bool is_restoring() const { return names_a_backup(import_source); }
};

// The newest backup and archive that any member knows of. A timestamp is zero if there is no backup
// or no archive. The `_max_seconds` fields are warning thresholds, which zero disables.
struct BackupFacts {
  std::uint64_t saved_unix_ms = 0;
  std::uint64_t age_seconds = 0;
  std::uint64_t age_max_seconds = 0;
  std::uint64_t archived_unix_ms = 0;  // the archive can restore the state at this time
  std::uint64_t archived_index = 0;
  std::uint64_t lag_seconds = 0;  // since archived_unix_ms or, without that, since on_time_unix_ms
  std::uint64_t lag_max_seconds = 0;
  // The last time at which the archiver was not behind. It is later than archived_unix_ms while no
  // save is due, and while a missing base backup makes progress.
  std::uint64_t on_time_unix_ms = 0;
  // The number of attempts at a missing base backup, and the id of the last one.
  std::uint64_t base_attempts = 0;
  std::uint64_t base_attempt_id = 0;

  bool lacks_base() const;
  bool is_archive_failing() const;
  const char* archive_status() const;  // "none", "starting", "ok" or "failing"
};

// The additional addresses advertised to clients, as HOST:PORT. Empty if the node has no such port.
struct PortFacts {
  std::string sentinel = {};
  std::string replica = {};
  std::string shard = {};
  std::string page = {};  // the URL of the status page
};

// A shard of the node's store, as the node sees it.
struct ShardFacts {
  std::uint64_t shard = 0;
  std::string address = {};  // the client address of the shard's leader, or else of any node
  std::uint64_t slots = 0;
  std::uint64_t keys = 0;
  std::uint64_t memory_bytes = 0;
  std::uint64_t nodes = 0;  // zero if the shard was restored, but not added to the store again
  std::uint64_t nodes_up = 0;
  bool is_up = false;
  // How long the shard's slot owners or catalog (users, functions, settings) have differed from
  // this node's.
  std::uint64_t behind_ms = 0;
  std::int64_t clock_ahead_ms = 0;
  std::uint64_t moving_slots = 0;  // slots that still have to move to other shards
  std::uint64_t lost_slots = 0;
  std::string move_trouble = {};  // why the move of slots is stuck; empty if it is not
};

// Counts the client requests that span slots, which a store with several shards would reject. Only
// nodes with --shard-listen keep this count. It is reset after a day without such a request.
struct SpanFacts {
  bool is_counted = false;
  std::uint64_t requests = 0;
  // Comma-separated examples of such requests. The splittable ones would work with
  // `cross-slot-commands split`.
  std::string examples = {};
  std::string splittable_examples = {};
};

// A script that the node has recently aborted for exceeding a limit. `script` is a SHA-1 hash, a
// function's name, or the wildcard kv::kAnyScript. `user` may be the wildcard kv::kAnyUser.
struct ScriptFacts {
  std::string script;
  std::string user;
  std::uint64_t throttled_ms = 0;  // time until the script's throttling ends
};
// Adds the script to `all`. If the script is listed already, keeps the higher `throttled_ms`.
void add_script(const ScriptFacts& script, std::vector<ScriptFacts>& all);

// The peers that a node can't connect to. The key is the peer's id, and the value is a text of the
// form "at HOST:PORT: reason".
using LinkFailures = std::map<std::string, std::string>;

// The slots of a store, and their moves.
struct MoveFacts {
  // The slots that each shard owns, and those that are still to move to it. Both maps go from a
  // shard number to slot ranges, such as "7,10-99".
  std::map<std::string, std::string> owned = {};
  std::map<std::string, std::string> coming = {};
  std::uint64_t slots = 0;  // the number of slots that still have to move
  std::uint64_t left_bytes = 0;
  std::uint64_t left_seconds = 0;  // zero if it is not known
};

// A difference between a node's settings and the state of its cluster.
struct Drift {
  std::string text;  // a sentence that begins with a setting's name, and has no full stop
  std::string advice;
  bool is_problem = true;  // false if the difference may be intended

  auto operator<=>(const Drift&) const = default;
};

using NamedNumbers = std::map<std::string, std::uint64_t>;

// The state of one node, as reported to the other members and to `holdfast doctor`.
struct Facts {
  std::string build = {};  // version and commit
  Settings settings = {};  // only the settings that should be the same on all nodes
  std::uint64_t uptime_seconds = 0;
  bool is_stopping = false;
  std::int64_t clock_ahead_ms = 0;  // relative to the median of the members' wall clocks
  // The same for the time that clients see. Only the leader reports it.
  std::int64_t cluster_time_ahead_ms = 0;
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
  // The node was told to stop, but waits because it is still needed; see awaited_before_stop().
  bool waits_to_stop = false;
  std::uint64_t shard = 0;              // zero: the store has no shards
  std::vector<ShardFacts> shards = {};  // empty until this shard has joined its store
  SpanFacts spans = {};
  std::vector<ScriptFacts> stopped_scripts = {};
  std::string busy = {};  // describes the long request that delays others; empty if none
  MoveFacts moves = {};
  IndexFacts indexes = {};
  TieringFacts tiering = {};
  WaitingPops waiting_pops = {};
  NamedNumbers figures = {};  // these have no field of their own, because no check reads them

  // Stores each number in the field that has its name in JSON, or else in `figures`. The numbers
  // come from the rows in frontend/shared/figures.cpp.
  void set_figures(NamedNumbers numbers);
  // The size of the data, including the cold values, which a snapshot does not contain.
  std::uint64_t whole_data_bytes() const { return load.data_bytes + tiering.cold_bytes; }
  // With data tiering, the room in memory concerns only the data that can't be cold. Without
  // tiering, the room on disk has no limit.
  DataRoom room_in_memory() const;
  DataRoom room_on_disk() const;
  // Whether the node has run for long enough to have connected to the other members.
  bool is_settled() const { return uptime_seconds >= 5; }
};

template <class Any, class T>
concept Is = std::same_as<std::remove_const_t<Any>, T>;

// These call visit(name, field) for each field. The names are those in JSON. The order is that of
// the encoding, which other versions read. So only Facts can get a new field, which must come last.
void for_each_field(Is<ShardFacts> auto& facts, const auto& visit) {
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
void for_each_field(Is<ScriptFacts> auto& facts, const auto& visit) {
  visit("script", facts.script);
  visit("user", facts.user);
  visit("throttled_ms", facts.throttled_ms);
}
void for_each_field(Is<Drift> auto& drift, const auto& visit) {
  visit("text", drift.text);
  visit("advice", drift.advice);
  visit("is_problem", drift.is_problem);
}
void for_each_field(Is<Facts> auto& facts, const auto& visit) {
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
  visit("audit_lost_lines", facts.disk.audit.lost_lines);
  visit("audit_trouble", facts.disk.audit.trouble);
  visit("archive_on_time_unix_ms", facts.backups.on_time_unix_ms);
  visit("archive_base_attempts", facts.backups.base_attempts);
  visit("archive_base_attempt_id", facts.backups.base_attempt_id);
  visit("read_refusal", facts.disk.read_refusal);
  visit("write_refusal", facts.disk.write_refusal);
  visit("refuses_deletes", facts.disk.refuses_deletes);
  visit("index_backlog", facts.indexes.backlog);
  visit("index_backlog_ms", facts.indexes.backlog_ms);
  visit("data_tiering", facts.tiering.is_on);
  visit("hot_bytes", facts.tiering.hot_bytes);
  visit("cold_bytes", facts.tiering.cold_bytes);
  visit("pinned_bytes", facts.tiering.pinned_bytes);
  visit("pinned_bytes_max", facts.tiering.pinned_bytes_max);
  visit("tiered_data_bytes", facts.tiering.data_bytes);
  visit("tiered_data_bytes_max", facts.tiering.data_bytes_max);
  visit("cold_reads_per_minute", facts.tiering.reads.per_minute);
  visit("cold_reads_per_mille", facts.tiering.reads.per_mille);
  visit("cold_read_us", facts.tiering.reads.mean_us);
  visit("cold_busy_minutes", facts.tiering.reads.busy_minutes);
  visit("coolable_bytes", facts.tiering.coolable_bytes);
  visit("wrong_data", facts.obstacles.wrong_data);
  visit("cluster_time_ahead_ms", facts.cluster_time_ahead_ms);
  visit("blocking_suspects", facts.raft.blocking_suspects);
  visit("pops_waiting", facts.waiting_pops.elements);
  visit("pops_waiting_for", facts.waiting_pops.nodes);
  visit("figures", facts.figures);
  visit("set_aside", facts.disk.set_aside);
  visit("set_aside_bytes", facts.disk.set_aside_bytes);
  visit("tiering_needs_memory_bytes", facts.tiering.needs.memory_bytes);
  visit("tiering_needs_disk_bytes", facts.tiering.needs.disk_bytes);
  visit("has_eviction_policy", facts.tiering.needs.has_policy);
  visit("disk_room_bytes", facts.tiering.room.disk_bytes);
  visit("shared_disk_room_bytes", facts.tiering.room.shared_disk_bytes);
  visit("limiting_node", facts.tiering.limiting_node);
  visit("limit_is_shared", facts.tiering.is_limit_shared);
  visit("unfit_learners", facts.tiering.unfit_learners);
  visit("large_collection_bytes", facts.tiering.large_collection_bytes);
  visit("cold_damaged_keys", facts.tiering.damaged_keys);
  visit("cold_halted_at", facts.tiering.halted_at);
  visit("cooling_failure", facts.tiering.cooling_failure);
  visit("cooling_stalled", facts.tiering.is_stalled);
  visit("cooling_exhausted", facts.tiering.is_exhausted);
  visit("memory_refused", facts.memory.shortage.has_refused);
  visit("memory_full", facts.memory.shortage.is_full);
  visit("disk_room_refused", facts.tiering.shortage.has_refused);
  visit("disk_room_full", facts.tiering.shortage.is_full);
  visit("memory_default_limit_bytes", facts.memory.default_limit_bytes);
  visit("page_url", facts.ports.page);
}

struct Member {
  NodeId id;
  std::string address = {};  // the client address if it is known, or else the peer address
  // `votes` says whether the member is a voter. During a joint membership, `votes` refers to the
  // new set of voters, and `voted` to the old one.
  bool votes = true;
  bool voted = true;
  bool is_connected = false;
  bool is_up = false;
  std::uint64_t silent_ms = 0;  // time since the member was last heard; zero if never
  // The member's latest report, if any has arrived.
  std::optional<Facts> facts = {};

  bool is_voter() const { return votes || voted; }
  // Null unless the member is up and has reported its facts.
  const Facts* current() const { return is_up && facts ? &*facts : nullptr; }
};

// The cluster, as one node sees it.
struct View {
  // The node whose view this is. It is listed in `members`, with facts. Zero after merge().
  NodeId observer;
  std::uint64_t cluster = 0;  // the cluster id; zero if the observer has no cluster yet
  std::vector<Member> members = {};
  std::vector<ShardHealth> other_shards = {};

  const Member* find(NodeId id) const;
  // Returns the members that are up and have reported their facts.
  auto reporting() const { return members | std::views::filter(&Member::current); }
  // REQUIRES: `observer` is not zero.
  const Facts& own() const { return *find(observer)->facts; }
};

// The decoders return nullopt if the bytes are malformed. They skip fields of later versions.
std::string encode(const Facts& facts);
std::optional<Facts> decode_facts(std::string_view bytes);
std::string encode(const View& view);
std::optional<View> decode_view(std::string_view bytes);

// Combines the views of several nodes, ignoring views of other clusters. The member list comes from
// the view with the highest commit index. Each member's state comes from that member's own view, or
// else from the node that has heard from the member most recently.
// REQUIRES: `views` is not empty, and each view has an observer.
View merge(const std::vector<View>& views);

}  // namespace holdfast::health
