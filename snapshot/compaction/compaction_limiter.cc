#include "snapshot/compaction/compaction_limiter.h"

#include <algorithm>
#include <cmath>

#include "holdfast/check.h"

namespace holdfast::snapshot {
namespace {

constexpr int64_t kBurstBytes = int64_t{256} << 10;
constexpr uint64_t kNoLimit = uint64_t{1} << 40;  // as RocksDB is told
// Who sleeps wakes late: so much of a second is made up for.
constexpr double kSavedSeconds = 0.1;
constexpr double kNsPerSecond = 1e9;
constexpr Pace::Time kLongestWait = std::chrono::hours(1);  // then it is asked again

Pace::Time Now() { return std::chrono::steady_clock::now().time_since_epoch(); }

}  // namespace

void Pace::Settle(Time now) {
  HF_CHECK(now >= settled_);
  const auto passed = static_cast<double>((now - settled_).count()) / kNsPerSecond;
  settled_ = now;
  const auto limit = static_cast<double>(limit_);
  owed_ = limit_ == 0 ? 0 : std::max(owed_ - passed * limit, -kSavedSeconds * limit);
}

void Pace::SetLimit(uint64_t bytes_per_s, Time now) {
  Settle(now);
  limit_ = bytes_per_s;
}

Pace::Time Pace::Wait(Time now) {
  Settle(now);
  if (owed_ <= 0) return Time{0};
  const double wait = owed_ / static_cast<double>(limit_) * kNsPerSecond;
  return wait >= static_cast<double>(kLongestWait.count())
             ? kLongestWait
             : Time{static_cast<int64_t>(std::ceil(wait))};
}

void Pace::Take(uint64_t bytes, Time now) {
  Settle(now);
  if (limit_ != 0) owed_ += static_cast<double>(bytes);
}

void CompactionLimiter::SetLimit(uint64_t bytes_per_s) {
  {
    const std::lock_guard lock(mutex_);
    if (let_go_) return;
    pace_.SetLimit(bytes_per_s >= kNoLimit ? 0 : bytes_per_s, Now());
  }
  changed_.notify_all();
}

void CompactionLimiter::LetGo() {
  {
    const std::lock_guard lock(mutex_);
    let_go_ = true;
    pace_.SetLimit(0, Now());
  }
  changed_.notify_all();
}

void CompactionLimiter::SetBytesPerSecond(int64_t bytes_per_s) {
  HF_CHECK(bytes_per_s > 0);
  SetLimit(static_cast<uint64_t>(bytes_per_s));
}

void CompactionLimiter::Request(int64_t bytes, rocksdb::Env::IOPriority, rocksdb::Statistics*) {
  HF_CHECK(bytes >= 0);
  bytes_.fetch_add(bytes, std::memory_order_relaxed);
  requests_.fetch_add(1, std::memory_order_relaxed);
  std::unique_lock lock(mutex_);
  for (Pace::Time wait = pace_.Wait(Now()); wait.count() > 0; wait = pace_.Wait(Now()))
    changed_.wait_for(lock, wait);
  pace_.Take(static_cast<uint64_t>(bytes), Now());
}

int64_t CompactionLimiter::GetSingleBurstBytes() const { return kBurstBytes; }

int64_t CompactionLimiter::GetTotalBytesThrough(rocksdb::Env::IOPriority) const {
  return bytes_.load(std::memory_order_relaxed);
}

int64_t CompactionLimiter::GetTotalRequests(rocksdb::Env::IOPriority) const {
  return requests_.load(std::memory_order_relaxed);
}

int64_t CompactionLimiter::GetBytesPerSecond() const {
  const std::lock_guard lock(mutex_);
  return static_cast<int64_t>(pace_.limit() == 0 ? kNoLimit : pace_.limit());
}

}  // namespace holdfast::snapshot
