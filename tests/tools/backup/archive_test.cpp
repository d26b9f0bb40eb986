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
    for (std::uint64_t byte = 0; byte < disk.contents(path).size(); ++byte) {
      disk.flip_bit(path, 8 * byte);
      int damaged = 0;
      read_sound_entries(disk, damaged);
      EXPECT_GT(damaged, 0) << path << " " << byte;
      disk.flip_bit(path, 8 * byte);
    }
  }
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
