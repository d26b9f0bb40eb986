#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "tools/backup/archive.hpp"

namespace holdfast::tools {

// A write that had seemed to fail has taken effect later, so the archive must be read again.
struct HeadOutdated : Failure {
  using Failure::Failure;
};

// Writes the files of an archive for ArchiveWriter, and excludes other writers. Each `head`
// parameter says where the archive currently ends. Errors are thrown as Failure.
class ArchiveStore {
 public:
  virtual ~ArchiveStore() = default;

  virtual storage::Disk& disk() = 0;  // for reading the archive's files
  virtual std::uint64_t size_of(const std::string& path) = 0;
  virtual bool has_file(const std::string& path) = 0;

  // To continue an existing archive, call await_other_writer(), read the archive, and call
  // resume().
  virtual void await_other_writer() {}
  virtual void resume(const Archive& archive) = 0;
  virtual bool is_log_full(const ArchiveHead& head) const = 0;
  // begin_log() and append() take effect with the next write_head(). begin_log() REQUIRES that no
  // block was appended since the last write_head().
  virtual void begin_log(const ArchiveHead& head, const ArchiveLogHeader& header) = 0;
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
