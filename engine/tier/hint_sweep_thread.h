// The thread that removes stale expiry hints. Each costs a read of its row, so the thread works a
// tenth of the time, or half of it while the index is far too large.
//
// The ColdTier owns it, and starts and stops it once. It reports no errors.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <thread>

#include "engine/support/mutex.h"
#include "snapshot/rocks/expiry_sweep.h"

namespace holdfast {

class Core;

class HintSweepThread {
 public:
  HintSweepThread(Core& core, snapshot::LiveTier& tier) : core_(core), sweep_(tier) {}
  ~HintSweepThread() { Stop(); }
  HintSweepThread(const HintSweepThread&) = delete;
  HintSweepThread& operator=(const HintSweepThread&) = delete;

  void Start();
  void Stop();
  // The expire cycle reports how many cold keys each of its rounds has deleted. When a mass expiry
  // has ended, the thread cleans up at once, so that the store is idle afterwards.
  void NoteExpired(size_t keys);

 private:
  using Duration = std::chrono::steady_clock::duration;
  void CleanUpAfterExpiry();
  Duration Step();
  bool Pause(Duration time);

  Core& core_;
  snapshot::ExpirySweep sweep_;
  Mutex mutex_;
  CondVar changed_;
  bool stop_ HF_GUARDED_BY(mutex_) = false;
  bool expiry_has_ended_ HF_GUARDED_BY(mutex_) = false;
  uint32_t expired_keys_ HF_GUARDED_BY(mutex_) = 0;
  std::thread thread_;
};

}  // namespace holdfast
