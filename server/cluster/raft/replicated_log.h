// The log of a store in a cluster. Commands append to its ring as they do in a standalone store.
// The raft thread makes entries of the ring, and raises the watermark when they are committed.
//
// It also chooses the snapshot point. It knows which entry corresponds to the store's state at a
// position of the ring, and lets a snapshot go on only when that entry is committed and is durable
// on this node. A StoreRole owns it. Any thread may call it, except where noted.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "aof/write/log_front.h"
#include "engine/support/mutex.h"

namespace holdfast::cluster {

using aof::LogPosition;

class ReplicatedLog final : public aof::LogFront {
 public:
  // What the disk space of the nodes allows.
  struct SpaceVerdict {
    aof::AdmissionState data = aof::AdmissionState::kOpen;
    aof::AdmissionState deletions = aof::AdmissionState::kOpen;
  };

  // The store has the entries up to `index`. `wake` makes the raft thread look at this log.
  ReplicatedLog(uint64_t index, std::function<void()> wake);
  ~ReplicatedLog() override;

  // ---- for the store
  using LogFront::Admission;
  aof::AdmissionState Admission(bool frees, uint64_t bytes, aof::PlaceClaim& claim) override;
  std::string RefusalReason() const override;
  std::string UnsavedReason() const override;
  void FlushTurn() override;
  LogPosition synced() const override { return synced_.load(std::memory_order_acquire); }
  Status WaitFor(LogPosition position) override;
  bool KeepsUncoveredChanges() const override { return false; }
  Status PrepareRotation() override;
  Status Rotate() override;
  Result<aof::RotationPoint> FinishRotation() override;
  void AbandonRotations() override;
  void SetBase(uint64_t base_bytes, const aof::RotationPoint& point) override;
  void ResizeRing(uint64_t ring_bytes) override;
  aof::LogStats Stats() const override;
  // See ClusterRole::RequestConfirmation.
  void RequestConfirmation(LogPosition position);
  // The watermark does not pass `position` until the next call, even if more is committed.
  static constexpr LogPosition kNoHold = UINT64_MAX;
  void HoldReplies(LogPosition position);
  // The ring is committed and confirmed up to here. The watermark may be held back before it.
  LogPosition committed() const { return committed_.load(std::memory_order_acquire); }
  // Returns what FinishRotation would, or nothing if that would block.
  std::optional<Result<aof::RotationPoint>> TryFinishRotation();

  // ---- for the raft thread of a leader
  LogPosition StableEnd() const { return ring_.StableEnd(); }
  void Gather(LogPosition from, LogPosition to, std::vector<ByteView>& parts) {
    ring_.Gather(from, to, parts);
  }
  LogPosition wanted_position() const { return wanted_.load(std::memory_order_seq_cst); }
  // Moves the tail by kMarkerBytes that are no record, and returns the position behind them.
  static constexpr uint64_t kMarkerBytes = 2;
  LogPosition AppendMarker();
  // An entry has to end at this position, because a snapshot begins there.
  std::optional<LogPosition> CutPosition() const;
  // Writers do not wake the raft thread until the tail has reached this position.
  void WakeFrom(LogPosition position);
  // The ring is committed up to `position`. Returns how much of it HoldReplies lets replies show.
  LogPosition NoteCommitted(LogPosition position);
  // Replies may now show the ring up to `position`.
  void Cover(LogPosition position);
  // Writers wait while the ring is full or `throttled` is set.
  void UpdateAdmission(bool throttled);
  void SetSpaceVerdict(SpaceVerdict verdict);
  void SetSynced(LogPosition position) { synced_.store(position, std::memory_order_release); }
  // Wakes the commands that wait for a change of the role, or for replicas.
  void NotifyWaiters() { watermark_.NotifyAdmission(); }

  // ---- for the raft thread and the thread that applies entries
  // With the ring up to `position`, the store has the entries up to `index`, and `bytes` more of
  // the log than before. A follower calls it under the script lock, which a cut also takes.
  void Reach(LogPosition position, uint64_t index, uint64_t term, uint64_t bytes);
  uint64_t reached_index() const;
  // A snapshot is waiting for the script lock.
  bool CutIsWanted() const { return cut_wanted_.load(std::memory_order_acquire); }
  // The entries up to `index` are committed, and are durable on this node.
  void SetDurableIndex(uint64_t index, const aof::SyncTimes& sync_times);
  // The newest entry in the store's newest checkpoint, or 0 if it has none.
  uint64_t snapshot_index() const { return snapshot_index_.load(std::memory_order_acquire); }
  // Whether all that was appended or read has been covered.
  bool Settled() const { return covered() >= tail() && covered() >= wanted_position(); }
  // Nothing is covered any more, and all replies that wait become errors.
  void GiveUp();
  // Gives the log up because a record is too large to replicate. The store has to be discarded.
  void RefuseOversizedRecord();
  bool met_oversized_record() const { return met_oversized_record_.load(); }

 private:
  static constexpr uint32_t kFull = 1;
  static constexpr uint32_t kThrottled = 2;
  static constexpr uint32_t kGivenUp = 4;
  static constexpr uint32_t kDataWaits = 8;
  static constexpr uint32_t kDataIsRefused = 16;
  static constexpr uint32_t kDeletionsWait = 32;
  static constexpr uint32_t kDeletionsAreRefused = 64;
  static constexpr uint32_t kDataBits = kDataWaits | kDataIsRefused;
  static constexpr uint32_t kSpaceBits = kDataBits | kDeletionsWait | kDeletionsAreRefused;

  struct Cut {
    aof::RotationPoint point;
    bool placed = false;  // The point has its entry.
  };

  void CloseAdmission() override;
  void PlaceCut() HF_REQUIRES(mutex_);
  std::optional<Result<aof::RotationPoint>> TakeCut() HF_REQUIRES(mutex_);

  const std::function<void()> wake_;
  aof::LogSlot& marker_slot_;
  std::atomic<LogPosition> wanted_{0};
  std::atomic<LogPosition> wake_from_{0};
  std::atomic<LogPosition> synced_{0};
  std::atomic<LogPosition> committed_{0};
  std::atomic<LogPosition> held_from_{kNoHold};
  std::atomic<bool> cut_wanted_{false};
  std::atomic<bool> met_oversized_record_{false};
  std::atomic<uint64_t> snapshot_index_;

  mutable Mutex mutex_;
  CondVar changed_;
  aof::RotationPoint reached_ HF_GUARDED_BY(mutex_);
  std::optional<Cut> cut_ HF_GUARDED_BY(mutex_);
  uint64_t durable_index_ HF_GUARDED_BY(mutex_);
  uint64_t bytes_at_snapshot_ HF_GUARDED_BY(mutex_) = 0;
  aof::SyncTimes sync_times_ HF_GUARDED_BY(mutex_);
  bool abandons_cuts_ HF_GUARDED_BY(mutex_) = false;
};

}  // namespace holdfast::cluster
