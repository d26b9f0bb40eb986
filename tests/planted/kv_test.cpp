#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "commands/planted_bugs.hpp"
#include "kv/snapshots.hpp"

namespace holdfast::kv {
namespace {

// Random histories must find each bug within this many seeds. Without a bug, all of these seeds
// must pass.
constexpr std::uint64_t kSeeds = 5;

std::string name_of(Bug bug) {
  std::string name(bug.name());
  std::ranges::replace(name, '-', '_');
  return name;
}

class PlantedInSnapshots : public testing::TestWithParam<Bug> {
 protected:
  void TearDown() override { plant(std::nullopt); }
};

TEST_P(PlantedInSnapshots, Bug_IsFound) {
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    plant(std::nullopt);
    ASSERT_EQ(check_random_snapshots(seed), "") << "seed " << seed << " without the bug";
    plant(GetParam());
    if (const std::string broken = check_random_snapshots(seed); !broken.empty()) {
      RecordProperty("broken", broken);
      return;
    }
  }
  FAIL() << "no seed found the bug";
}

INSTANTIATE_TEST_SUITE_P(Of, PlantedInSnapshots,
                         testing::Values(Bug("snapshot-slot-changed"),
                                         Bug("snapshot-without-sessions"),
                                         Bug("snapshot-without-scripts")),
                         [](const auto& bug) { return name_of(bug.param); });

}  // namespace
}  // namespace holdfast::kv
