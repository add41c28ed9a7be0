// This class holds the node status that the raft thread last published, for other threads to read.
// It also reports changes of the leader and of the members to the operator's log.
#pragma once

#include <cstdint>

#include "engine/commands/cluster_node.h"
#include "engine/support/mutex.h"
#include "holdfast/logger.h"

namespace holdfast::cluster {

class StatusBoard {
 public:
  explicit StatusBoard(Logger* logger) : logger_(logger) {}  // `logger` may be null.

  // It fills in the view's count of leader changes. Returns true if leader or term changed.
  bool Publish(commands::ClusterView view);
  // Updates only the end of the log, which is cheap enough to do after every entry.
  void PublishLogEnd(uint64_t last_index, uint64_t last_term);
  commands::ClusterView View() const;
  commands::LeaderView Leader() const;

 private:
  void ReportChanges(const commands::ClusterView& before, const commands::ClusterView& now) const;

  Logger* const logger_;
  mutable Mutex mutex_;
  commands::ClusterView view_ HF_GUARDED_BY(mutex_);
  commands::LeaderView leader_ HF_GUARDED_BY(mutex_);
  uint64_t counted_term_ HF_GUARDED_BY(mutex_) = 0;
};

}  // namespace holdfast::cluster
