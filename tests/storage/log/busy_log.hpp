#pragma once

#include <gtest/gtest.h>

#include "storage/log_fixture.hpp"

namespace holdfast::storage {

// A write-ahead log under a steady load of small group commits, of which about 30 fill a segment.
class BusyLog {
 public:
  static constexpr std::uint64_t kFileBytes = 16 << 10;

  explicit BusyLog(Disk& disk, Identity identity = kIdentity, bool reuses = true)
      : disk_(disk),
        options_{.identity = identity, .segment_bytes = kFileBytes, .reuses_segments = reuses} {
    EXPECT_TRUE(DataFolder::open(disk, kDir, identity));
    EXPECT_TRUE(open() && wal().append(vote(1, 3)) && wal().sync());
  }

  static raft::Entry entry_at(std::uint64_t index) {
    return entry(1, std::string(450, static_cast<char>('A' + index % 50)));
  }
  bool open() {
    opened.reset();
    auto result = Wal::open(disk_, kDir, options_);
    if (result) opened.emplace(std::move(*result));
    return opened.has_value();
  }
  Wal& wal() { return opened.value().wal; }
  // Appends and syncs the next entry. Every hundredth call also compacts the log.
  bool commit() {
    raft::Persist batch = entries(last + 1, {entry_at(last + 1)});
    if (last % 100 == 0) batch.first_needed = Index(last);
    if (!wal().append(batch) || !wal().sync()) return false;
    ++last;
    return true;
  }
  void commit_until(std::uint64_t index) {
    while (last < index) ASSERT_TRUE(commit());
  }
  // Reopens the log, and checks that it has all acknowledged entries and no wrong one.
  testing::AssertionResult recovers() {
    if (!open()) return testing::AssertionFailure() << "the log is refused";
    std::uint64_t index = opened->restored.base.index.value();
    for (const raft::Entry& one : opened->restored.entries) {
      if (one != entry_at(++index)) return testing::AssertionFailure() << "wrong entry " << index;
    }
    if (index < last || index > last + 1)
      return testing::AssertionFailure() << "the log ends at " << index << ", not at " << last;
    last = index;
    return testing::AssertionSuccess();
  }

  std::optional<Wal::Opened> opened;
  std::uint64_t last = 0;  // the last acknowledged entry

 private:
  Disk& disk_;
  WalOptions options_;
};

}  // namespace holdfast::storage
