// Lets threads sleep until an event, without holding the lock that guards their condition. A thread
// reads the count, checks its condition, and then waits for the count to change.
//
// Any thread may call any method. No other lock is taken under this class's mutex.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "engine/support/mutex.h"

namespace holdfast {

class EventCount {
 public:
  uint64_t Read() {
    const MutexLock lock(mutex_);
    return count_;
  }
  void NotifyOne() {
    Increment();
    changed_.NotifyOne();
  }
  void NotifyAll() {
    Increment();
    changed_.NotifyAll();
  }
  // Returns true if the whole timeout has passed without an event. A very long wait may end early.
  bool SleepsThrough(uint64_t count, std::chrono::nanoseconds timeout) {
    constexpr std::chrono::nanoseconds kLongest = std::chrono::hours(1);
    const auto deadline = std::chrono::steady_clock::now() + std::min(timeout, kLongest);
    const MutexLock lock(mutex_);
    while (count_ == count) {
      if (!changed_.WaitUntil(mutex_, deadline)) return count_ == count && timeout <= kLongest;
    }
    return false;
  }

 private:
  void Increment() {
    const MutexLock lock(mutex_);
    ++count_;
  }

  Mutex mutex_;
  CondVar changed_;
  uint64_t count_ HF_GUARDED_BY(mutex_) = 0;
};

}  // namespace holdfast
