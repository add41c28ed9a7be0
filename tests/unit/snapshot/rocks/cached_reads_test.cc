// A read that must not wait for the disk gives the right row, or says that it would have to wait.
#include <fcntl.h>
#include <fmt/core.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "holdfast/random.h"
#include "snapshot/rocks/live_tier.h"
#include "tests/sim/eventually.h"
#include "tests/unit/snapshot/released_landing.h"

namespace holdfast::snapshot {
namespace {

class CachedReadsTest : public testing::Test {
 protected:
  static constexpr size_t kRowCount = 2000;

  void SetUp() override {
    std::string name = std::filesystem::temp_directory_path() / "holdfast-cached-XXXXXX";
    folder_ = ::mkdtemp(name.data());
    Open({.directory = folder_ / "tier", .checkpoint = {}, .table_bytes = 16 << 10});
    SeededRandom random(1);
    for (size_t i = 0; i < kRowCount; ++i) {
      names_.push_back(fmt::format("key:{}", i));
      std::string& value = values_.emplace_back(500, '\0');
      for (char& byte : value) byte = static_cast<char>(random.Next() >> 56);
    }
    std::vector<ColdWrite> writes;
    for (size_t i = 0; i < kRowCount; ++i)
      writes.push_back({.key = Key(i), .header = {.size = 500}, .payload = values_[i]});
    // The second landing overlaps the first, so the compaction has to write new tables.
    for (int i = 0; i < 2; ++i) ASSERT_TRUE(tier_->Land(writes) && tier_->Flush());
    ASSERT_TRUE(tier_->Compact());
  }
  void TearDown() override {
    tier_.reset();
    std::filesystem::remove_all(folder_);
  }

  void Open(const LiveTierOptions& options) {
    auto opened = LiveTier::Open(options);
    ASSERT_TRUE(opened) << opened.error().message;
    tier_ = *std::move(opened);
  }
  ColdKey Key(size_t i) const { return {0, i, names_[i]}; }

  static void DropFromPageCache(const std::filesystem::path& path) {
    const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT) return;  // A compaction has removed it.
    if (fd < 0) FAIL() << "cannot open " << path;
    ::fdatasync(fd);
    ::posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    ::close(fd);
  }
  void DropTierFromPageCache() const {
    for (const auto& file : std::filesystem::directory_iterator(folder_ / "tier"))
      DropFromPageCache(file.path());
  }
  // File systems differ. Some cannot be asked not to wait, and some never drop a cached page.
  bool CanReadWithoutWaiting(bool after_drop) const {
    const std::filesystem::path path = folder_ / "probe";
    std::string bytes(1 << 20, 'x');
    std::ofstream(path) << bytes;
    if (after_drop) DropFromPageCache(path);
    const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
    const iovec part{.iov_base = bytes.data(), .iov_len = bytes.size()};
    const bool can = ::preadv2(fd, &part, 1, 0, RWF_NOWAIT) == std::ssize(bytes);
    ::close(fd);
    return can;
  }
  // Checks every answer, and returns the number of rows that got none.
  size_t CountMisses() {
    size_t misses = 0;
    for (size_t i = 0; i < kRowCount; ++i) {
      const auto row = tier_->ReadCached(Key(i));
      if (!row) {
        EXPECT_EQ(row.error().code, ErrorCode::kUnavailable) << row.error().message;
        ++misses;
      } else {
        EXPECT_TRUE(row->has_value() && (*row)->payload == values_[i]) << names_[i];
      }
    }
    return misses;
  }
  void ExpectAllRowsWithWaiting() {
    for (size_t i = 0; i < kRowCount; ++i) {
      const ColdKey key = Key(i);
      const auto rows = tier_->Read({&key, 1}, ReadDepth::kRow);
      ASSERT_TRUE(rows && (*rows)[0] && (*rows)[0]->payload == values_[i]) << names_[i];
    }
    EXPECT_FALSE(tier_->Damage());
  }

  std::filesystem::path folder_;
  std::unique_ptr<LiveTier> tier_;
  std::vector<std::string> names_;
  std::vector<std::string> values_;
};

TEST_F(CachedReadsTest, LongSeparateStringsAreReadUpToTheGivenBytes) {
  const std::vector<ColdKey> keys = {Key(0), Key(1), Key(2)};
  for (size_t i = 0; i < keys.size(); ++i) {
    values_[i].resize(i < 2 ? 100'000 : kLargeStringBytes + 1, 'x');
    const ColdWrite write{
        .key = keys[i], .header = {.size = values_[i].size()}, .payload = values_[i]};
    ASSERT_TRUE(ReleasedLanding::Land(*tier_, {&write, 1}));
  }
  const auto count_read = [&](uint64_t long_bytes) {
    const auto rows = tier_->ReadCached(keys, long_bytes);
    int count = 0;
    for (size_t i = 0; i < keys.size(); ++i) {
      if (!rows[i]) continue;
      ++count;
      EXPECT_EQ(rows[i]->value().header.value_id, 0U);
      EXPECT_TRUE(rows[i]->value().block->view() == values_[i]);
    }
    return count;
  };
  const bool can = CanReadWithoutWaiting(/*after_drop=*/false);
  EXPECT_EQ(count_read(99'999), 0);
  EXPECT_EQ(count_read(199'999), can ? 1 : 0);
  EXPECT_EQ(count_read(UINT64_MAX), can ? 2 : 0) << "The third string is not separate.";
  EXPECT_FALSE(tier_->Damage());
}

TEST_F(CachedReadsTest, RowsInThePageCacheAreRead) {
  ExpectAllRowsWithWaiting();
  EXPECT_EQ(CountMisses() < kRowCount, CanReadWithoutWaiting(/*after_drop=*/false));
  const auto absent = tier_->ReadCached({1, 0, "absent"});
  ASSERT_TRUE(absent);
  EXPECT_FALSE(absent->has_value());
}

TEST_F(CachedReadsTest, AMissNeverShowsAnOlderValue) {
  values_[7].assign(500, 'n');
  const ColdWrite write{.key = Key(7), .header = {.size = 500}, .payload = values_[7]};
  ASSERT_TRUE(tier_->Land({&write, 1}));
  DropTierFromPageCache();
  EXPECT_TRUE(CountMisses() > 0 || CanReadWithoutWaiting(/*after_drop=*/true));
  ExpectAllRowsWithWaiting();
}

// The newest versions lie in three sorted runs and in the spill log, and some are separate strings.
TEST_F(CachedReadsTest, BatchesThatMissThePageCacheFindTheNewestRows) {
  for (const size_t step : {3, 7, 11}) {
    std::vector<ColdWrite> writes;
    for (size_t i = 0; i < kRowCount; i += step) {
      values_[i] = i % 5 == 0 ? "" : fmt::format("{}{:{}}", i, step, step == 7 ? 8000 : 600);
      writes.push_back(
          {.key = Key(i), .header = {.size = values_[i].size()}, .payload = values_[i]});
      writes.back().erase = values_[i].empty();
    }
    ASSERT_TRUE(tier_->Land(writes) && (step == 11 || tier_->Flush()));
  }
  for (const size_t stride : {1, 2, 13, 97}) {
    std::vector<ColdKey> keys;
    std::vector<memtable::KeyOrder> orders;
    for (size_t i = stride / 2; i < kRowCount; i += stride) {
      keys.push_back(Key(i));
      orders.push_back(i);
    }
    DropTierFromPageCache();
    const auto rows = tier_->Read(keys, ReadDepth::kValue);
    ASSERT_TRUE(rows) << rows.error().message;
    DropTierFromPageCache();
    std::map<memtable::KeyOrder, uint64_t> sizes;
    ASSERT_TRUE(tier_->ReadOrders(0, orders, 8, [&](const ColdKey& key, const ColdRow& row) {
      EXPECT_TRUE(row.header.value_id != 0 || row.payload == values_[key.order]) << key.name;
      EXPECT_TRUE(sizes.emplace(key.order, row.header.size).second) << key.name;
      return true;
    }));
    for (size_t at = 0; at < keys.size(); ++at) {
      const std::string& value = values_[orders[at]];
      EXPECT_TRUE((*rows)[at] ? (*rows)[at]->payload == value : value.empty()) << keys[at].name;
      EXPECT_EQ(sizes[orders[at]], value.size()) << keys[at].name;
    }
  }
  EXPECT_FALSE(tier_->NeedsRepair());
}

TEST_F(CachedReadsTest, NoTableIsOpened) {
  ASSERT_TRUE(tier_->Checkpoint(folder_ / "checkpoint"));
  Open({.directory = folder_ / "second", .checkpoint = folder_ / "checkpoint", .open_tables = 20});
  EXPECT_GT(CountMisses(), kRowCount / 4);
  ExpectAllRowsWithWaiting();
}

// Opening a named pipe blocks until it has a writer, as opening a table does on a stalled disk.
TEST_F(CachedReadsTest, ATableThatIsBeingOpenedIsNoticed) {
  namespace fs = std::filesystem;
  ASSERT_TRUE(tier_->Checkpoint(folder_ / "checkpoint"));
  Open({.directory = folder_ / "second", .checkpoint = folder_ / "checkpoint", .open_tables = 20});
  ASSERT_TRUE(sim::Eventually([&] { return !tier_->IsOpeningTable(); }));
  std::vector<fs::path> tables;
  for (const auto& file : fs::directory_iterator(folder_ / "second")) {
    if (file.path().extension() == ".sst") tables.push_back(file.path());
  }
  const fs::path pipe = folder_ / "pipe";
  ASSERT_EQ(::mkfifo(pipe.c_str(), S_IRUSR | S_IWUSR), 0);
  for (const fs::path& table : tables) {
    fs::remove(table);
    fs::create_hard_link(pipe, table);
  }
  std::thread reader([&] {
    for (size_t i = 0; i < kRowCount; ++i) {
      const ColdKey key = Key(i);
      if (!tier_->Read({&key, 1}, ReadDepth::kRow)) return;
    }
    ADD_FAILURE() << "no table had to be opened";
  });
  EXPECT_TRUE(sim::Eventually([&] { return tier_->IsOpeningTable(); }));
  const int fd = ::open(pipe.c_str(), O_RDWR | O_CLOEXEC);
  reader.join();
  ::close(fd);
  EXPECT_TRUE(sim::Eventually([&] { return !tier_->IsOpeningTable(); }));
}

TEST_F(CachedReadsTest, WhatNeedsASecondReadIsLeftToOthers) {
  const std::string long_name(kMostNameBytes + 1, 'k');
  const std::string long_value(kInlineBytes + 1, 'v');
  const std::vector<ColdWrite> writes = {
      {.key = {0, 1, long_name}, .header = {.size = 1}, .payload = "v"},
      {.key = {0, 2, "long"}, .header = {.size = long_value.size()}, .payload = long_value}};
  ASSERT_TRUE(tier_->Land(writes));
  for (const ColdWrite& write : writes) {
    const auto row = tier_->ReadCached(write.key);
    ASSERT_FALSE(row);
    EXPECT_EQ(row.error().code, ErrorCode::kUnavailable);
  }
}

}  // namespace
}  // namespace holdfast::snapshot
