// Commands that have to wait for the tier (SCAN, KEYS, RANDOMKEY, DEBUG DIGEST over cold keys, EXEC
// of such) or that take long (HGETALL of a million fields), for sessions whose thread must not:
// they run on threads of their own, into a recorded reply, while the session's connection is
// parked; the session's next try takes the reply. The threads start when they are first needed.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <thread>
#include <unordered_map>
#include <vector>

#include "engine/core/event_count.h"
#include "engine/core/retry_schedule.h"
#include "engine/execution/stages/deferred_command.h"
#include "engine/support/mutex.h"

namespace holdfast {

class Execution;

// Owned by the Execution. Any thread.
class Offload {
 public:
  explicit Offload(Execution& execution, size_t most_threads = 4);
  ~Offload() { Stop(); }
  Offload(const Offload&) = delete;
  Offload& operator=(const Offload&) = delete;

  void Submit(std::shared_ptr<DeferredCommand> command);
  // Waits for those that have begun; the others never run. Sessions are gone by now.
  void Stop();
  // For commands that take long: whoever runs them is waited for.
  bool Stopping();

 private:
  struct Job {
    std::shared_ptr<DeferredCommand> command;
    commands::WaitReason probed_for = commands::WaitReason::kNone;  // See RetrySchedule::Due.
    uint64_t epoch = 0;  // The schedule's epoch when the attempt began.
  };

  void Loop();
  void StartAnother() HF_REQUIRES(mutex_);
  void Refuse(DeferredCommand& command);
  Job Next();
  void PutOff(Job job);
  void Requeue(const std::vector<RetrySchedule::Due>& due) HF_REQUIRES(mutex_);

  Execution& execution_;
  const size_t most_threads_;
  // Idle threads sleep here and not on mutex_, because signals are armed under that mutex.
  EventCount events_;
  Mutex mutex_;
  std::deque<Job> waiting_ HF_GUARDED_BY(mutex_);
  // The commands that were parked, by their id in the schedule.
  std::unordered_map<uint64_t, std::shared_ptr<DeferredCommand>> parked_ HF_GUARDED_BY(mutex_);
  RetrySchedule schedule_ HF_GUARDED_BY(mutex_);
  uint64_t last_id_ HF_GUARDED_BY(mutex_) = 0;
  std::vector<std::thread> threads_ HF_GUARDED_BY(mutex_);
  size_t idle_ HF_GUARDED_BY(mutex_) = 0;  // The number of threads that wait for work.
  bool stop_ HF_GUARDED_BY(mutex_) = false;
};

}  // namespace holdfast
