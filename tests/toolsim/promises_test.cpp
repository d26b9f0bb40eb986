#include <gtest/gtest.h>

#include "sim/run.hpp"
#include "toolsim/workloads.hpp"

namespace holdfast::sim {
namespace {

struct DefectOfRelays {
  const char* name;
  const char* workload;
  const char* complaint;
};

void PrintTo(const DefectOfRelays& defect, std::ostream* out) {
  *out << defect.name;
}

// Under older rules, nodes forward as release 0.4.0 does. Its known defects test the checkers.
class CheckersOfPromises : public testing::TestWithParam<DefectOfRelays> {};

TEST_P(CheckersOfPromises, FindTheDefectOfRelays) {
  std::string others;
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    Plan plan = plan_of_seed(seed, GetParam().workload, 2);
    plan.replica.rules = kv::feature::kShards.since;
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
    testing::Values(DefectOfRelays{"Probe", "unknown", "in spite of a probe"},
                    DefectOfRelays{"StalledNode", "waiting", "has taken a job"},
                    DefectOfRelays{"IdleWorker", "waiting", "has got UNKNOWN"},
                    DefectOfRelays{"StreamReader", "waiting", "XREAD has got no job"},
                    DefectOfRelays{"JobBeforeData", "jobs", "before its data"},
                    DefectOfRelays{"History", "history", "instead of"},
                    DefectOfRelays{"Events", "events", " follows "},
                    DefectOfRelays{"StaleCache", "tracking", "is still cached"},
                    DefectOfRelays{"MissingScript", "evalsha", "without its script"}),
    testing::PrintToStringParamName());

}  // namespace
}  // namespace holdfast::sim
