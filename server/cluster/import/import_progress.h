// This class tracks what `cluster import` does and why it waits, for its output and for
// `cluster status`. It tells the threads when to stop. The command owns it; any thread may call it.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "engine/support/mutex.h"
#include "holdfast/result.h"

namespace holdfast::cluster {

class ImportProgress {
 public:
  explicit ImportProgress(std::function<void(std::string_view)> print) : print_(std::move(print)) {}

  // Prints the line at once, and forgets all reasons for waiting.
  void Announce(std::string line) HF_EXCLUDES(mutex_);
  // Prints the line unless another one has just been printed.
  void Update(std::string line) HF_EXCLUDES(mutex_);
  // Prints a new reason. An empty one says that the import no longer waits for this subject.
  void SetObstacle(const std::string& subject, const std::string& reason) HF_EXCLUDES(mutex_);
  std::string Line() const HF_EXCLUDES(mutex_);

  // Check returns this error from now on.
  void Stop(Error error) HF_EXCLUDES(mutex_);
  Status Check() const HF_EXCLUDES(mutex_);

 private:
  const std::function<void(std::string_view)> print_;
  mutable Mutex mutex_;
  std::string line_ HF_GUARDED_BY(mutex_);
  std::string printed_ HF_GUARDED_BY(mutex_);
  std::chrono::steady_clock::time_point next_print_ HF_GUARDED_BY(mutex_);
  std::map<std::string, std::string> obstacles_ HF_GUARDED_BY(mutex_);
  Status stop_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast::cluster
