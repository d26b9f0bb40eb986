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

bool BackupLeases::revoke(const storage::SnapshotId& spared) {
  for (const Lease& lease : leases_) {
    if (lease.id == spared || was_revoked(lease.id.number)) continue;
    if (revoked_.size() == kLeasesMax) revoked_.pop_front();
    revoked_.push_back(lease.id.number);
  }
  return std::erase_if(leases_, [&](const Lease& lease) { return lease.id != spared; }) > 0;
}

std::vector<storage::SnapshotId> BackupLeases::step(Instant now) {
  std::erase_if(leases_, [&](const Lease& lease) { return lease.end <= now; });
  std::vector<storage::SnapshotId> ids;
  for (Lease& lease : leases_) {
    lease.end = std::min(lease.end, now + kLeaseTime);
    ids.push_back(lease.id);
  }
  return ids;
}

}  // namespace holdfast::replica
