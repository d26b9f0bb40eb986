#pragma once

#include <expected>
#include <string>
#include <vector>

#include "replica/replica.hpp"
#include "replica/worker/snapshot_worker.hpp"
#include "storage/log/wal.hpp"

namespace holdfast::replica {

// The log and the snapshots in a node's data folder, opened when the node starts.
struct PersistentState {
  storage::Wal wal;          // ready for new entries
  raft::Restored restored;   // read from the log and the newest snapshot
  SnapshotWorker snapshots;  // ready to make, send and receive snapshots
  InitialState initial;
  std::vector<std::string> notes;  // for the operator: repairs that were necessary
};

// Opens the log and the snapshots in `dir`, and builds the state of the newest snapshot, which
// takes seconds if it is large. REQUIRES: DataFolder::open() has opened `dir`, and `disk` outlives
// the result.
[[nodiscard]] std::expected<PersistentState, storage::StorageError> open_persistent_state(
    storage::Disk& disk, const std::string& dir, const storage::WalOptions& options,
    const kv::Limits& limits, const ColdOptions& cold = {});

}  // namespace holdfast::replica
