// Applies a primary's replication stream until the connection ends, and acknowledges it. The
// applied bytes also become the store's backlog, from which its own replicas get them.
//
// An offset is acknowledged only when the store's log covers it, as a client's write would be. The
// link's thread owns this class.
#pragma once

#include <cstdint>
#include <deque>

#include "aof/read/log_batch.h"
#include "engine/commands/persistence.h"
#include "engine/replication/full_sync.h"
#include "engine/replication/primary_stream.h"
#include "holdfast/result.h"

namespace holdfast {

class StreamFollower {
 public:
  // It continues from the writer's position.
  StreamFollower(const LinkParts& parts, const commands::Persistence& persistence);

  // Returns why it has ended. All whole transactions that were received have been applied by then,
  // unless the store could not take them. kUnsupported names a command that cannot be applied.
  Error Run();

 private:
  struct Applied {
    uint64_t log_position = 0;
    uint64_t offset = 0;
  };

  Status Step();
  Status ApplyParsed();
  Status Apply(const aof::LogBatch& batch);
  void Relay(const aof::LogBatch& batch, uint64_t start);
  void NoteRequests(const aof::LogBatch& batch);
  void Acknowledge();
  void ShowReceived();

  const LinkParts parts_;
  const commands::Persistence& persistence_;
  PrimaryStream stream_;
  aof::LogBatch batch_;
  bool has_unparsed_input_ = false;
  std::deque<Applied> unsynced_;  // The oldest one comes first.
  uint64_t covered_offset_ = 0;
  uint64_t synced_offset_ = 0;
  uint64_t requested_offset_ =
      0;  // The primary waits for an acknowledgement of this, unless it is 0.
  int64_t awaits_sync_until_ms_ = 0;  // The primary waits for a sync up to `sync_offset_`.
  uint64_t sync_offset_ = 0;
  int64_t next_ack_ms_ = 0;
};

}  // namespace holdfast
