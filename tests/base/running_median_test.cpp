#include "base/running_median.hpp"

#include <gtest/gtest.h>

namespace holdfast {
namespace {

TEST(RunningMedian, TwoOutliers_AreIgnored) {
  RunningMedian median;
  for (const std::uint64_t sample : {70, 10, 12, 70, 70, 70, 99, 70, 10, 70}) {
    median.add(sample);
    EXPECT_EQ(median.value(), 70U);
  }
}

TEST(RunningMedian, LastingChange_IsFollowedWithTheThirdSample) {
  RunningMedian median;
  for (const std::uint64_t sample : {70, 50, 50}) median.add(sample);
  EXPECT_EQ(median.value(), 70U);
  median.add(50);
  EXPECT_EQ(median.value(), 50U);
}

}  // namespace
}  // namespace holdfast
