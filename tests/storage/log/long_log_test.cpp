// Logs and segments that are not read into memory as a whole.
#include "base/prng.hpp"
#include "raft/log.hpp"
#include "storage/log/segment_reader.hpp"
#include "storage/log_fixture.hpp"

namespace holdfast::storage {
namespace {

// Opens the log with little memory, and compares it with the whole log.
void expect_same_log(Disk& disk, std::size_t memory_bytes) {
  const raft::Restored all = open_wal(disk).value().restored;
  const raft::Restored end =
      Wal::open(disk, kDir, {.identity = kIdentity, .memory_bytes = memory_bytes}).value().restored;
  const raft::Log whole(all.base, all.entries);
  const raft::Log log(end.base, end.on_disk, end.entries);
  EXPECT_LE(log.memory_bytes(), memory_bytes);
  ASSERT_EQ(log.base(), whole.base());
  ASSERT_EQ(log.last(), whole.last());
  EXPECT_TRUE(std::ranges::equal(end.entries, whole.from(log.first_in_memory())));
  std::map<Index, raft::Entry> memberships;
  for (Index i = log.first_index(); i < log.first_in_memory(); ++i) {
    EXPECT_EQ(log.term_at(i), whole.term_at(i));
    if (whole.at(i).kind == raft::EntryKind::kMembership) memberships[i] = whole.at(i);
  }
  EXPECT_EQ(end.memberships_on_disk, memberships);
}

TEST(LongLog, OverwrittenAndReset_IsTheSameWithLittleMemory) {
  sim::VirtualDisk disk;
  make_folder(disk);
  Prng prng(1);
  std::uint64_t base = 0, last = 0;
  for (std::uint64_t term = 1; term <= 100; ++term) {
    raft::Persist batch = vote(term, 1);
    if (term % 30 == 0) {
      base = last += 5;
      batch.reset = {Index(base), Term(term)};
    }
    if (term % 4 == 0) last = prng.between(base, last);
    batch.first = Index(last + 1);
    for (auto count = prng.between(1, 8); count > 0; --count, ++last) {
      batch.entries.push_back(entry(term, std::to_string(last)));
      if (prng.between(0, 4) == 0) batch.entries.back().kind = raft::EntryKind::kMembership;
    }
    {
      Wal wal = open_wal(disk).value().wal;
      ASSERT_TRUE(wal.append(batch) && wal.close());
    }
    for (const std::size_t memory_bytes : {0u, 100u, 500u}) expect_same_log(disk, memory_bytes);
  }
}

// The only proof that the damaged record was durable is the mark after it. That mark is just
// before, across or after the end of a chunk.
TEST(LongLog, DamagedRecordOfAboutOneChunk_IsNotTakenForATornOne) {
  constexpr std::size_t kChunk = SegmentReader::kChunkBytes;
  const SegmentHeader header{.identity = kIdentity, .file_bytes = 2 * kChunk};
  const std::uint64_t seed = segment_seed(kIdentity, header.sequence);
  for (std::size_t size = kChunk - 104; size <= kChunk - 8; size += 24) {
    std::string bytes = encode(header);
    RecordWriter(bytes, seed, kHeaderBytes, kHeaderBytes)
        .entries(Index(1), std::vector{entry(1, std::string(size, 'x'))});
    const std::uint64_t end = bytes.size();
    RecordWriter(bytes, seed, end, end).mark();
    bytes.resize(header.file_bytes);
    sim::VirtualDisk disk;
    ASSERT_TRUE(create_durably(disk, "/whole", bytes));
    bytes[kHeaderBytes] ^= 1;
    ASSERT_TRUE(create_durably(disk, "/damaged", bytes));

    SegmentReader whole(disk.open("/whole", OpenMode::kRead).value(), header);
    EXPECT_EQ(whole.record_at(kHeaderBytes).value().value().end, end);
    EXPECT_TRUE(whole.record_at(end).value());
    SegmentReader damaged(disk.open("/damaged", OpenMode::kRead).value(), header);
    EXPECT_FALSE(damaged.record_at(kHeaderBytes).value());
    EXPECT_EQ(damaged.tail_from(kHeaderBytes).value().proven, end);
  }
}

}  // namespace
}  // namespace holdfast::storage
