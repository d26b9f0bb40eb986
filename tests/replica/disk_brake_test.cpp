#include "replica/cold/disk_brake.hpp"

#include <gtest/gtest.h>

namespace holdfast::replica {
namespace {

// The reserve and a snapshot need 150 bytes, and a work space has 100.
class DiskBrakeTest : public testing::Test {
 protected:
  DiskBrakeTest() { brake.set_needs(3200, 50, 0); }

  void tidy(std::uint64_t free_bytes, bool is_freeing) {
    brake.note_tidied({.free_bytes = free_bytes, .reserve_bytes = 100}, is_freeing);
  }

  DiskBrake brake;
};

TEST_F(DiskBrakeTest, FreeSpaceShrinks_CompactionHurriesBeforeCoolingStops) {
  EXPECT_FALSE(brake.is_tight());
  tidy(349, true);
  EXPECT_TRUE(brake.is_tight() && !brake.is_on());
  brake.note_free(249);
  EXPECT_TRUE(brake.is_on());
}

TEST_F(DiskBrakeTest, NothingCanBeFreed_TheBrakeLetsGoUntilSomethingCan) {
  for (int i = 0; i < 10; ++i) tidy(200, true);
  EXPECT_TRUE(brake.is_on());
  for (int i = 0; i < 3; ++i) tidy(200, false);
  EXPECT_FALSE(brake.is_on());
  tidy(200, true);
  EXPECT_TRUE(brake.is_on());
}

}  // namespace
}  // namespace holdfast::replica
