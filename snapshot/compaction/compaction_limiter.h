// How fast compactions may write. RocksDB 7.8 has a limiter of its own, but that one ends the
// process if its limit is lowered at the wrong moment (an assertion in Debian's build), may stop
// granting requests for good, and cannot be told to let go of who waits when the tier is closed.
//
// Shared by the tier's Database and its rocksdb::DB. Any thread; Request waits. No errors. Private
// to snapshot/.
#pragma once

#include <rocksdb/rate_limiter.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>

namespace holdfast::snapshot {

// The arithmetic, by a clock that is handed in and only goes forward.
class Pace {
 public:
  using Time = std::chrono::nanoseconds;

  // 0: no limit. What was taken before counts.
  void SetLimit(uint64_t bytes_per_s, Time now);
  uint64_t limit() const { return limit_; }
  // Until the next may take something; 0: now.
  Time Wait(Time now);
  void Take(uint64_t bytes, Time now);

 private:
  void Settle(Time now);

  uint64_t limit_ = 0;
  double owed_ = 0;  // bytes that were taken before their time; below 0: saved up
  Time settled_{0};
};

class CompactionLimiter final : public rocksdb::RateLimiter {
 public:
  // 0: no limit, as at first.
  void SetLimit(uint64_t bytes_per_s);
  // No limit any more, whatever is set later.
  void LetGo();

  // ---- RateLimiter
  void SetBytesPerSecond(int64_t bytes_per_s) override;
  using RateLimiter::Request;
  void Request(int64_t bytes, rocksdb::Env::IOPriority priority,
               rocksdb::Statistics* statistics) override;
  // Whatever the limit is: who was told so may ask after it has changed.
  int64_t GetSingleBurstBytes() const override;
  int64_t GetTotalBytesThrough(rocksdb::Env::IOPriority priority) const override;
  int64_t GetTotalRequests(rocksdb::Env::IOPriority priority) const override;
  int64_t GetBytesPerSecond() const override;

 private:
  std::atomic<int64_t> bytes_{0};
  std::atomic<int64_t> requests_{0};
  mutable std::mutex mutex_;  // guards what follows
  std::condition_variable changed_;
  Pace pace_;
  bool let_go_ = false;
};

}  // namespace holdfast::snapshot
