#include "frontend/shared/figures.hpp"

namespace holdfast::frontend {

// clang-format off
Figures raft_figures(const replica::Status& status) {
  return {
    {.value = status.id.value(), .info = "raft_node_id"},
    {.value = std::string(replica::to_string(status.role)), .info = "raft_role"},
    {.value = status.term.value(), .info = "raft_term", .fact = "term",
     .metric = "raft_term", .help = "The current term."},
    {.value = status.leader.value(), .info = "raft_leader",
     .metric = "raft_leader_id", .help = "The id of the leader, or 0 if none is known."},
    {.value = status.leader == status.id,
     .metric = "raft_is_leader", .help = "1 if this node is the leader."},
    {.value = status.last_index.value(), .info = "raft_last_index",
     .metric = "raft_last_index", .help = "The last entry of this node's log."},
    {.value = status.commit_index.value(), .info = "raft_commit_index", .fact = "commit_index",
     .metric = "raft_commit_index", .help = "The last entry that is known to be committed."},
    {.value = status.applied_index.value(), .info = "raft_applied_index", .fact = "applied_index",
     .metric = "raft_applied_index", .help = "The last entry that this node has applied."},
    {.value = status.rules, .fact = "rules",
     .metric = "raft_rules", .help = "The version of the rules by which entries are executed."},
    {.value = status.rules_known, .fact = "rules_known"},
    {.value = status.voters.size(), .info = "raft_voters"},
    {.value = status.sessions, .info = "raft_sessions"},
    {.value = status.session_reply_bytes, .info = "raft_session_reply_bytes"},
    {.value = status.pending_writes, .info = "raft_pending_writes",
     .metric = "pending_writes", .help = "Writes that wait for their reply."},
    {.value = status.pending_reads, .info = "raft_pending_reads",
     .metric = "pending_reads", .help = "Reads that wait for their reply."},
    {.value = status.pending_bytes, .info = "raft_pending_bytes"},
    {.value = status.has_lease, .info = "raft_has_lease", .fact = "has_lease",
     .metric = "raft_has_lease", .help = "1 if this node may answer reads without a round trip."},
    {.value = status.local_reads, .info = "raft_local_reads", .metric = "local_reads_total",
     .help = "Reads that read-mode local has answered without a round trip."},
    {.value = status.cluster_time_ms, .info = "raft_cluster_time_ms"},
    {.value = std::to_string(status.wall_ahead_ms), .info = "raft_wall_clock_ahead_ms"},
    {.value = status.storage_stalled, .info = "raft_storage_stalled", .fact = "disk_full"},
    {.value = raft::to_string(status.membership), .info = "raft_membership"},
    {.value = status.membership_settled, .info = "raft_membership_settled"},
    {.value = status.first_index.value(), .info = "raft_first_index"},
    {.value = status.snapshot_index.value(), .info = "raft_snapshot_index",
     .metric = "snapshot_index", .help = "The last entry in the newest snapshot."},
    {.value = status.log_bytes, .info = "raft_log_bytes",
     .metric = "log_bytes", .help = "The size of the entries in the log."},
    {.value = status.making_snapshot, .info = "raft_making_snapshot",
     .metric = "snapshot_in_progress", .help = "1 while this node makes a snapshot."},
    {.value = status.snapshots_sending, .info = "raft_snapshots_sending",
     .metric = "snapshots_sending", .help = "Snapshots that this node is sending."},
    {.value = status.snapshot_received, .info = "raft_snapshot_received",
     .fact = "snapshot_received_bytes"},
    {.value = status.snapshot_total, .info = "raft_snapshot_total", .fact = "snapshot_total_bytes"},
  };
}

Figures tiering_figures(const replica::TieringStatus& tiering) {
  return {
    {.value = tiering.is_on, .info = "data_tiering", .fact = "data_tiering",
     .metric = "data_tiering", .help = "1 while data tiering is in effect."},
    {.value = tiering.hot_bytes, .info = "hot_bytes", .fact = "hot_bytes", .metric = "hot_bytes",
     .help = "The memory of the values that may be cold, but are in memory."},
    {.value = tiering.pinned_bytes, .info = "pinned_bytes", .fact = "pinned_bytes",
     .metric = "pinned_bytes", .help = "With tiering, the memory of the data that can't be cold."},
    {.value = tiering.pinned_bytes_max, .info = "pinned_bytes_max", .fact = "pinned_bytes_max",
     .metric = "pinned_max_bytes", .help = "The limit for that memory; 0 means none."},
    {.value = tiering.keys, .info = "cold_keys"},
    {.value = tiering.bytes, .info = "cold_bytes", .fact = "cold_bytes",
     .metric = "cold_bytes", .help = "The memory that the cold values would take."},
    {.value = tiering.files, .info = "cold_files"},
    {.value = tiering.file_bytes, .info = "cold_file_bytes",
     .metric = "cold_file_bytes", .help = "The size of the cold files, with their garbage."},
    {.value = tiering.lookups, .info = "value_lookups", .metric = "value_lookups_total",
     .help = "With tiering, the values that commands have needed."},
    {.value = tiering.loads.reads, .info = "cold_reads",
     .metric = "cold_reads_total", .help = "Cold values that were read from the disk."},
    {.value = tiering.loads.blocking_reads, .info = "cold_blocking_reads",
     .metric = "cold_blocking_reads_total",
     .help = "Cold reads for which the node's thread has waited."},
    {.value = tiering.loads.read_time, .info = "cold_read_usec",
     .metric = "cold_read_seconds_total", .help = "The time of all cold reads."},
    {.value = tiering.damaged_keys, .info = "cold_damaged_keys", .fact = "cold_damaged_keys",
     .metric = "cold_damaged_keys",
     .help = "Keys whose damaged values wait for a copy from another node."},
    {.value = tiering.repaired_keys, .info = "cold_repaired_keys",
     .metric = "cold_repaired_keys_total", .help = "Keys whose damaged values were repaired."},
    {.value = tiering.halted_at.value(), .info = "cold_halted_at", .fact = "cold_halted_at"},
    {.value = tiering.halted_at != Index(), .metric = "cold_halted",
     .help = "1 while this node applies no entries, because one needs a damaged value."},
    {.value = !tiering.cooling_failure.empty(), .metric = "cooling_fails",
     .help = "1 while this node can't move values to its disk."},
    {.value = tiering.is_stalled, .fact = "cooling_stalled", .metric = "cooling_stalled",
     .help = "1 while this node applies no entries, because that has filled its memory."},
    {.value = tiering.large_collection_bytes, .fact = "large_collection_bytes",
     .metric = "large_collection_bytes",
     .help = "The memory that collections close to 1 MiB would take if they could not be cold."},
    {.value = tiering.data_bytes, .info = "tiered_data_bytes", .fact = "tiered_data_bytes",
     .metric = "tiered_data_bytes", .help = "With tiering, the size of all data."},
    {.value = tiering.data_bytes_max, .info = "tiered_data_bytes_max",
     .fact = "tiered_data_bytes_max", .metric = "tiered_data_max_bytes",
     .help = "Its limit on the smallest disk; 0 means none."},
    {.value = tiering.room.shared_disk_bytes, .metric = "tiered_room_bytes",
     .help = "The data that this node's disk can hold beside other files; 0 means unknown."},
  };
}

Figures removal_figures(const kv::Removals& removals) {
  return {
    {.value = removals.fields_expired, .info = "expired_subkeys"},
    {.value = removals.keys_expired, .info = "expired_keys",
     .metric = "expired_keys_total", .help = "Expired keys. All nodes count the same."},
    {.value = removals.keys_evicted, .info = "evicted_keys", .fact = "evicted_keys",
     .metric = "evicted_keys_total", .help = "Evicted keys. All nodes count the same."},
    {.value = removals.scripts_evicted, .info = "evicted_scripts"},
    {.value = removals.pops_returned, .info = "pops_returned", .fact = "pops_returned",
     .metric = "pops_returned_total",
     .help = "Popped elements that went back, because their replies were never sent. All nodes "
             "count the same."},
    {.value = removals.pops_in_doubt, .info = "pops_in_doubt", .fact = "pops_in_doubt",
     .metric = "pops_in_doubt_total",
     .help = "Popped elements that stayed popped, although their replies may never have been "
             "sent."},
  };
}

Figures traffic_figures(const Statistics& statistics) {
  const Statistics::Counts& counts = statistics.counts;
  return {
    {.value = counts.bytes_in, .info = "total_net_input_bytes",
     .metric = "received_bytes_total", .help = "Bytes from clients."},
    {.value = counts.bytes_out, .info = "total_net_output_bytes",
     .metric = "sent_bytes_total", .help = "Bytes to clients."},
    {.value = statistics.errors_total(), .info = "total_error_replies",
     .metric = "error_replies_total", .help = "Error replies of all kinds."},
    {.value = counts.hosted_requests, .metric = "hosted_requests_total",
     .help = "Requests that other shards have forwarded to this node. Only the client's node "
             "counts their commands."},
    {.value = counts.hits, .info = "keyspace_hits",
     .metric = "keyspace_hits_total", .help = "Keys that GET, GETEX and MGET have found."},
    {.value = counts.misses, .info = "keyspace_misses",
     .metric = "keyspace_misses_total", .help = "Keys that they have not found."},
  };
}
// clang-format on

Figures all_figures(const replica::Status& status, const Statistics& statistics) {
  replica::TieringStatus tiering = status.tiering;
  // The limits of tiering don't apply while it is off, so no alert may see them as reached. Values
  // may still be cold for a while.
  if (!tiering.is_on) {
    tiering.hot_bytes = tiering.pinned_bytes = tiering.data_bytes = 0;
    tiering.pinned_bytes_max = tiering.data_bytes_max = 0;
  }
  Figures all = raft_figures(status);
  all.append_range(tiering_figures(tiering));
  all.append_range(removal_figures(status.removals));
  all.append_range(traffic_figures(statistics));
  return all;
}

}  // namespace holdfast::frontend
