#pragma once

#include <expected>
#include <functional>
#include <optional>
#include <string>

#include "kv/machine/state_reader.hpp"
#include "storage/snapshot/snapshot_read.hpp"
#include "tools/common/files.hpp"

namespace holdfast::tools {

struct DiskFull : Failure {
  using Failure::Failure;
};
// The operation needs a newer version of Holdfast, so another attempt or node won't help.
struct TooNew : Failure {
  using Failure::Failure;
};
// Like or_throw(), but throws DiskFull if that is the cause.
template <class T>
T written(storage::IoResult<T> result) {
  if (!result && result.error().kind == storage::IoError::Kind::kNoSpace) {
    throw DiskFull(result.error().message());
  }
  return or_throw(std::move(result));
}

bool exists(storage::Disk& disk, const std::string& path);

// Describes a backup, the file that `holdfast backup` writes.
struct BackupSummary {
  storage::SnapshotHeader file;
  kv::StateHeader state;
  std::uint64_t file_bytes = 0;
  // If a newer version has written the state, only the checksums were verified. `state` then has
  // only the index, the cluster time, the counts, and the shards if those could be read.
  bool is_newer = false;
};

// Only code that copies a backup may accept a newer state; see "Newer clusters" in
// docs/internals/snapshot-format.md.
enum class NewerState : std::uint8_t { kRefused, kAccepted };

using PairVisitor = std::function<void(std::uint32_t database, const kv::Pair& pair)>;
using ScriptVisitor = std::function<void(const kv::ScriptSource& script)>;

// Reads a whole backup and verifies it, with one block in memory at a time. `visit` is called for
// each key and its value, and `visit_script` for each script and library of functions. An error may
// follow later, so what they get is valid only if there is none. Keys of slots that the shard does
// not serve are left out, also of the summary.
std::expected<BackupSummary, storage::StorageError> read_backup(
    storage::File& file, const std::string& path,
    const PairVisitor& visit = [](std::uint32_t, const kv::Pair&) {},
    const ScriptVisitor& visit_script = [](const kv::ScriptSource&) {});

// Receives the contents of a backup. Each function may be empty.
struct BackupVisitor {
  PairVisitor pair = {};
  ScriptVisitor script = {};
  std::function<void(const kv::Session&)> session = {};
  std::optional<SlotSet> slots = {};        // of database 0; by default those that the shard serves
  NewerState newer = NewerState::kRefused;  // newer chunks never reach the callbacks
};
std::expected<BackupSummary, storage::StorageError> visit_backup(storage::File& file,
                                                                 const std::string& path,
                                                                 const BackupVisitor& visitor);
// Reads only the beginning of a backup, so the number of keys includes hidden ones. Throws Failure.
BackupSummary read_backup_head(storage::File& file, const std::string& path,
                               NewerState newer = NewerState::kRefused);

// The error for a snapshot that has stubs in place of cold values.
storage::StorageError is_no_backup(const std::string& path);

}  // namespace holdfast::tools
