#include "kv/store/rooms.hpp"

#include <gtest/gtest.h>

namespace holdfast::kv {
namespace {

std::set<NodeId> nodes(std::initializer_list<std::uint64_t> numbers) {
  std::set<NodeId> ids;
  for (const std::uint64_t number : numbers) ids.emplace(number);
  return ids;
}

// Three voters, whose disks have room for 8,000 bytes each.
class RoomsTest : public testing::Test {
 protected:
  RoomsTest() {
    set_members({1, 2, 3}, {1, 2, 3});
    for (const std::uint64_t node : {1U, 2U, 3U}) tell(node, 8000, 8000);
  }

  void set_members(std::initializer_list<std::uint64_t> ids,
                   std::initializer_list<std::uint64_t> voters) {
    tiering.set_members(nodes(ids), nodes(voters), true, data_bytes);
    tiering.disk_floor = tiering.settled_floor(data_bytes);
  }
  void tell(std::uint64_t node, std::uint64_t bytes, std::uint64_t shared_bytes) {
    tiering.set_room(NodeId(node), {1000, bytes, shared_bytes});
    tiering.disk_floor = tiering.settled_floor(data_bytes);
    Tiering copy;
    EXPECT_TRUE(copy.restore(tiering.encoded()));
    EXPECT_EQ(copy.members, tiering.members);
    EXPECT_EQ(copy.disk_bytes_max(), tiering.disk_bytes_max());
  }
  bool evicts() const { return data_bytes > Tiering::eviction_begins_at(tiering.disk_bytes_max()); }

  Tiering tiering{.is_on = true};
  std::uint64_t data_bytes = 0;
};

TEST_F(RoomsTest, OtherFilesFillADisk_CountOnlyAtAQuorum) {
  tell(2, 8000, 10);
  EXPECT_EQ(tiering.disk_bytes_max(), 8000U);
  tell(3, 8000, 3000);
  EXPECT_EQ(tiering.disk_bytes_max(), 3000U);
  EXPECT_EQ(tiering.limit_of_disks().node, NodeId(3));
  EXPECT_TRUE(tiering.limit_of_disks().is_shared);
}

TEST_F(RoomsTest, SmallestDisk_LimitsOnlyIfItsNodeVotes) {
  set_members({1, 2, 3, 4}, {1, 2, 3});
  tell(4, 5000, 5000);
  EXPECT_EQ(tiering.disk_bytes_max(), 8000U);
  set_members({1, 2, 3, 4}, {1, 2, 3, 4});
  EXPECT_EQ(tiering.disk_bytes_max(), 5000U);
  EXPECT_FALSE(tiering.limit_of_disks().is_shared);
}

TEST_F(RoomsTest, RemovalLeavesAQuorumWithOtherFiles_EvictsNothing) {
  data_bytes = 5000;
  tell(2, 8000, 2000);
  set_members({1, 2}, {1, 2});
  EXPECT_FALSE(evicts());
  tell(2, 8000, 1930);
  EXPECT_FALSE(evicts()) << "the room has only drifted";
  tell(2, 8000, 8000);
  EXPECT_EQ(tiering.disk_floor, 0U);
}

TEST_F(RoomsTest, FullCacheGetsASlightlySmallerDisk_EvictsNothingUntilAQuorumLosesRoom) {
  data_bytes = 7000;
  set_members({1, 2, 3}, {1, 2});
  EXPECT_FALSE(tiering.is_too_small(7900, data_bytes));
  EXPECT_TRUE(tiering.is_too_small(7500, data_bytes));
  set_members({1, 2, 3}, {1, 2, 3});
  tell(3, 7900, 7900);
  EXPECT_FALSE(evicts());
  for (const std::uint64_t node : {1U, 2U}) tell(node, 8000, 4000);
  EXPECT_LT(tiering.disk_bytes_max(), 4200U);
}

TEST_F(RoomsTest, SmallestVoterReplacesItsDisk_TheDataDoesNotOutgrowIt) {
  tell(3, 5000, 5000);
  data_bytes = 4900;
  set_members({1, 2, 3}, {1, 2});
  EXPECT_EQ(tiering.disk_bytes_max(), 5000U);
  EXPECT_FALSE(tiering.is_too_small(5000, data_bytes));
}

}  // namespace
}  // namespace holdfast::kv
