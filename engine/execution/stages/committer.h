// Ends an execution. Under its locks, it serves blocked clients, appends the changes to the log and
// delivers notifications. Once the locks are released, it wakes the threads concerned.
// One thread uses it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "engine/execution/stages/blocked_clients.h"
#include "engine/execution/state/thread_state.h"
#include "engine/keyspace/key_access.h"
#include "engine/keyspace/locked_shards.h"
#include "holdfast/check.h"

namespace holdfast {

class Committer {
 public:
  explicit Committer(ThreadState& thread) : thread_(thread), blocked_(thread) {}

  BlockedClients& blocked() { return blocked_; }

  // Returns the log position that the reply depends on. Notifications also depend on `seen`, the
  // position of what the client has read before.
  [[gnu::always_inline]] aof::LogPosition Commit(keyspace::KeyAccess& access,
                                                 keyspace::LockedShards& locks, uint64_t seen = 0) {
    HF_DCHECK(!thread_.script.running());
    if (thread_.notifier.HasReadyKeys()) [[unlikely]]
      blocked_.ServeReadyKeys(access, locks);
    const aof::LogPosition position = thread_.log.Append(locks);
    if (blocked_.HasServed()) [[unlikely]]
      blocked_.SetLogPosition(position);
    if (thread_.notifier.HasPending()) [[unlikely]]
      thread_.notifier.Deliver(std::max(position, seen));
    return position;
  }
  void CommitFor(commands::Session& session, keyspace::KeyAccess& access,
                 keyspace::LockedShards& locks) {
    const bool writes = !thread_.log.group().Empty();
    if (writes && thread_.core.write_verdict().CountsBytes()) [[unlikely]]
      ChargeLoggedEffects();
    const aof::LogPosition position = Commit(access, locks, session.log_position);
    session.log_position = std::max(session.log_position, position);
    if (writes) session.written_position = position;
  }

  // It follows every execution, even one that was parked. The caller holds no lock.
  void Finish() {
    thread_.loader.Unpin();
    WakeOthers();
  }
  void WakeOthers() {
    if (blocked_.MustWake()) [[unlikely]]
      blocked_.Wake();
    if (thread_.notifier.HasPending()) [[unlikely]]
      thread_.notifier.WakeReceivers();
  }

 private:
  // A script or SPOP can log far more than the arguments with which it was admitted.
  void ChargeLoggedEffects() {
    const uint64_t logged = thread_.log.group().encoded_bytes();
    const uint64_t counted = std::exchange(thread_.admitted_log_bytes, 0);
    if (logged > counted) thread_.core.write_verdict().ChargeLogged(logged - counted);
  }

  ThreadState& thread_;
  BlockedClients blocked_;
};

}  // namespace holdfast
