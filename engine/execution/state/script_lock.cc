#include "engine/execution/state/script_lock.h"

#include <thread>

namespace holdfast {

void ScriptLock::Mark(keyspace::LockedShards& locks) {
  HF_DCHECK(running_);
  locks.ForEachHeld([this](keyspace::Shard& shard) {
    if (std::exchange(shard.in_steps, true)) return;
    marked_.push_back({.ref = {}, .shard = &shard, .database = 0});
    if (abortable_) hits_before_.push_back({&shard, shard.counters});
  });
}

bool ScriptLock::Yield(keyspace::LockedShards& locks, int& tries) {
  constexpr int kMostTries = 50;
  HF_CHECK(!running_);
  locks.Release();
  std::this_thread::yield();
  if (++tries < kMostTries) return true;
  keyspace_.NoteOthersWait();
  return false;
}

void ScriptLock::LockMarked(keyspace::LockedShards& locks) {
  HF_CHECK(running_ && !abortable_);
  running_ = false;
  first_key_ = {};
  locks.LockKeys(marked_);
  for (const auto& [shard, before] : hits_before_) shard->counters.TakeBackHits(before);
  hits_before_.clear();
}

void ScriptLock::Unmark() {
  HF_DCHECK(!running_);
  for (const keyspace::KeyHandle& key : marked_) {
    HF_DCHECK(key.shard->lock.Held() && key.shard->in_steps);
    key.shard->in_steps = false;
  }
  marked_.clear();
}

}  // namespace holdfast
