// Tests the conversion of data folders written by the first release; see tests/releases/record.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>

#include "base/checksum.hpp"
#include "paths.hpp"
#include "storage/legacy_formats.hpp"
#include "storage/snapshot_fixture.hpp"

namespace holdfast::storage {
namespace {

using Kind = StorageError::Kind;
using testing::HasSubstr;
using testing::Not;
using Unsynced = sim::VirtualDisk::Unsynced;
using Files = std::map<std::string, std::string>;

std::unique_ptr<sim::VirtualDisk> stored_folder(int node) {
  namespace fs = std::filesystem;
  const fs::path root = tests_folder() + "/releases/4d25288/three/node-" + std::to_string(node);
  sim::VirtualDisk disk;
  for (const std::string& dir : {kDir, log_dir(kDir), snapshot_dir(kDir)}) {
    EXPECT_TRUE(disk.make_dir(dir));
  }
  for (const auto& file : fs::recursive_directory_iterator(root)) {
    if (!file.is_regular_file()) continue;
    std::ostringstream bytes;
    bytes << std::ifstream(file.path(), std::ios::binary).rdbuf();
    const std::string path = kDir + "/" + file.path().lexically_relative(root).string();
    EXPECT_TRUE(create_durably(disk, path, bytes.str()));
  }
  return disk.clone();
}

// Returns a checksum for each file. Comparing these instead of the contents keeps failure messages
// short.
std::map<std::string, std::uint64_t> checksums_of(const sim::VirtualDisk& disk) {
  std::map<std::string, std::uint64_t> sums;
  for (const std::string& path : disk.paths()) {
    if (!path.ends_with("/lock")) sums[path] = checksum(disk.contents(path));
  }
  return sums;
}

auto open_as(int node, Disk& disk) {
  return DataFolder::open(disk, kDir, {5, NodeId(static_cast<std::uint64_t>(node))});
}

raft::Restored converted_log(int node) {
  const auto disk = stored_folder(node);
  const auto folder = open_as(node, *disk);
  return Wal::open(*disk, kDir, {folder.value().identity()}).value().restored;
}

TEST(Conversion, FirstMember_KeepsTermAndVoteAndItsLogBeginsWithTheMembers) {
  const raft::Restored log = converted_log(2);
  EXPECT_EQ(log.hard_state, (raft::HardState{Term(1), NodeId(1)}));
  ASSERT_EQ(log.entries.at(0).kind, raft::EntryKind::kMembership);
  const auto first = raft::decode_membership(log.entries[0].payload.view()).value();
  ASSERT_EQ(first.members.size(), 2U);
  EXPECT_EQ(first.members[1].directory, open_as(2, *stored_folder(2))->identity().directory);
}

TEST(Conversion, UnequalLogs_StayUnequalAndAgreeWhereTheyOverlap) {
  const auto leader = converted_log(1).entries;
  const auto lagging = converted_log(2).entries;
  const raft::Restored joined = converted_log(3);
  ASSERT_LT(lagging.size(), joined.entries.size());
  ASSERT_EQ(joined.entries.size() + 1, leader.size());
  EXPECT_TRUE(std::equal(lagging.begin(), lagging.end(), leader.begin()));
  EXPECT_TRUE(std::equal(joined.entries.begin() + 1, joined.entries.end(), leader.begin() + 1));
  EXPECT_TRUE(joined.hard_state.votes_from.index);
}

class InterruptedConversion : public testing::Test {
 protected:
  InterruptedConversion() {
    const auto disk = old_->clone();
    EXPECT_TRUE(open_as(2, *disk));
    operations_ = disk->operations();
    converted_ = checksums_of(*disk);
  }

  // Checks a folder after an interrupted conversion. If it still has the old version number, all
  // old files must be intact. In any case, opening it must complete the conversion durably.
  void expect_recovery(sim::VirtualDisk& disk) {
    if (read_identity(disk, kDir).value()->version == legacy::kOldFolderVersion) {
      EXPECT_THAT(checksums_of(disk), testing::IsSupersetOf(before_));
    }
    const auto folder = open_as(2, disk);
    ASSERT_TRUE(folder) << folder.error().message;
    ASSERT_TRUE(disk.sync_dir(log_dir(kDir)));  // as Wal::open() does
    disk.power_on(Unsynced::kLost, prng_);
    EXPECT_THAT(checksums_of(disk), testing::IsSupersetOf(converted_));
  }

  std::unique_ptr<sim::VirtualDisk> old_ = stored_folder(2);
  std::map<std::string, std::uint64_t> before_ = checksums_of(*old_);
  std::map<std::string, std::uint64_t> converted_;
  std::uint64_t operations_ = 0;
  Prng prng_{1};
};

TEST_F(InterruptedConversion, PowerLossAtEveryStep_LosesNothing) {
  for (std::uint64_t step = 1; step <= operations_; ++step) {
    for (const auto unsynced : {Unsynced::kLost, Unsynced::kKept, Unsynced::kRandom}) {
      SCOPED_TRACE(step);
      const auto disk = old_->clone();
      disk->power_off_at(step);
      ASSERT_FALSE(open_as(2, *disk));
      disk->power_on(unsynced, prng_);
      expect_recovery(*disk);
    }
  }
}

TEST_F(InterruptedConversion, ErrorAtEveryStepAndThenAPowerLoss_LosesNothing) {
  for (std::uint64_t step = 1; step <= operations_; ++step) {
    SCOPED_TRACE(step);
    const auto disk = old_->clone();
    disk->fail_operation(step, IoError::Kind::kIo);
    ASSERT_FALSE(open_as(2, *disk));
    disk->power_off_at(1 + prng_.below(operations_));
    // NOLINTNEXTLINE(bugprone-unused-return-value): the injected fault may or may not strike.
    static_cast<void>(open_as(2, *disk));
    disk->power_on(Unsynced::kRandom, prng_);
    expect_recovery(*disk);
  }
}

class RefusedConversion : public testing::Test {
 protected:
  void expect_refused(int node, Kind kind, const std::string& text) {
    const auto before = checksums_of(*disk_);
    const auto folder = open_as(node, *disk_);
    ASSERT_FALSE(folder);
    EXPECT_EQ(folder.error().kind, kind);
    EXPECT_THAT(folder.error().message, HasSubstr(text));
    EXPECT_EQ(checksums_of(*disk_), before);
  }

  std::unique_ptr<sim::VirtualDisk> disk_ = stored_folder(2);
};

TEST_F(RefusedConversion, FullDisk_ChangesNothingAndSaysHowMuchIsNeeded) {
  disk_->fail_next("allocate", IoError::Kind::kNoSpace);
  expect_refused(2, Kind::kIo, "takes 1 MiB of free space");
  EXPECT_TRUE(open_as(2, *disk_));
}

TEST_F(RefusedConversion, RunningServer_ChangesNothing) {
  const auto lock = disk_->lock(kDir + "/lock");
  expect_refused(2, Kind::kIo, "Another server is running");
}

TEST_F(RefusedConversion, FolderOfAnotherNode_ChangesNothing) {
  expect_refused(1, Kind::kForeign, "belongs to node 2");
}

TEST_F(RefusedConversion, DamagedLog_ChangesNothing) {
  disk_->flip_bit(segment_path(2), 8 * (kHeaderBytes + kRecordHeadBytes));
  expect_refused(2, Kind::kDamaged, segment_path(2));
}

TEST_F(RefusedConversion, DamagedSnapshot_ChangesNothing) {
  const std::string path = snapshot_dir(kDir) + "/" + disk_->list(snapshot_dir(kDir))->at(0);
  disk_->flip_bit(path, 8 * (disk_->contents(path).size() / 2));
  expect_refused(2, Kind::kDamaged, path);
}

// In a file of a newer format, everything after the version number may be unreadable to this
// release. That must not be reported as damage.
TEST(NewerFormat, IdentityOrSegment_IsNotCalledDamaged) {
  const Files newer{
      {identity_path(kDir), "holdfast data folder\nversion 9\nsignature x\n"},
      {segment_path(1), std::string("HOLDFLOG\x09\0\0\0", 12) + std::string(200, 'x')}};
  for (const auto& [path, bytes] : newer) {
    sim::VirtualDisk disk;
    make_folder(disk);
    disk.set_contents(path, bytes);
    const auto folder = DataFolder::open(disk, kDir, kIdentity);
    const StorageError error = folder ? open_wal(disk).error() : folder.error();
    EXPECT_EQ(error.kind, Kind::kForeign);
    EXPECT_THAT(error.message, AllOf(HasSubstr("format version 9"), Not(HasSubstr("damaged"))));
  }
}

}  // namespace
}  // namespace holdfast::storage
