// A store's interface to its log: the ring buffer that changes enter, the admission of writes, and
// the watermark that replies wait for. A LogWriter drains the buffer into files. In a cluster, the
// node replicates it instead.
//
// A write takes these steps, on any thread:
//   before it locks    if (!log.Admits(frees, bytes)), it waits or fails, as AdmissionState says.
//   under its locks    position = log.Append(slot, record); the shards keep it as their newest.
//   afterwards         Each thread that appended calls log.FlushTurn() as its loop iteration ends.
//   before it replies  It calls Park unless log.covered() >= the newest position of its shards.
//
// Any thread may call it, and appending never fails.
#pragma once

#include <atomic>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "aof/write/log_ring.h"
#include "aof/write/place_claim.h"
#include "aof/write/sync_times.h"
#include "aof/write/watermark.h"
#include "holdfast/result.h"

namespace holdfast::aof {

enum class AdmissionState {
  kOpen,
  kWait,     // the disk is behind: soon open again, or refused; AwaitAdmission tells
  kRefused,  // writing fails, or the disk is full: answer with RefusalReason
};

// For INFO.
struct LogStats {
  uint64_t current_bytes = 0;   // aof_current_size
  uint64_t filled_bytes = 0;    // zeros ahead of it, for what comes next
  uint64_t base_bytes = 0;      // aof_base_size
  uint64_t pending_bytes = 0;   // appended, not written (aof_buffer_length)
  uint64_t retained_bytes = 0;  // appended, not synced
  uint64_t frames = 0;
  uint64_t syncs = 0;
  SyncTimes sync_times;
  // How long the oldest written byte has been waiting for a sync. It is 0 in a cluster.
  int64_t unsynced_ns = 0;
  uint64_t delayed_syncs = 0;  // aof_delayed_fsync: times that writers had to wait for a sync
  uint64_t errors = 0;
  uint64_t recoveries = 0;    // failures that were repaired
  bool last_write_ok = true;  // aof_last_write_status
  bool lacks_space = false;   // Writes or preallocations fail, and a lack of space is the reason.
  std::string last_error;
};

// What a rotation decided: everything before it lies in older files, everything after it in `name`
// and later ones.
struct RotationPoint {
  // The first file after the cut, which is durable and listed. It is empty in a cluster, whose log
  // the manifest does not list.
  std::string name;
  uint64_t last_frame = 0;  // the last frame before the cut
  uint64_t term = 0;        // of that frame
  LogPosition position = 0;
  uint64_t log_bytes = 0;  // LogFiles::log_bytes() at the cut
};

class LogFront {
 public:
  virtual ~LogFront() = default;
  LogFront(const LogFront&) = delete;
  LogFront& operator=(const LogFront&) = delete;

  // ---- admission, asked before taking locks. One relaxed read, but on a disk with little space.
  // `frees`: does nothing but free space (DEL, UNLINK, FLUSH, expiry): goes on while the disk is
  // full, as long as the reserve lasts. `bytes`: of what will be appended, at least about so much.
  bool AdmitsAll() const { return admission_.load(std::memory_order_relaxed) == 0; }
  bool Admits(bool frees = false, uint64_t bytes = 0) {
    return AdmitsAll() || Admission(frees, bytes) == AdmissionState::kOpen;
  }
  // kWait sees to it that the wait ends: by what is synced or filled, or by a refusal. Of several
  // threads each needs a claim.
  virtual AdmissionState Admission(bool frees, uint64_t bytes, PlaceClaim& claim) = 0;
  AdmissionState Admission(bool frees, uint64_t bytes = 0) {
    PlaceClaim claim;
    return Admission(frees, bytes, claim);
  }
  // Redis's error for a write that is refused: "MISCONF Errors writing to the AOF file: ...".
  virtual std::string RefusalReason() const = 0;
  // The same for one that was admitted when the log failed, and then GivenUp.
  virtual std::string UnsavedReason() const = 0;
  // OnLogProgress comes when admission changes or a sync ends. Look again after this call, before
  // waiting.
  void AwaitAdmission(WatermarkListener& listener) { watermark_.AwaitAdmission(listener); }

  // ---- appending
  LogSlot& BorrowSlot() { return ring_.BorrowSlot(); }
  void ReturnSlot(LogSlot& slot) { ring_.ReturnSlot(slot); }
  // One whole group in RESP, at least 3 bytes; the caller holds the locks of its keys. Never waits,
  // never fails. Returns the position behind it.
  LogPosition Append(LogSlot& slot, ByteView record) { return Checked(ring_.Append(slot, record)); }
  LogPosition AppendRequest(LogSlot& slot, std::span<const std::string_view> args) {
    return Checked(ring_.AppendRequest(slot, args));
  }
  LogPosition Append(LogSlot& slot, std::span<const LogPart> record) {
    return Checked(ring_.Append(slot, record));
  }
  // The log's memory: the part of its ring that was ever written to, and values held by reference.
  uint64_t touched_bytes() const { return ring_.TouchedBytes(); }
  uint64_t referenced_bytes() const { return ring_.ReferencedBytes(); }
  // Of the newest record appended by anyone.
  LogPosition tail() const { return ring_.tail(); }
  // A thread that has appended calls this at the end of its turn.
  virtual void FlushTurn() = 0;

  // ---- who waits for what
  // This much of the log survives a power failure.
  virtual LogPosition synced() const = 0;
  // Starts the next periodic sync now. It does nothing if the log is not synced periodically.
  virtual void RequestSync() {}
  // Replies may show this much. It never moves back.
  LogPosition covered() const { return watermark_.Get(); }
  void AddListener(WatermarkListener& listener) { watermark_.Add(listener); }
  void RemoveListener(WatermarkListener& listener) { watermark_.Remove(listener); }
  // See Watermark::Park.
  bool Park(WatermarkListener& listener, LogPosition position) {
    return watermark_.Park(listener, position);
  }
  // Flushes, then blocks until covered. kUnavailable: the log was closed before, or given up.
  virtual Status WaitFor(LogPosition position) = 0;
  // Nobody waits for the log any more. Ask this first, then covered(): what was covered in between
  // is.
  bool GivenUp() const { return watermark_.given_up(); }
  // Whether readers may see uncovered changes after the log was given up. That is safe if those
  // changes are still going to be written, and not if they may be discarded.
  virtual bool KeepsUncoveredChanges() const = 0;
  // Close is near: who is in WaitFor returns now, as whoever comes there later.
  void LetWaitersGo() { watermark_.Close(); }

  // ---- rotation, for a cut: PrepareRotation, then Rotate under the gate, then FinishRotation
  virtual Status PrepareRotation() = 0;
  virtual Status Rotate() = 0;
  // Blocks until everything before the cut is durable. An error: the log failed meanwhile, or is
  // given up, and the cut is void. The log itself goes on where it is.
  virtual Result<RotationPoint> FinishRotation() = 0;
  // Any thread, before Close: FinishRotation no longer waits for a log that fails, as the disk may
  // be dead for good.
  virtual void AbandonRotations() = 0;
  // A rewrite or a snapshot is complete: a base of that size replaces what lies before `point`.
  virtual void SetBase(uint64_t base_bytes, const RotationPoint& point) = 0;

  // ---- run time
  // Changes the size of the ring without blocking. The memory of the previous size is freed as
  // soon as its contents are synced, which this starts under any policy.
  virtual void ResizeRing(uint64_t ring_bytes) = 0;
  // While the volume has plenty of space, a log file preallocates at most about so much.
  virtual void BoundPreallocation(uint64_t /*bytes*/) {}
  virtual LogStats Stats() const = 0;

 protected:
  explicit LogFront(uint64_t ring_bytes) : ring_(ring_bytes) {}
  // An append has filled the ring up to its bound.
  virtual void CloseAdmission() = 0;

  LogRing ring_;
  Watermark watermark_;
  std::atomic<uint32_t> admission_{0};  // Each bit is a reason to look closer before a write.

 private:
  // These are the steps of an InlineSync. SyncInline returns true if the caller has synced.
  friend class InlineSync;
  virtual bool AnnounceInlineSync() { return false; }
  virtual bool SyncInline(LogPosition /*position*/) { return false; }
  virtual void EndInlineSync() {}

  LogPosition Checked(LogPosition position) {
    if (position >= ring_.full_at()) [[unlikely]]
      CloseAdmission();
    return position;
  }
};

}  // namespace holdfast::aof
