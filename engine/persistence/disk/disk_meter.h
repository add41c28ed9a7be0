// Measures the files of a store and the volume that they lie on, and keeps the reserve file at the
// size that the ReservePlan asks for. A file that several directories share counts once. If a
// quota stops the reserve, the size that the store has then counts as that of its volume.
//
// The DiskLimit owns it. Any thread that holds no lock may call it. Nothing here fails: if the
// files cannot be measured, their size is estimated from the previous measurement.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

#include "engine/persistence/disk/disk_usage.h"
#include "engine/persistence/disk/file_counter.h"
#include "engine/persistence/disk/history_retention.h"
#include "engine/persistence/disk/reserve_plan.h"
#include "engine/support/mutex.h"

namespace holdfast {

class Core;
class DataDirectory;
class SaveScheduler;

class DiskMeter {
 public:
  DiskMeter(Core& core, const DataDirectory& directory, const SaveScheduler& scheduler)
      : core_(core),
        directory_(directory),
        scheduler_(scheduler),
        history_(core, directory, scheduler) {}

  HistoryRetention& history() { return history_; }

  // It first removes the history that is too old or too large. A caller that may refuse some work
  // for lack of room `doubts_quota`, because the operator may have raised that.
  void Measure(bool doubts_quota = false) HF_EXCLUDES(measuring_mutex_, mutex_);
  // Returns the last measurement. It may be called under any lock.
  DiskUsage usage() const HF_EXCLUDES(mutex_);
  // Whether the free space has changed by much, compared with itself or with the reserve. This is
  // much cheaper than Measure.
  bool FreeSpaceHasChanged() const;
  // A store that has no log, no `save` rules and no checkpoint frees nothing by a snapshot.
  bool SnapshotsHelp(const DiskUsage& usage) const;

  // The reserve makes room for such work between these two calls, which may nest.
  enum class Work : uint8_t { kSave, kCleaning };
  void BeginWork(Work work);
  void EndWork(Work work);
  bool has_work() const { return saves_.load() > 0 || cleanings_.load() > 0; }

 private:
  uint64_t PendingBytes() const;
  DiskUsage MeasureAndTrimHistory(uint64_t admitted, uint64_t pending)
      HF_REQUIRES(measuring_mutex_);
  std::optional<DiskUsage> MeasureFiles(const aof::Manifest& manifest,
                                        std::vector<uint64_t>& checkpoint_bytes)
      HF_REQUIRES(measuring_mutex_);
  DiskUsage EstimateFiles(uint64_t admitted) const HF_EXCLUDES(mutex_);
  void MeasureVolume(DiskUsage& usage) const;
  void KeepReserve(DiskUsage& usage) HF_REQUIRES(measuring_mutex_);
  void RenewQuota(DiskUsage& usage, bool doubts_quota) HF_REQUIRES(measuring_mutex_);

  Core& core_;
  const DataDirectory& directory_;
  const SaveScheduler& scheduler_;
  HistoryRetention history_;
  std::atomic<uint64_t> quota_bytes_{0};  // It is 0 while no quota is known.
  std::atomic<int> saves_{0};
  std::atomic<int> cleanings_{0};

  // The mutexes are locked in this order.
  Mutex measuring_mutex_;  // It keeps an older measurement from replacing a newer one.
  FileCounter files_ HF_GUARDED_BY(measuring_mutex_);
  std::chrono::steady_clock::time_point quota_pause_from_ HF_GUARDED_BY(measuring_mutex_);
  mutable Mutex mutex_;
  DiskUsage usage_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast
