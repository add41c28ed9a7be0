// A ReplicaOutput sends bytes to one replica. Writing never blocks.
//
// A plain socket is written directly, so that the thread which made a change can send it before it
// replies to its client. With TLS the bytes go to the connection's I/O thread instead.
//
// A ReplicaSender owns it, and lets one thread at a time write.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>

#include "holdfast/memory.h"
#include "holdfast/result.h"

namespace holdfast {

class Core;

class ReplicaOutput {
 public:
  // It takes over `socket`, which is -1 if the bytes must go through the session's connection.
  ReplicaOutput(Core& core, uint64_t session_id, int socket)
      : core_(core), session_id_(session_id), socket_(socket) {}
  ~ReplicaOutput() { Close(); }
  ReplicaOutput(const ReplicaOutput&) = delete;
  ReplicaOutput& operator=(const ReplicaOutput&) = delete;

  // Writes the bytes of the block from `start` on, and returns how many of them it has taken.
  Result<size_t> Write(const BlockRef& block, size_t start);
  // Waits a moment after Write has not taken everything. Only the sender's thread calls these two.
  void AwaitRoom();
  void Close();

 private:
  Result<size_t> WriteToSocket(const BlockRef& block, size_t start);
  Result<size_t> PassToConnection(const BlockRef& block);

  Core& core_;
  const uint64_t session_id_;
  int socket_;
  std::deque<BlockRef> unsent_;  // The connection may still refer to these blocks.
  uint64_t unsent_bytes_ = 0;
  std::chrono::microseconds pause_{0};
};

}  // namespace holdfast
