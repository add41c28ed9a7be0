// The thread that writes and syncs a node's log. The raft thread owns this object, and any thread
// may call its methods. The first error ends the thread, and `status` returns it.
#pragma once

#include <functional>
#include <memory>

#include "engine/support/disk_watch.h"
#include "engine/support/mutex.h"
#include "engine/support/periodic_thread.h"
#include "holdfast/result.h"
#include "server/cluster/log/raft_log.h"

namespace holdfast::cluster {

class LogFlusher {
 public:
  // `flushed` is called after each flush, also after the failed one that ends the thread. The
  // constructor throws if no thread can be started.
  LogFlusher(std::shared_ptr<RaftLog> log, DiskWatch& disk_watch, std::function<void()> flushed);

  void WakeIfNeeded() {
    if (log_->NeedsFlush()) thread_.Wake();
  }
  Status status() const;

 private:
  PeriodicThread::Duration Step();
  Status Flush();

  const std::shared_ptr<RaftLog> log_;
  DiskWatch& disk_watch_;
  const std::function<void()> flushed_;
  mutable Mutex mutex_;
  Status status_ HF_GUARDED_BY(mutex_);
  PeriodicThread thread_;
};

}  // namespace holdfast::cluster
