#include "storage/data_folder.hpp"

#include <gtest/gtest.h>

#include "base/checksum.hpp"
#include "storage/snapshot_fixture.hpp"

namespace holdfast::storage {
namespace {

using Kind = StorageError::Kind;

void expect_refused(Disk& disk, Kind kind, std::initializer_list<std::string> texts,
                    const Identity& identity = kIdentity) {
  const auto folder = DataFolder::open(disk, kDir, identity);
  ASSERT_FALSE(folder);
  EXPECT_EQ(folder.error().kind, kind) << folder.error().message;
  for (const auto& text : texts) {
    EXPECT_NE(folder.error().message.find(text), std::string::npos) << folder.error().message;
  }
}

TEST(DataFolder, NewFolder_IsMadeWithParentsAndLog) {
  sim::VirtualDisk disk;
  const std::string dir = "/var/lib/holdfast";
  ASSERT_TRUE(DataFolder::open(disk, dir, kIdentity));
  EXPECT_EQ((*read_identity(disk, dir))->identity, kIdentity);
  Prng prng(1);
  disk.power_on(sim::VirtualDisk::Unsynced::kLost, prng);
  EXPECT_EQ((*read_identity(disk, dir))->identity, kIdentity);
  EXPECT_TRUE(Wal::open(disk, dir, {kIdentity}));
}

TEST(DataFolder, SecondServer_IsRefusedUntilTheFirstEnds) {
  sim::VirtualDisk disk;
  {
    const auto first = DataFolder::open(disk, kDir, kIdentity);
    ASSERT_TRUE(first);
    expect_refused(disk, Kind::kIo, {kDir + "/lock", "process 4711", "stop it"});
  }
  EXPECT_TRUE(DataFolder::open(disk, kDir, kIdentity));
}

TEST(DataFolder, OtherNode_IsRefusedNamingBoth) {
  sim::VirtualDisk disk;
  make_folder(disk);
  expect_refused(disk, Kind::kForeign, {"belongs to node 3", "this is node 4"}, {77, NodeId(4)});
  make_folder(disk);
}

TEST(DataFolder, DirectoryId_NeverChanges) {
  sim::VirtualDisk disk;
  EXPECT_EQ(DataFolder::open(disk, kDir, kIdentity)->identity(), kIdentity);
  EXPECT_EQ(DataFolder::open(disk, kDir, {5, kIdentity.node})->identity(), kIdentity);
}

std::string with_checksum(const std::string& fields) {
  return fields + "checksum " + std::to_string(checksum(fields)) + "\n";
}

TEST(DataFolder, OtherVersion_IsRefusedByName) {
  sim::VirtualDisk disk;
  make_folder(disk);
  disk.set_contents(kDir + "/identity",
                    with_checksum("holdfast data folder\nversion 1\ncluster 77\nnode 3\n"));
  expect_refused(disk, Kind::kForeign, {"format version 1", "reads only versions 2 to 4"});
}

TEST(DataFolder, InvalidFields_AreRefused) {
  sim::VirtualDisk disk;
  make_folder(disk);
  for (const std::string fields :
       {"", "directory 77\n", "directory 0\nnode 3\n", "directory 77\nnode 0\n",
        "directory x\nnode 3\n", "directory 77\nnode 3\nextra 1\n"}) {
    disk.set_contents(kDir + "/identity",
                      with_checksum("holdfast data folder\nversion 3\n" + fields));
    expect_refused(disk, Kind::kDamaged, {"identity"});
  }
}

TEST(DataFolder, EveryFlippedBitOfTheIdentity_IsRefused) {
  sim::VirtualDisk disk;
  ASSERT_TRUE(DataFolder::open(disk, kDir, kIdentity));
  const auto path = kDir + "/identity";
  for (std::uint64_t bit = 0; bit < 8 * disk.contents(path).size(); ++bit) {
    const auto copy = disk.clone();
    copy->flip_bit(path, bit);
    expect_refused(*copy, Kind::kDamaged, {path, "damaged"});
  }
}

TEST(DataFolder, IdentityCutAtEveryByteOrTooLong_IsRefused) {
  sim::VirtualDisk disk;
  make_folder(disk);
  const auto path = kDir + "/identity";
  const auto text = disk.contents(path);
  for (std::size_t size = 0; size < text.size(); ++size) {
    disk.set_contents(path, text.substr(0, size));
    expect_refused(disk, Kind::kDamaged, {path});
  }
  disk.set_contents(path, text + "x");
  expect_refused(disk, Kind::kDamaged, {path});
}

TEST(DataFolder, LogWithoutIdentity_IsRefused) {
  SmallLog log(true);
  log.disk->erase(kDir + "/identity");
  expect_refused(*log.disk, Kind::kDamaged, {"has a log", "`identity` is missing"});
  log.disk->erase(segment_path(2));
  expect_refused(*log.disk, Kind::kDamaged, {"has a log", "`identity` is missing"});
}

TEST(DataFolder, SnapshotWithoutIdentity_IsRefused) {
  sim::VirtualDisk disk;
  make_folder(disk);
  auto store = open_store(disk);
  ASSERT_TRUE(make(*store, 100));
  disk.erase(kDir + "/identity");
  expect_refused(disk, Kind::kDamaged, {"snapshots", "`identity` is missing"});
}

TEST(DataFolder, PowerLossAtEachStepOfItsCreation_NextStartCompletesIt) {
  bool finished = false;
  for (std::uint64_t at = 1; !finished; ++at) {
    for (const auto kept : {sim::VirtualDisk::Unsynced::kLost, sim::VirtualDisk::Unsynced::kKept,
                            sim::VirtualDisk::Unsynced::kRandom}) {
      sim::VirtualDisk disk;
      Prng prng(at);
      disk.power_off_at(at);
      finished = DataFolder::open(disk, kDir, kIdentity).has_value();
      disk.power_on(kept, prng);
      EXPECT_TRUE(!finished || disk.exists(kDir + "/identity"));
      make_folder(disk);
      ASSERT_TRUE(open_wal(disk)) << at;
      ASSERT_TRUE(open_store(disk)) << at;
    }
  }
}

// The first start is killed, without a power loss. The files that it created exist but may not be
// durable, so the second start must make them durable before it uses them.
TEST(DataFolder, KilledAtEachStepOfItsCreation_SecondStartMakesAllDurable) {
  for (std::uint64_t at = 1; at < 40; ++at) {
    sim::VirtualDisk disk;
    Prng prng(at);
    disk.fail_operation(at, IoError::Kind::kIo);
    (void)DataFolder::open(disk, kDir, kIdentity);
    disk.kill_process();
    make_folder(disk);
    disk.power_on(sim::VirtualDisk::Unsynced::kLost, prng);
    ASSERT_TRUE(disk.exists(kDir + "/identity")) << at;
    make_folder(disk);
    ASSERT_TRUE(open_wal(disk)) << at;
    ASSERT_TRUE(open_store(disk)) << at;
  }
}

// Kills: only the directory of the folder is synced, and not those of its parents.
TEST(DataFolder, KilledWhileItsParentsAreMade_SecondStartMakesThemDurable) {
  const std::string dir = "/var/lib/holdfast";
  for (std::uint64_t at = 1; at < 20; ++at) {
    sim::VirtualDisk disk;
    Prng prng(at);
    disk.fail_operation(at, IoError::Kind::kIo);
    (void)DataFolder::open(disk, dir, kIdentity);
    disk.kill_process();
    ASSERT_TRUE(DataFolder::open(disk, dir, kIdentity)) << at;
    disk.power_on(sim::VirtualDisk::Unsynced::kLost, prng);
    EXPECT_TRUE(disk.exists(dir + "/identity")) << at;
  }
}

TEST(DataFolder, NoPermission_SaysWhatToDo) {
  sim::VirtualDisk disk;
  make_folder(disk);
  disk.fail_next("lock", IoError::Kind::kPermission);
  expect_refused(disk, Kind::kIo, {kDir + "/lock", "owner"});
  disk.fail_next("open", IoError::Kind::kPermission);
  expect_refused(disk, Kind::kIo, {kDir + "/identity", "read and write access"});
}

TEST(DataFolder, FullDisk_SaysSo) {
  sim::VirtualDisk disk;
  disk.set_space(100);
  expect_refused(disk, Kind::kIo, {"Free some space"});
  disk.set_space(UINT64_MAX);
  make_folder(disk);
}

}  // namespace
}  // namespace holdfast::storage
