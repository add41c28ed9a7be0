// Verifies the node's newest checkpoint when there is a reason to doubt it, so that a damaged one
// is not sent to other nodes again and again. A receiver does not say why it discards a snapshot,
// so a transfer that begins anew is such a reason.
//
// The HealthMonitor owns it. Any thread may call it, except where noted. A verification that cannot
// be completed is repeated later.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "engine/core/core.h"
#include "engine/support/mutex.h"
#include "server/cluster/raft/messages.h"

namespace holdfast::cluster {

class CheckpointCheck {
 public:
  explicit CheckpointCheck(const StoreParts& parts) : parts_(parts) {}

  // Only the raft thread calls this.
  void NoteRequest(NodeId from, const ChunkRequest& request);
  void Request() { requested_.store(true); }
  // The next verification begins without a pause, and one that is under way does not count.
  void RequestNow() { urgent_.store(true); }
  // A verified checkpoint has replaced the damaged one.
  void ForgetDamage();
  // Returns what is wrong with the checkpoint, or an empty text.
  std::string damage() const;

  // One thread calls this from time to time. It may read the whole checkpoint, and gives up when
  // `keep_going` returns false. It returns true if it has just found the checkpoint sound.
  bool RunIfDue(const std::function<bool()>& keep_going);

 private:
  struct Fetcher {
    int64_t asked_ms = 0;
    uint64_t snapshot_index = 0;
    int attempts = 0;  // It has asked this often for the metadata of that snapshot.
    bool asked_for_files = false;
  };

  Result<std::string> NewestPath() const;

  const StoreParts parts_;
  std::atomic<bool> requested_{false};
  std::atomic<bool> urgent_{false};
  std::map<NodeId, Fetcher> fetchers_;  // The raft thread uses this.
  // The thread that calls RunIfDue uses these three.
  int64_t next_run_ms_ = INT64_MIN;
  std::optional<std::string> corrupt_path_;  // Reading this checkpoint again would not help.
  bool failed_before_ = false;

  mutable Mutex mutex_;
  std::string damage_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast::cluster
