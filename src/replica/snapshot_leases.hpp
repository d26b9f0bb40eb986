#pragma once

#include <cstdint>
#include <vector>

#include "base/time.hpp"
#include "replica/snapshot_jobs.hpp"

namespace holdfast::replica {

// Says which snapshots must stay because clients are fetching them (RAFT FETCH). Each request
// renews the client's lease, and that for the end of the file ends it. A lease outlives its
// connection, so that the client can continue on another one.
class SnapshotLeases {
 public:
  static constexpr Duration kLeaseTime = std::chrono::minutes(1);
  // This bounds the space on disk. A further lease ends the one that was renewed longest ago.
  static constexpr std::size_t kLeasesMax = 4;

  // The lease is counted from the next step().
  void renew(std::uint64_t client, const FetchRequest& request, const storage::SnapshotId& newest);
  // Returns the snapshots that must stay. A full disk ends all leases: the log needs the space.
  std::vector<storage::SnapshotId> step(Instant now, bool is_disk_full);
  Instant next_deadline() const { return leases_.empty() ? Instant::max() : leases_.front().end; }

 private:
  struct Lease {
    std::uint64_t client = 0;
    storage::SnapshotId id;
    Instant end = Instant::max();
  };
  std::vector<Lease> leases_;  // in the order of their ends
};

}  // namespace holdfast::replica
