#include "engine/tier/sweep_thread.h"

#include <chrono>

#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast {

void SweepThread::Start() {
  HF_CHECK(!thread_.joinable());
  thread_ = NewThread([this] {
    NameThisThread("cold-sweep");
    for (auto pause = snapshot::PiecePace::kLongPause; Pause(pause);) pause = collector_.RunRound();
  });
}

void SweepThread::Stop() {
  {
    const MutexLock lock(mutex_);
    stop_ = true;
  }
  collector_.Cancel();
  stopped_.NotifyAll();
  if (thread_.joinable()) thread_.join();
}

// Returns false once the thread has to stop.
bool SweepThread::Pause(std::chrono::milliseconds time) {
  const auto deadline = std::chrono::steady_clock::now() + time;
  const MutexLock lock(mutex_);
  while (!stop_ && stopped_.WaitUntil(mutex_, deadline)) continue;
  return !stop_;
}

}  // namespace holdfast
