#include "node/pops/note_file.hpp"

#include <gtest/gtest.h>

#include <vector>

#include "node/pops/returns.hpp"

namespace holdfast::node {
namespace {

class NoteFileTest : public testing::Test {
 protected:
  NoteFile open(std::uint64_t boot, std::uint64_t process) { return {{memory, boot}, process}; }
  static kv::PopNote note(std::uint64_t serial) {
    return {serial, NumberSet({10 * serial, UINT64_MAX})};
  }

  std::vector<char> memory = std::vector<char>(NoteFile::kBytes);
};

TEST_F(NoteFileTest, RestartInTheSameBoot_FindsTheLastNote) {
  NoteFile first = open(1, 100);
  for (std::uint64_t serial = 1; serial <= 3; ++serial) first.keep(note(serial));
  const NoteFile second = open(1, 101);
  ASSERT_NE(second.find(100), nullptr);
  EXPECT_EQ(*second.find(100), note(3));
  EXPECT_EQ(second.find(99), nullptr);
}

TEST_F(NoteFileTest, AnotherBoot_FindsOnlyTheNoteOfAnOrderlyStop) {
  open(1, 100).keep(note(1));
  open(1, 101).keep_last(note(2));
  const NoteFile later = open(2, 102);
  EXPECT_EQ(later.find(100), nullptr);
  ASSERT_NE(later.find(101), nullptr);
  EXPECT_EQ(*later.find(101), note(2));
}

TEST_F(NoteFileTest, CrashInTheMiddleOfAWrite_LeavesTheNoteBefore) {
  NoteFile file = open(1, 100);
  file.keep(note(1));
  file.keep(note(2));
  const std::vector<char> before = memory;
  file.keep(note(3));
  const auto changed = std::ranges::mismatch(memory, before);
  *changed.in1 = *changed.in2;
  EXPECT_EQ(*open(1, 101).find(100), note(2));
}

TEST_F(NoteFileTest, ManyRestarts_OnlyProcessesThatPopDisplaceANote) {
  open(1, 100).keep(note(1));
  for (std::uint64_t process = 200; process < 220; ++process) open(1, process);
  for (std::uint64_t process = 101; process < 108; ++process) open(1, process).keep(note(2));
  EXPECT_NE(open(1, 300).find(100), nullptr);
  open(1, 108).keep(note(2));
  EXPECT_EQ(open(1, 301).find(100), nullptr);
  EXPECT_NE(open(1, 302).find(101), nullptr);
}

TEST_F(NoteFileTest, TooManyRuns_TheOmittedPopsCountAsSent) {
  kv::PopNote large{1, NumberSet({100'000, UINT64_MAX})};
  for (std::uint64_t number = 1; number < 10'000; number += 2) large.unsent.add(number);
  open(1, 100).keep(large);
  const NoteFile later = open(1, 101);
  const NumberSet& unsent = later.find(100)->unsent;
  EXPECT_EQ(unsent.runs().size(), NoteFile::kRunsMax);
  EXPECT_TRUE(unsent.contains(1) && unsent.contains(100'000));
  EXPECT_FALSE(unsent.contains(2) || unsent.contains(9999));
}

TEST(Returns, SlotsAreConfirmedShardByShard_APopIsFinishedWithTheLast) {
  Returns returns;
  returns.add(NumberSet({1, 1}));
  returns.add(NumberSet({5, 5}));
  EXPECT_TRUE(returns.confirm(2, SlotSet({0, 99})).empty());
  EXPECT_FALSE(returns.awaits(SlotSet({0, 99})));
  // This settlement was sent before the second pop was given back.
  EXPECT_EQ(returns.confirm(1, SlotSet({100, kHomeSlot})), NumberSet({1, 1}));
  EXPECT_EQ(returns.numbers(), NumberSet({5, 5}));
  EXPECT_EQ(returns.confirm(2, SlotSet({100, kHomeSlot})), NumberSet({5, 5}));
  EXPECT_TRUE(returns.empty());
}

}  // namespace
}  // namespace holdfast::node
