#include "tools/backup/replay.hpp"

#include <gmock/gmock.h>

#include "kv/machine/state_machine.hpp"
#include "storage/log_fixture.hpp"
#include "storage/snapshot/snapshot_read.hpp"
#include "storage/snapshot/snapshot_store.hpp"
#include "tools/backup/backup_file.hpp"

namespace holdfast::storage {
namespace {

std::expected<tools::BackupSummary, StorageError> back_up_folder(Disk& disk,
                                                                 const std::string& path,
                                                                 Index until) {
  try {
    SnapshotDraft draft = SnapshotDraft::create(disk, path + ".part").value();
    tools::replay_folder(disk, kDir, until).save(draft, 1);
    auto backup = tools::read_backup(draft.file(), path);
    EXPECT_TRUE(draft.publish(path));
    return backup;
  } catch (const tools::Failure& error) {
    return std::unexpected(StorageError(StorageError::Kind::kIo, error.what()));
  }
}

// Makes a data folder with this log, and backs it up to /backup.
auto back_up_log(Disk& disk, std::vector<raft::Entry> log, Index until = {}) {
  make_folder(disk);
  {
    Wal wal = open_wal(disk).value().wal;
    EXPECT_TRUE(wal.append(vote(2, 1)) && wal.append(entries(1, std::move(log))) && wal.close());
  }
  return back_up_folder(disk, "/backup", until);
}

// The node crashed after it had stored the leader's snapshot, and before it had dropped its log.
TEST(BackupOfAFolder, LogThatConflictsWithTheSnapshot_IsLeftOut) {
  sim::VirtualDisk leader, disk;
  const SnapshotHeader header = back_up_log(leader, {entry(1, ""), entry(2, "")}).value().file;
  make_folder(disk);
  auto store = SnapshotStore::open(disk, kDir);
  ASSERT_TRUE(store && store->begin(header.meta, header.number));
  ASSERT_TRUE(read_snapshot(leader, "/backup",
                            [&](std::string_view chunk) { return store->add(chunk).has_value(); }));
  ASSERT_TRUE(store->finish());
  const auto backup = back_up_log(disk, {entry(1, ""), entry(1, ""), entry(1, "")});
  EXPECT_EQ(backup.value().file.meta.last, header.meta.last);
}

TEST(BackupOfAFolder, LogWithNewerRules_IsRefused) {
  std::string raise;
  Writer out(raise);
  kv::put_entry_header({}, out);
  kv::put_batch(kv::RaiseRules{kv::kRules + 1}, out);
  sim::VirtualDisk disk;
  const auto backup = back_up_log(disk, {entry(1, raise), entry(1, "in a newer format")});
  ASSERT_FALSE(backup);
  EXPECT_THAT(backup.error().message, testing::HasSubstr("newer version"));
  EXPECT_FALSE(disk.exists("/backup"));
}

// To apply the third entry would end the process.
TEST(BackupOfAFolder, UntilAFatalEntry_HasTheEntriesBeforeIt) {
  sim::VirtualDisk disk;
  const auto backup =
      back_up_log(disk, {entry(1, ""), entry(1, ""), entry(1, "fatal"), entry(1, "")}, Index(3));
  EXPECT_EQ(backup.value().file.meta.last.index, Index(2));
}

TEST(BackupOfAFolder, UntilAnEntryFarAfterTheLog_IsRefused) {
  sim::VirtualDisk disk;
  const auto backup = back_up_log(disk, {entry(1, ""), entry(1, "")}, Index(4));
  ASSERT_FALSE(backup);
  EXPECT_THAT(backup.error().message, testing::HasSubstr("ends with entry 2"));
  EXPECT_FALSE(disk.exists("/backup"));
  EXPECT_TRUE(back_up_folder(disk, "/backup", Index(3)));
}

TEST(BackupOfAFolder, UntilAnEntryInTheSnapshot_IsRefused) {
  sim::VirtualDisk disk;
  const SnapshotHeader header = back_up_log(disk, {entry(1, ""), entry(1, "")}).value().file;
  auto store = SnapshotStore::open(disk, kDir);
  ASSERT_TRUE(store && store->begin(header.meta, header.number));
  ASSERT_TRUE(read_snapshot(disk, "/backup",
                            [&](std::string_view chunk) { return store->add(chunk).has_value(); }));
  ASSERT_TRUE(store->finish());
  const auto backup = back_up_folder(disk, "/earlier", Index(2));
  ASSERT_FALSE(backup);
  EXPECT_THAT(backup.error().message, testing::HasSubstr("--until for this folder is 3"));
  EXPECT_TRUE(back_up_folder(disk, "/earlier", Index(3)));
}

}  // namespace
}  // namespace holdfast::storage
