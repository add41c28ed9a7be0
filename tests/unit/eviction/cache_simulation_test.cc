// The simulated caches, on workloads whose hit ratios are known, and the counters of hot keys.
#include "eviction/cache_simulation.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <set>
#include <vector>

#include "eviction/hot_keys.h"

namespace holdfast::eviction {
namespace {

constexpr uint32_t kKeyBytes = 1000;
constexpr uint64_t kSimulatedLimit = 20'000'000;

SampleId IdOfKey(uint64_t key) { return {SeededRandom(key).Next() >> (64 - SampleId::kBits), 0}; }

SampledUse UseOfKey(uint64_t key, UnixMs now_ms = 0, uint32_t expiry_seconds = 0) {
  return {IdOfKey(key), now_ms, kKeyBytes, expiry_seconds, true};
}

TEST(SimulatedKeys, AgreesWithASetUnderRandomChanges) {
  SimulatedKeys keys;
  std::set<uint64_t> expected;
  SeededRandom random(1);
  for (int step = 0; step < 50'000; ++step) {
    const uint64_t number = random.Below(step < 25'000 ? 20 : 500);
    SimulatedKey* found = keys.Find({number, 0});
    ASSERT_EQ(found != nullptr, expected.contains(number)) << step;
    ASSERT_EQ(keys.Find({number, 1}), nullptr);
    if (found == nullptr) {
      keys.Insert({.number = number, .bytes = 1});
      expected.insert(number);
    } else if (random.Below(3) == 0) {
      keys.Erase(*found);
      expected.erase(number);
    }
  }
  EXPECT_EQ(keys.TakeAll().size(), expected.size());
}

TEST(MiniatureCache, OnlyS3FifoAndLfuKeepUsedKeysThroughAScan) {
  for (const Rank rank : {Rank::kQueues, Rank::kLfu, Rank::kLru}) {
    MiniatureCache cache({rank, false}, {.lfu_decay_min = 0}, false);
    cache.SetCapacity(uint64_t{200} * kKeyBytes);
    UnixMs now_ms = 0;
    for (uint64_t step = 0; step < 500; ++step) cache.Read(UseOfKey(step % 50, now_ms += 1000));
    for (uint64_t key = 1000; key < 3000; ++key) cache.Read(UseOfKey(key, now_ms += 1000));
    int kept = 0;
    for (uint64_t key = 0; key < 50; ++key) kept += cache.Read(UseOfKey(key, now_ms)) ? 1 : 0;
    EXPECT_NEAR(kept, rank == Rank::kLru ? 0 : 50, 5) << static_cast<int>(rank);
    EXPECT_LE(cache.size(), 200);
  }
}

TEST(MiniatureCache, AVolatilePolicyEvictsOnlyKeysWithATtl) {
  MiniatureCache cache({Rank::kTtl, true}, {}, false);
  cache.SetCapacity(uint64_t{3} * kKeyBytes);
  cache.Write(UseOfKey(1));
  cache.Write(UseOfKey(2, 0, 200));
  cache.Write(UseOfKey(3, 0, 100));
  cache.Write(UseOfKey(4));
  EXPECT_TRUE(cache.Read(UseOfKey(2, 0, 200)));
  cache.Write(UseOfKey(5));
  EXPECT_FALSE(cache.refuses());
  cache.Write(UseOfKey(6));
  EXPECT_TRUE(cache.refuses());
  EXPECT_TRUE(cache.Read(UseOfKey(1)));
  EXPECT_FALSE(cache.Read(UseOfKey(6)));
}

TEST(MiniatureCache, ExpiredKeysMissAndGiveUpTheirMemory) {
  MiniatureCache cache({Rank::kLru, false}, {}, false);
  cache.SetCapacity(uint64_t{100} * kKeyBytes);
  for (uint64_t key = 0; key < 20; ++key) cache.Write(UseOfKey(key, 0, 10));
  EXPECT_TRUE(cache.Read(UseOfKey(0, 9999, 10)));
  EXPECT_FALSE(cache.Read(UseOfKey(0, 10'000)));
  cache.EraseExpired(10'000);
  EXPECT_EQ(cache.size(), 1);
}

// With uniformly drawn keys, the hit ratio is the share of the keys that fits.
TEST(CacheSimulation, PredictsAUniformWorkloadWithinItsBudget) {
  constexpr uint64_t kKeys = 100'000;
  constexpr uint64_t kResident = kSimulatedLimit / kKeyBytes;
  CacheSimulation simulation({.limit_bytes = kSimulatedLimit,
                              .tuning = {},
                              .current = {"s3fifo", {Rank::kQueues, false}},
                              .others = {{"lru", {Rank::kLru, false}}}});
  EXPECT_TRUE(simulation.Report().predictions.empty());
  SeededRandom random(2);
  for (int step = 0; step < 1'000'000; ++step) {
    if (step == 400'000) simulation.ResetCounts();
    const bool missed = step < 400'000 || random.Below(kKeys) >= kResident;
    simulation.CountLookups(1, missed ? 1 : 0);
    simulation.Read(UseOfKey(random.Below(kKeys), step), missed);
  }
  const SimulationReport report = simulation.Report();
  ASSERT_EQ(report.predictions.size(), 5);
  for (const Prediction& prediction : report.predictions)
    EXPECT_NEAR(prediction.hit_ratio, 0.2 * prediction.memory_factor,
                0.01 + 0.02 * prediction.memory_factor)
        << prediction.policy;
  EXPECT_LE(report.allocated_bytes, kSimulatedLimit / 100);
}

TEST(CacheSimulation, ALimitTooSmallForAnySampleDoesNoHarm) {
  CacheSimulation simulation(
      {.limit_bytes = 1, .tuning = {}, .current = {"lru", {Rank::kLru, false}}, .others = {}});
  simulation.Follow({.fixed_bytes = 1 << 20, .growing_bytes = 1 << 20}, 0);
  for (uint64_t number = 0; number < 1000; ++number)
    simulation.Write({{number, 0}, 0, kKeyBytes, 0, true});
  EXPECT_GT(simulation.threshold(), 0);
  EXPECT_LT(simulation.allocated_bytes(), 4096);
}

TEST(HotKeys, RanksTheHottestKeysAmongManyOthers) {
  HotKeys hot;
  const AccessRule rule;
  SeededRandom random(3);
  const auto hash = [](uint64_t key) { return SeededRandom(key).Next(); };
  for (int step = 0; step < 400'000; ++step) {
    const uint64_t draw = random.Below(100);
    const uint64_t hot_key = draw < 16 ? 1 : 2;
    hot.Note(hash(draw < 20 ? hot_key : 10 + random.Below(100'000)), 0, rule);
  }
  EXPECT_NEAR(hot.Frequency(hash(1), 0, rule), 128, 3);  // 64,000 accesses
  EXPECT_NEAR(hot.Frequency(hash(2), 0, rule), 112, 3);  // 16,000
  EXPECT_EQ(hot.Frequency(hash(1), 1, rule), 0);
  for (uint64_t key = 10; key < 100'010; ++key) ASSERT_LT(hot.Frequency(hash(key), 0, rule), 70);
}

TEST(HotKeys, LosesOneStepInEachDecayTime) {
  HotKeys hot;
  const auto at = [](UnixMs minutes, uint32_t decay_min) {
    return AccessRule::At(minutes * 60'000, StateUse::kQueueBits, {.lfu_decay_min = decay_min});
  };
  for (int step = 0; step < 63; ++step) hot.Note(1ULL << 40, 0, at(65'530, 1));
  EXPECT_EQ(hot.Frequency(1ULL << 40, 0, at(65'530, 1)), 48);
  EXPECT_EQ(hot.Frequency(1ULL << 40, 0, at(65'529, 1)), 48);
  EXPECT_EQ(hot.Frequency(1ULL << 40, 0, at(65'540, 1)), 38);
  EXPECT_EQ(hot.Frequency(1ULL << 40, 0, at(65'540, 5)), 46);
  EXPECT_EQ(hot.Frequency(1ULL << 40, 0, at(65'540, 0)), 48);
}

}  // namespace
}  // namespace holdfast::eviction
