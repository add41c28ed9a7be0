// Which keys `max-disk-policy drop-coldest` deletes under each policy. The keys of a test belong to
// groups that share a prefix. tests/crash/disk_limit_test.py checks when and how much is deleted.
#include <fmt/core.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include "tests/unit/engine/persistence/stepped_cache_fixture.h"

namespace holdfast::engine_test {
namespace {

class VictimChoiceTest : public SteppedCacheTest {};

TEST_F(VictimChoiceTest, LruGoesByTheLastUseEvenIfTheRowIsOlder) {
  Open("allkeys-lru");
  for (const char* group : {"read", "peek", "idle", "late"}) Fill(group);
  for (const char* group : {"read", "peek", "idle"}) MakeIdle(group, 9000);
  MakeIdle("late", 3000);
  Spill();
  ForEach("GET", "read");
  for (int n = 0; n < kKeys; ++n) Run(fmt::format("{} peek:{}", n % 2 ? "TOUCH" : "STRLEN", n));
  ForEach("EXISTS", "idle");
  Spill();
  EvictAtLeast(kKeys);
  EXPECT_LE(Left("idle"), kNoise);
  EXPECT_GT(Left("late"), kKeys / 2);
  EXPECT_GE(Left("read") + Left("peek"), 2 * kKeys - kNoise);
}

TEST_F(VictimChoiceTest, ReadsOfColdKeysAddUp) {
  for (const char* policy : {"allkeys-lfu", "allkeys-s3fifo", "allkeys-adaptive"}) {
    SCOPED_TRACE(policy);
    Open(policy);
    Fill("many");
    Fill("once");
    for (const char* group : {"many", "many", "many", "many", "once"}) {
      Spill();
      ForEach("GET", group);
    }
    Spill();
    EvictAtLeast(kKeys / 2);
    EXPECT_GE(Left("many"), kKeys - kNoise);
    EXPECT_LE(Left("once"), kKeys / 2 + kNoise);
    TearDown();
  }
}

TEST_F(VictimChoiceTest, TheDefaultPolicyDeletesLargeValuesFirst) {
  Open("allkeys-adaptive");
  Fill("small");
  Fill("large", "", 10'000);
  Spill();
  EvictAtLeast(kKeys / 4);
  EXPECT_EQ(Left("small"), kKeys);
  EXPECT_LE(Left("large"), kKeys * 3 / 4);
}

TEST_F(VictimChoiceTest, AVolatilePolicyDeletesOnlyKeysWithATtl) {
  for (const char* policy :
       {"volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl", "volatile-adaptive"}) {
    SCOPED_TRACE(policy);
    Open(policy);
    Fill("job");
    Fill("page", " EX 9000");
    Spill();
    EvictAllCandidates();
    EXPECT_EQ(Left("job"), kKeys);
    EXPECT_EQ(Left("page"), 0);
    TearDown();
  }
}

TEST_F(VictimChoiceTest, AKeyThatLosesItsTtlAfterItWasChosenStays) {
  Open("volatile-lru");
  Fill("page", " EX 9000");
  Spill();
  DiskCandidates candidates(store_->store().execution());
  ASSERT_TRUE(candidates.Begin(kRoomBytes));
  std::vector<DiskCandidates::Key> keys;
  const DiskCandidates::Visitor visitor{
      .take = [&keys](const DiskCandidates::Key& key) { keys.push_back(key); },
      .go_on = [](size_t) -> Result<bool> { return true; }};
  const memtable::KeyOrder width = memtable::kOrderEnd / store_->store().keyspace().shards().size();
  for (memtable::KeyOrder from = 0; from < memtable::kOrderEnd; from += width)
    ASSERT_TRUE(candidates.List(from, from + width, visitor));
  ASSERT_EQ(std::ssize(keys), kKeys);
  ForEach("PERSIST", "page");
  Spill();
  candidates.Delete(keys, [](const DiskCandidates::Key&) { return true; });
  EXPECT_EQ(Left("page"), kKeys);
}

TEST_F(VictimChoiceTest, VolatileTtlDeletesWhatExpiresSoonest) {
  Open("volatile-ttl");
  Fill("late", " EX 1100000");
  Fill("soon", " EX 1000000");
  Spill();
  EvictAtLeast(kKeys / 2);
  EXPECT_EQ(Left("late"), kKeys);
  EXPECT_LE(Left("soon"), kKeys / 2);
}

TEST_F(VictimChoiceTest, ExpiredKeysGoBeforeLiveOnes) {
  Open("allkeys-lru");
  Fill("live");
  Fill("dead", " EX 9000");
  MakeIdle("live", 9000);
  ChangeEntries("dead", kKeys, [](const keyspace::KeyHandle& key, memtable::Entry& entry) {
    key.shard->table(0)->SetExpiry(key.ref, &entry, 1);
  });
  Spill();
  EvictAtLeast(kKeys / 2);
  EXPECT_EQ(Left("live"), kKeys);
  EXPECT_TRUE(Run("INFO stats").contains("\nevicted_keys:0\r"));
}

TEST_F(VictimChoiceTest, AHugeKeyInUseStays) {
  constexpr int kMany = 20'000;
  Open("allkeys-lru");
  Run(fmt::format("DEBUG POPULATE {} idle 80", kMany));
  MakeIdle("idle", 9000, kMany);
  for (int round = 0; round < 2; ++round) {
    Run("SET huge " + Noise(2'000'000));
    Spill();
    EvictAtLeast(kMany / 8);
    EXPECT_EQ(Run("EXISTS huge"), "1");
  }
}

TEST_F(VictimChoiceTest, KeysCountWithTheirSizeAfterCompression) {
  for (const size_t text_bytes : {20'000, 100'000}) {
    SCOPED_TRACE(text_bytes);
    Open("allkeys-adaptive", "zstd");
    Fill("image", "", 5000);
    ForEach("SET", "text", " " + std::string(text_bytes, 't'));
    Spill();
    EvictAtLeast(kKeys / 4);
    EXPECT_EQ(Left("text"), kKeys);
    TearDown();
  }
}

TEST_F(VictimChoiceTest, APartlyColdKeyWithoutATtlIsNoCandidate) {
  Open("volatile-lru");
  Run("SETRANGE {tag}long 200000 x");
  Spill();
  Run("GETBIT {tag}long 0");
  Run("SET {tag}hot value EX 9000");
  EXPECT_FALSE(DiskCandidates::MayExist(store_->store().core()));
  Run("EXPIRE {tag}long 9000");
  EXPECT_TRUE(DiskCandidates::MayExist(store_->store().core()));
}

TEST_F(VictimChoiceTest, SmallKeysThatAreNoLongerUsedGoBeforeLargeOnes) {
  Open("allkeys-s3fifo");
  Fill("small");
  Spill();
  for (int round = 0; round < 60; ++round) store_->store().keyspace().use_history().Age();
  Fill("large", "", 10'000);
  Spill();
  StepUntil([this](int, bool) { return Left("small") <= kNoise; });
  EXPECT_GT(Left("large"), 0);
}

TEST_F(VictimChoiceTest, KeysOfAboutEqualWorthHaveEqualChances) {
  constexpr int kMany = 5000;
  for (const char* policy : {"allkeys-random", "allkeys-s3fifo", "allkeys-adaptive"}) {
    SCOPED_TRACE(policy);
    Open(policy);
    for (const char* group : {"{tag}", "page"})
      Run(fmt::format("DEBUG POPULATE {} {} 1000", kMany, group));
    Spill();
    SteadyEvictor evictor = NewEvictor();
    while (!Step(evictor).ends_pass) continue;
    EXPECT_LT(Left("page", kMany), kMany * 9 / 10);
    EXPECT_NEAR(Left("{tag}", kMany), Left("page", kMany), kMany / 4.0);
    TearDown();
  }
}

}  // namespace
}  // namespace holdfast::engine_test
