// Collects the changes of one execution, and appends them to the log as one atomic record, and to
// the replication stream. It holds the thread's slot in the log's ring buffer. One thread uses it.
#pragma once

#include <algorithm>
#include <utility>

#include "aof/write/log_front.h"
#include "aof/write/log_ring.h"
#include "engine/commands/context.h"
#include "engine/core/log_handle.h"
#include "engine/execution/state/group_buffer.h"
#include "engine/keyspace/change_log.h"
#include "engine/keyspace/locked_shards.h"
#include "holdfast/check.h"

namespace holdfast {

class LogAppender {
 public:
  LogAppender(LogHandle& log, ChangeFeed& feed) : log_(log), feed_(feed) {}
  ~LogAppender();
  LogAppender(const LogAppender&) = delete;
  LogAppender& operator=(const LogAppender&) = delete;

  // It may wait for a free slot, so it is best called between turns.
  void BorrowSlot();
  // Hands the records of this turn to the log's writer.
  void EndTurn() {
    group_.GiveBackLongBuffers();
    if (std::exchange(appended_, false)) log_.FlushTurn();
    if (std::exchange(fed_, false)) [[unlikely]]
      Deliver();
  }

  GroupBuffer& group() { return group_; }
  // Returns where a command records its changes, or null if neither the log nor a replica
  // needs them. The caller holds the command's locks, which keep the log from being turned on or
  // off.
  keyspace::ChangeLog* ChangeLog() {
    if (log_.feeds_replicas()) [[unlikely]]
      group_.set_for_replicas();
    if (log_.active() == nullptr) return group_.for_replicas() ? &group_ : nullptr;
    if (slot_ == nullptr) [[unlikely]]
      BorrowSlot();  // The log was turned on for the first time during this turn.
    return &group_;
  }
  // Records the command under its original name, because rename-command may differ at the replay.
  void RecordWithOriginalName(int database, const commands::CommandContext& context);

  // Appends what was recorded, and returns the log position that the reply depends on. The caller
  // holds the locks of all keys, so the order in the log is the order of execution.
  aof::LogPosition Append(keyspace::LockedShards& locks) {
    if (group_.for_replicas()) [[unlikely]]
      return AppendAndFeed(locks);
    if (slot_ == nullptr) return 0;
    const aof::LogPosition position = AppendToLog(locks, !group_.Empty());
    group_.Clear();
    return position;
  }

 private:
  void Deliver();
  aof::LogPosition AppendAndFeed(keyspace::LockedShards& locks);
  aof::LogPosition AppendToLog(keyspace::LockedShards& locks, bool has_changes) {
    aof::LogFront& writer = *log_.writer();
    aof::LogPosition position = 0;
    if (has_changes) {
      position = group_.AppendTo(writer, *slot_);
      appended_ = true;
      locks.ForEachHeld([&](keyspace::Shard& shard) {
        HF_DCHECK(shard.log_position <= position);
        shard.log_position = position;
      });
    } else if (locks.visited() || locks.HoldsGate()) {
      position = writer.tail();
    } else {
      locks.ForEachHeld(
          [&](const keyspace::Shard& shard) { position = std::max(position, shard.log_position); });
    }
    return position;
  }

  LogHandle& log_;
  ChangeFeed& feed_;
  aof::LogSlot* slot_ = nullptr;
  bool appended_ = false;  // Something was appended in this turn.
  bool fed_ = false;  // The ChangeFeed has changes of this thread that have not been delivered.
  GroupBuffer group_;
};

}  // namespace holdfast
