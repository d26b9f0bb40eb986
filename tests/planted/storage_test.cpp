#include <gtest/gtest.h>

#include "base/planted.hpp"
#include "node/cold_trials.hpp"
#include "storage/log/reusing_log.hpp"

namespace holdfast::storage {
namespace {

// These bugs show only if the power fails during the log's switch to another file. That is rare in
// a simulation of a whole cluster, so this test drives the log directly.
TEST(PlantedInLog, BugsOfReusedFiles_AreFoundByPowerCuts) {
  if (!kHasPlantedBugs) GTEST_SKIP() << "needs a build with planted bugs";
  for (const Bug bug : {Bug::kOldRecordsAccepted, Bug::kReusedHeaderNotSynced}) {
    plant(bug);
    EXPECT_FALSE(reuse_survives_power_cuts());
  }
  plant(Bug::kNone);
}

TEST(PlantedInColdFiles, MissingSyncs_AreFoundByPowerCuts) {
  if (!kHasPlantedBugs) GTEST_SKIP() << "needs a build with planted bugs";
  for (const Bug bug : {Bug::kColdBatchNotSynced, Bug::kColdSyncFailureIgnored,
                        Bug::kColdNameNotSynced, Bug::kColdFolderNotSynced}) {
    plant(bug);
    EXPECT_FALSE(replica::appended_values_survive()) << static_cast<int>(bug);
  }
  for (const Bug bug : {Bug::kReceivedColdFileNotSynced, Bug::kFoundColdFileNotSynced}) {
    plant(bug);
    EXPECT_FALSE(replica::received_files_survive()) << static_cast<int>(bug);
  }
  plant(Bug::kNone);
}

// No seed finds this bug, because a value is also compared with the digest in its stub.
TEST(PlantedInColdFiles, SkippedChecksum_IsFoundByFlippedBits) {
  if (!kHasPlantedBugs) GTEST_SKIP() << "needs a build with planted bugs";
  plant(Bug::kColdChecksumSkipped);
  EXPECT_FALSE(replica::flipped_bits_are_found());
  plant(Bug::kNone);
}

}  // namespace
}  // namespace holdfast::storage
