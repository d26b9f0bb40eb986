#include "replica/snapshot_sent.hpp"

namespace holdfast::replica {
namespace {

using std::chrono::milliseconds;

// Kills: the snapshot is offered every half a second, and the log kept for the peer grows for ever.
TEST_F(SnapshotSent, PeerRejectsSnapshot_IsOfferedTheNewestAfterPausesThatGrow) {
  const auto pass_time = [this](int ms) {
    for (int i = 0; i < ms; i += 50) {
      receive_rejection();
      pass(milliseconds(50));
    }
  };
  pass_time(50);
  ASSERT_EQ(offered, Index(5));
  receive_ack(wire::SnapshotAck::kRejected);
  offers = 0;
  node->submit_admin(now, {1, 1}, SnapshotRequest());
  pass_time(900);
  EXPECT_EQ(offers, 0);
  EXPECT_EQ(warnings.size(), 1u);
  const Index newest = node->status().snapshot_index;
  EXPECT_GT(newest, Index(5));
  EXPECT_EQ(node->status().first_index, newest.next()) << "no log is kept for node 3";
  pass_time(100);
  EXPECT_EQ(offers, 1);
  EXPECT_EQ(offered, newest);

  receive_ack(wire::SnapshotAck::kRejected);
  offers = 0;
  pass_time(1900);
  EXPECT_EQ(offers, 0);
  EXPECT_NE(node->status().snapshot_trouble, "");
  pass_time(100);
  EXPECT_EQ(offers, 1);
}

// Kills: a node that was restarted with a larger disk waits up to a minute for the next attempt.
TEST_F(SnapshotSent, PeerReconnects_IsOfferedTheSnapshotAtOnce) {
  receive_rejection();
  pass(milliseconds(1));
  receive_ack(wire::SnapshotAck::kRejected);
  pass(milliseconds(1));
  offers = 0;
  node->link_changed(now, kOther, link::Reset());
  turn();
  EXPECT_EQ(offers, 1);
}

// Kills: the log in memory grows for as long as the transfer takes.
TEST_F(SnapshotMadeOften, LogGrowsFasterThanPeerReceives_LogIsNotKeptForThePeer) {
  const std::string value(1000, 'v');
  std::size_t log_bytes_max = 0;
  receive_rejection();
  pass(milliseconds(1));
  ASSERT_EQ(offered, Index(5));
  for (std::uint64_t i = 0; i < 50; ++i) {
    if (warnings.empty()) receive_ack(i);
    node->submit_write(now, {1, i + 1},
                       kv::parse_logged_call(std::vector<std::string_view>{"SET", "k", value}));
    receive_rejection();
    for (int turns = 0; turns < 3; ++turns) pass(milliseconds(5));
    log_bytes_max = std::max(log_bytes_max, node->status().log_bytes);
  }
  EXPECT_LT(log_bytes_max, 10'000u);
  EXPECT_EQ(warnings.size(), 1u);
}

// Kills: a fixed limit for the kept log, with which a slow transfer fails for ever (seed 9100746).
TEST_F(SnapshotMadeOften, TransferFailsAgainAndAgain_LogIsKeptLongerEachTime) {
  const std::string value(1000, 'v');
  const std::vector<std::string_view> set{"SET", "k", value};
  std::uint64_t writes = 0;
  const auto writes_until_failure = [&] {
    const std::uint64_t before = writes;
    node->link_changed(now, kOther, link::Reset());  // ends the pause after the last failure
    for (warnings.clear(); warnings.empty() && writes < 1000;) {
      receive_rejection();
      pass(milliseconds(1));
      receive_ack(0);
      node->submit_write(now, {1, ++writes}, kv::parse_logged_call(set));
      pass_making();
    }
    EXPECT_EQ(warnings.size(), 1u);
    return writes - before;
  };
  std::vector<std::uint64_t> lasted;
  for (int attempt = 0; attempt < 5; ++attempt) lasted.push_back(writes_until_failure());
  EXPECT_GT(lasted[3], lasted[2] * 3 / 2);
  EXPECT_GT(lasted[4], lasted[3] * 3 / 2);
}

// Kills: one late heartbeat makes the leader drop the log that the peer needs after the transfer.
TEST_F(SnapshotSent, PeerIsSilentForASecond_LogIsKeptForIt) {
  receive_rejection();
  pass(milliseconds(1));
  receive_ack(0);
  for (int i = 0; i < 20; ++i) pass(milliseconds(50));
  node->submit_admin(now, {1, 1}, SnapshotRequest());
  pass_making();
  ASSERT_GT(node->status().snapshot_index, Index(5));
  EXPECT_EQ(node->status().first_index, Index(6));

  for (int i = 0; i < 100; ++i) pass(milliseconds(50));
  node->submit_write(now, {1, 2}, kv::parse_logged_call(std::vector<std::string_view>{"DEL", "k"}));
  pass_making();
  node->submit_admin(now, {1, 3}, SnapshotRequest());
  pass_making();
  EXPECT_GT(node->status().first_index, Index(6)) << "the peer is down";
}

// Kills: the file is deleted during the transfer because two newer snapshots exist.
TEST_F(SnapshotSent, PeerAcceptsFile_IsPinnedUntilReceived) {
  receive_rejection();
  pass(milliseconds(1));
  EXPECT_TRUE(pinned.empty());
  receive_ack(0);
  pass(milliseconds(1));
  ASSERT_EQ(pinned.size(), 1u);
  EXPECT_EQ(pinned[0].last.index, Index(5));
  receive(kOther, raft::AppendResponse{.term = kTerm, .accepted = true, .match = Index(5)});
  pass(milliseconds(1));
  EXPECT_TRUE(pinned.empty());
}

// Kills: the file is kept for a node that is gone.
TEST_F(SnapshotSent, PeerFallsSilent_FileIsNoLongerPinned) {
  receive_rejection();
  pass(milliseconds(1));
  receive_ack(0);
  pass(milliseconds(1));
  ASSERT_EQ(pinned.size(), 1u);
  for (int i = 0; i < 20; ++i) pass(milliseconds(60));
  EXPECT_TRUE(pinned.empty());
}

// Kills: each lost chunk releases the file, so a long transfer never ends (seed 943102048).
TEST_F(SnapshotSent, OfferIsRepeatedInMidTransfer_FileStaysPinnedUntilThePeerIsGone) {
  receive_rejection();
  pass(milliseconds(1));
  receive_ack(1);
  offers = 0;
  for (int i = 0; i < 40; ++i) {
    pass(milliseconds(50));
    ASSERT_EQ(pinned.size(), 1u);
  }
  EXPECT_GT(offers, 0);
  for (int i = 0; i < 200; ++i) pass(milliseconds(50));
  EXPECT_TRUE(pinned.empty());
}

// Kills: the leader tries to read a damaged file again and again.
TEST_F(SnapshotSent, FileCannotBeRead_AnotherOneOfTheSameStateTakesItsPlace) {
  node->submit_admin(now, {1, 1}, SnapshotRequest());
  pass_making();
  const storage::SnapshotId broken = made;
  ASSERT_GT(broken.last.index, Index(5));
  receive_rejection();
  pass(milliseconds(1));
  receive_ack(0);
  pass(milliseconds(1));
  ASSERT_EQ(reads.size(), 1u);
  const storage::IoError error{storage::IoError::Kind::kIo, "x.snap", "read", "the device failed"};
  made = {};
  node->job_done(now, result::ChunkRead{kOther, broken, 0, std::unexpected(error)});
  pass_making();
  EXPECT_EQ(made.last, broken.last);
  EXPECT_EQ(warnings.size(), 2u);
  EXPECT_EQ(dropped, broken);
  EXPECT_EQ(reads.size(), 1u);
}

// Kills: a peer that is busy with the received chunks gets an offer every half a second.
TEST_F(SnapshotSent, PeerIsSilent_IsOfferedTheSnapshotAgainAfterPausesThatGrow) {
  receive_rejection();
  pass(milliseconds(1));
  offers = 0;
  const auto pass_time = [this](int ms) {
    for (int i = 0; i < ms; i += 50) pass(milliseconds(50));
  };
  pass_time(450);
  EXPECT_EQ(offers, 0);
  pass_time(50);
  EXPECT_EQ(offers, 1);
  pass_time(950);
  EXPECT_EQ(offers, 1);
  pass_time(50);
  EXPECT_EQ(offers, 2);
}

TEST_F(SnapshotSent, PeerLoadsTheWholeFile_IsAskedAtEqualIntervals) {
  receive_rejection();
  pass(milliseconds(1));
  receive_ack(100);
  offers = 0;
  for (int i = 0; i < 42; ++i) pass(milliseconds(50));
  EXPECT_EQ(offers, 4);
}

template <std::uint64_t kBytesPerSecond>
class SnapshotSentAtRate : public SnapshotSent {
 protected:
  SnapshotSentAtRate() : SnapshotSent(config()) {}
  static Config config() {
    Config config;
    config.snapshot_send_chunk_bytes = 50;
    config.snapshot_bytes_per_second = kBytesPerSecond;
    return config;
  }
};
using SnapshotSentSlowly = SnapshotSentAtRate<1000>;
using SnapshotSentVerySlowly = SnapshotSentAtRate<20>;

// Kills: each millisecond a chunk is sent that is as small as the rate limit allows, here one byte.
TEST_F(SnapshotSentSlowly, ChunksHaveTheirFullSize) {
  receive(kOther, raft::AppendResponse{.term = kTerm, .rejected = Index(5), .last = Index()});
  pass(milliseconds(1));
  node->receive(now, kOther, wire::SnapshotAck{.term = kTerm, .number = 7});
  for (int i = 0; i < 100; ++i) pass(milliseconds(1));
  ASSERT_EQ(reads.size(), 2U);
  EXPECT_EQ(reads[0].second, 50U);
  EXPECT_EQ(reads[1].second, 50U);
  EXPECT_GE(reads[1].first - reads[0].first, milliseconds(50));
}

// Kills: a pause for the rate limit is mistaken for a silent peer, and the transfer starts again.
TEST_F(SnapshotSentVerySlowly, PauseForTheRateLimit_IsNotTakenForSilence) {
  receive_rejection();
  pass(milliseconds(1));
  offers = 0;
  receive_ack(0);
  pass(milliseconds(1));
  ASSERT_EQ(reads.size(), 1U);
  receive_ack(50);
  for (int i = 0; i < 30; ++i) pass(milliseconds(100));
  EXPECT_EQ(reads.size(), 2U);
  EXPECT_EQ(read_offset, 50U);
  EXPECT_EQ(offers, 0);
}

}  // namespace
}  // namespace holdfast::replica
