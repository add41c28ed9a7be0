// Names of any length are keys of the tier, and take no memory there: RocksDB keeps the first and
// the last key of each file.
#include <gtest/gtest.h>
#include <rocksdb/db.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "snapshot/format/opened_database.h"
#include "snapshot/rocks/live_tier.h"

namespace holdfast::snapshot {
namespace {

namespace fs = std::filesystem;

constexpr memtable::KeyOrder kOrder = 77;
constexpr UnixMs kDueMs = 5;

class LongNamesTest : public testing::Test {
 protected:
  LongNamesTest() {
    std::string name = fs::temp_directory_path() / "holdfast-names-XXXXXX";
    folder_ = ::mkdtemp(name.data());
  }
  ~LongNamesTest() override {
    tier_.reset();
    fs::remove_all(folder_);
  }

  void Open(const std::string& checkpoint = {}) {
    tier_.reset();
    auto opened = LiveTier::Open({.directory = folder_ / "tier", .checkpoint = checkpoint});
    ASSERT_TRUE(opened) << opened.error().message;
    tier_ = *std::move(opened);
  }
  void Put(const std::string& name, std::string_view value) {
    const ColdWrite write{.key = {1, kOrder, name},
                          .header = {.expiry_ms = kDueMs, .size = value.size()},
                          .payload = value};
    ASSERT_TRUE(tier_->Land({&write, 1}));
  }
  void Erase(const std::string& name) {
    const ColdWrite write{.key = {1, kOrder, name}, .erase = true};
    ASSERT_TRUE(tier_->Land({&write, 1}));
  }
  std::string Read(const std::string& name) {
    const ColdKey key{1, kOrder, name};
    const auto values = tier_->Read({&key, 1}, ReadDepth::kValue);
    if (!values) return values.error().message;
    return (*values)[0] ? (*values)[0]->payload : "none";
  }
  std::vector<std::string> List() {
    std::vector<std::string> names;
    EXPECT_TRUE(
        tier_->List(1, 0, memtable::kOrderEnd, 100,
                    [&](const ColdKey& key, const ColdHeader&) { names.emplace_back(key.name); }));
    const memtable::KeyOrder orders[] = {kOrder};
    std::vector<std::string> again;
    EXPECT_TRUE(tier_->ReadOrders(1, orders, 0, [&](const ColdKey& key, const ColdRow&) {
      again.emplace_back(key.name);
      return true;
    }));
    EXPECT_EQ(names, again);
    again.clear();
    EXPECT_TRUE(
        tier_->ReadRange(1, 0, memtable::kOrderEnd, [&](const ColdKey& key, const ColdRow&) {
          again.emplace_back(key.name);
          return true;
        }));
    EXPECT_EQ(names, again);
    return names;
  }
  std::vector<std::string> Hinted() {
    std::vector<std::string> names;
    const auto hints = tier_->DueHints(kDueMs, 100);
    EXPECT_TRUE(hints);
    for (const LiveTier::ExpiryHint& hint : *hints)
      names.emplace_back(DecodeColdKey(hint.cold_key)->name);
    return names;
  }
  // As whoever has dealt with them: by name.
  void Forget(const std::string& name) {
    const LiveTier::ExpiryHint hint{kDueMs, EncodeWholeKey({1, kOrder, name})};
    ASSERT_TRUE(tier_->ForgetHints({&hint, 1}));
  }

  fs::path folder_;
  std::unique_ptr<LiveTier> tier_;
};

TEST_F(LongNamesTest, AreToldApartAndComeBackWhole) {
  const std::string longest(kMostNameBytes, 'a');
  const std::vector<std::string> names = {longest, longest + 'a', longest + 'b',
                                          std::string(100'000, 'a')};
  ASSERT_NO_FATAL_FAILURE(Open());
  for (const std::string& name : names) Put(name, std::to_string(name.size()) + name.back());
  const auto all_are_there = [&] {
    for (const std::string& name : names)
      EXPECT_EQ(Read(name), std::to_string(name.size()) + name.back());
    EXPECT_EQ(Read(longest + 'c'), "none");
    EXPECT_EQ(List().size(), names.size());
    EXPECT_EQ(Hinted().size(), names.size());
    for (const std::string& name : List()) EXPECT_EQ(std::ranges::count(names, name), 1);
    for (const std::string& name : Hinted()) EXPECT_EQ(std::ranges::count(names, name), 1);
  };
  all_are_there();
  ASSERT_TRUE(tier_->Checkpoint(folder_ / "checkpoint"));
  ASSERT_NO_FATAL_FAILURE(Open(folder_ / "checkpoint"));
  all_are_there();
  for (const std::string& name : names) {
    Erase(name);
    EXPECT_EQ(Read(name), "none");
    Forget(name);
  }
  EXPECT_TRUE(List().empty());
  EXPECT_TRUE(Hinted().empty());
}

TEST_F(LongNamesTest, TakeNoMemoryOfTheTier) {
  ASSERT_NO_FATAL_FAILURE(Open());
  const uint64_t before = tier_->Figures().memory_bytes;
  for (char first = 'a'; first < 'e'; ++first) Put(std::string(8'000'000, first), "v");
  EXPECT_LT(tier_->Figures().memory_bytes, before + 1'000'000);
}

// Version 0.1.0 had every name whole in its keys.
TEST_F(LongNamesTest, ThoseOfTheFirstVersionAreRead) {
  const std::string name(2000, 'x');
  {
    rocksdb::Options options;
    options.create_if_missing = true;
    options.create_missing_column_families = true;
    std::vector<rocksdb::ColumnFamilyDescriptor> families;
    for (const char* family : {"default", "chunks", "expiries", "references"})
      families.emplace_back(family, options);
    std::vector<rocksdb::ColumnFamilyHandle*> handles;
    OpenedDatabase opened = nullptr;
    ASSERT_TRUE(rocksdb::DB::Open(options, folder_ / "made", families, &handles, &opened).ok());
    const std::unique_ptr<rocksdb::DB> made = TakeDatabase(opened);
    std::string row;
    AppendColdRow(row, {.expiry_ms = kDueMs, .size = 3, .payload_bytes = 3}, "old");
    const std::string key = EncodeWholeKey({1, kOrder, name});
    EXPECT_TRUE(made->Put({}, key, row).ok());
    EXPECT_TRUE(made->Put({}, handles[2], std::string(7, '\0') + char{kDueMs} + key, "").ok());
    EXPECT_TRUE(made->Flush({}, handles).ok());
    for (rocksdb::ColumnFamilyHandle* handle : handles) made->DestroyColumnFamilyHandle(handle);
  }
  ASSERT_NO_FATAL_FAILURE(Open(folder_ / "made"));
  EXPECT_EQ(Read(name), "old");
  EXPECT_EQ(Hinted(), std::vector{name});
  Put(name, "new");
  EXPECT_EQ(Read(name), "new");
  EXPECT_EQ(List(), std::vector{name});
  Put(name, std::string(100'000, 'v'));  // which does not stand in the row
  EXPECT_TRUE(tier_->SweepValues(0, 100, [](uint64_t) { return false; }));
  const ColdKey key{1, kOrder, name};
  const auto rows = tier_->Read({&key, 1}, ReadDepth::kRow);
  ASSERT_TRUE(rows && (*rows)[0]);
  EXPECT_TRUE(tier_->ReadValue((*rows)[0]->header));
  EXPECT_EQ(tier_->ValuesFreed(), 0U);
  Forget(name);
  Forget(name);
  EXPECT_TRUE(Hinted().empty());
  Erase(name);
  EXPECT_EQ(Read(name), "none");
  EXPECT_TRUE(List().empty());
}

}  // namespace
}  // namespace holdfast::snapshot
