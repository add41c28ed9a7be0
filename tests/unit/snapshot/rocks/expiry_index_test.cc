// The work on the expiry index follows the hints that are due or stale, not those that were removed
// before. The tests count RocksDB's steps on the calling thread.
#include <gtest/gtest.h>
#include <rocksdb/perf_context.h>
#include <rocksdb/perf_level.h>
#include <unistd.h>

#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "snapshot/rocks/expiry_sweep.h"
#include "snapshot/rocks/expiry_tracker.h"
#include "snapshot/rocks/live_tier.h"
#include "tests/sim/eventually.h"

namespace holdfast::snapshot {
namespace {

class ExpiryIndexTest : public testing::Test {
 protected:
  static constexpr size_t kBatch = 128;

  void SetUp() override {
    auto opened = LiveTier::Open({.directory = folder_.string(), .checkpoint = {}});
    ASSERT_TRUE(opened) << opened.error().message;
    tier_ = *std::move(opened);
    rocksdb::SetPerfLevel(rocksdb::PerfLevel::kEnableCount);
  }
  void TearDown() override {
    tier_.reset();
    std::filesystem::remove_all(folder_);
  }

  void Put(uint64_t first, uint64_t end, UnixMs expiry_ms) {
    std::vector<ColdWrite> writes;
    for (uint64_t order = first; order < end; ++order) {
      writes.push_back({.key = {1, order, "key"},
                        .header = {.expiry_ms = expiry_ms, .size = 1},
                        .payload = "v"});
    }
    ASSERT_TRUE(tier_->Land(writes));
  }
  // Forgets all due hints but those of the time `stuck_ms`, and returns their number.
  size_t ForgetDue(UnixMs now_ms, UnixMs stuck_ms = -1) {
    for (size_t forgotten = 0;;) {
      std::vector<LiveTier::ExpiryHint> hints = tier_->DueHints(now_ms, kBatch).value();
      const bool is_full = hints.size() == kBatch;
      std::erase_if(hints, [&](const auto& hint) { return hint.expiry_ms == stuck_ms; });
      if (hints.empty() && !is_full) return forgotten;
      EXPECT_TRUE(tier_->ForgetHints(hints));
      forgotten += hints.size();
    }
  }
  static uint64_t Steps() {
    const rocksdb::PerfContext& counts = *rocksdb::get_perf_context();
    return counts.internal_delete_skipped_count + counts.internal_key_skipped_count;
  }
  static uint64_t BlocksRead() { return rocksdb::get_perf_context()->block_read_count; }

  const std::filesystem::path folder_ =
      std::filesystem::temp_directory_path() / ("holdfast-hints-" + std::to_string(getpid()));
  std::unique_ptr<LiveTier> tier_;
};

TEST_F(ExpiryIndexTest, EachDueHintTakesAFewStepsAndAnIdleSearchReadsNothing) {
  constexpr uint64_t kKeys = 6000;
  Put(0, kKeys, 1000);
  Put(kKeys, 2 * kKeys, 1'000'000);
  const uint64_t steps = Steps();
  EXPECT_EQ(ForgetDue(2000), kKeys);
  EXPECT_GE(Steps() - steps, kKeys);
  EXPECT_LT(Steps() - steps, 6 * kKeys);
  const uint64_t blocks = BlocksRead();
  for (UnixMs now_ms = 2000; now_ms < 1'000'000; now_ms += 10'000) EXPECT_EQ(ForgetDue(now_ms), 0U);
  EXPECT_EQ(BlocksRead(), blocks);
}

TEST_F(ExpiryIndexTest, HintsThatLandBehindTheSearchAreFound) {
  Put(0, 1000, 1000);
  Put(1000, 1001, 9000);
  ASSERT_TRUE(tier_->ForgetHints(tier_->DueHints(2000, kBatch).value()));
  Put(2000, 2001, 500);
  EXPECT_EQ(ForgetDue(2000), 1001 - kBatch);
  Put(2001, 2002, 3000);
  EXPECT_EQ(ForgetDue(2999), 0U);
  EXPECT_EQ(ForgetDue(3000), 1U);
  EXPECT_EQ(ForgetDue(100), 0U) << "the clock was set back";
  Put(2002, 2003, 200);
  EXPECT_EQ(ForgetDue(200), 1U);
  EXPECT_EQ(ForgetDue(9000), 1U);
}

TEST_F(ExpiryIndexTest, HintsThatStayDoNotBlockOthersAndAreRetriedRarely) {
  constexpr UnixMs kStuckMs = 500;
  Put(0, kBatch + 1, kStuckMs);
  Put(1000, 2000, 1000);
  EXPECT_EQ(ForgetDue(2000, kStuckMs), 1000U);
  int searches_that_read = 0;
  for (UnixMs now_ms = 2100; now_ms < 100'000; now_ms += 100) {
    const uint64_t blocks = BlocksRead();
    ASSERT_TRUE(tier_->DueHints(now_ms, 2 * kBatch));
    searches_that_read += BlocksRead() > blocks ? 1 : 0;
  }
  EXPECT_GT(searches_that_read, 5);
  EXPECT_LT(searches_that_read, 20);
  EXPECT_EQ(ForgetDue(200'000), kBatch + 1);
}

TEST_F(ExpiryIndexTest, StaleHintsAreRemovedAndThenNothingIsRead) {
  constexpr uint64_t kKeys = 1500;
  for (UnixMs expiry_ms = 1000; expiry_ms <= 8000; expiry_ms += 1000) {
    Put(0, kKeys, expiry_ms);
    ASSERT_TRUE(tier_->Flush());
  }
  const uint64_t bytes = tier_->Layout().hint_bytes;
  ExpirySweep sweep(*tier_);
  const auto step = [&] { return sweep.Step([] { return ExpirySweep::Keys{kKeys, kKeys}; }); };
  ASSERT_TRUE(sim::Eventually([&] {
    return step() == ExpirySweep::Backlog::kNone && tier_->Layout().hint_bytes < bytes * 2 / 3;
  }));
  const uint64_t blocks = BlocksRead();
  EXPECT_EQ(step(), ExpirySweep::Backlog::kNone);
  EXPECT_EQ(BlocksRead(), blocks);
  EXPECT_LE(ForgetDue(7999), 4096U);
  EXPECT_EQ(ForgetDue(8000), kKeys);
}

TEST(ExpiryTrackerTest, AWatchSeesOnlyItsHintsThatLandAgain) {
  ExpiryTracker tracker;
  const std::vector<std::string> hints = {"b", "d", "f"};
  const ExpiryTracker::Watch watch(tracker, hints);
  KeyBatch changes;
  for (const char* hint : {"a", "d", "e", "g"}) changes.Add(hint);
  changes.Add("f").erase = true;
  changes.Sort();
  tracker.NoteIngested(changes);
  EXPECT_FALSE(watch.HasLanded(0));
  EXPECT_TRUE(watch.HasLanded(1));
  EXPECT_FALSE(watch.HasLanded(2));
}

}  // namespace
}  // namespace holdfast::snapshot
