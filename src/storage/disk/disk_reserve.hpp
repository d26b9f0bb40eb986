#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "storage/disk/disk.hpp"

namespace holdfast::storage {

// How much room the disk has for the log.
enum class DiskRoom : std::uint8_t {
  kEnough,
  kReserve,  // little more than the reserve, which is meant for writes that remove data
  kNone,     // not enough for the next write
  kLost,     // files that a restart needs are gone, so a write would not last
};

// The current size of the reserve in the data folder `dir`. Returns zero if the file is missing,
// and `unknown` after any other error.
std::uint64_t reserve_size(Disk& disk, const std::string& dir, std::uint64_t unknown = 0);
// The size of a whole reserve: `bytes_max`, or a sixteenth of a small disk.
std::uint64_t full_reserve_size(Disk& disk, const std::string& dir, std::uint64_t bytes_max);

// Disk space that a node keeps for a full disk, so that the log can still store commands that
// remove data, and a smaller snapshot can replace it. The space belongs to the file DIR/reserve.
//
// The program that has filled the disk would take any space that becomes free. So the file shrinks
// only by what the next write needs, and grows back whenever there is room. The log's thread and
// the snapshots' thread both change it. They need no lock, because only its size matters.
class DiskReserve {
 public:
  // `bytes_max` is as for full_reserve_size(). Zero: there is no reserve, and make() does nothing.
  DiskReserve(Disk& disk, const std::string& dir, std::uint64_t bytes_max);

  // Makes the reserve, or as much of it as fits. On a disk that was full, fails with kNoSpace until
  // as much again is free: with less, the next few writes would need the reserve. After an error
  // that is no shortage, the node works without a reserve.
  [[nodiscard]] IoResult<void> make();
  // Counts the disk as full if it has less other space than half of the reserve, or if a snapshot
  // has borrowed from the reserve.
  void check();
  // Frees `bytes` of the reserve, or all that is left. Returns false if nothing is left.
  bool take(std::uint64_t bytes);
  // How large a new segment of the log should be if it lives on the reserve; otherwise zero.
  std::uint64_t segment_bytes() const;

 private:
  enum class State : std::uint8_t { kUnknown, kWhole, kDiskFull };

  Disk* disk_;
  std::string dir_;
  std::uint64_t bytes_;  // zero: there is no reserve
  State state_ = State::kUnknown;
};

// Lends the reserve of the data folder `dir` to a snapshot, except for an eighth, which the log
// needs for further deletes. The log's spare files go first.
class ReserveLoan {
 public:
  enum class Source : bool { kSpareFiles, kSpareFilesAndReserve };

  ReserveLoan() = default;  // lends nothing
  ReserveLoan(Disk& disk, std::string dir, Source source = Source::kSpareFilesAndReserve)
      : disk_(&disk), dir_(std::move(dir)), source_(source) {}

  // Calls `write`, which needs about `bytes` of space, and repeats it with space from the reserve
  // while it fails with kNoSpace.
  template <class Write>
  auto run(std::uint64_t bytes, const Write& write) {
    for (;;) {
      auto done = write();
      if (done || done.error().kind != IoError::Kind::kNoSpace || !borrow(bytes)) return done;
    }
  }
  // Gives the reserve its earlier size. To be called when an unfinished snapshot was removed.
  void repay();

 private:
  bool borrow(std::uint64_t bytes);

  Disk* disk_ = nullptr;
  std::string dir_;
  Source source_ = Source::kSpareFiles;
  std::uint64_t bytes_before_ = 0;  // of the reserve; zero until something is borrowed
};

}  // namespace holdfast::storage
