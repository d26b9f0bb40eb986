#include <gtest/gtest.h>

#include "sim/disk.hpp"
#include "tools/backup/archive_writer.hpp"

namespace holdfast::tools {
namespace {

constexpr std::uint64_t kArchivedCluster = 7;
constexpr std::uint64_t kLastArchived = 16;

// Returns the payload of the log entry `index`, whose timestamp is `index` seconds.
std::string archived_payload(Index index) {
  std::string payload;
  Writer out(payload);
  kv::put_entry_header({.cluster_ms = 1000 * index.value()}, out);
  return payload;
}

// Extends the archive /a up to kLastArchived, with a base backup after every third entry, a gap
// from entry 8 to 10, and a retention of four seconds. `durable` tracks the last durable entry.
void continue_archive(storage::Disk& disk, Index& durable) {
  ArchiveWriter writer(store_in_folder(disk, "/a"), "/a", std::chrono::seconds(4));
  if (!writer.head().log) writer.skip_to(Index(2), kArchivedCluster);
  while (writer.head().last < Index(kLastArchived)) {
    if (writer.head().last == Index(7)) writer.skip_to(Index(11), kArchivedCluster);
    const Index next = writer.head().last.next();
    std::string entries;
    Writer out(entries);
    replica::put_entry_view({Term(1), raft::EntryKind::kCommand, archived_payload(next)}, out);
    writer.append(entries, 0);
    durable = next;
    if (next.value() % 3 == 0 || !writer.has_base()) {
      BackupSummary backup;
      backup.file.meta.last.index = next;
      backup.state.cluster_time_ms = 1000 * next.value();
      storage::SnapshotDraft draft = writer.draft_base();
      const storage::SnapshotEncoder encoder({.meta = {{next, Term(1)}, {}}});
      or_throw(draft.append(encoder.header() + encoder.footer()));
      writer.add_base(draft, backup);
    }
    writer.prune(UINT64_MAX);
  }
}

// Returns the number of entries that can be read, and counts the damaged places.
std::uint64_t read_sound_entries(storage::Disk& disk, int& damaged) {
  const Archive archive(disk, "/a");
  std::uint64_t count = 0;
  const auto check = [&](const ArchivedEntry& found) {
    EXPECT_EQ(found.entry.payload, archived_payload(found.index));
    EXPECT_EQ(found.time_ms, 1000 * found.index.value());
    return ++count > 0;
  };
  archive.read(Index(1), check, [&](const Failure&) { ++damaged; });
  return count;
}

TEST(Archive, OldFilesAreRemoved_TheOldestPromisedMomentStays) {
  sim::VirtualDisk disk;
  Index durable;
  continue_archive(disk, durable);
  const auto spans = Archive(disk, "/a").spans();
  ASSERT_EQ(spans.size(), 1U);
  EXPECT_EQ(spans[0].base.index, Index(11)) << "the state before second 12 needs this one";
  EXPECT_TRUE(spans[0].contains({.index = {}, .unix_ms = 12'000}));
  int damaged = 0;
  EXPECT_EQ(read_sound_entries(disk, damaged), 5U);
  EXPECT_EQ(damaged, 0);
}

TEST(Archive, PowerFailsAtAnyOperation_IsSoundAndCanBeContinued) {
  Prng prng(1);
  for (std::uint64_t operation = 1;; ++operation) {
    SCOPED_TRACE(operation);
    sim::VirtualDisk disk;
    disk.power_off_at(operation);
    Index durable;
    try {
      continue_archive(disk, durable);
      EXPECT_GT(operation, 100U);
      return;
    } catch (const Failure& error) {
      EXPECT_NE(error.kind, Failure::Kind::kDamaged) << error.what();
    }
    disk.power_on(sim::VirtualDisk::Unsynced::kRandom, prng);
    int damaged = 0;
    if (durable) {
      EXPECT_GE(Archive(disk, "/a").head().last, durable);
      read_sound_entries(disk, damaged);
    }
    continue_archive(disk, durable);
    EXPECT_GE(read_sound_entries(disk, damaged), 4U);
    ASSERT_EQ(damaged, 0);
  }
}

TEST(Archive, AnyByteOfTheLogOrTheHeadChanges_IsNoticed) {
  sim::VirtualDisk disk;
  Index durable;
  continue_archive(disk, durable);
  for (const std::string& path : disk.paths()) {
    if (path.contains("/base-")) continue;
    for (std::uint64_t byte = 0; byte < disk.contents(path).size(); ++byte) {
      disk.flip_bit(path, 8 * byte);
      int damaged = 0;
      read_sound_entries(disk, damaged);
      EXPECT_GT(damaged, 0) << path << " " << byte;
      disk.flip_bit(path, 8 * byte);
    }
  }
}

void append_archived_entry(ArchiveWriter& writer) {
  std::string entries;
  Writer out(entries);
  const std::string payload = archived_payload(writer.head().last.next());
  replica::put_entry_view({Term(1), raft::EntryKind::kCommand, payload}, out);
  writer.append(entries, 0);
}

// Adds `count` log files with one entry each to the archive /a, and returns their paths.
std::vector<std::string> add_log_files(ArchiveWriter& writer, int count) {
  std::vector<std::string> paths;
  for (; count > 0; --count) {
    append_archived_entry(writer);
    paths.push_back(log_file_path("/a", writer.head().log));
    writer.end_log_file();
  }
  return paths;
}

class WrittenArchive : public testing::Test {
 protected:
  WrittenArchive() {
    Index durable;
    continue_archive(disk, durable);
    open();
  }
  void open() {
    writer.reset();
    writer.emplace(store_in_folder(disk, "/a"), "/a", std::nullopt);
  }

  sim::VirtualDisk disk;
  std::optional<ArchiveWriter> writer;
};

TEST_F(WrittenArchive, NeededFileIsRemovedOrCutOff_IsNoticedWhileRunningAndAtTheStart) {
  std::vector<std::string> needed = add_log_files(*writer, 3);
  needed.push_back(Archive(disk, "/a").bases().back().path);
  for (const std::string& path : needed) {
    const std::string whole = disk.contents(path);
    for (std::size_t size = 0; size <= whole.size(); ++size) {
      SCOPED_TRACE(path + " " + std::to_string(size));
      ASSERT_TRUE(writer->has_base());
      ASSERT_EQ(writer->read_back(), std::nullopt);
      const bool is_removed = size == whole.size();
      disk.set_contents(path, whole.substr(0, size));
      if (is_removed) disk.erase(path);
      EXPECT_EQ(writer->read_back(), path);
      EXPECT_FALSE(writer->has_base());
      open();
      EXPECT_EQ(writer->has_base(), is_removed && path == needed.back()) << "an older base serves";
      disk.set_contents(path, whole);
      open();
    }
  }
}

TEST_F(WrittenArchive, ThousandsOfLogFiles_AreReadBackInSlices) {
  const std::vector<std::string> paths = add_log_files(*writer, 2500);
  disk.erase(paths.back());
  const std::uint64_t before = disk.count("open");
  EXPECT_EQ(writer->read_back(), std::nullopt);
  EXPECT_LT(disk.count("open") - before, 1010U);
  EXPECT_EQ(writer->read_back(), std::nullopt);
  EXPECT_TRUE(writer->has_unread_logs());
  EXPECT_EQ(writer->read_back(), paths.back());
}

TEST_F(WrittenArchive, FolderIsSwitchedToACopy_TheCopyIsNotChanged) {
  for (const std::string& path : disk.paths()) disk.set_contents(path, disk.contents(path));
  const std::uint64_t before = disk.changes();
  EXPECT_THROW(append_archived_entry(*writer), ArchiveLost);
  EXPECT_THROW(writer->append({}, 100'000), ArchiveLost);
  EXPECT_THROW(writer->prune(UINT64_MAX, 100'000), ArchiveLost);
  EXPECT_EQ(disk.changes(), before);
}

TEST_F(WrittenArchive, HeadIsRemoved_ItIsWrittenAgain) {
  disk.erase("/a/archive");
  EXPECT_EQ(writer->read_back(), std::nullopt);
  EXPECT_EQ(Archive(disk, "/a").last_known(), Index(kLastArchived));
}

TEST_F(WrittenArchive, NewestBaseIsCutOff_PruningKeepsTheOneBefore) {
  const std::vector<BaseFile> bases = Archive(disk, "/a").bases();
  disk.set_contents(bases.back().path, "HOLDSNAP");
  writer->prune(UINT64_MAX, 100'000);
  EXPECT_EQ(Archive(disk, "/a").bases().front().path, bases.at(bases.size() - 2).path);
}

// Release 0.3.0 took an archive's end time from the nodes' wall clocks, so it may be far in the
// future.
TEST(Archive, EndsThatAWrongClockHasGiven_AreNotBelievedAndAreMended) {
  constexpr std::uint64_t kWrongMs = 1'000'000'000;
  sim::VirtualDisk disk;
  Index durable;
  continue_archive(disk, durable);
  ArchiveWriter writer(store_in_folder(disk, "/a"), "/a", std::nullopt);
  writer.append({}, kWrongMs);
  EXPECT_EQ(Archive(disk, "/a", 20'000).spans().back().until_ms, 1000 * kLastArchived);

  writer.skip_to(Index(30), kArchivedCluster);
  std::string entries;
  Writer out(entries);
  replica::put_entry_view({Term(1), raft::EntryKind::kCommand, archived_payload(Index(30))}, out);
  writer.append(entries, 0);
  EXPECT_EQ(writer.head().complete_ms, 30'000U);
  EXPECT_EQ(Archive(disk, "/a").spans().back().until_ms, 1000 * kLastArchived) << "before the gap";

  writer.append({}, kWrongMs);
  writer.append({}, 31'000);
  EXPECT_EQ(Archive(disk, "/a").head().complete_ms, 31'000U);
}

}  // namespace
}  // namespace holdfast::tools
