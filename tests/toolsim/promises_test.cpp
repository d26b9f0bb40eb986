#include <gtest/gtest.h>

#include "sim/run.hpp"
#include "toolsim/workloads.hpp"

namespace holdfast::sim {
namespace {

struct WeaknessOfOldRules {
  const char* name;
  const char* workload;
  const char* complaint;
};

void PrintTo(const WeaknessOfOldRules& defect, std::ostream* out) {
  *out << defect.name;
}

// Tests that the workloads can detect a violation, by running them under the rules of release
// 0.4.0. Those have known weaknesses: forwarded writes carry neither an epoch nor their scripts.
// Workloads that are not listed here are tested with planted bugs.
class CheckersOfPromises : public testing::TestWithParam<WeaknessOfOldRules> {};

TEST_P(CheckersOfPromises, FindTheWeaknessOfOldRules) {
  std::string others;
  for (std::uint64_t seed = 1; seed <= 800; ++seed) {
    Plan plan = plan_of_seed(seed, GetParam().workload, 2);
    plan.replica.rules = kv::feature::kShards.since;
    plan.begins_old = false;
    plan.faults.clear();
    plan.nodes = 3;
    plan.spares = 0;
    const std::optional<std::string> violation = run(plan).violation;
    if (violation && violation->contains(GetParam().complaint)) return;
    if (violation) others += *violation + "\n";
  }
  FAIL() << "no seed shows it\n" << others;
}

INSTANTIATE_TEST_SUITE_P(
    All, CheckersOfPromises,
    testing::Values(WeaknessOfOldRules{"Probe", "unknown", "in spite of a probe"},
                    WeaknessOfOldRules{"JobBeforeData", "jobs", "before its data"},
                    WeaknessOfOldRules{"MissingScript", "evalsha", "without its script"}),
    testing::PrintToStringParamName());

}  // namespace
}  // namespace holdfast::sim
