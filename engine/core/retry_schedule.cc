#include "engine/core/retry_schedule.h"

#include <algorithm>

#include "engine/core/change_feed.h"
#include "engine/core/core.h"
#include "holdfast/check.h"

namespace holdfast {

using commands::WaitReason;

namespace {

// A retry that waits for memory searches for victims, which is slow when all of them are on their
// way to the tier. A full probe would take the processor from the threads that write them.
constexpr size_t kMemoryProbeSize = 2;

struct WakeRule {
  mail::WakeSignal* signal = nullptr;
  int64_t probe_interval_ns = RetrySchedule::kNever;
  // A signal that can be notified at a high rate releases its waiters no more often than this.
  int64_t release_interval_ns = 0;
};

WakeRule WakeRuleFor(Core& core, WaitReason reason) {
  constexpr int64_t kFast = RetrySchedule::kShortestWaitNs;
  constexpr int64_t kSlow = RetrySchedule::kSlowProbeNs;
  switch (reason) {
    case WaitReason::kNone:
    case WaitReason::kColdKeys:
    case WaitReason::kKeys:
    case WaitReason::kOtherThread:
    case WaitReason::kForwarded:
    case WaitReason::kReader:
      return {};
    case WaitReason::kReplicas:
      return {.signal = &core.feed().progress()};
    case WaitReason::kLogSync:
      return {.signal = &core.log().progress(), .probe_interval_ns = kSlow};
    case WaitReason::kLogBacklog:
      // A rewrite that throttles writers gives no signal when it has caught up.
      return {.signal = &core.log().progress(),
              .probe_interval_ns = core.log().WriterIsBehind() ? kSlow : kFast,
              .release_interval_ns = kFast};
    case WaitReason::kLeader:
      // No signal tells that the leader accepts connections again.
      return {.signal = &core.log().progress(), .probe_interval_ns = 10 * kFast};
    case WaitReason::kDiskSpace:
      // Slowed writers get a new grant as often as every 16 ms, and should not miss much of it.
      return {.probe_interval_ns = 2 * kFast};
    case WaitReason::kMemory:
      // Each retry evicts keys itself, and the limit on a stall is only checked by a retry.
      return {.probe_interval_ns = kFast};
    case WaitReason::kPause:
      return {.signal = &core.clients().pause_changed()};
    case WaitReason::kScript:
      return {.signal = &core.keyspace().steps_ended(),
              .probe_interval_ns = kSlow,
              .release_interval_ns = kFast};
    case WaitReason::kSubscribers:
      return {.signal = &core.pubsub().drained(), .probe_interval_ns = kSlow};
  }
  return {};
}

}  // namespace

RetrySchedule::RetrySchedule(Core& core, std::function<void()> wake)
    : core_(core), wake_(std::move(wake)) {
  HF_CHECK(wake_ != nullptr);
  for (Queue& queue : queues_) queue.wake = &wake_;
}

RetrySchedule::~RetrySchedule() {
  for (Queue& queue : queues_) {
    if (queue.signal != nullptr) queue.signal->Disarm(queue);
  }
}

RetrySchedule::Queue& RetrySchedule::QueueFor(WaitReason reason) {
  HF_DCHECK(static_cast<size_t>(reason) < kReasons);
  return queues_[static_cast<size_t>(reason)];
}

bool RetrySchedule::Add(uint64_t id, const commands::WaitState& wait, int64_t now_ns,
                        uint64_t attempt_epoch) {
  HF_CHECK(wait.reason != WaitReason::kNone);
  HF_DCHECK(!entries_.contains(id) && attempt_epoch <= epoch_);
  const WakeRule rule = WakeRuleFor(core_, wait.reason);
  Queue& queue = QueueFor(wait.reason);
  if (rule.signal != nullptr && queue.armed_epoch == 0) {
    queue.signal = rule.signal;
    queue.armed_epoch = ++epoch_;
    rule.signal->Arm(queue);
  }
  if (queue.armed_epoch > attempt_epoch) return false;
  if (rule.signal != nullptr || rule.probe_interval_ns != kNever) {
    entries_[id] = {.reason = wait.reason, .sequence = ++sequence_};
    queue.ids.emplace(sequence_, id);
  }
  if (rule.probe_interval_ns != kNever) {
    queue.probe_ns = std::min(queue.probe_ns, now_ns + rule.probe_interval_ns);
    next_ns_ = std::min(next_ns_, queue.probe_ns);
  }
  // The executor reads the clock less often, so it may not yet agree that a deadline has passed.
  if (wait.deadline_ns != kNever) RetryBy(id, std::max(wait.deadline_ns, now_ns + kShortestWaitNs));
  return true;
}

void RetrySchedule::RetryBy(uint64_t id, int64_t time_ns) {
  HF_DCHECK(time_ns != kNever);
  Entry& entry = entries_[id];
  if (entry.sequence == 0) entry.sequence = ++sequence_;
  if (entry.deadline_ns <= time_ns) return;
  deadlines_.erase({entry.deadline_ns, entry.sequence});
  entry.deadline_ns = time_ns;
  deadlines_[{time_ns, entry.sequence}] = id;
  next_ns_ = std::min(next_ns_, time_ns);
}

void RetrySchedule::Remove(uint64_t id) {
  const auto found = entries_.find(id);
  if (found == entries_.end()) return;
  const Entry& entry = found->second;
  const size_t places = deadlines_.erase({entry.deadline_ns, entry.sequence}) +
                        QueueFor(entry.reason).ids.erase(entry.sequence);
  HF_CHECK(places > 0);
  entries_.erase(found);
}

std::vector<RetrySchedule::Due> RetrySchedule::TakeDue(int64_t now_ns, int64_t timer_ns) {
  HF_DCHECK(timer_ns != kNever);
  const int64_t until_ns = std::max(now_ns, timer_ns);
  std::vector<Due> due;
  while (!deadlines_.empty() && deadlines_.begin()->first.first <= until_ns) {
    due.push_back({.id = deadlines_.begin()->second});
    Remove(due.back().id);
  }
  next_ns_ = kNever;
  for (size_t reason = 0; reason < kReasons; ++reason)
    TakeDueOf(static_cast<WaitReason>(reason), now_ns, until_ns, due);
  if (!deadlines_.empty()) next_ns_ = std::min(next_ns_, deadlines_.begin()->first.first);
  HF_DCHECK(!entries_.empty() || next_ns_ == kNever);
  return due;
}

void RetrySchedule::TakeDueOf(WaitReason reason, int64_t now_ns, int64_t until_ns,
                              std::vector<Due>& due) {
  Queue& queue = QueueFor(reason);
  if (queue.notified.exchange(false, std::memory_order_acquire)) {
    HF_DCHECK(queue.armed_epoch != 0);
    queue.armed_epoch = 0;
    queue.release_ns = queue.earliest_release_ns;
  }
  if (!queue.ids.empty() && queue.release_ns <= until_ns) {
    queue.earliest_release_ns = now_ns + WakeRuleFor(core_, reason).release_interval_ns;
    TakeOldest(queue, queue.ids.size(), WaitReason::kNone, due);
  } else if (!queue.ids.empty() && queue.probe_ns <= until_ns) {
    queue.probe_ns = now_ns + WakeRuleFor(core_, reason).probe_interval_ns;
    TakeOldest(queue, reason == WaitReason::kMemory ? kMemoryProbeSize : kProbeSize, reason, due);
  }
  if (queue.ids.empty()) queue.release_ns = queue.probe_ns = kNever;
  next_ns_ = std::min({next_ns_, queue.release_ns, queue.probe_ns});
}

std::vector<RetrySchedule::Due> RetrySchedule::TakeFollowers(WaitReason probed_for) {
  std::vector<Due> due;
  TakeOldest(QueueFor(probed_for), 2, probed_for, due);
  return due;
}

void RetrySchedule::TakeOldest(Queue& queue, size_t count, WaitReason probed_for,
                               std::vector<Due>& due) {
  for (; count > 0 && !queue.ids.empty(); --count) {
    due.push_back({.id = queue.ids.begin()->second, .probed_for = probed_for});
    Remove(due.back().id);
  }
}

}  // namespace holdfast
