#include "engine/persistence/disk/reserve_plan.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace holdfast {
namespace {

constexpr uint64_t kPlanMb = 1'000'000;

// The store holds the reserve that it wants, and `free_mb` are free beside it.
ReservePlan PlanWith(uint64_t tier_mb, uint64_t pending_mb, uint64_t free_mb) {
  ReservePlan plan{{.total = tier_mb * kPlanMb,
                    .tier = tier_mb * kPlanMb,
                    .pending = pending_mb * kPlanMb,
                    .free = 500 * kPlanMb}};
  plan.usage.reserve = plan.ReserveTarget();
  plan.usage.free = free_mb * kPlanMb;
  return plan;
}

TEST(ReservePlan, OnlyATinyStoreOnALargeVolumeHoldsNoReserve) {
  EXPECT_EQ(PlanWith(1, 0, 20'000).ReserveTarget(), 0u);
  for (const ReservePlan& plan : {PlanWith(1, 0, 500), PlanWith(3, 0, 20'000),
                                  PlanWith(100, 50, 20'000), PlanWith(5120, 2000, 20'000)}) {
    EXPECT_GE(plan.ReserveTarget(), plan.Needed());
    EXPECT_LT(plan.ReserveTarget(), plan.Needed() + plan.Needed() / 8 + 70 * kPlanMb);
  }
}

TEST(ReservePlan, AStoreWithoutATierDoesNotHoldASecondCopyOfLargeData) {
  ReservePlan plan = PlanWith(0, 5000, 20'000);
  plan.usage.lacks_tier = true;
  EXPECT_LT(plan.ReserveTarget(), 400 * kPlanMb);
  plan.usage.pending = 200 * kPlanMb;
  EXPECT_GE(plan.ReserveTarget(), plan.Needed());
}

TEST(ReservePlan, AWrittenReserveKeepsItsSizeAfterASnapshotWhileTheVolumeHasRoom) {
  ReservePlan plan = PlanWith(800, 200, 20'000);
  const uint64_t before = plan.usage.reserve;
  plan.usage.pending = 0;
  EXPECT_LT(plan.ReserveTarget(), before / 2);
  plan.usage.writes_reserve = true;
  EXPECT_EQ(plan.ReserveTarget(), before);
  plan.usage.free = 100 * kPlanMb;
  EXPECT_LT(plan.ReserveTarget(), before / 2);
}

TEST(ReservePlan, WorkGetsWhatItNeedsButNotTheRoomForDeletions) {
  ReservePlan full = PlanWith(800, 200, 0);
  const uint64_t whole = full.usage.reserve;
  EXPECT_GE(full.ReserveTarget(), full.Needed());
  full.usage.saving = true;
  EXPECT_NEAR(whole - full.ReserveTarget(), 265 * kPlanMb, kPlanMb);
  full.usage.cleaning = true;
  EXPECT_EQ(full.ReserveTarget(), full.ForDeletions());
  full = PlanWith(800, 200, 400);
  full.usage.saving = full.usage.cleaning = true;
  EXPECT_EQ(full.ReserveTarget(), whole);
}

TEST(ReservePlan, ASnapshotGetsTheRoomForDeletionsOnlyIfThatMayMakeItFit) {
  ReservePlan volume = PlanWith(800, 10, 0);
  volume.usage.reserve = 14 * kPlanMb;
  EXPECT_GT(volume.LeastReserve(), 10 * kPlanMb);  // A compaction does not get it.
  volume.usage.saving = true;
  EXPECT_LT(volume.LeastReserve(), kPlanMb);
  EXPECT_GT(volume.LeastReserve(), 0u);  // FLUSHALL still has room.
  volume.usage.pending = 100 * kPlanMb;
  EXPECT_GT(volume.LeastReserve(), 10 * kPlanMb);
}

TEST(ReservePlan, OnlyTheSnapshotAfterAFlushGetsTheLastOfTheReserve) {
  ReservePlan volume = PlanWith(800, 0, 0);
  volume.usage.reserve = kPlanMb * 3 / 4;
  volume.usage.saving = true;
  constexpr uint64_t kKeptBytes = uint64_t{512} << 10;
  EXPECT_EQ(volume.LeastReserve(), kKeptBytes);
  EXPECT_GE(volume.ReserveTarget(), kKeptBytes);
  volume.usage.is_flushed = true;
  EXPECT_EQ(volume.LeastReserve(), 0u);
}

// A client may have written a few keys between FLUSHALL and the rewrite.
TEST(ReservePlan, TheRewriteOfAFewKeysGetsTheLastOfTheReserveToo) {
  constexpr uint64_t kKeptBytes = uint64_t{512} << 10;
  ReservePlan volume{{.total = 14 * kPlanMb,
                      .outside = 14 * kPlanMb,
                      .pending = 70'000,
                      .free = 0,
                      .reserve = kKeptBytes,
                      .saving = true}};
  EXPECT_EQ(volume.ReserveTarget(), 0u);
  volume.usage.pending = 400'000;
  EXPECT_EQ(volume.ReserveTarget(), kKeptBytes);
}

}  // namespace
}  // namespace holdfast
