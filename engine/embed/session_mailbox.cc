#include "engine/embed/session_mailbox.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <cerrno>
#include <string>
#include <system_error>
#include <utility>

#include "holdfast/check.h"

namespace holdfast {

WaitDeadline DeadlineAfter(int64_t timeout_ms) {
  constexpr int64_t kCenturyMs = int64_t{100} * 365 * 24 * 3600 * 1000;
  if (timeout_ms < 0 || timeout_ms > kCenturyMs) return std::nullopt;
  return std::chrono::steady_clock::now() + std::chrono::milliseconds(timeout_ms);
}

SessionMailbox::~SessionMailbox() {
  if (descriptor_ >= 0) ::close(descriptor_);
}

void SessionMailbox::Wake() {
  const MutexLock lock(mutex_);
  woken_ = true;
  changed_.NotifyAll();
  if (descriptor_ >= 0 && !readable_) readable_ = ::eventfd_write(descriptor_, 1) == 0;
}

bool SessionMailbox::Await(WaitDeadline until) {
  const MutexLock lock(mutex_);
  while (!woken_) {
    if (!until) {
      changed_.Wait(mutex_);
    } else if (!changed_.WaitUntil(mutex_, *until)) {
      break;
    }
  }
  return std::exchange(woken_, false);
}

void SessionMailbox::Interrupt() {
  interrupted_.store(true);
  Wake();
}

Result<int> SessionMailbox::OpenDescriptor() {
  const MutexLock lock(mutex_);
  HF_CHECK(descriptor_ < 0);
  const int descriptor = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (descriptor < 0) {
    const std::string reason = std::generic_category().message(errno);
    return MakeError(ErrorCode::kIoError, "cannot create an event descriptor: " + reason);
  }
  descriptor_ = descriptor;
  return descriptor;
}

void SessionMailbox::ClearDescriptor() {
  const MutexLock lock(mutex_);
  if (!std::exchange(readable_, false)) return;
  eventfd_t count = 0;
  static_cast<void>(::eventfd_read(descriptor_, &count));
}

}  // namespace holdfast
