#include "engine/config/memory_rules.h"

#include <gtest/gtest.h>

#include <array>
#include <string_view>

namespace holdfast::config {
namespace {

constexpr uint64_t Mebibytes(uint64_t count) { return count << 20; }

constexpr ProcessMemory kSmallContainer{.available_bytes = Mebibytes(256),
                                        .has_cgroup_limit = true};

class MemoryRules : public testing::Test {
 protected:
  MemoryRules() { config_.TrySetProcessMemory(kSmallContainer); }

  void Set(std::string_view name, std::string_view value) {
    ASSERT_TRUE(config_.Set(std::array{Setting{name, value}}).has_value());
  }
  uint64_t Limit() const { return MaxmemoryBytes(config_); }

  Config config_;
};

TEST_F(MemoryRules, TheShareFollowsTheCgroupOrTheMachine) {
  const auto in_cgroup = [](uint64_t megabytes) {
    return ShareOfStore({.available_bytes = Mebibytes(megabytes), .has_cgroup_limit = true});
  };
  EXPECT_EQ(in_cgroup(32), Mebibytes(8));
  EXPECT_EQ(in_cgroup(256), Mebibytes(170));
  EXPECT_EQ(in_cgroup(1024), Mebibytes(768));
  EXPECT_EQ(ShareOfStore({.available_bytes = Mebibytes(4096)}), Mebibytes(2048));
  EXPECT_EQ(ShareOfStore({}), 0U);
}

TEST_F(MemoryRules, EmbeddedStoresShareAQuarter) {
  ProcessMemory memory = kSmallContainer;
  memory.embedded_stores = 1;
  config_.TrySetProcessMemory(memory);
  EXPECT_EQ(Limit(), Mebibytes(64));
  uint64_t followed = 0;
  const Subscription follower = config_.AfterChange(
      {"maxmemory"}, [&followed](const Config& now) { followed = MaxmemoryBytes(now); });
  memory.embedded_stores = 2;
  config_.TrySetProcessMemory(memory);
  EXPECT_EQ(followed, Mebibytes(32));
}

TEST_F(MemoryRules, ALimitThatWouldDeleteKeysIsNotDerived) {
  EXPECT_EQ(Limit(), Mebibytes(170));
  Set("eviction-action", "drop");
  EXPECT_EQ(Limit(), 0U);
  Set("eviction-action", "spill");
  Set("max-disk-policy", "drop-coldest");
  EXPECT_EQ(Limit(), Mebibytes(170));
  Set("maxmemory-policy", "volatile-lru");
  EXPECT_EQ(Limit(), 0U);
  Set("maxmemory-policy", "allkeys-lru");
  Set("appendonly", "no");
  Set("save", "");
  EXPECT_EQ(Limit(), 0U);
}

TEST_F(MemoryRules, AChosenLimitStays) {
  Set("maxmemory", "0");
  Set("maxmemory-policy", "allkeys-lru");
  EXPECT_EQ(Limit(), 0U);
  EXPECT_EQ(config_.Integer("cold-collection-limit"), 0);
  Set("maxmemory", "170mb");
  EXPECT_FALSE(HasDerivedLimit(config_));
}

TEST_F(MemoryRules, RequestsGetAQuarterAndWhatTheBoundLeaves) {
  Set("maxmemory", "64mb");
  const RequestMemory memory = RequestMemoryOf(config_);
  EXPECT_EQ(memory.share_bytes, Mebibytes(16));
  EXPECT_EQ(memory.spare_bytes, Mebibytes(256 - 72 - 64));
  EXPECT_EQ(config_.Integer("cold-collection-limit"), Mebibytes(68));
  Set("cold-collection-limit", "0");
  Set("maxmemory", "32mb");
  EXPECT_EQ(config_.Integer("cold-collection-limit"), 0);
}

}  // namespace
}  // namespace holdfast::config
