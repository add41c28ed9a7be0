// The pool that reads cold keys (R10): I/O threads hand it loads and go on; its threads read what
// waits together, and each load is reported when its bytes are there. Long values are read by two
// threads of their own, one after the other, so that they hold up nobody else and there is memory
// for few of them only; one of the two leaves the longest to the other.
//
// Before that, the thread that asks may read what the kernel's page cache has. These attempts
// become rare while they mostly miss.
//
// A read that fails is reported with its error, and only to those who wait for that key. What
// waits is bounded by those who ask: a connection looks a bounded number of commands ahead, and
// waits then.
//
// Any thread, under no shard's lock; Start and Stop: the owner.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <thread>
#include <vector>

#include "engine/keyspace/cold_store.h"
#include "engine/tier/cold_rows.h"
#include "engine/tier/disk_wait_meter.h"
#include "engine/tier/inline_read_backoff.h"
#include "engine/tier/value_references.h"
#include "holdfast/result.h"

namespace holdfast {

// Counts of times by size, to a quarter of each power of two. Any thread.
class LatencyBuckets {
 public:
  void Add(std::chrono::nanoseconds time);
  // So many percent of the times were at most so long; 0: there were none.
  uint64_t PercentileUs(double percent) const;

 private:
  static constexpr size_t kBuckets = 128;
  static size_t BucketOf(uint64_t us);
  static uint64_t LongestUs(size_t bucket);
  std::array<std::atomic<uint64_t>, kBuckets> counts_{};
};

struct ColdReadsParts {
  ColdRows* rows = nullptr;
  // What a load brought, and the bytes are the callee's only during the call. Without locks.
  std::function<void(const std::shared_ptr<keyspace::Load>&,
                     Result<std::optional<keyspace::ColdValue>>)>
      loaded;
  ValueReferences* references = nullptr;  // to long values that are not to be read
  size_t threads = 4;
  std::chrono::microseconds slow_inline_read{1000};
  memtable::HashSeed seed = {};  // the data set's: by it collections are in order
};

struct ColdReadsFigures {
  uint64_t reads = 0;         // of keys
  uint64_t batches = 0;       // of these reads
  uint64_t inline_reads = 0;  // The thread that asked for these keys read them from the page cache.
  uint64_t inline_pieces = 0;  // The same for pieces of collections.
  uint64_t absent = 0;         // keys that were not there
  uint64_t bytes = 0;          // of values
  uint64_t long_values = 0;
  uint64_t errors = 0;
  uint64_t waiting = 0;
  uint64_t p50_us = 0;  // from the request to the report
  uint64_t p99_us = 0;
};

// As memory holds it: what lies in a block or a tree there is made one. Else it refers to the bytes
// of `row`. kCorruption: they are none of that type.
Result<keyspace::ColdValue> ValueOf(snapshot::ColdValue& row, const memtable::HashSeed& seed);

class ColdReads {
 public:
  explicit ColdReads(ColdReadsParts parts);
  ~ColdReads() { Stop(); }
  ColdReads(const ColdReads&) = delete;
  ColdReads& operator=(const ColdReads&) = delete;

  void Start();
  // What waits is reported as kUnavailable, as is what comes later.
  void Stop();

  // See ColdStore for these four.
  bool ReadCachedLoads(std::span<std::shared_ptr<keyspace::Load>> loads);
  bool ReadCachedPieces(keyspace::PieceLoad& load);
  void StartReads(std::vector<std::shared_ptr<keyspace::Load>> loads);
  void ReadInPlace(std::span<const std::shared_ptr<keyspace::Load>> loads);
  ColdReadsFigures Figures() const;
  uint64_t Waiting() const;
  uint64_t KeysRead() const { return reads_.load(std::memory_order_relaxed); }
  double DiskWaitNsPerKey() const { return disk_waits_.NsPerKey(KeysRead()); }
  uint64_t BytesRead() const { return bytes_.load(std::memory_order_relaxed); }

 private:
  using Clock = std::chrono::steady_clock;
  struct Request {
    std::shared_ptr<keyspace::Load> load;
    Clock::time_point asked;
  };
  struct LongRequest {
    Request request;
    snapshot::ColdHeader header;
  };

  // How many loads were looked for in the page cache, and how many of them were found.
  struct CacheHits {
    size_t tried = 0;
    size_t found = 0;
  };

  bool MayReadInline(InlineReadBackoff& backoff);
  bool NoteInlineRead(InlineReadBackoff& backoff, CacheHits hits, Clock::duration time) const;
  CacheHits ReadKeysIfCached(std::span<Request> batch);
  std::vector<LongRequest> ReadShare(std::span<const Request> batch);
  void ReadLoop();
  void LongLoop(uint64_t longest);
  std::vector<LongRequest> ReadBatch(std::span<const Request> batch);
  void ReadPieces(std::span<const Request> batch);
  void MeasureDiskWait(size_t keys, const std::function<void()>& read);
  std::vector<LongRequest> ReadKeys(std::span<const Request> batch);
  std::optional<LongRequest> ReadRow(const Request& request,
                                     Result<std::optional<snapshot::ColdValue>> row);
  void ReadLong(const LongRequest& request, std::vector<snapshot::ColdHeader> next);
  void ReportValue(const Request& request, snapshot::ColdValue& row);
  void Report(const Request& request, Result<std::optional<keyspace::ColdValue>> found);
  void Refuse(const Request& request);

  ColdReadsParts parts_;
  LatencyBuckets latencies_;
  mutable DiskWaitMeter disk_waits_;
  std::atomic<uint64_t> reads_{0};
  std::atomic<uint64_t> batches_{0};
  std::atomic<uint64_t> absent_{0};
  std::atomic<uint64_t> bytes_{0};
  std::atomic<uint64_t> long_values_{0};
  std::atomic<uint64_t> errors_{0};
  std::atomic<uint64_t> inline_reads_{0};
  std::atomic<uint64_t> inline_pieces_{0};
  std::atomic<bool> quick_{false};  // The last batch waited far less often than once a key.
  std::atomic<bool> running_{false};
  // Rows and pieces are in different files, and the page cache may have only one kind.
  InlineReadBackoff key_backoff_;
  InlineReadBackoff piece_backoff_;

  mutable std::mutex mutex_;  // guards what follows
  std::condition_variable wake_;
  std::condition_variable wake_long_;
  bool stop_ = false;
  std::deque<Request> waiting_;
  std::deque<LongRequest> waiting_long_;
  std::vector<std::thread> threads_;
};

}  // namespace holdfast
