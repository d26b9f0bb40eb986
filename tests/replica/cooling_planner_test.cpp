#include "replica/cold/cooling_planner.hpp"

#include <gtest/gtest.h>

#include "kv/tiered_machine.hpp"

namespace holdfast::replica {
namespace {

TEST(CoolingPlannerTest, LastValuesWereReadAndNothingIsCold_TheNextTurnAppliesEntries) {
  Config config;
  config.tiering.batch_bytes = 1000;
  kv::TieredMachine cold;
  cold.run({"SET", "k", std::string(config.tiering.batch_bytes + 1, 'v')});
  cold.cool();
  const std::shared_ptr<kv::LoadedValues> loaded(&cold.file().loaded_values(), [](auto*) {});
  kv::Machine without_tiering;
  Output output;
  CoolingPlanner planner(config, 0, without_tiering.state(), output, loaded, 0);

  cold.run({"GET", "k"});
  ASSERT_TRUE(planner.has_grown_enough());
  planner.step(Instant(), {});
  ASSERT_FALSE(planner.is_active());
  EXPECT_FALSE(planner.has_grown_enough());
}

}  // namespace
}  // namespace holdfast::replica
