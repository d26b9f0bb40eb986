#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>

#include "sim/disk.hpp"

namespace holdfast::storage {

// A thread-safe virtual disk that measures a caller's latency, as the number of syncs that it waits
// for one after another. Two syncs that run concurrently after expect_pair() count as one.
class PairedSyncsDisk final : public Disk {
 public:
  // Makes the next two file syncs wait for each other.
  void expect_pair() { unpaired_ = 2; }
  std::uint64_t syncs_in_a_row() const {
    return disk_.count("fdatasync") + disk_.count("sync directory") - pairs_;
  }

  IoResult<std::unique_ptr<File>> open(const std::string& path, OpenMode mode) override {
    auto file = locked()->open(path, mode);
    if (!file) return file;
    return std::make_unique<SharedFile>(*this, std::move(*file));
  }
  IoResult<void> rename(const std::string& from, const std::string& to) override {
    return locked()->rename(from, to);
  }
  IoResult<void> remove(const std::string& path) override { return locked()->remove(path); }
  IoResult<std::vector<std::string>> list(const std::string& dir) override {
    return locked()->list(dir);
  }
  IoResult<void> make_dir(const std::string& path) override { return locked()->make_dir(path); }
  IoResult<void> sync_dir(const std::string& dir) override { return locked()->sync_dir(dir); }
  IoResult<std::unique_ptr<Lock>> lock(const std::string& path) override {
    return locked()->lock(path);
  }

 private:
  template <class T>
  struct Locked {
    T* operator->() const { return object; }
    std::unique_lock<std::mutex> lock;
    T* object;
  };
  Locked<Disk> locked() { return {std::unique_lock(mutex_), &disk_}; }

  struct SharedFile final : File {
    SharedFile(PairedSyncsDisk& d, std::unique_ptr<File> f) : disk(d), file(std::move(f)) {}
    Locked<File> locked() { return {std::unique_lock(disk.mutex_), file.get()}; }
    IoResult<std::string> read(std::uint64_t offset, std::size_t size) override {
      return locked()->read(offset, size);
    }
    IoResult<void> write_at(std::uint64_t offset, std::string_view bytes) override {
      return locked()->write_at(offset, bytes);
    }
    IoResult<std::uint64_t> size() override { return locked()->size(); }
    IoResult<void> allocate(std::uint64_t bytes) override { return locked()->allocate(bytes); }
    IoResult<void> sync() override {
      disk.meet();
      return locked()->sync();
    }
    bool allows_threads() const override { return true; }

    PairedSyncsDisk& disk;
    std::unique_ptr<File> file;
  };

  // Waits for the other sync of an expected pair. The timeout only keeps a failing test from
  // hanging.
  void meet() {
    std::unique_lock guard(mutex_);
    if (unpaired_ == 0) return;
    if (--unpaired_ == 0) return met_.notify_one();
    if (met_.wait_for(guard, std::chrono::minutes(2), [this] { return unpaired_ == 0; })) ++pairs_;
  }

  sim::VirtualDisk disk_;
  std::mutex mutex_;
  std::condition_variable met_;
  int unpaired_ = 0;
  std::uint64_t pairs_ = 0;
};

}  // namespace holdfast::storage
