// The replicas of a store. It decides how each one is synchronized, counts their acknowledgements,
// pings them, and frees the backlog some time after the last one has left.
//
// StoreReplication owns it, and any thread may call it. The locks of a sender, of the ChangeFeed
// and of the list of clients are taken under its mutex.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "engine/commands/replication.h"
#include "engine/replication/replica_sender.h"
#include "engine/support/mutex.h"
#include "holdfast/result.h"

namespace holdfast {

class ReplicaSet {
 public:
  ReplicaSet(Core& core, StorePersistence& persistence, StreamHistory& history)
      : core_(core), persistence_(persistence), totals_{.history = history} {}

  // See commands::Replication for the next three.
  Status Serve(commands::Session& session, const std::optional<commands::ResumeRequest>& resume)
      HF_EXCLUDES(mutex_);
  void Acknowledge(uint64_t session_id, uint64_t offset, uint64_t synced_offset)
      HF_EXCLUDES(mutex_);
  int64_t Count(uint64_t offset, bool synced) const HF_EXCLUDES(mutex_);
  // The same goes for these two. Tools that acknowledge nothing are not waited for.
  bool HasReplicas() const HF_EXCLUDES(mutex_);
  void AwaitReplicas(const commands::IoTimeout& io_timeout) HF_EXCLUDES(mutex_);
  // During a pause the request is put off, because it moves the offset.
  void RequestAcknowledgements(bool synced) HF_EXCLUDES(mutex_);
  // Sends new changes as far as that needs no waiting, and leaves the rest to the senders' threads.
  void Deliver() HF_EXCLUDES(mutex_);
  std::vector<commands::ReplicaFigures> List() const HF_EXCLUDES(mutex_);
  // Counts the replicas that are within `min-replicas-max-lag`.
  int64_t CountGood() const HF_EXCLUDES(mutex_);
  void AddFigures(commands::ReplicationFigures& figures) const HF_EXCLUDES(mutex_);
  void ResetCounters() HF_EXCLUDES(mutex_);
  // One background thread calls this at least every 100 ms.
  void Tick() HF_EXCLUDES(mutex_);
  void Stop() HF_EXCLUDES(mutex_);

 private:
  SenderPlan PlanFor(const commands::Session& session, bool sent_psync) const;
  std::vector<commands::ReplicaFigures> ListLagging() const HF_EXCLUDES(mutex_);
  void ReportLagging() const HF_EXCLUDES(mutex_);

  Core& core_;
  StorePersistence& persistence_;
  SenderTotals totals_;
  mutable Mutex mutex_;
  std::map<uint64_t, std::unique_ptr<ReplicaSender>> senders_ HF_GUARDED_BY(mutex_);
  uint64_t full_syncs_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t partial_syncs_ HF_GUARDED_BY(mutex_) = 0;
  uint64_t refused_partial_syncs_ HF_GUARDED_BY(mutex_) = 0;
  std::multiset<int64_t> stop_deadlines_ms_ HF_GUARDED_BY(mutex_);
  std::optional<bool> deferred_request_ HF_GUARDED_BY(mutex_);  // It is true if it asks for a sync.
  int64_t last_ping_ms_ HF_GUARDED_BY(mutex_) = 0;
  // The store has kept its own stream without a replica since this time.
  std::optional<int64_t> unused_since_ms_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast
