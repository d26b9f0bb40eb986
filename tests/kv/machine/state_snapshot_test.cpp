#include <gtest/gtest.h>

#include <algorithm>

#include "base/prng.hpp"
#include "kv/machine.hpp"
#include "kv/snapshots.hpp"

namespace holdfast::kv {
namespace {

std::size_t longest_of(const Chunks& chunks) {
  std::size_t longest = 0;
  for (const std::string& chunk : chunks) longest = std::max(longest, chunk.size());
  return longest;
}

void set_many(Machine& machine, const std::string& prefix, int count) {
  std::vector<Words> sets;
  for (int i = 0; i < count; ++i) sets.push_back({"SET", prefix + std::to_string(i), "value"});
  machine.run_all(sets);
}

class RandomSnapshots : public testing::TestWithParam<std::uint64_t> {};

TEST_P(RandomSnapshots, WhileTheStateChanges_IsTheStateAtItsBeginning) {
  for (std::uint64_t i = 0; i < 5; ++i) {
    const std::uint64_t seed = GetParam() * 5 + i;
    EXPECT_EQ(check_random_snapshots(seed), "") << "seed " << seed;
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, RandomSnapshots, testing::Range<std::uint64_t>(0, 8));

TEST(StateSnapshot, OfAnEmptyState_IsOneChunk) {
  StateMachine empty;
  const Chunks chunks = snapshot_of(empty);
  EXPECT_EQ(chunks.size(), 1u);
  EXPECT_FALSE(empty.is_taking_snapshot());
  auto built = state_from(chunks);
  ASSERT_TRUE(built);
  EXPECT_EQ(built->digest(), empty.digest());
}

TEST(StateSnapshot, OfKeysSessionsAndSources_RepliesAsTheOriginal) {
  Machine machine;
  const std::string session = std::to_string(machine.open_session());
  const Words append = {"ONCE", session, "1", "APPEND", "k", "x"};
  machine.run(append);
  auto built = state_from(snapshot_of(machine.state()));
  ASSERT_TRUE(built);
  EXPECT_EQ(built->applied_index(), machine.state().applied_index());
  EXPECT_EQ(built->cluster_time_ms(), machine.state().cluster_time_ms());
  EXPECT_EQ(built->session_reply_bytes(), machine.state().session_reply_bytes());
  machine.state() = std::move(*built);
  EXPECT_EQ(machine.run(append), Reply::integer(1));  // sequence numbers continue too
  EXPECT_EQ(machine.run({"SESSION", "OPEN"}), Reply::integer(5 * 1024));
  EXPECT_EQ(machine.read({"GET", "k"}), b("x"));
}

TEST(StateSnapshot, NotBegun_HasNoChunks) {
  Machine machine;
  machine.run({"SET", "k", "v"});
  EXPECT_FALSE(machine.state().is_taking_snapshot());
  EXPECT_EQ(machine.state().next_state_chunk(100), "");
}

TEST(StateSnapshot, Abandoned_FreesItsMemory) {
  Machine machine;
  machine.run({"SET", "k", "v"});
  machine.state().begin_snapshot();
  machine.run({"SET", "k", "w"});
  machine.run({"FLUSHALL"});
  EXPECT_GT(machine.state().snapshot_bytes_waiting(), 0u);
  machine.state().abandon_snapshot();
  EXPECT_FALSE(machine.state().is_taking_snapshot());
  EXPECT_EQ(machine.state().snapshot_bytes_waiting(), 0u);
  EXPECT_EQ(machine.state().next_state_chunk(100), "");
}

TEST(StateSnapshot, BegunAgain_HasTheStateAtTheNewBeginning) {
  Machine machine;
  set_many(machine, "k", 100);
  machine.state().begin_snapshot();
  static_cast<void>(machine.state().next_state_chunk(1));
  static_cast<void>(machine.state().next_state_chunk(500));
  set_many(machine, "l", 100);
  machine.run({"DEL", "k1", "k2", "k3"});
  const auto digest = machine.state().digest();
  auto built = state_from(snapshot_of(machine.state()));
  ASSERT_TRUE(built);
  EXPECT_EQ(built->digest(), digest);
}

TEST(StateSnapshot, InTheLargestOrSmallestChunks_IsTheSame) {
  Machine machine;
  machine.open_session();
  machine.open_session();
  set_many(machine, "k", 100);
  const Chunks large = snapshot_of(machine.state(), SIZE_MAX);
  const Chunks small = snapshot_of(machine.state(), 0);
  EXPECT_EQ(large.size(), 3u);
  EXPECT_GE(small.size(), 103u);
  EXPECT_EQ(digest_of(large), machine.state().digest());
  EXPECT_EQ(digest_of(small), machine.state().digest());
}

TEST(StateSnapshot, OfAMovedStateMachine_Continues) {
  Machine machine;
  set_many(machine, "k", 100);
  const auto digest = machine.state().digest();
  machine.state().begin_snapshot();
  Chunks chunks = {machine.state().next_state_chunk(100), machine.state().next_state_chunk(100)};
  StateMachine moved = std::move(machine.state());
  std::ranges::move(remaining_chunks(moved, 100), std::back_inserter(chunks));
  EXPECT_EQ(digest_of(chunks), digest);
}

// Checks what limits the pauses of a node: a chunk exceeds the requested size by one pair at most,
// and a change copies only its own pair.
TEST(StateSnapshot, OfOneLargeSlot_IsSplitAndAChangeCopiesOnePair) {
  Machine machine;
  set_many(machine, "{t}", 20'000);
  const auto digest = machine.state().digest();
  machine.state().begin_snapshot();
  Chunks chunks;
  for (int i = 0; i < 20; ++i) chunks.push_back(machine.state().next_state_chunk(1000));
  machine.run({"SET", "{t}new", "value"});
  int copied = 0;  // number of changes that copied a pair
  for (int i = 0; i < 100; ++i) {
    machine.run({"SET", "{t}" + std::to_string(i), "longer value"});
    const auto waiting = machine.state().snapshot_bytes_waiting();
    EXPECT_LE(waiting, 12u);
    copied += waiting > 0 ? 1 : 0;
    chunks.push_back(machine.state().next_state_chunk(1000));
  }
  EXPECT_GT(copied, 50);
  std::ranges::move(remaining_chunks(machine.state(), 1000), std::back_inserter(chunks));
  EXPECT_LE(longest_of(chunks), 1100u);
  EXPECT_GT(chunks.size(), 300u);
  EXPECT_EQ(digest_of(chunks), digest);
}

// Entries move in the table while the snapshot reads it. Those already written are not written
// again.
TEST(StateSnapshot, OfASlotThatGrowsMeanwhile_HasEachPairOnce) {
  Machine machine;
  set_many(machine, "{t}", 1000);
  const auto digest = machine.state().digest();
  machine.state().begin_snapshot();
  Chunks chunks;
  for (int i = 0; machine.state().is_taking_snapshot(); ++i) {
    chunks.push_back(machine.state().next_state_chunk(200));
    set_many(machine, "{t}new" + std::to_string(i) + "_", 10);
  }
  chunks.pop_back();
  auto built = state_from(chunks);
  ASSERT_TRUE(built);
  EXPECT_EQ(built->key_count(), 1000u);
  EXPECT_EQ(built->digest(), digest);
}

// Catches a snapshot that continues in a part that has been split.
TEST(StateSnapshot, OfALargeSlotThatIsFilledAndEmptiedMeanwhile_HasEachPairOnce) {
  constexpr int kKeys = 10'000;
  for (const int emptied : {1'000, kKeys}) {
    Machine machine;
    set_many(machine, "{t}", kKeys);
    const auto digest = machine.state().digest();
    machine.state().begin_snapshot();
    Chunks chunks;
    for (int i = 0; machine.state().is_taking_snapshot(); ++i) {
      chunks.push_back(machine.state().next_state_chunk(2'000));
      if (emptied < kKeys) set_many(machine, "{t}new" + std::to_string(i) + "_", 100);
      std::vector<Words> dels;
      for (int k = i; k < emptied; k += 50) dels.push_back({"DEL", "{t}" + std::to_string(k)});
      if (i < 50 && !dels.empty()) machine.run_all(dels);
    }
    chunks.pop_back();
    EXPECT_EQ(digest_of(chunks), digest);
  }
}

TEST(StateSnapshot, OfASlotThatIsEmptiedAndFilledMeanwhile_IsAsItWas) {
  Machine machine;
  set_many(machine, "{t}", 100);
  const auto digest = machine.state().digest();
  machine.state().begin_snapshot();
  Chunks chunks = {machine.state().next_state_chunk(1), machine.state().next_state_chunk(300)};
  Words del = {"DEL"};
  for (int i = 0; i < 100; ++i) del.push_back("{t}" + std::to_string(i));
  machine.run(del);
  set_many(machine, "{t}", 200);
  std::ranges::move(remaining_chunks(machine.state(), 300), std::back_inserter(chunks));
  EXPECT_EQ(digest_of(chunks), digest);
}

class FlushedSnapshot : public testing::TestWithParam<const char*> {};

TEST_P(FlushedSnapshot, InTheMiddle_IsCompleteAndFreesItsMemoryGradually) {
  Machine machine;
  set_many(machine, GetParam(), 2000);
  const auto digest = machine.state().digest();
  const auto bytes = machine.state().state_bytes();
  machine.state().begin_snapshot();
  Chunks chunks;
  while (size_of(chunks) < bytes / 2) chunks.push_back(machine.state().next_state_chunk(500));
  machine.run({"FLUSHALL"});
  EXPECT_EQ(machine.state().state_bytes(), 0u);
  EXPECT_EQ(machine.state().snapshot_bytes_waiting(), bytes);
  set_many(machine, "k", 100);
  machine.run({"FLUSHALL"});
  set_many(machine, "k", 50);
  for (auto last = bytes; machine.state().is_taking_snapshot();) {
    chunks.push_back(machine.state().next_state_chunk(500));
    const auto waiting = machine.state().snapshot_bytes_waiting();
    EXPECT_LE(waiting, last);
    EXPECT_GE(waiting + 1500, last);
    last = waiting;
  }
  chunks.pop_back();
  EXPECT_EQ(digest_of(chunks), digest);
  EXPECT_EQ(machine.state().key_count(), 50u);
}

INSTANTIATE_TEST_SUITE_P(ManySlotsAndOneSlot, FlushedSnapshot, testing::Values("k", "{t}"));

TEST(StateSnapshot, OfALongValueThatIsAppendedTo_HasTheOldValue) {
  Machine machine;
  const std::string text(300'000, 'x');
  machine.run({"SET", "k", text});
  const auto digest = machine.state().digest();
  machine.state().begin_snapshot();
  Chunks chunks = {machine.state().next_state_chunk(1)};
  for (int i = 0; i < 3; ++i) machine.run({"APPEND", "k", "more"});
  EXPECT_EQ(machine.state().snapshot_bytes_waiting(), 1 + text.size());
  std::ranges::move(remaining_chunks(machine.state(), 1), std::back_inserter(chunks));
  EXPECT_GT(longest_of(chunks), text.size());
  EXPECT_EQ(digest_of(chunks), digest);
}

TEST(StateSnapshot, OfFullSessions_IsSplitBetweenThemAndCopiesThoseThatChange) {
  Machine machine;
  std::vector<std::string> sessions;
  for (int i = 0; i < 100; ++i) sessions.push_back(std::to_string(machine.open_session()));
  const auto fill = [&](int from, int to) {
    std::vector<Words> requests;
    for (const std::string& session : sessions) {
      for (int n = from; n < to; ++n) {
        requests.push_back({"ONCE", session, std::to_string(n), "INCR", "k"});
      }
    }
    machine.run_all(requests);
  };
  fill(1, 51);
  const auto digest = machine.state().digest();
  machine.state().begin_snapshot();
  Chunks chunks = {machine.state().next_state_chunk(1), machine.state().next_state_chunk(10'000)};
  fill(51, 60);
  machine.run({"SESSION", "CLOSE", sessions.back()});
  EXPECT_GT(machine.state().snapshot_bytes_waiting(), 100'000u);
  std::ranges::move(remaining_chunks(machine.state(), 10'000), std::back_inserter(chunks));
  EXPECT_LE(longest_of(chunks), 12'000u);
  EXPECT_EQ(digest_of(chunks), digest);
}

TEST(StateBytes, AreAboutTheSizeOfASnapshot) {
  Machine machine;
  for (int i = 0; i < 2000; ++i) {
    machine.run({"SET", "key" + std::to_string(i), std::string(100, 'x')});
  }
  machine.run({"APPEND", "key1", std::string(5000, 'y')});
  machine.run({"DEL", "key2", "key3"});
  const auto bytes = static_cast<double>(machine.state().state_bytes());
  EXPECT_NEAR(static_cast<double>(size_of(snapshot_of(machine.state()))), bytes, bytes / 20);
  machine.run({"FLUSHALL"});
  EXPECT_EQ(machine.state().state_bytes(), 0u);
}

}  // namespace
}  // namespace holdfast::kv
