// One worker of a parallel replay. Owned by the replay in progress.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "aof/read/log_reader.h"
#include "engine/persistence/replay/replay_item.h"
#include "holdfast/result.h"

namespace holdfast {

class Execution;
class Replayer;

struct ReplayProgress;

class ReplayWorker {
 public:
  // It has the shards whose index, divided by `workers`, leaves the remainder `index`.
  struct Position {
    size_t index = 0;
    size_t workers = 1;
  };

  // `progress`: whose `cancelled` ends the work; null: nobody cancels it.
  ReplayWorker(Execution& execution, const std::vector<aof::LogSource>& sources,
               const ReplayProgress* progress, Position position);
  ~ReplayWorker();  // Finish was called, or what is queued is dropped
  ReplayWorker(const ReplayWorker&) = delete;
  ReplayWorker& operator=(const ReplayWorker&) = delete;

  // Waits while too much is queued.
  void Deal(ReplayShare share);
  // Waits until all that was dealt has been applied.
  void Drain();
  // Applies what is queued, then ends the thread.
  Status Finish();
  bool failed() const { return failed_.load(std::memory_order_relaxed); }

 private:
  // All that is queued is taken at once: the more it is, the less does each cold key cost.
  static constexpr size_t kMaxQueued = 12;
  static constexpr size_t kWindow = 16;  // commands prefetched ahead

  // What is left is not applied.
  bool Stops() const;
  void Run();
  std::deque<ReplayShare> TakeAll();
  void Apply(Replayer& replayer, ReplayShare& share);
  void ApplyItem(Replayer& replayer, const ReplayShare& share, const ReplayItem& item);

  Execution& execution_;
  const Position position_;
  const std::vector<aof::LogSource>& sources_;
  const ReplayProgress* progress_;
  const uint64_t max_held_bytes_;  // or one batch
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<ReplayShare> queue_;
  uint64_t held_bytes_ = 0;  // of batches dealt and not yet applied
  bool finishing_ = false;
  std::atomic<bool> failed_{false};
  Status outcome_;
  std::thread thread_;
};

}  // namespace holdfast
