// Which keys the steps of a full cache delete, and when they give up. The tests hold for any share
// below the threshold from 0.25 to 0.45, and however the strings are divided among the landings.
#include "engine/persistence/disk/steady_evictor.h"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/keyspace/locked_shards.h"
#include "engine/keyspace/shard_residency.h"
#include "engine/tier/cold_tier.h"
#include "tests/unit/engine/cold_store_fixture.h"
#include "tests/unit/engine/execution/cold_groups_fixture.h"

namespace holdfast::engine_test {
namespace {

class SteadyEvictorTest : public ColdGroupsTest {
 protected:
  static constexpr size_t kStringBytes = 10'000;
  // This is so much that the size of no key is capped.
  static constexpr uint64_t kRoomBytes = 100'000'000;
  static constexpr uint64_t kRangeBytes = 200'000;

  SteadyEvictorTest() { random_source_ = &one_number_; }

  ColdTier& tier() { return *store_->store().cold_tier(); }
  uint64_t PieceBytes() { return tier().live_tier().Layout().piece_bytes; }

  // Each value begins with the name of its key.
  void FillStrings(std::string_view group, int keys, std::string_view options = "") {
    for (int n = 0; n < keys; ++n)
      ASSERT_EQ(Run(fmt::format("SET {0}:{1} {0}:{1}{2}{3}", group, n, noise_, options)), "OK");
  }
  // The tables are so small that one sample serves several steps.
  void FillSmallTables(std::string_view group, int keys) {
    constexpr int kKeysPerTable = 8;
    tier().live_tier().SetTableBytes(kKeysPerTable * kStringBytes);
    for (int n = 0; n < keys; ++n) {
      ASSERT_EQ(Run(fmt::format("SET {0}:{1} {0}:{1}{2}", group, n, noise_)), "OK");
      if ((n + 1) % kKeysPerTable == 0) Spill();
    }
  }
  // Returns the number of keys that still have their value. Any other value fails the test.
  int CountIntact(std::string_view group, int keys) {
    int intact = 0;
    for (int n = 0; n < keys; ++n) {
      const std::string name = fmt::format("{}:{}", group, n);
      const std::string value = Run("GET " + name);
      if (value == name + noise_) {
        ++intact;
      } else {
        EXPECT_TRUE(value == "nil") << name;
      }
    }
    return intact;
  }
  void FillList(std::string_view name, int elements) {
    for (int n = 0; n < elements; ++n) Run(fmt::format("RPUSH {} {}", name, noise_));
  }

  Status LandDeletions() {
    keyspace::Keyspace& keyspace = store_->store().keyspace();
    for (bool is_done = false; !is_done;) {
      is_done = true;
      for (keyspace::Shard& shard : keyspace.shards()) {
        keyspace::LockedShards locks(keyspace);
        locks.LockOne(shard);
        keyspace.write_back().QueuePostponed(shard);
        is_done = is_done && shard.residency->postponed().empty();
      }
      HF_TRY_STATUS(tier().WaitUntilLanded());
    }
    return {};
  }
  SteadyEvictor NewEvictor() {
    return {store_->store().execution(), cleaner_.emplace(tier().live_tier())};
  }
  SteadyEvictor::Outcome Step(SteadyEvictor& evictor, uint64_t least_bytes = 0) {
    return evictor
        .Step({.room_bytes = kRoomBytes, .least_bytes = least_bytes, .most_bytes = kRoomBytes},
              {.cleaner = {.range_bytes = kRangeBytes},
               .go_on = [] { return Status(); },
               .land_deletions = [this] { return LandDeletions(); }})
        .value();
  }
  // Returns the number of keys that the steps have deleted. The tier's own thread may rewrite the
  // tables of a step just before the step does, so the freed bytes of an outcome are not reliable.
  template <typename IsDone>
  int StepUntil(const IsDone& is_done) {
    constexpr int kMostSteps = 200;
    SteadyEvictor evictor = NewEvictor();
    int deleted = 0;
    for (int steps = 0; steps < kMostSteps; ++steps) {
      const SteadyEvictor::Outcome outcome = Step(evictor);
      deleted += static_cast<int>(outcome.deleted_keys);
      if (is_done(deleted, outcome.works)) return deleted;
    }
    ADD_FAILURE() << "The steps do not end. They have deleted " << deleted << " keys.";
    return deleted;
  }
  int EvictAtLeast(int keys) {
    return StepUntil([keys](int deleted, bool /*works*/) { return deleted >= keys; });
  }
  void EvictUntilStepsGiveUp() {
    StepUntil([](int /*deleted*/, bool works) { return !works; });
  }

  OneNumber one_number_;
  std::optional<snapshot::RangeCleaner> cleaner_;
  const std::string noise_ = Noise(kStringBytes);
};

TEST_F(SteadyEvictorTest, StepsShrinkTheTierAndTheOtherKeysKeepTheirValues) {
  Open("allkeys-random");
  FillStrings("page", kKeys);
  Spill();
  const uint64_t before = PieceBytes();
  const int deleted = EvictAtLeast(kKeys / 2);
  EXPECT_LT(PieceBytes(), before * 2 / 3);
  const int intact = CountIntact("page", kKeys);
  EXPECT_GT(intact, 0);
  EXPECT_EQ(intact, kKeys - deleted);
}

// The two groups share all tables. The unread keys are always far more than half of all keys, so
// the threshold never reaches the others.
TEST_F(SteadyEvictorTest, LruKeepsOldKeysThatWereJustRead) {
  constexpr int kReadKeys = 60;
  constexpr int kUnreadKeys = 300;
  Open("allkeys-lru");
  FillStrings("read", kReadKeys);
  FillStrings("unread", kUnreadKeys);
  MakeIdle("read", 20'000, kReadKeys);
  MakeIdle("unread", 9000, kUnreadKeys);
  Spill();
  ASSERT_EQ(CountIntact("read", kReadKeys), kReadKeys);
  Spill();
  EvictAtLeast(kUnreadKeys / 2);
  EXPECT_GE(CountIntact("read", kReadKeys), kReadKeys - kNoise);
  EXPECT_LE(Left("unread", kUnreadKeys), kUnreadKeys / 2 + kNoise);
}

TEST_F(SteadyEvictorTest, AVolatilePolicyDeletesNoKeyWithoutATtl) {
  constexpr int kJobs = 30;
  for (const char* policy : {"volatile-lru", "volatile-random"}) {
    SCOPED_TRACE(policy);
    Open(policy);
    FillStrings("job", kJobs);
    FillStrings("page", kKeys, " EX 9000");
    Fill("flag");
    MakeIdle("job", 20'000, kJobs);
    MakeIdle("flag", 20'000);
    MakeIdle("page", 9000);
    Spill();
    EvictUntilStepsGiveUp();
    EXPECT_EQ(CountIntact("job", kJobs), kJobs);
    EXPECT_EQ(Left("flag"), kKeys);
    EXPECT_LT(Left("page"), kKeys * 7 / 8);
    TearDown();
  }
}

// Each long string gets a table of its own. A pass takes two of them, and then the third.
TEST_F(SteadyEvictorTest, StepsGiveUpAfterOnePassThatFreesNothing) {
  Open("volatile-lru");
  for (int n = 0; n < 3; ++n) {
    Run(fmt::format("SET job:{} {}", n, Noise(100'000)));
    Spill();
  }
  SteadyEvictor evictor = NewEvictor();
  EXPECT_FALSE(Step(evictor).works) << "No key has a TTL, so no pass is needed.";
  const uint64_t before = PieceBytes();
  for (const bool works : {true, false, true, false}) {
    Run("SET small value EX 9000");
    Spill();
    EXPECT_EQ(Step(evictor).works, works);
    EXPECT_EQ(PieceBytes(), before);
  }
  EXPECT_EQ(Left("job"), 3);
}

TEST_F(SteadyEvictorTest, SmallKeysBelowTheThresholdAreDeletedToo) {
  constexpr int kPages = 100;
  Open("allkeys-lru");
  FillStrings("page", kPages);
  Fill("stale");
  Fill("fresh");
  MakeIdle("page", 3000, kPages);
  MakeIdle("stale", 9000);
  Spill();
  const int deleted =
      StepUntil([this](int /*deleted*/, bool /*works*/) { return Left("stale") <= kNoise; });
  EXPECT_GT(Left("page"), 0);
  EXPECT_GE(Left("fresh"), kKeys - kNoise);
  EXPECT_EQ(Left("page") + Left("stale") + Left("fresh"), kPages + 2 * kKeys - deleted);
}

// The list shares its table with strings, so only the tier knows that it has any pages.
TEST_F(SteadyEvictorTest, ALargeCollectionAmongStringsIsDeletedToo) {
  Open("allkeys-lru");
  FillStrings("page", kKeys);
  FillList("unused:0", 30);
  MakeIdle("unused", 9000, 1);
  Spill();
  StepUntil([this](int /*deleted*/, bool /*works*/) { return Run("EXISTS unused:0") == "0"; });
  EXPECT_GT(Left("page"), 0);
}

// Nothing else deletes the expired keys here, and the live data is far below its bound.
TEST_F(SteadyEvictorTest, ExpiredStringsAreFreedAndCostNoLiveKey) {
  constexpr int kLasting = kKeys / 4;
  Open("allkeys-lru");
  FillStrings("job", kLasting);
  FillStrings("page", kKeys, " PX 1500");
  Run("SET last value PX 1500");
  Spill();
  ASSERT_TRUE(Eventually([this] { return Run("EXISTS last") == "0"; }));
  SteadyEvictor evictor = NewEvictor();
  const auto is_freed = [this] { return PieceBytes() < 2 * kLasting * kStringBytes; };
  for (int steps = 0; steps < 200 && !is_freed(); ++steps) Step(evictor, kRoomBytes);
  EXPECT_TRUE(is_freed());
  EXPECT_EQ(CountIntact("job", kLasting), kLasting);
}

TEST_F(SteadyEvictorTest, AKeyThatWasWrittenAgainAfterItExpiredStays) {
  Open("allkeys-lru");
  FillStrings("page", 2);
  Spill();
  DiskCandidates candidates(store_->store().execution());
  ASSERT_TRUE(candidates.Begin(kRoomBytes));
  std::vector<DiskCandidates::Key> keys = {{.name = "page:0", .expiry_ms = 1, .worth = 0},
                                           {.name = "page:1", .worth = 0}};
  keyspace::Keyspace& keyspace = store_->store().keyspace();
  keyspace::LockedShards locks(keyspace);
  locks.LockOne(keyspace.shards().front());
  for (DiskCandidates::Key& key : keys) key.space = keyspace.space(0);
  locks.Release();
  candidates.Delete(keys, [](const DiskCandidates::Key&) { return true; });
  EXPECT_EQ(Run("EXISTS page:0"), "1");
  EXPECT_EQ(Run("EXISTS page:1"), "0");
}

// The keys of one group lie in a single slot. A threshold from any one range would not do.
TEST_F(SteadyEvictorTest, RowsAreJudgedTogetherWhateverTheirHashTags) {
  constexpr int kMany = 4000;
  for (const auto& [idle, used] : {std::pair("idle", "{used}"), std::pair("{idle}", "used")}) {
    SCOPED_TRACE(idle);
    Open("allkeys-lru");
    for (int n = 0; n < kMany; ++n) {
      Run(fmt::format("SET {}:{} {}", idle, n, noise_.substr(n, 300)));
      if (n < kMany / 4) Run(fmt::format("SET {}:{} {}", used, n, noise_.substr(n, 300)));
    }
    MakeIdle(idle, 9000, kMany);
    Spill();
    tier().live_tier().SetTableBytes(kRangeBytes / 2);
    EvictAtLeast(kMany / 4);
    EXPECT_GE(Left(used, kMany / 4), kMany / 4 - 5 * kNoise);
    TearDown();
  }
}

TEST_F(SteadyEvictorTest, OutdatedRowsAreFreedAndCostNoKey) {
  constexpr size_t kBytes = 1000;
  Open("allkeys-lru");
  tier().live_tier().SetRangeBytes(kRangeBytes);
  for (int version = 0; version < 3; ++version) {
    for (int n = 0; n < kKeys; ++n)
      Run(fmt::format("SET page:{} {}", n, Noise(kBytes + n).substr(n)));
    Spill();
    ASSERT_TRUE(tier().live_tier().Flush());
  }
  SteadyEvictor evictor = NewEvictor();
  const SteadyEvictor::Outcome outcome = Step(evictor, /*least_bytes=*/2 * kKeys * kBytes);
  EXPECT_NEAR(outcome.live_bytes.value_or(0), kKeys * kBytes, 0.2 * kKeys * kBytes);
  EXPECT_EQ(Left("page"), kKeys);
  EXPECT_LT(tier().live_tier().Layout().bytes, 2 * kKeys * kBytes);
}

TEST_F(SteadyEvictorTest, AfterManyDeletionsAnEarlierSampleCostsNoKey) {
  constexpr int kStrings = 2 * kKeys;
  constexpr uint64_t kLeastBytes = kStrings * kStringBytes * 3 / 4;
  Open("allkeys-random");
  FillSmallTables("page", kStrings);
  SteadyEvictor evictor = NewEvictor();
  EXPECT_GT(Step(evictor, kLeastBytes).live_bytes.value_or(0), kLeastBytes);
  ForEach("DEL", "page");
  ASSERT_TRUE(LandDeletions());
  const int left = Left("page", kStrings);
  for (int steps = 0; steps < 4; ++steps) Step(evictor, kLeastBytes);
  EXPECT_EQ(Left("page", kStrings), left);
}

// A sample also ends after a few seconds, so a slow machine may take one more than it needs.
TEST_F(SteadyEvictorTest, ASampleServesSeveralStepsUnlessTheWorthsChange) {
  constexpr uint64_t kSteps = 12;
  Open("allkeys-random");
  FillSmallTables("page", 2 * kKeys);
  SteadyEvictor evictor = NewEvictor();
  for (uint64_t steps = 0; steps < kSteps; ++steps) Step(evictor, kRoomBytes);
  EXPECT_LT(evictor.samples_taken(), kSteps);
  for (const char* policy : {"allkeys-lru", "allkeys-lfu", "allkeys-lru"}) {
    uint64_t before = evictor.samples_taken();
    ASSERT_EQ(Run(fmt::format("CONFIG SET maxmemory-policy {}", policy)), "OK");
    Step(evictor, kRoomBytes);
    EXPECT_EQ(evictor.samples_taken(), ++before);
    evictor.ForgetSample();
    Step(evictor, kRoomBytes);
    EXPECT_EQ(evictor.samples_taken(), ++before);
  }
}

// The rows are less than a quarter of the tier, so they are merged only because many are dead.
TEST_F(SteadyEvictorTest, OutdatedRowsAmongLongStringsAreFreed) {
  constexpr size_t kBytes = 1000;
  Open("allkeys-lru");
  tier().live_tier().SetRangeBytes(kRangeBytes);
  FillStrings("page", 2 * kKeys);
  for (int version = 0; version < 3; ++version) {
    for (int n = 0; n < kKeys; ++n)
      Run(fmt::format("SET row:{} {}", n, Noise(kBytes + n).substr(n)));
    Spill();
    ASSERT_TRUE(tier().live_tier().Flush());
  }
  SteadyEvictor evictor = NewEvictor();
  const auto is_merged = [this] {
    return tier().live_tier().Layout().row_bytes < 5 * kKeys * kBytes / 2;
  };
  for (int steps = 0; steps < 200 && !is_merged(); ++steps) Step(evictor, kRoomBytes);
  EXPECT_TRUE(is_merged());
  EXPECT_EQ(Left("row"), kKeys);
}

// The list that is in use has most of the bytes, so it would decide a threshold that counted it.
TEST_F(SteadyEvictorTest, ALargeCollectionStaysWhileItIsInUse) {
  constexpr int kPages = 60;
  constexpr int kElements = 400;
  Open("allkeys-lru");
  FillStrings("page", kPages);
  MakeIdle("page", 3000, kPages);
  Spill();
  FillList("used:0", kElements);
  FillList("unused:0", 20);
  for (const char* group : {"used", "unused"}) MakeIdle(group, 9000, 1);
  Spill();
  ASSERT_TRUE(Run("LINDEX used:0 0") == noise_);
  EvictUntilStepsGiveUp();
  EXPECT_LT(Left("page"), kPages);
  EXPECT_EQ(Run("EXISTS unused:0"), "0");
  EXPECT_EQ(Run("LLEN used:0"), std::to_string(kElements));
  EXPECT_TRUE(Run("LINDEX used:0 -1") == noise_);
}

}  // namespace
}  // namespace holdfast::engine_test
