#pragma once

#include <deque>
#include <optional>
#include <string>

#include "tools/backup/archive_store.hpp"

namespace holdfast::tools {

// The files from which the end of one cluster's archive is restored: the newest base backup, and
// the log files after it. The newest log file is still growing, so ArchiveStore watches that one.
class RestoreChain {
 public:
  RestoreChain() = default;
  // Finds the chain of an existing archive. The sizes that its files should have are not recorded,
  // so this checks how the files end. `base` is the newest base backup.
  RestoreChain(ArchiveStore& store, const Archive& archive, const std::optional<BaseFile>& base);

  // Returns nullopt unless a base backup and an unbroken log lead to the archive's end.
  const std::optional<BaseFile>& base() const { return base_; }
  std::uint64_t base_bytes() const { return base_bytes_; }
  // The first entry of the unbroken log that the chain has.
  Index first() const { return first_; }
  std::uint64_t log_bytes() const;

  // A base backup is ignored if the unbroken log does not reach back to it.
  void add_base(const BaseFile& base, std::uint64_t bytes);
  void add_log(ClosedLog log);
  // Notes that the entries up to `last` can't be relied on.
  void cut_after(Index last);

  // Compares the names and sizes of the base backup and of some log files with those in the store.
  // If a file is missing or has changed, cuts the chain there, and returns the file's path.
  std::optional<std::string> read_back(ArchiveStore& store);
  // Whether the last read_back() has left log files for the next one.
  bool has_unread_logs() const { return next_read_ != Index(); }

 private:
  std::optional<BaseFile> base_;
  std::uint64_t base_bytes_ = 0;
  Index first_{1};
  std::deque<ClosedLog> logs_;
  Index next_read_;  // read_back() continues with the log file that has this entry
};

// Whether the base backup exists, and its footer is where it belongs.
bool is_whole_base(storage::Disk& disk, const std::string& path);

}  // namespace holdfast::tools
