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
  plan.usage.reserve = plan.ReserveTarget(ReserveLoan::kNone);
  plan.usage.free = free_mb * kPlanMb;
  return plan;
}

TEST(ReservePlan, ASmallStoreOnALargeVolumeClaimsLittleOrNothing) {
  const ReservePlan volume = PlanWith(10, 5, 20'000);
  EXPECT_FALSE(volume.usage.IsTight());
  EXPECT_EQ(volume.ReserveTarget(ReserveLoan::kNone), 0u);
  EXPECT_EQ(PlanWith(100, 50, 20'000).ReserveTarget(ReserveLoan::kNone),
            ReservePlan::kLeastBytes + ReservePlan::kLeastBytes / 16);
  // A larger one claims a thirty-second of its size, and a sixteenth of that to grow into.
  EXPECT_EQ(PlanWith(5120, 50, 20'000).ReserveTarget(ReserveLoan::kNone), 170 * kPlanMb);
}

TEST(ReservePlan, ALoanCoversTheSnapshotButNotTheRoomForDeletions) {
  const ReservePlan full = PlanWith(800, 200, 0);
  EXPECT_GT(full.usage.reserve - full.ReserveTarget(ReserveLoan::kRepair), 270 * kPlanMb);
  EXPECT_GT(full.ReserveTarget(ReserveLoan::kRepair), 10 * kPlanMb);
}

TEST(ReservePlan, ATierThatBorrowsOnDemandExposesLittleOfTheReserve) {
  const ReservePlan full = PlanWith(800, 200, 0);
  EXPECT_LT(full.usage.reserve - full.ReserveTarget(ReserveLoan::kOnDemand), 50 * kPlanMb);
  EXPECT_GT(full.usage.reserve - full.NeverLent(), 270 * kPlanMb);
}

TEST(ReservePlan, ASnapshotGetsTheRoomForDeletionsOnlyIfThatMayMakeItFit) {
  ReservePlan volume = PlanWith(800, 10, 0);
  volume.usage.reserve = 14 * kPlanMb;
  EXPECT_GT(volume.NeverLent(), 10 * kPlanMb);  // A compaction does not get it.
  volume.usage.saving = true;
  EXPECT_LT(volume.NeverLent(), kPlanMb);
  EXPECT_GT(volume.NeverLent(), 0u);  // FLUSHALL still has room.
  volume.usage.pending = 100 * kPlanMb;
  EXPECT_GT(volume.NeverLent(), 10 * kPlanMb);
}

TEST(ReservePlan, OnlyTheSnapshotAfterAFlushGetsTheLastOfTheReserve) {
  ReservePlan volume = PlanWith(800, 0, 0);
  volume.usage.reserve = kPlanMb * 3 / 4;
  volume.usage.saving = true;
  constexpr uint64_t kKeptBytes = uint64_t{512} << 10;
  EXPECT_EQ(volume.NeverLent(), kKeptBytes);
  EXPECT_GE(volume.ReserveTarget(ReserveLoan::kOnDemand), kKeptBytes);
  volume.usage.is_flushed = true;
  EXPECT_EQ(volume.NeverLent(), 0u);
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
  EXPECT_EQ(volume.ReserveTarget(ReserveLoan::kSnapshot), 0u);
  volume.usage.pending = 400'000;
  EXPECT_EQ(volume.ReserveTarget(ReserveLoan::kSnapshot), kKeptBytes);
}

TEST(ReservePlan, ALoanThatAnotherProgramTakesIsNotRepeated) {
  ReservePlan volume = PlanWith(800, 0, 0);
  volume.usage.occupied_before_loan = volume.usage.Occupied();
  const uint64_t left = volume.ReserveTarget(ReserveLoan::kRepair);
  volume.usage.reserve = left;  // The released space is not free any more.
  EXPECT_EQ(volume.ReserveTarget(ReserveLoan::kRepair), left);
  // What the store's own files have taken is lent again.
  volume.usage.total += 20 * kPlanMb;
  EXPECT_EQ(volume.ReserveTarget(ReserveLoan::kRepair), left - 20 * kPlanMb);
}

TEST(ReservePlan, AStepOfACompactionBorrowsOnlyWhatWasNotFreeAtItsStart) {
  ReservePlan volume = PlanWith(800, 10, 30);
  const uint64_t reserve = volume.usage.reserve;
  EXPECT_EQ(volume.KeptFromStep(20 * kPlanMb), reserve);
  volume.usage.kept_from_step = volume.KeptFromStep(50 * kPlanMb);
  volume.usage.free = 0;  // Another program has taken it.
  EXPECT_EQ((reserve - volume.NeverLent()) / kPlanMb, 20u);
  // A snapshot beside the step still has its own room.
  volume.usage.saving = true;
  volume.usage.compacting = 50 * kPlanMb;
  EXPECT_EQ((reserve - volume.NeverLent()) / kPlanMb, 31u);
}

TEST(ReservePlan, ALoanCountsAsTakenWhenMoreIsLostThanIsFree) {
  ReservePlan volume = PlanWith(800, 0, 30);
  volume.usage.occupied_before_loan = volume.usage.Occupied();
  volume.usage.free_before_loan = volume.usage.free;
  volume.usage.free = 20 * kPlanMb;
  EXPECT_FALSE(volume.LoanWasTaken());
  volume.usage.free = 0;
  EXPECT_TRUE(volume.LoanWasTaken());
  volume.usage.total += 30 * kPlanMb;  // The store's own files have the space.
  EXPECT_FALSE(volume.LoanWasTaken());
  volume.usage.total -= 30 * kPlanMb;
  volume.usage.retained = 30 * kPlanMb;  // A node keeps its Raft log after a snapshot.
  EXPECT_FALSE(volume.LoanWasTaken());
}

}  // namespace
}  // namespace holdfast
