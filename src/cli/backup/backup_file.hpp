#pragma once

#include <expected>
#include <functional>
#include <stdexcept>
#include <string>
#include <type_traits>
#include <utility>

#include "kv/machine/state_reader.hpp"
#include "storage/disk/disk.hpp"
#include "storage/snapshot/snapshot_read.hpp"

namespace holdfast::cli {

// Exit codes of the commands that read a backup.
inline constexpr int kBackupFailed = 1;   // the file can't be read, or the command failed otherwise
inline constexpr int kBackupDamaged = 3;  // the file is truncated, damaged or not a backup

// Ends a command that reads or writes backups.
class BackupError : public std::runtime_error {
 public:
  explicit BackupError(const std::string& message) : runtime_error(message) {}
  explicit BackupError(const storage::StorageError& error)
      : runtime_error(error.message),
        is_damage_(error.kind == storage::StorageError::Kind::kDamaged) {}
  static BackupError damage(const std::string& message) {
    return BackupError(storage::StorageError(storage::StorageError::Kind::kDamaged, message));
  }

  bool is_damage() const { return is_damage_; }

 private:
  bool is_damage_ = false;
};

// Returns the value, or throws the error of the storage as BackupError.
template <class T, class Error>
T or_throw(std::expected<T, Error> result) {
  if (!result) throw BackupError(storage::StorageError(result.error()));
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}

// Shows on a terminal how far long work has come.
class BackupProgress {
 public:
  explicit BackupProgress(std::string what);
  ~BackupProgress();
  BackupProgress(const BackupProgress&) = delete;
  BackupProgress& operator=(const BackupProgress&) = delete;

  void show_bytes(std::uint64_t done, std::uint64_t total);
  void show(const std::string& text);

 private:
  std::string what_;
  bool is_terminal_;
  bool has_line_ = false;
};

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
    storage::File& file, const std::string& path,
    const PairVisitor& visit = [](std::uint32_t, const kv::Pair&) {},
    const ScriptVisitor& visit_script = [](const kv::ScriptSource&) {});

// Prints why a backup can't be used, and returns the exit code: kBackupFailed or kBackupDamaged.
int report_bad_backup(const BackupError& error);
// Returns the exit code of a command, also if it throws BackupError. BadValue becomes an error of
// the command line.
int run_backup_command(const std::function<int()>& command);

}  // namespace holdfast::cli
