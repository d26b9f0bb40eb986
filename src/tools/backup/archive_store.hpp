#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/backup/archive.hpp"

namespace holdfast::tools {

// A write that had seemed to fail has taken effect later, so the archive must be read again.
struct HeadOutdated : Failure {
  using Failure::Failure;
};

// The archive that was being written is not at its path any more: its folder was switched, emptied
// or replaced, or its newest log file was lost. Whatever is there now must be opened anew.
struct ArchiveLost : Failure {
  using Failure::Failure;
};

// A log file to which no more entries are added.
struct ClosedLog {
  std::string path;
  std::uint64_t bytes = 0;
  Index last;
};

// Writes the files of an archive for ArchiveWriter, and excludes other writers. Each `head`
// parameter says where the archive currently ends. Errors are thrown as Failure. Each function
// that changes an archive throws ArchiveLost instead of changing another one.
class ArchiveStore {
 public:
  virtual ~ArchiveStore() = default;

  virtual storage::Disk& disk() = 0;                           // for reading the archive's files
  virtual std::uint64_t size_of(const std::string& path) = 0;  // may come from a cache
  // Returns the size that each file has now, or zero if it is missing. REQUIRES: `paths` is sorted.
  virtual std::vector<std::uint64_t> measure(const std::vector<std::string>& paths) = 0;
  // Whether the head and the newest log file are stored as they were written. If not, write_head()
  // mends that, or throws.
  virtual bool has_head(const ArchiveHead& head) = 0;

  // Throws ArchiveLost if the path does not lead to the archive that is being written.
  virtual void expect_in_place() const {}

  // To continue an existing archive, call await_other_writer(), read the archive, and call
  // resume(). That returns false if the newest log file is missing or cut off.
  virtual void await_other_writer() {}
  virtual bool resume(const Archive& archive) = 0;
  virtual bool is_log_full(const ArchiveHead& head) const = 0;
  // begin_log() and append() take effect with the next write_head(). begin_log() REQUIRES that no
  // block was appended since the last write_head(), and returns the previous log file, if any.
  virtual std::optional<ClosedLog> begin_log(const ArchiveHead& head,
                                             const ArchiveLogHeader& header) = 0;
  virtual void append(const ArchiveHead& head, std::string_view block) = 0;
  virtual void write_head(const ArchiveHead& head) = 0;
  // This is called regularly while no head is written. It finds out whether the store still
  // answers, and returns true if the store needs a write_head().
  virtual bool stand_by() { return false; }
  // Lets the next writer begin without waiting for this one.
  virtual void announce_stop() {}

  // Creates a temporary file for a base backup. Concurrent drafts need different names.
  virtual storage::SnapshotDraft draft_base(std::string_view name) = 0;
  virtual void publish_base(storage::SnapshotDraft& draft, const std::string& path) = 0;
  // Removes these files in their order, now or during the next calls of write_head() and
  // stand_by().
  virtual void remove(std::vector<std::string> paths, bool is_full) = 0;
};

// These functions open `dir` for an archive, and create it if necessary. They throw if `dir` has
// unrelated files or another writer. A store in a folder allows draft_base() from any task.
std::unique_ptr<ArchiveStore> store_in_folder(storage::Disk& disk, const std::string& dir);
std::unique_ptr<ArchiveStore> store_in_bucket(Environment& environment, const std::string& dir);

// Throws if the directory is not an archive and contains unrelated files.
void refuse_other_files(const ArchiveFiles& files, const std::string& dir);

}  // namespace holdfast::tools
