#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.hpp"
#include "storage/snapshot/snapshot_draft.hpp"
#include "tools/backup/archive.hpp"

namespace holdfast::tools {

// Adds entries and base backups to an archive, and removes those that are too old. Each change is
// durable when its function returns, and a crash at any point leaves a sound archive.
//
// Errors are thrown as Failure. The object may only be destroyed then.
class ArchiveWriter {
 public:
  static constexpr Duration kDefaultKeep = std::chrono::days(7);

  // Creates the archive if necessary, and locks it. Without `keep`, the last setting stays.
  ArchiveWriter(storage::Disk& disk, std::string dir, std::optional<Duration> keep);

  const std::string& dir() const { return dir_; }
  const ArchiveHead& head() const { return head_; }

  // Begins the log at `first`, or continues it there after a gap. REQUIRES: first > head().last
  // + 1.
  ArchiveLogHeader skip_to(Index first, std::uint64_t cluster);
  // Adds the entries that follow head().last, as RAFT ENTRIES returns them; there may be none.
  // `complete_ms` is a time before which the cluster has no further entries, or zero.
  void append(std::string_view entries, std::uint64_t complete_ms);

  // Whether the newest entry can be restored.
  bool has_base() const { return base_ && base_->index.next() >= gap_end_; }
  // Whether a new base backup is due, because the last one is old or much log follows it.
  bool needs_base() const;
  // Returns an empty draft for add_base(). Unlike the other functions, any thread may call it.
  storage::SnapshotDraft draft_base() const;
  // REQUIRES: the backup does not reach beyond head().last.
  void add_base(storage::SnapshotDraft& draft, const BackupSummary& backup);
  // Removes the files that no moment since `now_ms` minus the time to keep needs.
  void prune(std::uint64_t now_ms);

 private:
  void open_existing();
  void begin_log(Index first);
  void write_head();

  storage::Disk& disk_;
  std::string dir_;
  std::unique_ptr<storage::Lock> lock_;
  ArchiveHead head_;
  std::unique_ptr<storage::File> log_;
  storage::Compressor compressor_;
  Index gap_end_;                 // the first entry after the newest gap
  std::optional<BaseFile> base_;  // the newest one
  std::uint64_t base_bytes_ = 0;
  std::uint64_t log_bytes_since_base_ = 0;
};

}  // namespace holdfast::tools
