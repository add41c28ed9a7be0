// The thread that writes and syncs a node's log. Any thread may call the methods.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <thread>

#include "aof/write/wakeup.h"
#include "engine/support/disk_watch.h"
#include "engine/support/mutex.h"
#include "holdfast/result.h"
#include "server/cluster/log/raft_log.h"

namespace holdfast::cluster {

class LogFlusher {
 public:
  // `flushed` is called after each flush, also after the failed one that ends the thread. The
  // constructor throws if no thread can be started.
  LogFlusher(std::shared_ptr<RaftLog> log, DiskWatch& disk_watch, std::function<void()> flushed);
  ~LogFlusher();
  LogFlusher(const LogFlusher&) = delete;
  LogFlusher& operator=(const LogFlusher&) = delete;

  void WakeIfNeeded() {
    if (log_->NeedsFlush()) wakeup_.Notify();
  }
  Status status() const;

 private:
  void Run();
  Status Flush();

  const std::shared_ptr<RaftLog> log_;
  DiskWatch& disk_watch_;
  const std::function<void()> flushed_;
  aof::Wakeup wakeup_;
  std::atomic<bool> stopping_{false};
  mutable Mutex mutex_;
  Status status_ HF_GUARDED_BY(mutex_);
  std::thread thread_;
};

}  // namespace holdfast::cluster
