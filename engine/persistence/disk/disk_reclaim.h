// Frees disk space when the DiskLedger or COMPACT asks for it. Its thread runs the steps of the
// SteadyEvictor and the merges that replace RocksDB's own, and takes the snapshots that release the
// log and the replaced tables. Without a cold tier, it has the log rewritten.
//
// The DiskLimit owns it, and calls Join before the store serves. Any thread may call the other
// methods. Work that has failed is logged and repeated later.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <thread>

#include "engine/persistence/disk/disk_ledger.h"
#include "engine/support/mutex.h"
#include "holdfast/result.h"

namespace holdfast {

namespace commands {
struct LogFigures;
}

class ColdTier;
class Core;
class DiskLimit;
class Execution;
class SaveScheduler;
class SteadyEvictor;

class DiskReclaim {
 public:
  // The constructor only stores its arguments.
  DiskReclaim(Core& core, SaveScheduler& scheduler, DiskLimit& limit)
      : core_(core), scheduler_(scheduler), limit_(limit) {}

  void Join(Execution& execution);
  // Starts the thread unless it is running, and returns whether it is. No room can be made unless
  // another thread `is_watched` and calls Follow. Calls of Start and Stop must not overlap.
  bool Start(bool is_watched);
  void Stop() HF_EXCLUDES(mutex_);

  // Requests a snapshot if one is due, and has the thread check whether a step is. Only one
  // thread calls it.
  void Follow(const DiskLedger& ledger) HF_EXCLUDES(mutex_);
  // Waits for a thorough pass that begins after this call. The caller holds no lock.
  Status Compact() HF_EXCLUDES(mutex_);

  // Whether the last work succeeded, and whether the steps find enough keys to delete.
  bool works() const { return works_.load(); }
  bool can_drop() const { return can_drop_.load(); }
  // The next job is waiting for so much room.
  uint64_t claimed_bytes() const { return claimed_bytes_.load(); }
  // Whether snapshots or evictions fail for another reason than a lack of space.
  bool DiskHasOtherErrors() const;
  void FillFigures(commands::LogFigures& figures) const HF_EXCLUDES(mutex_);

 private:
  using Steady = std::chrono::steady_clock;
  enum class Work : uint8_t {
    kNone,
    kStep,
    // It has a snapshot before and after it. Without a tier, it is a rewrite of the log.
    kThoroughPass,
  };
  // A thorough pass is not repeated while all of this stays the same.
  struct State {
    uint64_t changes = 0;
    uint64_t keys = 0;
    uint64_t values_freed = 0;
    uint64_t limit = 0;
    bool drops = false;

    friend bool operator==(const State&, const State&) = default;
  };
  // The size of the tier, and the number of bytes that had been compacted, when that pass began.
  struct Beginning {
    uint64_t tier_bytes = 0;
    uint64_t compacted_bytes = 0;
  };

  void Loop() HF_EXCLUDES(mutex_);
  Work DueWork(const DiskLedger& ledger, bool may_drop);
  Status RunWithRepeats(Work work, SteadyEvictor& evictor) HF_EXCLUDES(mutex_);
  Status RunThoroughPass(SteadyEvictor& evictor) HF_EXCLUDES(mutex_);
  Result<bool> RunStep(SteadyEvictor& evictor, bool is_thorough) HF_EXCLUDES(mutex_);
  void KeepUp(SteadyEvictor& evictor);
  void PauseAfterLackOfRoom();
  void NoteOutcome(const Status& outcome, Steady::time_point started);
  Status Snapshot();
  Status SnapshotForJob(uint64_t wanted_bytes);
  Status ReleaseCheckpoints(const std::function<bool(const DiskLedger&)>& lacks_room);
  DiskLedger MeasureForJob(uint64_t wanted_bytes);
  void RemoveLeftoverTables();
  uint64_t RoomForJob(const DiskLedger& ledger) const;
  Result<uint64_t> MakeRoom(uint64_t wanted_bytes, bool may_use_reserve);
  void UseReserve(bool uses);
  void RequestSnapshot() HF_EXCLUDES(mutex_);
  Status GoOn() const;

  Core& core_;
  SaveScheduler& scheduler_;
  DiskLimit& limit_;
  Execution* execution_ = nullptr;
  ColdTier* tier_ = nullptr;  // It is null if the store has none.
  std::thread thread_;
  std::atomic<bool> stop_{false};  // It is written under the mutex.
  std::atomic<bool> works_{true};
  std::atomic<bool> can_drop_{true};
  std::atomic<bool> has_thread_{false};
  std::atomic<uint64_t> claimed_bytes_{0};
  std::atomic<bool> is_cleaning_{false};  // The thread has last found some work due.

  bool needs_small_jobs_ = true;  // Only Follow uses it. The tier may have been opened so.

  // These belong to the thread.
  Steady::time_point next_attempt_;
  Steady::time_point next_removal_;
  std::optional<State> attempted_;
  bool lacked_room_ = false;  // The last work failed for that reason.
  bool requested_ = false;    // COMPACT is waiting for the running pass.
  bool uses_reserve_ = false;

  mutable Mutex mutex_;
  CondVar changed_;
  bool may_be_due_ HF_GUARDED_BY(mutex_) = false;
  std::optional<Beginning> running_ HF_GUARDED_BY(mutex_);
  uint64_t passes_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t requests_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t requests_served_ HF_GUARDED_BY(mutex_) = 0;
  Status outcome_of_request_ HF_GUARDED_BY(mutex_);
  Steady::time_point snapshot_requested_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast
