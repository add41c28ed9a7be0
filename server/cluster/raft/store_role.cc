#include "server/cluster/raft/store_role.h"

#include <algorithm>
#include <utility>

#include "holdfast/check.h"

namespace holdfast::cluster {
namespace {

// Readers wait while entries are applied, so this much is applied at a time.
constexpr uint64_t kApplyBytes = uint64_t{256} << 10;
// A former leader discards its store if commands are still running after this time.
constexpr int64_t kPermitPatienceMs = 500;

}  // namespace

StoreRole::StoreRole(StoreRoleOptions options)
    : options_(std::move(options)), log_(options_.snapshot_index, options_.wake_raft) {}

ClusterRole::Permit StoreRole::TryPermit() {
  const MutexLock lock(mutex_);
  return permit_;
}

void StoreRole::IssuePermits() {
  HF_CHECK(permit_ == nullptr && status_.leader_term == term_);
  phase_ = Phase::kLeading;
  permits_.fetch_add(1, std::memory_order_relaxed);
  permit_ = Permit(this, [this](const void*) {
    permits_.fetch_sub(1, std::memory_order_release);
    options_.wake_raft();
  });
}

bool StoreRole::ServesStaleReads() const {
  const int64_t fresh_at_ms = fresh_at_ms_.load(std::memory_order_acquire);
  if (fresh_at_ms == kNever || phase() != Phase::kFollowing) return false;
  const int64_t most_ms = options_.config->Integer("max-staleness-ms");
  return most_ms == 0 || options_.clock->MonotonicMs() - fresh_at_ms <= most_ms;
}

bool StoreRole::IsFresh(int64_t age_ms) const {
  return phase() != Phase::kDiscarded &&
         fresh_at_ms_.load(std::memory_order_acquire) >= options_.clock->MonotonicMs() - age_ms;
}

void StoreRole::SetFreshAt(int64_t time_ms) {
  if (fresh_at_ms_.exchange(time_ms, std::memory_order_acq_rel) == kNever) log_.NotifyWaiters();
}

bool StoreRole::HoldsLease() const {
  return options_.clock->MonotonicMs() < lease_end_ms_.load(std::memory_order_acquire);
}

StoreRole::Phase StoreRole::phase() const {
  const MutexLock lock(mutex_);
  return phase_;
}

RaftStatus StoreRole::status() const {
  const MutexLock lock(mutex_);
  return status_;
}

// While the log is closed, nothing is known to be gone.
std::optional<uint64_t> StoreRole::LogBytesBetween(uint64_t older, uint64_t newer) const {
  const std::shared_ptr<const RaftLog> log = status().log;
  if (log == nullptr) return 0;
  if (IndexOfCut(older) < log->base_index()) return std::nullopt;
  return log->BytesBetween(IndexOfCut(older), IndexOfCut(std::max(older, newer)));
}

void StoreRole::Publish(const RaftStatus& status) {
  HF_CHECK((status.leader_term == 0) == (status.barrier_index == 0));
  bool wakes = false;
  {
    const MutexLock lock(mutex_);
    if (status == status_) return;
    if (status_.leader_term != 0 && status.leader_term != status_.leader_term)
      lost_at_ms_ = options_.clock->MonotonicMs();
    status_ = status;
    if (phase_ == Phase::kLeading && (status.leader_term != term_ || status.hands_over)) {
      phase_ = Phase::kPausing;
      lease_end_ms_.store(kNever, std::memory_order_release);
      permit_.reset();
    }
    wakes = phase_ != Phase::kLeading;
  }
  if (wakes) options_.wake_store();
}

bool StoreRole::LeadsIn(uint64_t term) const {
  const MutexLock lock(mutex_);
  return term == term_ && (phase_ == Phase::kLeading || phase_ == Phase::kPausing);
}

// A thread requests its confirmation before it drops its permit, so the permits are read first.
bool StoreRole::IsQuiet() const {
  const MutexLock lock(mutex_);
  if (!status_.hands_over) return false;
  return phase_ == Phase::kDiscarded ||
         (permits_.load(std::memory_order_acquire) == 0 && log_.Settled());
}

void StoreRole::SetReplicaPositions(const std::vector<LogPosition>& positions) {
  {
    const MutexLock lock(mutex_);
    if (positions == replica_positions_) return;
    replica_positions_ = positions;
  }
  log_.NotifyWaiters();
}

int64_t StoreRole::CountReplicas(LogPosition position) const {
  const MutexLock lock(mutex_);
  return std::ranges::count_if(replica_positions_,
                               [position](LogPosition stored) { return stored >= position; });
}

bool StoreRole::NeedsPolling() const { return phase() == Phase::kPausing || log_.CutIsWanted(); }

Result<bool> StoreRole::Turn(RoleEffects& effects) {
  RaftStatus status;
  Phase phase = Phase::kFollowing;
  {
    const MutexLock lock(mutex_);
    status = status_;
    phase = phase_;
  }
  if (log_.met_oversized_record()) {
    Discard(effects);
    return false;
  }
  if (phase == Phase::kFollowing) return Follow(status, effects);
  return phase == Phase::kPausing && FinishPause(effects);
}

Result<bool> StoreRole::Follow(const RaftStatus& status, RoleEffects& effects) {
  // A change without a permit would be a bug. A store that has one must not follow.
  if (!log_.Settled()) {
    Discard(effects);
    return false;
  }
  // The script lock is not fair, and a snapshot would wait for as long as entries keep coming.
  if (status.log == nullptr || log_.CutIsWanted() || options_.stands_in) return false;
  const uint64_t applied = log_.reached_index();
  if (applied < status.commit_index) {
    const auto read = status.log->Read(applied + 1, status.commit_index, kApplyBytes);
    // The raft thread salvages the log, and the leader then sends these entries again.
    if (!read && status.log->damage()) return false;
    if (!read) return std::unexpected(read.error());
    const std::vector<Entry>& entries = *read;
    HF_CHECK(!entries.empty() && applied + entries.size() <= status.commit_index);
    uint64_t bytes = 0;
    for (const Entry& entry : entries) bytes += entry.payload.size();
    HF_TRY_STATUS(effects.Apply(applied + 1, entries, [&](bool whole) {
      // A checkpoint of this store would have changes beyond the index that it claims.
      if (!whole) return log_.GiveUp();
      log_.Reach(log_.tail(), applied + entries.size(), entries.back().term, bytes);
    }));
    return true;
  }
  if (status.leader_term == 0 || applied < status.barrier_index || !TryLead(status.leader_term))
    return false;
  log_.NotifyWaiters();
  effects.BeginLeading(status.leader_term);
  return true;
}

bool StoreRole::TryLead(uint64_t term) {
  const MutexLock lock(mutex_);
  if (phase_ != Phase::kFollowing || status_.leader_term != term || status_.hands_over)
    return false;
  HF_CHECK(term > term_);
  term_ = term;
  IssuePermits();
  return true;
}

bool StoreRole::FinishPause(RoleEffects& effects) {
  bool resumed = false;
  bool waited_long = false;
  {
    const MutexLock lock(mutex_);
    resumed = status_.leader_term == term_;
    if (resumed && status_.hands_over) return false;
    if (resumed) IssuePermits();
    waited_long = options_.clock->MonotonicMs() - lost_at_ms_ > kPermitPatienceMs;
  }
  if (resumed) {
    log_.NotifyWaiters();
    return true;
  }
  const bool commands_run = permits_.load(std::memory_order_acquire) != 0;
  if (!log_.Settled() || (commands_run && waited_long)) {
    Discard(effects);
    return false;
  }
  if (commands_run) return false;
  effects.EndLeading();
  {
    const MutexLock lock(mutex_);
    HF_CHECK(phase_ == Phase::kPausing && permit_ == nullptr);
    phase_ = Phase::kFollowing;
    replica_positions_.clear();
  }
  log_.NotifyWaiters();
  return true;
}

void StoreRole::Discard(RoleEffects& effects) {
  Phase before = Phase::kFollowing;
  {
    const MutexLock lock(mutex_);
    before = std::exchange(phase_, Phase::kDiscarded);
    lease_end_ms_.store(kNever, std::memory_order_release);
    permit_.reset();
  }
  log_.GiveUp();
  if (before == Phase::kLeading || before == Phase::kPausing) effects.EndLeading();
}

}  // namespace holdfast::cluster
