// Connects one store with the node's consensus. It is the store's ClusterRole, and it decides when
// the store follows, leads, or has to be discarded.
//
//   following -> leading    This node is the leader, and the store has applied its barrier.
//   leading -> pausing      The leadership is lost or is being handed over. No permits are given.
//   pausing -> leading      The hand-over has failed.
//   pausing -> following    All permits are back, and everything was committed.
//   any -> discarded        The store holds changes or replies that may never be committed.
//
// The raft thread calls Publish, and one other thread calls Turn. Any thread may call the rest.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "engine/config/config.h"
#include "engine/core/cluster_role.h"
#include "engine/support/mutex.h"
#include "holdfast/clock.h"
#include "server/cluster/log/raft_log.h"
#include "server/cluster/raft/replicated_log.h"

namespace holdfast::cluster {

// What the raft thread knows after a turn.
struct RaftStatus {
  std::shared_ptr<const RaftLog> log;  // It is null while the node takes no part in the cluster.
  uint64_t commit_index = 0;
  uint64_t leader_term = 0;    // It is 0 unless this node is the leader.
  uint64_t barrier_index = 0;  // The store may lead once it has applied this entry.
  bool hands_over = false;
  bool operator==(const RaftStatus&) const = default;
};

// The effects of a change of role on the store, which the thread that calls Turn carries out.
class RoleEffects {
 public:
  virtual ~RoleEffects() = default;
  // Applies entries that begin at `first_index`. `ended` is called before a snapshot can begin, and
  // learns whether all of them were applied.
  virtual Status Apply(uint64_t first_index, std::span<const Entry> entries,
                       const std::function<void(bool)>& ended) = 0;
  virtual void BeginLeading(uint64_t term) = 0;
  // It is called when no command runs as on a leader any more, or when the store is discarded.
  virtual void EndLeading() = 0;
};

struct StoreRoleOptions {
  commands::ClusterNode* node = nullptr;
  const config::Config* config = nullptr;
  Clock* clock = nullptr;
  uint64_t snapshot_index = 0;  // The store opens with the entries up to here.
  std::function<void()> wake_raft;
  std::function<void()> wake_store;  // Turn has to be called.
  bool stands_in = false;            // The store is empty, and neither follows nor leads.
};

class StoreRole final : public ClusterRole {
 public:
  enum class Phase : uint8_t { kFollowing, kLeading, kPausing, kDiscarded };

  explicit StoreRole(StoreRoleOptions options);

  ReplicatedLog& log() override { return log_; }
  commands::ClusterNode& node() override { return *options_.node; }
  Permit TryPermit() override;
  bool ServesStaleReads() const override;
  bool HoldsLease() const override;
  void RequestConfirmation(uint64_t position) override { log_.RequestConfirmation(position); }
  std::optional<uint64_t> LogBytesBetween(uint64_t older, uint64_t newer) const override;
  void KeepLogAfter(uint64_t oldest) override { oldest_index_.store(IndexOfCut(oldest)); }

  // ---- by the raft thread
  // The newest entry in the store's oldest checkpoint. It is 0 until the store has reported that.
  uint64_t oldest_checkpoint_index() const { return oldest_index_.load(); }
  void Publish(const RaftStatus& status);
  // Whether the ring's records are to become entries of this term.
  bool LeadsIn(uint64_t term) const;
  // Whether no command can add to the log or wait for it, until `hands_over` is taken back.
  bool IsQuiet() const;
  void SetLeaseEnd(int64_t end_ms) { lease_end_ms_.store(end_ms, std::memory_order_release); }
  // The store had applied all that was committed at this time.
  void SetFreshAt(int64_t time_ms);
  // For each other member, the position of the ring up to which it has stored the log.
  void SetReplicaPositions(const std::vector<LogPosition>& positions);

  // ---- by the store's thread
  // Returns true if it has done something, and is to be called again at once. It also has to be
  // called every few milliseconds while NeedsPolling. After an error the store must not be used.
  Result<bool> Turn(RoleEffects& effects);
  bool NeedsPolling() const;
  void Discard(RoleEffects& effects);

  Phase phase() const;
  RaftStatus status() const;
  // Whether the store is in use, and has applied all that was committed at most `age_ms` ago.
  bool IsFresh(int64_t age_ms) const;
  int64_t CountReplicas(LogPosition position) const;

 private:
  static constexpr int64_t kNever = INT64_MIN;

  Result<bool> Follow(const RaftStatus& status, RoleEffects& effects);
  bool FinishPause(RoleEffects& effects);
  bool TryLead(uint64_t term);
  void IssuePermits() HF_REQUIRES(mutex_);

  const StoreRoleOptions options_;
  ReplicatedLog log_;
  // Each time that the store begins or resumes leading, it has a new shared permit. This counts
  // those that still have a holder.
  std::atomic<int> permits_{0};
  std::atomic<int64_t> lease_end_ms_{kNever};
  std::atomic<int64_t> fresh_at_ms_{kNever};
  std::atomic<uint64_t> oldest_index_{0};

  mutable Mutex mutex_;
  RaftStatus status_ HF_GUARDED_BY(mutex_);
  Phase phase_ HF_GUARDED_BY(mutex_) = Phase::kFollowing;
  uint64_t term_ HF_GUARDED_BY(mutex_) = 0;       // It leads or has led in this term.
  int64_t lost_at_ms_ HF_GUARDED_BY(mutex_) = 0;  // The node stopped leading at this time.
  std::vector<LogPosition> replica_positions_ HF_GUARDED_BY(mutex_);
  Permit permit_ HF_GUARDED_BY(mutex_);  // It is null unless the phase is kLeading.
};

}  // namespace holdfast::cluster
