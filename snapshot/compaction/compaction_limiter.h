// Limits how fast compactions write. RocksDB 7.8 has a limiter of its own, with three faults. An
// assertion in Debian's build ends the process if the limit is lowered at the wrong moment. The
// limiter may stop granting requests permanently. And it cannot release the waiting threads when
// the tier is closed.
//
// The tier's database and its rocksdb::DB share it. Any thread may call it, and Request blocks.
// Nothing here fails. It is private to snapshot/.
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
