// Tells the parts of a store what may be logged now, where changes go, and how to wait until they
// are on disk. Its LogFront, which persistence or a cluster node owns, is set at recovery or when
// the log is turned on. It is part of the Core. Any thread may call it, except where noted.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>

#include "engine/mail/wake_signal.h"
#include "holdfast/result.h"

namespace holdfast {

namespace aof {
enum class AdmissionState;
class LogFront;
class PlaceClaim;
class WatermarkListener;
}  // namespace aof

namespace eviction {
class MemoryBudget;
}

class LogHandle {
 public:
  LogHandle();
  ~LogHandle();

  // Null until the log is on for the first time; stays when it is turned off.
  aof::LogFront* writer() const { return writer_.load(std::memory_order_acquire); }
  void set_writer(aof::LogFront* writer);
  // Where changes are logged now, null while the log is off. Set under the gate, or before anything
  // runs: who holds a shard's lock sees one answer until it lets go.
  aof::LogFront* active() const { return active_.load(std::memory_order_acquire); }
  void set_active(aof::LogFront* writer) { active_.store(writer, std::memory_order_release); }
  // Whether changes also go to the ChangeFeed. It is turned on like the log, and off at any time.
  bool feeds_replicas() const { return feeds_replicas_.load(std::memory_order_relaxed); }
  void set_feeds_replicas(bool feeds) { feeds_replicas_.store(feeds); }
  // While it feeds replicas, this counts the threads that may have admitted a write. Once writes
  // are held or refused and the count is 0, the stream has all changes.
  std::atomic<uint32_t>& running_writers() { return running_writers_; }

  // ---- before a write takes its locks
  // Nothing hinders any write.
  bool AdmitsAll() const;
  // One question with three answers, so that nobody waits for what will be refused: it runs, it
  // waits (the backlog is full, a rewrite cannot keep up) and asks again until the answer is
  // another, or it is answered with RefusalText (the log cannot be written, the disk is full). What
  // only `frees` space may use the reserve that a full disk leaves; `bytes` is what will be logged:
  // the claim on its place ends when it is, or never will be.
  aof::AdmissionState Admission(bool frees, uint64_t bytes, aof::PlaceClaim& claim) const;
  // For work that comes again by itself: what expiry and eviction delete frees space.
  bool AdmitsDeletes() const;
  std::string RefusalText() const;
  // It is notified after each sync, and whenever the writer's answer to Admission may have changed.
  mail::WakeSignal& progress() { return progress_; }
  // Whether the writer itself restricts writes. It notifies progress() when that ends.
  bool WriterIsBehind() const;
  // A rewrite cannot keep up with the writers.
  std::atomic<bool>& congested() { return congested_; }

  // By an executing thread at the end of a turn.
  void FlushTurn();
  // A client waits for the next sync of the log. See aof::LogFront::RequestSync.
  void RequestSync();

  // ---- replies that depend on the log up to a position
  // Until it is written, or synced with appendfsync always. Drives the log itself if it must.
  Status WaitFor(uint64_t position);
  // For callers with an event loop: such replies may leave.
  uint64_t Covered() const;
  // The log fails, and nobody is to wait for it: see aof::LogFront::GivenUp. Who only read may be
  // answered; who wrote is told UnsavedText. Asked before Covered.
  bool GivenUp() const;
  // If this is false, readers must be told UnsavedText too.
  bool KeepsUncoveredChanges() const;
  std::string UnsavedText() const;
  void AddListener(aof::WatermarkListener& listener);
  void RemoveListener(aof::WatermarkListener& listener);
  // See aof::Watermark::Park. The log is on, or was.
  bool Park(aof::WatermarkListener& listener, uint64_t position);

  // ---- the memory of the ring
  // The value of aof-ring-size, set before there is a writer. With 0 the size follows the limit.
  void set_configured_ring_bytes(uint64_t bytes) { configured_ring_bytes_ = bytes; }
  // The size that the ring should have while the log is on.
  uint64_t RingBytes(const eviction::MemoryBudget& budget) const;
  // Resizes the ring and charges it to the budget. Called whenever the writer or the limit changed.
  void ReserveIn(eviction::MemoryBudget& budget);
  // The same when the log is turned off or on. While it is off, the ring has its minimum size.
  void SetTurnedOff(bool off, eviction::MemoryBudget& budget);
  // What the budget is charged: at most the log's share of the limit, even for a larger ring.
  uint64_t Reserve() const { return reserve_.load(std::memory_order_relaxed); }

 private:
  class ProgressRelay;

  std::atomic<aof::LogFront*> writer_{nullptr};
  std::atomic<aof::LogFront*> active_{nullptr};
  std::atomic<bool> feeds_replicas_{false};
  std::atomic<uint64_t> reserve_{0};
  std::atomic<bool> congested_{false};
  uint64_t configured_ring_bytes_ = 0;
  std::atomic<bool> turned_off_{false};
  std::mutex reserve_mutex_;  // serializes ReserveIn
  mail::WakeSignal progress_;
  std::unique_ptr<ProgressRelay> relay_;  // It must outlive the writer.
  alignas(64) std::atomic<uint32_t> running_writers_{0};
};

}  // namespace holdfast
