// Tests that the log reuses the files of dropped segments.
#include <gtest/gtest.h>

#include "storage/log/log_reader.hpp"
#include "storage/log/reusing_log.hpp"

namespace holdfast::storage {
namespace {

class SegmentReuse : public testing::Test, public ReusingLog {};

TEST_F(SegmentReuse, SteadyLoad_NeedsNoNewFileAndReadsOnlyNewEntries) {
  const auto created = disk.count("create");
  for (int lap = 0; lap < 5; ++lap) {
    ASSERT_TRUE(write(12));
    const auto read = LogReader(disk, kDir)
                          .read({.peer = NodeId(1),
                                 .first = Index(last - 11),
                                 .last = Index(last),
                                 .term = Term(1),
                                 .bytes_max = SIZE_MAX});
    ASSERT_EQ(read.value().size(), 12U);
    EXPECT_EQ(read->back(), entry_at(last));
    compact();
  }
  EXPECT_EQ(disk.count("create"), created);
}

TEST_F(SegmentReuse, T7_OldRecordsAfterTheEnd_AreNeitherEntriesNorATornGroup) {
  ASSERT_TRUE(write(1));
  wal().mark();
  ASSERT_NE(disk.contents(segment_path(kNextSegment))[12'000], '\0') << "no zeros were written";
  ASSERT_TRUE(open());
  EXPECT_EQ(opened->restored.last_index(), Index(last));
  EXPECT_TRUE(opened->notes.empty());
  EXPECT_EQ(spares(), 0);
}

TEST_F(SegmentReuse, LastGroupIsTorn_IsCutOffAndReported) {
  ASSERT_TRUE(write(1));
  disk.flip_bit(segment_path(kNextSegment), 8000);
  ASSERT_TRUE(open());
  EXPECT_EQ(opened->restored.last_index(), Index(last - 1));
  EXPECT_EQ(opened->notes.size(), 1U);
}

TEST_F(SegmentReuse, DurableRecordRots_IsRefused) {
  ASSERT_TRUE(write(1));
  wal().mark();
  disk.flip_bit(segment_path(kNextSegment), 8000);
  EXPECT_FALSE(open());
}

TEST_F(SegmentReuse, DiskReturnsTheOldRecordInsteadOfADurableOne_IsRefused) {
  const std::string old = disk.contents(segment_path(5) + std::string(kSpareSuffix));
  ASSERT_TRUE(write(2));
  std::string bytes = disk.contents(segment_path(kNextSegment));
  const auto record = read_record(old, kHeaderBytes, segment_seed(kIdentity, 5));
  const std::uint64_t size = record.value().end - kHeaderBytes;
  disk.set_contents(segment_path(kNextSegment),
                    bytes.replace(kHeaderBytes, size, old, kHeaderBytes, size));
  EXPECT_FALSE(open());
}

TEST(SegmentReuseCrash, PowerFailsAtEachStep_NoAcknowledgedEntryIsLostAndNoOldOneReturns) {
  EXPECT_TRUE(reuse_survives_power_cuts());
}

TEST_F(SegmentReuse, LogIsIdle_SparesGo) {
  // Node 1 deletes its spares after 10 idle checks, node 2 after 15, and this node 3 after 20.
  rest(15);
  EXPECT_EQ(spares(), 4);
  rest(5);
  EXPECT_EQ(spares(), 0);
}

TEST_F(SegmentReuse, LogStaysShorter_UnusedSparesGo) {
  ASSERT_TRUE(write(1));
  compact();
  EXPECT_EQ(spares(), 2);
}

TEST_F(SegmentReuse, DiskFillsUp_SparesTakeNoMoreThanIsFree) {
  disk.fill();
  rest(1);
  EXPECT_EQ(spares(), 2);
}

TEST_F(SegmentReuse, LargeGroupOnAFullDisk_GetsTheSpaceOfTheSpares) {
  disk.fill();
  EXPECT_TRUE(put(entries(last + 1, {entry(1, std::string(3 * kFileBytes, 'x'))})));
}

TEST_F(SegmentReuse, SnapshotOnAFullDisk_GetsTheSpaceOfTheSparesAndTheLogGoesOn) {
  disk.fill();
  const auto file = disk.open(kDir + "/snapshot/making.tmp", OpenMode::kCreate);
  EXPECT_TRUE(ReserveLoan(disk, kDir).run(0, [&] { return (*file)->allocate(3 * kFileBytes); }));
  EXPECT_EQ(spares(), 1);
  disk.set_space(UINT64_MAX);
  EXPECT_TRUE(write(9));
}

}  // namespace
}  // namespace holdfast::storage
