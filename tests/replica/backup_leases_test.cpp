#include "replica/snapshots/backup_leases.hpp"

#include <gtest/gtest.h>

namespace holdfast::replica {
namespace {

using LeasedIds = std::vector<storage::SnapshotId>;

storage::SnapshotId leased_snapshot(std::uint64_t number) {
  return {{Index(number), Term(1)}, number, 100};
}

FetchRequest ten_bytes_of(std::uint64_t number, std::uint64_t offset = 0) {
  FetchRequest request;
  request.number = number;
  request.offset = offset;
  request.size = 10;
  return request;
}

TEST(BackupLeases, ClientGoesAway_ItsLeaseRunsOutAfterTheLastRequest) {
  BackupLeases leases;
  const Instant renewed = Instant() + BackupLeases::kLeaseTime / 2;
  leases.renew(7, ten_bytes_of(1), leased_snapshot(1));
  leases.step(Instant());
  leases.renew(8, ten_bytes_of(1, 10), leased_snapshot(2));  // on a new connection
  leases.step(renewed);
  EXPECT_EQ(leases.step(leases.next_deadline()), LeasedIds{leased_snapshot(1)});
  EXPECT_EQ(leases.next_deadline(), renewed + BackupLeases::kLeaseTime);
  EXPECT_EQ(leases.step(leases.next_deadline()), LeasedIds{});
}

TEST(BackupLeases, EndOfTheFileOrFullDisk_EndsTheLease) {
  BackupLeases leases;
  for (const std::uint64_t client : {7U, 8U})
    leases.renew(client, ten_bytes_of(1), leased_snapshot(1));
  leases.end(7);
  EXPECT_EQ(leases.step(Instant()).size(), 1U);
  EXPECT_TRUE(leases.revoke());
  EXPECT_EQ(leases.step(Instant()), LeasedIds{});
}

TEST(BackupLeases, DiskNeedsTheOlderSnapshots_OnlyTheirLeasesAreRevoked) {
  BackupLeases leases;
  for (const std::uint64_t i : {1U, 2U}) leases.renew(i, ten_bytes_of(i), leased_snapshot(i));
  EXPECT_TRUE(leases.revoke(leased_snapshot(2)));
  EXPECT_FALSE(leases.revoke(leased_snapshot(2)));
  EXPECT_EQ(leases.step(Instant()), LeasedIds{leased_snapshot(2)});
  EXPECT_TRUE(leases.was_revoked(1));
  EXPECT_FALSE(leases.was_revoked(2));
}

TEST(BackupLeases, ManyClients_TheOldestLeasesEnd) {
  BackupLeases leases;
  for (std::uint64_t i = 1; i <= 10; ++i) leases.renew(i, ten_bytes_of(i), leased_snapshot(i));
  const LeasedIds ids = leases.step(Instant());
  ASSERT_EQ(ids.size(), BackupLeases::kLeasesMax);
  EXPECT_EQ(ids.back(), leased_snapshot(10));
}

}  // namespace
}  // namespace holdfast::replica
