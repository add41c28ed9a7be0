// The tier's indexes and filters stay within their share of the limit, and paged tables read right.
#include "snapshot/compaction/index_memory.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "snapshot/rocks/live_tier.h"
#include "tests/sim/eventually.h"

namespace holdfast::snapshot {
namespace {

class IndexMemoryTest : public testing::Test {
 protected:
  static constexpr uint64_t kLowLimit = uint64_t{1} << 20;
  static constexpr size_t kRowCount = 130'000;  // Their filter alone exceeds the share.
  static constexpr size_t kCheckedStride = 47;

  void SetUp() override {
    std::string name = std::filesystem::temp_directory_path() / "holdfast-index-XXXXXX";
    folder_ = ::mkdtemp(name.data());
    for (size_t i = 0; i < kRowCount; ++i) names_.push_back(std::to_string(i));
  }
  void TearDown() override {
    tier_.reset();
    std::filesystem::remove_all(folder_);
  }

  void Open(const std::string& checkpoint, uint64_t memory_limit) {
    tier_.reset();
    tier_ = LiveTier::Open({.directory = folder_ / "tier",
                            .checkpoint = checkpoint,
                            .zstd = false,
                            .memory_limit = memory_limit})
                .value();
  }
  ColdKey Key(size_t i) const { return {0, i, names_[i]}; }
  std::string Value(size_t i) const { return names_[i] + versions_[i]; }
  // Writes one row in `stride`.
  void Write(size_t stride, char version) {
    std::vector<std::string> values(kRowCount);
    std::vector<ColdWrite> writes;
    for (size_t i = 0; i < kRowCount; i += stride) {
      versions_[i] = version;
      values[i] = Value(i);
      writes.push_back({.key = Key(i), .header = {.size = values[i].size()}, .payload = values[i]});
    }
    ASSERT_TRUE(tier_->Land(writes) && tier_->Flush());
  }
  uint64_t Memory() const {
    const LiveTierFigures figures = tier_->Figures();
    return figures.memory_bytes - figures.spill_log.memory_bytes;
  }
  // A read that must not wait may miss, but it must not give an absent or older row.
  void ExpectAllRows() {
    for (const auto& file : std::filesystem::directory_iterator(folder_ / "tier")) {
      const int fd = ::open(file.path().c_str(), O_RDONLY | O_CLOEXEC);
      if (fd < 0) continue;
      ::posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
      ::close(fd);
    }
    std::vector<ColdKey> keys;
    for (size_t i = 0; i < kRowCount; i += kCheckedStride) keys.push_back(Key(i));
    const auto cached = tier_->ReadCached(keys);
    const auto rows = tier_->Read(keys, ReadDepth::kRow).value();
    for (size_t i = 0; i < keys.size(); ++i) {
      const std::string value = Value(i * kCheckedStride);
      ASSERT_TRUE(rows[i] && rows[i]->payload == value) << i;
      ASSERT_TRUE(!cached[i] || (*cached[i] && (*cached[i])->payload == value)) << i;
    }
    const ColdKey absent{0, 1, "absent"};
    EXPECT_FALSE(tier_->Read({&absent, 1}, ReadDepth::kRow).value()[0]);
    EXPECT_TRUE(tier_->VerifyChecksums());
  }

  std::filesystem::path folder_;
  std::unique_ptr<LiveTier> tier_;
  std::vector<std::string> names_;
  std::string versions_ = std::string(kRowCount, ' ');
};

TEST_F(IndexMemoryTest, ALowerLimitPagesTheTablesAndAHigherOneBringsTheFiltersBack) {
  Open({}, 0);
  Write(1, 'a');
  Write(20, 'b');
  ASSERT_TRUE(tier_->Compact());
  const uint64_t share = IndexMemory::ShareOf(kLowLimit);
  ASSERT_GT(Memory(), share);
  tier_->SetMemoryLimit(kLowLimit);
  EXPECT_TRUE(sim::Eventually([&] { return Memory() < share; })) << Memory();
  ExpectAllRows();
  tier_->SetMemoryLimit(0);
  Write(30, 'c');
  ASSERT_TRUE(tier_->Compact());
  EXPECT_GT(Memory(), share);
  ExpectAllRows();
}

// These tables overlap and have never been compacted, so their order must survive the rewrite.
TEST_F(IndexMemoryTest, ACheckpointThatNeedsTooMuchIsPagedAfterTheStart) {
  Open({}, 0);
  Write(20, 'a');
  Write(1, 'b');
  Write(30, 'c');
  ASSERT_TRUE(tier_->Checkpoint(folder_ / "ordinary"));
  ASSERT_GT(Memory(), IndexMemory::ShareOf(kLowLimit));
  Open(folder_ / "ordinary", kLowLimit);
  EXPECT_TRUE(sim::Eventually([&] { return Memory() < IndexMemory::ShareOf(kLowLimit); }))
      << Memory();
  ExpectAllRows();
  ASSERT_TRUE(tier_->Checkpoint(folder_ / "paged"));
  Open(folder_ / "paged", 0);
  ExpectAllRows();
  ASSERT_TRUE(tier_->Compact());
  ExpectAllRows();
}

}  // namespace
}  // namespace holdfast::snapshot
