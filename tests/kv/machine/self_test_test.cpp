#include "kv/machine/self_test.hpp"

#include <gtest/gtest.h>

#include <cfenv>

namespace holdfast::kv {
namespace {

TEST(SelfTest, ThisBuild_HasTheKnownResults) {
  EXPECT_EQ(self_test(), std::nullopt);
}

TEST(SelfTest, ProcessorRoundsOtherwise_IsNoticed) {
  // Run with normal rounding first. The first call creates interpreters and tables that later tests
  // share, and those must not be built with the wrong rounding.
  ASSERT_EQ(self_test(), std::nullopt);
  std::fesetround(FE_UPWARD);
  const auto failed = self_test();
  std::fesetround(FE_TONEAREST);
  EXPECT_NE(failed, std::nullopt);
}

}  // namespace
}  // namespace holdfast::kv
