// The thread that removes stale expiry hints. Each costs a read of its row, so the thread works a
// tenth of the time, or half of it while the index is far too large.
//
// The ColdTier owns it, and starts and stops it once. It reports no errors.
#pragma once

#include <chrono>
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

 private:
  using Duration = std::chrono::steady_clock::duration;
  Duration Step();
  bool Pause(Duration time);

  Core& core_;
  snapshot::ExpirySweep sweep_;
  Mutex mutex_;
  CondVar stopped_;
  bool stop_ HF_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace holdfast
