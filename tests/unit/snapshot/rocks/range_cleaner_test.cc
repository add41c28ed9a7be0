// The range cleaner frees what was deleted in small jobs, and keeps everything else.
#include "snapshot/rocks/range_cleaner.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "holdfast/random.h"
#include "snapshot/rocks/live_tier.h"
#include "tests/sim/test_seed.h"
#include "tests/sim/test_size.h"
#include "tests/unit/snapshot/landing_levels.h"
#include "tests/unit/snapshot/released_landing.h"
#include "tests/unit/snapshot/whole_pass.h"

namespace holdfast::snapshot {
namespace {

class RangeCleanerTest : public testing::Test {
 protected:
  static constexpr uint64_t kTableBytes = 200'000;
  static constexpr uint64_t kRangeBytes = 2 * kTableBytes;

  void SetUp() override {
    std::filesystem::create_directory(folder_);
    Open({});
    tier_->SetTableBytes(kTableBytes);
    tier_->SetRangeBytes(kRangeBytes);
  }
  void TearDown() override {
    cleaner_.reset();
    tier_.reset();
    std::filesystem::remove_all(folder_);
  }
  void Open(LiveTierOptions options) {
    cleaner_.reset();
    tier_.reset();
    options.directory = (folder_ / "tier").string();
    auto opened = LiveTier::Open(options);
    ASSERT_TRUE(opened) << opened.error().message;
    tier_ = *std::move(opened);
    cleaner_.emplace(*tier_);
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
    ASSERT_TRUE(ReleasedLanding::Land(*tier_, writes) && tier_->Flush());
  }
  // Leaves small tables in the bottom level. RocksDB 9 would put a large one there undivided.
  void PutAndMerge(uint64_t keys, size_t bytes) {
    const uint64_t step = kLandingsBelowLevelZero > 0 ? kTableBytes / bytes + 1 : keys;
    for (uint64_t from = 0; from < keys; from += step)
      PutRange(from, std::min(from + step, keys), bytes, memtable::kNoExpiry);
    MergeAll();
  }
  void EraseEveryFourth(uint64_t keys) {
    std::vector<ColdWrite> writes;
    for (uint64_t i = 0; i < keys; i += 4) writes.push_back({.key = KeyAt(i), .erase = true});
    ASSERT_TRUE(tier_->Land(writes) && tier_->Flush());
    ASSERT_EQ(tier_->SweepValues(0, keys + 1, [](uint64_t) { return false; }), 0U);
  }
  // The hooks record the most that one job has written.
  RangeCleaner::Hooks Hooks() {
    written_ = tier_->Figures().compacted_bytes;
    const auto after_job = [this] {
      const uint64_t before = std::exchange(written_, tier_->Figures().compacted_bytes);
      largest_job_ = std::max(largest_job_, written_ - before);
      return Status();
    };
    return {.range_bytes = range_bytes_,
            .room = [this](uint64_t) -> Result<uint64_t> { return room_; },
            .after_job = after_job};
  }
  // Returns the most that one job wrote.
  uint64_t MergeAll() {
    largest_job_ = 0;
    const Status merged = CleanAllTables(*tier_, *cleaner_, Hooks());
    EXPECT_TRUE(merged) << merged.error().message;
    return largest_job_;
  }
  std::optional<std::string> Read(const ColdKey& key) {
    const std::optional<ColdValue> value = tier_->Read({&key, 1}, ReadDepth::kValue).value()[0];
    if (!value) return std::nullopt;
    return std::string(value->block ? value->block->view() : value->payload);
  }
  void ExpectAllButEveryFourth(uint64_t keys, size_t bytes) {
    for (uint64_t i = 0; i < keys; ++i)
      ASSERT_TRUE(Read(KeyAt(i)) == (i % 4 != 0 ? std::optional(ValueAt(i, bytes)) : std::nullopt))
          << i;
  }
  // No job is smaller than a table, and RocksDB 9 may put one that lands into the bottom level.
  void ExpectSmallJobs(uint64_t keys, size_t bytes,
                       uint64_t tables = kLandingsBelowLevelZero > 0 ? 8 : 1) {
    for (uint64_t i = 0; i < tables; ++i)
      PutRange(keys * i / tables, keys * (i + 1) / tables, bytes, memtable::kNoExpiry);
    MergeAll();
    EraseEveryFourth(keys);
    const uint64_t most = MergeAll();
    EXPECT_GT(most, 0U);
    EXPECT_LT(most, keys * bytes / 5);
    EXPECT_EQ(tier_->Layout().unmerged_bytes, 0U);
    EXPECT_LT(tier_->Layout().bytes, keys * bytes * 4 / 5);
    ExpectAllButEveryFourth(keys, bytes);
  }

  const std::filesystem::path folder_ =
      std::filesystem::temp_directory_path() / ("holdfast-ranges-" + std::to_string(getpid()));
  std::unique_ptr<LiveTier> tier_;
  std::optional<RangeCleaner> cleaner_;
  uint64_t range_bytes_ = kRangeBytes;
  uint64_t room_ = UINT64_MAX;
  uint64_t written_ = 0;
  uint64_t largest_job_ = 0;
};

TEST_F(RangeCleanerTest, RowsAreRewrittenInSmallJobs) { ExpectSmallJobs(2000, 4000); }

// Their deletions are range deletions, in a table that has nothing else.
TEST_F(RangeCleanerTest, LongValuesAreRewrittenInSmallJobs) {
  ExpectSmallJobs(16, kLargeStringBytes + 1);
}

// Each sweep erases the values right after those of the one before, so their tables touch.
TEST_F(RangeCleanerTest, AdjacentRangeDeletionsAreMerged) {
  constexpr uint64_t kKeys = 12;
  constexpr size_t kBytes = kLargeStringBytes + 1;
  PutAndMerge(kKeys, kBytes);
  for (uint64_t first = 0; first < kKeys - 3; first += 3) {
    std::vector<ColdWrite> writes;
    for (uint64_t i = first; i < first + 3; ++i) writes.push_back({.key = KeyAt(i), .erase = true});
    ASSERT_TRUE(tier_->Land(writes) && tier_->Flush());
    ASSERT_EQ(tier_->SweepValues(0, kKeys + 1, [](uint64_t) { return false; }), 0U);
  }
  EXPECT_LT(MergeAll(), 2 * kBytes);
  EXPECT_LT(tier_->Layout().bytes, 4 * kBytes);
  EXPECT_TRUE(Read(KeyAt(kKeys - 3)) == ValueAt(kKeys - 3, kBytes));
}

// A piece table is always rewritten as a whole.
TEST_F(RangeCleanerTest, SeparateStringsAreRewrittenInSmallJobs) {
  ExpectSmallJobs(100, 90'000, /*tables=*/10);
}

TEST_F(RangeCleanerTest, TablesWithoutChangesAreNotRewritten) {
  constexpr uint64_t kKeys = 16;
  constexpr size_t kBytes = kLargeStringBytes + 1;
  for (uint64_t from = 0; from < kKeys; from += 2)
    PutRange(from, from + 2, kBytes, memtable::kNoExpiry);
  MergeAll();
  PutRange(kKeys, kKeys + 1, kBytes, memtable::kNoExpiry);
  const uint64_t before = tier_->Figures().compacted_bytes;
  MergeAll();
  EXPECT_LT(tier_->Figures().compacted_bytes - before, kKeys * kBytes / 5);
  EXPECT_EQ(tier_->Layout().unmerged_bytes, 0U);
  EXPECT_GT(tier_->Layout().bytes, kKeys * kBytes);
}

// Each table replaces the rows of the one before, so an order that is wrong would bring those back.
TEST_F(RangeCleanerTest, WithLittleRoomTheOldestTablesAreMergedFirst) {
  constexpr uint64_t kKeys = 200;
  for (size_t bytes = 4000; bytes < 4006; ++bytes) Put(kKeys, bytes);
  EraseEveryFourth(kKeys);
  room_ = 1'000'000;
  range_bytes_ = room_;
  EXPECT_LE(MergeAll(), room_);
  EXPECT_EQ(tier_->Layout().unmerged_bytes, 0U);
  ExpectAllButEveryFourth(kKeys, 4005);
}

TEST_F(RangeCleanerTest, WithoutRoomTheRowsOfADroppedSpaceAreNotCopied) {
  room_ = 0;
  for (int i = 0; i < 9; ++i) Put(200, 1000);  // Some stay in level 0, which DropSpace leaves.
  ASSERT_TRUE(tier_->DropSpace(1));
  ASSERT_GT(tier_->Layout().bytes, kTableBytes);
  EXPECT_LT(MergeAll(), kTableBytes / 10);
  EXPECT_LT(tier_->Layout().bytes, kTableBytes / 10);
}

TEST_F(RangeCleanerTest, ASmallOldTableIsNotMergedIntoTheRowsOfADroppedSpace) {
  room_ = 0;
  // Each table also has a row of another space, so DropSpace cannot remove it.
  const ColdKey other{2, 0, "key"};
  const std::vector<ColdWrite> writes = {{.key = other, .header = {.size = 1}, .payload = "x"}};
  for (const uint64_t keys : {100U, 1U, 1U}) {
    ASSERT_TRUE(tier_->Land(writes));
    Put(keys, 1000);
  }
  ASSERT_TRUE(tier_->DropSpace(1));
  ASSERT_GT(tier_->Layout().bytes, kTableBytes / 2);
  EXPECT_LT(MergeAll(), kTableBytes / 10);
  EXPECT_LT(tier_->Layout().bytes, kTableBytes / 10);
  EXPECT_TRUE(Read(other) == "x");
}

// The table with the new row would reach to the end of the range deletion, across all other rows.
TEST_F(RangeCleanerTest, ADroppedSpaceDoesNotTieTheRangesOfAnotherOneTogether) {
  constexpr uint64_t kKeys = 1000;
  PutAndMerge(kKeys, 3000);
  const std::vector<ColdWrite> writes = {
      {.key = {2, 0, "key"}, .header = {.size = 1}, .payload = "x"}};
  ASSERT_TRUE(tier_->Land(writes));
  Put(1, 3000);
  ASSERT_TRUE(tier_->DropSpace(2));
  EXPECT_LT(MergeAll(), kRangeBytes);
  EXPECT_EQ(tier_->Layout().bottom_rows, kKeys);
}

TEST_F(RangeCleanerTest, OnlyTheChosenRowsAreMerged) {
  constexpr uint64_t kKeys = 2000;
  PutAndMerge(kKeys, 3000);
  EraseEveryFourth(kKeys);
  ASSERT_TRUE(cleaner_->DrainRows(Hooks()));
  const auto freed = cleaner_->MergeRows({1, 0}, RowPosition{1, kKeys / 4}, Hooks());
  ASSERT_TRUE(freed);
  EXPECT_NEAR(*freed, kKeys * 3000 / 16.0, kTableBytes / 2.0);
  ExpectAllButEveryFourth(kKeys, 3000);
}

// New long values sort last, so a walk without an end would go on for as long as they arrive.
TEST_F(RangeCleanerTest, AWalkEndsAlthoughNewValuesArrive) {
  constexpr uint64_t kKeys = 8;
  PutAndMerge(kKeys, kLargeStringBytes + 1);
  EraseEveryFourth(kKeys);
  uint64_t jobs = 0;
  while (cleaner_->MergeOthers(Hooks()).value()) {
    ASSERT_LT(++jobs, 4 * kKeys);
    PutRange(kKeys + jobs, kKeys + jobs + 1, kLargeStringBytes + 1, memtable::kNoExpiry);
    ASSERT_TRUE(cleaner_->KeepUp(Hooks()));
  }
  EXPECT_GT(jobs, 0U);
}

// Nobody runs the cleaner, as during one of its long jobs.
TEST_F(RangeCleanerTest, LandedFilesDoNotPileUp) {
  for (int i = 0; i < 40; ++i) Put(10, 100);
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
  while (tier_->Congested() && std::chrono::steady_clock::now() < deadline)
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  EXPECT_FALSE(tier_->Congested());
  EXPECT_TRUE(Read(KeyAt(9)) == ValueAt(9, 100));
}

TEST_F(RangeCleanerTest, TheTiersOwnCompactionsAreLeftToTheCleaner) {
  constexpr uint64_t kKeys = 8;
  PutAndMerge(kKeys, kLargeStringBytes + 1);
  EraseEveryFourth(kKeys);
  tier_->CompactDead(/*needs_room=*/true);
  largest_job_ = 0;
  while (cleaner_->NeedsUpkeep()) ASSERT_TRUE(cleaner_->KeepUp(Hooks()));
  EXPECT_GT(largest_job_, 0U);
  EXPECT_LT(largest_job_, 2 * kLargeStringBytes);
  EXPECT_LT(tier_->Layout().bytes, kKeys * kLargeStringBytes * 4 / 5);
}

TEST_F(RangeCleanerTest, OnlyHintsThatMatchTheirRowsSurviveASweep) {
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
  EXPECT_EQ(hints->size(), 75U);
  for (const LiveTier::ExpiryHint& hint : *hints) EXPECT_EQ(hint.expiry_ms, 2000);
}

// Writes, deletes and drops the rows of three spaces at random, and compares them with a model.
class RandomRangesTest : public RangeCleanerTest {
 protected:
  static constexpr uint64_t kOrders = 1500;
  static constexpr uint64_t kSmallRangeBytes = 40'000;

  // Half of the batches lie in a narrow band, as the keys of one hash tag do.
  void WriteBatch() {
    const uint64_t band = random_.Below(2) == 0 ? kOrders : kOrders / 20;
    const uint64_t first = random_.Below(kOrders - band + 1);
    const SpaceId space = spaces_[random_.Below(spaces_.size())];
    std::map<uint64_t, std::string> values;
    for (int left = 60; left > 0; --left)
      values[first + random_.Below(band)] = ValueAt(random_.Next(), 200 * random_.Below(4));
    std::vector<ColdWrite> writes;
    for (const auto& [order, value] : values) {
      writes.push_back({.key = {space, order, "key"},
                        .erase = value.empty(),
                        .header = {.size = value.size()},
                        .payload = value});
      model_[{space, order}] = value;
    }
    ASSERT_TRUE(tier_->Land(writes) && tier_->Flush());
  }
  void DropSpace() {
    SpaceId& space = spaces_[random_.Below(spaces_.size())];
    ASSERT_TRUE(tier_->DropSpace(space));
    std::erase_if(model_, [space](const auto& row) { return row.first.space == space; });
    space = next_space_++;
  }
  void MergeSomeRows() {
    const std::vector<RangeCleaner::RowRange> ranges = cleaner_->RowRanges(range_bytes_);
    const size_t index = random_.Below(ranges.size());
    const RowPosition from = index > 0 ? ranges[index - 1].end.value() : RowPosition();
    ASSERT_TRUE(cleaner_->DrainRows(Hooks()));
    ASSERT_TRUE(cleaner_->MergeRows(from, ranges[index].end, Hooks()));
  }
  void Restart() {
    const std::string checkpoint = (folder_ / std::to_string(++checkpoints_)).string();
    ASSERT_TRUE(tier_->Checkpoint(checkpoint));
    // RocksDB may start a compaction before Open returns, and no job is smaller than its tables.
    Open({.directory = {},
          .checkpoint = checkpoint,
          .table_bytes = range_bytes_ / 4,
          .range_bytes = is_automatic_ ? 0 : range_bytes_});
    UseCompactions(is_automatic_);
  }
  void UseCompactions(bool automatic) {
    is_automatic_ = automatic;
    tier_->SetTableBytes(range_bytes_ / 4);
    tier_->SetRangeBytes(automatic ? 0 : range_bytes_);
  }
  void ExpectModel() {
    for (const auto& [position, value] : model_) {
      ASSERT_TRUE(Read({position.space, position.order, "key"}).value_or("") == value)
          << position.space << " " << position.order;
    }
  }
  void ActAtRandom() {
    const uint64_t choice = random_.Below(100);
    if (choice < 2) {
      DropSpace();
    } else if (choice < 4) {
      Restart();
    } else if (choice < 7) {
      UseCompactions(/*automatic=*/!is_automatic_ && random_.Below(2) == 0);
    } else if (choice < 12 && !is_automatic_) {
      MergeSomeRows();
    } else {
      WriteBatch();
      ASSERT_TRUE(cleaner_->KeepUp(Hooks()));
    }
  }

  SeededRandom random_{TestSeed()};
  std::vector<SpaceId> spaces_ = {1, 2, 3};
  SpaceId next_space_ = 4;
  std::map<RowPosition, std::string> model_;  // An empty value stands for a deleted row.
  int checkpoints_ = 0;
  bool is_automatic_ = false;
};

TEST_F(RandomRangesTest, NoRowIsLostOrComesBackAndTheJobsStaySmall) {
  SCOPED_TRACE("HOLDFAST_SEED=" + std::to_string(TestSeed()));
  range_bytes_ = kSmallRangeBytes;
  UseCompactions(/*automatic=*/false);
  for (int round = 0; round < TestRounds(3); ++round) {
    for (int action = 0; action < 60; ++action) ASSERT_NO_FATAL_FAILURE(ActAtRandom());
    ASSERT_NO_FATAL_FAILURE(ExpectModel());
  }
  UseCompactions(/*automatic=*/false);
  MergeAll();
  ExpectModel();
  EXPECT_EQ(tier_->Layout().unmerged_bytes, 0U);
  const auto is_live = [](const auto& row) { return !row.second.empty(); };
  EXPECT_EQ(tier_->Layout().bottom_rows,
            static_cast<uint64_t>(std::ranges::count_if(model_, is_live)));
  // RocksDB's own compactions have counted as jobs so far.
  largest_job_ = 0;
  for (int batch = 0; batch < TestRounds(50); ++batch) {
    WriteBatch();
    ASSERT_TRUE(cleaner_->KeepUp(Hooks()));
    if (batch % 10 == 9) MergeSomeRows();
  }
  EXPECT_LT(largest_job_, 4 * kSmallRangeBytes);
  ExpectModel();
}

}  // namespace
}  // namespace holdfast::snapshot
