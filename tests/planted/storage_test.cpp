#include <gtest/gtest.h>

#include "commands/planted_bugs.hpp"
#include "node/cold_trials.hpp"
#include "storage/log/reusing_log.hpp"

namespace holdfast::storage {
namespace {

// These bugs show only if the power fails during the log's switch to another file. That is rare in
// a simulation of a whole cluster, so this test drives the log directly.
TEST(PlantedInLog, BugsOfReusedFiles_AreFoundByPowerCuts) {
  if (!kHasPlantedBugs) GTEST_SKIP() << "needs a build with planted bugs";
  for (const Bug bug : {Bug("old-records-accepted"), Bug("reused-header-not-synced")}) {
    plant(bug);
    EXPECT_FALSE(reuse_survives_power_cuts());
  }
  plant(std::nullopt);
}

TEST(PlantedInColdFiles, MissingSyncs_AreFoundByPowerCuts) {
  if (!kHasPlantedBugs) GTEST_SKIP() << "needs a build with planted bugs";
  for (const Bug bug : {Bug("cold-batch-not-synced"), Bug("cold-sync-failure-ignored"),
                        Bug("cold-name-not-synced"), Bug("cold-folder-not-synced")}) {
    plant(bug);
    EXPECT_FALSE(replica::appended_values_survive()) << bug.name();
  }
  for (const Bug bug : {Bug("received-cold-file-not-synced"), Bug("found-cold-file-not-synced")}) {
    plant(bug);
    EXPECT_FALSE(replica::received_files_survive()) << bug.name();
  }
  plant(std::nullopt);
}

// No seed finds this bug, because a value is also compared with the digest in its stub.
TEST(PlantedInColdFiles, SkippedChecksum_IsFoundByFlippedBits) {
  if (!kHasPlantedBugs) GTEST_SKIP() << "needs a build with planted bugs";
  plant(Bug("cold-checksum-skipped"));
  EXPECT_FALSE(replica::flipped_bits_are_found());
  plant(std::nullopt);
}

}  // namespace
}  // namespace holdfast::storage
