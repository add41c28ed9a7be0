// LinkControl holds the state that the thread of the link to a primary shares with all others: the
// requested primary, whether the thread still has data of the previous one, and its statistics.
//
// A request is *settled* once it has taken effect. REPLICAOF NO ONE is settled only after the
// thread has applied what it has received, because a client's write must not be overwritten by
// older data. Any thread may call this class. Only the lock of the PositionKeeper is taken under
// its mutex.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "engine/commands/replication.h"
#include "engine/core/primary_position.h"
#include "engine/support/mutex.h"

namespace holdfast {

class LinkControl {
 public:
  struct Job {
    uint64_t number = 0;  // Each request has the next number.
    std::optional<commands::Endpoint> primary;
    bool settled = true;
    bool may_resume = true;  // It is false if the stream has a command that cannot be applied.
  };

  LinkControl(PositionKeeper& position, bool in_cluster)
      : position_(position), in_cluster_(in_cluster) {}

  // See commands::Replication for these two.
  bool Request(const std::optional<commands::Endpoint>& primary) HF_EXCLUDES(mutex_);
  std::optional<uint64_t> Settled() const HF_EXCLUDES(mutex_);
  // A standalone store starts with this primary. Unlike a request, that is no operator's order.
  void Configure(const std::optional<commands::Endpoint>& primary) HF_EXCLUDES(mutex_);
  // Whether an operator has asked for the current primary, and the link has not been up since.
  bool IsOrdered() const HF_EXCLUDES(mutex_);
  // The store has had a primary's data since it was last a primary itself.
  void NoteSynchronized() HF_EXCLUDES(mutex_);
  // Whether the store is a standalone replica for which that is not so.
  bool IsUnsynchronized() const HF_EXCLUDES(mutex_);
  // A store that has had data since the last request does not count as empty again. A writable
  // replica would otherwise stop answering some time after a client has deleted its last key.
  void NoteEmpty(bool is_empty) HF_EXCLUDES(mutex_);
  // See commands::Replication.
  bool AwaitsFirstSync() const HF_EXCLUDES(mutex_);
  // Makes a replica copy all data again. Returns false if the store follows no primary.
  bool RequestFullSync() HF_EXCLUDES(mutex_);
  // Takes over the primary that a cluster has recorded. A request that is not settled stays, unless
  // `drops_request` is set because this node does not lead.
  void FollowCluster(bool drops_request) HF_EXCLUDES(mutex_);
  // Whether the store has a primary, or is still finishing with one.
  bool IsReplica() const HF_EXCLUDES(mutex_);
  commands::LinkFigures Figures() const HF_EXCLUDES(mutex_);
  void Close() HF_EXCLUDES(mutex_);

  // The link's thread calls the remaining methods.
  // Waits until there is something to do. Returns nothing if the store is closing.
  std::optional<Job> AwaitJob() HF_EXCLUDES(mutex_);
  // The sleep ends early if there is another request.
  void Sleep(const Job& job, std::chrono::milliseconds duration) HF_EXCLUDES(mutex_);
  bool IsCurrent(const Job& job) const HF_EXCLUDES(mutex_);
  bool closing() const HF_EXCLUDES(mutex_);
  // The thread may change the store only between these two calls. The first one fails if the job is
  // no longer wanted, unless the thread is changing the store already.
  bool BeginChanges(const Job& job) HF_EXCLUDES(mutex_);
  void EndChanges() HF_EXCLUDES(mutex_);
  void Settle(const Job& job, uint64_t log_position) HF_EXCLUDES(mutex_);
  // The link is up, which uses up the operator's order.
  void Establish(const Job& job) HF_EXCLUDES(mutex_);
  // Whether the last attempt has refused the primary's data. The thread goes on trying.
  void SetRefused(const Job& job, bool refused) HF_EXCLUDES(mutex_);
  // The link stays down until the next request.
  void Halt(const Job& job) HF_EXCLUDES(mutex_);

  template <typename Change>
  void UpdateFigures(const Change& change) HF_EXCLUDES(mutex_) {
    const MutexLock lock(mutex_);
    change(figures_);
  }

 private:
  void Replace(const std::optional<commands::Endpoint>& primary) HF_REQUIRES(mutex_);

  PositionKeeper& position_;
  const bool in_cluster_;
  mutable Mutex mutex_;
  CondVar changed_;
  Job job_ HF_GUARDED_BY(mutex_);
  uint64_t settled_position_ HF_GUARDED_BY(mutex_) = 0;
  bool changing_ HF_GUARDED_BY(mutex_) = false;
  bool halted_ HF_GUARDED_BY(mutex_) = false;
  bool refused_ HF_GUARDED_BY(mutex_) = false;
  bool ordered_ HF_GUARDED_BY(mutex_) = false;
  bool synchronized_ HF_GUARDED_BY(mutex_) = false;
  bool empty_ HF_GUARDED_BY(mutex_) = false;
  bool had_data_ HF_GUARDED_BY(mutex_) = false;
  bool closing_ HF_GUARDED_BY(mutex_) = false;
  commands::LinkFigures figures_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast
