#include <gtest/gtest.h>

#include "base/planted.hpp"
#include "storage/log/reusing_log.hpp"

namespace holdfast::storage {
namespace {

// A whole simulated cluster seldom loses power just while its log changes to another file.
TEST(PlantedInLog, BugsOfReusedFiles_AreFoundByPowerCuts) {
  if (!kHasPlantedBugs) GTEST_SKIP() << "needs a build with planted bugs";
  for (const Bug bug : {Bug::kOldRecordsAccepted, Bug::kReusedHeaderNotSynced}) {
    plant(bug);
    EXPECT_FALSE(reuse_survives_power_cuts());
  }
  plant(Bug::kNone);
}

}  // namespace
}  // namespace holdfast::storage
