// FAILOVER on a standalone primary. It holds all writes, waits until a replica has the whole
// stream, and makes this store a replica of that one. The link then sends PSYNC with the option
// FAILOVER, which promotes the other server. Writes are held until it has answered.
//
// StoreReplication owns it, and any thread may call it. Its mutex comes before the configuration's.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/commands/replication.h"
#include "engine/support/mutex.h"
#include "holdfast/result.h"

namespace holdfast {

class Core;
class ReplicaSet;

class Failover {
 public:
  Failover(Core& core, ReplicaSet& replicas) : core_(core), replicas_(replicas) {}

  // The message of an error is the reply.
  Status Begin(const commands::FailoverRequest& request) HF_EXCLUDES(mutex_);
  // Returns false if there is no failover. The store is a primary again afterwards.
  bool Abort(std::string_view reason) HF_EXCLUDES(mutex_);
  // One background thread calls this at least every 100 ms.
  void Tick() HF_EXCLUDES(mutex_);
  // The link reports the target's answer to PSYNC, which is empty if the answer was lost.
  void NoteAnswer(std::string_view reply) HF_EXCLUDES(mutex_);
  // The link has failed before it could send PSYNC.
  void NoteUnreachable(std::string_view reason) HF_EXCLUDES(mutex_);
  commands::FailoverState state() const { return state_; }

 private:
  Status CheckTarget(const commands::FailoverRequest& request) const;
  void HandOver(const commands::Endpoint& target) HF_REQUIRES(mutex_);
  void GiveUp(std::string_view reason) HF_REQUIRES(mutex_);
  void End() HF_REQUIRES(mutex_);

  Core& core_;
  ReplicaSet& replicas_;
  std::atomic<commands::FailoverState> state_{commands::FailoverState::kNone};
  Mutex mutex_;
  commands::FailoverRequest request_ HF_GUARDED_BY(mutex_);
  int64_t started_ms_ HF_GUARDED_BY(mutex_) = 0;
  bool answer_was_lost_ HF_GUARDED_BY(mutex_) = false;
};

}  // namespace holdfast
