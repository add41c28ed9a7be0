// A thread that reports the progress of `cluster import` to the root several times a second. The
// reply says whether `--finish` is waiting. If the import has been aborted, the thread stops it.
//
// The command owns this object, and the constructor's arguments outlive it. Any thread may call it.
// The constructor throws if no thread can be started.
#pragma once

#include <atomic>
#include <string>

#include "engine/support/periodic_thread.h"
#include "server/cluster/cli/leader_channel.h"
#include "server/cluster/import/import_progress.h"

namespace holdfast::cluster {

class ImportHeartbeat {
 public:
  ImportHeartbeat(const RemoteGroups& groups, std::string owner, ImportProgress& progress);

  bool is_finish_wanted() const { return is_finish_wanted_.load(); }

 private:
  void Report();

  LeaderChannel root_;
  const std::string owner_;
  ImportProgress& progress_;
  std::atomic<bool> is_finish_wanted_{false};
  PeriodicThread thread_;
};

}  // namespace holdfast::cluster
