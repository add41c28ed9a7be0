// Keeps the files of a store within `max-disk`, and leaves enough free space on the volume for
// deletions to succeed. It gives its measurements to the DiskLedger, and applies what that decides.
//
// It starts two threads when a limit first matters. One measures the disk often, requests
// snapshots, and makes writers wait while space is being freed. The other runs the DiskReclaim,
// or requests a rewrite of the log if the store has no cold tier. Neither needs a LogWriter.
//
// The DiskGuard owns it, and calls Join before the store serves. One background thread calls Look,
// and the thread that closes the store calls Stop. Any thread may call the other methods. Only
// Compact returns errors. A failed attempt to free space is logged and repeated later.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "engine/persistence/disk/disk_ledger.h"
#include "engine/persistence/disk/writer_pacer.h"
#include "engine/support/mutex.h"
#include "engine/support/periodic_thread.h"
#include "holdfast/result.h"

namespace holdfast {

namespace commands {
struct LogFigures;
}

class ColdTier;
class Core;
class DataDirectory;
class DiskMeter;
class DiskReclaim;
class Execution;
class SaveScheduler;

class DiskLimit {
 public:
  // Writes are admitted whatever the limits say for as long as such an object exists.
  class Suspension {
   public:
    explicit Suspension(DiskLimit& limit) : limit_(limit) { limit_.CountSuspension(1); }
    ~Suspension() { limit_.CountSuspension(-1); }
    Suspension(const Suspension&) = delete;
    Suspension& operator=(const Suspension&) = delete;

   private:
    DiskLimit& limit_;
  };

  DiskLimit(Core& core, const DataDirectory& directory, SaveScheduler& scheduler);
  ~DiskLimit();
  DiskLimit(const DiskLimit&) = delete;
  DiskLimit& operator=(const DiskLimit&) = delete;

  void Join(Execution& execution);
  // Waits for the threads. Cancel the tier's compactions first, or this waits for one of them.
  void Stop();

  uint64_t Limit() const;  // The value of max-disk. It is 0 if there is none.
  // Whether the files exceed max-disk, or the limit that a cache takes from its volume.
  bool full() const { return full_.load(std::memory_order_relaxed); }
  void FillFigures(commands::LogFigures& figures) const;
  // Returns the ledger as of the last measurement.
  DiskLedger Ledger() const { return DiskLedger(LedgerInputs()); }
  DiskLedger::Inputs LedgerInputs() const;
  DiskMeter& meter() { return *meter_; }

  // Measures the disk, and returns how many bytes other files may take on the store's volume. It is
  // an error if `bytes` more would make a cache delete keys. `what` names the files.
  Result<uint64_t> CheckRoomBesideStore(uint64_t bytes, std::string_view what);
  // Such a file did not fit. This starts a snapshot, which releases the log and the oldest
  // checkpoint, if those take noticeable space.
  void MakeRoomForOtherFiles();

  // Applies the configuration to the last figures. It does not touch the disk.
  void Follow();
  void Look();
  bool HasFailures() const;
  void WakeWatcher() { watcher_.Wake(); }
  // A snapshot has just replaced the previous one. The caller holds no lock.
  void NoteSnapshot();
  // A routine snapshot is about to fix its point. The caller holds no lock.
  void RejectNewValues();
  // COMPACT. It waits for a whole pass, and the caller holds no lock. The error is the reply.
  Status Compact();

 private:
  using Steady = std::chrono::steady_clock;
  // The smallest of this many figures shows what snapshots cannot release.
  static constexpr size_t kSnapshotsRemembered = 4;

  bool HasPolicyOfCache() const;
  bool DropsKeys() const;
  bool TierWritesFail() const;
  bool HasLastingFailure() const HF_REQUIRES(mutex_);
  void CountSuspension(int change);
  DiskLedger::Inputs InputsLocked() const HF_REQUIRES(mutex_);
  void SetAllowances(const DiskLedger& ledger, uint64_t allowance, bool refuses)
      HF_REQUIRES(mutex_);
  void Announce();
  void AnnounceLimit();
  DiskLedger LedgerOfLimits() const;
  bool StartThreads();
  PeriodicThread::Duration Watch();
  bool SkipsMeasurement();
  void HoldDeletions(bool hold);

  Core& core_;
  const DataDirectory& directory_;
  SaveScheduler& scheduler_;
  const std::unique_ptr<DiskMeter> meter_;
  const std::unique_ptr<DiskReclaim> reclaim_;
  Execution* execution_ = nullptr;
  ColdTier* tier_ = nullptr;  // null: the store has none
  std::atomic<bool> full_{false};
  std::atomic<bool> exceeds_max_disk_{false};
  std::atomic<bool> refuses_{false};
  std::atomic<bool> volume_refuses_{false};
  std::atomic<int> suspensions_{0};
  bool announced_refusal_ = false;  // belongs to Look, like the next six
  bool is_watched_ = false;         // The watcher measures the disk after writes.
  bool announced_full_volume_ = false;
  bool announced_lack_of_inodes_ = false;
  bool announced_quota_ = false;
  std::optional<uint64_t> announced_limit_;
  std::optional<int64_t> looked_ns_;
  // Only the watcher's thread uses these three.
  int skipped_measurements_ = 0;
  std::optional<uint64_t> seen_changes_;
  std::optional<Steady::time_point> deletions_held_since_;

  mutable Mutex mutex_;
  bool stop_ HF_GUARDED_BY(mutex_) = false;
  // The newest figure comes first.
  std::array<uint64_t, kSnapshotsRemembered> outside_after_snapshots_ HF_GUARDED_BY(mutex_) = {};
  std::optional<Steady::time_point> failing_since_ HF_GUARDED_BY(mutex_);
  WriterPacer pacer_ HF_GUARDED_BY(mutex_);
  PeriodicThread watcher_;  // It is started under the mutex.
};

}  // namespace holdfast
