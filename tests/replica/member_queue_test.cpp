#include "replica/members/member_queue.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace holdfast::replica {
namespace {

using Kind = MemberRequest::Kind;
using testing::HasSubstr;

// Node 1 is a cluster of one node, so its entries are committed at once. Nodes that are added never
// answer.
class MemberQueueTest : public testing::Test {
 protected:
  MemberQueueTest() : core_(raft_config(), {}, now_), queue_(config_) {
    raft::Membership first{.members = {{.id = NodeId(1), .address = "n1:1"}}, .cluster = 7};
    core_.begin_cluster(now_, first);
    now_ = core_.next_deadline();
    core_.tick(now_);
    run();
  }

  static raft::Config raft_config() {
    raft::Config config;
    config.id = NodeId(1);
    return config;
  }
  void add(std::uint64_t request, Kind kind, std::uint64_t node, bool has_connected = true) {
    MemberRequest change;
    change.kind = kind;
    change.node = NodeId(node);
    change.address = "n" + std::to_string(node) + ":1";
    change.directory = has_connected ? 100 + node : 0;
    queue_.add(now_, {1, request}, std::move(change));
    run();
  }
  // Runs turns until nothing changes any more.
  void run() {
    for (int turn = 0; turn < 5; ++turn) {
      queue_.step(now_, core_);
      for (const raft::Persist& batch : core_.take_effects(now_).persist) {
        core_.persisted(now_, batch.ticket);
      }
    }
    for (Completion& done : queue_.take_completions()) {
      answers_[done.key.request] = std::move(done.reply);
    }
  }
  std::string error(std::uint64_t request) const {
    const auto found = answers_.find(request);
    return found == answers_.end() ? "" : std::get<kv::Reply::Error>(found->second.value).text;
  }

  Config config_;
  Instant now_{std::chrono::seconds(1)};
  raft::Core core_;
  MemberQueue queue_;
  std::map<std::uint64_t, kv::Reply> answers_;
};

TEST_F(MemberQueueTest, NodeThatNeverCatchesUp_CanBeRemovedAtOnce) {
  add(1, Kind::kAdd, 4);
  EXPECT_TRUE(core_.membership().contains(NodeId(4)));
  EXPECT_FALSE(answers_.contains(1)) << "node 4 has no entries yet";
  add(2, Kind::kRemove, 4);
  EXPECT_EQ(answers_.at(2), kv::Reply::ok());
  EXPECT_FALSE(core_.membership().contains(NodeId(4))) << "request 1 must not add it again";
  EXPECT_THAT(error(1), HasSubstr("node 4 was removed again"));
}

TEST_F(MemberQueueTest, RequestsBehindALearnerThatCatchesUp_AreCarriedOut) {
  add(1, Kind::kAdd, 4);
  add(2, Kind::kAddLearner, 5);
  add(3, Kind::kMove, 4);
  EXPECT_EQ(answers_.at(2), kv::Reply::ok());
  EXPECT_EQ(answers_.at(3), kv::Reply::ok());
  EXPECT_FALSE(answers_.contains(1));
}

// A leader that was replaced without noticing must not confirm a membership that may be outdated.
TEST_F(MemberQueueTest, RequestAlreadyFulfilled_IsConfirmedOnlyWithProofOfLeadership) {
  const Index before = core_.commit_index();
  add(1, Kind::kRemove, 9);
  EXPECT_EQ(answers_.at(1), kv::Reply::ok());
  EXPECT_GT(core_.commit_index(), before);

  add(2, Kind::kAdd, 4);
  add(3, Kind::kAddLearner, 5);
  MemberRequest again;
  again.kind = Kind::kAddLearner;
  again.node = NodeId(5);
  again.address = "n5:1";
  queue_.add(now_, {1, 4}, again);
  queue_.step(now_, core_);
  const raft::Effects unwritten = core_.take_effects(now_);
  queue_.step(now_, core_);
  EXPECT_TRUE(queue_.take_completions().empty()) << "the entry that proves it is not on disk yet";
  for (const raft::Persist& batch : unwritten.persist) core_.persisted(now_, batch.ticket);
  run();
  EXPECT_EQ(answers_.at(4), kv::Reply::ok());
}

// Its data folder becomes a part of the membership, and is known only when it has connected.
TEST_F(MemberQueueTest, NodeThatHasNotConnected_IsAddedAsSoonAsItConnects) {
  add(1, Kind::kAddLearner, 4, false);
  EXPECT_FALSE(core_.membership().contains(NodeId(4)));
  queue_.node_connected(NodeId(4), 104);
  run();
  EXPECT_EQ(answers_.at(1), kv::Reply::ok());
  EXPECT_EQ(core_.membership().find(NodeId(4))->directory, 104u);

  add(2, Kind::kAdd, 5, false);
  now_ = queue_.next_deadline();
  run();
  EXPECT_THAT(error(2), HasSubstr("node 5 has not connected to this node, so it was not added"));
}

TEST_F(MemberQueueTest, EachRequest_HasItsOwnDeadline) {
  add(1, Kind::kAdd, 4);
  const Instant first = queue_.next_deadline();
  now_ += std::chrono::seconds(1);
  add(2, Kind::kAdd, 5);
  EXPECT_EQ(queue_.next_deadline(), first);
  now_ = first;
  run();
  EXPECT_THAT(error(1), HasSubstr("TRYAGAIN node 4 is a learner and has 0 of "));
  EXPECT_FALSE(answers_.contains(2));
  EXPECT_EQ(queue_.next_deadline(), first + std::chrono::seconds(1));
}

// Kills: a leader that keeps the match index of the lost folder, and promotes the empty node.
TEST_F(MemberQueueTest, LearnerJoinsWithAnotherFolder_StaysAMemberAndLosesItsProgress) {
  add(1, Kind::kAddLearner, 4);
  const Index last = core_.log().last_index();
  const raft::AppendResponse has_all{.term = core_.term(), .accepted = true, .match = last};
  core_.receive(now_, {NodeId(4), NodeId(1), has_all});
  ASSERT_EQ(core_.matches().at(NodeId(4)), last);
  now_ += std::chrono::seconds(5);
  queue_.add(
      now_, {1, 2},
      {.kind = Kind::kJoin, .node = NodeId(4), .address = "n4:1", .replaces = {}, .directory = 9});
  run();
  EXPECT_FALSE(answers_.at(2).is_error());
  EXPECT_EQ(core_.log().last_index(), last.next()) << "no membership is without node 4";
  EXPECT_EQ(core_.membership().find(NodeId(4))->directory, 9u);
  EXPECT_EQ(core_.matches().at(NodeId(4)), Index());
}

// Kills: a cluster that shrinks to two voters, of which one has just set its data aside.
TEST_F(MemberQueueTest, RemovalWhileANeededVoterWantsToJoinAgain_Waits) {
  add(1, Kind::kAddLearner, 4);
  add(2, Kind::kJoin, 1);
  add(3, Kind::kRemove, 4);
  EXPECT_TRUE(core_.membership().contains(NodeId(4)));
  now_ = queue_.next_deadline();  // the request to join is refused
  run();
  EXPECT_EQ(answers_.at(3), kv::Reply::ok());
}

}  // namespace
}  // namespace holdfast::replica
