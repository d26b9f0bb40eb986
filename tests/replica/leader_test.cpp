#include <gtest/gtest.h>

#include "replica/replica.hpp"

namespace holdfast::replica {
namespace {

using std::chrono::milliseconds;

// Node 1 of three, elected with the vote of node 2. The test decides when its disk has written.
class Leader : public testing::Test {
 protected:
  Leader() {
    Config config;
    config.raft.id = NodeId(1);
    config.raft.voters = {NodeId(1), NodeId(2), NodeId(3)};
    node.emplace(config, raft::Restored{}, 1, now);
    now = node->next_deadline();
    node->tick(now);
    receive(2, raft::VoteResponse{.term = Term(1), .pre = true, .granted = true});
    finish_disk(node->take_output(now));
    receive(2, raft::VoteResponse{.term = Term(1), .granted = true});
  }

  void receive(std::uint64_t from, raft::Message message) {
    node->receive(now, NodeId(from), std::move(message));
  }
  void finish_disk(const Output& output) {
    for (const raft::Persist& batch : output.persist) node->persisted(now, batch.ticket);
  }
  // Raises the rules and opens the node's epoch, so that the next entries are writes. Returns the
  // last index.
  Index lead() {
    for (const Index last : {Index(2), Index(3)}) {
      finish_disk(node->take_output(now));
      finish_disk(node->take_output(now));
      receive(2, raft::AppendResponse{.term = Term(1), .accepted = true, .match = last});
    }
    node->take_output(now);
    return node->status().last_index;
  }
  void write(const std::string& value = "v") {
    const std::vector<std::string_view> set{"SET", "k", value};
    node->submit_write(now, {1, ++request}, kv::parse_logged_call(set));
  }
  void forward_from(std::uint64_t from) {
    std::string batch;
    Writer writer(batch);
    kv::put_batch(kv::OpenEpoch{.source = NodeId(from), .nonce = 7}, writer);
    node->receive(now, NodeId(from), wire::Forward{Term(1), Payload(std::move(batch))});
  }

  Instant now{std::chrono::seconds(1)};
  std::uint64_t request = 0;
  std::optional<Replica> node;
};

// Kills: each turn proposes an entry while the disk still writes the previous one.
TEST_F(Leader, FewWritesWhileTheDiskIsBusy_AreOneEntry) {
  const Index before = lead();
  write();
  const Output first = node->take_output(now);
  for (int i = 0; i < 3; ++i) {
    write();
    node->take_output(now);
  }
  now = now + milliseconds(1);
  node->take_output(now);
  EXPECT_EQ(node->status().last_index, before.next());
  finish_disk(first);
  node->take_output(now);
  EXPECT_EQ(node->status().last_index, before.plus(2));
}

// Kills two mistakes: proposing at once gives many small entries; and waiting for the majority
// gives only one entry per round trip when the other nodes are far away.
TEST_F(Leader, PreviousEntryIsOnlyOnItsOwnDisk_WritesGatherForAMillisecond) {
  const Index before = lead();
  write();
  finish_disk(node->take_output(now));
  write();
  node->take_output(now);
  EXPECT_EQ(node->status().last_index, before.next());
  EXPECT_LE(node->next_deadline(), now + milliseconds(1));
  now = now + milliseconds(1);
  node->take_output(now);
  EXPECT_EQ(node->status().last_index, before.plus(2));
}

// Kills: writes wait for this node's slow disk although the previous entry is already committed.
TEST_F(Leader, WritesGather_UntilAMajorityHasThePreviousEntry) {
  const Index before = lead();
  write();
  node->take_output(now);
  write();
  node->take_output(now);
  for (const std::uint64_t peer : {2, 3}) {
    receive(peer, raft::AppendResponse{.term = Term(1), .accepted = true, .match = before.next()});
  }
  node->take_output(now);
  EXPECT_EQ(node->status().last_index, before.plus(2));
}

// Kills: a large batch waits too, although it would gain nothing from sharing an entry.
TEST_F(Leader, LargeWriteWhileTheDiskIsBusy_IsProposedAtOnce) {
  const Index before = lead();
  write();
  node->take_output(now);
  write(std::string(100'000, 'x'));
  node->take_output(now);
  EXPECT_EQ(node->status().last_index, before.plus(2));
}

// Kills: the next entry is only sent after the previous one is applied, and disks and peers idle.
TEST_F(Leader, NextEntry_IsUrgent) {
  const Index before = lead();
  write();
  finish_disk(node->take_output(now));
  write();
  EXPECT_FALSE(node->backlog().has_entries());
  receive(2, raft::AppendResponse{.term = Term(1), .accepted = true, .match = before.next()});
  ASSERT_TRUE(node->backlog().has_entries());
  const Output urgent = node->take_urgent(now);
  EXPECT_EQ(node->status().last_index, before.plus(2));
  EXPECT_EQ(urgent.persist.size(), 1u);
  EXPECT_EQ(urgent.messages.size(), 1u) << "node 3 has never answered";
  EXPECT_TRUE(urgent.completions.empty());
  const Output output = node->take_output(now);
  EXPECT_TRUE(output.persist.empty() && output.messages.empty());
  EXPECT_EQ(output.completions.size(), 1u);
  EXPECT_FALSE(node->backlog().has_entries());
}

// Kills: followers get an extra message for each commit although none of their clients wait for it.
TEST_F(Leader, Commit_IsSentAtOnceOnlyToWaitingFollowers) {
  const Index before = lead();
  write();
  finish_disk(node->take_output(now));
  receive(2, raft::AppendResponse{.term = Term(1), .accepted = true, .match = before.next()});
  EXPECT_TRUE(node->take_output(now).messages.empty());
  forward_from(3);
  finish_disk(node->take_output(now));
  receive(2, raft::AppendResponse{.term = Term(1), .accepted = true, .match = before.plus(2)});
  EXPECT_FALSE(node->take_output(now).messages.empty());
}

// Kills: the resend timer also runs for writes in the leader's own log, and the event loop spins
// while the disks of a majority are slow.
TEST_F(Leader, WriteThatIsNotCommittedForLong_WaitsWithoutADeadlineInThePast) {
  const Index before = lead();
  write();
  finish_disk(node->take_output(now));
  ASSERT_EQ(node->status().last_index, before.next());
  for (int i = 0; i < 10; ++i) {
    now += milliseconds(200);
    receive(2, raft::HeartbeatResponse{.term = Term(1)});
    node->tick(now);
    node->take_output(now);
    ASSERT_EQ(node->status().role, Role::kLeader);
    EXPECT_GT(node->next_deadline(), now) << i;
  }
}

// Kills: a core that has stopped gets another proposal, and the process aborts before it reports
// why.
TEST_F(Leader, SecondLeaderInItsTerm_IsReportedThoughWritesWait) {
  lead();
  write();
  receive(3, raft::Heartbeat{.term = Term(1)});
  const Output output = node->take_output(now);
  ASSERT_TRUE(output.fault);
  EXPECT_NE(output.fault->find("two leaders in term 1"), std::string::npos) << *output.fault;
}

// Kills: the leader proposes writes of a node that was removed or never added.
TEST_F(Leader, ForwardOfNonMember_IsNotProposed) {
  finish_disk(node->take_output(now));
  now = now + milliseconds(1);
  const Index last = node->status().last_index;
  const auto last_after_forward_of = [&](std::uint64_t from) {
    forward_from(from);
    node->take_output(now);
    return node->status().last_index;
  };
  EXPECT_EQ(last_after_forward_of(4), last);
  EXPECT_EQ(last_after_forward_of(3), last.next());
}

}  // namespace
}  // namespace holdfast::replica
