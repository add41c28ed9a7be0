#include "engine/support/periodic_thread.h"

#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast {

void PeriodicThread::Wakeup::Notify() {
  if (!pending_.exchange(true)) Interrupt();
}

// The caller has set a flag. Taking the mutex ensures that the thread either sees that flag or is
// already waiting.
void PeriodicThread::Wakeup::Interrupt() {
  {
    const MutexLock lock(mutex_);
  }
  changed_.NotifyAll();
}

void PeriodicThread::Start(Task task) {
  HF_CHECK(!started() && task.step != nullptr);
  thread_ = NewThread([this, own_task = std::move(task)] { Run(own_task); });
}

Status PeriodicThread::TryStart(Task task) {
  return WithThreads([&]() -> Status {
    Start(std::move(task));
    return {};
  });
}

std::function<void()> PeriodicThread::Waker() const {
  return [wakeup = wakeup_] { wakeup->Notify(); };
}

void PeriodicThread::RequestStop() {
  stopping_.store(true);
  wakeup_->Interrupt();
}

void PeriodicThread::Stop() {
  RequestStop();
  if (started()) thread_.join();
}

void PeriodicThread::Run(const Task& task) {
  NameThisThread(task.name);
  for (Duration pause = task.first_pause; Pause(pause, /*ends_on_wake=*/true);) {
    // Unlike a store, the exchange lets the step see all that the callers of Wake have written.
    wakeup_->pending_.exchange(false);
    pause = task.step();
  }
  if (task.at_end) task.at_end();
}

// Returns false once the thread has to stop.
bool PeriodicThread::Pause(Duration time, bool ends_on_wake) {
  if (time <= kNoPause) return !stopping();
  const auto began = std::chrono::steady_clock::now();
  Wakeup& wakeup = *wakeup_;
  const MutexLock lock(wakeup.mutex_);
  while (!stopping() && !(ends_on_wake && wakeup.pending_.load())) {
    if (time == kUntilWoken) {
      wakeup.changed_.Wait(wakeup.mutex_);
    } else if (!wakeup.changed_.WaitUntil(wakeup.mutex_, began + time)) {
      break;
    }
  }
  return !stopping();
}

}  // namespace holdfast
