#include "health/moves.hpp"

#include <gtest/gtest.h>

namespace holdfast::health {
namespace {

std::string finding_on_clocks(std::int64_t second_ms, std::int64_t third_ms) {
  const auto found =
      examine_moves({.uptime_seconds = 60,
                     .shard = 1,
                     .shards = {{.shard = 2, .is_up = true, .clock_ahead_ms = second_ms},
                                {.shard = 3, .is_up = true, .clock_ahead_ms = third_ms}}});
  return found.empty() ? "" : found.front().text;
}

TEST(MoveChecks, ClocksThatDiffer_AreNamedWithTheirHarm) {
  EXPECT_EQ(finding_on_clocks(-20, 30), "");
  EXPECT_TRUE(
      finding_on_clocks(0, 300).contains("shard 1 is 300 ms behind that of shard 3. So the pause"));
  EXPECT_TRUE(finding_on_clocks(-600, 600).contains(
      "shard 2 is 1200 ms behind that of shard 3. So no slots"));
}

TEST(MoveChecks, RunningMove_IsToldWithWhatRemains) {
  EXPECT_EQ(moves_text({}), "");
  EXPECT_EQ(
      moves_text(
          {.coming = {{"2", "0-99"}}, .slots = 100, .left_bytes = 3 << 29, .left_seconds = 180}),
      "100 slots are moving to shard 2, with 1.5 GiB left, which takes about 3 minutes.");
}

}  // namespace
}  // namespace holdfast::health
