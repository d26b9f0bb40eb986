// Tests the commit index that the records of the log carry.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/prng.hpp"
#include "storage/log_fixture.hpp"

namespace holdfast::storage {
namespace {

class LoggedCommit : public testing::Test {
 protected:
  static constexpr std::uint64_t kLargeSegmentBytes = 4 << 20;

  LoggedCommit() { make_folder(disk_); }

  static raft::Persist committing(std::uint64_t index, raft::Persist batch) {
    batch.committed = Index(index);
    return batch;
  }
  // Syncs each batch, and leaves the log without closing it.
  static void write(Disk& disk, const std::vector<raft::Persist>& batches,
                    std::uint64_t segment_bytes = 4096) {
    Wal wal = open_wal(disk, segment_bytes).value().wal;
    for (const raft::Persist& batch : batches) ASSERT_TRUE(wal.append(batch) && wal.sync());
    ASSERT_TRUE(finish_chores(wal));
  }
  static std::uint64_t commit_after_crash(sim::VirtualDisk& disk) {
    Prng prng(1);
    disk.power_on(sim::VirtualDisk::Unsynced::kLost, prng);
    return open_wal(disk).value().restored.logged_commit.value();
  }
  void write_three_and_commit_one() {
    write(disk_,
          {vote(1, 3), committing(1, entries(1, {entry(1, "a"), entry(1, "b"), entry(1, "c")}))});
  }
  // Returns where the header and each record of a segment end.
  std::vector<std::uint64_t> record_ends(std::uint64_t sequence) const {
    const std::string bytes = disk_.contents(segment_path(sequence));
    std::vector<std::uint64_t> ends{kHeaderBytes};
    while (const auto record = read_record(bytes, ends.back(), segment_seed(kIdentity, sequence)))
      ends.push_back(record->end);
    return ends;
  }
  // Tears each record of segment 2 in turn, and at last none. Returns the commit index each time.
  std::vector<std::uint64_t> commits_after_tears() const {
    std::vector<std::uint64_t> commits;
    for (const std::uint64_t end : record_ends(2)) {
      const auto torn = disk_.clone();
      torn->flip_bit(segment_path(2), 8 * (end + kRecordHeadBytes));
      commits.push_back(commit_after_crash(*torn));
    }
    return commits;
  }

  sim::VirtualDisk disk_;
};

TEST_F(LoggedCommit, SeveralCrashes_TheHighestIndexIsKept) {
  write_three_and_commit_one();
  EXPECT_EQ(commit_after_crash(disk_), 1U);
  write(disk_, {committing(2, vote(2, 1))});
  EXPECT_EQ(commit_after_crash(disk_), 2U);
  write(disk_, {vote(3, 1), entries(3, {entry(3, "replaces")})});
  EXPECT_EQ(commit_after_crash(disk_), 2U);
}

// Kills: the term's record commits the old entries 2 and 3, which the batch was about to replace.
TEST_F(LoggedCommit, BatchIsTornBetweenItsRecords_OnlyItsWrittenEntriesAreCommitted) {
  write_three_and_commit_one();
  const raft::Entry large = entry(2, std::string(1 << 20, 'x'));
  raft::Persist batch = committing(3, entries(2, {large, large, entry(2, "open")}));
  batch.hard_state = raft::HardState{Term(2), NodeId()};
  write(disk_, {batch}, kLargeSegmentBytes);
  EXPECT_THAT(commits_after_tears(), testing::ElementsAre(1, 1, 2, 3, 3));
}

TEST_F(LoggedCommit, InstallOfASnapshotIsTorn_TheOldEntriesAreNotCommitted) {
  write_three_and_commit_one();
  raft::Persist batch = committing(3, entries(3, {entry(2, std::string(5000, 'x'))}));
  batch.hard_state = raft::HardState{Term(2), NodeId()};
  batch.reset = raft::Position{Index(2), Term(2)};
  write(disk_, {batch});
  EXPECT_THAT(commits_after_tears(), testing::ElementsAre(1, 1, 1, 3));
}

TEST_F(LoggedCommit, SegmentsBeginAndAreDropped_TheIndexIsKept) {
  write(disk_, {vote(1, 3)});
  for (std::uint64_t index = 1; index <= 20; ++index) {
    write(disk_, {committing(index - 1, entries(index, {entry(1, std::string(800, 'x'))})),
                  drop_before(index - 1)});
    EXPECT_EQ(commit_after_crash(disk_), index - 1);
  }
  EXPECT_FALSE(disk_.exists(segment_path(3)));
}

TEST_F(LoggedCommit, CommittedEntriesAreReplaced_TheirSuccessorsAreNotCommitted) {
  write_three_and_commit_one();
  write(disk_, {committing(3, vote(2, 1)), entries(3, {entry(2, "other")})});
  EXPECT_EQ(commit_after_crash(disk_), 2U);
  write(disk_, {reset(1, 2), entries(2, {entry(2, "other")})});
  EXPECT_EQ(commit_after_crash(disk_), 1U);
}

TEST_F(LoggedCommit, IndexBeyondTheLastEntry_IsDamage) {
  write_three_and_commit_one();
  const std::uint64_t end = record_ends(1).back();
  std::string record;
  RecordWriter(record, segment_seed(kIdentity, 1), end, end)
      .hard_state({Term(2), NodeId()}, Index(4));
  disk_.set_contents(segment_path(1),
                     disk_.contents(segment_path(1)).replace(end, record.size(), record));
  const auto opened = open_wal(disk_);
  ASSERT_FALSE(opened);
  EXPECT_EQ(opened.error().kind, StorageError::Kind::kDamaged);
  EXPECT_THAT(opened.error().message, testing::HasSubstr("commit index is beyond the last entry"));
}

TEST_F(LoggedCommit, ManyBatches_TakeNoFurtherSyncOrWrite) {
  std::vector<raft::Persist> batches{vote(1, 3), entries(1, {entry(1, std::string(5000, 'x'))})};
  std::vector<raft::Persist> with_index = batches;
  for (std::uint64_t index = 2; index <= 100; ++index) {
    for (const raft::Persist& batch : {entries(index, {entry(1, "v")}), drop_before(1)}) {
      batches.push_back(batch);
      with_index.push_back(committing(batch.first ? index - 1 : index, batch));
    }
  }
  sim::VirtualDisk plain;
  make_folder(plain);
  write(plain, batches, 1 << 16);
  write(disk_, with_index, 1 << 16);
  EXPECT_EQ(disk_.count("fdatasync"), plain.count("fdatasync"));
  EXPECT_EQ(disk_.operations(), plain.operations());
  EXPECT_EQ(commit_after_crash(disk_), 99U);
}

}  // namespace
}  // namespace holdfast::storage
