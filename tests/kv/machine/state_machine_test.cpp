#include "kv/machine/state_machine.hpp"

#include <gtest/gtest.h>

#include <algorithm>

#include "base/prng.hpp"
#include "kv/machine.hpp"

namespace holdfast::kv {
namespace {

using Lines = std::vector<std::string>;

// Applies hand-written log entries.
class Log {
 public:
  Lines apply(std::uint64_t index, const EntryText& entry) {
    events_ = RecordedEvents();
    machine.apply(Index(index), entry.bytes(), events_);
    return events_.lines;
  }
  std::string get(const std::string& key) {
    const Reply reply = machine.read(views({"GET", key}));
    const auto* bulk = std::get_if<Reply::Bulk>(&reply.value);
    return bulk == nullptr ? "(none)" : std::string(bulk->bytes.view());
  }

  StateMachine machine;

 private:
  RecordedEvents events_;
};

std::vector<Words> appends(const std::string& letters) {
  std::vector<Words> commands;
  for (const char c : letters) commands.push_back({"APPEND", "k", std::string(1, c)});
  return commands;
}

TEST(SourceNode, NumberedCommands_AreAppliedInOrder) {
  Log log;
  EXPECT_EQ(log.apply(3, EntryText().open(2, 77)), Lines{"opened 2 nonce 77 3"});
  EXPECT_EQ(log.apply(4, EntryText().commands(2, 3, 1, appends("ab"))),
            (Lines{"applied 2 3 1", "applied 2 3 2"}));
  EXPECT_EQ(
      log.apply(5, EntryText().commands(2, 3, 3, appends("c")).commands(2, 3, 4, appends("d"))),
      (Lines{"applied 2 3 3", "applied 2 3 4"}));
  EXPECT_EQ(log.get("k"), "abcd");
}

TEST(SourceNode, DuplicateAndOverlap_ApplyOnlyWhatIsNew) {
  Log log;
  log.apply(1, EntryText().open(2, 77));
  log.apply(2, EntryText().commands(2, 1, 1, appends("abc")));
  EXPECT_EQ(log.apply(3, EntryText().commands(2, 1, 1, appends("abc"))), Lines{});
  EXPECT_EQ(log.apply(4, EntryText().commands(2, 1, 2, appends("b"))), Lines{});
  EXPECT_EQ(log.apply(5, EntryText().commands(2, 1, 2, appends("bcde"))),
            (Lines{"applied 2 1 4", "applied 2 1 5"}));
  EXPECT_EQ(log.get("k"), "abcde");
}

TEST(SourceNode, Gap_AppliesNothingAndReportsTheExpectedNumber) {
  Log log;
  log.apply(1, EntryText().open(2, 77));
  log.apply(2, EntryText().commands(2, 1, 1, appends("a")));
  EXPECT_EQ(log.apply(3, EntryText().commands(2, 1, 3, appends("cd"))), Lines{"gap 2 1 2"});
  EXPECT_EQ(log.get("k"), "a");
  EXPECT_EQ(log.apply(4, EntryText().commands(2, 1, 2, appends("bcd"))).size(), 3u);
  EXPECT_EQ(log.get("k"), "abcd");
}

TEST(SourceNode, OldForeignOrUnknownEpoch_IsIgnored) {
  Log log;
  log.apply(1, EntryText().open(2, 77));
  log.apply(2, EntryText().commands(2, 1, 1, appends("a")));
  EXPECT_EQ(log.apply(3, EntryText().open(2, 78)), Lines{"opened 2 nonce 78 3"});
  EXPECT_EQ(log.apply(4, EntryText().commands(2, 1, 2, appends("x"))), Lines{});
  EXPECT_EQ(log.apply(5, EntryText().commands(2, 9, 1, appends("x"))), Lines{});
  EXPECT_EQ(log.apply(6, EntryText().commands(3, 3, 1, appends("x"))), Lines{});
  EXPECT_EQ(log.apply(7, EntryText().commands(2, 3, 1, appends("b"))), Lines{"applied 2 3 1"});
  EXPECT_EQ(log.get("k"), "ab");
}

TEST(SourceNode, OldEpochInTheEntryThatOpensTheNext_EndsThere) {
  Log log;
  log.apply(1, EntryText().open(2, 77));
  EXPECT_EQ(
      log.apply(
          2,
          EntryText().commands(2, 1, 1, appends("a")).open(2, 78).commands(2, 1, 2, appends("x"))),
      (Lines{"applied 2 1 1", "opened 2 nonce 78 2"}));
  EXPECT_EQ(log.get("k"), "a");
}

// If both processes got epoch 5, the old one and the new one would use the same sequence numbers.
TEST(SourceNode, OpenedTwiceInOneEntry_TheFirstCounts) {
  Log log;
  EXPECT_EQ(log.apply(5, EntryText().open(2, 77).open(2, 78).open(3, 79)),
            (Lines{"opened 2 nonce 77 5", "opened 3 nonce 79 5"}));
  EXPECT_EQ(log.apply(6, EntryText().open(2, 78)), Lines{"opened 2 nonce 78 6"});
}

TEST(SourceNode, TwoNodes_DoNotDisturbEachOther) {
  Log log;
  log.apply(1, EntryText().open(1, 5).open(2, 6));
  EXPECT_EQ(
      log.apply(2, EntryText().commands(1, 1, 1, appends("a")).commands(2, 1, 1, appends("b"))),
      (Lines{"applied 1 1 1", "applied 2 1 1"}));
  EXPECT_EQ(log.get("k"), "ab");
}

TEST(StateMachine, NoOpEntry_MovesTheAppliedIndexOnly) {
  Log log;
  log.apply(1, EntryText(500).open(1, 5));
  RecordedEvents events;
  log.machine.apply(Index(2), {}, events);
  EXPECT_TRUE(events.lines.empty());
  EXPECT_EQ(log.machine.applied_index(), Index(2));
  EXPECT_EQ(log.machine.cluster_time_ms(), 500u);
}

TEST(StateMachineDeathTest, IndexThatDoesNotRiseOrMalformedPayload_Stops) {
  Log log;
  log.apply(2, EntryText());
  EXPECT_DEATH(log.apply(2, EntryText()), "CHECK failed");
  RecordedEvents events;
  EXPECT_DEATH(log.machine.apply(Index(3), "garbage", events), "malformed entry header");
  const std::string cut = std::string(EntryText().open(1, 1).bytes().substr(0, 20));
  EXPECT_DEATH(log.machine.apply(Index(3), cut, events), "malformed batch");
}

// Returns random log entries with writes, reads, sessions, and lost and repeated batches.
std::vector<std::string> random_history(std::uint64_t seed) {
  Prng prng(seed);
  std::vector<std::string> entries = {std::string(EntryText(1000).open(1, 1).open(2, 2).bytes())};
  std::uint64_t next_seq[3] = {0, 1, 1};
  const auto word = [&](std::uint64_t kinds) { return "w" + std::to_string(prng.below(kinds)); };
  for (std::uint64_t number = 0; number < 300; ++number) {
    EntryText entry(1000 + number * prng.below(20));
    for (auto batches = prng.below(3); batches > 0; --batches) {
      std::vector<Words> commands;
      for (auto count = 1 + prng.below(8); count > 0; --count) {
        const Words pool[] = {{"SET", word(200), word(9)},
                              {"APPEND", word(200), word(9)},
                              {"DEL", word(200), word(200)},
                              {"INCR", "n" + word(9)},
                              {"MGET", word(200), word(200)},
                              {"SESSION", "OPEN"},
                              {"ONCE", std::to_string(1024 * (1 + prng.below(300))),
                               std::to_string(1 + prng.below(9)), "APPEND", word(200), "x"}};
        commands.push_back(pool[prng.below(std::size(pool))]);
      }
      if (prng.below(50) == 0) commands.push_back({"FLUSHALL"});
      const auto source = 1 + prng.below(2);
      entry.commands(source, 1, next_seq[source], commands);
      // Sometimes the next batch overlaps with this one.
      if (prng.below(4) != 0) next_seq[source] += commands.size();
    }
    entries.emplace_back(entry.bytes());
  }
  return entries;
}

TEST(Determinism, SameEntries_SameDigestAndRepliesAtEveryIndex) {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    StateMachine a, b;
    RecordedEvents events_a, events_b;
    std::uint64_t index = 0;
    for (const std::string& entry : random_history(seed)) {
      ++index;
      a.apply(Index(index), entry, events_a);
      b.apply(Index(index), entry, events_b);
      // `b` computes its digest less often, so its cache covers other ranges of entries.
      if (index % 7 == 0) {
        ASSERT_EQ(a.digest(), b.digest()) << "seed " << seed;
      }
      (void)a.digest();
    }
    EXPECT_EQ(a.digest(), b.digest());
    EXPECT_EQ(events_a.lines, events_b.lines);
    EXPECT_EQ(events_a.replies, events_b.replies);
    EXPECT_GT(events_a.lines.size(), 500u);
  }
}

// Compares the cached digest with that of a machine that computes it only once, at the end.
TEST(Digest, Cached_EqualsRecomputed) {
  for (std::uint64_t seed = 10; seed < 13; ++seed) {
    const auto history = random_history(seed);
    StateMachine cached, fresh;
    RecordedEvents events;
    for (std::uint64_t i = 0; i < history.size(); ++i) {
      cached.apply(Index(i + 1), history[i], events);
      (void)cached.digest();
      fresh.apply(Index(i + 1), history[i], events);
    }
    EXPECT_EQ(cached.digest(), fresh.digest());
    EXPECT_EQ(cached.digest(), cached.digest());
  }
}

TEST(Digest, AnyChange_ChangesIt) {
  const auto digest_after = [](const std::vector<Words>& commands, std::uint64_t now_ms = 5) {
    Machine machine;
    machine.now_ms = now_ms;
    (void)machine.state().digest();
    machine.run_all({{"MSET", "a", "1", "b", "2"}, {"SESSION", "OPEN"}});
    (void)machine.state().digest();
    machine.run_all(commands);
    return machine.state().digest();
  };
  const std::string session = std::to_string(1024 * 2);
  const std::vector<std::uint64_t> digests = {
      digest_after({{"DBSIZE"}}),
      digest_after({{"DBSIZE"}}, 6),
      digest_after({{"DBSIZE"}, {"DBSIZE"}}),
      digest_after({{"SET", "a", "1"}}),  // a separate change with a new revision
      digest_after({{"SET", "a", "2"}}),
      digest_after({{"SET", "a", ""}}),
      digest_after({{"SET", "c", ""}}),
      digest_after({{"MSET", "a", "2", "b", "1"}}),
      digest_after({{"DEL", "a"}}),
      digest_after({{"DEL", "b"}}),
      digest_after({{"FLUSHALL"}}),
      digest_after({{"SESSION", "OPEN"}}),
      digest_after({{"SESSION", "CLOSE", session}}),
      digest_after({{"ONCE", session, "1", "DEL", "x"}}),
      digest_after({{"ONCE", session, "2", "DEL", "x"}}),
      digest_after({{"ONCE", session, "1", "DEL", "y"}}),
      digest_after({{"ONCE", session, "2", "ACK", "2", "DEL", "x"}}),
  };
  auto sorted = digests;
  std::ranges::sort(sorted);
  EXPECT_EQ(std::ranges::adjacent_find(sorted), sorted.end()) << testing::PrintToString(digests);
}

TEST(StateMachine, Moved_KeepsItsState) {
  Machine machine;
  machine.run({"SET", "k", "v"});
  const auto digest = machine.state().digest();
  StateMachine moved = std::move(machine.state());
  EXPECT_EQ(moved.digest(), digest);
  EXPECT_EQ(moved.read(views({"GET", "k"})), Reply::bulk("v"));
}

}  // namespace
}  // namespace holdfast::kv
