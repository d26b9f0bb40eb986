#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "storage/disk/posix_disk.hpp"

namespace holdfast::server {

// The real disk with faults that a test can switch on: it is full, or syncs fail or hang.
class FaultyDisk final : public storage::Disk {
 public:
  std::atomic<bool> is_full = false;
  std::atomic<bool> is_nearly_full = false;  // writes still succeed
  std::atomic<bool> sync_fails = false;

  // From now on, each sync blocks until unblock_syncs() is called.
  void block_syncs() { blocks_syncs_ = true; }
  void unblock_syncs() {
    blocks_syncs_ = false;
    blocks_syncs_.notify_all();
  }
  // Waits until a thread is blocked in a sync.
  void wait_for_blocked_sync() const {
    while (!has_blocked_sync_) has_blocked_sync_.wait(false);
  }

  storage::IoResult<std::unique_ptr<storage::File>> open(const std::string& path,
                                                         storage::OpenMode mode) override {
    auto file = disk_.open(path, mode);
    if (!file) return file;
    return std::make_unique<FaultyFile>(*this, std::move(*file));
  }
  storage::IoResult<void> rename(const std::string& from, const std::string& to) override {
    return disk_.rename(from, to);
  }
  storage::IoResult<void> remove(const std::string& path) override { return disk_.remove(path); }
  storage::IoResult<std::vector<std::string>> list(const std::string& dir) override {
    return disk_.list(dir);
  }
  storage::IoResult<void> make_dir(const std::string& path) override {
    return disk_.make_dir(path);
  }
  storage::IoResult<void> sync_dir(const std::string& dir) override { return disk_.sync_dir(dir); }
  storage::IoResult<std::unique_ptr<storage::Lock>> lock(const std::string& path) override {
    return disk_.lock(path);
  }
  Space space(const std::string&) override {
    const std::lock_guard lock(mutex_);
    return is_nearly_full ? Space{space_.size, 0} : space_;
  }
  void report_space(const Space& space) {
    const std::lock_guard lock(mutex_);
    space_ = space;
  }

 private:
  struct FaultyFile final : storage::File {
    FaultyFile(FaultyDisk& d, std::unique_ptr<storage::File> f) : disk(d), file(std::move(f)) {}
    storage::IoResult<std::string> read(std::uint64_t offset, std::size_t size) override {
      return file->read(offset, size);
    }
    storage::IoResult<void> write_at(std::uint64_t offset, std::string_view bytes) override {
      if (disk.is_full) return std::unexpected(error(storage::IoError::Kind::kNoSpace, "write"));
      return file->write_at(offset, bytes);
    }
    storage::IoResult<std::uint64_t> size() override { return file->size(); }
    storage::IoResult<void> allocate(std::uint64_t bytes) override { return file->allocate(bytes); }
    storage::IoResult<void> sync() override {
      if (disk.sync_fails) return std::unexpected(error(storage::IoError::Kind::kIo, "fdatasync"));
      disk.wait_while_blocked();
      return file->sync();
    }
    static storage::IoError error(storage::IoError::Kind kind, const char* operation) {
      return {kind, "the log", operation, "injected by the test"};
    }
    FaultyDisk& disk;
    std::unique_ptr<storage::File> file;
  };

  void wait_while_blocked() {
    if (!blocks_syncs_) return;
    has_blocked_sync_ = true;
    has_blocked_sync_.notify_all();
    blocks_syncs_.wait(true);
    has_blocked_sync_ = false;
  }

  storage::PosixDisk disk_;
  std::mutex mutex_;
  Space space_{1ULL << 40, 1ULL << 40};
  std::atomic<bool> blocks_syncs_ = false;
  std::atomic<bool> has_blocked_sync_ = false;
};

}  // namespace holdfast::server
