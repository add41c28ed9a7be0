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
  verdict.AdmitUpTo(100, WriteVerdict::kNoSharedBound, 150);
  EXPECT_TRUE(verdict.TryAdmit(200, false));
  EXPECT_FALSE(verdict.TryAdmit(1, false));
  EXPECT_TRUE(verdict.TryAdmit(100, true));
  EXPECT_EQ(verdict.admitted_bytes(), 100U);
}

TEST(WriteVerdict, ARewrittenRowUsesUpTheBurst) {
  WriteVerdict verdict;
  verdict.AdmitUpTo(100, WriteVerdict::kNoSharedBound, 500);
  EXPECT_TRUE(verdict.TryAdmit(10, false));
  verdict.ChargeDirtied(1000, false);
  EXPECT_FALSE(verdict.TryAdmit(10, false));
  EXPECT_TRUE(verdict.TryAdmit(10, true));
}

TEST(WriteVerdict, LaterBurstsPayForALargeDeletionButNotForLong) {
  const auto bursts_until_admitted = [](uint64_t bytes) {
    WriteVerdict verdict;
    verdict.AdmitUpTo(100, WriteVerdict::kNoSharedBound, 500);
    EXPECT_TRUE(verdict.TryAdmit(bytes, false));
    int bursts = 0;
    for (; !verdict.TryAdmit(1, false); ++bursts)
      verdict.AdmitUpTo(100, WriteVerdict::kNoSharedBound, 500);
    return bursts;
  };
  EXPECT_EQ(bursts_until_admitted(600), 1);
  EXPECT_EQ(bursts_until_admitted(1600), 3);
  EXPECT_EQ(bursts_until_admitted(1'000'000), 17);
}

TEST(WriteVerdict, WritersCountWithTheLargerOfTheirLoggedAndTheirDirtiedBytes) {
  WriteVerdict verdict;
  verdict.AdmitUpTo(1000, WriteVerdict::kNoSharedBound, 500);
  EXPECT_TRUE(verdict.TryAdmit(600, true));
  verdict.ChargeDirtied(500, true);
  EXPECT_EQ(verdict.admitted_bytes(), 600U);
  verdict.ChargeDirtied(500, true);
  EXPECT_EQ(verdict.admitted_bytes(), 1000U);
  EXPECT_FALSE(verdict.TryAdmit(1, true));
}

TEST(WriteVerdict, BytesThatWereLoggedBeforeAGrantDoNotPayForLaterChanges) {
  WriteVerdict verdict;
  verdict.AdmitUpTo(1000, WriteVerdict::kNoSharedBound, 500);
  EXPECT_TRUE(verdict.TryAdmit(600, true));
  verdict.AdmitUpTo(1600, WriteVerdict::kNoSharedBound, 500);
  verdict.ChargeDirtied(500, true);
  EXPECT_EQ(verdict.admitted_bytes(), 1100U);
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
