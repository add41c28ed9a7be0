#include "snapshot/env/read_batch.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::snapshot {
namespace {

// RocksDB passes nothing but a timeout from a read to the file system, so the thread carries these.
struct ThreadReads {
  ReadBatch* batch = nullptr;
  bool is_background = false;
};

ThreadReads& ReadsOfThisThread() {
  thread_local ThreadReads reads;
  return reads;
}

std::pair<uintptr_t, uint64_t> PositionInFile(const BatchedFile& file, uint64_t at) {
  return {reinterpret_cast<uintptr_t>(&file), at};
}

}  // namespace

void ClientWaits::NoteMiss() {
  if (!ReadsOfThisThread().is_background)
    recent_until_.store(std::chrono::steady_clock::now() + recent_, std::memory_order_relaxed);
}

bool ClientWaits::AreRecent() const {
  return std::chrono::steady_clock::now() < recent_until_.load(std::memory_order_relaxed);
}

BackgroundReads::BackgroundReads()
    : was_background_(std::exchange(ReadsOfThisThread().is_background, true)) {}

BackgroundReads::~BackgroundReads() { ReadsOfThisThread().is_background = was_background_; }

ReadBatch::ReadBatch() : outer_(std::exchange(ReadsOfThisThread().batch, this)) {}

ReadBatch::~ReadBatch() {
  HF_CHECK(Current() == this);
  ReadsOfThisThread().batch = outer_;
}

ReadBatch* ReadBatch::Current() { return ReadsOfThisThread().batch; }

bool ReadBatch::HasRequested(const BatchedFile& file, uint64_t at, uint64_t bytes) const {
  const auto above = std::ranges::upper_bound(
      requested_, PositionInFile(file, at), {},
      [](const Range& range) { return PositionInFile(*range.file, range.at); });
  if (above == requested_.begin()) return false;
  const Range& range = *std::prev(above);
  return range.file.get() == &file && at + bytes <= range.end;
}

void ReadBatch::NoteMiss(std::shared_ptr<const BatchedFile> file, uint64_t at, uint64_t bytes) {
  HF_CHECK(file != nullptr);
  if (bytes > 0) missed_.push_back({.file = std::move(file), .at = at, .end = at + bytes});
}

void ReadBatch::Merge(std::vector<Range>& ranges, uint64_t longest_gap) {
  std::ranges::sort(ranges, {},
                    [](const Range& range) { return PositionInFile(*range.file, range.at); });
  std::vector<Range> merged;
  for (Range& range : ranges) {
    Range* const last = merged.empty() ? nullptr : &merged.back();
    if (last != nullptr && last->file == range.file && range.at <= last->end + longest_gap) {
      last->end = std::max(last->end, range.end);
    } else {
      merged.push_back(std::move(range));
    }
  }
  ranges = std::move(merged);
}

// Before a request that would exceed the limit, it waits for the oldest ones.
void ReadBatch::Request(std::span<const Range> ranges) {
  const bool is_background = ReadsOfThisThread().is_background;
  std::vector<std::pair<const BatchedFile*, uint64_t>> last_bytes;
  size_t arrived = 0;
  for (const Range& range : ranges) {
    for (uint64_t at = range.at; at < range.end; at += kLongestRequest) {
      const bool yields = is_background && range.file->client_waits().AreRecent();
      const size_t most = yields ? kMostRequestsBesideClients : kMostRequests;
      for (; last_bytes.size() - arrived >= most; ++arrived)
        last_bytes[arrived].first->WaitFor(last_bytes[arrived].second);
      const uint64_t bytes = std::min(range.end - at, kLongestRequest);
      range.file->StartReading(at, bytes);
      last_bytes.emplace_back(range.file.get(), at + bytes - 1);
    }
  }
}

void ReadBatch::Start() {
  if (missed_.empty()) return;
  Merge(missed_, kLongestGap);
  Request(missed_);
  std::ranges::move(missed_, std::back_inserter(requested_));
  missed_.clear();
  Merge(requested_, /*longest_gap=*/0);
}

void ReadBatch::ReadAlone(size_t item, const ReadItem& read_item) {
  ReadsOfThisThread().batch = nullptr;
  read_item(item);
  ReadsOfThisThread().batch = this;
}

// An item can fail without a miss, for example if its table is closed. It is then read at once,
// which may let the following items join the batch. That is put off while other reads have yet to
// be started.
void ReadBatch::Finish(std::vector<size_t> items, const TryItem& try_item,
                       const ReadItem& read_item) {
  constexpr int kMostRounds = 16;
  HF_CHECK(Current() == this);
  for (int round = 0; round < kMostRounds && !items.empty(); ++round) {
    if (items.size() == 1 && missed_.size() == 1) break;  // There is nothing to overlap.
    Start();
    std::vector<size_t> incomplete;
    for (const size_t item : items) {
      if (try_item(item)) continue;
      missed_.empty() ? ReadAlone(item, read_item) : incomplete.push_back(item);
    }
    items = std::move(incomplete);
  }
  missed_.clear();
  for (const size_t item : items) ReadAlone(item, read_item);
}

void ReadTogether(size_t count, const ReadBatch::TryItem& try_item,
                  const ReadBatch::ReadItem& read_item) {
  for (size_t first = 0; first < count; first += ReadBatch::kMostItems) {
    std::vector<size_t> items(std::min(count - first, ReadBatch::kMostItems));
    for (size_t i = 0; i < items.size(); ++i) items[i] = first + i;
    ReadBatch().Finish(std::move(items), try_item, read_item);
  }
}

}  // namespace holdfast::snapshot
