#include "replica/persistent_state.hpp"

#include <utility>

#include "kv/request/transaction.hpp"
#include "storage/log/recovery.hpp"

namespace holdfast::replica {

namespace {

using Error = storage::StorageError;

std::expected<PersistentState, Error> open_log_and_snapshots(storage::Disk& disk,
                                                             const std::string& dir,
                                                             const storage::WalOptions& options,
                                                             const kv::Limits& limits,
                                                             const ColdOptions& cold) {
  InitialState initial;
  auto opened = storage::Wal::open(disk, dir, options, [&](const raft::Entry& entry) {
    // A value may contain the same bytes as the command.
    if (entry.payload.view().contains(kv::kSetUser)) initial.log_changes_users = true;
  });
  if (!opened) return std::unexpected(opened.error());
  auto store = storage::SnapshotStore::open(disk, dir);
  if (!store) return std::unexpected(store.error());
  SnapshotWorker worker(disk, dir, std::move(*store), limits, options.identity.directory, cold);
  auto newest = worker.load_newest();
  if (!newest) return std::unexpected(newest.error());
  if (*newest) {
    opened->restored.snapshot = std::move((*newest)->meta);
    initial.state = std::move((*newest)->state);
    initial.snapshot = (*newest)->id;
    initial.has_cooled = (*newest)->has_cooled;
  }
  initial.doubt = storage::read_doubt_file(disk, dir);
  initial.loaded_values = worker.cold_folder().loaded_values();
  initial.cold_files = worker.cold_folder().files().size();
  const raft::Position last = opened->restored.snapshot.last;
  if (const auto whole = storage::check_no_gap(dir, last, opened->restored); !whole) {
    return std::unexpected(whole.error());
  }
  return PersistentState{std::move(opened->wal), std::move(opened->restored), std::move(worker),
                         std::move(initial), std::move(opened->notes)};
}

}  // namespace

std::expected<PersistentState, Error> open_persistent_state(storage::Disk& disk,
                                                            const std::string& dir,
                                                            const storage::WalOptions& options,
                                                            const kv::Limits& limits,
                                                            const ColdOptions& cold) {
  auto stored = open_log_and_snapshots(disk, dir, options, limits, cold);
  if (!stored && stored.error().kind == Error::Kind::kDamaged) {
    stored.error().message +=
        " The node must not start with this data, because it would forget votes and acknowledged "
        "writes. The other nodes keep serving as long as they are a majority. Keep the folder and "
        "check the disk. Put back files that were moved or removed. If they are lost, start the "
        "node "
        "with --repair in addition to its other options: it then gets its data from the other "
        "nodes. See docs/failures.md, \"Repair a damaged data folder\".";
  }
  return stored;
}

}  // namespace holdfast::replica
