#pragma once

#include <algorithm>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "raft/membership.hpp"
#include "storage/disk/disk.hpp"
#include "storage/disk/storage_error.hpp"
#include "storage/identity_file.hpp"
#include "storage/legacy_conversion.hpp"

namespace holdfast::storage {

// A node's data folder DIR. It contains the files `lock`, `identity`, `committed` and `reserve`
// (see DiskReserve), the folders `log` and `snapshot`, and with data tiering `cold`. The object
// holds the lock on the folder, so it must outlive the folder's Wal and SnapshotStore.
class DataFolder {
 public:
  // Opens DIR for the node `identity.node`. If DIR is new, creates it, its parents, the identity
  // file and an empty log; the folder then gets the id `identity.directory`, which must be random
  // and not zero. If the creation is interrupted, the next call completes it.
  // A folder of the first release is converted, and `report` is told of the progress.
  [[nodiscard]] static std::expected<DataFolder, StorageError> open(
      Disk& disk, const std::string& dir, const Identity& identity,
      const legacy::Report& report = {});

  // Writes data into DIR/log, which has an empty first segment, and into DIR/snapshot.
  using Filler = std::function<std::expected<void, StorageError>()>;
  // Creates DIR with the data that `fill` writes. Fails if DIR exists and is not empty. If the
  // creation is interrupted, open() refuses DIR, or treats it as a new folder if `fill` has written
  // nothing yet.
  [[nodiscard]] static std::expected<DataFolder, StorageError> create_filled(
      Disk& disk, const std::string& dir, const Identity& identity, const Filler& fill);

  const Identity& identity() const { return identity_; }
  // Whether set_aside() has moved data away, so the node once had more than it has now.
  bool was_set_aside() const { return was_set_aside_; }

  struct SetAside {
    std::string path;                  // where the data is now
    std::optional<Identity> identity;  // the node that it belongs to, if that can still be read
  };
  // Moves the identity, the log and the snapshots to DIR/damaged-N, so that the node can start
  // empty and be added to the cluster again. If the move is interrupted, open() refuses DIR or
  // creates it as a new folder, and the next call of set_aside() completes the move. Returns
  // nothing if DIR never had any data.
  [[nodiscard]] static std::expected<std::optional<SetAside>, StorageError> set_aside(
      Disk& disk, const std::string& dir);

 private:
  DataFolder(std::unique_ptr<Lock> lock, Identity identity, bool was_set_aside)
      : lock_(std::move(lock)), identity_(identity), was_set_aside_(was_set_aside) {}

  std::unique_ptr<Lock> lock_;
  Identity identity_;
  bool was_set_aside_;
};

// The identity of a new data folder. `random` must be a new random number.
constexpr Identity new_identity(NodeId node, std::uint64_t random) {
  return {std::max(random, raft::kAbsentDirectory + 1), node};
}

// The contents of DIR's identity file; nothing if there is none. Needs no lock and changes nothing.
[[nodiscard]] std::expected<std::optional<IdentityFile>, StorageError> read_identity(
    Disk& disk, const std::string& dir);

// Whether no node has stored anything in DIR that must be kept: no entry, snapshot, term or vote.
// A start that has failed, or a request to join, may have created it. False if DIR can't be read.
// Needs no lock and changes nothing.
bool is_unused(Disk& disk, const std::string& dir);

// If DIR is unused but names another node than `node`, makes it a new folder again.
[[nodiscard]] std::expected<void, StorageError> release_if_unused(Disk& disk,
                                                                  const std::string& dir,
                                                                  NodeId node);

// The error for a folder that belongs to the node `found`.
StorageError foreign_folder(const std::string& dir, NodeId found, NodeId expected);

// Returns N if `name` is "damaged-N", the name of a folder that set_aside() creates.
std::optional<std::uint64_t> parse_damaged_name(std::string_view name);

}  // namespace holdfast::storage
