#include "snapshot/env/read_batch.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace holdfast::snapshot {
namespace {

// A file of which nothing is cached. All requests in flight arrive during one wait.
class UncachedFile final : public BatchedFile, public std::enable_shared_from_this<UncachedFile> {
 public:
  static constexpr uint64_t kBytesOfBlock = 4096;

  void StartReading(uint64_t at, uint64_t bytes) const override {
    requests.emplace_back(at, bytes);
    most_in_flight = std::max(most_in_flight, requests.size() - arrived);
  }
  void WaitFor(uint64_t at) const override {
    const bool is_in_flight =
        std::any_of(requests.begin() + static_cast<std::ptrdiff_t>(arrived), requests.end(),
                    [at](const auto& one) { return at - one.first < one.second; });
    if (!is_in_flight) return;
    arrived = requests.size();
    ++waits;
  }
  const ClientWaits& client_waits() const override { return clients; }

  // This is what the file system does for a read that is limited to the page cache.
  bool TryRead(uint64_t at) {
    ReadBatch* batch = ReadBatch::Current();
    if (!batch->HasRequested(*this, at, kBytesOfBlock)) {
      batch->NoteMiss(shared_from_this(), at, kBytesOfBlock);
      return false;
    }
    WaitFor(at);
    return true;
  }

  mutable std::vector<std::pair<uint64_t, uint64_t>> requests;
  mutable size_t arrived = 0;
  mutable size_t most_in_flight = 0;
  mutable size_t waits = 0;
  ClientWaits clients{std::chrono::hours(1)};
};

class ReadBatchTest : public testing::Test {
 protected:
  static constexpr uint64_t kFarApart = uint64_t{1} << 20;

  // Each item needs `levels` blocks, one after the other.
  void ReadItems(size_t count, uint64_t distance, uint64_t levels = 1) {
    const auto try_item = [&](size_t item) {
      for (uint64_t level = 0; level < levels; ++level) {
        if (!file_->TryRead((level << 40) + item * distance)) return false;
      }
      ++tried_items_;
      return true;
    };
    ReadTogether(count, try_item, [&](size_t) { ++blocking_items_; });
  }

  std::shared_ptr<UncachedFile> file_ = std::make_shared<UncachedFile>();
  size_t tried_items_ = 0;
  size_t blocking_items_ = 0;
};

TEST_F(ReadBatchTest, ItemsWaitOnceForEachLevel) {
  ReadItems(50, kFarApart, /*levels=*/3);
  EXPECT_EQ(tried_items_, 50U);
  EXPECT_EQ(blocking_items_, 0U);
  EXPECT_EQ(file_->requests.size(), 150U);
  EXPECT_EQ(file_->waits, 3U);
  EXPECT_EQ(ReadBatch::Current(), nullptr);
}

TEST_F(ReadBatchTest, CloseBlocksShareRequests) {
  ReadItems(64, 2 * UncachedFile::kBytesOfBlock);
  EXPECT_EQ(tried_items_, 64U);
  ASSERT_EQ(file_->requests.size(), 4U);
  EXPECT_EQ(file_->requests.front().second, ReadBatch::kLongestRequest);
}

TEST_F(ReadBatchTest, TheRequestsInFlightAreBounded) {
  ReadItems(1024, kFarApart);
  EXPECT_EQ(tried_items_, 1024U);
  EXPECT_EQ(file_->most_in_flight, ReadBatch::kMostRequests);
}

TEST_F(ReadBatchTest, BackgroundWorkUsesTheWholeQueueOfAnIdleDisk) {
  const BackgroundReads background;
  file_->clients.NoteMiss();  // This miss is not a client's.
  ReadItems(256, kFarApart);
  EXPECT_EQ(file_->most_in_flight, ReadBatch::kMostRequests);
}

TEST_F(ReadBatchTest, OnlyBackgroundWorkYieldsToClients) {
  for (const bool is_background : {false, true}) {
    file_ = std::make_shared<UncachedFile>();
    file_->clients.NoteMiss();
    std::optional<BackgroundReads> background;
    if (is_background) background.emplace();
    ReadItems(256, kFarApart);
    EXPECT_EQ(file_->most_in_flight,
              is_background ? ReadBatch::kMostRequestsBesideClients : ReadBatch::kMostRequests);
  }
}

// The first item opens the table, so the others can be read together.
TEST_F(ReadBatchTest, AnItemThatFailsWithoutAMissIsReadAlone) {
  bool is_open = false;
  std::vector<size_t> alone;
  ReadTogether(
      20, [&](size_t item) { return is_open && file_->TryRead(item * kFarApart); },
      [&](size_t item) {
        EXPECT_EQ(ReadBatch::Current(), nullptr);
        is_open = true;
        alone.push_back(item);
      });
  EXPECT_EQ(alone, std::vector<size_t>{0});
  EXPECT_EQ(file_->requests.size(), 19U);
  EXPECT_EQ(file_->waits, 1U);
}

TEST_F(ReadBatchTest, ItemsThatKeepMissingAreReadInTheEnd) {
  ReadItems(3, kFarApart, /*levels=*/1000);
  EXPECT_EQ(tried_items_, 0U);
  EXPECT_EQ(blocking_items_, 3U);
}

TEST_F(ReadBatchTest, ASingleMissIsNotRequested) {
  ReadItems(1, kFarApart);
  EXPECT_EQ(blocking_items_, 1U);
  EXPECT_TRUE(file_->requests.empty());
}

}  // namespace
}  // namespace holdfast::snapshot
