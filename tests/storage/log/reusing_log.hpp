#pragma once

#include <gtest/gtest.h>

#include "storage/log_fixture.hpp"

namespace holdfast::storage {

// A log that is about to reuse a file: its last segment is full, and it has kept the files of four
// dropped segments. Each segment after the first holds three entries.
class ReusingLog {
 public:
  static constexpr std::uint64_t kFileBytes = 16 << 10;
  static constexpr std::uint64_t kNextSegment = 7;

  ReusingLog() {
    make_folder(disk);
    EXPECT_TRUE(open());
    EXPECT_TRUE(put(vote(1, 3)) && write(15));
    compact();
    EXPECT_EQ(spares(), 4);
  }

  static raft::Entry entry_at(std::uint64_t index) {
    return entry(1, std::string(5000, static_cast<char>('A' + index % 50)));
  }
  bool open() {
    opened.reset();
    auto result = Wal::open(
        disk, kDir, {.identity = kIdentity, .segment_bytes = kFileBytes, .reuses_segments = true});
    if (result) opened.emplace(std::move(*result));
    return opened.has_value();
  }
  Wal& wal() { return opened.value().wal; }
  bool put(const raft::Persist& batch) { return wal().append(batch) && wal().sync(); }
  bool write(int count) {
    for (; count > 0; --count, ++last) {
      if (!put(entries(last + 1, {entry_at(last + 1)}))) return false;
    }
    return true;
  }
  void compact() {
    EXPECT_TRUE(put(drop_before(last)));
    rest(0);
  }
  void rest(int checks) {
    while (checks-- > 0 || wal().needs_sync()) ASSERT_TRUE(wal().sync());
  }
  std::ptrdiff_t spares() const {
    return std::ranges::count_if(
        disk.paths(), [](const std::string& path) { return path.ends_with(kSpareSuffix); });
  }

  sim::VirtualDisk disk;
  std::optional<Wal::Opened> opened;
  std::uint64_t last = 0;  // the last acknowledged entry
};

// Cuts the power at each operation of the disk, while the log reuses and drops its files.
inline testing::AssertionResult reuse_survives_power_cuts() {
  constexpr std::uint64_t kStepsMax = 60;
  for (std::uint64_t seed = 0; seed < 5 * kStepsMax; ++seed) {
    const auto failure = [&] { return testing::AssertionFailure() << "seed " << seed << ": "; };
    ReusingLog log;
    log.disk.power_off_at(1 + seed % kStepsMax);
    while (log.write(2) && log.put(drop_before(log.last))) log.wal().mark();
    Prng prng(seed);
    log.disk.power_on(sim::VirtualDisk::Unsynced::kRandom, prng);
    if (!log.open()) return failure() << "the log is refused";
    const raft::Restored& found = log.opened.value().restored;
    std::uint64_t index = found.base.index.value();
    for (const raft::Entry& one : found.entries) {
      if (one != ReusingLog::entry_at(++index)) return failure() << "wrong entry " << index;
    }
    if (index < log.last || index > log.last + 1) return failure() << "the log ends at " << index;
  }
  return testing::AssertionSuccess();
}

}  // namespace holdfast::storage
