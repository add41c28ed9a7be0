#include "eviction/waste_rule.h"

#include <gtest/gtest.h>

namespace holdfast::eviction {
namespace {

constexpr uint64_t kWasteLimit = uint64_t{1} << 30;
constexpr uint64_t kWasteStep = WasteRule::StepFor(kWasteLimit);

TEST(WasteRule, WasteThatFitsUnderTheLimitIsLeftAlone) {
  WasteRule rule;
  rule.NoteWaste(kWasteStep);
  EXPECT_FALSE(rule.ThreatensLimit(kWasteLimit, kWasteLimit, false));
  rule.NoteWaste(kWasteLimit / 4);
  EXPECT_FALSE(rule.ThreatensLimit(kWasteLimit / 2, kWasteLimit, false));
  EXPECT_TRUE(rule.ThreatensLimit(kWasteLimit - kWasteStep, kWasteLimit, false));
  EXPECT_FALSE(rule.ThreatensLimit(kWasteLimit, UINT64_MAX, true));
}

TEST(WasteRule, APassToleratesMoreWasteAsItProceeds) {
  WasteRule rule;
  rule.NoteWaste(2 * kWasteStep);
  EXPECT_EQ(rule.ExcessBytes(kWasteLimit, kWasteLimit, 0), kWasteStep);
  EXPECT_EQ(rule.ExcessBytes(kWasteLimit, kWasteLimit, 0.5), kWasteStep / 2);
  EXPECT_EQ(rule.ExcessBytes(2 * kWasteLimit, kWasteLimit, 1), kWasteStep);
  rule.NoteWaste(3 * kWasteStep);
  EXPECT_EQ(rule.ExcessBytes(kWasteLimit, kWasteLimit, 7), kWasteStep);
}

TEST(WasteRule, WasteThatNoPassRemovesNeitherStartsPassesNorSlowsWriters) {
  WasteRule rule;
  rule.NoteWaste(5 * kWasteStep);
  rule.NotePass(kWasteStep, kWasteStep);
  EXPECT_TRUE(rule.ThreatensLimit(kWasteLimit, kWasteLimit, false));
  rule.NotePass(0, kWasteStep);
  EXPECT_FALSE(rule.ThreatensLimit(kWasteLimit, kWasteLimit, false));
  EXPECT_TRUE(rule.ThreatensLimit(kWasteLimit, kWasteLimit, true));
  EXPECT_EQ(rule.ExcessBytes(kWasteLimit, kWasteLimit, 0), 0);
  rule.NoteWaste(0);
  rule.NoteWaste(2 * kWasteStep);
  EXPECT_TRUE(rule.ThreatensLimit(kWasteLimit, kWasteLimit, false));
}

}  // namespace
}  // namespace holdfast::eviction
