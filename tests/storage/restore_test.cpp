#include "storage/restore.hpp"

#include <gtest/gtest.h>

#include "storage/log/recovery.hpp"
#include "storage/snapshot_fixture.hpp"

namespace holdfast::storage {
namespace {

using Kind = StorageError::Kind;
using Unsynced = sim::VirtualDisk::Unsynced;

const std::string kBackup = "/backup";
const Identity kNew{1234, NodeId(2)};

// Returns a disk with the backup of another cluster, which ends with entry 7.
std::unique_ptr<sim::VirtualDisk> disk_with_backup() {
  sim::VirtualDisk other;
  make_folder(other);
  auto store = open_store(other);
  const auto made = make(*store, 7);
  EXPECT_TRUE(made);
  auto disk = std::make_unique<sim::VirtualDisk>();
  EXPECT_TRUE(create_durably(*disk, kBackup, other.contents(made->path)));
  return disk;
}

std::expected<Snapshot, StorageError> restore_into_folder(Disk& disk) {
  const auto file = disk.open(kBackup, OpenMode::kRead);
  if (!file) return std::unexpected(file.error());
  return restore_backup(disk, **file, kBackup, kDir, kNew);
}

// The contents of a data folder, as a node finds them when it starts.
struct Started {
  Identity identity;
  raft::Restored log;
  std::optional<Snapshot> snapshot;
};

std::expected<Started, StorageError> start(Disk& disk) {
  auto folder = DataFolder::open(disk, kDir, {5, kNew.node});
  if (!folder) return std::unexpected(folder.error());
  auto opened = Wal::open(disk, kDir, {folder->identity(), 4096});
  EXPECT_TRUE(opened);
  auto store = SnapshotStore::open(disk, kDir);
  EXPECT_TRUE(store) << store.error().message;
  return Started{folder->identity(), std::move(opened->restored), store->newest()};
}

void expect_restored(Disk& disk, const Started& started) {
  EXPECT_EQ(started.identity, kNew);
  ASSERT_TRUE(started.snapshot);
  EXPECT_EQ(started.snapshot->meta, (raft::SnapshotMeta{meta_at(7).last, {}}))
      << "the cluster begins when its nodes start";
  EXPECT_EQ(started.log.base, meta_at(7).last);
  EXPECT_EQ(started.log.hard_state, (raft::HardState{meta_at(7).last.term, NodeId()}));
  EXPECT_TRUE(started.log.entries.empty());
  EXPECT_TRUE(check_no_gap(kDir, meta_at(7).last, started.log));
  Chunks chunks;
  EXPECT_TRUE(read_snapshot(disk, started.snapshot->path, [&](std::string_view chunk) {
    chunks.emplace_back(chunk);
    return true;
  }));
  EXPECT_EQ(chunks, chunks_at(7));
}

TEST(Restore, NewFolder_HasTheBackupAsItsSnapshot) {
  const auto disk = disk_with_backup();
  const auto restored = restore_into_folder(*disk);
  ASSERT_TRUE(restored) << restored.error().message;
  Prng prng(1);
  disk->power_on(Unsynced::kLost, prng);
  const auto started = start(*disk);
  ASSERT_TRUE(started) << started.error().message;
  expect_restored(*disk, *started);
}

TEST(Restore, FolderWithAnythingInIt_IsRefusedAndLeftAlone) {
  const auto disk = disk_with_backup();
  ASSERT_TRUE(restore_into_folder(*disk));
  const auto before = disk->paths();
  const auto again = restore_into_folder(*disk);
  ASSERT_FALSE(again);
  EXPECT_EQ(again.error().kind, Kind::kForeign);
  EXPECT_EQ(disk->paths(), before);
}

TEST(Restore, EveryCutOfTheBackup_IsRefusedAndNoNodeStartsFromIt) {
  const std::string whole = disk_with_backup()->contents(kBackup);
  for (std::size_t size = 0; size < whole.size(); ++size) {
    sim::VirtualDisk disk;
    disk.set_contents(kBackup, whole.substr(0, size));
    const auto restored = restore_into_folder(disk);
    ASSERT_FALSE(restored) << size;
    EXPECT_EQ(restored.error().kind, Kind::kDamaged) << restored.error().message;
    EXPECT_TRUE(restored.error().message.starts_with(kBackup + " at offset "));
    const auto started = start(disk);
    EXPECT_FALSE(started && started->snapshot) << size;
  }
}

TEST(Restore, EveryFlippedBitOfTheBackup_IsRefused) {
  const auto whole = disk_with_backup();
  const auto bits = whole->contents(kBackup).size() * 8;
  for (std::uint64_t bit = 0; bit < bits; ++bit) {
    auto disk = disk_with_backup();
    disk->flip_bit(kBackup, bit);
    EXPECT_FALSE(restore_into_folder(*disk)) << bit;
  }
}

// Fails if the identity is created before the snapshot and the log are complete.
TEST(Restore, PowerLossAtEveryStep_LeavesTheWholeBackupOrNothing) {
  const auto prepared = disk_with_backup();
  const auto before = prepared->clone();
  ASSERT_TRUE(restore_into_folder(*before));
  const auto steps = before->operations();
  int refused = 0;
  for (std::uint64_t step = 1; step <= steps + 1; ++step) {
    for (const auto unsynced : {Unsynced::kLost, Unsynced::kKept, Unsynced::kRandom}) {
      const auto disk = prepared->clone();
      disk->power_off_at(step);
      const bool is_done = restore_into_folder(*disk).has_value();
      Prng prng(step);
      disk->power_on(unsynced, prng);
      const auto started = start(*disk);
      ASSERT_TRUE(started || !is_done) << step;
      if (!started) {
        EXPECT_EQ(started.error().kind, Kind::kDamaged) << started.error().message;
        ++refused;
      } else if (is_done || started->snapshot) {
        expect_restored(*disk, *started);
      } else {
        EXPECT_EQ(started->log.hard_state, raft::HardState{}) << "it must start as a new node";
        EXPECT_EQ(started->log.base, raft::Position{});
      }
    }
  }
  EXPECT_GT(refused, 0);
}

TEST(Restore, DiskThatFails_IsNamed) {
  const auto disk = disk_with_backup();
  disk->fail_next("write", IoError::Kind::kNoSpace);
  const auto restored = restore_into_folder(*disk);
  ASSERT_FALSE(restored);
  EXPECT_EQ(restored.error().kind, Kind::kIo);
  EXPECT_NE(restored.error().message.find(kDir), std::string::npos) << restored.error().message;
}

}  // namespace
}  // namespace holdfast::storage
