// Tests a restarted follower whose leader lacks entries that the follower knows to be committed.
#include <gtest/gtest.h>

#include "raft/core.hpp"

namespace holdfast::raft {
namespace {

// Node 1 has four entries, with the terms 1, 2, 2 and 2.
class Contradiction : public testing::Test {
 protected:
  static Entry entry(std::uint64_t term, const std::string& text = "old") {
    return {Term(term), EntryKind::kCommand, Payload(text)};
  }
  static Core restarted(Position committed = {Index(3), Term(2)}, Index logged_commit = {}) {
    return {{.id = NodeId(1), .voters = {NodeId(1), NodeId(2), NodeId(3)}},
            {.hard_state = {Term(2), NodeId()},
             .entries = {entry(1), entry(2), entry(2), entry(2)},
             .committed = committed,
             .logged_commit = logged_commit},
            Instant()};
  }
  // Delivers an AppendRequest from the leader that puts `sent` at `index` and commits it.
  static Effects send(Core& core, std::uint64_t index, const Entry& sent) {
    const Index prev(index - 1);
    const AppendRequest request{.term = sent.term,
                                .prev_index = prev,
                                .prev_term = core.log().term_at(prev).value_or(Term()),
                                .commit = Index(index),
                                .entries = {sent}};
    core.receive(Instant(), {NodeId(2), NodeId(1), request});
    return core.take_effects(Instant());
  }
  // Describes a snapshot that ends at entry `last`. Its entries from `first` on have term 3.
  static SnapshotMeta snapshot(std::uint64_t first, std::uint64_t last) {
    return {{Index(last), Term(3)},
            {},
            {{Term(1), Index(1)}, {Term(2), Index(2)}, {Term(3), Index(first)}}};
  }
};

TEST_F(Contradiction, CommittedEntry_IsKeptEvenAgainstOneOfTheSameTerm) {
  for (const Entry& other : {entry(3), entry(2, "new")}) {
    Core core = restarted();
    send(core, 3, other);
    EXPECT_TRUE(core.is_contradicted());
    EXPECT_EQ(core.log().last(), (Position{Index(4), Term(2)}));
  }
}

TEST_F(Contradiction, EntryAfterTheCommittedOnes_IsOverwritten) {
  Core core = restarted();
  send(core, 3, entry(2));
  send(core, 4, entry(3));
  EXPECT_FALSE(core.is_contradicted());
  EXPECT_EQ(core.last_committed(), (Position{Index(4), Term(3)}));
}

// The leader first confirms entries 1 to 4, and then truncates the log to two entries. If all four
// still counted as verified, the read index 4 would move the commit index past the end of the log.
TEST_F(Contradiction, LeaderReplacesItsOwnEntries_AReadCommitsOnlyWhatIsLeft) {
  Core core = restarted({});
  const auto receive = [&](Message message) {
    core.receive(Instant(), {NodeId(2), NodeId(1), std::move(message)});
  };
  receive(AppendRequest{.term = Term(3), .prev_index = Index(4), .prev_term = Term(2)});
  send(core, 2, entry(3));
  core.read(1);
  receive(ReadIndexResponse{.term = Term(3), .read_id = 1, .granted = true, .index = Index(4)});
  EXPECT_EQ(core.commit_index(), Index(2));
}

TEST_F(Contradiction, CommittedEntryMissedTheDisk_OnlyEntriesOfItsTermCount) {
  EXPECT_EQ(restarted({Index(9), Term(2)}).last_committed().index, Index(4));
  EXPECT_EQ(restarted({Index(9), Term(3)}).last_committed().index, Index());
  EXPECT_EQ(restarted({Index(3), Term(3)}).last_committed().index, Index());
}

TEST_F(Contradiction, CommitIndexOfAStopAndOfTheLog_TheHigherOneCountsAndNothingIsApplied) {
  EXPECT_EQ(restarted({Index(3), Term(2)}, Index(2)).last_committed().index, Index(3));
  EXPECT_EQ(restarted({Index(2), Term(2)}, Index(3)).last_committed().index, Index(3));
  Core core = restarted({Index(9), Term(3)}, Index(3));
  EXPECT_TRUE(send(core, 3, entry(3)).committed.empty());
  EXPECT_TRUE(core.is_contradicted());
}

TEST_F(Contradiction, Batch_HasTheCommitIndexOnceThatWasAskedForOrLogged) {
  Core core = restarted();
  EXPECT_EQ(send(core, 5, entry(2)).persist.at(0).committed, Index());
  core.log_commits();
  EXPECT_EQ(send(core, 6, entry(2)).persist.at(0).committed, Index(6));
  Core crashed = restarted({}, Index(1));
  EXPECT_EQ(send(crashed, 5, entry(2)).persist.at(0).committed, Index(5));
}

TEST_F(Contradiction, OnlyTheCommitIndexAdvances_NothingIsWritten) {
  Core core = restarted({}, Index(1));
  EXPECT_TRUE(send(core, 4, entry(2)).persist.empty());
  EXPECT_EQ(core.commit_index(), Index(4));
}

TEST_F(Contradiction, Snapshot_IsRefusedOnlyIfItLacksACommittedEntry) {
  EXPECT_FALSE(restarted().accepts(snapshot(3, 3)));
  EXPECT_FALSE(restarted().accepts(snapshot(3, 90)));
  EXPECT_FALSE(restarted().accepts({{Index(90), Term(1)}, {}}));
  EXPECT_TRUE(restarted().accepts(snapshot(4, 90)));
  EXPECT_TRUE(restarted().accepts({{Index(90), Term(3)}, {}, {{Term(3), Index(50)}}}));
  EXPECT_TRUE(restarted({}).accepts(snapshot(3, 90)));
}

TEST_F(Contradiction, ManySnapshots_KeepTheNewestTerms) {
  Core core = restarted();
  for (std::uint64_t index = 5; index <= 2000; ++index) {
    send(core, index, entry(index));
    if (index % 100 == 0) core.compact(Index(index), 0, {}, 0);
  }
  const std::vector<TermRun> terms = core.terms_until(Index(2000));
  ASSERT_EQ(terms.size(), 1024U);
  EXPECT_EQ(terms.front(), (TermRun{Term(977), Index(977)}));
  EXPECT_FALSE(core.accepts({{Index(1000), Term(999)}, {}}));
}

}  // namespace
}  // namespace holdfast::raft
