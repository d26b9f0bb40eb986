#include "node/clients/buffer_limit.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace holdfast::node {
namespace {

using namespace std::chrono_literals;

class BufferLimitTest : public testing::Test {
 protected:
  static constexpr std::size_t kLimit = 1'000'000;

  BufferLimitTest() { options_.maxmemory_clients = kLimit; }
  BufferLimit::Account& add(std::uint64_t client, const BufferLimit::Usage& usage) {
    BufferLimit::Account& account = limit_.open(client);
    limit_.update(account, usage);
    return account;
  }
  // Adds a client that never reads its replies. Returns how long the node waits before closing it.
  Duration stall() {
    const Instant began = now_;
    auto& reader = add(1, {.output = 2 * kLimit, .sending_since = now_});
    while (!limit_.take_victim(now_)) now_ = limit_.next_deadline();
    limit_.close(reader);
    EXPECT_FALSE(limit_.take_victim(now_));
    return now_ - began;
  }

  config::Options options_;
  BufferLimit limit_{options_};
  Instant now_{1h};
};

TEST_F(BufferLimitTest, RepliesAboveTheLimitThatAreReadSoon_CloseNobody) {
  for (int round = 0; round < 1000; ++round) {
    auto& reader = add(1, {.output = 10 * kLimit, .sending_since = now_});
    ASSERT_TRUE(limit_.is_congested());
    ASSERT_FALSE(limit_.take_victim(now_) || limit_.take_victim(now_ += 40ms));
    limit_.close(reader);
    ASSERT_FALSE(limit_.take_victim(now_) || limit_.is_congested());
  }
}

TEST_F(BufferLimitTest, ClientThatHasNotReadForLong_GoesAtOnceAndBeforeALargerOne) {
  add(1, {.output = kLimit, .sending_since = now_});
  add(2, {.output = kLimit / 2, .sending_since = now_ - 2s});
  EXPECT_EQ(limit_.take_victim(now_), 2U);
}

TEST_F(BufferLimitTest, SubscriberWithinItsLoan_StaysUntilTheLoanShrinks) {
  limit_.lend_to_subscriptions(3 * kLimit);
  add(1, {.input = 3 * kLimit, .subscriptions = 3 * kLimit});
  auto& sender = add(2, {.input = 2 * kLimit});
  EXPECT_EQ(limit_.take_victim(now_), 2U);
  limit_.close(sender);
  add(3, {.output = kLimit / 2});
  EXPECT_FALSE(limit_.take_victim(now_) || limit_.is_congested());
  limit_.lend_to_subscriptions(kLimit);
  EXPECT_EQ(limit_.take_victim(now_), 1U);
}

TEST_F(BufferLimitTest, ManySlowReaders_DoNotEachGetASecond) {
  EXPECT_EQ(stall(), 1050ms);
  EXPECT_EQ(stall(), 50ms);
  now_ += 10s;
  EXPECT_EQ(stall(), 1050ms);
}

TEST_F(BufferLimitTest, ClientWithNoEvict_HoldsNobodyUp) {
  const auto message = limit_.share(std::string(2 * kLimit, 'm'));
  add(1, {.output = 2 * kLimit, .common = message->size(), .is_kept = true});
  EXPECT_FALSE(limit_.is_congested() || limit_.take_victim(now_));
}

TEST_F(BufferLimitTest, SharedMessage_CountsOnceUntilItIsFreed) {
  auto message = limit_.share(std::string(kLimit / 2, 'm'));
  for (std::uint64_t client = 1; client < 100; ++client) add(client, {.common = message->size()});
  EXPECT_EQ(limit_.bytes(), kLimit / 2);
  EXPECT_FALSE(limit_.is_congested());
  message.reset();
  EXPECT_EQ(limit_.bytes(), 0U);
}

TEST_F(BufferLimitTest, OutputThatGrowsDuringACongestion_ClosesAClientAtOnce) {
  for (std::uint64_t client = 1; client <= 4; ++client) add(client, {.output = kLimit});
  EXPECT_TRUE(limit_.is_overrun() && limit_.take_victim(now_));
}

TEST_F(BufferLimitTest, LargeRequests_TakeTurnsAndAStalledOneIsPassed) {
  using testing::ElementsAre;
  add(1, {.input = kLimit});
  const BufferLimit::Usage begun{.input = 60'000, .upload = 60'000};
  auto& first = add(2, begun);
  add(3, begun);
  add(4, begun);
  EXPECT_FALSE(limit_.take_victim(now_));
  EXPECT_THAT(limit_.take_admitted(now_), ElementsAre(2));
  EXPECT_THAT(limit_.take_admitted(now_), ElementsAre());
  limit_.update(first, {});
  EXPECT_THAT(limit_.take_admitted(now_), ElementsAre(3));
  EXPECT_THAT(limit_.take_admitted(limit_.next_deadline()), ElementsAre(4));
}

}  // namespace
}  // namespace holdfast::node
