// Decides when parked commands are tried again. I/O threads, embedded sessions and offload threads
// all use it, so the rules for each reason of waiting are written once.
//
// A command becomes due in one of three ways:
//
// - Its deadline passes.
// - The signal for its reason is notified. This makes all commands with that reason due.
// - It is probed. A probe retries up to kProbeSize commands of a reason, oldest first. Those that
//   fail go to the back of the queue. Each probed command that gets through makes two more due. So
//   a few waiters are all retried at every probe, and many waiters cost no more than a few.
//
// Probes are frequent where no single event ends the wait (memory, disk space). Where there is a
// signal they are slow, and only catch rare causes such as a changed configuration. A pause is
// never probed.
//
// One thread at a time may use a schedule. Times are those of the store's monotonic clock.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <unordered_map>
#include <utility>
#include <vector>

#include "engine/mail/wake_signal.h"
#include "engine/session/wait.h"

namespace holdfast {

class Core;

class RetrySchedule {
 public:
  static constexpr int64_t kNever = commands::WaitState::kNoDeadline;
  static constexpr int64_t kShortestWaitNs = 1'000'000;
  static constexpr int64_t kSlowProbeNs = 100'000'000;
  static constexpr size_t kProbeSize = 16;

  // The caller chooses the id, which identifies a command within this schedule.
  struct Due {
    uint64_t id = 0;
    // If the command was probed and then completes, the caller passes this to TakeFollowers.
    commands::WaitReason probed_for = commands::WaitReason::kNone;
  };

  // `wake` asks the owner to call TakeDue. It has the restrictions of WakeListener::OnWake.
  RetrySchedule(Core& core, std::function<void()> wake);
  ~RetrySchedule();
  RetrySchedule(const RetrySchedule&) = delete;
  RetrySchedule& operator=(const RetrySchedule&) = delete;

  // Schedules a command that has just been parked. Returns false, without scheduling it, if it must
  // be tried again at once because the signal was not armed during the failed attempt.
  [[nodiscard]] bool Add(uint64_t id, const commands::WaitState& wait, int64_t now_ns) {
    return Add(id, wait, now_ns, epoch());
  }
  // This form is for owners whose other threads use the schedule during an attempt. They read
  // epoch() before the attempt.
  [[nodiscard]] bool Add(uint64_t id, const commands::WaitState& wait, int64_t now_ns,
                         uint64_t attempt_epoch);
  uint64_t epoch() const { return epoch_; }

  // Makes the command due at `time_ns` at the latest, whether or not it is scheduled already.
  void RetryBy(uint64_t id, int64_t time_ns);
  // Does nothing if the command is not scheduled.
  void Remove(uint64_t id);

  // The owner calls TakeDue at this time, which may be earlier than necessary.
  int64_t next_ns() const { return next_ns_; }
  // Removes and returns the commands that are due. An owner whose timer has expired passes the time
  // it was set for as `timer_ns`, because the clock of an embedding program may stand still.
  std::vector<Due> TakeDue(int64_t now_ns, int64_t timer_ns = 0);
  // Removes and returns the commands to try after a probed command has completed.
  std::vector<Due> TakeFollowers(commands::WaitReason probed_for);

 private:
  static constexpr size_t kReasons = static_cast<size_t>(commands::WaitReason::kSubscribers) + 1;

  struct Entry {
    commands::WaitReason reason = commands::WaitReason::kNone;
    uint64_t sequence = 0;
    int64_t deadline_ns = kNever;
  };
  // The commands that wait for one reason.
  struct Queue final : mail::WakeListener {
    void OnWake() override {
      notified.store(true, std::memory_order_release);
      (*wake)();
    }

    const std::function<void()>* wake = nullptr;
    std::map<uint64_t, uint64_t> ids;    // The key is the entry's sequence number.
    mail::WakeSignal* signal = nullptr;  // It is null until the queue is first armed.
    std::atomic<bool> notified{false};
    uint64_t armed_epoch = 0;  // It is 0 once TakeDue has seen the notification.
    int64_t release_ns = kNever;
    int64_t earliest_release_ns = 0;
    int64_t probe_ns = kNever;
  };

  Queue& QueueFor(commands::WaitReason reason);
  void TakeDueOf(commands::WaitReason reason, int64_t now_ns, int64_t until_ns,
                 std::vector<Due>& due);
  void TakeOldest(Queue& queue, size_t count, commands::WaitReason probed_for,
                  std::vector<Due>& due);

  Core& core_;
  const std::function<void()> wake_;
  std::unordered_map<uint64_t, Entry> entries_;
  // It maps a deadline and a sequence number to an id, so equal deadlines keep their order.
  std::map<std::pair<int64_t, uint64_t>, uint64_t> deadlines_;
  std::array<Queue, kReasons> queues_;
  uint64_t sequence_ = 0;
  uint64_t epoch_ = 0;  // It counts how often a signal was armed.
  int64_t next_ns_ = kNever;
};

}  // namespace holdfast
