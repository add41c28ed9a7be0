#include "server/cluster/node/log_flusher.h"

#include <chrono>
#include <utility>

namespace holdfast::cluster {

LogFlusher::LogFlusher(std::shared_ptr<RaftLog> log, DiskWatch& disk_watch,
                       std::function<void()> flushed)
    : log_(std::move(log)), disk_watch_(disk_watch), flushed_(std::move(flushed)) {
  thread_.Start({.name = "raft-log", .step = [this] { return Step(); }});
}

Status LogFlusher::status() const {
  const MutexLock lock(mutex_);
  return status_;
}

Status LogFlusher::Flush() {
  const DiskWatch::Operation operation(disk_watch_);
  return log_->Flush();
}

PeriodicThread::Duration LogFlusher::Step() {
  if (!log_->NeedsFlush()) return std::chrono::seconds(1);
  if (const Status flushed = Flush(); !flushed) {
    thread_.RequestStop();
    const MutexLock lock(mutex_);
    status_ = flushed;
  }
  flushed_();
  return PeriodicThread::kNoPause;
}

}  // namespace holdfast::cluster
