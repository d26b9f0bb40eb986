#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "commands/commands.hpp"
#include "commands/sim_report.hpp"

namespace holdfast::lab {
namespace {

// Returns the exit code.
int sim(std::vector<std::string> args) {
  args.insert(args.begin(), {"holdfast-lab", "sim"});
  std::vector<char*> argv;
  for (std::string& arg : args) argv.push_back(arg.data());
  return run(static_cast<int>(argv.size()), argv.data());
}

TEST(SimCommand, CommandThatRepeatsARun_HasAllItsSettings) {
  SimSettings settings;
  EXPECT_EQ(command_of(settings, 7), "holdfast-lab sim --seed 7");
  settings.nodes = 5;
  settings.duration_ms = 6668.123;
  settings.plant = "logs-merged";
  settings.keep = {2, 14};
  EXPECT_EQ(command_of(settings, 7),
            "holdfast-lab sim --seed 7 --nodes 5 --duration 6668.123 --plant logs-merged "
            "--keep 2,14");
  settings.keep->clear();
  EXPECT_TRUE(command_of(settings, 7).ends_with(" --keep none"));
}

TEST(SimCommand, ShardsThatARunCannotHave_AreRefused) {
  EXPECT_EQ(sim({"--shards", "0"}), 2);
  EXPECT_EQ(sim({"--shards", "1", "--tool", "shard"}), 2);
  EXPECT_EQ(sim({"--shards", "2", "--show-shard", "3"}), 2);
}

TEST(SimCommand, Scenario_IsListedAndRunsByItsName) {
  testing::internal::CaptureStdout();
  EXPECT_EQ(sim({"--list"}), 0);
  EXPECT_TRUE(testing::internal::GetCapturedStdout().contains("InitialElection"));
  testing::internal::CaptureStdout();
  EXPECT_EQ(sim({"--scenario=InitialElection", "--seed=3"}), 0);
  EXPECT_TRUE(
      testing::internal::GetCapturedStdout().contains("InitialElection passed with seed 3"));
  EXPECT_EQ(sim({"--scenario=Unknown"}), 2);
}

// The numbers of faults have a meaning only for a single seed.
TEST(SimCommand, KeepWithSeveralSeeds_IsRefused) {
  EXPECT_EQ(sim({"--seeds", "2", "--keep", "1"}), 2);
  EXPECT_EQ(sim({"--seed", "1", "--keep", "one"}), 2);
}

}  // namespace
}  // namespace holdfast::lab
