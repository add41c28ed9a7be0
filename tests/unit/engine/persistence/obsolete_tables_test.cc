// A reader keeps RocksDB from removing the tables that the jobs of a compaction replace.
#include <fmt/core.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <thread>
#include <utility>

#include "engine/persistence/store_persistence.h"
#include "engine/tier/cold_tier.h"
#include "holdfast/random.h"
#include "tests/sim/eventually.h"
#include "tests/unit/engine/execution/cold_groups_fixture.h"

namespace holdfast::engine_test {
namespace {

class ObsoleteTablesTest : public ColdGroupsTest {
 protected:
  using Steady = std::chrono::steady_clock;
  static constexpr int kRows = 3000;
  static constexpr size_t kRowBytes = 2000;
  static constexpr uint64_t kLimitBytes = 8'000'000;

  // The next compaction has to rewrite all tables, because each has some outdated rows.
  void SetUp() override {
    Open("allkeys-lru");
    ASSERT_EQ(Run(fmt::format("CONFIG SET max-disk-policy refuse max-disk {}", kLimitBytes)), "OK");
    Write(1);
    ASSERT_TRUE(limit().Compact());
    Write(10);
  }
  void Write(int step) {
    for (int n = 0; n < kRows; n += step) {
      std::string value(kRowBytes, 'v');
      for (char& byte : value) byte = static_cast<char>(128 + random_.Below(128));
      ASSERT_EQ(Run(fmt::format("SET row:{} {}", n, value)), "OK");
    }
    Spill();
  }
  DiskLimit& limit() { return store_->store().log().disk_guard().limit(); }
  snapshot::LiveTier& tier() { return store_->store().cold_tier()->live_tier(); }
  uint64_t ObsoleteBytes() { return tier().Layout().obsolete_bytes; }

  // Compacts the tier on another thread, and keeps an iterator open while `meanwhile` runs.
  void CompactBesideReader(std::function<void()> meanwhile) {
    std::jthread compaction;
    const auto take = [&](const snapshot::ColdKey&, const snapshot::ColdHeader&, uint64_t) {
      if (!meanwhile) return;
      compaction = std::jthread([this] { EXPECT_TRUE(limit().Compact()); });
      std::exchange(meanwhile, nullptr)();
    };
    ASSERT_TRUE(tier().ListSizes(store_->store().keyspace().space(0), 0, memtable::kOrderEnd,
                                 kRows / 2, take));
    EXPECT_TRUE(compaction.joinable());
  }

  SeededRandom random_{1};
};

// A job may go on after a second, so a slow machine checks less, but cannot fail.
TEST_F(ObsoleteTablesTest, JobsWithoutRoomWaitForTheReader) {
  const Steady::time_point started = Steady::now();
  CompactBesideReader([this, started] {
    while (true) {
      const uint64_t obsolete = ObsoleteBytes();
      if (Steady::now() - started >= std::chrono::milliseconds(900)) break;
      ASSERT_LT(obsolete, kLimitBytes / 2);
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
  });
  EXPECT_TRUE(Eventually([this] { return ObsoleteBytes() == 0; }));
  EXPECT_EQ(Left("row", kRows), kRows);
}

TEST_F(ObsoleteTablesTest, AReaderDoesNotStopTheJobsForGood) {
  CompactBesideReader(
      [this] { EXPECT_TRUE(Eventually([this] { return ObsoleteBytes() > kLimitBytes / 2; })); });
}

}  // namespace
}  // namespace holdfast::engine_test
