#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tools/backup/archive.hpp"

// The archive of a store has a log for each cluster that has been one of its shards; see
// docs/internals/snapshot-format.md. Errors are thrown as Failure.
namespace holdfast::tools {

struct ShardFolder {
  ShardId shard;
  std::string dir;
};
// Returns the folder of each log in the archive. The first result is `dir` itself, which holds the
// oldest log of shard 1.
std::vector<ShardFolder> folders_of_archive(storage::Disk& disk, const std::string& dir);
// Returns the suffix that distinguishes successive logs of one shard in folder and entry names.
std::string tag_of_log(const ArchiveHead& head);

struct ShardLog {
  ShardId shard;
  Archive archive;
  std::string name = {};  // e.g. "2" for shard 2's first log; later ones add "-" + tag_of_log()

  std::string name_of(Index entry) const { return name + "/" + std::to_string(entry.value()); }
};

// The point at which a restore stops replaying a shard's log: just before an entry or a time.
struct Cut {
  const ShardLog* log = nullptr;
  Moment moment;
};

class StoreArchive {
 public:
  StoreArchive(Environment& environment, std::string dir);

  const std::string& dir() const { return dir_; }
  const std::vector<ShardLog>& logs() const { return logs_; }  // by shard, then oldest first
  bool has_shards() const { return logs_.size() > 1; }

  // Finds the log entry that `text` names as SHARD/INDEX, such as "2/1500". Returns nullopt if the
  // text has another form.
  std::optional<Cut> find_entry(const std::string& text) const;
  // Whether an archiver seems to be writing this log.
  bool is_growing(const ShardLog& log) const;
  // Waits until each log that is_growing() has reached `unix_ms`, but only until its next save is
  // overdue. Pointers into logs() stay valid.
  void await(std::uint64_t unix_ms);

 private:
  Environment& environment_;
  std::string dir_;
  std::vector<ShardLog> logs_;
};

// Returns the Unix time of an entry. `index` may also be one past the end of a gap-free run of
// entries (an ArchiveSpan), in which case the run's end time is returned.
std::optional<std::uint64_t> time_of_entry(const Archive& archive, Index index);

// Returns how far the end of a log in `dir` may lag just because its shard is idle.
std::uint64_t idle_lag_ms(const std::string& dir);

}  // namespace holdfast::tools
