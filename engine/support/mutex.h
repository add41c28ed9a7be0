// A mutex and a condition variable with Clang's thread-safety annotations. Clang checks that each
// member marked HF_GUARDED_BY is used only under its mutex, and that each function marked
// HF_REQUIRES is called only with it. Other compilers ignore the annotations.
//
// Clang does not look into lambdas with the caller's locks in mind, so waits are written as loops:
//
//   const MutexLock lock(mutex_);
//   while (!done_) changed_.Wait(mutex_);
#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>

#ifdef __clang__
#define HF_THREAD_ANNOTATION(annotation) __attribute__((annotation))
#else
#define HF_THREAD_ANNOTATION(annotation)
#endif

#define HF_GUARDED_BY(mutex) HF_THREAD_ANNOTATION(guarded_by(mutex))
#define HF_REQUIRES(...) HF_THREAD_ANNOTATION(requires_capability(__VA_ARGS__))
#define HF_EXCLUDES(...) HF_THREAD_ANNOTATION(locks_excluded(__VA_ARGS__))
#define HF_ACQUIRE(...) HF_THREAD_ANNOTATION(acquire_capability(__VA_ARGS__))
#define HF_TRY_ACQUIRE(...) HF_THREAD_ANNOTATION(try_acquire_capability(__VA_ARGS__))
#define HF_RELEASE(...) HF_THREAD_ANNOTATION(release_capability(__VA_ARGS__))

namespace holdfast {

class HF_THREAD_ANNOTATION(capability("mutex")) Mutex {
 public:
  void Lock() HF_ACQUIRE() { mutex_.lock(); }
  bool TryLock() HF_TRY_ACQUIRE(true) { return mutex_.try_lock(); }
  void Unlock() HF_RELEASE() { mutex_.unlock(); }

 private:
  friend class CondVar;
  std::mutex mutex_;
};

// Holds a mutex until the end of the scope.
class HF_THREAD_ANNOTATION(scoped_lockable) MutexLock {
 public:
  explicit MutexLock(Mutex& mutex) HF_ACQUIRE(mutex) : mutex_(mutex) { mutex_.Lock(); }
  ~MutexLock() HF_RELEASE() { mutex_.Unlock(); }
  MutexLock(const MutexLock&) = delete;
  MutexLock& operator=(const MutexLock&) = delete;

 private:
  Mutex& mutex_;
};

// Each wait may return without a notification, so the caller checks its condition in a loop.
class CondVar {
 public:
  void Wait(Mutex& mutex) HF_REQUIRES(mutex) {
    std::unique_lock lock(mutex.mutex_, std::adopt_lock);
    condition_.wait(lock);  // NOLINT(bugprone-spuriously-wake-up-functions): the caller loops
    lock.release();
  }
  // Returns false if the deadline has passed.
  bool WaitUntil(Mutex& mutex, std::chrono::steady_clock::time_point deadline) HF_REQUIRES(mutex) {
    std::unique_lock lock(mutex.mutex_, std::adopt_lock);
    // NOLINTNEXTLINE(bugprone-spuriously-wake-up-functions): the caller loops
    const std::cv_status status = condition_.wait_until(lock, deadline);
    lock.release();
    return status == std::cv_status::no_timeout;
  }
  void NotifyOne() { condition_.notify_one(); }
  void NotifyAll() { condition_.notify_all(); }

 private:
  std::condition_variable condition_;
};

}  // namespace holdfast
