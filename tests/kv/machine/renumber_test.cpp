#include <gtest/gtest.h>

#include "kv/core/number_floor.hpp"
#include "kv/snapshots.hpp"

// Tests kv::Renumber, which keeps a restored cluster from reusing revisions, feed numbers and
// session ids.

namespace holdfast::kv {
namespace {

constexpr std::uint64_t kRestoredAtMs = 1'800'000'000'000;  // in 2027

class Renumbering : public testing::Test {
 protected:
  Renumbering() {
    machine.raise_rules();
    machine.run({"SET", "stored", "v"});
  }

  std::int64_t number_of(const Words& words) {
    return std::get<std::int64_t>(machine.run(words).value);
  }
  static Words in_database(std::uint32_t database, const Words& words) {
    const auto command = views(words);
    const LoggedWords logged({.words = command, .database = database});
    return {logged.words().begin(), logged.words().end()};
  }
  std::int64_t next_revision(std::uint32_t database = 0) {
    machine.run(in_database(database, {"SET", "k", "v"}));
    return number_of(in_database(database, {"REVISION", "k"}));
  }

  static constexpr std::int64_t kFarAbove = std::int64_t{1} << 40;
  Machine machine;
};

TEST_F(Renumbering, StoredKeysKeepTheirRevisions_AndAllDatabasesGoOnAbove) {
  const std::int64_t stored = number_of({"REVISION", "stored"});
  machine.renumber(1, kRestoredAtMs);
  EXPECT_EQ(number_of({"REVISION", "stored"}), stored);
  EXPECT_GT(next_revision(0), kFarAbove);
  EXPECT_GT(next_revision(7), kFarAbove) << "the lost cluster may have used it after the backup";
  machine.run({"SWAPDB", "8", "9"});
  EXPECT_GT(next_revision(9), kFarAbove);
}

TEST_F(Renumbering, SecondBatchOfACluster_ChangesNothing) {
  machine.renumber(1, kRestoredAtMs);
  const std::int64_t first = next_revision();
  machine.renumber(1, kRestoredAtMs + 1000);
  EXPECT_EQ(next_revision(), first + 1);
}

TEST_F(Renumbering, NextRestore_LeavesRoomForMillionsOfChangesInASecond) {
  machine.renumber(1, kRestoredAtMs);
  const std::int64_t first = next_revision();
  machine.renumber(2, kRestoredAtMs + 1000);
  EXPECT_GT(next_revision(), first + 4'000'000);
}

TEST_F(Renumbering, WrongClocks_NumbersRiseAndStayExactInADouble) {
  std::int64_t last = kFarAbove;
  for (std::uint64_t cluster = 0; const std::uint64_t ms : {0UL, UINT64_MAX, kRestoredAtMs}) {
    machine.renumber(++cluster, ms);
    const std::int64_t revision = next_revision();
    EXPECT_GT(revision, last);
    EXPECT_LT(revision, std::int64_t{1} << 53);
    last = revision;
  }
}

TEST_F(Renumbering, OldSessionGoesOn_AndNewOnesGetIdsAbove) {
  const std::string old = std::to_string(machine.open_session());
  machine.renumber(1, kRestoredAtMs);
  EXPECT_GT(machine.open_session(), kFarAbove);
  EXPECT_EQ(machine.run({"ONCE", old, "1", "INCR", "n"}), n(1));
}

TEST_F(Renumbering, EachFeedGetsOneReset_AndNewFeedsBeginAbove) {
  machine.run({"FEED", "CREATE", "one", "a"});
  machine.run({"FEED", "CREATE", "two", "b"});
  machine.renumber(1, kRestoredAtMs);
  const std::int64_t floor = number_of({"FEED", "CREATE", "three", "c"});
  EXPECT_GT(floor, kFarAbove);
  for (const auto& [stream, prefix] : {std::pair{"one", "a"}, {"two", "b"}}) {
    const Reply fields =
        Reply::array({b("key"), b(prefix), b("event"), b("reset"), b("revision"),
                      b(std::to_string(floor)), b("type"), b("none"), b("more"), b("0")});
    EXPECT_EQ(machine.read({"XRANGE", stream, "-", "+"}),
              Reply::array({Reply::array({b(std::to_string(floor + 1) + "-0"), fields})}));
  }
}

TEST_F(Renumbering, ShortFloor_AllNumbersHaveAtMostFourteenDigits) {
  machine.now_ms = kRestoredAtMs - 86'400'000;
  next_revision();
  machine.renumber(kShortNumbersIdFactor, kRestoredAtMs);
  for (const std::int64_t number : {next_revision(3), number_of({"FEED", "CREATE", "f", "a"}),
                                    number_of({"SESSION", "OPEN"})}) {
    EXPECT_GT(number, kFarAbove);
    EXPECT_LT(number, 100'000'000'000'000);
  }
}

TEST_F(Renumbering, ShortFloorAfterALongOne_StaysAbove) {
  machine.renumber(1, kRestoredAtMs);
  const std::int64_t first = next_revision();
  machine.renumber(kShortNumbersIdFactor, kRestoredAtMs + 1000);
  EXPECT_GT(next_revision(), first + 4'000'000);
}

TEST(ShortFloors, LaterRestoreOfAnyBackup_BeginsHigher) {
  constexpr std::uint64_t kMonthMs = 30 * 86'400'000ULL;
  for (std::uint64_t ms = kRestoredAtMs; ms < kRestoredAtMs + 600 * kMonthMs; ms += kMonthMs) {
    const std::uint64_t first = floor_after({5, ms - 12 * kMonthMs}, ms);
    EXPECT_GE(floor_after({900, ms - 1}, ms + 1000), first + 200'000);
    EXPECT_GE(floor_after({first + 9, ms + 1}, ms + 1000), first + 200'000);
  }
}

TEST(ShortFloors, BackupOfAFasterCluster_GetsMoreRoom) {
  const std::uint64_t ahead = floor_after({}, kRestoredAtMs) + 1'000'000;
  EXPECT_GT(floor_after({ahead, kRestoredAtMs}, kRestoredAtMs + 1000), ahead + 4'000'000);
  const std::uint64_t index = 50'000'000'000;
  EXPECT_GT(session_floor_after({0, kRestoredAtMs}, index, kRestoredAtMs + 1000),
            (index + 10'000) * 1024);
}

TEST_F(Renumbering, StateFromASnapshot_GoesOnAlike) {
  machine.renumber(1, kRestoredAtMs);
  auto copy = state_from(snapshot_of(machine.state()));
  ASSERT_TRUE(copy);
  EXPECT_EQ(copy->digest(), machine.state().digest());
  EXPECT_EQ(copy->renumbered_cluster(), 1U);
  machine.state() = std::move(*copy);
  EXPECT_GT(next_revision(3), kFarAbove);
}

}  // namespace
}  // namespace holdfast::kv
