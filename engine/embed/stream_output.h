// The bytes that a RespStream returns: the replies to its commands, and between them the pushes
// that arrive in its mailbox. They have the order that they have on a TCP connection. The stream's
// thread uses it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/mail/mailbox.h"
#include "engine/pubsub/message_text.h"
#include "engine/pubsub/registry.h"
#include "engine/pubsub/subscriber.h"
#include "engine/resp/held_pushes.h"
#include "engine/resp/output_queue.h"
#include "engine/resp/resp_reply.h"
#include "engine/session/session.h"
#include "holdfast/reply.h"

namespace holdfast {

class StreamOutput final : private pubsub::Outlet, public pubsub::Subscriber {
 public:
  StreamOutput(pubsub::Registry& registry, const std::shared_ptr<mail::Mailbox>& mailbox,
               commands::Session& session)
      : Outlet(registry, mailbox),
        Subscriber(static_cast<pubsub::Outlet&>(*this)),
        source_(*mailbox),
        session_(session) {}

  ReplySink& reply() { return reply_; }
  // Writes the pushes that were held back for the reply that has just been written.
  void FinishReply() { held_.Flush(); }
  // Writes the pushes in the mailbox. It stops and returns true at a letter which says that the
  // parked command may continue, because the later pushes must follow that command's reply.
  bool ReadLetters();

  uint64_t size() const { return queue_.UnsentBytes(); }
  // Returns all output in one piece, which stays valid until Discard.
  std::string_view Contents();
  void Discard();

 private:
  void Hear(pubsub::JoinedText& messages, uint64_t log_position) override;
  void ForEachWaiting(const std::function<void(const mail::Letter&)>& visit) override;
  void TakeLetters();
  void WriteLetter(const mail::Letter& letter);

  mail::Mailbox& source_;
  commands::Session& session_;
  server::OutputQueue queue_;
  server::RespReply reply_{queue_, session_};
  std::string joined_;  // It holds the output if the queue had several pieces.
  std::vector<mail::Letter> letters_;
  size_t next_letter_ = 0;
  server::HeldPushes held_{queue_, session_};
};

}  // namespace holdfast
