#include "server/net/periodic_thread.hpp"

#include <gtest/gtest.h>

#include <atomic>

namespace holdfast::server {
namespace {

TEST(PeriodicThread, ShortPause_RepeatsTheStep) {
  std::atomic<int> steps = 0;
  const PeriodicThread thread(Duration(1), [&](auto&) {
    ++steps;
    steps.notify_one();
  });
  for (int seen = 0; seen < 3; seen = steps) steps.wait(seen);
  EXPECT_GE(steps, 3);
}

TEST(PeriodicThread, DestroyedDuringAPause_RunsAStepOnlyIfItWasWoken) {
  for (const bool wakes : {false, true}) {
    int steps = 0;
    {
      PeriodicThread thread(std::chrono::hours(1), [&](auto&) { ++steps; });
      if (wakes) thread.wake();
    }
    EXPECT_EQ(steps, wakes ? 1 : 0);
  }
}

}  // namespace
}  // namespace holdfast::server
