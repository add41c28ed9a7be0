// Frees disk space when the DiskLedger or COMPACT asks for it. Its thread runs one round at a time.
// A round borrows the reserve, runs the TierReclaimer, and takes the snapshots that release the log
// and the replaced tables. Without a cold tier, a round is a rewrite of the log. Between the
// rounds, the thread runs the steps of a full cache, and the merges that replace RocksDB's own.
//
// The DiskLimit owns it, and calls Join before the store serves. Any thread may call the other
// methods. A failed round is logged and repeated later.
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
class TierReclaimer;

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

  // Requests a snapshot if one is due, and has the thread check whether a round is. Only one
  // thread calls it.
  void Follow(const DiskLedger& ledger) HF_EXCLUDES(mutex_);
  // Waits for a round that begins after this call. The caller holds no lock.
  Status Compact() HF_EXCLUDES(mutex_);

  // Whether the last round succeeded, and whether it found enough cold keys to drop.
  bool works() const { return works_.load(); }
  bool can_drop() const { return can_drop_.load(); }
  bool evicts_in_steps() const { return evicts_in_steps_.load(); }
  // The next job is waiting for so much room.
  uint64_t claimed_bytes() const { return claimed_bytes_.load(); }
  // Whether snapshots or evictions fail for another reason than a lack of space.
  bool DiskHasOtherErrors() const;
  void FillFigures(commands::LogFigures& figures) const HF_EXCLUDES(mutex_);

 private:
  using Steady = std::chrono::steady_clock;
  enum class Round : uint8_t {
    kNone,
    // These two need no loan of the reserve.
    kUpkeep,  // It merges new tables.
    kStep,    // It is one step of a cache's eviction.
    kRoutine,
    kThorough,  // It also takes snapshots before and after the compaction.
  };
  // A round is not repeated while all of this stays the same.
  struct State {
    uint64_t changes = 0;
    uint64_t keys = 0;
    uint64_t values_freed = 0;
    uint64_t limit = 0;
    bool drops = false;

    friend bool operator==(const State&, const State&) = default;
  };
  // The size of the tier, and the number of bytes that had been compacted, when a round began.
  struct Beginning {
    uint64_t tier_bytes = 0;
    uint64_t compacted_bytes = 0;
  };

  void Loop() HF_EXCLUDES(mutex_);
  void PauseAfterLackOfRoom();
  Round DueRound(const DiskLedger& ledger, const TierReclaimer* reclaimer);
  Status RunRound(Round round, TierReclaimer& reclaimer) HF_EXCLUDES(mutex_);
  void RunWithoutLoan(Round round, TierReclaimer& reclaimer) HF_EXCLUDES(mutex_);
  void NoteOutcome(const Status& outcome, Steady::time_point started);
  Status Snapshot();
  Status SnapshotForJob(uint64_t wanted_bytes);
  Status ReleaseCheckpoints(const std::function<bool(const DiskLedger&)>& lacks_room);
  DiskLedger MeasureForJob(uint64_t wanted_bytes);
  void RemoveLeftoverTables();
  Result<uint64_t> MakeRoom(uint64_t wanted_bytes);
  Result<uint64_t> MakeRoomWithoutLoan(uint64_t wanted_bytes);
  Result<uint64_t> PrepareStep(uint64_t wanted_bytes);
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
  std::atomic<bool> evicts_in_steps_{false};
  std::atomic<uint64_t> claimed_bytes_{0};
  std::atomic<bool> steps_{false};  // The thread has last found a step or the upkeep due.

  bool needs_small_jobs_ = true;  // Only Follow uses it. The tier may have been opened so.

  // These belong to the thread.
  Steady::time_point next_attempt_;
  Steady::time_point next_removal_;
  std::optional<State> attempted_;
  bool lacked_room_ = false;  // The last round failed for that reason.
  bool requested_ = false;    // COMPACT is waiting for the running round.

  mutable Mutex mutex_;
  CondVar changed_;
  bool may_be_due_ HF_GUARDED_BY(mutex_) = false;
  std::optional<Beginning> running_ HF_GUARDED_BY(mutex_);
  uint64_t rounds_ HF_GUARDED_BY(mutex_) = 0;  // It counts successful rounds, and passes of steps.
  uint64_t requests_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t requests_served_ HF_GUARDED_BY(mutex_) = 0;
  Status outcome_of_request_ HF_GUARDED_BY(mutex_);
  Steady::time_point snapshot_requested_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast
