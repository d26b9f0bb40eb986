#include <gtest/gtest.h>

#include "replica/replica.hpp"
#include "resp/errors.hpp"

namespace holdfast::replica {
namespace {

// Node 2, which has joined with an empty folder. The test plays its leader, node 1.
class JoiningNode : public testing::Test {
 protected:
  static constexpr NodeId kNode{2};
  static constexpr Term kTerm{1};
  static inline const raft::Member kStranger{.id = NodeId(3)};
  static inline const raft::Member kVoter{.id = kNode};
  static inline const raft::Member kLearner{.id = kNode, .votes = false, .voted = false};
  static inline const raft::Member kNewcomer{
      .id = kNode, .votes = false, .voted = false, .joins = true};
  static inline const raft::Member kBecomesVoter{.id = kNode, .votes = true, .voted = false};

  void start(std::uint64_t added_at) {
    Config config;
    config.raft.id = kNode;
    const raft::Restored disk{.hard_state = {kTerm, NodeId(1), {Index(added_at), kTerm}},
                              .entries = log_};
    node_.emplace(config, disk, 1, now_);
  }

  // Commits a membership of the leader and `member`. Returns whether the node then refuses reads.
  bool is_loading_after(const raft::Member& member) {
    const raft::Membership membership{.members = {{.id = NodeId(1)}, member}, .cluster = 7};
    const Index previous(log_.size());
    log_.push_back({kTerm, raft::EntryKind::kMembership, Payload(raft::encode(membership))});
    node_->receive(now_, NodeId(1),
                   raft::Message(raft::AppendRequest{.term = kTerm,
                                                     .prev_index = previous,
                                                     .prev_term = previous ? kTerm : Term(),
                                                     .commit = previous.next(),
                                                     .entries = {log_.back()}}));
    for (const raft::Persist& batch : node_->take_output(now_).persist)
      node_->persisted(now_, batch.ticket);
    EXPECT_EQ(node_->core().commit_index(), previous.next());
    return is_loading();
  }

  bool is_loading() {
    node_->take_output(now_);
    const std::vector<std::string_view> get{"GET", "k"};
    node_->submit_read(now_, {1, ++request_}, kv::parse_logged_call(get));
    const std::vector<Completion> answers = node_->take_output(now_).completions;
    return !answers.empty() && answers.back().reply.is_error(resp::ErrorCode::kLoading);
  }

  Instant now_{std::chrono::seconds(1)};
  std::uint64_t request_ = 0;
  std::vector<raft::Entry> log_;
  std::optional<Replica> node_;
};

// Kills: the node went by a membership from before its join, accepted reads, and refused them again
// when it reached the entry that added it.
TEST_F(JoiningNode, EntriesFromBeforeItsJoin_DoNotEndTheLoading) {
  start(3);
  EXPECT_TRUE(is_loading_after(kStranger));
  EXPECT_TRUE(is_loading_after(kVoter)) << "this was an earlier node with its id";
  EXPECT_TRUE(is_loading_after(kNewcomer));
  EXPECT_TRUE(is_loading_after(kBecomesVoter));
  EXPECT_FALSE(is_loading_after(kVoter));
}

TEST_F(JoiningNode, LearnerIsPromoted_KeepsServing) {
  start(1);
  for (const raft::Member& member : {kLearner, kNewcomer, kBecomesVoter, kVoter})
    EXPECT_FALSE(is_loading_after(member));
}

TEST_F(JoiningNode, RestartForgetsWhatWasCommitted_LoadsOnlyIfItWasStillJoining) {
  start(1);
  EXPECT_TRUE(is_loading_after(kNewcomer));
  start(1);
  EXPECT_TRUE(is_loading());
  EXPECT_TRUE(is_loading_after(kBecomesVoter));
  EXPECT_FALSE(is_loading_after(kVoter));
  start(1);
  EXPECT_FALSE(is_loading());
}

}  // namespace
}  // namespace holdfast::replica
