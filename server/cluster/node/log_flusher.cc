#include "server/cluster/node/log_flusher.h"

#include <chrono>
#include <utility>

#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast::cluster {

LogFlusher::LogFlusher(std::shared_ptr<RaftLog> log, DiskWatch& disk_watch,
                       std::function<void()> flushed)
    : log_(std::move(log)),
      disk_watch_(disk_watch),
      flushed_(std::move(flushed)),
      thread_(NewThread([this] { Run(); })) {}

LogFlusher::~LogFlusher() {
  stopping_.store(true, std::memory_order_release);
  wakeup_.Notify();
  thread_.join();
}

Status LogFlusher::status() const {
  const MutexLock lock(mutex_);
  return status_;
}

Status LogFlusher::Flush() {
  const DiskWatch::Operation operation(disk_watch_);
  return log_->Flush();
}

void LogFlusher::Run() {
  NameThisThread("raft-log");
  while (!stopping_.load(std::memory_order_acquire)) {
    if (!log_->NeedsFlush()) {
      wakeup_.Wait(std::chrono::seconds(1));
      continue;
    }
    const Status flushed = Flush();
    if (!flushed) {
      const MutexLock lock(mutex_);
      status_ = flushed;
    }
    flushed_();
    if (!flushed) return;
  }
}

}  // namespace holdfast::cluster
