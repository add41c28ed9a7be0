// The append-only log, write side: group commit from memory to disk. docs/durability.md says what
// it promises, and aof/write/log_front.h how it is used.
//
// Owner: the composition root; until `appendonly yes` there is none. Errors never surface in these
// calls: the log turns to kRefused, keeps every byte, repairs itself and admits again.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "aof/write/group_wait.h"
#include "aof/write/log_files.h"
#include "aof/write/log_front.h"
#include "aof/write/log_ring.h"
#include "aof/write/sync_role.h"
#include "aof/write/wakeup.h"
#include "aof/write/watermark.h"
#include "holdfast/result.h"

namespace holdfast::aof {

// appendfsync.
enum class SyncPolicy { kNo, kEverysec, kAlways };

struct LogWriterOptions {
  LogEnvironment environment;
  SyncPolicy policy = SyncPolicy::kEverysec;
  // Admission closes at three quarters of it.
  uint64_t ring_bytes = uint64_t{64} << 20;
  uint64_t base_bytes = 0;  // of the base file, for INFO
  // False: no threads. The caller runs SyncTurn and FillTurn, as a test does that owns the time.
  bool background = true;
};

class LogWriter final : public LogFront {
 public:
  static Result<std::unique_ptr<LogWriter>> Open(LogWriterOptions options, const LogStart& start);
  // Close was called, or the process does not care.
  ~LogWriter() override;
  LogWriter(const LogWriter&) = delete;
  LogWriter& operator=(const LogWriter&) = delete;
  // Nobody appends any more. Writes and syncs everything, then a closing frame, which says so, and
  // cuts the zeros off, so that Redis loads the files as they are. On an error the files are as a
  // crash would leave them, or only the closing frame is missing.
  Status Close();

  // ---- admission
  using LogFront::Admission;
  AdmissionState Admission(bool frees, uint64_t bytes, PlaceClaim& claim) override;
  std::string RefusalReason() const override;
  std::string UnsavedReason() const override;
  // For callers without a loop. Ok: admitted; else kUnavailable with RefusalReason.
  Status WaitForAdmission(bool frees, uint64_t bytes = 0);

  // ---- flushing
  // By an I/O thread at the end of a turn: writes what is complete, its own appends included,
  // unless another thread is at it or there is much of it: then that one, or the writer thread
  // does. If a thread has announced an InlineSync, the records are left to that thread.
  void FlushTurn() override;
  // By threads without a turn: the writer thread will flush.
  void RequestFlush() { writer_wakeup_.Notify(); }

  // ---- who waits for what
  LogPosition written() const { return files_.written(); }
  // The watermark is synced() with kAlways, and otherwise written().
  LogPosition synced() const override { return files_.synced(); }
  void RequestSync() override;
  Status WaitFor(LogPosition position) override;
  // The log is given up when it has failed for over a second, and until it works again. What was
  // appended stays in memory, and is written then.
  bool KeepsUncoveredChanges() const override { return true; }

  // ---- rotation
  Status PrepareRotation() override;
  Status Rotate() override;
  // It also waits until the new file is listed.
  Result<RotationPoint> FinishRotation() override;
  void AbandonRotations() override;
  void SetBase(uint64_t base_bytes, const RotationPoint& point) override;

  // ---- turned off and on again
  // Nobody appends any more. Waits until everything is synced and the newest file is cut to its
  // size, as Close leaves it, or until that fails (the error; it is tried on in the background).
  // Either way who waits for the log waits no longer.
  Status Rest();
  // Before the rotation with which appending begins again. See LogFiles::Wake.
  Status Wake(const std::function<Status()>& prepare) { return files_.Wake(prepare); }

  // ---- run time
  void ResizeRing(uint64_t ring_bytes) override;
  void BoundPreallocation(uint64_t bytes) override { files_.BoundPreallocation(bytes); }
  void SetPolicy(SyncPolicy policy);
  SyncPolicy policy() const { return policy_.load(std::memory_order_seq_cst); }
  void set_term(uint64_t term) { files_.set_term(term); }
  LogStats Stats() const override;

  // ---- what the background threads do, once. For tests that run without them.
  void WriterTurn();
  void SyncTurn();
  // Writes and syncs a closing frame if nothing was written in the second after the last sync.
  void RecordSyncIfIdle();
  void FillTurn();

 private:
  // Bits of admission_. More than one may be set.
  static constexpr uint32_t kFull = 1;     // the backlog is at its bound
  static constexpr uint32_t kStale = 2;    // the oldest byte not synced is over 2 s old
  static constexpr uint32_t kScarce = 4;   // little space is left: each write asks for its place
  static constexpr uint32_t kFailing = 8;  // a write or sync failed
  static constexpr uint32_t kClosed = 16;

  explicit LogWriter(LogWriterOptions options);
  Status Start();
  void Stop();
  Status CloseFiles();
  void CloseAdmission() override;
  bool AnnounceInlineSync() override;
  bool SyncInline(LogPosition position) override;
  void EndInlineSync() override { sync_role_.WakeAnnounced(); }
  // With `syncs_next`, the caller syncs what it writes, so the sync thread is not woken.
  void FlushLoop(bool may_hand_over, bool syncs_next = false);
  bool Flush(bool syncs_next);
  uint64_t PendingBytes() const;
  void UpdateCovered();
  void NotifyProgress();
  bool NoteFailing(bool failing);
  void UpdateAdmission();
  bool Stale() const;
  bool GivesUp() const;
  bool HalfFull() const { return ring_.RetainedBytes() > ring_.bound() / 2; }
  bool RingNeedsSync() const { return HalfFull() || ring_.Draining(); }
  bool SyncDue();
  void AwaitGroup();
  void SyncGroup();
  void SyncAndNotify();
  void SyncOrRepair();
  void SettleToRest();
  void TryRecover();
  std::chrono::nanoseconds SyncTimeout() const;
  int64_t Now() const { return options_.environment.clock->MonotonicNs(); }
  void RunWriter();
  void RunSync();
  void RunFill();

  const LogWriterOptions options_;
  LogFiles files_;

  std::atomic<SyncPolicy> policy_;
  std::atomic<uint64_t> base_bytes_;
  std::atomic<uint64_t> delayed_syncs_{0};

  SyncRole sync_role_;  // Its holder alone uses the next five members.
  int64_t last_sync_ns_ = 0;
  SyncedGroup last_group_;
  uint64_t synced_frames_ = 0;
  int64_t next_try_ns_ = 0;
  int64_t backoff_ns_ = 0;

  std::atomic<int64_t> failing_since_ns_{0};  // 0: it works. Set under progress_mutex_

  std::mutex progress_mutex_;  // admission and rotation, for those who block on them
  std::condition_variable progress_;

  std::atomic<bool> rotations_abandoned_{false};
  std::atomic<bool> stopping_{false};
  Wakeup writer_wakeup_;
  Wakeup sync_wakeup_;
  Wakeup fill_wakeup_;
  std::thread writer_thread_;
  std::thread sync_thread_;
  std::thread fill_thread_;
  bool closed_ = false;
};

}  // namespace holdfast::aof
