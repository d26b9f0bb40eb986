#include "node/moves/move_pace.hpp"

#include <gtest/gtest.h>

#include <deque>

#include "node/shards/clock_offset.hpp"

namespace holdfast::node {
namespace {

using namespace std::chrono_literals;

// Simulates ten seconds of a slot move, and returns the percentage of that time in which the target
// is storing chunks. `distance` is the network's round-trip time. A client sends a request every
// `client_pause`.
std::int64_t busy_percent(Duration distance, Duration per_chunk, Duration client_pause) {
  MovePace pace;
  std::deque<MovePace::Chunk> under_way;
  Instant busy_until, next_request;
  Duration busy{};
  for (Instant now; now < Instant() + 10s; now += 500us) {
    while (!under_way.empty() && under_way.front().sent_at + under_way.front().round_trip <= now) {
      under_way.front().met_clients = now >= next_request;
      if (now >= next_request) next_request = now + client_pause;
      pace.confirmed(under_way.front());
      under_way.pop_front();
    }
    while (pace.allows(now, under_way.size())) {
      busy_until = std::max(busy_until, now) + per_chunk;
      busy += per_chunk;
      under_way.push_back({now, busy_until - now + distance, busy_until - now, false});
    }
  }
  return 100 * busy / 10s;
}

TEST(MovePace, WithoutClients_TargetIsAlwaysBusy) {
  EXPECT_GE(busy_percent(1ms, 5ms, 1h), 98);
}

TEST(MovePace, WithAClient_TakesAQuarterOfTheTime) {
  for (const Duration per_chunk : {2ms, 5ms, 50ms})
    EXPECT_EQ(busy_percent(1ms, per_chunk, 0ms), 25);
}

TEST(MovePace, RareRequests_SlowTheMoveLittle) {
  EXPECT_GE(busy_percent(1ms, 5ms, 3s), 70);
}

TEST(MovePace, DistantTarget_HasSeveralChunksUnderWay) {
  EXPECT_GE(busy_percent(80ms, 2ms, 0ms), 5);
  EXPECT_LE(busy_percent(80ms, 2ms, 0ms), 25);
}

TEST(ClockOffset, DelayedReportIsIgnored_ButAClockThatWasSetBackIsNot) {
  ClockOffset offset;
  offset.add(Instant() + 1s, -1);
  offset.add(Instant() + 3s, -700);
  EXPECT_EQ(offset.ahead_ms(), -1);
  offset.add(Instant() + 5s, -700);
  EXPECT_EQ(offset.ahead_ms(), -700);
}

}  // namespace
}  // namespace holdfast::node
