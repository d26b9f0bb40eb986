// Tests that creating and removing segments delays a group commit by at most one sync, and that the
// nodes of a cluster do not all have this delay at the same time.
#include <gtest/gtest.h>

#include <set>

#include "storage/log/busy_log.hpp"
#include "storage/log/log_reader.hpp"
#include "storage/log/paired_syncs_disk.hpp"

namespace holdfast::storage {
namespace {

std::uint64_t syncs_of(const sim::VirtualDisk& disk) {
  return disk.count("fdatasync") + disk.count("sync directory");
}

std::ptrdiff_t files_with_suffix(const sim::VirtualDisk& disk, std::string_view suffix) {
  return std::ranges::count_if(disk.paths(),
                               [&](const std::string& path) { return path.ends_with(suffix); });
}

std::uint64_t newest_segment(const sim::VirtualDisk& disk) {
  std::uint64_t newest = 0;
  for (const std::string& path : disk.paths()) {
    newest = std::max(newest, parse_segment_name(path.substr(path.rfind('/') + 1)).value_or(0));
  }
  return newest;
}

// Commits entries until the log creates a new segment. Returns the index of the last entry.
std::uint64_t commit_until_new_segment(BusyLog& log, const sim::VirtualDisk& disk) {
  const std::uint64_t before = newest_segment(disk);
  while (newest_segment(disk) == before && log.commit()) {
  }
  return log.last;
}

// `twin` gets the same writes just before `log`, to predict which commit will create a segment.
TEST(LogChores, SegmentsBeginAndRetire_AtMostTwoSyncsInARowBetweenTwoCommits) {
  for (const bool reuses : {true, false}) {
    sim::VirtualDisk plain;
    PairedSyncsDisk disk;
    BusyLog twin(plain, kIdentity, reuses);
    BusyLog log(disk, kIdentity, reuses);
    while (log.last < 650) {
      const std::uint64_t segment = newest_segment(plain);
      ASSERT_TRUE(twin.commit());
      if (newest_segment(plain) != segment) disk.expect_pair();
      const std::uint64_t before = disk.syncs_in_a_row();
      // A busy server also calls sync() without batches now and then.
      ASSERT_TRUE(log.wal().sync() && log.commit());
      ASSERT_LE(disk.syncs_in_a_row() - before, 2U) << "entry " << log.last;
    }
    EXPECT_GE(newest_segment(plain), 20U);
    EXPECT_LE(files_with_suffix(plain, ".seg"), 4) << "the removals keep up";
    EXPECT_EQ(plain.count("create") < 10, reuses);
    EXPECT_TRUE(log.recovers());
  }
}

TEST(LogChores, IdleLog_DoesOneChoreInEachCallUntilNoneIsLeft) {
  sim::VirtualDisk disk;
  BusyLog log(disk);
  log.commit_until(60);
  commit_until_new_segment(log, disk);
  ASSERT_TRUE(log.wal().append(drop_before(log.last)));
  for (int call = 0; call == 0 || log.wal().needs_sync(); ++call) {
    ASSERT_LT(call, 10);
    const std::uint64_t before = syncs_of(disk);
    ASSERT_TRUE(log.wal().sync());
    EXPECT_LE(syncs_of(disk) - before, 1U);
  }
  EXPECT_EQ(files_with_suffix(disk, ".seg"), 2);
  disk.erase(segment_path(newest_segment(disk)));
  EXPECT_FALSE(log.open()) << "the seal says that the last segment is missing";
}

TEST(LogChores, NodesWithTheSameGroups_SeldomBeginASegmentWithTheSameOne) {
  std::multiset<std::uint64_t> entries_at_change;
  for (std::uint64_t node = 1; node <= 3; ++node) {
    sim::VirtualDisk disk;
    const Identity identity{77, NodeId(node)};
    ASSERT_TRUE(DataFolder::open(disk, kDir, identity));
    Wal wal = std::move(Wal::open(disk, kDir, {identity, 64 << 10}).value().wal);
    ASSERT_TRUE(wal.append(vote(1, 3)));
    for (std::uint64_t index = 1; !disk.exists(segment_path(8)); ++index) {
      const std::uint64_t renames = disk.count("rename");
      ASSERT_TRUE(wal.append(entries(index, {entry(1, "small")})) && wal.sync());
      if (disk.count("rename") != renames && disk.exists(segment_path(3)))
        entries_at_change.insert(index);
    }
  }
  ASSERT_EQ(entries_at_change.size(), 18U);
  EXPECT_GE(std::set(entries_at_change.begin(), entries_at_change.end()).size(), 17U);
}

TEST(LogChores, NodesBecomeIdleTogether_FreeTheirSpareFilesOneAfterTheOther) {
  std::vector<int> checks;
  for (std::uint64_t node = 1; node <= 3; ++node) {
    sim::VirtualDisk disk;
    make_folder(disk);
    SpareFiles spares(disk, log_dir(kDir), kFirstSegmentBytes, 0, NodeId(node));
    ASSERT_TRUE(spares.retire(segment_path(1)));
    for (checks.push_back(0); !spares.has_surplus() && checks.back() < 100; ++checks.back())
      spares.check_idleness();
  }
  EXPECT_EQ(checks, (std::vector{10, 15, 20}));
}

TEST(LogChores, SealIsNotWrittenYet_LastGroupIsReadableAndProven) {
  sim::VirtualDisk disk;
  BusyLog log(disk);
  const Index last(commit_until_new_segment(log, disk));
  const auto read = LogReader(disk, kDir)
                        .read({.peer = NodeId(1),
                               .first = last,
                               .last = last,
                               .term = Term(1),
                               .bytes_max = SIZE_MAX});
  EXPECT_EQ(read.value(), std::vector{BusyLog::entry_at(log.last)});
  const auto at = disk.contents(segment_path(1)).find(read->front().payload.view());
  disk.flip_bit(segment_path(1), 8 * at);
  EXPECT_FALSE(log.open());
}

TEST(LogChores, GroupDoesNotFitTheSegmentThatHasJustBegun_GetsItsOwn) {
  sim::VirtualDisk disk;
  BusyLog log(disk);
  commit_until_new_segment(log, disk);
  const raft::Entry large = entry(1, std::string(2 * BusyLog::kFileBytes, 'x'));
  ASSERT_TRUE(log.wal().append(entries(log.last + 1, {large})) && log.wal().sync());
  ASSERT_TRUE(log.open());
  EXPECT_EQ(log.opened->restored.entries.back(), large);
}

// Calls `check(log, disk, step)` with fresh logs whose next commit starts a new segment. `step`
// counts up, and is the disk operation at which `check` should inject its fault. This is done both
// for a newly created segment file and for a reused one.
template <class Check>
void at_each_step_of_a_new_segment(const Check& check) {
  for (const std::uint64_t from : {0U, 105U}) {
    sim::VirtualDisk plain;
    BusyLog twin(plain);
    twin.commit_until(from);
    ASSERT_EQ(files_with_suffix(plain, kSpareSuffix) > 0, from > 0);
    const std::uint64_t last = commit_until_new_segment(twin, plain);
    for (std::uint64_t step = 1; step <= 18 && !testing::Test::HasFailure(); ++step) {
      SCOPED_TRACE("entry " + std::to_string(last) + ", operation " + std::to_string(step));
      sim::VirtualDisk disk;
      BusyLog log(disk);
      log.commit_until(last - 1);
      check(log, disk, step);
    }
  }
}

TEST(LogChoresCrash, PowerFailsAtEachStepOfANewSegment_NoAcknowledgedEntryIsLost) {
  using enum sim::VirtualDisk::Unsynced;
  Prng prng(1);
  for (const auto kept : {kLost, kKept, kRandom}) {
    at_each_step_of_a_new_segment([&](BusyLog& log, sim::VirtualDisk& disk, std::uint64_t step) {
      disk.power_off_at(step);
      while (log.commit()) log.wal().mark();
      disk.power_on(kept, prng);
      ASSERT_TRUE(log.recovers());
      log.commit_until(log.last + 3);
      disk.power_on(kLost, prng);
      EXPECT_TRUE(log.recovers());
    });
  }
}

// Once the new segment's file has its final name, the log must not append to the old segment any
// more, even if a full disk has interrupted the switch.
TEST(LogChoresCrash, DiskIsFullAtEachStepOfANewSegment_NoAcknowledgedEntryIsLost) {
  at_each_step_of_a_new_segment([](BusyLog& log, sim::VirtualDisk& disk, std::uint64_t step) {
    disk.fail_operation(step, IoError::Kind::kNoSpace);
    if (!log.commit() && log.wal().sync()) ++log.last;
    // A vote is small enough to fit into the old segment, so it tests that nothing more goes there.
    const bool has_voted = log.wal().append(vote(2, 1)) && (log.wal().sync() || log.wal().sync());
    EXPECT_NE(has_voted, log.wal().failed());
    disk.kill_process();
    ASSERT_TRUE(log.recovers());
    EXPECT_TRUE(!has_voted || log.opened->restored.hard_state.term == Term(2));
  });
}

}  // namespace
}  // namespace holdfast::storage
