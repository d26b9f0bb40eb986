#include "storage/restore.hpp"

#include <utility>

#include "storage/log/wal.hpp"

namespace holdfast::storage {
namespace {

// Writes the backup as a snapshot, which gets its final name after the whole backup was verified.
std::expected<Snapshot, StorageError> copy_chunks(Disk& disk, File& backup, const std::string& path,
                                                  const std::string& dir,
                                                  const SnapshotHeader& header) {
  auto store = SnapshotStore::open(disk, dir);
  if (!store) return std::unexpected(store.error());
  auto written = store->begin({header.meta.last, {}}, header.number);
  if (!written) return std::unexpected(written.error());
  const auto read = read_snapshot(backup, path, [&](std::string_view chunk) {
    written = store->add(chunk);
    return written.has_value();
  });
  if (!written) return std::unexpected(written.error());
  if (!read) return std::unexpected(read.error());
  return store->finish();
}

// Makes the log continue after the snapshot. The node begins in the term of the snapshot's last
// entry, without a vote, because no node of the new cluster has voted in this term.
std::expected<void, StorageError> reset_log(Disk& disk, const std::string& dir,
                                            const Identity& identity, raft::Position last) {
  auto opened = Wal::open(disk, dir, {.identity = identity});
  if (!opened) return std::unexpected(opened.error());
  raft::Persist batch;
  batch.hard_state = raft::HardState{.term = last.term, .voted_for = NodeId()};
  batch.reset = last;
  batch.first = last.index.next();
  if (auto done = opened->wal.append(std::move(batch)); !done) return done;
  return opened->wal.close();
}

}  // namespace

std::expected<Snapshot, StorageError> restore_backup(Disk& disk, File& backup,
                                                     const std::string& path,
                                                     const std::string& dir,
                                                     const Identity& identity, bool long_numbers) {
  const auto decoded = read_snapshot_header(backup, path);
  if (!decoded) return std::unexpected(decoded.error());
  SnapshotHeader header = decoded->header;
  if (long_numbers) header.number = (header.number | 1) * kLongNumbersFactor;
  Snapshot snapshot;
  const auto fill = [&]() -> std::expected<void, StorageError> {
    auto made = copy_chunks(disk, backup, path, dir, header);
    if (!made) return std::unexpected(made.error());
    snapshot = std::move(*made);
    return reset_log(disk, dir, identity, header.meta.last);
  };
  if (auto folder = DataFolder::create_filled(disk, dir, identity, fill); !folder) {
    return std::unexpected(folder.error());
  }
  return snapshot;
}

}  // namespace holdfast::storage
