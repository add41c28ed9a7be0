// The tier's part of a step of eviction, on a real live tier. Each landing makes one piece table,
// and the tests delete the keys themselves.
#include "snapshot/rocks/eviction_step.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "tests/unit/snapshot/rocks/string_tier_fixture.h"

namespace holdfast::snapshot {
namespace {

class EvictionStepTest : public StringTierTest {
 protected:
  using Names = std::vector<std::string>;
  static constexpr uint64_t kEach = 16;  // A table has so many strings.
  static constexpr UnixMs kNowMs = 1000;
  // A table takes a little more than its strings, but less than another string.
  static constexpr uint64_t kSlackBytes = kUsualBytes * 3 / 4;

  void LandTables(uint64_t first, uint64_t end) {
    for (uint64_t table = first; table < end; ++table)
      ASSERT_TRUE(Land(NewStrings(table * kEach, (table + 1) * kEach)));
  }
  // No neighbour fits beside a table then.
  void TakeSingleTables() { tier_->SetTableBytes(kEach * kUsualBytes); }

  // Both lists are sorted.
  static Names NamesBetween(uint64_t first, uint64_t end) {
    Names names;
    for (uint64_t i = first; i < end; ++i) names.push_back(NameAt(i));
    std::ranges::sort(names);
    return names;
  }
  static Names NamesIn(const EvictionStep::Tables& tables) {
    Names names;
    for (const EvictionStep::Key& key : tables.keys) names.push_back(key.name);
    std::ranges::sort(names);
    return names;
  }
  void ExpectNextTable(uint64_t table, UnixMs now_ms = kNowMs) {
    EXPECT_EQ(NamesIn(EvictionStep(*tier_).TakeOldest(now_ms)),
              NamesBetween(table * kEach, (table + 1) * kEach));
  }

  // Erases the keys, and returns the ids of their strings in ascending order.
  std::vector<uint64_t> EraseKeys(uint64_t first, uint64_t end) {
    std::vector<uint64_t> ids;
    for (uint64_t i = first; i < end; ++i) ids.push_back(HeaderNamed(NameAt(i)).value_id);
    std::ranges::sort(ids);
    EXPECT_TRUE(Land(Erasures(first, end)));
    return ids;
  }
  // Runs a whole step that deletes these keys, and returns the bytes that it has freed.
  uint64_t Evict(uint64_t first, uint64_t end) {
    EvictionStep step(*tier_);
    step.TakeOldest(kNowMs);
    EXPECT_TRUE(step.FreeValues(EraseKeys(first, end), IsNeverHeld));
    return step.Rewrite(/*is_strict=*/false).value();
  }
  // Lands a row that names a string which the tier already has.
  void LandNameOf(const std::string& name, const ColdHeader& header, const std::string& text) {
    const ColdWrite write{.key = KeyNamed(name), .header = header};
    ASSERT_TRUE(tier_->Land({&write, 1}));
    model_[name] = text;
  }
};

TEST_F(EvictionStepTest, ATierWithoutSeparateStringsHasNothingToTake) {
  ASSERT_TRUE(Land(NewStrings(0, kEach, 100)));
  lands_as_released_ = true;
  ASSERT_TRUE(Land(NewStrings(kEach, kEach + 1, kLargeStringBytes + 1)));
  EXPECT_EQ(tier_->Layout().piece_bytes, 0U);
  EvictionStep step(*tier_);
  EXPECT_FALSE(EvictionStep::IsInPieceTables(*tier_, HeaderNamed(NameAt(kEach)).value_id));
  const EvictionStep::Tables tables = step.TakeOldest(kNowMs);
  EXPECT_EQ(tables.bytes, 0U);
  EXPECT_TRUE(tables.keys.empty());
}

// Three of five equal tables have at least half the age of the oldest.
TEST_F(EvictionStepTest, ItTakesTheOldestTablesAndListsExactlyTheirKeys) {
  ASSERT_TRUE(Land(NewStrings(0, kEach), /*expiry_ms=*/1234));
  LandTables(1, 5);
  EXPECT_NEAR(tier_->Layout().piece_bytes, 5 * kEach * kUsualBytes, 5 * kSlackBytes);
  EvictionStep step(*tier_);
  const EvictionStep::Tables tables = step.TakeOldest(kNowMs);
  ASSERT_EQ(NamesIn(tables), NamesBetween(0, 3 * kEach));
  EXPECT_NEAR(tables.bytes, 3 * kEach * kUsualBytes, 3 * kSlackBytes);
  EXPECT_EQ(tables.dead_bytes, 0U);
  for (const EvictionStep::Key& key : tables.keys) {
    SCOPED_TRACE(key.name);
    const ColdHeader header = HeaderNamed(key.name);
    EXPECT_EQ(key.space, kStringSpace);
    EXPECT_EQ(key.expiry_ms, header.expiry_ms);
    EXPECT_EQ(key.value_id, header.value_id);
    EXPECT_NEAR(key.bytes, kUsualBytes, kUsualBytes / 4.0);
    EXPECT_TRUE(EvictionStep::IsInPieceTables(*tier_, key.value_id));
  }
}

TEST_F(EvictionStepTest, ATableThatIsOnlyCleanedKeepsItsPlaceInTheQueue) {
  TakeSingleTables();
  LandTables(0, 3);
  EraseKeys(0, kEach - 3);
  Sweep();
  ASSERT_TRUE(EvictionStep(*tier_).CleanWithoutDeleting().value());
  EXPECT_EQ(NamesIn(EvictionStep(*tier_).TakeOldest(kNowMs)), NamesBetween(kEach - 3, kEach));
  ExpectNextTable(1);
}

TEST_F(EvictionStepTest, ATableReturnsOnceWhenItsKeysHaveExpired) {
  constexpr UnixMs kExpiryMs = kNowMs + 500;
  TakeSingleTables();
  ASSERT_TRUE(Land(NewStrings(0, kEach), kExpiryMs));
  LandTables(1, 4);
  ExpectNextTable(0);
  ExpectNextTable(1, kExpiryMs - 1);
  ExpectNextTable(0, kExpiryMs);
  ExpectNextTable(2, kExpiryMs);
}

TEST_F(EvictionStepTest, ARewrittenTableStillReturnsWhenItsKeysHaveExpired) {
  constexpr UnixMs kExpiryMs = kNowMs + 500;
  TakeSingleTables();
  ASSERT_TRUE(Land(NewStrings(0, kEach), kExpiryMs));
  LandTables(1, 3);
  ASSERT_GT(Evict(0, kEach / 4), 0U);
  const EvictionStep::Tables tables = EvictionStep(*tier_).TakeOldest(kExpiryMs);
  EXPECT_EQ(NamesIn(tables), NamesBetween(kEach / 4, kEach));
  ExpectNextTable(1, kExpiryMs);
}

TEST_F(EvictionStepTest, LongNamesAreListedWhole) {
  Strings strings;
  for (const size_t bytes :
       {kMostNameBytes - 1, kMostNameBytes, kMostNameBytes + 1, size_t{5000}}) {
    for (const char last : {'a', 'b', 'c'})
      strings[std::string(bytes - 1, 'n') + last] = samples::RandomBytes(random_, kUsualBytes);
  }
  Names names;
  for (const auto& [name, text] : strings) names.push_back(name);
  ASSERT_TRUE(Land(strings));
  EXPECT_TRUE(NamesIn(EvictionStep(*tier_).TakeOldest(kNowMs)) == names);
  ASSERT_TRUE(tier_->Flush());
  EXPECT_TRUE(NamesIn(EvictionStep(*tier_).TakeOldest(kNowMs)) == names);
}

TEST_F(EvictionStepTest, OverwrittenAndErasedStringsCountAsDead) {
  for (const bool is_swept : {false, true}) {
    SCOPED_TRACE(is_swept);
    OpenEmpty();
    TakeSingleTables();
    LandTables(0, 1);
    ASSERT_TRUE(Land(NewStrings(0, 2, 10)) && Land(NewStrings(2, 4, 2 * kChunkBytes)));
    ASSERT_TRUE(Land(Erasures(4, 8)));
    if (is_swept) Sweep();
    EvictionStep step(*tier_);
    const EvictionStep::Tables tables = step.TakeOldest(kNowMs);
    ASSERT_EQ(NamesIn(tables), NamesBetween(8, kEach));
    EXPECT_NEAR(tables.dead_bytes, 8 * kUsualBytes, kSlackBytes);
    ASSERT_TRUE(step.FreeValues({}, IsNeverHeld));
    EXPECT_EQ(tier_->ValuesFreed(), 8U);
    EXPECT_NEAR(step.Rewrite(/*is_strict=*/false).value(), 8 * kUsualBytes, kSlackBytes);
    ExpectModel();
  }
}

// All five keys are deleted. Only the strings of the last two are no longer needed afterwards.
TEST_F(EvictionStepTest, AStringThatIsStillNamedOrReferencedIsNotFreed) {
  constexpr size_t kLongBytes = 2 * kChunkBytes;
  ASSERT_TRUE(Land(NewStrings(0, 5, kLongBytes)));
  std::vector<ColdHeader> headers;
  std::vector<std::string> texts;
  for (uint64_t i = 0; i < 3; ++i) {
    headers.push_back(HeaderNamed(NameAt(i)));
    texts.push_back(model_.at(NameAt(i)).value_or(""));
  }
  LandNameOf("copy", headers[0], texts[0]);
  EvictionStep step(*tier_);
  ASSERT_EQ(step.TakeOldest(kNowMs).keys.size(), 6U);
  const std::vector<uint64_t> deleted_ids = EraseKeys(0, 5);
  LandNameOf(NameAt(1), headers[1], texts[1]);
  const auto is_referenced = [&](uint64_t value_id) { return value_id == headers[2].value_id; };
  ASSERT_TRUE(Land(NewStrings(3, 4, kLongBytes)));
  ASSERT_TRUE(step.FreeValues(deleted_ids, is_referenced));
  EXPECT_EQ(tier_->ValuesFreed(), 2U);
  EXPECT_NEAR(step.Rewrite(/*is_strict=*/false).value(), 2 * kLongBytes, kLongBytes / 4.0);
  ExpectModel();
  EXPECT_TRUE(tier_->ReadValue(headers[2]).value()->view() == texts[2]);
}

TEST_F(EvictionStepTest, FreeingFailsWhileFrozenAndCanBeRepeated) {
  LandTables(0, 1);
  EvictionStep step(*tier_);
  ASSERT_EQ(step.TakeOldest(kNowMs).keys.size(), kEach);
  const std::vector<uint64_t> deleted_ids = EraseKeys(0, 8);
  tier_->Freeze();
  const Status freed = step.FreeValues(deleted_ids, IsNeverHeld);
  EXPECT_TRUE(!freed && freed.error().code == ErrorCode::kBusy);
  EXPECT_EQ(tier_->ValuesFreed(), 0U);
  tier_->Thaw();
  EXPECT_TRUE(step.FreeValues(deleted_ids, IsNeverHeld));
  EXPECT_EQ(tier_->ValuesFreed(), 8U);
  ExpectModel();
}

TEST_F(EvictionStepTest, ARewriteFreesTheSpaceAndKeepsTheSurvivors) {
  for (const uint64_t deleted : {kEach / 4, kEach}) {
    SCOPED_TRACE(deleted);
    OpenEmpty();
    TakeSingleTables();
    LandTables(0, 2);
    const uint64_t before = PieceTableBytes();
    EXPECT_NEAR(Evict(0, deleted), deleted * kUsualBytes, kSlackBytes);
    EXPECT_NEAR(before - PieceTableBytes(), deleted * kUsualBytes, kSlackBytes);
    ExpectModel();
    Restart();
    ExpectModel();
  }
}

TEST_F(EvictionStepTest, ATableWithFewDeadBytesIsNotRewritten) {
  LandTables(0, 1);
  const TableSizes before = TablesOf("pieces");
  EXPECT_EQ(Evict(0, 1), 0U);
  EXPECT_EQ(tier_->ValuesFreed(), 1U);
  EXPECT_EQ(TablesOf("pieces"), before);
}

TEST_F(EvictionStepTest, TakenAndNewTablesGoToTheEndOfTheQueue) {
  TakeSingleTables();
  LandTables(0, 3);
  ExpectNextTable(0);
  LandTables(3, 4);
  for (const uint64_t table : {1U, 2U, 0U, 3U, 1U}) ExpectNextTable(table);
}

// The rewritten table has the lowest ids, but it is the newest.
TEST_F(EvictionStepTest, TheOrderOfWritingSurvivesARestart) {
  for (const bool restarts : {false, true}) {
    SCOPED_TRACE(restarts);
    OpenEmpty();
    TakeSingleTables();
    LandTables(0, 3);
    ASSERT_GT(Evict(0, kEach / 2), 0U);
    LandTables(3, 4);
    if (restarts) Restart();
    TakeSingleTables();
    ExpectNextTable(1);
    ExpectNextTable(2);
    EXPECT_EQ(NamesIn(EvictionStep(*tier_).TakeOldest(kNowMs)), NamesBetween(kEach / 2, kEach));
    ExpectNextTable(3);
  }
}

// A sample of the keys would almost never have the large string.
TEST_F(EvictionStepTest, ASampleFindsEachValueAsOftenAsItsSizeWarrants) {
  constexpr uint64_t kHalfBytes = 20 * kEach * kUsualBytes;
  LandTables(0, 20);
  ASSERT_TRUE(Land(NewStrings(1000, 1001, kHalfBytes)));
  ASSERT_TRUE(Land(Erasures(0, 10 * kEach)));
  const EvictionStep::Tables sample = EvictionStep::Sample(*tier_, random_);
  EXPECT_NEAR(sample.bytes, 2 * kHalfBytes, kHalfBytes / 20.0);
  EXPECT_NEAR(sample.dead_bytes, kHalfBytes / 2.0, kHalfBytes / 20.0);
  const auto large = std::ranges::find(sample.keys, NameAt(1000), &EvictionStep::Key::name);
  ASSERT_NE(large, sample.keys.end());
  EXPECT_NEAR(large->taken_bytes, kHalfBytes, kHalfBytes / 20.0);
}

TEST_F(EvictionStepTest, TheCollectorChecksNoValuesDuringAStep) {
  LandTables(0, 1);
  ASSERT_TRUE(Land(Erasures(0, 4)));
  {
    const EvictionStep step(*tier_);
    for (int round = 0; round < 3; ++round) collector_->RunRound();
    EXPECT_EQ(tier_->ValuesFreed(), 0U);
  }
  for (int round = 0; round < 3; ++round) collector_->RunRound();
  EXPECT_EQ(tier_->ValuesFreed(), 4U);
}

}  // namespace
}  // namespace holdfast::snapshot
