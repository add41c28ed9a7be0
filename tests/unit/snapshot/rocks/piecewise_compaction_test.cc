// A piecewise compaction frees what was deleted in small steps and keeps everything else.
#include "snapshot/rocks/piecewise_compaction.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "holdfast/random.h"
#include "snapshot/rocks/live_tier.h"
#include "tests/unit/snapshot/landing_levels.h"

namespace holdfast::snapshot {
namespace {

class PiecewiseCompactionTest : public testing::Test {
 protected:
  static constexpr uint64_t kTableBytes = 200'000;

  void SetUp() override {
    auto opened = LiveTier::Open({.directory = folder_.string(), .checkpoint = {}});
    ASSERT_TRUE(opened) << opened.error().message;
    tier_ = *std::move(opened);
    tier_->SetTableBytes(kTableBytes);
  }
  void TearDown() override {
    tier_.reset();
    std::filesystem::remove_all(folder_);
  }

  static ColdKey KeyAt(uint64_t order) { return {1, order, "key"}; }
  static std::string ValueAt(uint64_t order, size_t bytes) {
    SeededRandom random(order + 1);
    std::string value(bytes, '\0');
    for (char& byte : value) byte = static_cast<char>(random.Next() >> 56);
    return value;
  }
  void Put(uint64_t keys, size_t bytes, UnixMs expiry_ms = memtable::kNoExpiry) {
    PutRange(0, keys, bytes, expiry_ms);
  }
  void PutRange(uint64_t from, uint64_t end, size_t bytes, UnixMs expiry_ms) {
    std::vector<std::string> values;
    values.reserve(end - from);
    std::vector<ColdWrite> writes;
    for (uint64_t i = from; i < end; ++i) {
      writes.push_back({.key = KeyAt(i),
                        .header = {.expiry_ms = expiry_ms, .size = bytes},
                        .payload = values.emplace_back(ValueAt(i, bytes))});
    }
    ASSERT_TRUE(tier_->Land(writes) && tier_->Flush());
  }
  void EraseEveryFourth(uint64_t keys) {
    std::vector<ColdWrite> writes;
    for (uint64_t i = 0; i < keys; i += 4) writes.push_back({.key = KeyAt(i), .erase = true});
    ASSERT_TRUE(tier_->Land(writes) && tier_->Flush());
    ASSERT_EQ(tier_->SweepValues(0, keys + 1, [](uint64_t) { return false; }), 0u);
  }
  // Returns the most that one step wrote.
  uint64_t Finish(PiecewiseCompaction& compaction) {
    uint64_t most = 0;
    uint64_t written = tier_->Figures().compacted_bytes;
    EXPECT_TRUE(compaction.Run(2 * kTableBytes, [&] {
      const uint64_t before = std::exchange(written, tier_->Figures().compacted_bytes);
      most = std::max(most, written - before);
      return Status();
    }));
    return most;
  }
  // No step is smaller than a table, and RocksDB 9 may put one that lands into the bottom level.
  void ExpectSmallSteps(uint64_t keys, size_t bytes,
                        uint64_t tables = kLandingsBelowLevelZero > 0 ? 8 : 1) {
    for (uint64_t i = 0; i < tables; ++i)
      PutRange(keys * i / tables, keys * (i + 1) / tables, bytes, memtable::kNoExpiry);
    {
      PiecewiseCompaction first(*tier_);
      Finish(first);
    }
    PiecewiseCompaction second(*tier_);
    EraseEveryFourth(keys);
    const uint64_t most = Finish(second);
    EXPECT_GT(most, 0u);
    EXPECT_LT(most, keys * bytes / 5);
    EXPECT_EQ(tier_->Layout().unmerged_bytes, 0u);
    EXPECT_LT(tier_->Layout().bytes, keys * bytes * 4 / 5);
    for (uint64_t i = 0; i < keys; ++i) {
      const ColdKey key = KeyAt(i);
      const auto read = tier_->Read({&key, 1}, ReadDepth::kValue);
      ASSERT_TRUE(read) << read.error().message;
      const auto& value = read->front();
      ASSERT_EQ(value.has_value(), i % 4 != 0) << i;
      if (!value) continue;
      ASSERT_TRUE((value->block ? value->block->view() : value->payload) == ValueAt(i, bytes)) << i;
    }
  }

  const std::filesystem::path folder_ =
      std::filesystem::temp_directory_path() / ("holdfast-pieces-" + std::to_string(getpid()));
  std::unique_ptr<LiveTier> tier_;
};

TEST_F(PiecewiseCompactionTest, RowsAreRewrittenInSmallSteps) { ExpectSmallSteps(2000, 4000); }

TEST_F(PiecewiseCompactionTest, LongValuesAreRewrittenInSmallSteps) {
  ExpectSmallSteps(16, kMostSeparateBytes + 1);
}

// A piece table is always rewritten as a whole.
TEST_F(PiecewiseCompactionTest, SeparateStringsAreRewrittenInSmallSteps) {
  ExpectSmallSteps(100, 90'000, /*tables=*/10);
}

// The tables of the staging level that only mark the ends of bottom tables overlap none of those.
TEST_F(PiecewiseCompactionTest, TablesWithoutChangesAreNotRewritten) {
  constexpr uint64_t kKeys = 16;
  constexpr size_t kBytes = kMostSeparateBytes + 1;
  for (uint64_t from = 0; from < kKeys; from += 2)
    PutRange(from, from + 2, kBytes, memtable::kNoExpiry);
  {
    PiecewiseCompaction first(*tier_);
    Finish(first);
  }
  PiecewiseCompaction second(*tier_);
  PutRange(kKeys, kKeys + 1, kBytes, memtable::kNoExpiry);
  EXPECT_LT(Finish(second), kKeys * kBytes / 5);
  EXPECT_EQ(tier_->Layout().unmerged_bytes, 0u);
  EXPECT_GT(tier_->Layout().bytes, kKeys * kBytes);
}

// Each table replaces the rows of the one before, so an order that is wrong would bring those back.
TEST_F(PiecewiseCompactionTest, WithLittleRoomTheOldestTablesAreMergedFirst) {
  constexpr uint64_t kKeys = 200;
  constexpr uint64_t kRoom = 1'000'000;
  for (size_t bytes = 4000; bytes < 4006; ++bytes) Put(kKeys, bytes);
  EraseEveryFourth(kKeys);
  uint64_t steps = 0;
  PiecewiseCompaction compaction(*tier_, [&](uint64_t wanted) -> Result<uint64_t> {
    steps += wanted > kRoom ? 1 : 0;
    return kRoom;
  });
  EXPECT_LE(Finish(compaction), kRoom);
  EXPECT_GE(steps, 5u);
  EXPECT_EQ(tier_->Layout().unmerged_bytes, 0u);
  for (uint64_t i = 0; i < kKeys; ++i) {
    const ColdKey key = KeyAt(i);
    const auto read = tier_->Read({&key, 1}, ReadDepth::kValue);
    ASSERT_TRUE(read) << read.error().message;
    const auto& value = read->front();
    ASSERT_EQ(value.has_value(), i % 4 != 0) << i;
    ASSERT_TRUE(!value || value->payload == ValueAt(i, 4005)) << i;
  }
}

TEST_F(PiecewiseCompactionTest, WithoutRoomTheRowsOfADroppedSpaceAreNotCopied) {
  PiecewiseCompaction compaction(*tier_, [](uint64_t) -> Result<uint64_t> { return 0; });
  for (int i = 0; i < 9; ++i) Put(200, 1000);  // Some stay in level 0, which DropSpace leaves.
  ASSERT_TRUE(tier_->DropSpace(1));
  ASSERT_GT(tier_->Layout().bytes, kTableBytes);
  EXPECT_LT(Finish(compaction), kTableBytes / 10);
  EXPECT_LT(tier_->Layout().bytes, kTableBytes / 10);
}

TEST_F(PiecewiseCompactionTest, ASmallOldTableIsNotMergedIntoTheRowsOfADroppedSpace) {
  PiecewiseCompaction compaction(*tier_, [](uint64_t) -> Result<uint64_t> { return 0; });
  // Each table also has a row of another space, so DropSpace cannot remove it.
  const ColdKey other{2, 0, "key"};
  const std::vector<ColdWrite> writes = {{.key = other, .header = {.size = 1}, .payload = "x"}};
  for (const uint64_t keys : {100U, 1U, 1U}) {
    ASSERT_TRUE(tier_->Land(writes));
    Put(keys, 1000);
  }
  ASSERT_TRUE(tier_->DropSpace(1));
  ASSERT_GT(tier_->Layout().bytes, kTableBytes / 2);
  EXPECT_LT(Finish(compaction), kTableBytes / 10);
  EXPECT_LT(tier_->Layout().bytes, kTableBytes / 10);
  EXPECT_TRUE(tier_->Read({&other, 1}, ReadDepth::kValue).value().front().has_value());
}

TEST_F(PiecewiseCompactionTest, LandedFilesDoNotPileUpDuringThePause) {
  PiecewiseCompaction compaction(*tier_);
  for (int i = 0; i < 40; ++i) {
    Put(10, 100);
    ASSERT_TRUE(compaction.KeepUp());
    ASSERT_FALSE(tier_->Congested());
  }
}

TEST_F(PiecewiseCompactionTest, OnlyHintsThatMatchTheirRowsSurviveASweep) {
  Put(100, 10, 1000);
  Put(100, 10, 2000);
  EraseEveryFourth(100);
  std::string next;
  do {
    const auto swept = tier_->SweepHints(next, 30);
    ASSERT_TRUE(swept);
    next = *swept;
  } while (!next.empty());
  const auto hints = tier_->DueHints(3000, 1000);
  ASSERT_TRUE(hints);
  EXPECT_EQ(hints->size(), 75u);
  for (const LiveTier::ExpiryHint& hint : *hints) EXPECT_EQ(hint.expiry_ms, 2000);
}

}  // namespace
}  // namespace holdfast::snapshot
