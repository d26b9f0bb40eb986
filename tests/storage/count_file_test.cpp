#include "storage/count_file.hpp"

#include <gtest/gtest.h>

#include "sim/disk.hpp"

namespace holdfast::storage {
namespace {

class CountFile : public testing::Test {
 protected:
  CountFile() { EXPECT_TRUE(disk.make_dir(dir) && disk.sync_dir("/")); }

  // The counts of the largest cluster, which take several sectors.
  static Counts counts(std::uint64_t own) {
    Counts all{.directory = 7, .suspicion = own % 2, .floor = 3};
    for (std::uint64_t id = 1; id <= 64; ++id) all.peers[NodeId(id)] = {own, 100 + id, own + id};
    return all;
  }

  sim::VirtualDisk disk;
  const std::string dir = "/data";
};

TEST_F(CountFile, WrittenRepeatedly_TheNewestAreRead) {
  EXPECT_EQ(read_counts(disk, dir, 7), Counts{.directory = 7});
  for (std::uint64_t own = 1; own <= 5; ++own) {
    ASSERT_TRUE(write_counts(disk, dir, counts(own)));
    EXPECT_EQ(read_counts(disk, dir, 7), counts(own));
  }
  EXPECT_EQ(counts(5).own_for(NodeId(64)), 5U);
  EXPECT_EQ(counts(5).own_for(NodeId(65)), 3U);
}

TEST_F(CountFile, OfAnEarlierFolder_IsIgnoredAndReplaced) {
  ASSERT_TRUE(write_counts(disk, dir, counts(9)));
  EXPECT_EQ(read_counts(disk, dir, 8), Counts{.directory = 8});
  const Counts newer{.directory = 8, .floor = 1};
  ASSERT_TRUE(write_counts(disk, dir, newer));
  EXPECT_EQ(read_counts(disk, dir, 8), newer);
}

TEST_F(CountFile, PowerFailsDuringAWrite_NoStoredCountIsLost) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    Prng prng(seed);
    ASSERT_TRUE(write_counts(disk, dir, counts(2 * seed)));
    disk.power_off_at(1 + prng.below(3));
    const bool is_written = write_counts(disk, dir, counts(2 * seed + 1)).has_value();
    disk.power_on(sim::VirtualDisk::Unsynced::kRandom, prng);
    const Counts found = read_counts(disk, dir, 7);
    EXPECT_TRUE(found == counts(2 * seed + 1) || (!is_written && found == counts(2 * seed)))
        << seed;
  }
}

TEST_F(CountFile, DiskIsFull_CountsAreStillWritten) {
  ASSERT_TRUE(write_counts(disk, dir, counts(1)));
  disk.set_space(disk.reserved());
  ASSERT_TRUE(write_counts(disk, dir, counts(2)));
  EXPECT_EQ(read_counts(disk, dir, 7), counts(2));
}

}  // namespace
}  // namespace holdfast::storage
