#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "raft/types.hpp"
#include "storage/disk/disk.hpp"

namespace holdfast::storage {

inline constexpr std::string_view kCommitFileName = "committed";

// DIR/committed records the commit position at the node's last clean shutdown. Committed entries
// stay committed, so a stale file is harmless. Raft does not need the file, so it may be missing.
// Unlike the commit index in the log's records, it covers the last writes, and can show that the
// end of the log is lost.
struct CommitFile {
  std::uint64_t directory = 0;  // the id of the data folder
  raft::Position committed = {};
  // Set if the leader turned out to lack entries that this folder records as committed, which means
  // that the cluster has lost writes.
  bool is_contradicted = false;
  // The last committed entry that was durable on this node's own disk. Zero if unknown, as in files
  // written by release 0.5.0.
  Index stored = {};

  bool operator==(const CommitFile&) const = default;
};

// Creates or replaces DIR/committed. REQUIRES: the caller holds the lock of DIR.
[[nodiscard]] IoResult<void> write_commit_file(Disk& disk, const std::string& dir,
                                               const CommitFile& file);
// Returns nothing if the file is missing or damaged.
std::optional<CommitFile> read_commit_file(Disk& disk, const std::string& dir);

// Searches the folders DIR/damaged-N, where a node sets its old data aside, for committed writes
// that the cluster has lost. Returns the newest folder that has some, or an empty string. The
// caller need not hold the lock of DIR.
std::string find_lost_writes(Disk& disk, const std::string& dir);

}  // namespace holdfast::storage
