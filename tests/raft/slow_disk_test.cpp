#include <gtest/gtest.h>

#include "raft/core.hpp"

namespace holdfast::raft {
namespace {

// Kills: holding back the answers to all heartbeats while a full disk blocks for days.
TEST(Core, DiskThatHangs_HoldsBackABoundedNumberOfAnswers) {
  Config config;
  config.id = NodeId(1);
  config.voters = {NodeId(1), NodeId(2), NodeId(3)};
  Instant now;
  Core node(config, {}, now);
  Ticket last;
  for (std::uint64_t round = 1; round <= 10'000; ++round) {
    now += config.heartbeat_interval;
    node.receive(now, {NodeId(2), NodeId(1), Heartbeat{.term = Term(1), .round = Round(round)}});
    const Effects effects = node.take_effects(now);
    EXPECT_TRUE(effects.messages.empty());
    if (!effects.persist.empty()) last = effects.persist.back().ticket;
  }
  node.persisted(now, last);
  const auto answers = node.take_effects(now).messages;
  EXPECT_LE(answers.size(), 1024u);
  ASSERT_FALSE(answers.empty());
  EXPECT_EQ(std::get<HeartbeatResponse>(answers.back().message).round, Round(10'000));
}

// Node 1 leads two followers, which answer heartbeats. No disk finishes a write after the election.
// Returns how long it takes until `has_reacted` is true.
Duration reaction_to_hanging_disks(Config config, bool (*has_reacted)(const Core&)) {
  config.id = NodeId(1);
  config.voters = {NodeId(1), NodeId(2), NodeId(3)};
  Core node(config, {}, Instant());
  const Instant elected = node.next_deadline();
  node.tick(elected);
  for (const bool pre : {true, false})
    node.receive(elected, {NodeId(2), NodeId(1),
                           VoteResponse{.term = Term(1), .pre = pre, .granted = true}});
  node.persisted(elected, node.take_effects(elected).persist.at(0).ticket);
  Instant now = elected;
  while (node.is_leader() && !has_reacted(node)) {
    for (const Envelope& sent : node.take_effects(now).messages) {
      if (const auto* heartbeat = std::get_if<Heartbeat>(&sent.message))
        node.receive(now, {sent.to, sent.from,
                           HeartbeatResponse{.term = Term(1), .round = heartbeat->round}});
    }
    now += config.heartbeat_interval;
    node.tick(now);
  }
  return now - elected;
}

TEST(Core, DisksThatHang_TheLeaderGivesUpAfterTheTimesOfItsConfig) {
  Config config;
  config.heartbeat_interval = std::chrono::milliseconds(100);
  config.disk_stall_max = std::chrono::seconds(2);
  config.commit_stall_max = std::chrono::seconds(30);
  EXPECT_EQ(
      reaction_to_hanging_disks(config, [](const Core& node) { return node.is_transferring(); }),
      config.disk_stall_max);
  EXPECT_EQ(reaction_to_hanging_disks(config, [](const Core& node) { return !node.is_leader(); }),
            config.commit_stall_max);
}

}  // namespace
}  // namespace holdfast::raft
