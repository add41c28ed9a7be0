#include "server/process/container_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "engine/config/memory_rules.h"
#include "engine/support/resident_size.h"

namespace holdfast::server {
namespace {

constexpr int64_t kContainerMb = 1 << 20;
constexpr uint64_t kHostBytes = uint64_t{16} << 30;

std::string WarningInContainer(int64_t maxmemory, uint64_t megabytes) {
  return ContainerWarning(maxmemory, megabytes << 20, kHostBytes).value_or("");
}

TEST(ContainerCheck, TheAdvisedValueIsTheLargestThatFits) {
  for (uint64_t bytes = 73 * kContainerMb; bytes < kHostBytes; bytes += bytes / 50 + 1) {
    const uint64_t advised = MaxmemoryThatFits(bytes);
    EXPECT_FALSE(ContainerWarning(static_cast<int64_t>(advised), bytes, kHostBytes)) << bytes;
    EXPECT_TRUE(ContainerWarning(static_cast<int64_t>(advised) + kContainerMb, bytes, kHostBytes))
        << bytes;
  }
}

TEST(ContainerCheck, TheWarningNamesTheValueToUse) {
  using testing::EndsWith;
  EXPECT_EQ(WarningInContainer(0, 1024),
            "maxmemory is not set, but the cgroup allows only 1024 MiB, so the kernel may kill the "
            "server: set 'maxmemory 853mb'");
  EXPECT_THAT(WarningInContainer(INT64_MAX, 1024), EndsWith("set 'maxmemory 853mb'"));
  EXPECT_THAT(WarningInContainer(-90, 1024), EndsWith("set 'maxmemory 853mb'"));
  EXPECT_EQ(WarningInContainer(-75, 1024), "");
  EXPECT_THAT(WarningInContainer(kContainerMb, 64),
              EndsWith("raise the cgroup's limit to 73 MiB and set 'maxmemory 8mb'"));
}

// Version 1 shows a huge number where version 2 says "max".
TEST(ContainerCheck, ACgroupWithoutALimitGivesNoWarning) {
  for (const uint64_t bytes : {kHostBytes, uint64_t{9223372036854771712U}, UINT64_MAX})
    EXPECT_FALSE(ContainerWarning(0, bytes, kHostBytes));
}

TEST(ContainerCheck, ADerivedMaxmemoryGivesNoWarning) {
  for (uint64_t bytes = 73 * kContainerMb; bytes < kHostBytes; bytes += bytes / 50 + 1) {
    const uint64_t derived =
        config::ShareOfStore({.available_bytes = bytes, .has_cgroup_limit = true});
    EXPECT_FALSE(ContainerWarning(static_cast<int64_t>(derived), bytes, kHostBytes)) << bytes;
  }
}

}  // namespace
}  // namespace holdfast::server
