#include "server/cluster/node/store_thread.h"

#include <sched.h>

#include <chrono>
#include <optional>
#include <utility>

#include "engine/core/settings_keeper.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"
#include "server/cluster/files/settled_users.h"
#include "server/cluster/node/leader_announcer.h"
#include "server/cluster/raft/store_effects.h"

namespace holdfast::cluster {
namespace {

// No write waits until a follower has applied it. With this policy the thread keeps its share of
// the processor, but does not preempt the threads that a commit waits for.
void AvoidPreemptingOtherThreads() {
  const sched_param no_priority{};
  if (::sched_getscheduler(0) == SCHED_OTHER)
    static_cast<void>(::sched_setscheduler(0, SCHED_BATCH, &no_priority));
}

}  // namespace

StoreThread::StoreThread(Store& store, StoreRole& role, aof::Wakeup& wakeup,
                         const NodeCallbacks& callbacks, StoreQuestions questions)
    : store_(store),
      role_(role),
      wakeup_(wakeup),
      callbacks_(callbacks),
      questions_(std::move(questions)),
      thread_(NewThread([this] { Run(); })) {}

StoreThread::~StoreThread() {
  stopping_.store(true, std::memory_order_release);
  wakeup_.Notify();
  thread_.join();
}

void StoreThread::ReportReopening(std::string_view reason) const {
  Core& core = store_.core();
  if (role_.log().met_oversized_record()) {
    core.Report(LogLevel::kWarning,
                "The store is reopened, to undo a command that has written more than a cluster "
                "can replicate at once");
  } else if (!reason.empty()) {
    core.Report(LogLevel::kNotice, reason);
  } else {
    core.Report(LogLevel::kNotice,
                "The store is reopened, because this node has lost the leadership while commands "
                "were waiting for a majority");
  }
}

// After an upgrade, only a checkpoint tells a node that starts without its peers of the new level.
void StoreThread::MaintainSettings() {
  constexpr int64_t kIntervalMs = 50;
  const int64_t now_ms = store_.clock().MonotonicMs();
  if (maintained_ms_ > now_ms - kIntervalMs) return;
  maintained_ms_ = now_ms;
  Core& core = store_.core();
  if (core.settings().Maintain()) questions_.request_snapshot();
  const std::optional<SettingsRecord> users = core.settings().TakeSettledUsers();
  if (!users) return;
  if (const Status written = WriteSettledUsers(core.file_system(), core.config(), *users);
      !written) {
    core.Report(LogLevel::kWarning, "The configured users cannot be recorded for the next start: " +
                                        written.error().message);
  }
}

void StoreThread::Run() {
  NameThisThread("raft-apply");
  AvoidPreemptingOtherThreads();
  constexpr std::chrono::milliseconds kPoll(1);
  constexpr std::chrono::milliseconds kIdle(100);
  StoreEffects effects(store_, questions_.note_term);
  LeaderAnnouncer announcer(store_);
  bool leads = false;
  while (!stopping_.load(std::memory_order_acquire)) {
    MaintainSettings();
    const Result<bool> worked = role_.Turn(effects);
    const std::string_view reason =
        worked ? questions_.why_discard() : "The store is closed, because it cannot apply the log";
    if (!reason.empty()) role_.Discard(effects);
    if (const Status survived = worked ? Status() : questions_.survives(worked.error()); !survived)
      return callbacks_.on_failure(survived.error());
    const StoreRole::Phase phase = role_.phase();
    if (phase == StoreRole::Phase::kDiscarded) {
      ReportReopening(reason);
      return callbacks_.on_store_obsolete();
    }
    if (leads != (phase == StoreRole::Phase::kLeading)) {
      leads = !leads;
      questions_.note_leading(leads);
    }
    questions_.poll();
    announcer.Poll();
    if (!*worked) wakeup_.Wait(role_.NeedsPolling() ? kPoll : kIdle);
  }
}

}  // namespace holdfast::cluster
