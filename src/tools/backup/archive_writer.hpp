#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.hpp"
#include "storage/snapshot/snapshot_draft.hpp"
#include "tools/backup/archive_store.hpp"

namespace holdfast::tools {

// Adds entries and base backups to an archive, and removes those that are too old. Each change is
// durable when its function returns, and a crash at any point leaves a sound archive.
//
// Errors are thrown as Failure. The object may only be destroyed then, except that
// reopen() may follow DiskFull.
class ArchiveWriter {
 public:
  static constexpr Duration kDefaultKeep = std::chrono::days(7);

  // How the limit of size affects the archive.
  enum class SizeState : std::uint8_t {
    kEnough,
    kShortensKeep,  // files were removed that the time to keep asks for
    kTooSmall,      // even for the newest base backup, its log, and the next base backup
  };

  // Creates the archive if necessary. A setting that is left out stays as it was. The
  // next append() stores the others, so that prune() can make room before.
  ArchiveWriter(std::unique_ptr<ArchiveStore> store, std::string dir, std::optional<Duration> keep,
                std::optional<std::uint64_t> bytes_max = {});
  // Goes back to what is durable. REQUIRES: no draft of a base backup exists.
  void reopen();

  const std::string& dir() const { return dir_; }
  const ArchiveHead& head() const { return head_; }
  Archive read(std::uint64_t now_ms = UINT64_MAX) const { return {store_->disk(), dir_, now_ms}; }

  // Begins the log at `first`, or continues it there after a gap. The checksum is that of the entry
  // before `first`. REQUIRES: there is no log yet, or first > head().last + 1.
  ArchiveLogHeader skip_to(Index first, std::uint64_t cluster, std::uint64_t generation = 0,
                           std::uint64_t skipped_checksum = 0);
  // Adds the entries that follow head().last, as RAFT ENTRIES returns them; there may be none.
  // `complete_ms` is a time before which the cluster has no further entries, or zero.
  void append(std::string_view entries, std::uint64_t complete_ms);

  // Whether the newest entry can be restored.
  bool has_base() const { return base_ && base_->index.next() >= gap_end_; }
  bool has_gap() const { return gap_end_ > Index(1); }  // or begins after the first entry
  // Whether a new base backup is due, because the last one is old or much log follows it.
  bool needs_base() const;
  // Returns an empty draft for add_base(). See ArchiveStore::draft_base().
  storage::SnapshotDraft draft_base(std::string_view name = "base") const;
  // REQUIRES: the backup does not reach beyond head().last.
  void add_base(storage::SnapshotDraft& draft, const BackupSummary& backup);
  // The same for one that has its place in the archive already.
  void note_base(const BackupSummary& backup);
  // Begins a new log file, unless the newest one is empty. Only whole files can be removed.
  void end_log_file();
  // Removes the files that no moment within the time to keep needs, and then the oldest ones until
  // the limit of size is met. The newest base backup and its log always stay. `now_ms` is the time
  // of this machine, and `cluster_ms` one that the cluster has reached, or zero.
  SizeState prune(std::uint64_t now_ms, std::uint64_t cluster_ms = 0);
  // Whether the archive has outgrown its limit since the last prune().
  bool needs_pruning() const { return head_.bytes_max != 0 && spare_bytes_ == 0; }

 private:
  void open_existing();
  ArchiveFiles list_files() const;
  // Advances `oldest`, the first base backup to stay, as far as the limit of size demands.
  SizeState fit_limit(const ArchiveFiles& files, std::size_t& oldest);
  void begin_log(Index first);  // it counts after write_head()
  void write_head();

  std::unique_ptr<ArchiveStore> store_;
  std::string dir_;
  ArchiveHead head_;
  bool is_head_stored_ = false;
  storage::Compressor compressor_;
  Index gap_end_;                 // the first entry after the newest gap
  std::optional<BaseFile> base_;  // the newest one
  std::uint64_t base_bytes_ = 0;
  std::uint64_t log_bytes_since_base_ = 0;
  std::uint64_t spare_bytes_ = 0;  // that may be appended before the limit is looked at again
};

}  // namespace holdfast::tools
