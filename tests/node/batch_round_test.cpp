#include "node/exchange/batch_round.hpp"

#include <gtest/gtest.h>

namespace holdfast::node {
namespace {

using namespace std::chrono_literals;

class BatchRoundTest : public testing::Test {
 protected:
  // A batch arrives that the follower has dated by `round`.
  bool admits(std::uint64_t round) {
    link_.note_bytes(now_);
    return link_.admits(round, ++serial_);
  }
  void exchange_heartbeats(Duration time) {
    for (const Instant end = now_ + time; now_ < end;) link_.note_message(now_ += 50ms);
  }

  Instant now_{1s};
  BatchRound link_{now_, 300ms};
  std::uint64_t serial_ = 0;
};

TEST_F(BatchRoundTest, BatchAfterASilence_IsAdmittedOnlyWhenSentAgain) {
  EXPECT_TRUE(admits(0));
  now_ += 1s;
  EXPECT_FALSE(admits(0));
  EXPECT_TRUE(admits(link_.number()));
}

TEST_F(BatchRoundTest, FollowerHadNoWritesForLong_ItsBatchIsAdmitted) {
  EXPECT_TRUE(admits(0));
  link_.note_sent(now_, serial_);
  exchange_heartbeats(10s);
  link_.note_sent(now_, serial_ + 1);
  EXPECT_TRUE(admits(0));
}

TEST_F(BatchRoundTest, BatchIsStuckWhileHeartbeatsPass_IsRefused) {
  link_.note_sent(now_, 1);
  exchange_heartbeats(1s);
  EXPECT_FALSE(admits(0));
}

TEST_F(BatchRoundTest, LargeBatchKeepsArrivingForAMinute_IsAdmitted) {
  link_.note_sent(now_, 1);
  for (int part = 0; part < 300; ++part) EXPECT_FALSE(link_.note_bytes(now_ += 200ms));
  EXPECT_TRUE(admits(0));
}

TEST_F(BatchRoundTest, LinkFaltersDuringEachBatch_TheThirdAttemptIsAdmitted) {
  for (const bool is_admitted : {false, false, true}) {
    const std::uint64_t round = link_.number();
    now_ += 500ms;
    EXPECT_EQ(admits(round), is_admitted);
  }
}

}  // namespace
}  // namespace holdfast::node
