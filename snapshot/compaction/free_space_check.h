// Keeps compactions from filling the disk again and again. RocksDB repeats a failed compaction
// every second. So after one has met a full disk, a compaction fails at once unless there is free
// space for all of its input. The output is often much smaller than that, so the check ends when
// half as much is free as the failed compaction had to read, but only after a pause that grows with
// each failure.
//
// RocksDB does not announce the jobs of CompactFiles, so their callers check the space themselves.
//
// The tier's database and its rocksdb::DB share it. Any thread may call it. It is private to
// snapshot/.
#pragma once

#include <rocksdb/file_system.h>
#include <rocksdb/listener.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <thread>

#include "engine/support/mutex.h"

namespace holdfast::snapshot {

class FreeSpaceCheck final : public rocksdb::EventListener {
 public:
  // Returns the disk on which the refused compactions fail.
  static std::shared_ptr<rocksdb::FileSystem> Enforce(
      std::shared_ptr<const FreeSpaceCheck> check,
      const std::shared_ptr<rocksdb::FileSystem>& disk);

  const char* Name() const override { return "holdfast::FreeSpaceCheck"; }
  void OnCompactionBegin(rocksdb::DB* database, const rocksdb::CompactionJobInfo& job) override;
  void OnCompactionCompleted(rocksdb::DB* database, const rocksdb::CompactionJobInfo& job) override;
  // It must see the error before BackgroundErrors clears it.
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override;

 private:
  using Clock = std::chrono::steady_clock;

  bool IsActive() const HF_EXCLUDES(mutex_);
  bool RefusesThisThread() const HF_EXCLUDES(mutex_);

  mutable Mutex mutex_;
  bool is_active_ HF_GUARDED_BY(mutex_) = false;
  std::optional<Clock::time_point> failed_at_ HF_GUARDED_BY(mutex_);
  std::chrono::seconds pause_ HF_GUARDED_BY(mutex_){0};
  uint64_t failed_input_bytes_ HF_GUARDED_BY(mutex_) = 0;
  // These are the running compactions that were checked, with the input of those that passed.
  std::map<std::thread::id, uint64_t> admitted_ HF_GUARDED_BY(mutex_);
  std::set<std::thread::id> refused_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast::snapshot
