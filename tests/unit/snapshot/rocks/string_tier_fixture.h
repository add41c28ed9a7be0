// A real live tier in a temporary folder, and a map of the strings that it should have. Nothing
// sweeps or cleans the tier unless the test does. One thread uses it, and an error fails the test.
#pragma once

#include <fmt/core.h>
#include <gtest/gtest.h>
#include <rocksdb/metadata.h>

#include <cstdlib>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/random.h"
#include "memtable/tree/paged_string.h"
#include "snapshot/checkpoint/checkpoint.h"
#include "snapshot/rocks/live_tier.h"
#include "snapshot/rocks/piece_collector.h"
#include "snapshot/rocks/rocks_database.h"
#include "tests/unit/snapshot/faulty_disk.h"
#include "tests/unit/snapshot/released_landing.h"
#include "tests/unit/snapshot/rocks/sample_values.h"

namespace holdfast::snapshot {

class StringTierTest : public testing::Test {
 protected:
  // A name without a string is erased.
  using Strings = std::map<std::string, std::optional<std::string>>;
  using TableSizes = std::map<std::string, uint64_t>;
  static constexpr SpaceId kStringSpace = 1;
  static constexpr size_t kShortestBytes = 4096;
  static constexpr size_t kUsualBytes = 8192;

  void SetUp() override {
    ASSERT_NE(::mkdtemp(folder_.data()), nullptr);
    OpenEmpty();
  }
  void TearDown() override {
    disk_->Heal();
    collector_.reset();
    tier_.reset();
    std::filesystem::remove_all(folder_);
  }

  void OpenTier(const std::string& checkpoint) {
    collector_.reset();
    tier_.reset();
    tier_ =
        LiveTier::Open({.directory = folder_ + "/tier", .checkpoint = checkpoint, .disk = disk_})
            .value();
    collector_ = std::make_unique<PieceCollector>(*tier_, IsNeverHeld);
  }
  void OpenEmpty() {
    model_.clear();
    OpenTier("");
  }
  std::string Checkpoint() {
    std::string path = fmt::format("{}/checkpoint-{}", folder_, ++checkpoints_);
    EXPECT_TRUE(tier_->Checkpoint(path));
    return path;
  }
  void Restart() { OpenTier(Checkpoint()); }

  static bool IsNeverHeld(uint64_t /*value_id*/) { return false; }
  static std::string NameAt(uint64_t number) { return fmt::format("key:{}", number); }
  static ColdKey KeyNamed(std::string_view name) {
    return {kStringSpace, memtable::MakeKeyRef(SeedOf({}), name).order(), name};
  }
  static std::string TextOf(const ColdValue& value) {
    if (value.collection != nullptr)
      return std::string(memtable::ReadWholeString(value.collection->pages).value()->view());
    return value.block ? std::string(value.block->view()) : value.payload;
  }

  // The strings do not compress, and none is ever made twice.
  Strings NewStrings(uint64_t first, uint64_t end, size_t bytes = kUsualBytes) {
    Strings strings;
    for (uint64_t i = first; i < end; ++i)
      strings[NameAt(i)] = samples::RandomBytes(random_, bytes);
    return strings;
  }
  static Strings Erasures(uint64_t first, uint64_t end) {
    Strings strings;
    for (uint64_t i = first; i < end; ++i) strings[NameAt(i)] = std::nullopt;
    return strings;
  }
  // The landing consists of `writes` and the strings.
  Status Land(const Strings& strings, UnixMs expiry_ms = memtable::kNoExpiry,
              std::vector<ColdWrite> writes = {}) {
    for (const auto& [name, text] : strings) {
      ColdWrite& write = writes.emplace_back();
      write.key = KeyNamed(name);
      write.erase = !text;
      if (!text) continue;
      write.header = {.expiry_ms = expiry_ms, .size = text->size()};
      write.payload = *text;
    }
    HF_TRY_STATUS(lands_as_released_ ? ReleasedLanding::Land(*tier_, writes) : tier_->Land(writes));
    for (const auto& [name, text] : strings) model_[name] = text;
    return {};
  }
  void Sweep() {
    uint64_t next = 0;
    do {
      next = tier_->SweepValues(next, 7, IsNeverHeld).value();
    } while (next != 0);
  }
  void SweepAndClean() {
    Sweep();
    ASSERT_TRUE(tier_->Compact());
  }

  std::optional<ColdValue> Read(std::string_view name, ReadDepth depth) {
    const ColdKey key = KeyNamed(name);
    return tier_->Read({&key, 1}, depth).value()[0];
  }
  ColdHeader HeaderNamed(std::string_view name) {
    return Read(name, ReadDepth::kHeader).value().header;
  }
  void ExpectModel() {
    for (const auto& [name, text] : model_) {
      const ColdKey key = KeyNamed(name);
      const auto read = tier_->Read({&key, 1}, ReadDepth::kValue);
      ASSERT_TRUE(read) << name << ": " << read.error().message;
      ASSERT_EQ(read->front().has_value(), text.has_value()) << name;
      ASSERT_TRUE(!text || TextOf(*read->front()) == *text) << name;
    }
  }
  // It takes a checkpoint to find out, so it flushes the rows and the hints.
  TableSizes TablesOf(std::string_view family) {
    const std::string path = Checkpoint();
    std::vector<rocksdb::LiveFileMetaData> tables;
    TierDatabase::OpenForReading(path).value()->db->GetLiveFilesMetaData(&tables);
    std::filesystem::remove_all(path);
    TableSizes sizes;
    for (const auto& table : tables) {
      if (table.column_family_name == family) sizes[table.name] = table.size;
    }
    return sizes;
  }
  uint64_t PieceTableBytes() {
    uint64_t sum = 0;
    for (const auto& [name, bytes] : TablesOf("pieces")) sum += bytes;
    return sum;
  }

  std::string folder_ = std::filesystem::temp_directory_path() / "holdfast-strings-XXXXXX";
  const std::shared_ptr<FaultyDisk> disk_ = std::make_shared<FaultyDisk>();
  std::unique_ptr<LiveTier> tier_;
  std::unique_ptr<PieceCollector> collector_;
  SeededRandom random_{1};
  Strings model_;
  int checkpoints_ = 0;
  bool lands_as_released_ = false;
};

}  // namespace holdfast::snapshot
