#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <vector>

#include "base/time.hpp"
#include "replica/core/snapshot_jobs.hpp"

namespace holdfast::replica {

// Tracks the snapshots that must be kept because clients are fetching them (RAFT FETCH). Each
// request renews the client's lease, and the reply with the backup's last bytes ends the lease. A
// lease outlives its connection, so that the client can reconnect and continue.
class BackupLeases {
 public:
  static constexpr Duration kLeaseTime = std::chrono::minutes(1);
  // Bounds the disk space used. At the limit, a new lease replaces the least recently renewed one.
  static constexpr std::size_t kLeasesMax = 4;

  // Starts or renews the client's lease. Its kLeaseTime begins at the next step().
  void renew(std::uint64_t client, const FetchRequest& request, const storage::SnapshotId& newest);
  void end(std::uint64_t client);
  // Ends all leases but those of `spared`, because the disk needs their space. Returns false if
  // there were none.
  bool revoke(const storage::SnapshotId& spared = {});
  bool was_revoked(std::uint64_t number) const { return std::ranges::contains(revoked_, number); }
  // Returns the snapshots that must stay.
  std::vector<storage::SnapshotId> step(Instant now);
  Instant next_deadline() const { return leases_.empty() ? Instant::max() : leases_.front().end; }

 private:
  struct Lease {
    std::uint64_t client = 0;
    storage::SnapshotId id;
    Instant end = Instant::max();
  };
  std::vector<Lease> leases_;          // sorted by `end`
  std::deque<std::uint64_t> revoked_;  // the numbers of the last such snapshots
};

}  // namespace holdfast::replica
