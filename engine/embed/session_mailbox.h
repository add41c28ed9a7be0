// The mailbox of an embedded session. The session's thread sleeps on it, or an event loop watches
// its descriptor. Senders never wait for the session to take its messages: a mailbox that holds too
// much overflows instead. Any thread may use it.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <optional>

#include "engine/mail/mailbox.h"
#include "engine/support/mutex.h"
#include "holdfast/result.h"

namespace holdfast {

// An empty deadline never passes.
using WaitDeadline = std::optional<std::chrono::steady_clock::time_point>;

// A timeout that is negative, or too long for the clock, gives an empty deadline.
WaitDeadline DeadlineAfter(int64_t timeout_ms);

class SessionMailbox final : public mail::Mailbox {
 public:
  SessionMailbox() : Mailbox(true) {}
  ~SessionMailbox() override;
  SessionMailbox(const SessionMailbox&) = delete;
  SessionMailbox& operator=(const SessionMailbox&) = delete;

  // Ends the current call of Await, or else the next one, and makes the descriptor readable.
  void Wake() override HF_EXCLUDES(mutex_);
  // Returns false if the deadline passed before Wake was called.
  bool Await(WaitDeadline until) HF_EXCLUDES(mutex_);

  // Asks the owner to stop waiting. The request stays until the owner takes it.
  void Interrupt() HF_EXCLUDES(mutex_);
  bool interrupted() const { return interrupted_.load(); }
  void TakeInterrupt() { interrupted_.store(false); }

  // Creates the descriptor, which the mailbox owns. It may be called once.
  Result<int> OpenDescriptor() HF_EXCLUDES(mutex_);
  // The descriptor is not readable until the next call of Wake.
  void ClearDescriptor() HF_EXCLUDES(mutex_);

 private:
  std::atomic<bool> interrupted_{false};
  Mutex mutex_;
  CondVar changed_;
  bool woken_ HF_GUARDED_BY(mutex_) = false;
  bool readable_ HF_GUARDED_BY(mutex_) = false;
  int descriptor_ HF_GUARDED_BY(mutex_) = -1;
};

}  // namespace holdfast
