// Receives the pub/sub messages of an embedded session, as an Outlet with a single Subscriber. A
// caller that does not fetch its messages loses them and its subscriptions, because publishers do
// not wait for a program that may never read.
//
// The session owns it and uses it on its thread. The thread that closes the store calls Close.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "engine/embed/session_mailbox.h"
#include "engine/mail/mailbox.h"
#include "engine/pubsub/subscriber.h"
#include "holdfast/reply.h"

namespace holdfast {

class EmbeddedSubscriber final : private pubsub::Outlet, public pubsub::Subscriber {
 public:
  EmbeddedSubscriber(pubsub::Registry& registry, std::shared_ptr<SessionMailbox> bell)
      : Outlet(registry, bell),
        Subscriber(static_cast<pubsub::Outlet&>(*this)),
        bell_(std::move(bell)) {}
  ~EmbeddedSubscriber() override = default;

  struct Message {
    Reply reply;  // a push: "message", channel, payload
    uint64_t log_position = 0;
  };
  // The oldest that was not fetched. Waits for one until then; nullopt: none came, or Close.
  std::optional<Message> Next(std::optional<std::chrono::steady_clock::time_point> until);
  // Messages were not fetched in time. True once: it hears nothing any more.
  bool Lost();
  // Leaves the mailbox's descriptor readable only if Next or Lost may have something to report.
  void UpdateDescriptor();
  // The store ends, and may be gone when this returns. Nothing is heard any more.
  void Close();

 private:
  void TakeLetters();
  void Hear(pubsub::JoinedText& messages, uint64_t log_position) override;
  void ForEachWaiting(const std::function<void(const mail::Letter&)>& visit) override;

  const std::shared_ptr<SessionMailbox> bell_;
  std::mutex mutex_;  // between the session's thread and Close
  bool closed_ = false;
  std::deque<mail::Letter> letters_;  // taken, and not delivered
  std::deque<Message> heard_;
};

}  // namespace holdfast
