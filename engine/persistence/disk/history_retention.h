// Applies `history-keep`. Snapshots and rewrites retain the files that they replace, and this class
// measures those files and removes them as history_policy.h decides. On a node of a cluster, a
// period is a listed checkpoint with the Raft log up to the next one. The node deletes that log
// itself when it learns that the checkpoint is gone.
//
// The DiskMeter owns it, and calls Trim within each measurement, so the history yields before a
// budget sees that space is short. Any thread that holds no shard lock may call it. Nothing here
// fails, and removing history needs no free space.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "aof/format/manifest.h"
#include "engine/persistence/disk/disk_usage.h"
#include "engine/persistence/disk/history_policy.h"
#include "engine/persistence/disk/history_remover.h"
#include "engine/support/mutex.h"
#include "holdfast/clock.h"

namespace holdfast {

class Core;
class DataDirectory;
class LogCatalog;
class SaveScheduler;

class HistoryRetention {
 public:
  HistoryRetention(Core& core, const DataDirectory& directory, const SaveScheduler& scheduler);

  // A start calls this before it writes to the disk.
  void ReleaseIfDiskIsFull();
  // Decides whether the save that is about to run keeps the history.
  void PrepareSave();
  // With `history-keep 0`, a save ends only when no file has the values that were deleted before
  // it.
  void FinishSave();
  // The result is empty if the store cannot have a history.
  aof::Manifest CurrentManifest() const;
  // Returns the checkpoints of a node that `snapshot-keep` alone would not keep, oldest first.
  std::span<const aof::CheckpointEntry> HistoryOfNode(const aof::Manifest& manifest) const;
  // Takes one step and returns true if the history exceeds a limit. `checkpoint_bytes` has the size
  // of each retained checkpoint, oldest first, and is empty if they could not be measured.
  bool Trim(const aof::Manifest& manifest, std::span<const uint64_t> checkpoint_bytes,
            DiskUsage& usage) HF_EXCLUDES(mutex_);
  // Whether the parameter, the clock or a full disk calls for a measurement.
  bool IsTrimDue() const;
  HistoryRemover& remover() { return remover_; }
  UnixMs earliest_ms() const { return earliest_ms_.load(); }

 private:
  struct FileFacts {
    UnixMs time_ms = 0;
    uint64_t bytes = 0;  // It is 0 for a checkpoint.
    bool is_missing = false;
    bool has_writes = true;
    std::optional<uint64_t> cut_frame = std::nullopt;  // Only a readable checkpoint has it.
  };

  LogCatalog* Catalog() const;
  int64_t KeepMs() const;
  uint64_t Allowance(DiskUsage usage, bool has_history) const;
  Result<FileFacts> ReadFacts(const aof::LogFileEntry& file) const;
  FileFacts FactsOf(const aof::LogFileEntry& file) HF_REQUIRES(mutex_);
  UnixMs StartOfListedFiles(const aof::Manifest& manifest) HF_REQUIRES(mutex_);
  std::vector<MeasuredPeriod> MeasurePeriods(const aof::Manifest& manifest,
                                             std::span<const uint64_t> checkpoint_bytes)
      HF_REQUIRES(mutex_);
  FileFacts FactsOf(const aof::CheckpointEntry& checkpoint) HF_REQUIRES(mutex_);
  UnixMs StartOfNode(const aof::Manifest& manifest) HF_REQUIRES(mutex_);
  std::vector<MeasuredPeriod> MeasureNodePeriods(const aof::Manifest& manifest,
                                                 std::span<const uint64_t> checkpoint_bytes)
      HF_REQUIRES(mutex_);
  void ProtectLogOfNode(const aof::Manifest& manifest) HF_REQUIRES(mutex_);
  std::optional<HistoryStep> NextStep(std::span<const MeasuredPeriod> periods,
                                      const HistoryLimits& limits) const;
  void CarryOut(const HistoryStep& step, const aof::Manifest& manifest, bool in_background);
  void Remove(HistoryStep::Kind kind, const aof::HistoryPeriod& period, bool in_background);

  Core& core_;
  const DataDirectory& directory_;
  const SaveScheduler& scheduler_;
  const UnixMs opened_ms_;
  std::atomic<UnixMs> earliest_ms_{0};
  // The oldest period ends at this time. It is 0 if there is none.
  std::atomic<UnixMs> oldest_end_ms_{0};
  std::atomic<bool> has_space_{true};
  HistoryRemover remover_;

  Mutex mutex_;
  // These files never change. Each Trim forgets those that the previous one did not need.
  std::map<std::string, FileFacts> facts_ HF_GUARDED_BY(mutex_);
  std::map<std::string, FileFacts> previous_facts_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast
