#include "replica/snapshot_turns.hpp"

#include <gtest/gtest.h>

#include "replica/snapshot_sent.hpp"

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

TEST_F(SnapshotInTurn, PeerNeverEnds_BeginsAtTwiceTheLog) {
  wait_for_peer();
  write(2);
  EXPECT_FALSE(has_begun());
  write(2);
  EXPECT_TRUE(has_begun());
}

TEST_F(SnapshotInTurn, SpaceIsShort_Begins) {
  wait_for_peer();
  node->set_free_disk_bytes(100'000);
  turn();
  EXPECT_TRUE(has_begun());
}

TEST_F(SnapshotInTurn, IsRequested_Begins) {
  wait_for_peer();
  node->submit_snapshot(now, {2, 1});
  turn();
  EXPECT_TRUE(has_begun());
}

// Kills: the log is compared with the present state, which it never exceeds if all keys are new.
TEST_F(SnapshotInTurn, StoreOnlyGrows_GetsASnapshotEachTimeItHasDoubled) {
  int snapshots = 0;
  for (int i = 0; i < 40; ++i) {
    const Index before = node->status().snapshot_index;
    write(1, true);
    wait(400ms, std::nullopt);
    snapshots += node->status().snapshot_index != before ? 1 : 0;
  }
  EXPECT_EQ(snapshots, 4) << "at about 2, 6, 12 and 24 keys";
}

}  // namespace
}  // namespace holdfast::replica
