#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <mutex>
#include <thread>

#include "storage/disk/descriptor.hpp"

namespace holdfast::storage {

// Frees the disk space of removed files in small steps, in a thread of its own.
//
// A file system that is mounted with `discard` tells the disk to discard all space of a removed
// file. For a whole segment of the log, this may block the disk for tens of milliseconds, while the
// log waits for an fdatasync.
class Reclaimer {
 public:
  Reclaimer() = default;
  // Frees the remaining space at once.
  ~Reclaimer();

  // Frees the space of a removed file of size `bytes`. May be called by any thread.
  void free_space(Descriptor file, std::uint64_t bytes);

 private:
  struct Removed {
    Descriptor file;
    std::uint64_t bytes = 0;
  };
  void run();
  bool has_thread();
  // Shortens the file by `step` bytes. Returns false if it is empty or can't be shortened.
  static bool shrink(Removed& removed, std::uint64_t step);

  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Removed> waiting_;
  std::uint64_t bytes_ = 0;  // of all waiting files and the one that is being shortened
  bool closing_ = false;
  std::thread thread_;  // started with the first file
};

}  // namespace holdfast::storage
