// The thread that sweeps the pieces of collections and cleans their tables. A sweep of a large
// collection takes seconds, so it does not run with the other housekeeping.
//
// The ColdTier owns it, and starts and stops it once. Errors are left for the next round.
#pragma once

#include <chrono>
#include <thread>

#include "engine/support/mutex.h"
#include "snapshot/rocks/piece_collector.h"

namespace holdfast {

class SweepThread {
 public:
  explicit SweepThread(snapshot::PieceCollector& collector) : collector_(collector) {}
  ~SweepThread() { Stop(); }
  SweepThread(const SweepThread&) = delete;
  SweepThread& operator=(const SweepThread&) = delete;

  void Start();
  void Stop();

 private:
  bool Pause(std::chrono::milliseconds time);

  snapshot::PieceCollector& collector_;
  Mutex mutex_;
  CondVar stopped_;
  bool stop_ HF_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace holdfast
