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

Inputs CacheOfRounds(uint64_t tier, uint64_t unmerged, uint64_t outside) {
  Inputs inputs = Database(tier, unmerged, outside);
  inputs.drops = true;
  return inputs;
}

Inputs CacheOfSteps(uint64_t tier, uint64_t outside) {
  Inputs inputs = CacheOfRounds(tier, 300, outside);
  inputs.evicts_in_steps = true;
  return inputs;
}

// The store has no `max-disk`. It holds the reserve that it wants, and `free_mb` are free beside
// it.
Inputs OnVolume(uint64_t tier_mb, uint64_t free_mb, bool drops = false) {
  DiskUsage usage{.total = tier_mb * kMb, .tier = tier_mb * kMb, .free = 500 * kMb};
  usage.reserve = ReservePlan{usage}.ReserveTarget(ReserveLoan::kNone);
  usage.free = free_mb * kMb;
  return {.drops = drops, .usage = usage};
}

DiskAdmission AdmissionOf(const Inputs& inputs) {
  return DiskLedger(inputs).ForWriters().admission;
}
uint64_t GrantOf(const Inputs& inputs) { return DiskLedger(inputs).ForWriters().bytes; }

TEST(Workspace, TheFilesExceedOnlyATinyLimitByMuch) {
  EXPECT_EQ(MostFileBytes(20 * kMb), 25 * kMb);
  EXPECT_EQ(MostFileBytes(100 * kMb), 103 * kMb);
  EXPECT_EQ(MostFileBytes(1000 * kMb), 1030 * kMb);
  for (uint64_t bytes = 1000; bytes < DiskUsage::kUnlimited; bytes += bytes / 3) {
    const uint64_t limit = LargestLimitWithin(bytes);
    EXPECT_LE(MostFileBytes(limit), bytes);
    EXPECT_GT(MostFileBytes(limit + 1), bytes);
    EXPECT_LE(MostFileBytes(limit), limit + std::max(limit / 33, 11 * kMb));
  }
}

TEST(Workspace, OnlyDataThatMustStayTakesItBeyondTheLimit) {
  const auto end = [](uint64_t staying) {
    return Workspace(1000 * kPart, 0, staying * kPart).Mark(40) / kPart;
  };
  EXPECT_EQ(end(0), 1018U);
  EXPECT_EQ(end(800), 1018U);
  EXPECT_EQ(end(900), 1125U);
  EXPECT_EQ(end(3000), 1250U);
}

TEST(Workspace, ATableIsASmallPartOfTheLimit) {
  EXPECT_EQ(Workspace(64 * kMb, 0, 0).TableBytes(), kMb);
  EXPECT_EQ(Workspace(64 * kMb, 640 * kMb, 0).TableBytes(), 10 * kMb);
  EXPECT_EQ(Workspace(100'000 * kMb, 0, 0).TableBytes(), uint64_t{32} << 20);
}

TEST(DiskLedger, TheLimitIsTheSmallerOfMaxDiskAndTheVolume) {
  EXPECT_FALSE(DiskLedger({}).HasLimit());
  EXPECT_EQ(DiskLedger({}).ExpectedLimit(), 0U);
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
  EXPECT_GT(on_large_volume.ExpectedLimit(), 19'000 * kMb);
}

TEST(DiskLedger, NothingIsDueFarBelowTheLimit) {
  EXPECT_FALSE(DiskLedger(CacheOfRounds(350, 350, 0)).CompactionDue());
  EXPECT_FALSE(DiskLedger(CacheOfRounds(0, 0, 350)).SnapshotDue(false));
  Inputs largest = CacheOfRounds(900, 500, 500);
  largest.max_disk = INT64_MAX;
  EXPECT_FALSE(DiskLedger(largest).CompactionDue());
  EXPECT_EQ(AdmissionOf(largest), kOpen);
}

TEST(DiskLedger, RoomIsMadeAheadOfTheLimit) {
  EXPECT_FALSE(DiskLedger(CacheOfRounds(740, 140, 50)).CompactionDue());
  EXPECT_TRUE(DiskLedger(CacheOfRounds(760, 160, 50)).CompactionDue());
  EXPECT_FALSE(DiskLedger(Database(880, 80, 0)).CompactionDue());
  EXPECT_TRUE(DiskLedger(Database(900, 100, 0)).CompactionDue());
  EXPECT_TRUE(DiskLedger(Database(980, 30, 0)).CompactionDue());
  EXPECT_FALSE(DiskLedger(Database(700, 100, 100)).SnapshotDue(false));
  EXPECT_TRUE(DiskLedger(Database(700, 100, 130)).SnapshotDue(false));
  EXPECT_FALSE(DiskLedger(CacheOfSteps(860, 50)).SnapshotDue(true));
  EXPECT_TRUE(DiskLedger(CacheOfSteps(860, 55)).SnapshotDue(true));
}

TEST(DiskLedger, WritersAreSlowedGraduallyAndStopJustAboveTheLimit) {
  for (const Inputs& empty : {CacheOfSteps(800, 0), Database(800, 0, 0)}) {
    const auto with_log = [&empty](uint64_t parts) {
      Inputs inputs = empty;
      inputs.usage.outside = parts * kPart;
      inputs.usage.total += parts * kPart;
      return inputs;
    };
    EXPECT_EQ(AdmissionOf(with_log(170)), kOpen);
    EXPECT_EQ(AdmissionOf(with_log(175)), kSlowed);
    EXPECT_NEAR(GrantOf(with_log(186)), 42 * kMb, 2 * kMb);
    EXPECT_NEAR(GrantOf(with_log(194)), 10 * kMb, kMb);
    EXPECT_EQ(AdmissionOf(with_log(210)), kSlowed);
    EXPECT_EQ(GrantOf(with_log(210)), kLowestPace);
    EXPECT_EQ(AdmissionOf(with_log(215)), kHeld);
  }
}

TEST(DiskLedger, ThePaceFallsWithTheRoomForTheTier) {
  EXPECT_EQ(AdmissionOf(CacheOfSteps(862, 0)), kOpen);
  EXPECT_EQ(AdmissionOf(CacheOfSteps(863, 0)), kSlowed);
  EXPECT_NEAR(GrantOf(CacheOfSteps(884, 0)), 40 * kMb, 2 * kMb);
  EXPECT_NEAR(GrantOf(CacheOfSteps(894, 0)), 10 * kMb, kMb);
  EXPECT_EQ(AdmissionOf(Database(890, 390, 0)), kOpen);
  EXPECT_NEAR(GrantOf(Database(913, 413, 0)), 40 * kMb, 2 * kMb);
}

TEST(DiskLedger, WritersAreNotSlowedWhileNothingCanBeFreed) {
  EXPECT_EQ(AdmissionOf(Database(990, 0, 0)), kOpen);
  EXPECT_EQ(AdmissionOf(CacheOfRounds(985, 10, 0)), kOpen);
  EXPECT_EQ(AdmissionOf(OnVolume(800, 20)), kOpen);
  Inputs failing = CacheOfSteps(860, 130);
  failing.can_reclaim = false;
  EXPECT_EQ(AdmissionOf(failing), kOpen);
}

TEST(DiskLedger, OnlyACacheThatCannotDeleteGetsMoreThanItsLimit) {
  Inputs cache = CacheOfRounds(900, 0, 130);
  EXPECT_EQ(AdmissionOf(cache), kHeld);
  cache.can_drop = false;
  EXPECT_EQ(AdmissionOf(cache), kOpen);
}

TEST(DiskLedger, WorkThatIsStillToBeWrittenCountsInAdvance) {
  for (const auto bytes : {&DiskUsage::pending, &DiskUsage::spilled, &DiskUsage::compacting}) {
    Inputs cache = CacheOfSteps(850, 50);
    const uint64_t for_job = DiskLedger(cache).ForJob();
    cache.usage.*bytes = 80 * kPart;
    EXPECT_EQ(AdmissionOf(cache), kSlowed);
    EXPECT_EQ(DiskLedger(cache).ForJob(), for_job - 80 * kPart);
  }
}

TEST(DiskLedger, JobsAndReleasedHistoryOnlySlowTheWriters) {
  Inputs running = CacheOfSteps(700, 0);
  Inputs waiting = running;
  Inputs released = running;
  running.usage.compacting = waiting.claimed = released.usage.released = 5000 * kPart;
  for (const Inputs& cache : {running, waiting, released}) {
    EXPECT_EQ(AdmissionOf(cache), kSlowed);
    EXPECT_EQ(GrantOf(cache), kLowestPace);
    EXPECT_FALSE(DiskLedger(cache).StepDue() || DiskLedger(cache).SnapshotDue(false));
  }
  Inputs without_tier = Database(0, 0, 10);
  without_tier.has_tier = false;
  without_tier.usage.released = 5000 * kPart;
  EXPECT_EQ(AdmissionOf(without_tier), kOpen);
}

// Many small jobs would otherwise fill the disk with the tables that they replace.
TEST(DiskLedger, EvenASmallJobHasToWaitForRoom) {
  const DiskLedger ledger(CacheOfSteps(860, 130));
  EXPECT_EQ(ledger.ForJob(), 0U);
  EXPECT_TRUE(ledger.SnapshotFreesSpace());
}

TEST(DiskLedger, TheLowestPaceFollowsTheSpeedOfTheMerges) {
  const auto pace = [](Inputs inputs, uint64_t merge_speed) {
    inputs.usage.merge_speed = merge_speed;
    return GrantOf(inputs);
  };
  EXPECT_EQ(pace(CacheOfSteps(910, 0), 90 * kMb), 3 * kMb);
  EXPECT_EQ(pace(CacheOfSteps(910, 0), 3 * kMb), kLowestPace);
  EXPECT_EQ(pace(CacheOfSteps(910, 0), 9000 * kMb), 25 * kMb);
  // In the first case the files have no room, and in the second the tier is far behind.
  EXPECT_EQ(pace(CacheOfSteps(910, 95), 90 * kMb), kLowestPace);
  EXPECT_EQ(pace(CacheOfSteps(940, 0), 90 * kMb), kLowestPace);
}

TEST(DiskLedger, WritersAreSlowedIfNewTablesPileUp) {
  const auto with_backlog = [](Inputs inputs, uint64_t half_ranges) {
    inputs.usage.newest = half_ranges * DiskLedger(inputs).workspace().RangeBytes() / 2;
    return inputs;
  };
  EXPECT_EQ(AdmissionOf(with_backlog(Database(500, 100, 0), 4)), kOpen);
  EXPECT_NEAR(GrantOf(with_backlog(Database(500, 100, 0), 10)), 10 * kMb, 10);
  EXPECT_EQ(AdmissionOf(with_backlog(CacheOfSteps(700, 0), 4)), kOpen);
  EXPECT_GT(GrantOf(with_backlog(CacheOfSteps(700, 0), 8)), 30 * kMb);
  EXPECT_EQ(AdmissionOf(with_backlog(CacheOfSteps(850, 0), 2)), kOpen);
  EXPECT_GT(GrantOf(with_backlog(CacheOfSteps(850, 0), 3)), 30 * kMb);
  EXPECT_EQ(GrantOf(with_backlog(CacheOfSteps(850, 0), 4)), kLowestPace);
}

TEST(DiskLedger, TheWritersOfACacheGoOnAfterItsLimitWasLoweredALittle) {
  EXPECT_EQ(AdmissionOf(CacheOfSteps(1100, 20)), kSlowed);
  EXPECT_EQ(GrantOf(CacheOfSteps(1100, 20)), kLowestPace);
  EXPECT_EQ(AdmissionOf(CacheOfSteps(1170, 20)), kHeld);
}

TEST(DiskLedger, WritersWaitWhileRoomIsComingAndAreRefusedOtherwise) {
  EXPECT_EQ(AdmissionOf(Database(800, 0, 300)), kHeld);
  EXPECT_EQ(AdmissionOf(Database(1010, 0, 0)), kRefused);
  EXPECT_EQ(AdmissionOf(Database(1010, 200, 0)), kHeld);
  Inputs lowered = CacheOfRounds(3000, 0, 0);
  EXPECT_EQ(AdmissionOf(lowered), kHeld);
  lowered.can_drop = false;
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
  EXPECT_NEAR(DiskLedger(Database(800, 0, 203)).ForDeletions(), 0.6 * kMb, 0.1 * kMb);
  EXPECT_GT(DiskLedger(Database(3000, 0, 0)).ForDeletions(), 20 * kPart);
  // Outdated rows do not raise the marks, or commands such as EXPIRE could add them without end.
  EXPECT_LT(DiskLedger(Database(1300, 350, 0)).ForDeletions(), kMb);
  EXPECT_GT(DiskLedger(Database(3000, 0, 0)).ForJob(), 180 * kPart);
}

// A unit is 4.2 parts. The marks of the tier and of the files are at 950.8 and 1001.2.
TEST(DiskLedger, TheLeastAmountForDeletionsFallsBeyondTheMarks) {
  const auto grant = [](const Inputs& inputs) { return DiskLedger(inputs).ForDeletions(); };
  const uint64_t least = grant(CacheOfSteps(952, 0));
  EXPECT_EQ(least, 1000 * kPart / 16'384);
  EXPECT_EQ(grant(CacheOfSteps(960, 0)), least / 4);
  EXPECT_EQ(grant(CacheOfSteps(900, 110)), least / 4);
  EXPECT_EQ(grant(CacheOfSteps(1100, 0)), least / 64);
  EXPECT_EQ(grant(Database(960, 200, 0)), least / 4);
  // The data exceeds the limit, so only deletions can make room.
  EXPECT_EQ(grant(Database(1500, 300, 0)), least);
}

// EXPIRE adds an outdated row for each key, and the cleaning is thirty times too slow for the
// amount that such commands get at the marks.
TEST(DiskLedger, WritesThatAddNoDataCannotOutrunASlowCleaning) {
  for (const uint64_t limit : {28 * kMb, 1000 * kMb, 100'000 * kMb}) {
    Inputs cache{.max_disk = limit, .drops = true, .evicts_in_steps = true};
    const uint64_t live = limit * 8 / 10;
    const uint64_t cleaned = std::max<uint64_t>(limit / 16'384, 16'384) / 30;
    uint64_t outdated = 0;
    for (int measurement = 0; measurement < 20'000; ++measurement) {
      cache.usage = {.total = live + outdated, .tier = live + outdated, .unmerged = outdated};
      outdated += DiskLedger(cache).ForDeletions() - cleaned;
    }
    EXPECT_LT(live + outdated, DiskLedger(cache).workspace().Mark(30)) << limit;
  }
}

TEST(DiskLedger, DeletionsLeaveWritersTheirRoomOnAVolumeUnlessTheDataNearlyFillsIt) {
  Inputs database = OnVolume(800, 40);
  const uint64_t unhindered = DiskLedger(database).ForDeletions();
  EXPECT_GT(unhindered, 10 * kMb);
  database.usage.unmerged = 200 * kMb;
  EXPECT_LT(DiskLedger(database).ForDeletions(), kMb);
  database.usage.free = 300 * kMb;
  EXPECT_EQ(DiskLedger(database).ForDeletions(), unhindered);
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
  const DiskLedger cache(WithObsoleteTables(CacheOfSteps(900, 10), 60 * kPart));
  ASSERT_GT(cache.ForJob(), 0U);
  EXPECT_FALSE(cache.RemovalPrecedesJob(cache.ForJob()));
  EXPECT_TRUE(cache.RemovalPrecedesJob(cache.ForJob() + 1));
  // No wait removes the other files of the tier.
  Inputs with_other_files = WithObsoleteTables(CacheOfSteps(900, 10), kMb);
  with_other_files.usage.total += 100 * kPart;
  EXPECT_FALSE(DiskLedger(with_other_files).RemovalPrecedesJob(30 * kPart));
}

TEST(DiskLedger, AJobWaitsForObsoleteTablesOnATightVolumeUnlessWritersWaitForThatVolume) {
  Inputs cache = WithObsoleteTables(OnVolume(900, 600, /*drops=*/true), 100 * kMb);
  cache.max_disk = 1000 * kMb;
  ASSERT_TRUE(DiskLedger(cache).IsTight());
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

TEST(DiskLedger, JobsKeepToTheMarksIfTheVolumeAllowsALittleLessThanMaxDisk) {
  Inputs database = OnVolume(880, 20);
  database.usage.unmerged = 200 * kMb;
  database.usage.outside = 110 * kMb;
  database.usage.total += database.usage.outside;
  EXPECT_GT(DiskLedger(database).ForJob(), 40 * kMb);
  database.max_disk = 1010 * kMb;
  ASSERT_LT(DiskLedger(database).limit(), database.max_disk);
  EXPECT_EQ(DiskLedger(database).ForJob(), 0U);
}

TEST(DiskLedger, AHistoryOfTheAllowedSizeLeavesTheWritersRoom) {
  Inputs database = Database(400, 0, 0);
  database.usage.spilled = 60 * kPart;
  database.usage.history = DiskLedger(database).ForHistory();
  EXPECT_GT(GrantOf(database), 20 * kPart);
}

TEST(DiskLedger, JobsGetRoomWhenTheLimitWasLoweredToJustAboveTheTier) {
  const DiskLedger cache(CacheOfSteps(990, 0));
  EXPECT_GT(cache.ForJob(), cache.workspace().RangeBytes());
}

TEST(DiskLedger, StepsSuitACacheThatIsNotFarBeyondItsRoom) {
  Inputs cache = CacheOfRounds(1200, 0, 0);
  EXPECT_EQ(DiskLedger(cache).LeastLiveBytes(), 750 * kPart);
  EXPECT_TRUE(DiskLedger(cache).SuitsSteps(1150 * kPart));
  EXPECT_FALSE(DiskLedger(cache).SuitsSteps(1151 * kPart));
  cache.kept = 200 * kPart;
  EXPECT_EQ(DiskLedger(cache).LeastLiveBytes(), 600 * kPart);
  EXPECT_FALSE(DiskLedger(cache).SuitsSteps(921 * kPart));
}

TEST(DiskLedger, StepsNeedFewLargeKeysAndAStoreThatCanDelete) {
  Inputs cache = CacheOfRounds(1000, 0, 0);
  cache.usage.large_keys = 251 * kPart;
  EXPECT_FALSE(DiskLedger(cache).SuitsSteps(900 * kPart));
  cache.usage.large_keys = 250 * kPart;
  EXPECT_TRUE(DiskLedger(cache).SuitsSteps(900 * kPart));
  for (const auto flag : {&Inputs::drops, &Inputs::can_reclaim, &Inputs::can_drop}) {
    Inputs without = cache;
    without.*flag = false;
    EXPECT_FALSE(DiskLedger(without).SuitsSteps(900 * kPart));
  }
  EXPECT_TRUE(DiskLedger(OnVolume(800, 100, /*drops=*/true)).SuitsSteps(0));
  EXPECT_FALSE(DiskLedger(OnVolume(800, 0, /*drops=*/true)).SuitsSteps(0));
}

TEST(DiskLedger, AStepIsDueWhenTheTierNearsItsRoom) {
  EXPECT_FALSE(DiskLedger(CacheOfSteps(790, 0)).StepDue());
  EXPECT_TRUE(DiskLedger(CacheOfSteps(860, 0)).StepDue());
  Inputs cache = CacheOfSteps(790, 200);
  cache.kept = 200 * kPart;
  EXPECT_TRUE(DiskLedger(cache).StepDue());
}

TEST(DiskLedger, ACacheOfSeparateStringsKeepsMoreAndLeavesRoomForItsCopies) {
  const auto of_strings = [](uint64_t tier, uint64_t outside) {
    Inputs cache = CacheOfSteps(tier, outside);
    cache.usage.strings = cache.usage.tier;
    return cache;
  };
  EXPECT_FALSE(DiskLedger(of_strings(865, 0)).StepDue());
  EXPECT_TRUE(DiskLedger(of_strings(875, 0)).StepDue());
  EXPECT_EQ(AdmissionOf(CacheOfSteps(885, 0)), kSlowed);
  EXPECT_EQ(AdmissionOf(of_strings(885, 0)), kOpen);
  EXPECT_TRUE(DiskLedger(of_strings(900, 97)).StepDue());
  EXPECT_FALSE(DiskLedger(of_strings(900, 98)).StepDue());
}

TEST(DiskLedger, DeadStringsMayStayOnlyIfNoCompactionIsThenDue) {
  const auto of_strings = [](uint64_t tier, uint64_t unmerged) {
    Inputs database = Database(tier, unmerged, 0);
    database.usage.strings = database.usage.tier;
    return database;
  };
  const DiskLedger ledger(of_strings(990, 200));
  for (uint64_t live = 400; live <= 950; live += 50) {
    const uint64_t dead = ledger.ForDeadStrings(live * kPart) / kPart;
    EXPECT_GT(dead, 0U) << live;
    EXPECT_FALSE(DiskLedger(of_strings(live + dead, dead)).CompactionDue()) << live;
  }
  EXPECT_EQ(ledger.ForDeadStrings(1000 * kPart), 0U);
  EXPECT_EQ(DiskLedger(Database(990, 200, 0)).ForDeadStrings(800 * kPart), 0U);
}

TEST(DiskLedger, AStepWaitsOnlyForASnapshotThatIsComing) {
  EXPECT_TRUE(DiskLedger(CacheOfSteps(900, 100)).StepDue());
  EXPECT_FALSE(DiskLedger(CacheOfSteps(900, 102)).StepDue());
  EXPECT_TRUE(DiskLedger(CacheOfSteps(1250, 0)).StepDue());
}

TEST(DiskLedger, SmallJobsBeginBeforeAWholeLevelCouldExceedTheLimit) {
  EXPECT_FALSE(DiskLedger(Database(390, 0, 0)).NeedsSmallJobs(false));
  EXPECT_TRUE(DiskLedger(Database(400, 0, 0)).NeedsSmallJobs(false));
  EXPECT_TRUE(DiskLedger(Database(200, 0, 0)).NeedsSmallJobs(true));
  EXPECT_FALSE(DiskLedger(Database(190, 0, 0)).NeedsSmallJobs(true));
  EXPECT_TRUE(DiskLedger(CacheOfRounds(100, 0, 0)).NeedsSmallJobs(false));
  EXPECT_FALSE(DiskLedger({}).NeedsSmallJobs(true));
}

TEST(DiskLedger, KeysAreDroppedOnlyForLiveDataAndOnlyByThePolicy) {
  EXPECT_EQ(DiskLedger(CacheOfRounds(900, 200, 0)).ShareToDrop(700 * kPart), 0);
  EXPECT_DOUBLE_EQ(DiskLedger(CacheOfRounds(900, 200, 0)).ShareToDrop(800 * kPart), 0.25);
  EXPECT_EQ(DiskLedger(Database(900, 200, 0)).ShareToDrop(800 * kPart), 0);
}

TEST(DiskLedger, KeptCheckpointsLeaveLessRoomAndCauseNoSnapshots) {
  Inputs cache = CacheOfRounds(600, 0, 300);
  cache.kept = cache.outside_after_snapshot = 300 * kPart;
  EXPECT_FALSE(DiskLedger(cache).SnapshotDue(false));
  EXPECT_DOUBLE_EQ(DiskLedger(cache).ShareToDrop(600 * kPart), 0.3);
  cache = CacheOfSteps(730, 140 + 56);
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
  EXPECT_EQ(full.ForJobWithoutLoan(), 0U);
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
  EXPECT_EQ(full.ShareToDrop(800 * kMb), 0.3);
  EXPECT_LE(MostFileBytes(full.limit()), full.volume_limit());
  EXPECT_EQ(full.ForWriters().admission, kHeld);
  cache.is_syncing = true;
  EXPECT_EQ(DiskLedger(cache).ShareToDrop(800 * kMb), 0);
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
    EXPECT_EQ(DiskLedger(inputs).ShareToDrop(300 * kMb), 0);
    inputs.usage.free -= 2 * kMb;
    EXPECT_TRUE(drops ? DiskLedger(inputs).ShareToDrop(300 * kMb) > 0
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
