#include "server/cgroup.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace holdfast::server {
namespace {

class Cgroup : public testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(::mkdtemp(root_.data()), nullptr); }
  void TearDown() override { std::filesystem::remove_all(root_); }

  void write(const std::string& path, const std::string& text) {
    std::filesystem::create_directories(std::filesystem::path(root_ + path).parent_path());
    std::ofstream(root_ + path) << text << "\n";
  }

  std::string root_ = testing::TempDir() + "cgroup-XXXXXX";
};

TEST_F(Cgroup, Version2_TheLowestLimitOfTheGroupAndItsParentsCounts) {
  EXPECT_EQ(cgroup_memory_limit(root_), std::nullopt);
  write("/proc/self/cgroup", "0::/a/b:c");
  write("/proc/self/mountinfo", "30 24 0:26 / /cg rw shared:4 - cgroup2 cgroup2 rw,nsdelegate");
  write("/cg/a/b:c/memory.max", "max");
  EXPECT_EQ(cgroup_memory_limit(root_), std::nullopt);
  write("/cg/a/memory.max", "5000");
  EXPECT_EQ(cgroup_memory_limit(root_), 5000);
  write("/cg/a/b:c/memory.max", "4000");
  EXPECT_EQ(cgroup_memory_limit(root_), 4000);
  write("/cg/a/memory.high", "3000");
  EXPECT_EQ(cgroup_memory_limit(root_), 3000);
}

TEST_F(Cgroup, Version2InAContainer_TheLimitIsAtTheTop) {
  write("/proc/self/cgroup", "0::/");
  write("/proc/self/mountinfo", "30 24 0:26 / /cg ro - cgroup2 cgroup rw");
  write("/cg/memory.max", "5000");
  EXPECT_EQ(cgroup_memory_limit(root_), 5000);
}

TEST_F(Cgroup, Version1InAContainer_TheLimitOfAnInvisibleParentCounts) {
  write("/proc/self/cgroup", "5:cpu:/other\n4:blkio,memory:/docker/1\n0::/");
  write("/proc/self/mountinfo",
        "39 36 0:35 /other /cg/cpu rw - cgroup cgroup rw,cpu\n"
        "40 36 0:36 /docker/1 /cg/memory rw - cgroup cgroup rw,blkio,memory");
  write("/cg/memory/memory.limit_in_bytes", "9223372036854771712");
  EXPECT_EQ(cgroup_memory_limit(root_), std::nullopt);
  write("/cg/memory/memory.stat", "cache 1\nhierarchical_memory_limit 7000\ntotal_cache 1");
  EXPECT_EQ(cgroup_memory_limit(root_), 7000);
}

TEST_F(Cgroup, ProcessorQuota_IsRoundedUp) {
  write("/proc/self/cgroup", "3:cpu,cpuacct:/\n0::/a");
  write("/proc/self/mountinfo",
        "30 24 0:26 / /cg rw - cgroup2 cgroup2 rw\n"
        "39 36 0:35 / /old rw - cgroup cgroup rw,cpu,cpuacct");
  write("/cg/a/cpu.max", "max 100000");
  write("/old/cpu.cfs_quota_us", "-1");
  write("/old/cpu.cfs_period_us", "100000");
  EXPECT_EQ(cgroup_processor_limit(root_), std::nullopt);
  write("/cg/a/cpu.max", "250000 100000");
  EXPECT_EQ(cgroup_processor_limit(root_), 3);
  write("/old/cpu.cfs_quota_us", "50000");
  EXPECT_EQ(cgroup_processor_limit(root_), 1);
}

TEST(MemoryLimitWarning, MaxmemoryIsMissingOrTooHigh_NamesBoth) {
  using testing::HasSubstr;
  using testing::Optional;
  EXPECT_EQ(memory_limit_warning(0, std::nullopt), std::nullopt);
  EXPECT_EQ(memory_limit_warning(200 << 20, 300 << 20), std::nullopt);
  EXPECT_THAT(memory_limit_warning(0, 300 << 20),
              Optional(HasSubstr("to 300 MiB, but --maxmemory is not set")));
  EXPECT_THAT(memory_limit_warning(400 << 20, 300 << 20),
              Optional(HasSubstr("to 300 MiB, but --maxmemory is 400 MiB")));
}

}  // namespace
}  // namespace holdfast::server
