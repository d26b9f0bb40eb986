// A leader that has old entries only on disk, and must load them for a peer.
#include <gtest/gtest.h>

#include "raft/core.hpp"

namespace holdfast::raft {
namespace {

constexpr Term kTerm(1);
constexpr NodeId kFast(2);
constexpr NodeId kSlow(3);

// Node 1 of three leads. Entries 1 to 4 are committed, and only on its disk. Node 3 has only the
// first one.
class OldEntries : public testing::Test {
 protected:
  explicit OldEntries(std::size_t log_tail_bytes = 1000) {
    Config config;
    config.log_tail_bytes = log_tail_bytes;
    config.id = NodeId(1);
    config.voters = {NodeId(1), kFast, kSlow};
    config.log_memory_bytes = 0;
    core.emplace(config, Restored{}, now);
    now = core->next_deadline();
    core->tick(now);
    turn();
    receive(kFast, VoteResponse{.term = kTerm, .pre = true, .granted = true});
    turn();
    receive(kFast, VoteResponse{.term = kTerm, .granted = true});
    turn();
    acknowledge(kSlow);
    acknowledge(kFast);
    for (const char* command : {"a", "b", "c"}) EXPECT_TRUE(core->propose(Payload(command)));
    turn();
    acknowledge(kFast);
    EXPECT_EQ(core->log().first_in_memory(), Index(5));
    // The requests to node 3 are lost.
    core->link_reset(kSlow);
  }

  void receive(NodeId from, Message message) {
    core->receive(now, {from, NodeId(1), std::move(message)});
  }
  void acknowledge(NodeId from) {
    const Index last = core->log().last_index();
    receive(from, AppendResponse{.term = kTerm, .accepted = true, .match = last});
    turn();
  }
  Effects turn() {
    Effects effects = core->take_effects(now);
    for (const Persist& batch : effects.persist) core->persisted(now, batch.ticket);
    core->check_invariants();
    return effects;
  }
  // The payloads that are sent to node 3 in this turn.
  std::string sent_to_slow() {
    std::string sent;
    for (const Envelope& envelope : turn().messages) {
      const auto* request = std::get_if<AppendRequest>(&envelope.message);
      if (envelope.to != kSlow || request == nullptr) continue;
      for (const Entry& entry : request->entries) sent += entry.payload.view();
    }
    return sent;
  }
  static std::vector<Entry> commands(const std::string& payloads) {
    std::vector<Entry> entries;
    for (const char payload : payloads) {
      entries.push_back({kTerm, EntryKind::kCommand, Payload(std::string(1, payload))});
    }
    return entries;
  }

  Instant now{std::chrono::seconds(1)};
  std::optional<Core> core;
};

TEST_F(OldEntries, AreLoadedOnceAndSent) {
  const Effects effects = turn();
  ASSERT_EQ(effects.loads.size(), 1u);
  EXPECT_EQ(effects.loads[0].peer, kSlow);
  EXPECT_EQ(effects.loads[0].first, Index(2));
  EXPECT_EQ(effects.loads[0].last, Index(4));
  EXPECT_EQ(effects.loads[0].term, kTerm);
  EXPECT_TRUE(turn().loads.empty());
  core->entries_loaded(kSlow, {Index(2), kTerm}, commands("abc"));
  EXPECT_EQ(sent_to_slow(), "abc");
}

// The peer may have acknowledged entries while older ones were loaded for it.
TEST_F(OldEntries, LoadedTooLate_AreNotSent) {
  turn();
  receive(kSlow, AppendResponse{.term = kTerm, .accepted = true, .match = Index(4)});
  core->entries_loaded(kSlow, {Index(2), kTerm}, commands("abc"));
  EXPECT_EQ(sent_to_slow(), "");
}

TEST_F(OldEntries, Unreadable_ThePeerNeedsTheNextSnapshot) {
  turn();
  core->entries_loaded(kSlow, {Index(2), kTerm}, {});
  EXPECT_TRUE(core->has_unreadable_entries());
  EXPECT_TRUE(turn().loads.empty());
  EXPECT_TRUE(core->peers_behind_log().empty());
  core->compact(Index(4));
  EXPECT_FALSE(core->has_unreadable_entries());
  EXPECT_EQ(core->peers_behind_log(), std::vector{kSlow});
}

TEST_F(OldEntries, UnreadableButInTheNewestSnapshot_ThePeerGetsItAtOnce) {
  core->compact(Index(4));  // keeps these entries, because they are so few
  ASSERT_TRUE(core->peers_behind_log().empty());
  turn();
  core->entries_loaded(kSlow, {Index(2), kTerm}, {});
  EXPECT_FALSE(core->has_unreadable_entries());
  EXPECT_EQ(core->peers_behind_log(), std::vector{kSlow});
}

class OldEntriesDropped : public OldEntries {
 protected:
  OldEntriesDropped() : OldEntries(0) {}
};

// The log has dropped the entries after they were requested. Nothing is wrong with the disk.
TEST_F(OldEntriesDropped, WhileTheyAreLoaded_AreNotUnreadable) {
  turn();
  core->compact(Index(4));
  core->entries_loaded(kSlow, {Index(2), kTerm}, {});
  EXPECT_FALSE(core->has_unreadable_entries());
  EXPECT_EQ(core->peers_behind_log(), std::vector{kSlow});
}

}  // namespace
}  // namespace holdfast::raft
