#include <gtest/gtest.h>

#include "kv/shard_commands/recovery_commands.hpp"

namespace holdfast::kv {
namespace {

ShardState listed_as(std::uint64_t shard) {
  ShardState state{.own = ShardId(shard), .catalog_version = 5};
  state.groups[state.own].cluster = 7;
  return state;
}

TEST(ShardSuspicion, CheckBehindTheKnownCommit_ClearsADeposedLeader) {
  const Suspicion suspicion{.reason = StopReason::kPutBack, .committed = Index(40)};
  EXPECT_FALSE(suspicion.holds(listed_as(2), Index(41)));
  EXPECT_TRUE(suspicion.holds(listed_as(2), Index(40)));
}

TEST(ShardSuspicion, AcceptedLoss_IsNotHeldAgainstTheShardAgain) {
  ShardState state = listed_as(2);
  state.recovery.generation = 8;
  EXPECT_FALSE((Suspicion{StopReason::kPutBack, 0, 7, Index(UINT64_MAX)}.holds(state, Index(9))));
  EXPECT_TRUE((Suspicion{StopReason::kPutBack, 0, 9, Index(1)}.holds(state, Index(9))));
}

TEST(ShardSuspicion, NewerCatalog_ShowsALossOnlyAtTheHomeShard) {
  EXPECT_TRUE((Suspicion{StopReason::kPutBack, 6}.holds(listed_as(1), Index(9))));
  EXPECT_FALSE((Suspicion{StopReason::kPutBack, 5}.holds(listed_as(1), Index(9))));
  EXPECT_FALSE((Suspicion{StopReason::kPutBack, 6}.holds(listed_as(2), Index(9))));
}

TEST(ShardSuspicion, WitnessWithAnOldCatalog_DoesNotStopTheSuccessor) {
  ShardState state = listed_as(2);
  EXPECT_TRUE((Suspicion{StopReason::kReplaced, 6}.holds(state, Index(9))));
  EXPECT_FALSE((Suspicion{StopReason::kReplaced, 4}.holds(state, Index(9))));
  EXPECT_FALSE(Suspicion{StopReason::kUnlisted}.holds(listed_as(1), Index(9)));
  state.catalog_version = 0;
  EXPECT_FALSE((Suspicion{StopReason::kReplaced, 4}.holds(state, Index(9))));
}

TEST(ShardSuspicion, StopOfAnEmptyCluster_OutlivesASnapshotButNoRestore) {
  ShardState stopped;
  stopped.recovery.stop = StopReason::kUnlisted;
  ShardState loaded;
  ASSERT_TRUE(loaded.restore(stopped.encoded()));
  EXPECT_EQ(loaded.recovery.stop, StopReason::kUnlisted);
  loaded.forget_nodes();
  EXPECT_EQ(loaded.encoded(), "");
}

}  // namespace
}  // namespace holdfast::kv
