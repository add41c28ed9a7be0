#include "engine/support/group_memory_limit.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

namespace holdfast::engine_test {
namespace {

class GroupMemoryLimitTest : public testing::Test {
 protected:
  void SetUp() override {
    root_ = testing::TempDir() + "groups-" +
            testing::UnitTest::GetInstance()->current_test_info()->name();
    std::filesystem::remove_all(root_);
  }
  void TearDown() override { std::filesystem::remove_all(root_); }
  void Put(const std::string& path, const std::string& text) {
    const std::filesystem::path whole = root_ + path;
    std::filesystem::create_directories(whole.parent_path());
    std::ofstream(whole) << text << "\n";
  }

  std::string root_;
};

TEST_F(GroupMemoryLimitTest, IsOfTheProcesssOwnGroupOrOfOneAboveIt) {
  EXPECT_EQ(GroupMemoryLimit(root_), UINT64_MAX);
  Put("/proc/self/cgroup", "0::/system.slice/holdfast.service");
  Put("/sys/fs/cgroup/system.slice/holdfast.service/memory.max", "max");
  EXPECT_EQ(GroupMemoryLimit(root_), UINT64_MAX);
  Put("/sys/fs/cgroup/system.slice/memory.max", "3000");
  EXPECT_EQ(GroupMemoryLimit(root_), 3000U);
  Put("/sys/fs/cgroup/system.slice/holdfast.service/memory.max", "2000");
  EXPECT_EQ(GroupMemoryLimit(root_), 2000U);
  Put("/sys/fs/cgroup/system.slice/other.service/memory.max", "1000");
  EXPECT_EQ(GroupMemoryLimit(root_), 2000U);
}

TEST_F(GroupMemoryLimitTest, OfAContainerIsAtTheTopOfWhatItSees) {
  Put("/sys/fs/cgroup/memory.max", "5000");
  EXPECT_EQ(GroupMemoryLimit(root_), 5000U);
  Put("/proc/self/cgroup", "0::/../../elsewhere");
  EXPECT_EQ(GroupMemoryLimit(root_), 5000U);
}

TEST_F(GroupMemoryLimitTest, IsReadInVersionOneToo) {
  Put("/proc/self/cgroup", "11:cpu,cpuacct:/a\n7:memory:/docker/1\n0::/");
  Put("/sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712");
  Put("/sys/fs/cgroup/memory/docker/1/memory.limit_in_bytes", "7000");
  EXPECT_EQ(GroupMemoryLimit(root_), 7000U);
}

TEST_F(GroupMemoryLimitTest, ProcessorsAreTheTimeThatAGroupGets) {
  EXPECT_EQ(GroupProcessors(root_), UINT64_MAX);
  Put("/proc/self/cgroup", "4:cpu,cpuacct:/docker/1\n0::/system.slice/holdfast.service");
  Put("/sys/fs/cgroup/cpu.max", "max 100000");
  Put("/sys/fs/cgroup/cpu/docker/1/cpu.cfs_quota_us", "-1");
  EXPECT_EQ(GroupProcessors(root_), UINT64_MAX);
  Put("/sys/fs/cgroup/system.slice/cpu.max", "400000 100000");
  EXPECT_EQ(GroupProcessors(root_), 4U);
  Put("/sys/fs/cgroup/system.slice/holdfast.service/cpu.max", "150000 100000");
  EXPECT_EQ(GroupProcessors(root_), 2U);
  Put("/sys/fs/cgroup/cpu/docker/1/cpu.cfs_quota_us", "50000");
  Put("/sys/fs/cgroup/cpu/docker/1/cpu.cfs_period_us", "100000");
  EXPECT_EQ(GroupProcessors(root_), 1U);
}

}  // namespace
}  // namespace holdfast::engine_test
