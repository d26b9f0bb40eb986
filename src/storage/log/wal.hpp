#pragma once

#include <cstdint>
#include <deque>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "raft/effects.hpp"
#include "storage/disk/disk.hpp"
#include "storage/disk/disk_reserve.hpp"
#include "storage/disk/spare_files.hpp"
#include "storage/log/scan.hpp"

namespace holdfast::storage {

struct WalOptions {
  Identity identity;                       // of the data folder
  std::uint64_t segment_bytes = 64 << 20;  // a larger group gets a segment of its own
  std::uint64_t reserve_bytes = 0;         // see DiskReserve
  std::size_t memory_bytes = SIZE_MAX;  // open() leaves older entries on disk; see raft::Restored
  bool reuses_segments = false;         // see SpareFiles
};

// The write-ahead log of a node. It writes the term, the vote and the entries as one stream of
// records, so that one fdatasync makes them durable together and in order. The records that are
// written together are a group. docs/internals/log-format.md describes the files and the recovery.
//
// Invariants
//   1. The queued batches keep the rules of LogState.
//   2. After `end_`, the file has only zeros, or the group of an unfinished sync(). A reused file
//      has its old contents from `written_to_` on.
//   3. The file is durable up to `synced_`. Between `synced_` and `end_` there is at most a mark.
//   4. After `end_` there is space for a mark and a seal, or for the seal if the mark is written.
//   5. `segments_` are exactly the segments on disk. The last one is being written.
//
// REQUIRES: one thread at a time uses the object, the Disk outlives it, and the caller holds the
// lock of the data folder.
class Wal {
 public:
  struct Opened;
  using EntryVisitor = std::function<void(const raft::Entry&)>;

  // Opens DIR/log, which DataFolder::open() has created, and repairs what a crash may leave.
  // Everything in `restored` is durable when it returns. `visit` sees each entry that is read.
  [[nodiscard]] static std::expected<Opened, StorageError> open(Disk& disk, const std::string& dir,
                                                                WalOptions options,
                                                                const EntryVisitor& visit = {});

  // Queues a batch, without any I/O. REQUIRES: the batch keeps the rules of LogState.
  [[nodiscard]] IoResult<void> append(raft::Persist batch);
  // Makes all queued batches durable, usually with one write and one fdatasync.
  //
  // Before that, removes a few segments at the front of the log that have only entries before the
  // `first_needed` of any batch. That batch need not be durable yet, because on a full disk it may
  // need their space. If no batches are queued, also checks how much space the disk has, which is
  // too slow for every write.
  //
  // If it fails with kNoSpace and failed() is false, all batches stay queued: more may be appended,
  // and sync() may be called again. Any other error is final: all later calls return it, and the
  // next open() may or may not find the queued batches.
  [[nodiscard]] IoResult<void> sync();
  // Whether sync() should be called again soon, even if no batch is appended: there are more
  // segments to remove, the disk is full, or an error must be reported.
  bool needs_sync() const;
  // Writes a mark, which says that the last group is durable. The next group would say so too, so
  // the caller needs mark() only if none is expected soon. Does not sync the mark. Does nothing if
  // the last group already has a mark, or if batches are queued.
  void mark();
  // Syncs all batches and a mark after them. REQUIRES: no other function is called afterwards.
  [[nodiscard]] IoResult<void> close();

  bool has_queued() const { return !queued_.empty(); }
  bool failed() const { return failure_.has_value(); }
  // How much room the disk had at the last sync(). With kReserve, sync() still succeeds, but the
  // caller should only append what frees space.
  DiskRoom room() const { return room_; }
  // Why room() is not kEnough; otherwise empty.
  const std::string& shortage() const { return shortage_; }

 private:
  struct NextSegment {
    std::unique_ptr<File> file;
    std::uint64_t bytes = 0;
    bool is_reused = false;
  };

  Wal(Disk& disk, const std::string& dir, WalOptions options, std::unique_ptr<File> file,
      const LogEnd& end);

  bool fits(std::uint64_t group_bytes) const;
  IoResult<void> write_queued();
  void encode_queued();
  std::uint64_t zeros_after_group() const;
  IoResult<void> roll(std::uint64_t group_bytes);
  IoResult<NextSegment> make_segment(std::uint64_t bytes_min);
  void check_space();
  std::size_t count_unneeded() const;
  IoResult<void> drop_unneeded();
  std::unexpected<IoError> fail(const IoError& error);
  std::unexpected<IoError> fail_unless_full(const IoError& error);

  Disk* disk_;
  std::string dir_;  // DIR/log
  WalOptions options_;
  std::unique_ptr<File> file_;
  std::uint64_t sequence_;
  std::uint64_t file_bytes_;
  bool is_reused_ = false;
  std::uint64_t seed_;
  std::uint64_t end_;         // offset of the next record
  std::uint64_t synced_;      // the file is durable up to here
  std::uint64_t written_to_;  // up to here the file has been written, with records or zeros
  std::deque<SegmentStart> segments_;
  Index first_needed_;  // the largest `first_needed` of all batches
  LogState state_;      // the log with the queued batches
  LogSummary written_;  // the log without them
  std::vector<raft::Persist> queued_;
  SplicedText group_;  // the encoded records of the queued batches
  DiskReserve reserve_;
  SpareFiles spares_;
  DiskRoom room_ = DiskRoom::kEnough;
  std::string shortage_;
  std::optional<IoError> failure_;
};

struct Wal::Opened {
  Wal wal;
  raft::Restored restored;
  std::vector<std::string> notes;  // a line for the server's log for each repair
};

}  // namespace holdfast::storage
