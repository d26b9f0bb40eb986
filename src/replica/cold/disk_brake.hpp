#pragma once

#include <cstdint>

#include "replica/core/snapshot_jobs.hpp"

namespace holdfast::replica {

// Keeps the garbage in the cold files from filling the disk. Garbage is freed by copying the live
// values and then making a snapshot, and both need space. So the free space has three zones:
//
//   above two work spaces   compaction and snapshots go at their usual pace
//   within them             the disk is *tight*: they hurry
//   within one              the brake is on: no value is cooled, so the writers must wait
//
// The zones lie above what the log and the next snapshot need. The brake holds only as long as
// space is being freed, because it can't help against the files of other programs.
class DiskBrake {
 public:
  // `disk_bytes` is the space for all files of this node. `snapshot_bytes` are still to be written
  // for the next snapshot, and `unwritten_bytes` are on their way to cold files.
  void set_needs(std::uint64_t disk_bytes, std::uint64_t snapshot_bytes,
                 std::uint64_t unwritten_bytes);
  void note_free(std::uint64_t bytes) { free_bytes_ = bytes; }
  // `is_freeing` says whether a compaction, a snapshot or a deletion is under way.
  void note_tidied(const result::ColdFilesTidied& tidied, bool is_freeing);

  bool is_tight() const { return spare_bytes() < 2 * work_space_bytes(); }

  bool is_on() const { return spare_bytes() < work_space_bytes() && idle_tidies_ < kIdleTidiesMax; }
  // Compaction must leave this much of the disk free.
  std::uint64_t kept_free_bytes() const { return reserve_bytes_ + snapshot_bytes_; }
  std::uint64_t spare_bytes() const;  // the free space beyond that
  std::uint64_t work_space_bytes() const;

 private:
  static constexpr int kIdleTidiesMax = 3;

  std::uint64_t free_bytes_ = UINT64_MAX;  // as of the last job; UINT64_MAX if it is not known
  std::uint64_t reserve_bytes_ = 0;
  std::uint64_t file_bytes_ = 0;  // of one cold file
  std::uint64_t disk_bytes_ = 0;
  std::uint64_t snapshot_bytes_ = 0;
  std::uint64_t unwritten_bytes_ = 0;
  int idle_tidies_ = 0;  // in a row, while the brake was due
};

}  // namespace holdfast::replica
