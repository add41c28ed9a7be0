#include "aof/write/space_claim.h"

#include <gtest/gtest.h>
#include <sys/resource.h>

#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <string>

namespace holdfast::aof {
namespace {

class SpaceClaimTest : public testing::Test {
 protected:
  static constexpr uint64_t kProbedBytes = uint64_t{4} << 20;
  static constexpr ProbeLimits kProbe = {kProbedBytes, kProbedBytes, kProbedBytes};

  void SetUp() override { ASSERT_NE(::mkdtemp(directory_.data()), nullptr); }
  void TearDown() override { std::filesystem::remove_all(directory_); }

  std::string directory_ = std::filesystem::temp_directory_path() / "holdfast-claim-XXXXXX";
};

TEST_F(SpaceClaimTest, AProbeLeavesNoFile) {
  const ProbeResult result = ProbeSpace(directory_, kProbe);
  EXPECT_EQ(result.granted_bytes, kProbedBytes);
  EXPECT_FALSE(result.reached_quota);
  EXPECT_TRUE(std::filesystem::is_empty(directory_));
}

TEST_F(SpaceClaimTest, AMissingDirectoryIsNoQuota) {
  const ProbeResult result = ProbeSpace(directory_ + "/missing", kProbe);
  EXPECT_EQ(result.granted_bytes, 0U);
  EXPECT_FALSE(result.reached_quota);
}

TEST_F(SpaceClaimTest, AProbeStaysWithinTheLimitOnTheSizeOfAFile) {
  struct rlimit usual = {};
  ASSERT_EQ(::getrlimit(RLIMIT_FSIZE, &usual), 0);
  const struct rlimit lowered = {.rlim_cur = kProbedBytes / 4, .rlim_max = usual.rlim_max};
  ASSERT_EQ(::setrlimit(RLIMIT_FSIZE, &lowered), 0);
  const ProbeResult result = ProbeSpace(directory_, kProbe);
  ASSERT_EQ(::setrlimit(RLIMIT_FSIZE, &usual), 0);
  EXPECT_EQ(result.granted_bytes, kProbedBytes / 4);
  EXPECT_FALSE(result.reached_quota);
}

}  // namespace
}  // namespace holdfast::aof
