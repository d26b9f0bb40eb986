#include "server/monitoring/history.hpp"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace holdfast::server {
namespace {

// The status page's event history at node 1, in a healthy cluster of two nodes. Tests change
// `sample_`, and then call after().
class PageHistory : public ::testing::Test {
 protected:
  using Texts = std::vector<std::string>;

  PageHistory() {
    const health::Facts facts{.uptime_seconds = 100,
                              .raft = {.term = 1, .has_majority = true, .is_caught_up = true}};
    sample_.view.observer = sample_.status.leader = NodeId(1);
    for (const NodeId id : {NodeId(1), NodeId(2)}) {
      members().push_back({.id = id, .is_connected = true, .is_up = true, .facts = facts});
    }
  }

  std::vector<health::Member>& members() { return sample_.view.members; }
  health::Facts& facts(std::size_t node) { return *members()[node - 1].facts; }

  // Advances the time by `pause`, adds `sample_` to the history, and returns the new events.
  Texts after(Duration pause = std::chrono::seconds(1)) {
    history_.add(now_ += pause, 0, sample_);
    Texts texts;
    for (const History::Event& event : history_.events()) {
      if (event.at == now_) texts.push_back(event.text);
    }
    return texts;
  }

  History history_;
  node::Sample sample_;
  Instant now_;
};

TEST_F(PageHistory, SamplesOfTwoHours_KeepsOnePointASecondOfTheLastHour) {
  facts(1).load = {.reads_per_second = 5, .write_p99_us = 70};
  facts(2).load = {.reads_per_second = 6, .write_p99_us = 30};
  for (int i = 0; i < 4 * 3600 + 1; ++i) after(std::chrono::milliseconds(500));
  EXPECT_EQ(history_.points().size(), 3601U);
  EXPECT_EQ(history_.points().front().at, now_ - std::chrono::hours(1));
  EXPECT_EQ(history_.points().back().reads_per_second, 11U);
  EXPECT_EQ(history_.points().back().write_p99_us, 70U);
  members()[1].is_up = false;
  after();
  EXPECT_EQ(history_.points().back().reads_per_second, 5U);
}

TEST_F(PageHistory, MajorityLostAndRegained_NotesEachChangeOnce) {
  after();
  members()[1].is_up = facts(1).raft.has_majority = false;
  sample_.status.leader = NodeId();
  facts(1).raft.term = 2;
  EXPECT_EQ(after(), (Texts{"Node 2 is frozen.",
                            "This node lost the majority, and refuses reads and writes."}));
  EXPECT_EQ(after(), Texts());
  members()[1].is_up = facts(1).raft.has_majority = true;
  facts(2).uptime_seconds = 0;
  sample_.status.leader = NodeId(2);
  EXPECT_EQ(after(), (Texts{"Node 2 is up, after a restart.", "Node 2 is the leader of term 2.",
                            "This node has a majority again, after 2 s."}));
  EXPECT_EQ(after(std::chrono::seconds(9)), Texts{"This node stood still for 9 s."});
}

TEST_F(PageHistory, WritesAreRefusedHereAndInAnotherShard_NotesBeginningsAndEnds) {
  after();
  facts(2).memory.shortage.is_full = true;
  sample_.view.other_shards = {{.shard = 2, .serves = true, .refusal = "node 1 refuses writes"}};
  EXPECT_EQ(after(), (Texts{"Node 2 refuses writes with OOM, because the room in memory is full.",
                            "In shard 2, node 1 refuses writes."}));
  sample_.view.other_shards = {{.shard = 2, .serves = false}};
  EXPECT_EQ(after(), Texts());
  facts(2).memory.shortage.is_full = false;
  EXPECT_EQ(after(), Texts{"No running node refuses requests any more."});
}

TEST_F(PageHistory, MembersChange_AreNotedOnlyOnceTheNodeHasCaughtUp) {
  facts(1).raft.is_caught_up = false;
  after();
  members().push_back({.id = NodeId(3)});
  facts(1).raft.is_caught_up = true;
  EXPECT_EQ(after(), Texts());
  members().back() = {.id = NodeId(4), .votes = false, .voted = false};
  EXPECT_EQ(after(), (Texts{"Node 4 was added as a learner.", "Node 3 was removed."}));
  members().back().votes = true;
  facts(2).disk.is_full = true;
  EXPECT_EQ(after(), (Texts{"Node 2 has a full disk.", "Node 4 became a voter.",
                            "Node 2 refuses writes with MISCONF, because the disk is full."}));
}

TEST_F(PageHistory, ShardComesGetsSlotsFailsAndGoes_NotesEachStepOnce) {
  after();
  health::Facts& own = facts(1);
  own.shard = 1;
  own.shards = {{.shard = 1, .slots = 16384, .is_up = true}, {.shard = 2, .is_up = true}};
  own.moves.slots = 10;
  EXPECT_EQ(after(), (Texts{"Shard 2 was added.", "Slots have begun to move; 10 are to go."}));
  own.moves.slots = 5;
  EXPECT_EQ(after(), Texts());
  own.shards[1].is_up = false;
  own.shards[0].move_trouble = "no room";
  EXPECT_EQ(after(),
            (Texts{"The slots that leave shard 1 are stuck: no room.", "Shard 2 is down."}));
  own.shards = {{.shard = 1, .slots = 16374, .is_up = true},
                {.shard = 2, .slots = 10, .is_up = true}};
  own.moves.slots = 0;
  EXPECT_EQ(after(),
            (Texts{"Shard 2 is up.", "Slots have moved: shard 1 has 16374, shard 2 has 10."}));
  own.shards = {{.shard = 1, .slots = 16384, .is_up = true}};
  EXPECT_EQ(after(), (Texts{"Shard 2 was removed.", "Slots have moved: shard 1 has 16384."}));
}

TEST_F(PageHistory, RestoreRuns_NotesItsBeginAndEnd) {
  after();
  facts(1).obstacles.import_source = "backup://1";
  EXPECT_EQ(after(), Texts{"A restore has begun, so clients get LOADING."});
  facts(1).obstacles.import_source = "";
  EXPECT_EQ(after(), Texts{"The restore was aborted."});
  sample_.is_restored = true;  // a second restore began and ended between two samples
  EXPECT_EQ(after(), Texts{"A backup was restored."});
  EXPECT_EQ(after(), Texts());
}

TEST_F(PageHistory, ManySnapshots_DoNotPushOutAnElection) {
  after();
  for (int i = 0; i < 100; ++i) {
    sample_.status.snapshot_index = Index(++sample_.events.snapshots);
    after();
  }
  ASSERT_EQ(history_.events().size(), 22U);
  EXPECT_EQ(history_.events()[1].text, "Node 1 is the leader of term 1.");
  EXPECT_EQ(history_.events().back().text, "This node has a new snapshot, up to entry 100.");
}

}  // namespace
}  // namespace holdfast::server
