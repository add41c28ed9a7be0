// Removes released history in the background. Removing gigabytes takes seconds, and slowed writers
// would stand still if the measurement of the disk waited for that.
//
// Any thread may call it. Its thread exists only while there are files to remove. Nothing here
// fails: what cannot be removed now is removed at the next start.
#pragma once

#include <deque>
#include <string>
#include <thread>

#include "engine/persistence/directory/log_catalog.h"
#include "engine/support/mutex.h"
#include "holdfast/file_system.h"

namespace holdfast {

class HistoryRemover {
 public:
  explicit HistoryRemover(FileSystem& file_system) : file_system_(file_system) {}
  ~HistoryRemover() { Stop(); }
  HistoryRemover(const HistoryRemover&) = delete;
  HistoryRemover& operator=(const HistoryRemover&) = delete;

  // After Stop, or if no thread can be started, it removes the files before it returns.
  void Remove(const std::string& directory, const Superseded& released) HF_EXCLUDES(mutex_);
  // Returns the names that may still exist.
  Superseded Unfinished() const HF_EXCLUDES(mutex_);
  // Blocks until all files are gone. Returns false if none was left.
  bool Wait() HF_EXCLUDES(mutex_);
  void Stop() HF_EXCLUDES(mutex_);

 private:
  struct Removal {
    std::string directory;
    Superseded names;
  };

  bool Enqueue(const Removal& removal) HF_EXCLUDES(mutex_);
  void Run() HF_EXCLUDES(mutex_);

  FileSystem& file_system_;
  mutable Mutex mutex_;
  CondVar finished_;
  // The thread works on the first one, and ends when it has emptied the queue.
  std::deque<Removal> queue_ HF_GUARDED_BY(mutex_);
  std::thread thread_ HF_GUARDED_BY(mutex_);
  bool is_stopped_ HF_GUARDED_BY(mutex_) = false;
};

}  // namespace holdfast
