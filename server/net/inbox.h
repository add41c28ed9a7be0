// Reads the mailbox of one I/O thread, strictly in order. It delivers published messages to the
// thread's subscribers itself, and hands all other mail to its caller. The EventLoop owns it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "engine/mail/mailbox.h"
#include "engine/pubsub/registry.h"
#include "engine/pubsub/subscriber.h"

namespace holdfast::server {

class Inbox final : public pubsub::Outlet {
 public:
  using Visitor = std::function<void(const mail::Letter&)>;

  Inbox(pubsub::Registry& registry, const std::shared_ptr<mail::Mailbox>& mailbox)
      : Outlet(registry, mailbox), publishers_(registry), source_(mailbox) {}

  const std::shared_ptr<mail::Mailbox>& mailbox() const { return source_; }
  bool HasLetters() const { return next_ < letters_.size() || !source_->Empty(); }
  // Processes a limited number of letters. Messages to many subscribers fill memory quickly, so the
  // thread must be able to send them before it reads more.
  void Read(const Visitor& handle);

 private:
  void ForEachWaiting(const Visitor& visit) override;
  void TakeLetters();
  uint64_t DeliverMessages();

  pubsub::Registry& publishers_;
  const std::shared_ptr<mail::Mailbox> source_;
  std::vector<mail::Letter> letters_;  // These were taken out of the mailbox.
  size_t next_ = 0;                    // The index of the first letter that is not processed.
};

}  // namespace holdfast::server
