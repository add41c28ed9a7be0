#include "engine/execution/offload.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "engine/core/core.h"
#include "engine/execution/execution.h"
#include "engine/execution/executor.h"
#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast {

Offload::Offload(Execution& execution, size_t most_threads)
    : execution_(execution),
      most_threads_(most_threads),
      schedule_(execution.core(), [this] { events_.NotifyAll(); }) {}

void Offload::Submit(std::shared_ptr<DeferredCommand> command) {
  {
    const MutexLock lock(mutex_);
    HF_CHECK(!stop_);
    if (idle_ <= waiting_.size() && threads_.size() < most_threads_) StartAnother();
    if (!threads_.empty()) waiting_.push_back({.command = std::exchange(command, nullptr)});
  }
  events_.NotifyOne();
  if (command != nullptr) Refuse(*command);
}

// If no thread can be started, the existing threads do all the work.
void Offload::StartAnother() {
  std::thread thread;
  if (StartThread(thread, [this] { Loop(); })) threads_.push_back(std::move(thread));
}

void Offload::Refuse(DeferredCommand& command) {
  command.Refuse("ERR this command needs a thread of its own, but the system has none left");
  command.LeaveUndone(execution_.core().keyspace());
  command.Finish();
}

void Offload::Stop() {
  std::vector<std::thread> threads;
  {
    const MutexLock lock(mutex_);
    stop_ = true;
    threads.swap(threads_);
  }
  events_.NotifyAll();
  for (std::thread& thread : threads) thread.join();
  std::deque<Job> undone;
  {
    const MutexLock lock(mutex_);
    undone.swap(waiting_);
    for (auto& [id, command] : parked_) {
      schedule_.Remove(id);
      undone.push_back({.command = std::move(command)});
    }
    parked_.clear();
  }
  for (const Job& job : undone) job.command->LeaveUndone(execution_.core().keyspace());
}

bool Offload::Stopping() {
  const MutexLock lock(mutex_);
  return stop_;
}

// Waits for a command to run. The job has none if the threads are stopping.
Offload::Job Offload::Next() {
  int64_t timer_ns = 0;
  for (bool has_slept = false;; has_slept = true) {
    const uint64_t count = events_.Read();
    int64_t now_ns = 0;
    int64_t next_ns = RetrySchedule::kNever;
    {
      const MutexLock lock(mutex_);
      if (has_slept) --idle_;
      if (stop_) return {};
      if (!parked_.empty()) {
        now_ns = execution_.core().clock().MonotonicNs();
        Requeue(schedule_.TakeDue(now_ns, timer_ns));
        next_ns = schedule_.next_ns();
      }
      if (!waiting_.empty()) {
        Job job = std::move(waiting_.front());
        waiting_.pop_front();
        job.epoch = schedule_.epoch();
        // This thread may be busy for long, so an idle one takes over the timer and other work.
        if (idle_ > 0 && (!parked_.empty() || !waiting_.empty())) events_.NotifyOne();
        return job;
      }
      ++idle_;
    }
    const std::chrono::nanoseconds timeout(next_ns - now_ns);
    timer_ns = events_.SleepsThrough(count, timeout) ? next_ns : 0;
  }
}

void Offload::Loop() {
  NameThisThread("offload");
  Executor executor(execution_);
  while (true) {
    Job job = Next();
    if (job.command == nullptr) return;
    if (job.command->abandoned()) {
      job.command->LeaveUndone(execution_.core().keyspace());
      continue;
    }
    executor.BeginTurn();
    const bool ran = executor.RunOffloaded(*job.command);
    executor.EndTurn();
    if (!ran) {
      PutOff(std::move(job));
      continue;
    }
    job.command->Finish();
    if (job.probed_for == commands::WaitReason::kNone) continue;
    const MutexLock lock(mutex_);
    Requeue(schedule_.TakeFollowers(job.probed_for));
  }
}

// Other commands run while this one is parked.
void Offload::PutOff(Job job) {
  commands::WaitState wait = job.command->session().wait;
  // A command whose client has disconnected is dropped only when it is due.
  constexpr int64_t kLongestWaitNs = 1'000'000'000;
  wait.deadline_ns =
      std::min(wait.deadline_ns, execution_.core().clock().MonotonicNs() + kLongestWaitNs);
  // The other reasons need a connection, which the session of an offloaded command does not have.
  HF_DCHECK(wait.reason >= commands::WaitReason::kLogBacklog);
  const MutexLock lock(mutex_);
  if (schedule_.Add(++last_id_, wait, execution_.core().clock().MonotonicNs(), job.epoch)) {
    parked_.emplace(last_id_, std::move(job.command));
  } else {
    waiting_.push_back({.command = std::move(job.command)});
  }
}

void Offload::Requeue(const std::vector<RetrySchedule::Due>& due) {
  for (const RetrySchedule::Due& each : due) {
    auto node = parked_.extract(each.id);
    HF_CHECK(!node.empty());
    waiting_.push_back({.command = std::move(node.mapped()), .probed_for = each.probed_for});
  }
}

}  // namespace holdfast
