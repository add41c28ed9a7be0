// The part of the replication stream that has not been sent to one replica yet.
//
// A full synchronization can take hours, and a replica can stall at any time. All but the newest
// megabytes of its stream are therefore moved from the ChangeFeed to nameless files. These
// count against the volume but not against `max-disk`, and are given up before the store itself
// lacks space. If the disk cannot take the first file, the stream stays in the feed.
//
// A ReplicaSender owns it, and its thread calls it except where noted. An error says why the
// replica has to be disconnected.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "engine/core/change_feed.h"
#include "engine/replication/chunk_spool.h"
#include "engine/support/mutex.h"
#include "holdfast/result.h"

namespace holdfast {

class Core;
class DiskLimit;

class WaitingStream {
 public:
  static constexpr size_t kPieceBytes = 128 << 10;

  // With `resumes`, the feed has the reader already. `replica` is a name for the server's log.
  WaitingStream(Core& core, const DiskLimit& disk, uint64_t reader, bool resumes,
                std::string replica);

  // See ChangeFeed::Attach. Any thread may call it before the first Read, and it does not block. A
  // further call starts the stream over.
  PrimaryPosition Attach(uint8_t features) HF_EXCLUDES(mutex_);
  // Frees the files and the reader's place in the feed.
  void Detach() HF_EXCLUDES(mutex_);

  // Returns the next bytes. While nothing has been moved to the disk, this does not block, and
  // another thread may call it under the lock under which Spill is called.
  Result<ChangeFeed::Piece> Read();
  // Moves bytes to the disk. If the volume is short of space, it fails only if `yields_space`.
  Status Spill(bool yields_space) HF_EXCLUDES(mutex_);
  // Fails if the feed has disconnected the reader.
  Status CheckFeed() HF_EXCLUDES(mutex_);
  // Applies `client-output-buffer-limit replica`. Its default counts only the bytes in memory.
  Status CheckOutputLimit() HF_EXCLUDES(mutex_);

  // Any thread may call this.
  uint64_t disk_bytes() const { return disk_bytes_.load(std::memory_order_relaxed); }

 private:
  Result<ChangeFeed::Piece> ReadFeed(size_t most_bytes) HF_EXCLUDES(mutex_);
  Result<SpoolFile> CreateFile() const;
  void ClearSpool();
  Status CheckVolume() const;
  Status HandleLackOfSpace(const Error& error);

  Core& core_;
  const DiskLimit& disk_;
  const uint64_t reader_;
  const std::string replica_;
  std::optional<ChunkSpool> spool_;  // It is never absent. Its bytes precede those in the feed.
  uint64_t spool_log_position_ = 0;
  std::atomic<uint64_t> disk_bytes_{0};
  bool has_warned_ = false;
  std::optional<int64_t> over_soft_limit_since_ms_;

  Mutex mutex_;  // The feed's mutex is taken under it.
  bool attached_ HF_GUARDED_BY(mutex_);
  bool spool_is_outdated_ HF_GUARDED_BY(mutex_) = false;
};

}  // namespace holdfast
