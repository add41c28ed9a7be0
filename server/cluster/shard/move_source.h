// The source's side of a move (M5): it answers the target's pulls. Any thread may call it, and a
// call may wait for the disk. The target learns of an error in the reply, and the root then cancels
// the move.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "engine/commands/slot_map.h"
#include "engine/support/mutex.h"
#include "holdfast/result.h"
#include "server/cluster/shard/group_messages.h"
#include "server/cluster/shard/leader_term.h"
#include "server/cluster/shard/move_store.h"

namespace holdfast::cluster {

class MoveSource {
 public:
  explicit MoveSource(LeaderTerm& term) : term_(term) {}

  // `target_id` is the cluster ID of the sender.
  Result<std::string> Pull(uint64_t target_id, const PullRequest& request) HF_EXCLUDES(mutex_);
  // Releases the checkpoint and the writers after the move has ended.
  void Step() HF_EXCLUDES(mutex_);

 private:
  struct Reading {
    commands::SlotMove move;
    std::unique_ptr<MoveReader> reader = nullptr;
    uint64_t reader_id = 0;
    std::optional<uint64_t> total_keys = std::nullopt;
    uint64_t next_position = 0;
    PullReply last_chunk = {};
    std::string failure = {};
    int writers_percent = 100;
    int64_t pulled_ms = 0;
  };

  // Returns false while the checkpoint is being made.
  Result<bool> ReadChunk(const PullRequest& request) HF_REQUIRES(mutex_);
  void SlowWriters(int percent) HF_REQUIRES(mutex_);
  void EndReading() HF_REQUIRES(mutex_);

  LeaderTerm& term_;
  Mutex mutex_;
  std::optional<Reading> reading_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast::cluster
