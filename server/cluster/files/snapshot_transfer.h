// Copies the newest checkpoint of one node to another, a chunk at a time.
//
// The receiver asks for each chunk, so a transfer is never faster than its disk, and it continues
// where it was interrupted. The sender pins the checkpoint for as long as a peer asks for its
// files, so newer snapshots do not disturb it. Both sides use the disk on a thread of this
// class. Any thread may call the methods, and none of them blocks.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "engine/core/core.h"
#include "holdfast/result.h"
#include "server/cluster/raft/messages.h"

namespace holdfast::cluster {

struct TransferProgress {
  uint64_t done_bytes = 0;
  uint64_t total_bytes = 0;
};

class SnapshotTransfer {
 public:
  // These run on the transfer's thread.
  struct Callbacks {
    std::function<void(NodeId to, Message message)> send;
    // IncomingDirectory holds the whole checkpoint, synced and verified. Offers are ignored from
    // now on, until Resume is called.
    std::function<void(const LogPoint& snapshot)> on_received;
  };

  static Result<std::unique_ptr<SnapshotTransfer>> Start(const StoreParts& parts,
                                                         Callbacks callbacks);
  // It joins the thread.
  virtual ~SnapshotTransfer() = default;

  // Begins to fetch that snapshot, unless another transfer is still making progress.
  virtual void OnOffer(NodeId from, const LogPoint& snapshot) = 0;
  virtual void OnRequest(NodeId from, ChunkRequest request) = 0;
  virtual void OnChunk(NodeId from, Chunk chunk) = 0;
  virtual void Resume() = 0;

  // Of the snapshot that is being received. Both numbers are 0 if there is none.
  virtual TransferProgress Progress() const = 0;
  // The index of the oldest snapshot that a peer is fetching, or has fetched within the last
  // minute. That peer is going to need the log from there on.
  virtual std::optional<uint64_t> OldestSentIndex() const = 0;
  // The generation of the snapshot that this peer has asked for within the last minute, if any.
  virtual std::optional<CheckpointGeneration> RequestedGeneration(NodeId peer) const = 0;
};

}  // namespace holdfast::cluster
