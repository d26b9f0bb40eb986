#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "replica/core/snapshot_jobs.hpp"
#include "replica/worker/cold_folder.hpp"
#include "storage/snapshot/snapshot_draft.hpp"

namespace holdfast::replica {

// Writes the cold files that a follower receives for a snapshot. Complete files stay in the folder
// as spare ones, also across a restart, so a transfer that breaks goes on with the missing files.
class ColdInbox {
 public:
  explicit ColdInbox(storage::Disk& disk) : disk_(&disk) {}

  // Begins to receive the files of a snapshot, and keeps those that are there already. Returns the
  // others. Spare files that the snapshot does not list are deleted.
  std::vector<MissingColdFile> expect(ColdFolder& folder, std::span<const kv::ListedFile> listed);
  // Appends to a file. The last bytes make it durable and put it into the folder.
  result::ColdBytesReceived receive(ColdFolder& folder, const job::ReceiveColdBytes& job);
  // Releases the expected files. To be called when their snapshot is abandoned, or is installed and
  // so holds them itself.
  void end();

 private:
  struct Partial {
    kv::ListedFile file;
    storage::SnapshotDraft draft;
  };

  storage::IoResult<void> begin_file(ColdFolder& folder, const kv::ListedFile& file,
                                     std::vector<std::string>& warnings);
  storage::IoResult<void> finish_file(ColdFolder& folder);
  storage::IoResult<void> check_room(const ColdFolder& folder) const;
  void make_room(ColdFolder& folder, std::uint64_t bytes, std::vector<std::string>& warnings);

  storage::Disk* disk_;
  kv::ColdFiles present_;             // the expected files that are complete
  std::uint64_t expected_bytes_ = 0;  // of all files of the snapshot
  std::optional<Partial> partial_;
  std::set<std::uint64_t> arrived_damaged_;
  bool has_sacrificed_ = false;
};

}  // namespace holdfast::replica
