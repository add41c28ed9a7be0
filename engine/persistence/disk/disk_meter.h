// Measures the files of a store and the volume that they lie on, and keeps the reserve file at the
// size that the ReservePlan asks for. A file that several directories share counts once.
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
#include "engine/persistence/disk/quota_estimate.h"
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

  // It first removes the history that is too old or too large.
  void Measure() HF_EXCLUDES(measuring_mutex_, mutex_);
  // Returns the last measurement. It may be called under any lock.
  DiskUsage usage() const HF_EXCLUDES(mutex_);
  // Whether the free space alone has made the volume tight, or has changed much while it is, or
  // suggests that the store has grown towards a quota. This is much cheaper than Measure.
  bool FreeSpaceHasChanged() const;
  // A store that has no log, no `save` rules and no checkpoint frees nothing by a snapshot.
  bool SnapshotsHelp(const DiskUsage& usage) const;

  // A repair is a save that first has to repair the tier. Only one of those two runs at a time.
  enum class Borrower : uint8_t { kCompaction, kSave, kRepair };
  // The reserve is lent between these two calls, which may nest. BeginLoan can take a quarter of a
  // second.
  void BeginLoan(Borrower borrower) HF_EXCLUDES(loan_mutex_);
  void EndLoan(Borrower borrower) HF_EXCLUDES(loan_mutex_);
  // A compaction calls it after Measure and before each step, which may write so many bytes. It
  // returns false if the compaction has to end, because another program takes what it frees.
  bool LendForStep(uint64_t bytes) HF_EXCLUDES(loan_mutex_);
  bool lends() const { return lends_.load(); }
  // This is also true while BeginLoan tests whether the reserve can be lent, and until it repeats a
  // test that has failed.
  bool HasBorrower() const;

 private:
  uint64_t PendingBytes() const;
  DiskUsage MeasureAndTrimHistory(uint64_t admitted, uint64_t pending)
      HF_REQUIRES(measuring_mutex_);
  std::optional<DiskUsage> MeasureFiles(const aof::Manifest& manifest,
                                        std::vector<uint64_t>& checkpoint_bytes)
      HF_REQUIRES(measuring_mutex_);
  DiskUsage EstimateFiles(uint64_t admitted) const HF_EXCLUDES(mutex_);
  void MeasureVolume(DiskUsage& usage) const;
  void ProbeQuota(DiskUsage& usage) HF_REQUIRES(measuring_mutex_);
  ReserveLoan CurrentLoan(const DiskUsage& usage) const;
  bool AnotherProgramTakesFreedSpace() HF_REQUIRES(loan_mutex_);

  Core& core_;
  const DataDirectory& directory_;
  const SaveScheduler& scheduler_;
  HistoryRetention history_;
  QuotaEstimate quota_;
  std::atomic<bool> lends_{false};
  std::atomic<bool> probes_{false};
  std::atomic<Borrower> most_urgent_{Borrower::kCompaction};
  std::atomic<uint64_t> occupied_before_loan_{0};
  std::atomic<uint64_t> free_before_loan_{0};
  std::atomic<uint64_t> kept_from_step_{0};
  std::atomic<std::chrono::steady_clock::time_point> next_probe_{};

  // The mutexes are locked in this order.
  Mutex loan_mutex_;
  int loans_ HF_GUARDED_BY(loan_mutex_) = 0;
  // Another program has taken the space of the last loan.
  bool loan_was_taken_ HF_GUARDED_BY(loan_mutex_) = false;
  Mutex measuring_mutex_;  // It keeps an older measurement from replacing a newer one.
  FileCounter files_ HF_GUARDED_BY(measuring_mutex_);
  mutable Mutex mutex_;
  DiskUsage usage_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast
