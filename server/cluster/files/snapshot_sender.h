// Answers the requests of peers for the files of this node's newest checkpoint.
//
// The checkpoint is pinned at a peer's first request, so the peer can finish even if newer
// snapshots remove it. One thread uses this class, and its calls block on the disk. An error is
// reported to the logger, and the peer is told that the checkpoint is gone.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "engine/core/core.h"
#include "holdfast/result.h"
#include "server/cluster/files/transfer_report.h"
#include "server/cluster/raft/messages.h"

namespace holdfast::cluster {

// A chunk has this many bytes, or the rest of its file. This is a part of the peer protocol.
inline constexpr uint64_t kSnapshotChunkBytes = uint64_t{1} << 20;

class SnapshotSender {
 public:
  static constexpr int64_t kIdleMs = 60'000;

  // The caller holds the node's lock.
  explicit SnapshotSender(const StoreParts& parts);

  Chunk Answer(NodeId from, const ChunkRequest& request);
  // Closes the checkpoints that no peer has asked for within kIdleMs.
  void CloseIdle();
  // The index of the oldest open checkpoint.
  std::optional<uint64_t> OldestIndex() const;
  // The generation of each peer's open checkpoint.
  std::map<NodeId, CheckpointGeneration> RequestedGenerations() const;

 private:
  class OpenCheckpoint;
  struct Reader {
    std::shared_ptr<OpenCheckpoint> checkpoint;
    int64_t asked_ms = 0;
    bool has_finished = false;
  };

  // These two return null if this node does not have that checkpoint.
  Result<Reader*> ReaderFor(NodeId peer, uint64_t index);
  Result<std::shared_ptr<OpenCheckpoint>> FindOrOpen(uint64_t index);
  Status Fill(NodeId peer, Chunk& chunk);

  const StoreParts parts_;
  TransferReport report_;
  std::map<NodeId, Reader> readers_;  // Each peer fetches one checkpoint at a time.
};

}  // namespace holdfast::cluster
