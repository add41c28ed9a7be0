// Which keys the steps of a full cache delete, and what they free. The tests hold for any share
// below the threshold from 0.25 to 0.45, and however the strings are divided among the landings.
#include "engine/persistence/disk/steady_evictor.h"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/keyspace/locked_shards.h"
#include "tests/unit/engine/persistence/stepped_cache_fixture.h"

namespace holdfast::engine_test {
namespace {

class SteadyEvictorTest : public SteppedCacheTest {
 protected:
  static constexpr size_t kStringBytes = 10'000;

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
    EvictAllCandidates();
    EXPECT_EQ(CountIntact("job", kJobs), kJobs);
    EXPECT_EQ(Left("flag"), kKeys);
    EXPECT_EQ(Left("page"), 0);
    TearDown();
  }
}

TEST_F(SteadyEvictorTest, ACacheCanDropOnlyIfTheKeysThatMustStayFit) {
  Open("volatile-lru");
  FillStrings("job", 30);
  Spill();
  full_bytes_ = 60 * kStringBytes;
  SteadyEvictor evictor = NewEvictor();
  Step(evictor);
  EXPECT_FALSE(evictor.can_drop()) << "No key has a TTL.";
  for (const bool fits : {true, false}) {
    FillStrings("page", 30, " EX 9000");
    Spill();
    full_bytes_ = (fits ? 60 : 15) * kStringBytes;
    SteadyEvictor other = NewEvictor();
    while (!Step(other).live_bytes) continue;
    EXPECT_EQ(other.can_drop(), fits);
  }
  EXPECT_EQ(Left("job"), 30);
}

// A pause or a primary is no failure, so the steps go on as before when that has ended.
TEST_F(SteadyEvictorTest, AStepThatMayNotDeleteOnlyMerges) {
  for (const auto& [begin, end] :
       {std::pair("CLIENT PAUSE 900000 WRITE", "CLIENT UNPAUSE"), std::pair("", "")}) {
    Open("allkeys-random");
    for (int version = 0; version < 2; ++version) {
      FillStrings("page", kKeys);
      Spill();
    }
    WriteVerdict& verdict = store_->store().core().write_verdict();
    const bool is_replica = std::string_view(begin).empty();
    if (!is_replica) Run(begin);
    verdict.Set(WriteVerdict::kHasPrimary, is_replica);
    SteadyEvictor evictor = NewEvictor();
    while (!Step(evictor).ends_pass) continue;
    EXPECT_TRUE(evictor.can_drop());
    EXPECT_LT(PieceBytes(), 3 * kKeys * kStringBytes / 2);
    EXPECT_EQ(Left("page"), kKeys);
    if (!is_replica) Run(end);
    verdict.Set(WriteVerdict::kHasPrimary, false);
    EXPECT_LT(EvictAtLeast(1), kKeys * 19 / 20);
    TearDown();
  }
}

TEST_F(SteadyEvictorTest, LargeStringsAndCollectionsAreFreedByTheStepThatDeletesThem) {
  constexpr int kValues = 8;
  constexpr int kElements = 120;
  for (const bool are_lists : {false, true}) {
    SCOPED_TRACE(are_lists);
    Open("allkeys-lru");
    tier().live_tier().SetTableBytes(kElements * kStringBytes);
    for (int n = 0; n < kValues; ++n) {
      if (are_lists) {
        for (int i = 0; i < kElements; ++i)
          Run(fmt::format("RPUSH page:{} {}", n, Noise(kStringBytes + i)));
      } else {
        Run(fmt::format("SET page:{} {}", n, Noise(kElements * kStringBytes)));
      }
      Spill();
    }
    const uint64_t before = PieceBytes();
    const int deleted = EvictAtLeast(kValues / 2);
    EXPECT_EQ(Left("page"), kValues - deleted);
    const snapshot::LiveTierLayout layout = tier().live_tier().Layout();
    EXPECT_LT(layout.piece_bytes - layout.dead_piece_bytes, before * 6 / 10);
    EXPECT_EQ(layout.long_value_bytes, 0U);
    TearDown();
  }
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
      StepUntil([this](int /*deleted*/, bool /*can_drop*/) { return Left("stale") <= kNoise; });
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
  StepUntil([this](int /*deleted*/, bool /*can_drop*/) { return Run("EXISTS unused:0") == "0"; });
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
    const uint64_t before = evictor.samples_taken();
    ASSERT_EQ(Run(fmt::format("CONFIG SET maxmemory-policy {}", policy)), "OK");
    Step(evictor, kRoomBytes);
    EXPECT_EQ(evictor.samples_taken(), before + 1);
  }
}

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
  StepUntil([this](int, bool) { return Left("page") < kPages && Run("EXISTS unused:0") == "0"; });
  EXPECT_EQ(Run("EXISTS unused:0"), "0");
  EXPECT_EQ(Run("LLEN used:0"), std::to_string(kElements));
  EXPECT_TRUE(Run("LINDEX used:0 -1") == noise_);
}

}  // namespace
}  // namespace holdfast::engine_test
