#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "tools/backup/backup_file.hpp"

namespace holdfast::tools {

// The longest wait for a node to write its snapshot. It allows for many gigabytes on a slow disk.
inline constexpr auto kSnapshotTime = std::chrono::hours(1);

// A backup that is verified, and does not have its name yet.
struct DraftedBackup {
  std::string source;  // for people
  BackupSummary summary;
  storage::SnapshotDraft draft;
};

// Returns an empty draft. It is called for each attempt.
using DraftMaker = std::function<storage::SnapshotDraft()>;

// Saves a cluster's data to a draft, with every write that was acknowledged before the call. It
// tries the followers first, and the leader last.
DraftedBackup fetch_backup(Environment& environment, Cluster& cluster,
                           const DraftMaker& make_draft);

// Does the same without a file: `out` gets each part when it is verified, and the end only if the
// whole backup is sound. Returns the source and the summary.
std::pair<std::string, BackupSummary> stream_backup(
    Environment& environment, Cluster& cluster, const std::function<void(std::string_view)>& out);

// The same for an output that can go back. Each attempt first tells `begin` its size. The first
// bytes that `out` gets then include the first block.
std::pair<std::string, BackupSummary> pass_backup(Environment& environment, Cluster& cluster,
                                                  const std::function<void(std::uint64_t)>& begin,
                                                  const std::function<void(std::string_view)>& out);

// Passes the newest snapshot of one node to `read`, as a file that can be read once from front to
// back. `link` belongs to a member of the cluster.
void read_newest_snapshot(Environment& environment, Cluster& cluster, Link& link,
                          const std::function<void(storage::File&)>& read);

// Verifies a snapshot of the node at `link`. If a newer version wrote it, this verifies only the
// checksums, and prints a notice. Throws LinkLost if it is damaged, and TooNew if it can't be
// saved.
BackupSummary verify_arrival(Environment& environment, Link& link, storage::File& file,
                             const std::string& name);

// Tells the cluster that a backup of it is stored for good. A failure is only mentioned, because
// the backup is sound all the same.
void report_saved(Environment& environment, Cluster& cluster);

}  // namespace holdfast::tools
