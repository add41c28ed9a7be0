// The arithmetic of max-disk, and that of the volume.
#include "engine/persistence/disk/disk_budget.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>

#include "engine/core/write_verdict.h"
#include "engine/persistence/disk/volume_budget.h"

namespace holdfast {
namespace {

constexpr uint64_t kMb = 1'000'000;
constexpr uint64_t kPart = 400'000;  // It is a thousandth of a small limit.

DiskBudget BudgetWith(bool drops, uint64_t tier_parts, uint64_t unmerged_parts,
                      uint64_t outside_parts) {
  return {.limit = 1000 * kPart,
          .drops = drops,
          .usage = {.total = (tier_parts + outside_parts) * kPart,
                    .tier = tier_parts * kPart,
                    .unmerged = unmerged_parts * kPart,
                    .outside = outside_parts * kPart}};
}

TEST(DiskBudget, NothingIsDueFarBelowTheLimit) {
  EXPECT_FALSE(BudgetWith(true, 350, 350, 0).CompactionDue());
  EXPECT_FALSE(BudgetWith(true, 0, 0, 350).SnapshotDue(false));
  DiskBudget largest = BudgetWith(true, 900, 500, 500);
  largest.limit = INT64_MAX;
  EXPECT_FALSE(largest.CompactionDue());
  EXPECT_EQ(largest.Admission(), DiskAdmission::kOpen);
}

TEST(DiskBudget, RoomIsMadeAheadOfTheLimit) {
  EXPECT_FALSE(BudgetWith(true, 740, 140, 50).CompactionDue());
  EXPECT_TRUE(BudgetWith(true, 760, 160, 50).CompactionDue());
  EXPECT_TRUE(BudgetWith(false, 950, 60, 0).CompactionDue());
  EXPECT_FALSE(BudgetWith(true, 700, 100, 100).SnapshotDue(false));
  EXPECT_TRUE(BudgetWith(true, 700, 100, 130).SnapshotDue(false));
  EXPECT_EQ(BudgetWith(true, 810, 210, 50).Admission(), DiskAdmission::kOpen);
}

TEST(DiskBudget, RoomIsExpectedFromACompactionOnlyIfOneIsDue) {
  EXPECT_EQ(BudgetWith(false, 700, 100, 200).ExpectedRoom(), 300 * kPart);
  EXPECT_EQ(BudgetWith(false, 1050, 10, 0).ExpectedRoom(), 0U);
  DiskBudget behind = BudgetWith(false, 1050, 400, 0);
  EXPECT_EQ(behind.ExpectedRoom(), 350 * kPart);
  behind.can_reclaim = false;
  EXPECT_EQ(behind.ExpectedRoom(), 0U);
  EXPECT_EQ(DiskBudget().ExpectedRoom(), 0U);
}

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

TEST(DiskBudget, ACacheOfSeparateStringsIsSlowedGraduallyAndStopsLate) {
  const auto cache = [](uint64_t outside_parts, bool drops = true) {
    DiskBudget budget = BudgetWith(drops, 900, 300, outside_parts);
    budget.usage.pieces = 890 * kPart;
    budget.usage.unmerged_pieces = 295 * kPart;
    return budget;
  };
  EXPECT_TRUE(cache(0).CleansSteadily());
  EXPECT_FALSE(cache(0, /*drops=*/false).CleansSteadily());
  EXPECT_FALSE(BudgetWith(true, 900, 300, 0).CleansSteadily());
  EXPECT_EQ(cache(140).Admission(), DiskAdmission::kOpen);
  EXPECT_EQ(cache(160).Admission(), DiskAdmission::kSlowed);
  EXPECT_EQ(cache(270).Admission(), DiskAdmission::kSlowed);
  EXPECT_EQ(cache(290).Admission(), DiskAdmission::kHeld);
  EXPECT_EQ(cache(140).Allowance(), 80 * kPart / 3);
  EXPECT_EQ(cache(230).Allowance(), 50 * kPart);
  EXPECT_EQ(cache(270).Allowance(), 10 * kPart);
  DiskBudget behind = cache(0);
  behind.usage.total = behind.usage.tier = behind.usage.pieces = 950 * kPart;
  EXPECT_EQ(behind.Allowance(), 10 * kPart);
  behind.usage.total = behind.usage.tier = behind.usage.pieces = 1170 * kPart;
  EXPECT_EQ(behind.Allowance(), 512U << 10);
  EXPECT_EQ(behind.RoomForCompaction(), behind.TableBytes());
  EXPECT_EQ(cache(200).RoomForCompaction(), 40 * kPart);
  EXPECT_EQ(cache(290).RoomForCompaction(), cache(290).TableBytes());
}

// All but 50 parts of the tier are in piece tables.
DiskBudget StringCacheBudget(uint64_t tier_parts, uint64_t unmerged_parts = 0) {
  DiskBudget budget = BudgetWith(true, tier_parts, unmerged_parts, 0);
  budget.usage.pieces = (tier_parts - 50) * kPart;
  return budget;
}

TEST(DiskBudget, StepsSuitACacheThatIsNotFarBeyondItsRoom) {
  DiskBudget cache = BudgetWith(true, 1200, 0, 0);
  EXPECT_EQ(cache.LeastLiveBytes(), 750 * kPart);
  EXPECT_TRUE(cache.SuitsSteps(0));
  EXPECT_TRUE(cache.SuitsSteps(1150 * kPart));
  EXPECT_FALSE(cache.SuitsSteps(1151 * kPart));
  cache.kept = 200 * kPart;
  EXPECT_EQ(cache.LeastLiveBytes(), 600 * kPart);
  EXPECT_FALSE(cache.SuitsSteps(921 * kPart));
}

TEST(DiskBudget, StepsNeedFewLargeKeysAndAStoreThatCanDelete) {
  DiskBudget cache = StringCacheBudget(1000);
  cache.usage.large_keys = 251 * kPart;
  EXPECT_FALSE(cache.SuitsSteps(900 * kPart));
  cache.usage.large_keys = 250 * kPart;
  EXPECT_TRUE(cache.SuitsSteps(900 * kPart));
  for (const auto flag : {&DiskBudget::drops, &DiskBudget::can_reclaim, &DiskBudget::can_drop}) {
    DiskBudget without = cache;
    without.*flag = false;
    EXPECT_FALSE(without.SuitsSteps(900 * kPart));
  }
  cache.spare = 100 * kPart;
  EXPECT_FALSE(cache.SuitsSteps(900 * kPart));
}

// This is the same store at a thousand times the size.
DiskBudget LargeBudgetWith(bool drops, uint64_t tier_parts, uint64_t unmerged_parts,
                           uint64_t outside_parts) {
  DiskBudget budget =
      BudgetWith(drops, 1000 * tier_parts, 1000 * unmerged_parts, 1000 * outside_parts);
  budget.limit *= 1000;
  budget.evicts_in_steps = drops;
  return budget;
}

TEST(DiskBudget, ThePaceOfASmallCacheFallsWithItsRoom) {
  const auto cache = [](uint64_t tier_parts) {
    DiskBudget budget = BudgetWith(true, tier_parts, 300, 0);
    budget.evicts_in_steps = true;
    return budget;
  };
  EXPECT_EQ(cache(880).Admission(), DiskAdmission::kOpen);
  EXPECT_EQ(cache(881).Admission(), DiskAdmission::kSlowed);
  EXPECT_NEAR(cache(930).Allowance(), 40 * kMb, 10);
  EXPECT_NEAR(cache(955).Allowance(), 10 * kMb, 10);
  DiskBudget with_large_job = cache(950);
  with_large_job.usage.compacting = 300 * kPart;
  EXPECT_EQ(with_large_job.Admission(), DiskAdmission::kSlowed);
  EXPECT_EQ(with_large_job.Allowance(), 512U << 10);
  EXPECT_EQ(cache(1100).Admission(), DiskAdmission::kSlowed);
  EXPECT_EQ(cache(1100).Allowance(), 512U << 10);
}

// A pace in proportion to the limit would use up the room of a large cache long before a job ends.
TEST(DiskBudget, ThePaceOfALargeCacheIsNoHigher) {
  EXPECT_EQ(LargeBudgetWith(true, 862, 300, 0).Admission(), DiskAdmission::kOpen);
  EXPECT_EQ(LargeBudgetWith(true, 863, 300, 0).Admission(), DiskAdmission::kSlowed);
  EXPECT_NEAR(LargeBudgetWith(true, 884, 300, 0).Allowance(), 40 * kMb, 2 * kMb);
  EXPECT_NEAR(LargeBudgetWith(true, 894, 300, 0).Allowance(), 10 * kMb, kMb);
}

// Its snapshots take many seconds, and the writers must not use up their room meanwhile.
TEST(DiskBudget, ThePaceOfALargeCacheAlsoFallsWithTheRoomForItsFiles) {
  EXPECT_NEAR(LargeBudgetWith(true, 700, 300, 261).Allowance(), 40 * kMb, 2 * kMb);
  EXPECT_NEAR(LargeBudgetWith(true, 700, 300, 275).Allowance(), 10 * kMb, kMb);
}

TEST(DiskBudget, ReleasedHistoryOnlySlowsTheWriters) {
  DiskBudget cache = LargeBudgetWith(true, 700, 300, 0);
  cache.usage.released = 5 * cache.limit;
  EXPECT_EQ(cache.Admission(), DiskAdmission::kSlowed);
  EXPECT_EQ(cache.Allowance(), 512U << 10);
  EXPECT_FALSE(cache.StepDue() || cache.SnapshotDue(false));
  DiskBudget without_tier = BudgetWith(false, 0, 0, 10);
  without_tier.can_reclaim = without_tier.has_tier = false;
  without_tier.usage.released = 5 * without_tier.limit;
  EXPECT_EQ(without_tier.Admission(), DiskAdmission::kOpen);
}

TEST(DiskBudget, TheLowestPaceFollowsTheSpeedOfTheMerges) {
  const auto pace = [](DiskBudget budget, uint64_t merge_speed) {
    budget.evicts_in_steps = true;
    budget.usage.merge_speed = merge_speed;
    return budget.Allowance();
  };
  const DiskBudget behind = LargeBudgetWith(true, 910, 300, 0);
  EXPECT_EQ(pace(behind, 90 * kMb), 3 * kMb);
  EXPECT_EQ(pace(behind, 3 * kMb), 512U << 10);
  // In the first case the files have no room, and in the second the tier is far behind.
  EXPECT_EQ(pace(LargeBudgetWith(true, 910, 300, 79), 90 * kMb), 512U << 10);
  EXPECT_EQ(pace(LargeBudgetWith(true, 940, 300, 0), 90 * kMb), 512U << 10);
  const DiskBudget small = BudgetWith(true, 990, 300, 0);
  EXPECT_EQ(pace(small, 900 * kMb), small.limit / 400);
}

TEST(DiskBudget, ACacheDoesNotGetFullWithABacklogInLevelZero) {
  const auto with_backlog = [](uint64_t tier_parts, uint64_t half_ranges) {
    DiskBudget budget = LargeBudgetWith(true, tier_parts, 300, 0);
    budget.usage.newest = half_ranges * budget.RangeBytes() / 2;
    return budget;
  };
  EXPECT_EQ(with_backlog(700, 4).Admission(), DiskAdmission::kOpen);
  EXPECT_GT(with_backlog(700, 8).Allowance(), 30 * kMb);
  EXPECT_EQ(with_backlog(850, 2).Admission(), DiskAdmission::kOpen);
  EXPECT_GT(with_backlog(850, 3).Allowance(), 30 * kMb);
  EXPECT_EQ(with_backlog(850, 4).Allowance(), 512U << 10);
}

TEST(DiskBudget, TheWritersOfALargeCacheStopJustAboveItsLimit) {
  EXPECT_EQ(LargeBudgetWith(true, 860, 300, 145).Admission(), DiskAdmission::kSlowed);
  EXPECT_EQ(LargeBudgetWith(true, 860, 300, 145).Allowance(), 512U << 10);
  EXPECT_EQ(LargeBudgetWith(true, 860, 300, 150).Admission(), DiskAdmission::kHeld);
  EXPECT_TRUE(LargeBudgetWith(true, 860, 300, 51).SnapshotDue(true));
  EXPECT_FALSE(LargeBudgetWith(true, 500, 300, 110).SnapshotDue(true));
}

TEST(DiskBudget, TheWritersOfALargeCacheGoOnAfterItsLimitWasLoweredALittle) {
  EXPECT_EQ(LargeBudgetWith(true, 1100, 300, 20).Admission(), DiskAdmission::kSlowed);
  EXPECT_EQ(LargeBudgetWith(true, 1100, 300, 20).Allowance(), 512U << 10);
  EXPECT_EQ(LargeBudgetWith(true, 1170, 300, 20).Admission(), DiskAdmission::kHeld);
}

TEST(DiskBudget, OnlyDataThatMustStayTakesALargeStoreBeyondItsLimit) {
  const auto jobs_end_at = [](DiskBudget budget) {
    return static_cast<double>(budget.usage.total + budget.RoomForCompaction()) /
           static_cast<double>(budget.limit);
  };
  EXPECT_LT(jobs_end_at(LargeBudgetWith(false, 950, 150, 30)), 1.0);
  EXPECT_GT(jobs_end_at(LargeBudgetWith(false, 980, 20, 0)), 1.04);
  EXPECT_EQ(LargeBudgetWith(false, 990, 0, 0).Admission(), DiskAdmission::kOpen);
  EXPECT_EQ(LargeBudgetWith(false, 1010, 0, 0).Admission(), DiskAdmission::kRefused);
  DiskBudget cache = LargeBudgetWith(true, 990, 0, 0);
  cache.can_drop = cache.evicts_in_steps = false;
  EXPECT_EQ(cache.Admission(), DiskAdmission::kOpen);
  cache = LargeBudgetWith(true, 860, 0, 130);
  cache.can_reclaim = false;
  EXPECT_EQ(cache.Admission(), DiskAdmission::kOpen);
}

TEST(DiskBudget, TheWritersOfALargeCacheAreNotHeldWhileNoRoundIsDue) {
  DiskBudget cache = LargeBudgetWith(true, 985, 10, 0);
  cache.evicts_in_steps = false;
  ASSERT_FALSE(cache.CompactionDue() || cache.Overfull() || cache.SnapshotDue(false));
  EXPECT_EQ(cache.Admission(), DiskAdmission::kOpen);
}

TEST(DiskBudget, KeptCheckpointsDoNotMakeTheSnapshotsOfALargeCacheRarer) {
  DiskBudget cache = LargeBudgetWith(true, 730, 0, 140 + 51);
  cache.kept = cache.outside_after_snapshot = cache.limit / 100 * 14;
  EXPECT_TRUE(cache.SnapshotDue(false));
}

TEST(DiskBudget, TheFilesExceedOnlyASmallLimitByMuch) {
  EXPECT_EQ(MostFileBytes(100 * kMb), 125 * kMb);
  EXPECT_EQ(MostFileBytes(1000 * kMb), 1030 * kMb);
  for (uint64_t bytes = 1000; bytes < DiskUsage::kUnlimited; bytes += bytes / 3) {
    const uint64_t limit = LargestLimitWithin(bytes);
    EXPECT_LE(MostFileBytes(limit), bytes);
    EXPECT_GT(MostFileBytes(limit + 1), bytes);
    EXPECT_LE(MostFileBytes(limit), limit + std::max(limit / 33, 105 * kMb));
  }
}

TEST(DiskBudget, ATableIsASmallPartOfTheLimitAndOfTheWorkspace) {
  EXPECT_EQ(DiskBudget{.limit = 64 * kMb}.TableBytes(), kMb);
  EXPECT_EQ(DiskBudget{.limit = 2000 * kMb}.TableBytes(), 16'800'000U);
  EXPECT_EQ(DiskBudget{.limit = 100'000 * kMb}.TableBytes(), uint64_t{32} << 20);
}

TEST(DiskBudget, WritersAreSlowedIfNewTablesPileUp) {
  DiskBudget budget = BudgetWith(false, 500, 100, 0);
  budget.usage.newest = 2 * budget.RangeBytes();
  EXPECT_EQ(budget.Admission(), DiskAdmission::kOpen);
  budget.usage.newest = 5 * budget.RangeBytes();
  EXPECT_EQ(budget.Admission(), DiskAdmission::kSlowed);
  EXPECT_NEAR(budget.Allowance(), 10 * kMb, 10);
}

TEST(DiskBudget, SmallJobsBeginBeforeAWholeLevelCouldExceedTheLimit) {
  EXPECT_FALSE(BudgetWith(false, 390, 0, 0).NeedsSmallJobs(false));
  EXPECT_TRUE(BudgetWith(false, 400, 0, 0).NeedsSmallJobs(false));
  EXPECT_TRUE(BudgetWith(false, 200, 0, 0).NeedsSmallJobs(true));
  EXPECT_FALSE(BudgetWith(false, 190, 0, 0).NeedsSmallJobs(true));
  EXPECT_TRUE(BudgetWith(true, 100, 0, 0).NeedsSmallJobs(false));
  EXPECT_FALSE(DiskBudgets().Smaller().NeedsSmallJobs(true));
}

TEST(DiskBudget, AStepIsDueWhenTheTierNearsItsRoom) {
  EXPECT_FALSE(StringCacheBudget(790).StepDue());
  EXPECT_TRUE(StringCacheBudget(950).StepDue());
  DiskBudget cache = StringCacheBudget(790);
  cache.usage.outside = 300 * kPart;
  cache.usage.total += cache.usage.outside;
  EXPECT_FALSE(cache.StepDue());
  cache.kept = 200 * kPart;
  EXPECT_TRUE(cache.StepDue());
}

TEST(DiskBudget, AStepWaitsOnlyForASnapshotThatIsComing) {
  const auto is_due = [](uint64_t tier_parts, uint64_t outside_parts) {
    DiskBudget cache = StringCacheBudget(tier_parts);
    cache.usage.outside = outside_parts * kPart;
    cache.usage.total += cache.usage.outside;
    return cache.StepDue();
  };
  EXPECT_TRUE(is_due(900, 280));
  EXPECT_FALSE(is_due(900, 281));
  EXPECT_TRUE(is_due(1250, 0));
}

TEST(DiskBudget, ACompactionGetsExtraSnapshotsOnlyIfWritersWait) {
  EXPECT_FALSE(BudgetWith(true, 950, 200, 100).SnapshotDue(true));
  EXPECT_TRUE(BudgetWith(true, 1050, 200, 100).SnapshotDue(true));
  EXPECT_TRUE(BudgetWith(false, 950, 200, 100).SnapshotDue(true));
}

TEST(DiskBudget, KeysAreDroppedOnlyForLiveDataAndOnlyByThePolicy) {
  EXPECT_EQ(BudgetWith(true, 900, 200, 0).ShareToDrop(700 * kPart), 0);
  EXPECT_DOUBLE_EQ(BudgetWith(true, 900, 200, 0).ShareToDrop(800 * kPart), 0.25);
  EXPECT_EQ(BudgetWith(false, 900, 200, 0).ShareToDrop(800 * kPart), 0);
}

TEST(DiskBudget, WritersWaitWhileRoomIsComingAndAreRefusedOtherwise) {
  EXPECT_EQ(BudgetWith(true, 900, 300, 0).Admission(), DiskAdmission::kSlowed);
  EXPECT_EQ(BudgetWith(false, 800, 0, 300).Admission(), DiskAdmission::kHeld);
  EXPECT_EQ(BudgetWith(false, 1010, 0, 0).Admission(), DiskAdmission::kRefused);
  EXPECT_EQ(BudgetWith(false, 1010, 200, 0).Admission(), DiskAdmission::kHeld);
  DiskBudget lowered = BudgetWith(true, 3000, 0, 0);
  EXPECT_EQ(lowered.Admission(), DiskAdmission::kHeld);
  lowered.can_drop = false;
  EXPECT_EQ(lowered.Admission(), DiskAdmission::kRefused);
  DiskBudget failing = BudgetWith(false, 800, 0, 300);
  failing.can_reclaim = false;
  EXPECT_EQ(failing.Admission(), DiskAdmission::kRefused);
}

TEST(DiskBudget, WorkThatIsStillToBeWrittenCountsInAdvance) {
  DiskBudget budget = BudgetWith(true, 800, 100, 50);
  EXPECT_EQ(budget.Allowance(), 40 * kPart);
  EXPECT_EQ(budget.RoomForCompaction(), 270 * kPart);  // Writers may take another 80 parts.
  budget.usage.compacting = 100 * kPart;
  budget.usage.pending = 210 * kPart;
  EXPECT_EQ(budget.Admission(), DiskAdmission::kHeld);
  EXPECT_TRUE(budget.SnapshotDue(true));
  EXPECT_EQ(budget.RoomForCompaction(), 40 * kPart);
}

// The store holds the reserve that it wants, and `free_mb` are free beside it.
VolumeBudget VolumeWith(uint64_t tier_mb, uint64_t pending_mb, uint64_t free_mb) {
  VolumeBudget volume{{.total = tier_mb * kMb,
                       .tier = tier_mb * kMb,
                       .pending = pending_mb * kMb,
                       .free = 500 * kMb}};
  volume.usage.reserve = volume.ReserveTarget(ReserveLoan::kNone);
  volume.usage.free = free_mb * kMb;
  return volume;
}

DiskAdmission AdmissionOn(const VolumeBudget& volume) {
  return DiskBudget{.limit = volume.Limit(), .usage = volume.usage, .spare = volume.Spare()}
      .Admission();
}

TEST(VolumeBudget, ASmallStoreOnALargeVolumeClaimsNothing) {
  const VolumeBudget volume = VolumeWith(100, 50, 20'000);
  EXPECT_FALSE(volume.Tight());
  EXPECT_EQ(volume.ReserveTarget(ReserveLoan::kNone), 0u);
  // A larger one claims a thirty-second of its size, and a sixteenth of that to grow into.
  EXPECT_EQ(VolumeWith(5120, 50, 20'000).ReserveTarget(ReserveLoan::kNone), 170 * kMb);
}

TEST(VolumeBudget, WritesStopWhileTheReserveIsWhole) {
  EXPECT_EQ(AdmissionOn(VolumeWith(800, 50, 100)), DiskAdmission::kOpen);
  const VolumeBudget full = VolumeWith(800, 0, 0);
  EXPECT_EQ(AdmissionOn(full), DiskAdmission::kRefused);
  EXPECT_GT(full.ReserveTarget(ReserveLoan::kNone), 100 * kMb);
  EXPECT_FALSE(full.DeletionsMustWait());
  EXPECT_GT(full.RoomForCompaction(), 40 * kMb);
}

TEST(VolumeBudget, ObsoleteTablesAreNotFreeSpaceAfterACompactionHasFailed) {
  const auto admission = [](uint64_t pending_mb, uint64_t free_mb, bool has_tier = true) {
    const VolumeBudget volume{
        {.total = 800 * kMb, .pending = pending_mb * kMb, .free = free_mb * kMb}};
    return DiskBudget{.limit = volume.Limit(),
                      .usage = volume.usage,
                      .can_reclaim = false,
                      .spare = volume.Spare(),
                      .has_tier = has_tier}
        .Admission();
  };
  EXPECT_EQ(admission(0, 1), DiskAdmission::kRefused);
  EXPECT_EQ(admission(10, 20), DiskAdmission::kOpen);
  EXPECT_EQ(admission(20, 20), DiskAdmission::kRefused);
  // Without a tier, `total` already includes the output of the running rewrite.
  EXPECT_EQ(admission(800, 20, /*has_tier=*/false), DiskAdmission::kOpen);
}

TEST(VolumeBudget, ACacheDeletesKeysAndHoldsWritersAtTheLimitOfItsVolume) {
  const VolumeBudget full = VolumeWith(800, 0, 0);
  DiskBudget cache{
      .limit = full.Limit(), .drops = true, .usage = full.usage, .spare = full.Spare()};
  const DiskBudget by_size{
      .limit = full.CacheLimit(), .drops = true, .usage = full.usage, .follows_volume = true};
  EXPECT_EQ(by_size.ShareToDrop(800 * kMb), 0.3);
  EXPECT_LE(MostFileBytes(by_size.limit), full.Limit());
  EXPECT_EQ(cache.Admission(), DiskAdmission::kHeld);
  cache.can_drop = false;
  EXPECT_EQ(cache.Admission(), DiskAdmission::kRefused);
}

TEST(VolumeBudget, ALoanCoversTheSnapshotButNotTheRoomForDeletions) {
  const VolumeBudget full = VolumeWith(800, 200, 0);
  EXPECT_GT(full.usage.reserve - full.ReserveTarget(ReserveLoan::kRepair), 300 * kMb);
  EXPECT_GT(full.ReserveTarget(ReserveLoan::kRepair), 10 * kMb);
}

TEST(VolumeBudget, ATierThatBorrowsOnDemandExposesLittleOfTheReserve) {
  const VolumeBudget full = VolumeWith(800, 200, 0);
  EXPECT_LT(full.usage.reserve - full.ReserveTarget(ReserveLoan::kOnDemand), 50 * kMb);
  EXPECT_GT(full.usage.reserve - full.NeverLent(), 300 * kMb);
}

TEST(VolumeBudget, ASnapshotGetsTheRoomForDeletionsOnlyIfThatMayMakeItFit) {
  VolumeBudget volume = VolumeWith(800, 10, 0);
  volume.usage.reserve = 14 * kMb;
  EXPECT_GT(volume.NeverLent(), 10 * kMb);  // A compaction does not get it.
  volume.usage.saving = true;
  EXPECT_LT(volume.NeverLent(), kMb);
  EXPECT_GT(volume.NeverLent(), 0u);  // FLUSHALL still has room.
  volume.usage.pending = 100 * kMb;
  EXPECT_GT(volume.NeverLent(), 10 * kMb);
}

TEST(VolumeBudget, OnlyTheSnapshotAfterAFlushGetsTheLastOfTheReserve) {
  VolumeBudget volume = VolumeWith(800, 0, 0);
  volume.usage.reserve = kMb * 3 / 4;
  volume.usage.saving = true;
  constexpr uint64_t kKeptBytes = uint64_t{512} << 10;
  EXPECT_EQ(volume.NeverLent(), kKeptBytes);
  EXPECT_GE(volume.ReserveTarget(ReserveLoan::kOnDemand), kKeptBytes);
  volume.usage.is_flushed = true;
  EXPECT_EQ(volume.NeverLent(), 0u);
}

TEST(VolumeBudget, ALoanThatAnotherProgramTakesIsNotRepeated) {
  VolumeBudget volume = VolumeWith(800, 0, 0);
  volume.usage.occupied_before_loan = volume.Occupied();
  const uint64_t left = volume.ReserveTarget(ReserveLoan::kRepair);
  volume.usage.reserve = left;  // The released space is not free any more.
  EXPECT_EQ(volume.ReserveTarget(ReserveLoan::kRepair), left);
  EXPECT_GT(volume.RoomForCompaction(), 10 * kMb);
  // What the store's own files have taken is lent again.
  volume.usage.total += 20 * kMb;
  EXPECT_EQ(volume.ReserveTarget(ReserveLoan::kRepair), left - 20 * kMb);
}

TEST(VolumeBudget, AStepOfACompactionBorrowsOnlyWhatWasNotFreeAtItsStart) {
  VolumeBudget volume = VolumeWith(800, 10, 30);
  const uint64_t reserve = volume.usage.reserve;
  EXPECT_EQ(volume.KeptFromStep(20 * kMb), reserve);
  volume.usage.kept_from_step = volume.KeptFromStep(50 * kMb);
  volume.usage.free = 0;  // Another program has taken it.
  EXPECT_EQ((reserve - volume.NeverLent()) / kMb, 20u);
  // A snapshot beside the step still has its own room.
  volume.usage.saving = true;
  volume.usage.compacting = 50 * kMb;
  EXPECT_EQ((reserve - volume.NeverLent()) / kMb, 31u);
}

TEST(VolumeBudget, ALoanCountsAsTakenWhenMoreIsLostThanIsFree) {
  VolumeBudget volume = VolumeWith(800, 0, 30);
  volume.usage.occupied_before_loan = volume.Occupied();
  volume.usage.free_before_loan = volume.usage.free;
  volume.usage.free = 20 * kMb;
  EXPECT_FALSE(volume.LoanWasTaken());
  volume.usage.free = 0;
  EXPECT_TRUE(volume.LoanWasTaken());
  volume.usage.total += 30 * kMb;  // The store's own files have the space.
  EXPECT_FALSE(volume.LoanWasTaken());
  volume.usage.total -= 30 * kMb;
  volume.usage.retained = 30 * kMb;  // A node keeps its Raft log after a snapshot.
  EXPECT_FALSE(volume.LoanWasTaken());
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

TEST(VolumeBudget, ABurstOfDeletionsFitsTheReserveIfTheFreeSpaceVanishes) {
  const VolumeBudget volume = VolumeWith(8, 0, 500);
  EXPECT_GT(volume.DeletionAllowance(), volume.usage.reserve);
  EXPECT_GT(volume.DeletionBurst(), 0u);
  EXPECT_LT(volume.DeletionBurst(), volume.usage.reserve / 4);
}

TEST(VolumeBudget, DeletionsBetweenTwoMeasurementsTakeASmallPartOfTheRoom) {
  VolumeBudget volume = VolumeWith(800, 0, 0);
  for (const uint64_t reserve : {volume.usage.reserve, 50 * kMb, kMb}) {
    volume.usage.reserve = reserve;
    EXPECT_GT(volume.DeletionAllowance(), 0u);
    EXPECT_LT(volume.DeletionAllowance(), reserve / 4);
  }
}

TEST(DiskBudget, AFewBytesAreNoReasonForAnotherSnapshot) {
  DiskBudget budget = BudgetWith(false, 1200, 0, 1);
  budget.kept = budget.outside_after_snapshot = kPart - 100;
  EXPECT_FALSE(budget.SnapshotDue(false));
}

TEST(VolumeBudget, DeletionsWaitBeforeTheyUseUpTheRoomForCompacting) {
  VolumeBudget volume = VolumeWith(800, 0, 0);
  volume.usage.reserve = 50 * kMb;
  EXPECT_TRUE(volume.DeletionsMustWait());
  EXPECT_GT(volume.RoomForCompaction(), 0u);
}

TEST(DiskBudget, KeptCheckpointsLeaveLessRoomAndCauseNoSnapshots) {
  DiskBudget budget = BudgetWith(true, 600, 0, 300);
  budget.kept = budget.outside_after_snapshot = 300 * kPart;
  EXPECT_FALSE(budget.SnapshotDue(false));
  EXPECT_DOUBLE_EQ(budget.ShareToDrop(600 * kPart), 0.3);
}

}  // namespace
}  // namespace holdfast
