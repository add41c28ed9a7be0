// Reads the cold keys of upcoming commands together, for a thread that applies a log. Looking at
// the commands costs time, so it does that only after a command has had to read the tier.
//
// It pins nothing, so it keeps neither a large value in memory nor the error of a damaged key. A
// command reads for itself whatever is missing when it runs, and then finds it in the page cache.
// One thread uses this class, under no shard's lock.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "aof/read/log_batch.h"
#include "engine/execution/state/thread_state.h"

namespace holdfast {

class ColdPrefetcher {
 public:
  explicit ColdPrefetcher(ThreadState& thread) : thread_(thread) {}

  // From now on it reads only the shards whose index leaves this remainder. Other threads apply the
  // other shards, and must not be handed a read that failed before they repaired its table.
  void LimitToShards(size_t divisor, size_t remainder) {
    divisor_ = divisor;
    remainder_ = remainder;
  }

  // The caller is about to apply so many commands. If the result is true, it first adds these and
  // the following ones while WantsMore, and then calls Read.
  bool IsDueBefore(size_t commands) {
    if (covered_ >= commands) {
      covered_ -= commands;
      return false;
    }
    if (windows_left_ == 0 && thread_.loader.blocking_reads() == reads_seen_) [[likely]]
      return false;
    BeginWindow(commands);
    return true;
  }
  bool WantsMore() const { return window_.size() < kWindowCommands + next_commands_; }
  // The arguments must stay valid until Read returns. They need not be a valid command.
  void Add(int64_t database, std::span<const std::string_view> args);
  // Adds the commands of a batch from the index `first` on, while WantsMore.
  void AddFrom(const aof::LogBatch& batch, size_t first);
  void Read();
  // Call it if the next commands are not those that were added.
  void ForgetWindow() { covered_ = 0; }

 private:
  static constexpr size_t kWindowCommands = 256;

  struct Upcoming {
    int64_t database;
    std::span<const std::string_view> args;
  };

  void BeginWindow(size_t commands);

  ThreadState& thread_;
  std::vector<Upcoming> window_;
  size_t divisor_ = 1;
  size_t remainder_ = 0;
  size_t next_commands_ = 0;
  size_t covered_ = 0;  // So many of the next commands have been looked at.
  int windows_left_ = 0;
  uint64_t reads_seen_ = 0;
};

}  // namespace holdfast
