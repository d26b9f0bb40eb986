#include "toolsim/tool_plan.hpp"

#include <gtest/gtest.h>

#include <map>

#include "sim/last_events.hpp"
#include "sim/swarm.hpp"

namespace holdfast::sim {
namespace {

Plan plan_with(std::string_view tool, std::uint64_t seed) {
  Plan plan = Plan::draw(seed);
  add_tool(plan, tool);
  return plan;
}

class Tool : public testing::TestWithParam<std::string> {};

TEST_P(Tool, FirstSeeds_BreakNothing) {
  SwarmOptions options;
  options.seeds = 6;
  options.adjust = [](Plan& plan) { add_tool(plan, GetParam()); };
  const SwarmResult result = swarm(options);
  EXPECT_EQ(result.broken_seed, std::nullopt) << "with holdfast-lab sim --tool " << GetParam();
  EXPECT_TRUE(result.counters.counts().contains("tools: " + GetParam() + " has succeeded"));
}

TEST_P(Tool, SameSeed_SameRunWithAndWithoutAnObserver) {
  const Plan plan = plan_with(GetParam(), 4);
  LastEvents last;
  EXPECT_EQ(run(plan, &last).hash, run(plan).hash);
}

INSTANTIATE_TEST_SUITE_P(Of, Tool, testing::ValuesIn(tool_names()),
                         [](const auto& tool) { return tool.param; });

TEST(ToolOfSeed, HundredSeeds_TryEachTool) {
  std::map<std::string_view, int> times;
  for (std::uint64_t seed = 1; seed <= 100; ++seed) ++times[tool_of_seed(seed)];
  for (const std::string& tool : tool_names())
    EXPECT_EQ(times[tool], tool == "shard" ? 10 : 4) << tool;
}

}  // namespace
}  // namespace holdfast::sim
