#include "raft/storm.hpp"

#include <gtest/gtest.h>

#include <cstdlib>

namespace holdfast::raft {
namespace {

#ifdef HOLDFAST_HAS_SANITIZER
constexpr std::uint64_t kUsualSeeds = 10;
#else
constexpr std::uint64_t kUsualSeeds = 40;
#endif

// The first seed and the end of the range. HOLDFAST_SEEDS=1000 runs the first thousand seeds, and
// HOLDFAST_SEED=77 runs that one only.
std::pair<std::uint64_t, std::uint64_t> seeds() {
  if (const char* one = std::getenv("HOLDFAST_SEED")) {
    const auto seed = std::strtoull(one, nullptr, 10);
    return {seed, seed + 1};
  }
  const char* count = std::getenv("HOLDFAST_SEEDS");
  return {1, 1 + (count != nullptr ? std::strtoull(count, nullptr, 10) : kUsualSeeds)};
}

struct StormSetup {
  const char* name;
  std::size_t nodes;
  NetworkConditions conditions;
  std::size_t voters = SIZE_MAX;
};

void PrintTo(const StormSetup& setup, std::ostream* out) {
  *out << setup.name;
}

class Storms : public testing::TestWithParam<StormSetup> {};

TEST_P(Storms, KeepRaftsPropertiesAndEnd) {
  const StormSetup& setup = GetParam();
  std::size_t committed = 0;
  std::size_t reads = 0;
  std::size_t leaders = 0;
  std::size_t changes = 0;
  std::size_t installs = 0;
  const auto [first, last] = seeds();
  for (std::uint64_t seed = first; seed < last; ++seed) {
    SCOPED_TRACE("HOLDFAST_SEED=" + std::to_string(seed));
    Storm storm(setup.nodes, seed, setup.voters);
    try {
      storm.run_for(4000, setup.conditions);
      EXPECT_TRUE(storm.recovers(10'000)) << "no progress in fair conditions";
    } catch (const std::exception& broken) {
      FAIL() << "broken: " << broken.what();
    }
    committed += storm.committed();
    reads += storm.reads_granted();
    leaders += storm.leaders();
    changes += storm.changes();
    installs += storm.installs();
  }
  RecordProperty("changes", static_cast<int>(changes));
  RecordProperty("installs", static_cast<int>(installs));
  // The storms prove nothing if too little happened in them.
  EXPECT_GT(committed, 20 * (last - first));
  EXPECT_GT(reads, 5 * (last - first));
  EXPECT_GE(leaders, last - first);
  EXPECT_GE(changes, setup.conditions.change > 0 ? 2 * (last - first) : 0);
  EXPECT_GE(installs, setup.conditions.snapshot > 0 ? (last - first) / 2 : 0);
}

INSTANTIATE_TEST_SUITE_P(
    Of, Storms,
    testing::Values(
        StormSetup{"Fair", 3, {}},
        StormSetup{"LossAndDuplicates", 3, {.loss = 0.15, .duplication = 0.15, .delay_ms_max = 30}},
        StormSetup{"Reordering", 5, {.duplication = 0.1, .delay_ms_max = 200}},
        StormSetup{
            "Crashes", 3, {.loss = 0.02, .delay_ms_max = 10, .disk_ms_max = 40, .crash = 0.001}},
        StormSetup{"Partitions", 5, {.loss = 0.02, .partition = 0.005}},
        StormSetup{"SlowDisks", 3, {.disk_ms_max = 400}},
        StormSetup{"Transfers", 3, {.loss = 0.05, .delay_ms_max = 20, .transfer = 0.01}},
        StormSetup{"OldMessages", 5, {.delay_ms_max = 20, .transfer = 0.002, .nonsense = 0.3}},
        StormSetup{"Snapshots",
                   3,
                   {.loss = 0.05,
                    .delay_ms_max = 20,
                    .disk_ms_max = 20,
                    .crash = 0.001,
                    .partition = 0.002,
                    .snapshot = 0.02}},
        StormSetup{
            "Changes", 5, {.loss = 0.05, .delay_ms_max = 20, .transfer = 0.002, .change = 0.01}, 3},
        StormSetup{"ChangesAndSnapshots",
                   5,
                   {.loss = 0.02,
                    .delay_ms_max = 20,
                    .disk_ms_max = 20,
                    .crash = 0.0002,
                    .transfer = 0.002,
                    .snapshot = 0.02,
                    .change = 0.05},
                   3},
        StormSetup{"EverythingAndChanges",
                   5,
                   {.loss = 0.1,
                    .duplication = 0.1,
                    .delay_ms_max = 60,
                    .disk_ms_max = 60,
                    .crash = 0.0005,
                    .partition = 0.002,
                    .transfer = 0.002,
                    .nonsense = 0.02,
                    .snapshot = 0.01,
                    .change = 0.05},
                   3},
        StormSetup{"Everything",
                   5,
                   {.loss = 0.1,
                    .duplication = 0.1,
                    .delay_ms_max = 60,
                    .disk_ms_max = 60,
                    .crash = 0.0005,
                    .partition = 0.002,
                    .transfer = 0.002,
                    .nonsense = 0.02}}),
    [](const auto& setup) { return std::string(setup.param.name); });

}  // namespace
}  // namespace holdfast::raft
