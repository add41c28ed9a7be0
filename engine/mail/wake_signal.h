// Tells waiting threads that a condition of the store has changed, such as the end of a pause.
//
// A waiter that finds the condition false calls Arm, checks the condition once more, and only then
// sleeps. The thread that changes the condition calls Notify afterwards. Arm and Notify both
// exchange the same atomic flag, so either the second check sees the change or Notify sees the
// waiter. This needs no fence, and the condition itself may be read and written with relaxed order.
//
// Any thread may call any method, with any lock held that listeners do not take.
#pragma once

#include <atomic>
#include <mutex>
#include <vector>

#include "engine/support/mutex.h"

namespace holdfast::mail {

class WakeListener {
 public:
  virtual ~WakeListener() = default;
  // Runs on the notifying thread, under a lock. It may only record the event and wake its thread.
  virtual void OnWake() = 0;
};

class WakeSignal {
 public:
  // The next Notify calls the listener once. The listener must not be armed already.
  void Arm(WakeListener& listener) HF_EXCLUDES(mutex_);
  // After this call the listener is not running and will not be called.
  void Disarm(WakeListener& listener) HF_EXCLUDES(mutex_);
  // This costs one atomic exchange if no listener is armed.
  void Notify() HF_EXCLUDES(mutex_) {
    if (armed_.exchange(false, std::memory_order_acq_rel)) [[unlikely]]
      CallListeners();
  }

 private:
  void CallListeners() HF_EXCLUDES(mutex_);

  std::atomic<bool> armed_{false};
  Mutex mutex_;
  std::vector<WakeListener*> listeners_ HF_GUARDED_BY(mutex_);
};

// A mutex for std::unique_lock that notifies a signal whenever it is unlocked. It serves threads
// that must not block on it.
class SignalingMutex {
 public:
  void lock() { mutex_.lock(); }
  bool try_lock() { return mutex_.try_lock(); }
  void unlock() {
    mutex_.unlock();
    unlocked_.Notify();
  }
  WakeSignal& unlocked() { return unlocked_; }

 private:
  std::mutex mutex_;
  WakeSignal unlocked_;
};

}  // namespace holdfast::mail
