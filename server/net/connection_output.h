// The replies and pushes that a connection has yet to send, and the log positions that they wait
// for. Output is first written, then sealed with the log position that it depends on, and released
// when the log covers that position. Only released output is sent.
//
// The Connection owns it. Only its I/O thread uses it, but any thread may read the published sizes.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/mail/mailbox.h"
#include "engine/resp/held_pushes.h"
#include "engine/resp/output_queue.h"
#include "engine/resp/resp_reply.h"
#include "engine/session/session.h"
#include "holdfast/memory.h"

namespace holdfast::server {

class ConnectionOutput {
 public:
  explicit ConnectionOutput(const commands::Session& session)
      : session_(session), reply_(queue_, session), held_(queue_, session) {}

  RespReply& reply() { return reply_; }
  // Writes the pushes that were held back for the reply that has just been written.
  void FinishReply() { held_.Flush(); }
  // Writes bytes between two replies, such as a line for MONITOR.
  void AppendPush(std::string_view bytes) { queue_.Append(bytes); }
  // Writes bytes for a replica. The block is held until it has been sent, which paces their sender.
  void AppendStream(const BlockRef& block) { queue_.AppendBlock(block, block->view()); }
  // These two may hold the push back. See HeldPushes.
  void AppendMessage(const BlockRef& text);
  void AppendInvalidation(const mail::Letter& letter);
  // Writes a part of a reply from the leader. Invalidations are held back until its end.
  void AppendPartialReply(std::string_view bytes) {
    in_partial_reply_ = true;
    queue_.Append(bytes);
  }
  void BeginPartialReply() { in_partial_reply_ = true; }
  void EndPartialReply();
  bool InPartialReply() const { return in_partial_reply_; }
  size_t PostponedBytes() const { return postponed_.size(); }

  // The output that has been written so far may be sent once the log covers `position`.
  // Returns false if there is no new output.
  bool Seal(uint64_t position);
  void Release(uint64_t covered);
  bool WaitsForLog() const { return !waits_.empty(); }
  // Returns the oldest log position that output waits for, or UINT64_MAX if there is none.
  uint64_t OldestWait() const { return waits_.empty() ? UINT64_MAX : waits_.front().position; }
  // The output that the log covers up to `covered` is still sent, and `replacement` takes the place
  // of all other output. Only the first call has an effect.
  void Fail(uint64_t covered, std::string replacement);
  bool failed() const { return failed_; }
  // Discards all unsent output and frees its memory.
  void Drop();

  // Returns true if there is released output. After Fail, it adds the replacement when that is due.
  bool PrepareToSend() { return queue_.sent() < released_ || (failed_ && ReplaceRest()); }
  // Fills `parts` with the next pieces of released output, and returns their number.
  size_t ReleasedParts(std::span<std::string_view> parts) const {
    return queue_.Unsent(released_, parts);
  }
  void MarkSent(uint64_t bytes) { queue_.MarkSent(bytes); }
  void FreeIfEmpty() { queue_.FreeIfEmpty(); }

  uint64_t sent() const { return queue_.sent(); }
  uint64_t UnsentBytesOfBlock() const { return queue_.UnsentBytesOfBlock(); }
  uint64_t UnsentBytes() const { return queue_.UnsentBytes(); }
  // The unsent bytes of messages whose memory is shared with other connections.
  uint64_t SharedBytes() const { return queue_.SharedBytes(); }
  uint64_t BytesWaitingForLog() const {
    return waits_.empty() ? 0 : sealed_ - std::max(released_, queue_.sent());
  }

  // Updates the published sizes. `channel_bytes` are the unsent bytes in the TLS channel.
  void PublishSizes(uint64_t channel_bytes) {
    const uint64_t shared = SharedBytes();
    published_bytes_.store(UnsentBytes() + channel_bytes, std::memory_order_relaxed);
    published_shared_bytes_.store(shared, std::memory_order_relaxed);
  }
  uint64_t published_bytes() const { return published_bytes_.load(std::memory_order_relaxed); }
  uint64_t published_shared_bytes() const {
    return published_shared_bytes_.load(std::memory_order_relaxed);
  }

 private:
  // The output up to position `end` of the queue waits for the log to cover `position`.
  struct Wait {
    uint64_t end;
    uint64_t position;
  };

  bool ReplaceRest();

  const commands::Session& session_;
  OutputQueue queue_;
  RespReply reply_;
  HeldPushes held_;
  uint64_t sealed_ = 0;  // This and released_ are positions in the queue.
  uint64_t released_ = 0;
  std::vector<Wait> waits_;  // An empty std::deque would take 600 bytes.
  bool in_partial_reply_ = false;
  std::string postponed_;  // These invalidations follow the partial reply.
  bool failed_ = false;
  std::string replacement_;
  std::atomic<uint64_t> published_bytes_{0};
  std::atomic<uint64_t> published_shared_bytes_{0};
};

}  // namespace holdfast::server
