// Lets a test block the syncs of a simulated disk.
#pragma once

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <string>

#include "tests/sim/simulated_file_system.h"

namespace holdfast::engine_test {

// Holds every sync of the disk between Hold and Release.
class SyncGate {
 public:
  explicit SyncGate(sim::SimulatedFileSystem& disk) {
    disk.set_before_sync([this](const std::string&) {
      std::unique_lock lock(mutex_);
      changed_.wait(lock, [this] { return !held_; });
    });
  }
  void Hold() {
    const std::lock_guard lock(mutex_);
    held_ = true;
  }
  void Release() {
    {
      const std::lock_guard lock(mutex_);
      held_ = false;
      released_.store(true);
    }
    changed_.notify_all();
  }
  bool released() const { return released_.load(); }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  bool held_ = false;
  std::atomic<bool> released_{false};
};

}  // namespace holdfast::engine_test
