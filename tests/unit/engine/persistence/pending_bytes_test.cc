// The disk limit knows how much the next snapshot has to write of a large collection.
#include <fmt/core.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/persistence/disk/disk_meter.h"
#include "engine/persistence/replay/collection_builder.h"
#include "engine/persistence/store_persistence.h"
#include "engine/tier/cold_tier.h"
#include "tests/sim/eventually.h"
#include "tests/unit/engine/execution/cold_groups_fixture.h"

namespace holdfast::engine_test {
namespace {

class PendingBytesTest : public ColdGroupsTest {
 protected:
  static constexpr int kItems = 8000;

  void SetUp() override {
    store_.emplace(disk_, folder_, Settings{{"max-disk", "200mb"}, {"appendonly", "yes"}});
    ASSERT_TRUE(Eventually([this] { return !store_->IsLoading(); }));
    ASSERT_TRUE(Eventually([this] { return store_->store().keyspace().dirtied_bytes().is_on(); }));
  }
  // The pages stay in memory. `prefix` has the place for the item's number.
  void FillAndSave(fmt::format_string<int&> prefix) {
    const std::string noise = Noise(400);
    for (int n = 0; n < kItems; ++n) Run(fmt::format(prefix, n) + noise);
    ASSERT_EQ(Run("SAVE"), "OK");
  }
  uint64_t PendingBytes() {
    DiskMeter& meter = store_->store().log().disk_guard().limit().meter();
    meter.Measure();
    return meter.usage().pending;
  }
  void ExpectEstimateFor(const std::string& command) {
    const snapshot::LiveTier& tier = store_->store().cold_tier()->live_tier();
    const uint64_t before = tier.PieceBytesLanded();
    Run(command);
    const uint64_t pending = PendingBytes();
    ASSERT_EQ(Run("SAVE"), "OK");
    const uint64_t written = tier.PieceBytesLanded() - before;
    EXPECT_GT(written, 100'000U);
    EXPECT_GT(pending, written * 3 / 4);
    EXPECT_LT(pending, written * 2);
    EXPECT_EQ(PendingBytes(), 0U);
  }
};

TEST_F(PendingBytesTest, APopChangesAPageOfTheIndexForEachMember) {
  FillAndSave("ZADD key {0} {0}");
  ExpectEstimateFor("ZPOPMIN key 100");
  ExpectEstimateFor("ZREMRANGEBYRANK key 0 100");
}

TEST_F(PendingBytesTest, TheRemovalOfALongRangeRebuildsTheIndex) {
  FillAndSave("ZADD key {0} {0}");
  ExpectEstimateFor("ZREMRANGEBYRANK key 0 3000");
}

TEST_F(PendingBytesTest, APageThatOnlyMovesIsNeitherCountedNorWritten) {
  Run("RPUSH key " + Noise(2'000'000));
  ASSERT_EQ(Run("SAVE"), "OK");
  const snapshot::LiveTier& tier = store_->store().cold_tier()->live_tier();
  const uint64_t before = tier.PieceBytesLanded();
  ASSERT_GT(before, 1'000'000U);
  ASSERT_EQ(Run("LPUSH key short"), "2");
  EXPECT_LT(PendingBytes(), 100'000U);
  ASSERT_EQ(Run("SAVE"), "OK");
  EXPECT_LT(tier.PieceBytesLanded() - before, 100'000U);
}

TEST_F(PendingBytesTest, EachOverwrittenFieldChangesAPage) {
  FillAndSave("HSET key {} ");
  std::string command = "HSET key";
  for (int n = 0; n < 100; ++n) command += fmt::format(" {} short", n);
  ExpectEstimateFor(command);
}

TEST_F(PendingBytesTest, ACollectionThatWasBuiltInTheTierHasNothingLeftToWrite) {
  const CollectionBuild build{.type = memtable::ValueType::kSortedSet,
                              .seed = store_->store().keyspace().seed(),
                              .landing_bytes = 100'000,
                              .proceed = [] { return Status(); }};
  constexpr uint64_t kSortBytes = 16 << 20;  // A sort of this size needs no file.
  SortedElements elements(build.type, build.seed, ExternalSort(nullptr, kSortBytes));
  const std::string noise = Noise(400);
  for (int n = 0; n < 1000; ++n) {
    const std::string score = std::to_string(n);
    const std::string member = score + noise;
    const std::string_view command[] = {"ZADD", "key", score, member};
    ASSERT_TRUE(elements.AddCommand(command).value());
  }
  ExternalSort by_score(nullptr, kSortBytes);
  const auto built = BuildCollection(*store_->store().cold_tier(), build, elements, by_score);
  ASSERT_TRUE(built.has_value());
  EXPECT_EQ((*built)->pages.items(), 1000U);
  EXPECT_EQ((*built)->pages.TakeChangedBytes(), 0U);
  EXPECT_EQ((*built)->second.TakeChangedBytes(), 0U);
}

}  // namespace
}  // namespace holdfast::engine_test
