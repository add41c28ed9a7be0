#include "engine/tier/key_counter.h"

#include <algorithm>

#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/locked_shards.h"
#include "holdfast/check.h"

namespace holdfast {

bool KeyCounter::IsOverdue() {
  const MutexLock lock(mutex_);
  return asking_since_ && Clock::now() - *asking_since_ >= kLongestWait;
}

// Blind writes are held off only while somebody waits, because each then costs its client a read.
void KeyCounter::Settle(keyspace::LockedShards& locks) {
  HF_CHECK(locks.HoldsNothing());
  const Clock::time_point deadline = Clock::now() + kLongestWait;
  const keyspace::ExactCounts::Looking looking(keyspace_.exact_counts());
  while (HasUnknownKeys(locks) && AskAndWait(deadline)) continue;
}

bool KeyCounter::HasUnknownKeys(keyspace::LockedShards& locks) const {
  for (int database = 0; database < keyspace_.databases(); ++database) {
    if (keyspace_.SizeOf(locks, database).unknown != 0) return true;
  }
  return false;
}

// Returns false if the caller should not ask again. A question that is already running shortens
// the wait, so that callers who queue behind each other do not wait for a second each.
bool KeyCounter::AskAndWait(Clock::time_point deadline) {
  const MutexLock lock(mutex_);
  if (stopped_ || Clock::now() >= deadline || !StartThread()) return false;
  if (asking_since_) deadline = std::min(deadline, *asking_since_ + kLongestWait);
  const uint64_t request = ++requests_;
  thread_.Wake();
  while (answered_requests_ < request) {
    if (Clock::now() >= deadline) return false;
    answered_.WaitUntil(mutex_, deadline);
  }
  return !has_failed_;
}

bool KeyCounter::StartThread() {
  const auto step = [this] {
    Ask();
    return PeriodicThread::kUntilWoken;
  };
  return thread_.started() || thread_.TryStart({.name = "key-count", .step = step}).has_value();
}

void KeyCounter::Ask() {
  uint64_t request = 0;
  {
    const MutexLock lock(mutex_);
    if (requests_ == answered_requests_) return;
    request = requests_;
    asking_since_ = Clock::now();
  }
  keyspace::LockedShards none(keyspace_);
  Status asked;
  for (int database = 0; database < keyspace_.databases() && asked; ++database) {
    if (keyspace_.SizeOf(none, database).unknown != 0)
      asked = keyspace_.exact_counts().AskForUnknown(database);
  }
  const MutexLock lock(mutex_);
  answered_requests_ = request;
  has_failed_ = !asked;
  asking_since_.reset();
  answered_.NotifyAll();
}

void KeyCounter::Stop() {
  {
    const MutexLock lock(mutex_);
    stopped_ = true;
  }
  thread_.Stop();
}

}  // namespace holdfast
