// Enforces `max-disk`. It measures the files of the log, of the checkpoints and of the live tier. A
// file that several of them share counts once, and the zeros ahead of the log do not count.
//
// A store with a cold tier gets two threads when a limit is first set. One measures often, requests
// snapshots, and makes writers wait while room is being made. The other runs the TierReclaimer.
// The DiskBudget decides when each of these is due. A store without a tier only refuses writes.
//
// Owned by the DiskGuard. Join: before the store serves. Look: one background thread. Stop: the
// thread that closes the store. Everything else: any thread. Nothing here fails: a measurement that
// cannot be taken leaves the last figures, and a failed round is logged and tried again later.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <optional>
#include <thread>

#include "engine/persistence/disk_budget.h"
#include "holdfast/result.h"

namespace holdfast {

class ColdTier;
class Core;
class DataDirectory;
class Execution;
class SaveScheduler;
class TierReclaimer;

class DiskLimit {
 public:
  // Writes are admitted whatever the limit says for as long as such an object exists.
  class Suspension {
   public:
    explicit Suspension(DiskLimit& limit) : limit_(limit) { limit_.CountSuspension(1); }
    ~Suspension() { limit_.CountSuspension(-1); }
    Suspension(const Suspension&) = delete;
    Suspension& operator=(const Suspension&) = delete;

   private:
    DiskLimit& limit_;
  };

  DiskLimit(Core& core, const DataDirectory& directory, SaveScheduler& scheduler)
      : core_(core), directory_(directory), scheduler_(scheduler) {}
  ~DiskLimit() { Stop(); }
  DiskLimit(const DiskLimit&) = delete;
  DiskLimit& operator=(const DiskLimit&) = delete;

  void Join(Execution& execution);
  // Waits for the threads. Cancel the tier's compactions first, or this waits for one of them.
  void Stop();

  uint64_t Limit() const;  // 0: there is none
  uint64_t bytes() const { return bytes_.load(std::memory_order_relaxed); }
  bool full() const { return full_.load(std::memory_order_relaxed); }

  // Applies the configuration to the last figures. It does not touch the disk.
  void Follow();
  void Look();
  // A snapshot has just replaced the previous one. The caller holds no lock.
  void NoteSnapshot();

 private:
  using Steady = std::chrono::steady_clock;
  // The smallest of this many figures shows what snapshots cannot release.
  static constexpr size_t kSnapshotsRemembered = 4;

  void CountSuspension(int change);
  DiskBudget Budget() const;
  DiskBudget BudgetLocked() const;
  void Measure();
  void Announce();
  void StartThreads();
  bool Sleep(Steady::duration time);
  void Watch();
  bool RequestSnapshot();
  void Reclaim();
  void RunRound(TierReclaimer& reclaimer);
  Status GoOn() const;
  Status AwaitSnapshots();

  Core& core_;
  const DataDirectory& directory_;
  SaveScheduler& scheduler_;
  Execution* execution_ = nullptr;
  ColdTier* tier_ = nullptr;  // null: the store has none
  std::atomic<uint64_t> bytes_{0};
  std::atomic<bool> full_{false};
  std::atomic<bool> refuses_{false};
  std::atomic<bool> compacting_{false};
  std::atomic<int> suspensions_{0};
  std::atomic<uint64_t> snapshots_{0};  // completed while there was a limit
  bool announced_refusal_ = false;      // belongs to Look, like the next
  std::optional<int64_t> looked_ns_;

  std::mutex measuring_mutex_;  // keeps an older measurement from replacing a newer one
  mutable std::mutex mutex_;    // guards what follows; no other lock is taken under it
  std::condition_variable stopped_;
  bool stop_ = false;
  bool can_reclaim_ = true;
  bool can_drop_ = true;
  DiskUsage usage_;
  std::array<uint64_t, kSnapshotsRemembered> outside_after_snapshots_{};  // the newest first
  std::optional<Steady::time_point> waiting_since_;                       // of writers
  Steady::time_point snapshot_requested_;
  std::thread watcher_;
  std::thread reclaimer_;
};

}  // namespace holdfast
