// A thread that repeats a step until it is stopped. Each step returns the pause before the next
// one, and Wake ends that pause early.
//
// The owner declares it after the members that the step uses, so that it stops before they are
// destroyed. Start, TryStart, started and Stop must not run at the same time, and the step must not
// call Stop. Any thread may call the other methods. A stop is final, even if it precedes the start.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <string_view>
#include <thread>
#include <utility>

#include "engine/support/mutex.h"
#include "holdfast/result.h"

namespace holdfast {

class PeriodicThread {
 public:
  using Duration = std::chrono::steady_clock::duration;
  static constexpr Duration kNoPause = Duration::zero();
  static constexpr Duration kUntilWoken = Duration::max();

  // The thread destroys the two functions, and whatever they have captured, before it ends.
  struct Task {
    std::string_view name;  // It must be a constant.
    std::function<Duration()> step;
    Duration first_pause = kNoPause;
    std::function<void()> at_end = nullptr;  // The thread calls it last, even if no step has run.
  };

  // Wakes a thread on behalf of callers that may outlive it. One thread at a time waits on it.
  class Wakeup {
   public:
    void Notify();

   private:
    friend class PeriodicThread;
    void Interrupt();

    std::atomic<bool> pending_{false};
    Mutex mutex_;
    CondVar changed_;
  };

  explicit PeriodicThread(std::shared_ptr<Wakeup> wakeup = std::make_shared<Wakeup>())
      : wakeup_(std::move(wakeup)) {}
  ~PeriodicThread() { Stop(); }
  PeriodicThread(const PeriodicThread&) = delete;
  PeriodicThread& operator=(const PeriodicThread&) = delete;

  // If the system cannot start a thread, Start throws as NewThread does, and TryStart returns the
  // error. Either may then be called again.
  void Start(Task task);
  Status TryStart(Task task);
  bool started() const { return thread_.joinable(); }

  // Makes a step begin after this call, without a pause. Several calls may share that step, and a
  // repeated call costs one atomic exchange.
  void Wake() { wakeup_->Notify(); }
  // Returns a function that calls Wake, and that remains callable after this object is destroyed.
  std::function<void()> Waker() const;

  // Lets the running step finish, and prevents further ones. It does not wait.
  void RequestStop();
  // Requests the stop, and waits until the thread has ended.
  void Stop();
  // A long step checks this, or the result of Sleep, so that it can end early.
  bool stopping() const { return stopping_.load(); }
  // Pauses inside a step. Only a stop ends the pause early, and the result is then false.
  bool Sleep(Duration time) { return Pause(time, /*ends_on_wake=*/false); }

 private:
  void Run(const Task& task);
  bool Pause(Duration time, bool ends_on_wake);

  const std::shared_ptr<Wakeup> wakeup_;
  std::atomic<bool> stopping_{false};
  std::thread thread_;
};

}  // namespace holdfast
