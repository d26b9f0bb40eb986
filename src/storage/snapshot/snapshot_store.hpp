#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/disk/disk.hpp"
#include "storage/snapshot/snapshot_draft.hpp"
#include "storage/snapshot/snapshot_file.hpp"
#include "storage/snapshot/snapshot_read.hpp"

namespace holdfast::storage {

// Identifies a snapshot file. A file that was sent to another node has the same id there.
struct SnapshotId {
  raft::Position last;
  std::uint64_t number = 0;  // random; tells two snapshots of the same position apart
  std::uint64_t bytes = 0;   // size of the file

  bool operator==(const SnapshotId&) const = default;
};

struct Snapshot {
  SnapshotId id = {};
  raft::SnapshotMeta meta = {};
  std::string path = {};

  bool operator==(const Snapshot&) const = default;
};

// Makes, sends, receives and keeps the snapshots in DIR/snapshot. It keeps the last two, or the
// newest one and all that are pinned. On a nearly full disk, and from the begin of a new one on, it
// keeps the last one and all that are pinned. At most one snapshot is made and one is received at a
// time. docs/internals/snapshot-format.md describes the files.
//
// If making or receiving a snapshot fails, its file is removed. The node still has its log and its
// newest snapshot, and may try again.
//
// REQUIRES: one thread at a time uses the object, the Disk outlives it, and the caller holds the
// lock of the data folder.
class SnapshotStore {
 public:
  // Opens DIR/snapshot, which DataFolder::open() has created, and removes incomplete files that a
  // crash left. Reads only the headers of the snapshots. All snapshots that it finds are durable
  // when it returns.
  [[nodiscard]] static std::expected<SnapshotStore, StorageError> open(Disk& disk,
                                                                       const std::string& dir);

  // Sorted by position, the oldest first.
  const std::vector<Snapshot>& snapshots() const { return snapshots_; }
  std::optional<Snapshot> newest() const;

  // To make a snapshot, call begin(), add() for each chunk of the state, and finish(). begin()
  // abandons an unfinished snapshot. If the newest snapshot has the same position, the new one
  // replaces it, and may get another number than the random `number` so that it sorts last.
  [[nodiscard]] IoResult<void> begin(const raft::SnapshotMeta& meta, std::uint64_t number);
  // The file is synced in steps that are so small that the log hardly waits for them. An urgent
  // snapshot takes larger ones, so that it is fast even if each sync is slow.
  [[nodiscard]] IoResult<void> add(std::string_view chunk, bool is_urgent = false);
  [[nodiscard]] IoResult<Snapshot> finish();  // the snapshot is durable when it returns
  void abandon() { making_.reset(); }
  bool is_making() const { return making_.has_value(); }

  // Reads `size` bytes of a snapshot's file, or fewer at its end, to send them to another node.
  // Fails with kNotFound if the snapshot was replaced by a newer one.
  [[nodiscard]] IoResult<std::string> read(const SnapshotId& id, std::uint64_t offset,
                                           std::size_t size) const;

  // Keeps these snapshots, which are being sent, until the next call of pin(). Replaces earlier
  // pins.
  void pin(std::vector<SnapshotId> ids);
  // From now on, keeps no older snapshot unless it is pinned. With data tiering, an older one would
  // keep its cold files, too.
  void keep_only_newest();
  // Removes a snapshot that can't be read any more, unless it is the only one.
  void drop(const SnapshotId& id);

  // Begins or continues to receive a snapshot. Returns how many bytes of its file have already been
  // received. Drops the received part of any other snapshot.
  [[nodiscard]] IoResult<std::uint64_t> begin_receive(const SnapshotId& id);
  // Appends the part of `bytes` that comes next in the file. Ignores bytes that were received
  // before, and bytes after a gap. Returns how many bytes of the file have been received.
  [[nodiscard]] IoResult<std::uint64_t> receive(std::uint64_t offset, std::string_view bytes);
  // Verifies the received file like finish_receive(), but leaves it as it is.
  [[nodiscard]] std::expected<raft::SnapshotMeta, StorageError> check_received(
      const ChunkVisitor& visit);
  // Verifies the received file and passes each chunk of the state to `visit`. Then `is_state` must
  // return true if the chunks make the complete state at the position of the snapshot. The snapshot
  // is durable when the call returns. After an error, the received file is removed.
  using StateCheck = std::function<bool(const raft::SnapshotMeta&)>;
  [[nodiscard]] std::expected<Snapshot, StorageError> finish_receive(const ChunkVisitor& visit,
                                                                     const StateCheck& is_state);
  void abandon_receive() { receiving_.reset(); }
  bool is_receiving() const { return receiving_.has_value(); }

 private:
  struct Making {
    SnapshotEncoder encoder;
    SnapshotDraft draft;
    Snapshot snapshot;  // its size and path are set when it is published
  };
  struct Receiving {
    SnapshotId id;
    SnapshotDraft draft;
  };

  SnapshotStore(Disk& disk, std::string dir) : disk_(&disk), dir_(std::move(dir)) {}

  std::expected<void, StorageError> load();
  std::expected<Snapshot, StorageError> load_snapshot(const std::string& name) const;
  std::expected<raft::SnapshotMeta, StorageError> verify(Receiving& receiving,
                                                         const ChunkVisitor& visit) const;
  IoResult<void> write(std::string_view bytes, bool is_urgent = false);
  IoResult<Snapshot> publish(SnapshotDraft& draft, Snapshot snapshot);
  void prune(std::size_t kept_max, const SnapshotId& spared = {});
  std::vector<Snapshot>::iterator remove(std::vector<Snapshot>::iterator at);

  Disk* disk_;
  std::string dir_;  // DIR/snapshot
  std::vector<Snapshot> snapshots_;
  std::vector<SnapshotId> pinned_;
  bool keeps_only_newest_ = false;
  std::optional<Making> making_;
  std::optional<Receiving> receiving_;
};

std::string snapshot_dir(const std::string& dir);
// Returns the name of a snapshot's file. The names sort like the positions.
std::string snapshot_name(raft::Position last, std::uint64_t number);
// Returns the index in such a name, or zero for any other name.
Index last_entry_of_snapshot(std::string_view name);

}  // namespace holdfast::storage
