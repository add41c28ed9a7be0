// Orders a client's pushes around a reply that another thread produces. Such a reply reaches the
// output late, so the pushes that must follow it are held here until it has been written.
//
// A connection or a RESP stream owns it, and only its thread uses it. Nothing here can fail.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "engine/mail/mailbox.h"
#include "engine/resp/output_queue.h"
#include "engine/session/session.h"

namespace holdfast::server {

class HeldPushes {
 public:
  static constexpr size_t kMaxMessageBytes = 1 << 20;
  static constexpr size_t kMaxInvalidations = 1000;

  HeldPushes(OutputQueue& queue, const commands::Session& session)
      : queue_(queue), session_(session) {}

  // A command that is running on another thread may have published the message, so the message is
  // held for that command's reply, up to a limit. If this returns false, the earlier messages have
  // been written, and the caller must write this one.
  [[nodiscard]] bool HoldMessage(std::string_view text, bool command_is_running) {
    if (command_is_running && messages_.size() + text.size() <= kMaxMessageBytes) {
      messages_ += text;
      return true;
    }
    if (!messages_.empty()) WriteMessages();
    return false;
  }
  // Writes an invalidation of CLIENT TRACKING. A pending reply may show a value that is older than
  // the invalidation, so the invalidation is repeated after that reply. The changes of the pending
  // command itself are reported only after it.
  void WriteInvalidation(const mail::Letter& letter, bool reply_is_pending);
  // Writes the held pushes. It must be called after each reply.
  void Flush() {
    if (!invalidations_.empty() || !messages_.empty()) [[unlikely]]
      WriteAll();
  }

 private:
  void WriteMessages();
  void WriteAll();

  OutputQueue& queue_;
  const commands::Session& session_;
  std::string messages_;
  std::vector<mail::Letter> invalidations_;
};

}  // namespace holdfast::server
