#include <gtest/gtest.h>

#include "kv/store/session.hpp"

namespace holdfast::kv {
namespace {

// The limits that docs/exactly-once.md states.
TEST(ExactlyOnceDocument, Limits_AreTheDefaults) {
  const Limits limits;
  EXPECT_EQ(limits.session_ttl_ms, 3'600'000u);
  EXPECT_EQ(limits.sessions_max, 10'000u);
  EXPECT_EQ(limits.session_replies_max, 128u);
  EXPECT_EQ(limits.session_reply_bytes_max, 1u << 20);
  EXPECT_EQ(limits.reply_bytes_max, 256u << 20);
}

}  // namespace
}  // namespace holdfast::kv
