// A read that must not wait for the disk gives the right row, or says that it would have to wait.
#include <fcntl.h>
#include <fmt/core.h>
#include <gtest/gtest.h>
#include <sys/uio.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "holdfast/random.h"
#include "snapshot/rocks/live_tier.h"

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
    if (fd < 0) FAIL() << "cannot open " << path;
    ::fdatasync(fd);
    ::posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    ::close(fd);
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
  for (const auto& file : std::filesystem::directory_iterator(folder_ / "tier"))
    DropFromPageCache(file.path());
  EXPECT_TRUE(CountMisses() > 0 || CanReadWithoutWaiting(/*after_drop=*/true));
  ExpectAllRowsWithWaiting();
}

TEST_F(CachedReadsTest, NoTableIsOpened) {
  ASSERT_TRUE(tier_->Checkpoint(folder_ / "checkpoint"));
  Open({.directory = folder_ / "second", .checkpoint = folder_ / "checkpoint", .open_tables = 20});
  EXPECT_GT(CountMisses(), kRowCount / 4);
  ExpectAllRowsWithWaiting();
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
