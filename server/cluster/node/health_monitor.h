// Checks whether a node could serve as the leader. This class detects every reason why it could
// not, and Leadership and Consensus act on the result.
//
// Its own thread runs the checks that may block on the disk. The raft thread calls Assess, which
// never blocks and can therefore report a disk that hangs. The node owns the monitor. Any thread
// may call it, except where noted.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "engine/core/core.h"
#include "engine/support/disk_watch.h"
#include "engine/support/mutex.h"
#include "engine/support/periodic_thread.h"
#include "holdfast/result.h"
#include "server/cluster/files/reserved_log_files.h"
#include "server/cluster/node/checkpoint_check.h"
#include "server/cluster/node/self_repair.h"
#include "server/cluster/raft/health.h"

namespace holdfast {
class Store;
}

namespace holdfast::cluster {

class HealthMonitor {
 public:
  static constexpr int64_t kIntervalMs = 100;

  // `certificate_problem` returns why other nodes would refuse this one, or an empty text.
  HealthMonitor(const StoreParts& parts, std::function<std::string()> certificate_problem);

  Status Start();
  // `store` may be null. The previous store is not used after this has returned.
  void SetStore(Store* store);
  // Only the raft thread calls this. It reports a change to the operator's log.
  Health Assess(bool lacks_entries);
  // Returns the damage that the store has met, or an empty text. It may wait for the disk.
  std::string FindDamage(Store& store);
  // The store is to take a snapshot soon.
  void RequestSnapshot() { snapshot_requested_.store(true); }
  // Returns the result of the last Assess.
  Health health() const;

  DiskWatch& disk_watch() { return disk_watch_; }
  CheckpointCheck& checkpoint_check() { return checkpoint_check_; }
  SelfRepair& repair() { return repair_; }
  const SelfRepair& repair() const { return repair_; }
  FileSystem& log_files() { return log_files_; }

 private:
  PeriodicThread::Duration Step();
  void CheckIfDue();
  Health CheckStore();
  void CheckSpace(Store& store, Health& health);
  void CheckReads(Health& health);
  std::string RepeatFailedRead();

  const StoreParts parts_;
  const std::function<std::string()> certificate_problem_;
  DiskWatch disk_watch_;
  CheckpointCheck checkpoint_check_;
  SelfRepair repair_;
  ReservedLogFiles log_files_;
  std::atomic<bool> snapshot_requested_{false};
  int64_t assessed_ms_;  // The raft thread uses this.
  // The monitor's thread uses these four.
  int64_t next_check_ms_ = INT64_MIN;
  int64_t resumed_ms_ = 0;  // The process has not been suspended since this time.
  int64_t next_snapshot_ms_ = INT64_MIN;
  std::optional<int64_t> reads_fail_since_ms_;

  Mutex read_mutex_;
  std::optional<DiskWatch::FailedRead> failed_read_ HF_GUARDED_BY(read_mutex_);

  Mutex store_mutex_;
  Store* store_ HF_GUARDED_BY(store_mutex_) = nullptr;

  mutable Mutex mutex_;
  Health checked_ HF_GUARDED_BY(mutex_);  // This is what the monitor's thread has found.
  Health assessed_ HF_GUARDED_BY(mutex_);
  PeriodicThread thread_;
};

}  // namespace holdfast::cluster
