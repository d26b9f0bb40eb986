// A full disk, and the space that is kept for it.
#include <gtest/gtest.h>

#include "storage/log_fixture.hpp"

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
  EXPECT_FALSE(disk_.exists(kReserve));

  // The reserve has room for some writes, but not for many.
  int written = 0;
  for (; wal_->room() == DiskRoom::kReserve; ++written) {
    ASSERT_LT(written, 100);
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
  EXPECT_TRUE(disk_.exists(kReserve));
}

// Something else has filled the disk. The log has room in its segment, but a snapshot has none.
TEST_F(DiskReserveTest, FullDiskWhileTheLogIsIdle_ReserveIsGivenUp) {
  disk_.fill();
  ASSERT_TRUE(wal_->sync());
  EXPECT_EQ(wal_->room(), DiskRoom::kReserve);
  EXPECT_FALSE(disk_.exists(kReserve));
}

// Fails if the reserve is made again as soon as it fits: the next write would need it again.
TEST_F(DiskReserveTest, LittleSpaceAgain_DiskStillCountsAsFull) {
  disk_.fill();
  ASSERT_TRUE(wal_->sync());
  std::uint64_t used = 0;
  for (const auto& path : disk_.paths()) used += disk_.contents(path).size();
  disk_.set_space(used + kReserveBytes + 1000);
  ASSERT_TRUE(wal_->sync());
  EXPECT_EQ(wal_->room(), DiskRoom::kReserve);
  disk_.set_space(used + 2 * kReserveBytes);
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
  EXPECT_FALSE(disk_.exists(kReserve));
}

}  // namespace
}  // namespace holdfast::storage
