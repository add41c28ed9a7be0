// The mailbox of an I/O thread. That thread sleeps in epoll, so senders wake it through an eventfd.
// Any thread may call it. Ownership is shared, so sending to a thread that has ended is harmless.
#pragma once

#include "engine/mail/mailbox.h"

namespace holdfast::server {

class ThreadMailbox final : public mail::Mailbox {
 public:
  ThreadMailbox();
  ~ThreadMailbox() override;
  ThreadMailbox(const ThreadMailbox&) = delete;
  ThreadMailbox& operator=(const ThreadMailbox&) = delete;

  void Wake() override;
  // Readable since the first call of Wake. To be watched edge-triggered: nobody reads it.
  int fd() const { return fd_; }

 private:
  const int fd_;
};

}  // namespace holdfast::server
