#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.hpp"
#include "storage/snapshot/snapshot_draft.hpp"
#include "tools/backup/restore_chain.hpp"

namespace holdfast::tools {

// Adds entries and base backups to an archive, and removes those that are too old. Each change is
// durable when its function returns, and a crash at any point leaves a sound archive.
//
// Errors are thrown as Failure. After an error the object may only be destroyed, except that
// reopen() recovers from DiskFull, bucket::Full, HeadOutdated and Interrupted.
class ArchiveWriter {
 public:
  static constexpr Duration kDefaultKeep = std::chrono::days(7);

  // How --max-size affects the archive.
  enum class SizeState : std::uint8_t {
    kEnough,
    kShortensKeep,  // files were removed that --keep would have retained
    kTooSmall,      // too small even for the newest base backup, its log and the next base backup
  };

  // This selects how an archive is opened if its newest log file is missing or cut off.
  enum class LostEnd : std::uint8_t {
    kRefused,
    kBridged,  // go on with a new log file, which needs a new base backup
  };

  // Creates the archive if necessary. If `keep` or `bytes_max` is omitted, the value stored in the
  // archive applies.
  //
  // Changed limits apply at once, but are not written until the next append(). So lowering the
  // limits works even on a full disk, and prune() can then free space.
  ArchiveWriter(std::unique_ptr<ArchiveStore> store, std::string dir, std::optional<Duration> keep,
                std::optional<std::uint64_t> bytes_max = {}, LostEnd lost_end = LostEnd::kRefused);
  // Resets this writer to the archive's durable state. REQUIRES: no draft of a base backup exists.
  void reopen();
  // Whether a write of the head ended with an exception, so that head() may not be stored.
  bool needs_reopening() const { return is_writing_; }
  // See ArchiveStore for these three.
  void expect_in_place() const { store_->expect_in_place(); }
  bool stand_by() { return store_->stand_by(); }
  void announce_stop() {
    store_->announce_stop();
    is_head_stored_ = false;
  }

  const std::string& dir() const { return dir_; }
  const ArchiveHead& head() const { return head_; }
  Archive read(std::uint64_t now_ms = UINT64_MAX) const { return {store_->disk(), dir_, now_ms}; }

  // Begins the log at `first`, or continues it there after a gap. The checksum is that of the entry
  // before `first`. REQUIRES: there is no log yet, or first > head().last + 1.
  ArchiveLogHeader skip_to(Index first, std::uint64_t cluster, std::uint64_t generation = 0,
                           std::uint64_t skipped_checksum = 0);
  // Adds the entries that follow head().last, in the format of RAFT ENTRIES; there may be none. A
  // non-zero `complete_ms` says that the archive now has all entries up to that cluster time.
  void append(std::string_view entries, std::uint64_t complete_ms);

  // Notes an offset that a node has reported, because the archive may lack the entry that set it.
  // The next append() stores it.
  void note_offset(OffsetHistory::Step step) {
    if (head_.offsets.note(step)) is_head_stored_ = false;
  }

  // Whether a base backup and an unbroken log lead to the newest entry, so that it can be restored.
  bool has_base() const { return chain_.base().has_value(); }
  // Checks that the archive's path still has the files that has_base() relies on. Returns the path
  // of one that is missing or has changed. A lost head is written again.
  std::optional<std::string> read_back();
  bool has_unread_logs() const { return chain_.has_unread_logs(); }  // see RestoreChain
  // Whether the log is unbroken from entry 1 on, and has never had a base backup.
  bool has_only_whole_log() const { return chain_.first() == Index(1); }
  // Whether a new base backup is due, because the last one is old or much log follows it.
  bool needs_base() const;
  // Creates a temporary file (a draft) for add_base(). Concurrent drafts need different names.
  storage::SnapshotDraft draft_base(std::string_view name = "base") const;
  // REQUIRES: the backup does not reach beyond head().last.
  void add_base(storage::SnapshotDraft& draft, const BackupSummary& backup);
  // Like add_base(), for a backup that is already stored in the archive.
  void note_base(const BackupSummary& backup);
  // Begins a new log file, unless the newest one is empty. This lets prune(), which removes only
  // whole files, later drop the entries up to here.
  void end_log_file();
  // Removes the files that are not needed to restore any time within --keep. Then removes the
  // oldest files until --max-size is met. The newest base backup and its log always stay. `now_ms`
  // is the local wall clock. `cluster_ms` is a time that the cluster has reached, or zero. With
  // `is_full`, nothing is written.
  SizeState prune(std::uint64_t now_ms, std::uint64_t cluster_ms = 0, bool is_full = false);
  // Whether the archive has outgrown its limit since the last prune().
  bool needs_pruning() const { return head_.bytes_max != 0 && spare_bytes_ == 0; }

 private:
  void open_existing(LostEnd lost_end);
  ArchiveFiles list_files() const;
  // Advances `oldest`, the position of the first base backup to keep, until --max-size is met.
  SizeState fit_limit(const ArchiveFiles& files, std::size_t& oldest);
  void begin_log(Index first);  // takes effect with the next write_head()
  void write_head();

  std::unique_ptr<ArchiveStore> store_;
  std::string dir_;
  ArchiveHead head_;
  bool is_writing_ = false;
  bool is_head_stored_ = false;
  storage::Compressor compressor_;
  RestoreChain chain_;
  std::uint64_t log_bytes_since_base_ = 0;
  std::uint64_t spare_bytes_ = 0;  // bytes to append before --max-size is checked again
};

}  // namespace holdfast::tools
