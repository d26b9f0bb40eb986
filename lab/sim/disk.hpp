#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/prng.hpp"
#include "storage/disk/disk.hpp"

namespace holdfast::sim {

// A disk in memory that fails on request. At a power loss, everything that was not synced may be
// lost: any subset of the 512-byte sectors written, and any subset of the changed directory
// entries.
class VirtualDisk final : public storage::Disk {
 public:
  using ErrorKind = storage::IoError::Kind;

  VirtualDisk();
  ~VirtualDisk() override;
  // REQUIRES: neither disk is in use.
  VirtualDisk(VirtualDisk&& other) noexcept : VirtualDisk() { *this = std::move(other); }
  VirtualDisk& operator=(VirtualDisk&& other) noexcept;

  // Faults. Every call of a function of storage::Disk or storage::File is one operation.
  std::uint64_t operations() const { return operations_; }
  // The n-th operation from now fails, once.
  void fail_operation(std::uint64_t n, ErrorKind kind);
  // The next operation with this name fails, once: "write", "fdatasync", "allocate" and so on.
  void fail_next(const std::string& operation, ErrorKind kind);
  // The power fails: the n-th operation from now and all later ones fail, until power_on().
  void power_off_at(std::uint64_t n);
  // From now on, some reads of snapshot files fail, and others return a wrong bit.
  void set_snapshots_unreadable(bool are_unreadable) { are_snapshots_unreadable_ = are_unreadable; }
  // The same for cold files.
  void set_cold_files_unreadable(bool are_unreadable) {
    are_cold_files_unreadable_ = are_unreadable;
  }
  // From now on, each write to a cold file fails. This lasts through a restart.
  void set_cold_files_unwritable(bool are_unwritable) {
    are_cold_files_unwritable_ = are_unwritable;
  }
  // Cancels all faults that are still to happen.
  void clear_faults();
  // Sets the size of the disk in bytes, and deletes the files of other programs. A file can grow
  // only into free space.
  void set_space(std::uint64_t bytes);
  // The bytes of all files but those of other programs. A deleted file counts while it is open.
  std::uint64_t reserved() const;
  std::uint64_t space_left() const;
  // Other programs take the free space, except for `spared` bytes.
  void fill(std::uint64_t spared = 0);

  // Restarts the disk after a power loss. The data that was not synced is lost, kept, or kept in
  // random parts.
  enum class Unsynced : std::uint8_t { kLost, kKept, kRandom };
  void power_on(Unsynced unsynced, Prng& prng);
  // The process was killed, but the operating system is still running: locks are released, and
  // everything that was written stays.
  void kill_process();

  // Direct access to the files. These calls do not count as operations and never fail.
  std::string contents(const std::string& path) const;
  void set_contents(const std::string& path, std::string bytes);
  void flip_bit(const std::string& path, std::uint64_t bit);
  void erase(const std::string& path);
  void erase_dir(const std::string& path);
  bool exists(const std::string& path) const { return files_.contains(path); }
  std::uint64_t size_of(const std::string& path) const;
  std::vector<std::string> paths() const;
  // Returns a copy of the disk on which everything is durable.
  std::unique_ptr<VirtualDisk> clone() const;

  std::uint64_t count(const std::string& operation) const;  // how often it was called
  std::uint64_t changes() const;                            // operations that can change the disk

  storage::IoResult<std::unique_ptr<storage::File>> open(const std::string& path,
                                                         storage::OpenMode mode) override;
  storage::IoResult<void> rename(const std::string& from, const std::string& to) override;
  storage::IoResult<void> remove(const std::string& path) override;
  storage::IoResult<std::vector<std::string>> list(const std::string& dir) override;
  storage::IoResult<void> make_dir(const std::string& path) override;
  storage::IoResult<void> sync_dir(const std::string& dir) override;
  storage::IoResult<std::unique_ptr<storage::Lock>> lock(const std::string& path) override;
  Space space(const std::string&) override { return {space_, space_left()}; }

 private:
  struct Inode;
  struct DirChange;  // a change of a directory entry that is not synced yet
  class OpenFile;
  class HeldLock;

  // Counts an operation. Returns an error if a fault makes the operation fail.
  storage::IoResult<void> step(const std::string& operation, const std::string& path);
  std::unexpected<storage::IoError> error(ErrorKind kind, const std::string& operation,
                                          const std::string& path) const;
  storage::IoResult<void> rename_dir(const std::string& from, const std::string& to);
  void change(const std::string& dir, DirChange entry);
  void make_durable(const DirChange& entry);
  void note_unlinked(const std::string& path);

  using Files = std::map<std::string, std::shared_ptr<Inode>>;
  using Dirs = std::set<std::string>;
  static void move_tree(Files& files, Dirs& dirs, const std::string& from, const std::string& to);

  Files files_;
  Files durable_files_;
  std::vector<std::weak_ptr<Inode>> unlinked_;  // the files that were deleted while open
  Dirs dirs_;
  Dirs durable_dirs_;
  std::map<std::string, std::vector<DirChange>> unsynced_;  // by directory
  std::shared_ptr<std::set<std::string>> locks_;
  std::map<std::string, std::uint64_t> counts_;
  std::map<std::string, ErrorKind> fail_next_;
  std::uint64_t operations_ = 0;
  std::optional<std::pair<std::uint64_t, ErrorKind>> fail_at_;
  std::uint64_t off_at_ = UINT64_MAX;
  std::uint64_t space_ = UINT64_MAX;
  std::uint64_t foreign_bytes_ = 0;  // the files of other programs
  bool are_snapshots_unreadable_ = false;
  bool are_cold_files_unreadable_ = false;
  bool are_cold_files_unwritable_ = false;
};

}  // namespace holdfast::sim
