// These tests check single rules. disk_control_simulation_test.cc checks how they work together.
#include "engine/persistence/disk/disk_ledger.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>

namespace holdfast {
namespace {

using Inputs = DiskLedger::Inputs;
using enum DiskAdmission;

constexpr uint64_t kMb = 1'000'000;
constexpr uint64_t kLowestPace = uint64_t{512} << 10;

// The sizes are thousandths of the limit, which is 10 GB.
constexpr uint64_t kPart = 10 * kMb;

Inputs Database(uint64_t tier, uint64_t unmerged, uint64_t outside) {
  return {.max_disk = 1000 * kPart,
          .usage = {.total = (tier + outside) * kPart,
                    .tier = tier * kPart,
                    .unmerged = unmerged * kPart,
                    .outside = outside * kPart}};
}

Inputs Cache(uint64_t tier, uint64_t outside) {
  Inputs inputs = Database(tier, std::min<uint64_t>(tier, 300), outside);
  inputs.drops = true;
  return inputs;
}

// The store has no `max-disk`. It holds the reserve that it wants, and `free_mb` are free beside
// it.
Inputs OnVolume(uint64_t tier_mb, uint64_t free_mb, bool drops = false) {
  DiskUsage usage{.total = tier_mb * kMb, .tier = tier_mb * kMb, .free = 500 * kMb};
  usage.reserve = ReservePlan{usage}.ReserveTarget();
  usage.free = free_mb * kMb;
  return {.drops = drops, .usage = usage};
}

DiskAdmission AdmissionOf(const Inputs& inputs) {
  return DiskLedger(inputs).ForWriters().admission;
}
uint64_t GrantOf(const Inputs& inputs) { return DiskLedger(inputs).ForWriters().bytes; }

// Returns the size of the files, in thousandths of the limit, from which writers are held.
uint64_t HeldFrom(Inputs inputs) {
  const uint64_t part = inputs.max_disk / 1000;
  while (AdmissionOf(inputs) != kHeld) {
    inputs.usage.outside += part;
    inputs.usage.total += part;
  }
  return inputs.usage.total / part;
}

TEST(DiskLedger, OnlyATinyLimitOrDataThatMustStayTakesTheFilesFarBeyondTheLimit) {
  EXPECT_EQ(HeldFrom(Cache(850, 0)), 1021U);
  EXPECT_EQ(HeldFrom(Database(800, 0, 0)), 1021U);
  EXPECT_EQ(HeldFrom(Database(900, 0, 0)), 1117U);
  EXPECT_EQ(HeldFrom({.max_disk = 100 * kMb}), 1062U);
  EXPECT_EQ(HeldFrom({.max_disk = 10 * kMb}), 1221U);
}

TEST(DiskLedger, ATableIsASmallPartOfTheLimit) {
  EXPECT_EQ(DiskLedger({.max_disk = 64 * kMb}).TableBytes(), kMb);
  EXPECT_EQ(DiskLedger({.max_disk = 64 * kMb, .usage = {.tier = 640 * kMb}}).TableBytes(),
            10 * kMb);
  EXPECT_EQ(DiskLedger({.max_disk = 100'000 * kMb}).TableBytes(), uint64_t{32} << 20);
}

TEST(DiskLedger, TheLimitIsTheSmallerOfMaxDiskAndTheVolume) {
  EXPECT_FALSE(DiskLedger({}).HasLimit());
  EXPECT_EQ(DiskLedger({}).LimitOrZero(), 0U);
  Inputs inputs = OnVolume(800, 100);
  const uint64_t of_volume = DiskLedger(inputs).limit();
  EXPECT_NEAR(of_volume, 890 * kMb, 10 * kMb);
  inputs.max_disk = 5000 * kMb;
  EXPECT_EQ(DiskLedger(inputs).limit(), of_volume);
  inputs.max_disk = 850 * kMb;
  EXPECT_EQ(DiskLedger(inputs).limit(), 850 * kMb);
  inputs = OnVolume(800, 100);
  inputs.is_loading = true;
  EXPECT_FALSE(DiskLedger(inputs).HasLimit());
  const DiskLedger on_large_volume(OnVolume(100, 20'000));
  EXPECT_FALSE(on_large_volume.HasLimit());
  EXPECT_GT(on_large_volume.LimitOrZero(), 19'000 * kMb);
}

TEST(DiskLedger, NothingIsDueFarBelowTheLimit) {
  EXPECT_FALSE(DiskLedger(Cache(350, 0)).StepDue(/*may_drop=*/true));
  EXPECT_FALSE(DiskLedger(Cache(0, 350)).SnapshotDue(false));
  Inputs largest = Cache(900, 500);
  largest.max_disk = INT64_MAX;
  EXPECT_FALSE(DiskLedger(largest).StepDue(/*may_drop=*/true));
  EXPECT_EQ(AdmissionOf(largest), kOpen);
}

TEST(DiskLedger, RoomIsMadeAheadOfTheLimit) {
  const auto is_due = [](const Inputs& inputs) { return DiskLedger(inputs).StepDue(true); };
  EXPECT_FALSE(is_due(Database(840, 500, 0)));
  EXPECT_TRUE(is_due(Database(860, 500, 0)));
  EXPECT_FALSE(is_due(Database(860, 60, 0)));
  EXPECT_TRUE(is_due(Database(870, 70, 0)));
  EXPECT_FALSE(is_due(Database(980, 19, 0)));
  EXPECT_TRUE(is_due(Database(980, 20, 0)));
  EXPECT_FALSE(DiskLedger(Database(700, 100, 100)).SnapshotDue(false));
  EXPECT_TRUE(DiskLedger(Database(700, 100, 130)).SnapshotDue(false));
  EXPECT_FALSE(DiskLedger(Cache(860, 50)).SnapshotDue(true));
  EXPECT_TRUE(DiskLedger(Cache(860, 60)).SnapshotDue(true));
}

TEST(DiskLedger, ACacheThatMayNotDeleteNowTakesStepsOnlyToMerge) {
  Inputs cache = Cache(900, 0);
  EXPECT_TRUE(DiskLedger(cache).StepDue(/*may_drop=*/false));
  cache.usage.unmerged = 50 * kPart;
  EXPECT_FALSE(DiskLedger(cache).StepDue(/*may_drop=*/false));
  EXPECT_TRUE(DiskLedger(cache).StepDue(/*may_drop=*/true));
}

TEST(DiskLedger, OnlyTheVolumeRefusesTheWritesOfACachesReplica) {
  Inputs replica = Database(1300, 0, 0);
  EXPECT_EQ(AdmissionOf(replica), kRefused);
  replica.follows_cache = true;
  EXPECT_EQ(AdmissionOf(replica), kOpen);
  replica.usage.free = 0;
  EXPECT_EQ(AdmissionOf(replica), kRefused);
}

TEST(DiskLedger, WritersAreSlowedGraduallyAndStopJustAboveTheLimit) {
  for (const Inputs& empty : {Cache(800, 0), Database(800, 0, 0)}) {
    const auto with_log = [&empty](uint64_t parts) {
      Inputs inputs = empty;
      inputs.usage.outside = parts * kPart;
      inputs.usage.total += parts * kPart;
      return inputs;
    };
    EXPECT_EQ(AdmissionOf(with_log(165)), kOpen);
    EXPECT_EQ(AdmissionOf(with_log(170)), kSlowed);
    EXPECT_NEAR(GrantOf(with_log(183)), 40 * kMb, 2 * kMb);
    EXPECT_NEAR(GrantOf(with_log(191)), 10 * kMb, kMb);
    EXPECT_EQ(AdmissionOf(with_log(220)), kSlowed);
    EXPECT_EQ(GrantOf(with_log(220)), kLowestPace);
    EXPECT_EQ(AdmissionOf(with_log(221)), kHeld);
  }
}

TEST(DiskLedger, ThePaceFallsWithTheRoomForTheTier) {
  EXPECT_EQ(AdmissionOf(Cache(871, 0)), kOpen);
  EXPECT_EQ(AdmissionOf(Cache(872, 0)), kSlowed);
  EXPECT_NEAR(GrantOf(Cache(898, 0)), 40 * kMb, 2 * kMb);
  EXPECT_NEAR(GrantOf(Cache(911, 0)), 10 * kMb, kMb);
  EXPECT_EQ(GrantOf(Database(898, 398, 0)), GrantOf(Cache(898, 0)));
}

TEST(DiskLedger, WritersAreNotSlowedWhileNothingCanBeFreed) {
  EXPECT_EQ(AdmissionOf(Database(990, 0, 0)), kOpen);
  EXPECT_EQ(AdmissionOf(OnVolume(800, 20)), kOpen);
  Inputs failing = Cache(860, 130);
  failing.can_reclaim = false;
  EXPECT_EQ(AdmissionOf(failing), kOpen);
}

TEST(DiskLedger, OnlyACacheThatCannotDeleteGetsMoreThanItsLimit) {
  Inputs cache = Cache(900, 130);
  cache.usage.unmerged = 0;
  EXPECT_EQ(AdmissionOf(cache), kHeld);
  cache.can_drop = false;
  EXPECT_EQ(AdmissionOf(cache), kOpen);
}

TEST(DiskLedger, WorkThatIsStillToBeWrittenCountsInAdvance) {
  for (const auto bytes : {&DiskUsage::pending, &DiskUsage::spilled, &DiskUsage::compacting}) {
    Inputs cache = Cache(850, 50);
    const uint64_t for_job = DiskLedger(cache).ForJob();
    cache.usage.*bytes = 80 * kPart;
    EXPECT_EQ(AdmissionOf(cache), kSlowed);
    EXPECT_EQ(DiskLedger(cache).ForJob(), for_job - 80 * kPart);
  }
}

TEST(DiskLedger, JobsAndReleasedHistoryOnlySlowTheWriters) {
  Inputs running = Cache(700, 0);
  Inputs waiting = running;
  Inputs released = running;
  running.usage.compacting = waiting.claimed = released.usage.released = 5000 * kPart;
  for (const Inputs& cache : {running, waiting, released}) {
    EXPECT_EQ(AdmissionOf(cache), kSlowed);
    EXPECT_EQ(GrantOf(cache), kLowestPace);
    EXPECT_FALSE(DiskLedger(cache).StepDue(/*may_drop=*/true) ||
                 DiskLedger(cache).SnapshotDue(false));
  }
  Inputs without_tier = Database(0, 0, 10);
  without_tier.has_tier = false;
  without_tier.usage.released = 5000 * kPart;
  EXPECT_EQ(AdmissionOf(without_tier), kOpen);
}

// Many small jobs would otherwise fill the disk with the tables that they replace.
TEST(DiskLedger, EvenASmallJobHasToWaitForRoom) {
  const DiskLedger ledger(Cache(860, 130));
  EXPECT_EQ(ledger.ForJob(), 0U);
  EXPECT_TRUE(ledger.SnapshotFreesSpace());
}

TEST(DiskLedger, TheLowestPaceFollowsTheSpeedOfTheMerges) {
  const auto pace = [](Inputs inputs, uint64_t merge_speed) {
    inputs.usage.merge_speed = merge_speed;
    return GrantOf(inputs);
  };
  EXPECT_EQ(pace(Cache(930, 0), 90 * kMb), 3 * kMb);
  EXPECT_EQ(pace(Cache(930, 0), 3 * kMb), kLowestPace);
  EXPECT_EQ(pace(Cache(930, 0), 9000 * kMb), 25 * kMb);
  EXPECT_EQ(pace(Cache(930, 75), 90 * kMb), kLowestPace) << "The files have no room.";
}

TEST(DiskLedger, WritersAreSlowedIfNewTablesPileUp) {
  const auto with_backlog = [](Inputs inputs, uint64_t half_ranges) {
    inputs.usage.newest = half_ranges * DiskLedger(inputs).RangeBytes() / 2;
    return inputs;
  };
  EXPECT_EQ(AdmissionOf(with_backlog(Database(500, 100, 0), 6)), kOpen);
  EXPECT_NEAR(GrantOf(with_backlog(Database(500, 100, 0), 12)), 10 * kMb, 10);
  EXPECT_EQ(AdmissionOf(with_backlog(Cache(850, 0), 2)), kOpen);
  EXPECT_NEAR(GrantOf(with_backlog(Cache(850, 0), 4)), 40 * kMb, 10);
  EXPECT_EQ(GrantOf(with_backlog(Cache(850, 0), 5)), kLowestPace);
}

TEST(DiskLedger, TheWritersOfACacheGoOnAfterItsLimitWasLoweredALittle) {
  EXPECT_EQ(AdmissionOf(Cache(1100, 20)), kSlowed);
  EXPECT_EQ(GrantOf(Cache(1100, 20)), kLowestPace);
  EXPECT_EQ(AdmissionOf(Cache(1170, 20)), kHeld);
}

TEST(DiskLedger, WritersWaitWhileRoomIsComingAndAreRefusedOtherwise) {
  EXPECT_EQ(AdmissionOf(Database(800, 0, 300)), kHeld);
  EXPECT_EQ(AdmissionOf(Database(1010, 0, 0)), kRefused);
  EXPECT_EQ(AdmissionOf(Database(1010, 200, 0)), kHeld);
  Inputs lowered = Cache(3000, 0);
  EXPECT_EQ(AdmissionOf(lowered), kHeld);
  lowered.can_drop = false;
  lowered.usage.unmerged = 0;
  EXPECT_EQ(AdmissionOf(lowered), kRefused);
  Inputs failing = Database(800, 0, 300);
  failing.can_reclaim = false;
  EXPECT_EQ(AdmissionOf(failing), kRefused);
}

TEST(DiskLedger, DataInMemoryCannotTakeADatabaseBeyondItsLimit) {
  Inputs database = Database(990, 0, 0);
  EXPECT_EQ(GrantOf(database), 10 * kPart / 4);
  database.usage.pending = 10 * kPart + 1;
  EXPECT_EQ(AdmissionOf(database), kHeld);
  EXPECT_TRUE(DiskLedger(database).SnapshotDue(true));
}

TEST(DiskLedger, DeletionsAreSlowedAtMaxDiskButKeepRoomAfterItWasLowered) {
  EXPECT_GT(DiskLedger(Database(800, 0, 0)).ForDeletions(), 15 * kPart);
  EXPECT_LT(DiskLedger(Database(960, 200, 0)).ForDeletions(), kMb);
  EXPECT_EQ(DiskLedger(Database(800, 0, 203)).ForDeletions(), uint64_t{16} << 10);
  EXPECT_GT(DiskLedger(Database(3000, 0, 0)).ForDeletions(), 20 * kPart);
  // Outdated rows do not add to the spare space, or commands such as EXPIRE could add them without
  // end.
  EXPECT_LT(DiskLedger(Database(1300, 350, 0)).ForDeletions(), kMb);
  EXPECT_GT(DiskLedger(Database(3000, 0, 0)).ForJob(), 180 * kPart);
}

TEST(DiskLedger, DeletionsLeaveWritersTheirRoomOnAVolumeUnlessTheDataNearlyFillsIt) {
  Inputs database = OnVolume(800, 40);
  const uint64_t unhindered = DiskLedger(database).ForDeletions();
  EXPECT_GT(unhindered, 5 * kMb);
  database.usage.unmerged = 200 * kMb;
  EXPECT_LT(DiskLedger(database).ForDeletions(), kMb);
  database.usage.free = 300 * kMb;
  EXPECT_GT(DiskLedger(database).ForDeletions(), unhindered);
}

// Each deletion changes many pages, and no job finds room to free anything.
TEST(DiskLedger, DeletionsLeaveRoomForTheSnapshotThatAppliesThem) {
  Inputs database = OnVolume(30, 0);
  database.can_reclaim = false;
  for (int measurement = 0; measurement < 50; ++measurement) {
    database.usage.pending += DiskLedger(database).ForDeletions();
    ASSERT_LT(database.usage.pending, database.usage.Available()) << measurement;
  }
}

Inputs WithObsoleteTables(Inputs inputs, uint64_t bytes) {
  inputs.usage.total += bytes;
  inputs.usage.obsolete = bytes;
  return inputs;
}

TEST(DiskLedger, OnlyAJobThatLacksRoomWaitsForObsoleteTables) {
  const DiskLedger cache(WithObsoleteTables(Cache(900, 10), 60 * kPart));
  ASSERT_GT(cache.ForJob(), 0U);
  EXPECT_FALSE(cache.RemovalPrecedesJob(cache.ForJob()));
  EXPECT_TRUE(cache.RemovalPrecedesJob(cache.ForJob() + 1));
  // No wait removes the other files of the tier.
  Inputs with_other_files = WithObsoleteTables(Cache(900, 10), kMb);
  with_other_files.usage.total += 100 * kPart;
  EXPECT_FALSE(DiskLedger(with_other_files).RemovalPrecedesJob(30 * kPart));
}

TEST(DiskLedger, AJobWaitsForObsoleteTablesOnASmallVolumeUnlessWritersWaitForThatVolume) {
  Inputs cache = WithObsoleteTables(OnVolume(900, 600, /*drops=*/true), 100 * kMb);
  cache.max_disk = 1000 * kMb;
  EXPECT_TRUE(DiskLedger(cache).RemovalPrecedesJob(30 * kMb));
  Inputs database = WithObsoleteTables(OnVolume(900, 0), 100 * kMb);
  database.usage.reserve /= 4;
  const DiskLedger full(database);
  ASSERT_TRUE(full.LacksVolume());
  EXPECT_FALSE(full.RemovalPrecedesJob(full.ForJob() + 1));
}

TEST(DiskLedger, JobsWaitForASnapshotThatLetsTheWritersOfAFullVolumeGoOn) {
  const auto with_replaced_tables = [](uint64_t tier_mb, uint64_t free_mb) {
    Inputs database = OnVolume(tier_mb, free_mb);
    database.usage.outside = 100 * kMb;
    database.usage.total += database.usage.outside;
    return database;
  };
  EXPECT_TRUE(DiskLedger(with_replaced_tables(800, 0)).SnapshotPrecedesJobs());
  EXPECT_FALSE(DiskLedger(with_replaced_tables(800, 100)).SnapshotPrecedesJobs());
  Inputs failing = with_replaced_tables(800, 0);
  failing.can_reclaim = false;
  EXPECT_FALSE(DiskLedger(failing).SnapshotPrecedesJobs());
}

// A leader paces its own clients. Followers that did so too would delay all commits.
TEST(DiskLedger, OnlyTheVolumeLimitsTheEntriesOfANode) {
  Inputs node = OnVolume(970, 900);
  node.max_disk = 1000 * kMb;
  node.usage.unmerged = 300 * kMb;
  EXPECT_LT(DiskLedger(node).ForDeletions(), kMb);
  EXPECT_GT(DiskLedger(node).ForEntries(), 200 * kMb);
}

TEST(DiskLedger, AHistoryOfTheAllowedSizeLeavesTheWritersRoom) {
  Inputs database = Database(400, 0, 0);
  database.usage.spilled = 60 * kPart;
  database.usage.history = DiskLedger(database).ForHistory();
  EXPECT_GT(GrantOf(database), 20 * kPart);
}

TEST(DiskLedger, NameListsCostADatabaseNoWriteAndACacheFewKeys) {
  Inputs database = Database(500, 0, 0);
  database.usage.name_lists = 20 * kPart;
  EXPECT_EQ(DiskLedger(database).ForNameLists(), 270 * kPart);
  EXPECT_EQ(DiskLedger(Database(750, 0, 0)).ForNameLists(), 0U);
  EXPECT_EQ(DiskLedger(Cache(900, 0)).ForNameLists(), 50 * kPart);
  EXPECT_EQ(DiskLedger(OnVolume(1000, 0, /*drops=*/true)).ForNameLists(), 0U);
}

TEST(DiskLedger, JobsGetRoomWhenTheLimitWasLoweredToJustAboveTheTier) {
  const DiskLedger cache(Cache(990, 0));
  EXPECT_GT(cache.ForJob(), cache.RangeBytes());
}

TEST(DiskLedger, AStepIsDueWhenTheTierNearsItsRoom) {
  EXPECT_FALSE(DiskLedger(Cache(790, 0)).StepDue(/*may_drop=*/true));
  EXPECT_TRUE(DiskLedger(Cache(860, 0)).StepDue(/*may_drop=*/true));
  Inputs cache = Cache(790, 200);
  cache.kept = 200 * kPart;
  EXPECT_TRUE(DiskLedger(cache).StepDue(/*may_drop=*/true));
}

TEST(DiskLedger, SmallJobsBeginBeforeAWholeLevelCouldExceedTheLimit) {
  EXPECT_FALSE(DiskLedger(Database(390, 0, 0)).NeedsSmallJobs(false));
  EXPECT_TRUE(DiskLedger(Database(400, 0, 0)).NeedsSmallJobs(false));
  EXPECT_TRUE(DiskLedger(Database(200, 0, 0)).NeedsSmallJobs(true));
  EXPECT_FALSE(DiskLedger(Database(190, 0, 0)).NeedsSmallJobs(true));
  EXPECT_TRUE(DiskLedger(Cache(100, 0)).NeedsSmallJobs(false));
  EXPECT_FALSE(DiskLedger({}).NeedsSmallJobs(true));
}

TEST(DiskLedger, KeptCheckpointsLeaveLessRoomAndCauseNoSnapshots) {
  Inputs cache = Cache(600, 300);
  cache.kept = cache.outside_after_snapshot = 300 * kPart;
  EXPECT_FALSE(DiskLedger(cache).SnapshotDue(false));
  EXPECT_EQ(DiskLedger(cache).LeastLiveBytes(), 525 * kPart);
  cache = Cache(730, 140 + 60);
  cache.kept = cache.outside_after_snapshot = 140 * kPart;
  EXPECT_TRUE(DiskLedger(cache).SnapshotDue(false));
}

TEST(DiskLedger, AFewBytesAreNoReasonForAnotherSnapshot) {
  Inputs database = Database(1300, 0, 1);
  database.kept = database.outside_after_snapshot = kPart - 100;
  EXPECT_FALSE(DiskLedger(database).SnapshotDue(false));
}

TEST(DiskLedger, WritesStopWhileTheReserveIsWhole) {
  EXPECT_EQ(AdmissionOf(OnVolume(800, 100)), kOpen);
  const DiskLedger full(OnVolume(800, 0));
  EXPECT_EQ(full.ForWriters().admission, kRefused);
  EXPECT_EQ(full.ForWritersOnVolume(), 0U);
  EXPECT_FALSE(full.DeletionsMustWait());
  EXPECT_GT(full.ForJob(), 40 * kMb);
  EXPECT_EQ(full.ForJobBesideReserve(), 0U);
}

TEST(DiskLedger, RoomIsExpectedFromACompactionOnlyIfOneIsDue) {
  Inputs inputs = OnVolume(800, 0);
  EXPECT_EQ(DiskLedger(inputs).ExpectedFreeBytes(), 0U);
  inputs.usage.unmerged = 300 * kMb;
  EXPECT_EQ(DiskLedger(inputs).ExpectedFreeBytes(), DiskLedger(inputs).limit() - 500 * kMb);
  inputs.can_reclaim = false;
  EXPECT_EQ(DiskLedger(inputs).ExpectedFreeBytes(), 0U);
  EXPECT_EQ(DiskLedger(Database(500, 0, 0)).ExpectedFreeBytes(), 0U);
}

TEST(DiskLedger, ObsoleteTablesAreNotFreeSpaceAfterACompactionHasFailed) {
  const auto admission = [](uint64_t pending_mb, uint64_t free_mb, bool has_tier = true) {
    return AdmissionOf(
        {.usage = {.total = 800 * kMb, .pending = pending_mb * kMb, .free = free_mb * kMb},
         .has_tier = has_tier,
         .can_reclaim = false});
  };
  EXPECT_EQ(admission(0, 1), kRefused);
  EXPECT_EQ(admission(10, 20), kOpen);
  EXPECT_EQ(admission(20, 20), kRefused);
  // Without a tier, `total` already includes the output of the running rewrite.
  EXPECT_EQ(admission(800, 20, /*has_tier=*/false), kOpen);
}

TEST(DiskLedger, ACacheDeletesKeysAndHoldsWritersAtTheLimitOfItsVolume) {
  Inputs cache = OnVolume(800, 0, /*drops=*/true);
  const DiskLedger full(cache);
  EXPECT_TRUE(full.StepDue(/*may_drop=*/true));
  EXPECT_LT(full.limit(), PercentOf(full.volume_limit(), 98));
  EXPECT_EQ(full.ForWriters().admission, kHeld);
  cache.is_syncing = true;
  EXPECT_FALSE(DiskLedger(cache).drops());
  cache.is_syncing = cache.can_drop = false;
  EXPECT_EQ(AdmissionOf(cache), kRefused);
}

TEST(DiskLedger, OtherFilesGetOnlyWhatCostsNoKeyAndNoWrite) {
  for (const bool drops : {false, true}) {
    Inputs inputs = OnVolume(300, 500, drops);
    const uint64_t room = DiskLedger(inputs).ForOtherFiles();
    EXPECT_GT(room, 350 * kMb);
    inputs.usage.free -= room - kMb;
    EXPECT_EQ(AdmissionOf(inputs), kOpen);
    EXPECT_TRUE(!drops || DiskLedger(inputs).LeastLiveBytes() >= 300 * kMb);
    inputs.usage.free -= 5 * kMb;
    EXPECT_TRUE(drops ? DiskLedger(inputs).LeastLiveBytes() < 300 * kMb
                      : AdmissionOf(inputs) == kRefused);
  }
}

TEST(DiskLedger, OtherFilesDoNotGetTheSpaceThatALoweredLimitHasYetToFree) {
  Inputs cache = OnVolume(800, 100, /*drops=*/true);
  cache.max_disk = 200 * kMb;
  EXPECT_LT(DiskLedger(cache).ForOtherFiles(), 100 * kMb);
}

TEST(DiskLedger, ABurstOfDeletionsFitsTheReserveIfTheFreeSpaceVanishes) {
  const DiskLedger ledger(OnVolume(8, 500));
  EXPECT_GT(ledger.ForDeletionsOnVolume(), ledger.usage().reserve);
  EXPECT_GT(ledger.ForDeletions(), 0U);
  EXPECT_LT(ledger.ForDeletions(), ledger.usage().reserve / 4);
}

TEST(DiskLedger, DeletionsBetweenTwoMeasurementsTakeASmallPartOfTheRoom) {
  Inputs inputs = OnVolume(800, 0);
  for (const uint64_t reserve : {inputs.usage.reserve, 40 * kMb, kMb}) {
    inputs.usage.reserve = reserve;
    EXPECT_GT(DiskLedger(inputs).ForDeletionsOnVolume(), 0U);
    EXPECT_LT(DiskLedger(inputs).ForDeletionsOnVolume(), reserve / 4);
  }
}

TEST(DiskLedger, DeletionsWaitBeforeTheyUseUpTheRoomForCompacting) {
  Inputs inputs = OnVolume(800, 0);
  inputs.usage.reserve = 40 * kMb;
  const DiskLedger ledger(inputs);
  EXPECT_TRUE(ledger.DeletionsMustWait());
  EXPECT_EQ(ledger.ForEntries(), 0U);
  EXPECT_GT(ledger.ForJob(), 0U);
}

}  // namespace
}  // namespace holdfast
