// A node that has restarted, and has left most of its log on disk.
#include <gtest/gtest.h>

#include "raft/core.hpp"

namespace holdfast::raft {
namespace {

constexpr NodeId kRestarted(1);
constexpr NodeId kSecond(2);
constexpr NodeId kThird(3);

// Node 1 of three has four entries of term 1. Only the last one, "d", is in memory.
class Replay : public testing::Test {
 protected:
  Replay() { start(); }

  void start(std::map<Index, Entry> memberships = {}) {
    Config config;
    config.id = kRestarted;
    config.voters = {kRestarted, kSecond, kThird};
    config.log_memory_bytes = 0;
    core.emplace(config,
                 Restored{.hard_state = {Term(1), NodeId()},
                          .on_disk = {{{Index(3), Term(1)}, 300}},
                          .memberships_on_disk = std::move(memberships),
                          .entries = commands(1, "d")},
                 now);
  }
  Effects turn() {
    Effects effects = core->take_effects(now);
    for (const Persist& batch : effects.persist) core->persisted(now, batch.ticket);
    core->check_invariants();
    for (const Committed& next : effects.committed) applied += next.entry.payload.view();
    return effects;
  }
  Effects receive(NodeId from, Message message) {
    core->receive(now, {from, kRestarted, std::move(message)});
    return turn();
  }
  // Node 2 leads in `term`, and sends entries that follow entry `prev` of term 1.
  Effects append(std::uint64_t term, std::uint64_t prev, const std::string& payloads,
                 std::uint64_t commit) {
    return receive(kSecond, AppendRequest{.term = Term(term),
                                          .prev_index = Index(prev),
                                          .prev_term = Term(1),
                                          .commit = Index(commit),
                                          .entries = commands(term, payloads)});
  }
  // Node 1 is elected, and learns that node 3 has only the first entry.
  Effects lead() {
    now = core->tick_due();
    core->tick(now);
    const Term term = core->term().next();
    const Index last = core->log().last_index();
    receive(kSecond, VoteResponse{.term = term, .pre = true, .granted = true});
    receive(kSecond, VoteResponse{.term = term, .granted = true});
    return receive(
        kThird,
        AppendResponse{
            .term = term, .rejected = last, .last = Index(1), .runs = {{Term(1), Index(1)}}});
  }
  bool loaded(NodeId node, std::uint64_t first, const std::string& payloads) {
    return core->entries_loaded(node, {Index(first), Term(1)}, commands(1, payloads));
  }
  static std::vector<Entry> commands(std::uint64_t term, const std::string& payloads) {
    std::vector<Entry> entries;
    for (const char payload : payloads) {
      entries.push_back({Term(term), EntryKind::kCommand, Payload(std::string(1, payload))});
    }
    return entries;
  }

  Instant now{std::chrono::seconds(1)};
  std::optional<Core> core;
  std::string applied;
};

TEST_F(Replay, CommittedEntries_AreLoadedInPartsAndHandedOut) {
  EXPECT_TRUE(turn().loads.empty());
  ASSERT_EQ(append(2, 4, "e", 5).loads.size(), 1u);
  EXPECT_GT(core->next_deadline(), now);  // the node does not spin while it waits for the disk
  EXPECT_TRUE(turn().loads.empty());
  EXPECT_TRUE(loaded(kRestarted, 1, "ab"));
  EXPECT_EQ(turn().loads.at(0).first, Index(3));
  EXPECT_TRUE(loaded(kRestarted, 3, "c"));
  turn();
  EXPECT_EQ(applied, "abcde");
}

TEST_F(Replay, EntriesThatAreOverwritten_AreNotHandedOut) {
  EXPECT_EQ(append(2, 1, "", 1).loads.at(0).last, Index(1));
  append(2, 1, "xy", 3);
  loaded(kRestarted, 1, "a");
  turn();
  EXPECT_EQ(applied, "axy");
  EXPECT_EQ(core->log().last(), (Position{Index(3), Term(2)}));
}

TEST_F(Replay, MembershipOnDisk_IsInForceUntilItIsOverwritten) {
  const Membership two = Membership::of(std::vector{kRestarted, kSecond});
  start({{Index(2), {Term(1), EntryKind::kMembership, Payload(encode(two))}}});
  EXPECT_EQ(core->membership(), two);
  append(2, 1, "x", 0);
  EXPECT_TRUE(core->membership().contains(kThird));
}

TEST_F(Replay, UnreadableEntries_TheNodeMustStop) {
  append(2, 4, "", 4);
  EXPECT_FALSE(loaded(kRestarted, 1, ""));
}

TEST_F(Replay, UnreadableEntriesThatWereOverwritten_DoNoHarm) {
  ASSERT_EQ(lead().loads.at(0).first, Index(2));
  append(3, 1, "x", 0);
  EXPECT_TRUE(loaded(kThird, 2, ""));
  EXPECT_FALSE(core->has_unreadable_entries());
}

// Kills: a late load is recognized by its first entry alone.
TEST_F(Replay, EntriesOverwrittenWhileTheyAreLoaded_AreNotSentInALaterTerm) {
  ASSERT_EQ(lead().loads.at(0).last, Index(3));
  append(3, 2, "x", 0);
  ASSERT_EQ(lead().loads.at(0).last, Index(2));
  loaded(kThird, 2, "bc");
  const Effects effects = turn();
  EXPECT_TRUE(effects.messages.empty());
  EXPECT_EQ(effects.loads.size(), 1u);
}

TEST_F(Replay, LeaderWithAnotherEntryThanACommittedOne_IsNoticed) {
  append(2, 4, "", 2);
  append(3, 2, "x", 2);
  EXPECT_EQ(turn().messages.size(), 1u);  // the acknowledgement, once the entry is on disk
  EXPECT_FALSE(core->is_contradicted());
  EXPECT_TRUE(append(4, 1, "y", 0).messages.empty());
  EXPECT_TRUE(core->is_contradicted());
}

}  // namespace
}  // namespace holdfast::raft
