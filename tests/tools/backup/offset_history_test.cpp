#include "tools/backup/offset_history.hpp"

#include <gtest/gtest.h>

#include "tools/backup/archive_format.hpp"

namespace holdfast::tools {
namespace {

TEST(OffsetHistory, ClocksWereAhead_MomentsBeforeAndAfterAreRightAndNeverFall) {
  OffsetHistory history;
  EXPECT_FALSE(history.note({10'000, 0}));
  EXPECT_TRUE(history.note({900'000, 800'000}));
  EXPECT_FALSE(history.note({950'000, 800'000}));
  EXPECT_EQ(history.unix_ms(50'000), 50'000U);
  EXPECT_EQ(history.unix_ms(890'000), 100'000U) << "the moment of the correction";
  EXPECT_EQ(history.unix_ms(900'001), 100'001U);
}

TEST(OffsetHistory, ClocksWereBehindForAWhile_NoMomentChanges) {
  OffsetHistory history;
  history.note({900'000, 800'000});
  history.note({950'000, 0});
  for (const std::uint64_t ms : {500'000U, 920'000U, 960'000U}) EXPECT_EQ(history.unix_ms(ms), ms);
}

TEST(OffsetHistory, ClocksWereAheadTwiceByAboutTheSameTime_TheFirstCorrectionHolds) {
  OffsetHistory history;
  history.note({990'000, 802'000});
  history.note({900'000, 800'000});
  history.note({950'000, 0});
  EXPECT_EQ(history.unix_ms(920'000), 120'000U);
  EXPECT_EQ(history.unix_ms(960'000), 160'000U);
  EXPECT_EQ(history.unix_ms(1'002'000), 200'000U);
}

TEST(OffsetHistory, HeadOfAFolderOrABucket_KeepsIt) {
  ArchiveHead head;
  head.offsets.note({900'000, 800'000});
  const StoredHead in_folder = decode_archive_head(encode(head), "archive");
  const StoredHead in_bucket = decode_archive_head(encode(head, "log"), "archive");
  EXPECT_EQ(in_folder.head.offsets.unix_ms(900'001), 100'001U);
  EXPECT_EQ(in_bucket.head.offsets.unix_ms(900'001), 100'001U);
  EXPECT_EQ(in_folder.log, std::nullopt);
  EXPECT_EQ(in_bucket.log, "log");
}

}  // namespace
}  // namespace holdfast::tools
