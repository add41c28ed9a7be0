// Active expiry: a background thread that deletes what is due, in small slices, like an ordinary
// writer (admission, lock, DEL in the log). Owned by the Execution; starts stopped. Bounded work:
// at most a quarter of one core, less when little is due.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "engine/execution/memory/cold_expiry.h"
#include "engine/execution/stages/local_expiry_file.h"
#include "engine/keyspace/keyspace.h"
#include "engine/support/periodic_thread.h"

namespace holdfast {

class Core;
class Execution;
struct BackgroundWriter;

class ExpireCycle {
 public:
  explicit ExpireCycle(Execution& execution);
  ~ExpireCycle() { Stop(); }
  ExpireCycle(const ExpireCycle&) = delete;
  ExpireCycle& operator=(const ExpireCycle&) = delete;

  // `look`: see Execution.
  void Start(std::function<void()> look);
  void Stop() { thread_.Stop(); }
  // Keeps the times that clients set on a replica in this directory. Call it while loading.
  void KeepLocalExpiriesIn(const std::string& directory) { local_file_.Open(directory); }
  // DEBUG SET-ACTIVE-EXPIRE.
  std::atomic<bool>& active() { return active_; }

 private:
  struct Due {
    int database;
    std::string key;
  };
  void Step(BackgroundWriter& writer, std::chrono::milliseconds& pause);
  void WatchClock();
  // One round over all shards, within a turn; returns how many keys were deleted.
  size_t Round(BackgroundWriter& writer);
  // The round of a replica, which deletes only what its own clients have given a time.
  size_t LocalRound(BackgroundWriter& writer);
  size_t Delete(BackgroundWriter& writer, keyspace::Shard& shard, Due& due, int64_t budget_ns);
  void CollectDue(keyspace::Shard& shard, UnixMs now_ms);

  Execution& execution_;
  Core& core_;
  std::function<void()> look_;
  ColdExpiry cold_;
  LocalExpiryFile local_file_;
  std::atomic<bool> active_{true};
  std::vector<Due> due_;
  UnixMs seen_wall_ms_ = 0;
  int64_t seen_monotonic_ns_ = 0;
  PeriodicThread thread_;
};

}  // namespace holdfast
