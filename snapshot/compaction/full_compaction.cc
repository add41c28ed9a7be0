#include "snapshot/compaction/full_compaction.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"
#include "snapshot/format/rocks_conversions.h"

namespace holdfast::snapshot {

FullCompaction::FullCompaction(rocksdb::DB& database,
                               std::span<rocksdb::ColumnFamilyHandle* const> families)
    : database_(database),
      families_(families.begin(), families.end()),
      dead_bytes_(families.size()),
      deferred_(families.size()) {}

FullCompaction::~FullCompaction() {
  Cancel();
  if (thread_.joinable()) thread_.join();
}

void FullCompaction::Cancel() {
  {
    const std::lock_guard lock(mutex_);
    cancelled_.store(true);
  }
  changed_.notify_all();
}

// Under mutex_, and none is running.
Status FullCompaction::Start(std::function<Status()> job) {
  if (thread_.joinable()) thread_.join();  // it holds no lock any more
  const Status started = StartThread(thread_, [this, job = std::move(job)] {
    NameThisThread("cold-compact");
    Status ended = job();
    {
      const std::lock_guard ending(mutex_);
      ended_ = std::move(ended);
      running_ = false;
    }
    changed_.notify_all();
  });
  running_ = started.has_value();
  return started;
}

void FullCompaction::Begin(std::vector<size_t> families) {
  const bool defers = defers_.load();
  for (const size_t family : families) deferred_[family].store(defers);
  if (defers) return;
  const std::lock_guard lock(mutex_);
  if (running_ || cancelled_.load()) return;
  // Without a thread the next one finds it due.
  static_cast<void>(Start([this, families = std::move(families)] { return Compact(families); }));
}

Status FullCompaction::Run() {
  std::vector<size_t> all(families_.size());
  std::iota(all.begin(), all.end(), size_t{0});
  return Run([this, all] { return Compact(all); });
}

Status FullCompaction::Run(std::function<Status()> job) {
  std::unique_lock lock(mutex_);
  const auto over = [this] { return !running_ || cancelled_.load(); };
  changed_.wait(lock, over);
  if (!cancelled_.load()) {
    HF_TRY_STATUS(Start(std::move(job)));
    changed_.wait(lock, over);
  }
  if (cancelled_.load()) return MakeError(ErrorCode::kUnavailable, "the cold tier is closing");
  HF_CHECK(!running_);
  return ended_;
}

// Two compactions may report the same bytes.
void FullCompaction::NoteMerged(size_t family, uint64_t bytes) {
  std::atomic<uint64_t>& dead = dead_bytes_[family];
  for (uint64_t before = dead.load();
       !dead.compare_exchange_weak(before, before - std::min(before, bytes));) {
  }
}

Status FullCompaction::Compact(std::span<const size_t> families) {
  rocksdb::CompactRangeOptions options;
  options.exclusive_manual_compaction = false;
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  options.canceled = &cancelled_;
  // Or it begins by waiting until there are few new files, though there is nothing to flush.
  options.allow_write_stall = true;
  for (const size_t family : families) {
    const uint64_t dead = dead_bytes(family);
    HF_TRY_STATUS(FromRocks(database_.CompactRange(options, families_[family], nullptr, nullptr),
                            "compacting the cold tier"));
    NoteMerged(family, dead);  // one that failed leaves them, for the next
  }
  return {};
}

}  // namespace holdfast::snapshot
