#include "replica/snapshots/backup_leases.hpp"

#include <algorithm>

namespace holdfast::replica {

void BackupLeases::renew(std::uint64_t client, const FetchRequest& request,
                         const storage::SnapshotId& newest) {
  const auto known = std::ranges::find(leases_, request.number,
                                       [](const Lease& lease) { return lease.id.number; });
  const storage::SnapshotId id = known == leases_.end() ? newest : known->id;
  end(client);
  if (id.number != request.number) return;
  if (leases_.size() == kLeasesMax) leases_.erase(leases_.begin());
  leases_.push_back({client, id});
}

void BackupLeases::end(std::uint64_t client) {
  std::erase_if(leases_, [&](const Lease& lease) { return lease.client == client; });
}

std::vector<storage::SnapshotId> BackupLeases::step(Instant now, bool is_disk_full) {
  std::erase_if(leases_, [&](const Lease& lease) { return is_disk_full || lease.end <= now; });
  std::vector<storage::SnapshotId> ids;
  for (Lease& lease : leases_) {
    lease.end = std::min(lease.end, now + kLeaseTime);
    ids.push_back(lease.id);
  }
  return ids;
}

}  // namespace holdfast::replica
