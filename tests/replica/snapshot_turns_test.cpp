#include "replica/snapshots/snapshot_turns.hpp"

#include <gtest/gtest.h>

#include "replica/snapshot_sent.hpp"
#include "replica/snapshots/log_limits.hpp"

namespace holdfast::replica {
namespace {

using namespace std::chrono_literals;

TEST(SnapshotTurns, AllAreDueAtOnce_OnlyAMinorityBegins) {
  for (const auto& [voters, expected] : {std::pair{1U, 1U}, {2U, 2U}, {3U, 1U}, {5U, 2U}}) {
    std::vector<NodeId> ids;
    for (unsigned id = 1; id <= voters; ++id) ids.emplace_back(id);
    const auto membership = raft::Membership::of(ids);
    unsigned beginning = 0;
    for (const NodeId self : ids) {
      SnapshotTurns turns(self);
      EXPECT_EQ(turns.ask(Instant(), Index(9), membership), voters < 3);
      for (const NodeId peer : ids) {
        if (peer != self) turns.receive(Instant(), peer, {.snapshot_place = 9});
      }
      beginning += turns.ask(Instant(300ms), Index(20), membership) ? 1 : 0;
    }
    EXPECT_EQ(beginning, expected) << voters << " voters";
  }
}

TEST(SnapshotTurns, ThirdNodeJoins_AllWaitUntilItVotes) {
  auto membership = raft::Membership::of(std::vector{NodeId(1), NodeId(2)});
  membership.members.push_back({.id = NodeId(3), .votes = false, .voted = false});
  for (const NodeId self : {NodeId(1), NodeId(3)}) {
    SnapshotTurns turns(self);
    membership.members.back().joins = true;
    EXPECT_FALSE(turns.ask(Instant(), Index(9), membership));
    EXPECT_FALSE(turns.ask(Instant(9s), Index(20), membership));
    membership.members.back().joins = false;
    EXPECT_TRUE(turns.ask(Instant(9s), Index(20), membership)) << "it stays a learner";
  }
}

TEST(LogLimits, LogAndTwoSnapshots_FitFourTimesTheStateAndUseMoreIfThereIsRoom) {
  constexpr std::size_t kState = 3'000'000'000;
  const Config config;
  LogLimits limits(config);
  EXPECT_EQ(limits.due_bytes(kState), kState + kState / 3);
  EXPECT_EQ(limits.bytes_for_peers(kState), 4 * kState);
  for (const std::size_t room : {2 * kState, std::size_t{0}}) {
    limits.set_room(room);
    EXPECT_EQ(limits.due_bytes(kState), kState);
    EXPECT_EQ(limits.bytes_for_peers(kState), 2 * kState);
    EXPECT_EQ(limits.has_room_beyond(kState, kState), room > 0);
  }
  EXPECT_EQ(limits.due_bytes(1000), config.snapshot_log_bytes);
}

// A snapshot is due after four writes, and the node has made the first three.
class SnapshotInTurn : public SnapshotSent {
 protected:
  SnapshotInTurn() : SnapshotSent(config()) { write(3); }
  static Config config() {
    Config config;
    config.snapshot_log_bytes = 35'000;
    config.snapshot_turn_bytes = 0;
    return config;
  }
  void write(int count, bool adds_keys = false) {
    const std::string value(10'000, 'v');
    for (int i = 0; i < count; ++i) {
      const std::string key = adds_keys ? std::to_string(request) : "k";
      const std::vector<std::string_view> words{"SET", key, value};
      node->submit_write(now, {1, ++request}, kv::parse_logged_call(words));
      pass_making();
    }
  }
  void wait(Duration time, std::optional<std::uint64_t> place_of_peer) {
    for (const Instant end = now + time; now < end; pass(50ms)) {
      node->receive(now, kOther, wire::Report{.snapshot_place = place_of_peer});
    }
  }
  void wait_for_peer() {
    write(1);
    wait(3s, SnapshotTurns::kMaking);
    ASSERT_FALSE(has_begun());
  }
  bool has_begun() const { return making != 0; }

  std::uint64_t request = 0;
};

TEST_F(SnapshotInTurn, PeerEndsItsSnapshot_BeginsAndReportsEachStep) {
  wait_for_peer();
  EXPECT_EQ(node->take_report(now, false).snapshot_place, node->status().applied_index.value());
  holds = true;
  wait(200ms, SnapshotTurns::kNone);
  EXPECT_EQ(node->take_report(now, false).snapshot_place, SnapshotTurns::kMaking);
  release();
  EXPECT_EQ(node->take_report(now, false).snapshot_place, SnapshotTurns::kNone);
}

TEST_F(SnapshotInTurn, PeerFallsSilent_Begins) {
  wait_for_peer();
  wait(3s, std::nullopt);
  EXPECT_TRUE(has_begun());
}

TEST_F(SnapshotInTurn, PeerNeverEnds_BeginsAtThreeTimesTheLog) {
  wait_for_peer();
  write(5);
  EXPECT_FALSE(has_begun());
  write(3);
  EXPECT_TRUE(has_begun());
}

TEST_F(SnapshotInTurn, SpaceIsShort_Begins) {
  wait_for_peer();
  node->set_disk_bytes({.now = 60'000});
  turn();
  EXPECT_TRUE(has_begun());
}

TEST_F(SnapshotInTurn, PeerLags_ItsEntriesStayUntilTheDiskHasNoRoomForThem) {
  receive_rejection();
  pass(1ms);
  receive_ack(0);
  write(11);
  ASSERT_GT(node->status().snapshot_index, Index(5));
  node->set_disk_bytes({.now = 300'000});
  turn();
  EXPECT_EQ(node->status().first_index, Index(6));
  node->set_disk_bytes({.now = 80'000});
  turn();
  EXPECT_LE(node->status().log_bytes, 80'000U);
}

TEST_F(SnapshotInTurn, IsRequested_Begins) {
  wait_for_peer();
  node->submit_admin(now, {2, 1}, SnapshotRequest());
  turn();
  EXPECT_TRUE(has_begun());
}

// If every write adds a new key, the log never gets larger than the data. A trigger that compared
// the log with the current data size would then never start a snapshot.
TEST_F(SnapshotInTurn, StoreOnlyGrows_GetsSnapshotsAtGrowingIntervals) {
  int snapshots = 0;
  for (int i = 0; i < 60; ++i) {
    const Index before = node->status().snapshot_index;
    write(1, true);
    wait(400ms, std::nullopt);
    snapshots += node->status().snapshot_index != before ? 1 : 0;
  }
  EXPECT_EQ(snapshots, 4) << "at about 2, 6, 14 and 33 keys";
}

}  // namespace
}  // namespace holdfast::replica
