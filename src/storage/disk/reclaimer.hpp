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
// log waits for an fdatasync. If the disk is short of space, files are freed at once all the same.
// The destructor frees the remaining space at once. Any thread may call the functions.
class Reclaimer {
 public:
  // Announces a file before it is removed, so that its bytes are counted at every moment. Either
  // free_space() or withdraw() must follow, with the same `bytes`.
  void announce(std::uint64_t bytes);
  void withdraw(std::uint64_t bytes);
  // Frees the space of a removed file of size `bytes`.
  void free_space(Descriptor file, std::uint64_t bytes);

  // Returns the bytes that were announced and are not free yet.
  std::uint64_t bytes() const;
  // Frees all those bytes without pauses, and waits for that.
  void finish();

 private:
  struct Removed {
    Descriptor file;
    std::uint64_t bytes = 0;
  };
  void run(const std::stop_token& stop);
  bool has_thread();
  // Shortens the file by `step` bytes. Returns false if it is empty or can't be shortened.
  static bool shrink(Removed& removed, std::uint64_t step);

  mutable std::mutex mutex_;
  std::condition_variable_any changed_;
  std::deque<Removed> waiting_;
  std::uint64_t bytes_ = 0;
  int finishers_ = 0;    // the threads that wait in finish()
  std::jthread thread_;  // starts with the first file; comes last, because it uses the others
};

}  // namespace holdfast::storage
