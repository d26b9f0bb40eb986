#include "server/monitoring/sensors.hpp"

#include <gtest/gtest.h>

#include "server/faulty_disk.hpp"

namespace holdfast::server {
namespace {

class SensorsTest : public testing::Test {
 protected:
  health::Host measure(const storage::Disk::Space& space) {
    disk_.report_space(space);
    sensors_.measure();
    return sensors_.read();
  }

  FaultyDisk disk_;
  Sensors sensors_{disk_, "/no/such/folder", 0, false};
};

TEST_F(SensorsTest, OtherProgramsFillTheDisk_TheMostThatTheFolderCouldTakeStays) {
  const auto most = [&](const storage::Disk::Space& space) {
    return measure(space).folder_bytes_max;
  };
  EXPECT_EQ(most({.size = 1000, .free = 900, .withheld = 50}), 0u) << "the reserve is not known";
  sensors_.set_reserve_bytes(60);
  EXPECT_EQ(most({.size = 1000, .free = 900, .withheld = 50}), 890u);
  EXPECT_EQ(most({.size = 1000, .free = 10, .withheld = 50}), 890u);
  EXPECT_EQ(most({.size = 1000, .free = 0, .withheld = 5}), 890u) << "root has filled it";
  EXPECT_EQ(most({.size = 400, .free = 100}), 890u) << "another volume of the pool has grown";
  EXPECT_EQ(most({.size = 2000, .free = 900, .withheld = 100}), 1840u) << "it was enlarged";
}

TEST_F(SensorsTest, RemovedFilesAreBeingFreed_TheirSpaceCountsAsFree) {
  EXPECT_EQ(measure({.size = 1000, .free = 100, .freeing = 300}).disk.free_bytes, 400u);
}

}  // namespace
}  // namespace holdfast::server
