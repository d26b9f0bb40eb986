// A full disk, and the space that is kept for it.
#include <gtest/gtest.h>

#include "storage/snapshot_fixture.hpp"

namespace holdfast::storage {
namespace {

constexpr std::uint64_t kReserveBytes = 64 << 10;
const std::string kReserve = kDir + "/reserve";

class DiskReserveTest : public testing::Test {
 protected:
  DiskReserveTest() {
    make_folder(disk_);
    open();
    put(vote(1, 3));
  }
  void open() {
    wal_.reset();
    auto opened = Wal::open(disk_, kDir, {kIdentity, 4096, kReserveBytes});
    ASSERT_TRUE(opened) << opened.error().message;
    wal_.emplace(std::move(opened->wal));
  }
  void put(const raft::Persist& batch) {
    ASSERT_TRUE(wal_->append(batch));
    ASSERT_TRUE(wal_->sync());
  }
  raft::Persist next_entry() {
    return entries(++last_, {entry(1, std::string(3000, 'x'))});  // needs a new segment
  }
  std::uint64_t reserve_bytes() const { return disk_.contents(kReserve).size(); }
  // Makes a snapshot of this many chunks, beside a program that takes whatever is free.
  bool makes_snapshot(int chunks) {
    SnapshotStore store = open_store(disk_).value();
    Prng prng(1);
    disk_.fill();
    if (!store.begin(meta_at(1), 1)) return false;
    for (; chunks > 0; --chunks) {
      std::string chunk(3000, 0);
      for (char& byte : chunk) byte = static_cast<char>(prng.next());
      if (!store.add(chunk)) return false;
    }
    return store.finish().has_value();
  }

  sim::VirtualDisk disk_;
  std::optional<Wal> wal_;
  std::uint64_t last_ = 0;
};

TEST_F(DiskReserveTest, DiskWithSpace_HasAReserve) {
  EXPECT_EQ(disk_.contents(kReserve).size(), kReserveBytes);
  EXPECT_EQ(wal_->room(), DiskRoom::kEnough);
  EXPECT_FALSE(wal_->needs_sync());
}

TEST(SmallDisk, HasASmallReserve) {
  sim::VirtualDisk disk;
  disk.set_space(16 * 10'000);
  DiskReserve reserve(disk, "", kReserveBytes);
  ASSERT_TRUE(reserve.make());
  EXPECT_EQ(disk.contents("/reserve").size(), 10'000u);
}

TEST_F(DiskReserveTest, FullDisk_LogUsesTheReserveUntilThereIsSpaceAgain) {
  put(next_entry());
  disk_.fill();
  put(next_entry());
  EXPECT_EQ(wal_->room(), DiskRoom::kReserve);
  EXPECT_FALSE(wal_->shortage().empty());
  EXPECT_LT(reserve_bytes(), kReserveBytes);

  // The reserve has room for some writes, but not for many.
  int written = 0;
  for (; wal_->room() == DiskRoom::kReserve; ++written) {
    ASSERT_LT(written, 100);
    disk_.fill();  // another program takes whatever is free
    ASSERT_TRUE(wal_->append(next_entry()));
    (void)wal_->sync();
  }
  EXPECT_GT(written, 5);
  EXPECT_EQ(wal_->room(), DiskRoom::kNone);
  EXPECT_TRUE(wal_->has_queued());

  disk_.set_space(UINT64_MAX);
  EXPECT_TRUE(wal_->needs_sync());
  ASSERT_TRUE(wal_->sync());
  EXPECT_EQ(wal_->room(), DiskRoom::kEnough);
  EXPECT_TRUE(wal_->shortage().empty());
  EXPECT_EQ(reserve_bytes(), kReserveBytes);
}

// Something else has filled the disk. It would also take a reserve that was given up.
TEST_F(DiskReserveTest, FullDiskWhileTheLogIsIdle_ReserveIsKept) {
  disk_.fill();
  ASSERT_TRUE(wal_->sync());
  EXPECT_EQ(wal_->room(), DiskRoom::kReserve);
  EXPECT_EQ(reserve_bytes(), kReserveBytes);
}

TEST_F(DiskReserveTest, FullDisk_SnapshotUsesTheReserve) {
  EXPECT_TRUE(makes_snapshot(10));
  EXPECT_LT(reserve_bytes(), kReserveBytes);
  disk_.set_space(UINT64_MAX);
  ASSERT_TRUE(wal_->sync());
  EXPECT_EQ(reserve_bytes(), kReserveBytes);
}

TEST_F(DiskReserveTest, SnapshotLargerThanTheReserve_GivesItBack) {
  EXPECT_FALSE(makes_snapshot(20));
  EXPECT_EQ(reserve_bytes(), kReserveBytes);
}

// Fails if the disk counts as free as soon as the reserve is whole: the next write would need it
// again.
TEST_F(DiskReserveTest, LittleSpaceAgain_DiskStillCountsAsFull) {
  disk_.fill();
  ASSERT_TRUE(wal_->sync());
  std::uint64_t used = 0;
  for (const auto& path : disk_.paths()) used += disk_.contents(path).size();
  disk_.set_space(used + kReserveBytes - 1000);
  ASSERT_TRUE(wal_->sync());
  EXPECT_EQ(wal_->room(), DiskRoom::kReserve);
  disk_.set_space(used + kReserveBytes);
  ASSERT_TRUE(wal_->sync());
  EXPECT_EQ(wal_->room(), DiskRoom::kEnough);
}

// Another program has filled a large disk, so there is no room for a second reserve.
TEST_F(DiskReserveTest, ReserveOfAnEarlierProcess_IsUsed) {
  const auto other = disk_.open(kDir + "/other", OpenMode::kCreate);
  ASSERT_TRUE(other && (*other)->allocate(16 * kReserveBytes));
  disk_.fill();
  open();
  put(vote(2, 3));
  EXPECT_EQ(wal_->room(), DiskRoom::kEnough);
  ASSERT_TRUE(wal_->sync());
  EXPECT_EQ(wal_->room(), DiskRoom::kReserve);
}

}  // namespace
}  // namespace holdfast::storage
