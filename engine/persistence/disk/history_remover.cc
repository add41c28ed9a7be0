#include "engine/persistence/disk/history_remover.h"

#include "holdfast/start_thread.h"
#include "holdfast/thread_name.h"

namespace holdfast {

void HistoryRemover::Remove(const std::string& directory, const Superseded& released) {
  if (!Enqueue({directory, released})) RemoveSuperseded(file_system_, directory, released);
}

// A thread that has emptied the queue does not lock the mutex again, so it can be joined here.
bool HistoryRemover::Enqueue(const Removal& removal) {
  const MutexLock lock(mutex_);
  if (is_stopped_) return false;
  if (queue_.empty()) {
    if (thread_.joinable()) thread_.join();
    if (!StartThread(thread_, [this] { Run(); })) return false;
  }
  queue_.push_back(removal);
  return true;
}

Superseded HistoryRemover::Unfinished() const {
  const MutexLock lock(mutex_);
  Superseded all;
  for (const Removal& removal : queue_) {
    const auto& [files, checkpoints] = removal.names;
    all.files.insert(all.files.end(), files.begin(), files.end());
    all.checkpoints.insert(all.checkpoints.end(), checkpoints.begin(), checkpoints.end());
  }
  return all;
}

bool HistoryRemover::Wait() {
  const MutexLock lock(mutex_);
  const bool had_files = !queue_.empty();
  while (!queue_.empty()) finished_.Wait(mutex_);
  return had_files;
}

void HistoryRemover::Stop() {
  const MutexLock lock(mutex_);
  is_stopped_ = true;
  while (!queue_.empty()) finished_.Wait(mutex_);
  if (thread_.joinable()) thread_.join();
}

void HistoryRemover::Run() {
  NameThisThread("disk-remove");
  mutex_.Lock();
  while (!queue_.empty()) {
    const Removal removal = queue_.front();
    mutex_.Unlock();
    RemoveSuperseded(file_system_, removal.directory, removal.names);
    mutex_.Lock();
    queue_.pop_front();
  }
  finished_.NotifyAll();
  mutex_.Unlock();
}

}  // namespace holdfast
