#include <gtest/gtest.h>

#include <deque>
#include <ranges>

#include "replica/replica.hpp"
#include "replica/snapshot_sent.hpp"

namespace holdfast::replica {
namespace {

using std::chrono::milliseconds;

constexpr NodeId kThisNode(2);
constexpr NodeId kItsLeader(1);
constexpr Term kItsTerm(1);

// Node 2 of three, with a disk that writes at once. The test plays its leader, node 1.
class Follower : public testing::Test {
 protected:
  Follower() { start(); }

  // Starts the node, again if need be, with the first entry on its disk and applied.
  void start() {
    Config config;
    config.raft.id = kThisNode;
    config.raft.voters = {kItsLeader, kThisNode, NodeId(3)};
    const raft::Restored disk{
        .hard_state = {kItsTerm, NodeId()},
        .entries = {{kItsTerm, raft::EntryKind::kCommand, Payload(first_entry())}}};
    node.emplace(config, disk, ++nonce, now);
    receive(raft::AppendRequest{
        .term = kItsTerm, .prev_index = Index(1), .prev_term = kItsTerm, .commit = Index(1)});
    turn();
  }

  void receive(raft::Message message) { node->receive(now, kItsLeader, std::move(message)); }

  void wait(Duration time) {
    now += time;
    receive(raft::Heartbeat{.term = kItsTerm});
    node->tick(now);
  }

  // Returns the completions of this turn. Read-index requests to the leader are added to `asked`.
  std::vector<Completion> turn() {
    Output output = node->take_output(now);
    for (const raft::Persist& batch : output.persist) node->persisted(now, batch.ticket);
    for (const Outgoing& out : output.messages) {
      const auto* message = std::get_if<raft::Message>(&out.message);
      if (message == nullptr) ++forwards;
      const auto* question = message ? std::get_if<raft::ReadIndexRequest>(message) : nullptr;
      if (question) asked.push_back(question->read_id);
    }
    return std::move(output.completions);
  }

  void read(Duration max_stale = {}) {
    const std::vector<std::string_view> get{"GET", "k"};
    node->submit_read(now, {1, ++request}, kv::parse_logged_call(get), max_stale);
  }
  void grant(std::uint64_t read_id, Index index) {
    receive(raft::ReadIndexResponse{
        .term = kItsTerm, .read_id = read_id, .granted = true, .index = index});
  }

  Instant now{std::chrono::seconds(1)};
  std::uint64_t nonce = 0;
  std::uint64_t request = 0;
  std::optional<Replica> node;
  std::vector<std::uint64_t> asked;
  int forwards = 0;
};

// Kills: writes are sent again after a fixed time. A large write that took longer was then in the
// log two or three times.
TEST_F(Follower, LargeWriteUnderWay_IsSentAgainOnlyWhenItIsOverdue) {
  std::string payload;
  Writer writer(payload);
  kv::put_entry_header({1}, writer);
  kv::put_batch(kv::OpenEpoch{.source = kThisNode, .nonce = nonce}, writer);
  receive(
      raft::AppendRequest{.term = kItsTerm,
                          .prev_index = Index(1),
                          .prev_term = kItsTerm,
                          .commit = Index(2),
                          .entries = {{kItsTerm, raft::EntryKind::kCommand, Payload(payload)}}});
  turn();
  forwards = 0;
  const std::string value(4 << 20, 'x');
  const std::vector<std::string_view> set{"SET", "k", value};
  node->submit_write(now, {1, ++request}, kv::parse_logged_call(set));
  for (int i = 0; i < 20; ++i) {
    turn();
    wait(milliseconds(100));
  }
  EXPECT_EQ(forwards, 1);
  for (int i = 0; i < 20; ++i) {
    turn();
    wait(milliseconds(100));
  }
  EXPECT_EQ(forwards, 2);
}

// Kills: a follower applies old entries before it acknowledges new ones, and the majority waits.
TEST_F(Follower, EntryIsWrittenAndAcknowledged_BeforeTheOneBeforeItIsApplied) {
  const auto append = [this](Index previous) {
    receive(raft::AppendRequest{.term = kItsTerm,
                                .prev_index = previous,
                                .prev_term = kItsTerm,
                                .commit = previous,
                                .entries = {{kItsTerm, raft::EntryKind::kNoop, Payload()}}});
  };
  append(Index(1));
  turn();
  append(Index(2));
  ASSERT_TRUE(node->backlog().has_entries());
  const Output written = node->take_urgent(now);
  ASSERT_EQ(written.persist.size(), 1u);
  node->persisted(now, written.persist[0].ticket);
  const Output acknowledged = node->take_urgent(now);
  ASSERT_EQ(acknowledged.messages.size(), 1u);
  const auto& message = std::get<raft::Message>(acknowledged.messages[0].message);
  EXPECT_EQ(std::get<raft::AppendResponse>(message).match, Index(3));
  EXPECT_EQ(node->status().applied_index, Index(1));
  turn();
  EXPECT_EQ(node->status().applied_index, Index(2));
}

TEST_F(Follower, ReplayOfTheLogOnDisk_LoadsOnePartAheadButNotTwo) {
  Config config;
  config.raft.id = kThisNode;
  config.raft.voters = {kItsLeader, kThisNode, NodeId(3)};
  const raft::Restored disk{.hard_state = {kItsTerm, NodeId()},
                            .on_disk = {{.last = {Index(4), kItsTerm}, .bytes = 400}},
                            .entries = {}};
  node.emplace(config, disk, ++nonce, now);
  receive(raft::AppendRequest{
      .term = kItsTerm, .prev_index = Index(4), .prev_term = kItsTerm, .commit = Index(4)});
  const auto requested = [](const Output& output) {
    for (const SnapshotJob& job : output.snapshot_jobs) {
      if (const auto* load = std::get_if<job::LoadEntries>(&job)) return load->first;
    }
    return Index();
  };
  const auto load = [&](Index index) {
    const std::vector<raft::Entry> entries{{kItsTerm, raft::EntryKind::kNoop, Payload()}};
    node->job_done(now, result::EntriesLoaded{kThisNode, {index, kItsTerm}, entries});
  };
  ASSERT_EQ(requested(node->take_urgent(now)), Index(1));
  load(Index(1));
  ASSERT_EQ(requested(node->take_urgent(now)), Index(2));
  load(Index(2));
  EXPECT_EQ(requested(node->take_urgent(now)), Index());
  EXPECT_EQ(requested(node->take_output(now)), Index(3));
  EXPECT_EQ(node->status().applied_index, Index(2));
}

// A snapshot may be installed between take_urgent() and take_output().
// Kills: entries that were committed before are applied to a state that already includes them.
TEST_F(Follower, SnapshotAfterTakeUrgent_ReplacesCommittedEntries) {
  receive(raft::AppendRequest{.term = kItsTerm,
                              .prev_index = Index(1),
                              .prev_term = kItsTerm,
                              .commit = Index(2),
                              .entries = {{kItsTerm, raft::EntryKind::kNoop, Payload()}}});
  ASSERT_TRUE(node->backlog().has_entries());
  for (const raft::Persist& batch : node->take_urgent(now).persist) {
    node->persisted(now, batch.ticket);
  }
  node->job_done(now, snapshot_of({"", "", "", "", ""}, kItsTerm));
  turn();
  EXPECT_EQ(node->status().applied_index, Index(5));
}

// The bound counts from the moment of the read-index request, because the answer says nothing about
// writes that were acknowledged later.
TEST_F(Follower, ReadThatMayBeStale_NeedsNoRequestWithinItsBound) {
  read(milliseconds(100));
  turn();
  ASSERT_EQ(asked.size(), 1u) << "the first read always needs a request";
  wait(milliseconds(40));
  grant(asked[0], Index(1));
  EXPECT_EQ(turn().size(), 1u);
  wait(milliseconds(59));
  read(milliseconds(100));
  EXPECT_EQ(turn().size(), 1u);
  EXPECT_EQ(asked.size(), 1u);
  wait(milliseconds(1));
  read(milliseconds(100));
  EXPECT_TRUE(turn().empty());
  EXPECT_EQ(asked.size(), 2u);
  read();
  EXPECT_TRUE(turn().empty()) << "a read without a bound must see the newest state";
  EXPECT_EQ(asked.size(), 3u);
}

// The leader's answer alone does not make this node's state fresh: the index must be applied too.
TEST_F(Follower, ReadThatMayBeStale_WaitsUntilTheIndexIsApplied) {
  read(milliseconds(100));
  turn();
  grant(asked[0], Index(7));
  EXPECT_TRUE(turn().empty());
  read(milliseconds(100));
  EXPECT_TRUE(turn().empty());
  EXPECT_EQ(asked.size(), 2u);
}

// The second of two reads in a pipeline must not see an older state than the first. Otherwise a
// client that sends WATCH and then GET could overwrite a write that came in between.
TEST_F(Follower, FirstReadRequestIsLost_ReadsAreAnsweredInOrder) {
  read();
  turn();
  read();
  turn();
  ASSERT_EQ(asked.size(), 2u);
  grant(asked[1], Index(1));
  const auto answered = turn();
  ASSERT_EQ(answered.size(), 2u) << "the later answer is valid for both reads";
  EXPECT_EQ(answered[0].key.request, 1u);
}

TEST_F(Follower, FirstReadNeedsHigherIndex_ReadsAreAnsweredInOrder) {
  read();
  turn();
  read();
  turn();
  grant(asked[0], Index(2));
  grant(asked[1], Index(1));
  EXPECT_TRUE(turn().empty());
}

// A leader may answer a read-index request after the node that sent it was restarted.
// Kills: read ids start at one in each process.
TEST_F(Follower, AnswerToAnEarlierProcess_IsIgnored) {
  read();
  turn();
  ASSERT_EQ(asked.size(), 1u);
  start();
  read();
  turn();
  ASSERT_EQ(asked.size(), 2u);
  grant(asked[0], Index(1));
  EXPECT_TRUE(turn().empty());
  grant(asked[1], Index(1));
  EXPECT_EQ(turn().size(), 1u);
}

// Kills: read ids whose answers were lost are remembered for ever. After a thousand lost answers
// from one leader every read was refused.
TEST_F(Follower, ManyLostAnswers_DoNotStopReads) {
  for (int i = 0; i < 3000; ++i) {
    read();
    wait(milliseconds(600));
    turn();
  }
  const std::size_t before = asked.size();
  read();
  turn();
  ASSERT_EQ(asked.size(), before + 1);
  grant(asked.back(), Index(1));
  EXPECT_FALSE(turn().empty());
}

// Kills: a request is repeated after a fixed time that is shorter than the round trip, so no answer
// ever counts.
TEST_F(Follower, AnswersThatTakeLongerThanTheResendInterval_AreAwaitedInTheEnd) {
  constexpr Duration kStep = milliseconds(50);
  constexpr std::size_t kSteps = 14;  // 700 ms
  std::deque<std::vector<std::uint64_t>> under_way(kSteps);
  std::size_t answered = 0;
  read();
  for (int i = 0; i < 100 && answered == 0; ++i) {
    answered += turn().size();
    under_way.push_back(std::exchange(asked, {}));
    for (const std::uint64_t read_id : under_way.front()) grant(read_id, Index(1));
    under_way.pop_front();
    wait(kStep);
  }
  EXPECT_EQ(answered, 1u);
}

TEST_F(Follower, ManyReadRequestsAtOnce_AreAllAnswered) {
  for (int i = 0; i < 5000; ++i) {
    read();
    turn();
  }
  std::size_t answered = 0;
  for (int round = 0; round < 3; ++round) {
    for (const std::uint64_t read_id : std::exchange(asked, {})) grant(read_id, Index(1));
    answered += turn().size();
  }
  EXPECT_EQ(answered, 5000u);
}

// Kills: next_deadline() lies in the past until the index is applied, and the event loop spins.
TEST_F(Follower, GrantedReadThatIsNotAppliedYet_WaitsWithoutADeadlineInThePast) {
  read();
  turn();
  grant(asked.back(), Index(2));
  for (int i = 0; i < 5; ++i) {
    wait(milliseconds(200));
    EXPECT_TRUE(turn().empty());
    EXPECT_GT(node->next_deadline(), now);
  }
}

raft::Entry members(Term term, std::initializer_list<NodeId> nodes) {
  const std::vector<NodeId> voters(nodes);
  return {term, raft::EntryKind::kMembership, Payload(raft::encode(raft::Membership::of(voters)))};
}

// Kills: memberships are compared only by the index of their entry.
TEST_F(Follower, OtherMembershipAtTheSameIndex_IsReported) {
  receive(raft::AppendRequest{.term = kItsTerm,
                              .prev_index = Index(1),
                              .prev_term = kItsTerm,
                              .entries = {members(kItsTerm, {kItsLeader, kThisNode})}});
  turn();
  const raft::Entry other = members(Term(2), {kThisNode, NodeId(3)});
  node->receive(
      now, NodeId(3),
      raft::AppendRequest{
          .term = Term(2), .prev_index = Index(1), .prev_term = kItsTerm, .entries = {other}});
  const auto told = node->take_output(now).membership;
  ASSERT_TRUE(told);
  EXPECT_EQ(raft::encode(*told), other.payload.view());
}

}  // namespace
}  // namespace holdfast::replica
