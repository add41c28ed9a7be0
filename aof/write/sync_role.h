// Decides which thread syncs the log. One thread at a time holds the sync role: the log's sync
// thread, or a thread that syncs inline because it would otherwise only wait (see inline_sync.h).
// Inline syncs are allowed only while recent syncs have been quick.
//
// The LogWriter owns it. Any thread may call it, and nothing here fails.
#pragma once

#include <cstdint>

#include "aof/write/watermark.h"
#include "engine/support/mutex.h"

namespace holdfast::aof {

class SyncRole {
 public:
  // Syncs count as quick while their moving average is below this.
  static constexpr int64_t kQuickNs = 1'000'000;
  // A thread that wants to sync inline waits for the role no longer than this.
  static constexpr int64_t kLongestWaitNs = 5'000'000;
  // More threads than this are served better by the sync thread, which gathers larger groups.
  static constexpr int kMostAnnounced = 4;

  enum class Outcome {
    kAcquired,   // The caller must flush and sync, and then call ReleaseInline.
    kMustFlush,  // The caller must flush the records that were deferred, as at the end of a turn.
    kDone,
  };

  // Holds the role for the sync thread, or for a caller that does its work. It has priority over
  // inline syncs, so that these cannot delay a rotation or a repair.
  class Guard {
   public:
    explicit Guard(SyncRole& role) : role_(role) { role_.Acquire(); }
    ~Guard() { role_.Release(); }
    Guard(const Guard&) = delete;
    Guard& operator=(const Guard&) = delete;

   private:
    SyncRole& role_;
  };

  // The holder of the role reports each sync.
  void NoteSync(int64_t duration_ns);
  void NoteFailure();

  // Returns true if syncs are quick and few threads wait. The caller must then call AcquireInline
  // soon.
  [[nodiscard]] bool Announce();
  // Returns true if a thread has announced a sync. That thread then takes care of all records that
  // were appended before this call.
  [[nodiscard]] bool DeferFlush();
  // Ends the announcement. It takes the role unless `position` is covered or the wait times out.
  [[nodiscard]] Outcome AcquireInline(const Watermark& watermark, LogPosition position);
  // This wakes only a waiting Guard. The caller wakes the other threads with WakeAnnounced.
  void ReleaseInline();
  void WakeAnnounced() { free_for_inline_.NotifyAll(); }

 private:
  // A disk of which nothing is known has to show about 16 quick syncs first.
  static constexpr int64_t kUnknownNs = 8 * kQuickNs;

  void Acquire();
  void Release();
  bool Busy() const HF_REQUIRES(mutex_) { return held_ || waiting_guards_ > 0; }

  Mutex mutex_;
  CondVar free_for_guard_;
  CondVar free_for_inline_;
  bool held_ HF_GUARDED_BY(mutex_) = false;
  int waiting_guards_ HF_GUARDED_BY(mutex_) = 0;
  int announced_ HF_GUARDED_BY(mutex_) = 0;
  bool deferred_ HF_GUARDED_BY(mutex_) = false;  // Records wait for a thread that has announced.
  int64_t average_ns_ HF_GUARDED_BY(mutex_) = kUnknownNs;
};

}  // namespace holdfast::aof
