#include "engine/core/write_verdict.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace holdfast {
namespace {

TEST(WriteVerdict, ASnapshotThatLacksSpaceStopsWritesUnlessRoomIsExpected) {
  WriteVerdict verdict;
  verdict.Set(WriteVerdict::kExpectsRoom, true);
  EXPECT_FALSE(verdict.StopsWrites());
  verdict.Set(WriteVerdict::kSnapshotsLackRoom, true);
  EXPECT_EQ(verdict.Refusal({.writes = true}), "");
  verdict.Set(WriteVerdict::kSnapshotsFail, true);
  EXPECT_TRUE(verdict.Refusal({.writes = true}).starts_with("MISCONF "));
  verdict.Set(WriteVerdict::kSnapshotsFail, false);
  verdict.Set(WriteVerdict::kExpectsRoom, false);
  EXPECT_TRUE(verdict.Refusal({.writes = true}).starts_with("MISCONF "));
}

TEST(WriteVerdict, DeletionsWaitForTheNextMeasurementAfterABurst) {
  WriteVerdict verdict;
  verdict.AdmitUpTo(1000, 2000, 150);
  EXPECT_TRUE(verdict.TryAdmit(100, false));
  EXPECT_TRUE(verdict.TryAdmit(100, false));
  EXPECT_FALSE(verdict.TryAdmit(100, false));
  EXPECT_TRUE(verdict.TryAdmit(100, true));
  verdict.AdmitUpTo(1000, 2000, 150);
  EXPECT_TRUE(verdict.TryAdmit(100, false));
}

TEST(WriteVerdict, DeletionsWithOnlyABurstLeaveTheWritersTheirBytes) {
  WriteVerdict verdict;
  verdict.AdmitUpTo(100, WriteVerdict::kOnlyBurst, 150);
  EXPECT_TRUE(verdict.TryAdmit(200, false));
  EXPECT_FALSE(verdict.TryAdmit(1, false));
  EXPECT_TRUE(verdict.TryAdmit(100, true));
  EXPECT_EQ(verdict.admitted_bytes(), 100U);
}

TEST(WriteVerdict, ARewrittenRowUsesUpTheBurst) {
  WriteVerdict verdict;
  verdict.SetRowBytes(1000);
  verdict.AdmitUpTo(100, WriteVerdict::kOnlyBurst, 500);
  EXPECT_TRUE(verdict.TryAdmit(10, false));
  verdict.ChargeRow();
  EXPECT_FALSE(verdict.TryAdmit(10, false));
}

TEST(WriteVerdict, AWriteGetsMoreOfTheReservedBytesTheLongerItHasWaited) {
  WriteVerdict verdict;
  verdict.AdmitUpTo(1000, 1000, 1000, /*reserved=*/600);
  const auto admitted_after = [&verdict](int64_t waited_ms) {
    while (verdict.TryAdmit(10, true, waited_ms)) continue;
    return verdict.admitted_bytes();
  };
  EXPECT_EQ(admitted_after(0), 400U);
  EXPECT_TRUE(verdict.TryAdmit(10, /*adds_data=*/false, 0));
  EXPECT_EQ(admitted_after(60), 700U);
  EXPECT_EQ(admitted_after(0), 700U);
  EXPECT_EQ(admitted_after(300), 900U);
  EXPECT_EQ(admitted_after(1000), 1000U);
}

}  // namespace
}  // namespace holdfast
