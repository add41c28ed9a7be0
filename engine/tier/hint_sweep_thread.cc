#include "engine/tier/hint_sweep_thread.h"

#include <algorithm>

#include "engine/core/core.h"
#include "engine/keyspace/locked_shards.h"
#include "holdfast/check.h"
#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast {
namespace {

constexpr std::chrono::seconds kIdleHintSweepPause{1};
constexpr std::chrono::milliseconds kShortestHintSweepPause{5};

snapshot::ExpirySweep::Keys CountExpiringKeys(keyspace::Keyspace& keyspace) {
  keyspace::LockedShards none(keyspace);
  snapshot::ExpirySweep::Keys keys;
  for (int database = 0; database < keyspace.databases(); ++database) {
    const keyspace::DatabaseSize size = keyspace.SizeOf(none, database);
    keys.all += size.keys;
    keys.expiring += size.expiring;
  }
  return keys;
}

}  // namespace

void HintSweepThread::Start() {
  HF_CHECK(!thread_.joinable());
  thread_ = NewThread([this] {
    NameThisThread("cold-hints");
    for (Duration pause = kIdleHintSweepPause; Pause(pause);) pause = Step();
  });
}

void HintSweepThread::Stop() {
  {
    const MutexLock lock(mutex_);
    stop_ = true;
  }
  stopped_.NotifyAll();
  if (thread_.joinable()) thread_.join();
}

// Returns the pause before the next step.
HintSweepThread::Duration HintSweepThread::Step() {
  using Backlog = snapshot::ExpirySweep::Backlog;
  if (core_.loading()) return kIdleHintSweepPause;
  const auto started = std::chrono::steady_clock::now();
  const Backlog backlog = sweep_.Step([this] { return CountExpiringKeys(core_.keyspace()); });
  if (backlog == Backlog::kNone) return kIdleHintSweepPause;
  const Duration worked = std::chrono::steady_clock::now() - started;
  return std::clamp<Duration>(backlog == Backlog::kLarge ? worked : 9 * worked,
                              kShortestHintSweepPause, kIdleHintSweepPause);
}

// Returns false once the thread has to stop.
bool HintSweepThread::Pause(Duration time) {
  const auto deadline = std::chrono::steady_clock::now() + time;
  const MutexLock lock(mutex_);
  while (!stop_ && stopped_.WaitUntil(mutex_, deadline)) continue;
  return !stop_;
}

}  // namespace holdfast
