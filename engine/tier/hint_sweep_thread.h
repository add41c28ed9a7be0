// The thread that removes stale expiry hints from the cold tier. Checking a hint requires a read of
// its row, so the thread works only a tenth of the time, or half of the time while the index of
// hints is far too large.
//
// The ColdTier owns it, and starts and stops it once. It reports no errors.
#pragma once

#include <cstddef>
#include <cstdint>

#include "engine/support/mutex.h"
#include "engine/support/periodic_thread.h"
#include "snapshot/rocks/expiry_sweep.h"

namespace holdfast {

class Core;

class HintSweepThread {
 public:
  HintSweepThread(Core& core, snapshot::LiveTier& tier) : core_(core), sweep_(tier) {}

  void Start();
  void Stop() { thread_.Stop(); }
  // The expire cycle reports how many cold keys each of its rounds has deleted. When a mass expiry
  // has ended, the thread cleans up at once, so that the store is idle afterwards.
  void NoteExpired(size_t keys);

 private:
  using Duration = PeriodicThread::Duration;
  void CleanUpAfterExpiry();
  Duration Step();

  Core& core_;
  snapshot::ExpirySweep sweep_;
  Mutex mutex_;
  bool expiry_has_ended_ HF_GUARDED_BY(mutex_) = false;
  uint32_t expired_keys_ HF_GUARDED_BY(mutex_) = 0;
  PeriodicThread thread_;
};

}  // namespace holdfast
