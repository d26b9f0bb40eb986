#pragma once

#include <expected>
#include <functional>
#include <string>

#include "kv/machine/state_reader.hpp"
#include "storage/disk/disk.hpp"
#include "storage/snapshot/snapshot_read.hpp"

namespace holdfast::cli {

// Exit codes of the commands that read a backup.
inline constexpr int kBackupFailed = 1;   // the file can't be read, or the command failed otherwise
inline constexpr int kBackupDamaged = 3;  // the file is truncated, damaged or not a backup

// Describes a backup, the file that `holdfast backup` writes.
struct BackupSummary {
  storage::SnapshotHeader file;
  kv::StateHeader state;
  std::uint64_t file_bytes = 0;
};

using PairVisitor = std::function<void(std::uint32_t database, const kv::Pair& pair)>;
using ScriptVisitor = std::function<void(const kv::ScriptSource& script)>;

// Reads a whole backup and verifies it, with one block in memory at a time. `visit` is called for
// each key and its value, and `visit_script` for each script and library of functions. An error may
// follow later, so what they get is valid only if there is none.
std::expected<BackupSummary, storage::StorageError> read_backup(
    storage::Disk& disk, const std::string& path, const PairVisitor& visit,
    const ScriptVisitor& visit_script = [](const kv::ScriptSource&) {});

// Prints why a backup can't be used, and returns the exit code: kBackupFailed or kBackupDamaged.
int report_bad_backup(const storage::StorageError& error);

}  // namespace holdfast::cli
