// Sends the commands of an import to one group, in numbered batches of which each runs once.
//
// One thread at a time uses it. Its calls wait for as long as the group has no leader or no free
// space, and tell the ImportProgress why. Errors are those of import_output.h.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "holdfast/result.h"
#include "server/cluster/cli/leader_channel.h"
#include "server/cluster/import/import_progress.h"
#include "server/cluster/move/move_stream.h"

namespace holdfast::cluster {

class ImportFeeder {
 public:
  ImportFeeder(const RemoteGroups& groups, const std::string& group, ImportProgress& progress);

  const std::string& group() const { return channel_.group(); }
  // Repeats a request that may run twice, until the leader answers it.
  Result<std::string> Ask(std::span<const std::string_view> request);

  // Forgets the commands and batches of the previous attempt.
  void Reset();
  void Add(const MovedCommand& command) { pending_.Add(command); }
  size_t pending_bytes() const { return pending_.size(); }
  // Returns when the group has committed the pending commands, or soon after `is_cancelled` is set.
  Status Deliver(uint64_t attempt, const std::atomic<bool>& is_cancelled);

 private:
  // It fails with kBusy while the group has no leader.
  Status Connect();
  void WaitBecause(const std::string& reason);

  LeaderChannel channel_;
  const std::string subject_;
  ImportProgress& progress_;
  MoveEncoder pending_;
  uint64_t batches_ = 0;
  uint64_t cluster_id_ = 0;  // It is 0 until the group has been reached.
  int waits_ = 0;            // So many requests in a row have made no progress.
};

}  // namespace holdfast::cluster
