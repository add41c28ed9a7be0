// The replication of one store in Redis's protocol. This facade owns the parts, and derives from
// their state which commands the store refuses.
//
//   LinkControl, PrimaryLink   the link to a primary
//   DataSetGuard               which data may replace the store's own
//   ReplicaSet                 the replicas that follow this store
//   StreamHistory              the stream's ID and offset across restarts
//   Failover                   the FAILOVER command
//   LinkCache                  the connections of MIGRATE
//
// The Store owns it. Any thread may call it, except where noted.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "aof/read/log_reader.h"
#include "engine/commands/replication.h"
#include "engine/config/config.h"
#include "engine/replication/data_set_guard.h"
#include "engine/replication/failover.h"
#include "engine/replication/link_cache.h"
#include "engine/replication/link_control.h"
#include "engine/replication/primary_link.h"
#include "engine/replication/replica_set.h"
#include "engine/replication/stream_history.h"
#include "engine/support/mutex.h"

namespace holdfast {

class StoreReplication final : public commands::Replication {
 public:
  struct Callbacks {
    std::function<void()> became_replica;
    // The screen tells whether a library of functions can be loaded.
    std::function<aof::CommandScreen()> make_screen;
  };

  StoreReplication(Execution& execution, StorePersistence& persistence, Callbacks callbacks);

  // The thread that opens the store calls Prepare when the data has been loaded, and Start when
  // the store serves.
  void Prepare();
  void Start();
  // One background thread calls this at least every 100 ms.
  void Tick();
  // Joins all threads. The caller has ended scripts and released the waiters for saves.
  void Stop();
  // Stores the position in the stream. Nothing changes the data any more, and the log is open.
  void Close() { history_.Close(); }

  commands::ReplicationFigures Figures() const override;
  void ResetCounters() override;
  bool Follow(const std::optional<commands::Endpoint>& primary) override;
  void CheckForData(keyspace::LockedShards& locks) override;
  bool AwaitsFirstSync() const override { return control_.AwaitsFirstSync(); }
  std::optional<uint64_t> Settled() const override;
  Status Serve(commands::Session& session,
               const std::optional<commands::ResumeRequest>& resume) override;
  void Acknowledge(uint64_t session_id, uint64_t offset, uint64_t synced_offset) override;
  std::optional<uint64_t> ChangesEnd() const override;
  int64_t CountReplicas(uint64_t offset, bool synced) const override {
    return replicas_.Count(offset, synced);
  }
  void RequestAcknowledgements(bool synced) override;
  bool HasReplicas() const override { return replicas_.HasReplicas(); }
  void AwaitReplicas(const commands::IoTimeout& io_timeout) override {
    replicas_.AwaitReplicas(io_timeout);
  }
  Status BeginFailover(const commands::FailoverRequest& request) override {
    return failover_.Begin(request);
  }
  bool AbortFailover() override { return failover_.Abort("Failover manually aborted"); }
  Result<std::unique_ptr<commands::Link>> Connect(const commands::Endpoint& endpoint,
                                                  const commands::IoTimeout& io_timeout) override;
  void KeepLink(const commands::Endpoint& endpoint, std::unique_ptr<commands::Link> link) override;

 private:
  std::optional<commands::Endpoint> ConfiguredPrimary() const;
  void PrepareStream(bool has_primary);
  void OnRoleChange();
  void UpdateVerdict() HF_EXCLUDES(mutex_);

  Execution& execution_;
  Core& core_;
  StorePersistence& persistence_;
  const Callbacks callbacks_;
  DataSetGuard guard_;
  StreamHistory history_;
  ReplicaSet replicas_;
  Failover failover_;
  LinkControl control_;
  PrimaryLink link_;
  LinkCache migrations_;
  std::vector<config::Subscription> subscriptions_;
  std::atomic<bool> started_{false};
  mutable Mutex mutex_;  // It keeps an older verdict from overwriting a newer one.
  bool is_replica_ HF_GUARDED_BY(mutex_) = false;
  bool was_settled_ HF_GUARDED_BY(mutex_) = true;
};

}  // namespace holdfast
