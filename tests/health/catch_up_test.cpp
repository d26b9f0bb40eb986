#include "health/catch_up.hpp"

#include <gtest/gtest.h>

namespace holdfast::health {
namespace {

// Reports the node's applied index at time `second`, in a cluster that commits 100 entries a
// second. Returns whether the node now counts as caught up.
bool follows(CatchUp& catch_up, std::uint64_t second, std::uint64_t applied) {
  catch_up.update(Instant(std::chrono::seconds(second)), Index(100 * second), Index(applied));
  return catch_up.is_caught_up();
}

TEST(CatchUp, AlwaysALittleBehind_HasCaughtUpOnceTheFirstGoalIsApplied) {
  CatchUp catch_up;
  EXPECT_FALSE(follows(catch_up, 1, 90));
  for (std::uint64_t second = 2; second < 20; ++second) {
    EXPECT_TRUE(follows(catch_up, second, 100 * second - 10));
  }
  catch_up.reset();
  EXPECT_FALSE(follows(catch_up, 20, 1990));
}

TEST(CatchUp, AppliesAtHalfTheRate_IsBehindUntilItHasAll) {
  CatchUp catch_up;
  EXPECT_TRUE(follows(catch_up, 0, 0));
  for (std::uint64_t second = 1; second < 1000; ++second) {
    EXPECT_EQ(follows(catch_up, second, 50 * second), second < 11) << second;
  }
  EXPECT_TRUE(follows(catch_up, 1000, 100'000));
}

}  // namespace
}  // namespace holdfast::health
