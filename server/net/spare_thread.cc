#include "server/net/spare_thread.h"

#include <utility>

namespace holdfast::server {

// The threads are less busy once they share the load, which must not send the connections back.
void SpareThread::NoteHeavyLoad() {
  constexpr std::chrono::seconds kNeededFor{10};
  needed_until_.store(Steady::now() + kNeededFor);
}

size_t SpareThread::ThreadFor(int fd) const {
  return Steady::now() < needed_until_.load() ? last_ : static_cast<size_t>(fd) % last_;
}

void SpareThread::SetMailbox(size_t thread, std::shared_ptr<mail::Mailbox> mailbox) {
  const MutexLock lock(mutex_);
  receivers_[thread].mailbox = std::move(mailbox);
}

void SpareThread::Send(size_t thread, const std::function<std::unique_ptr<Connection>()>& detach) {
  const MutexLock lock(mutex_);
  Receiver& receiver = receivers_[thread];
  if (receiver.mailbox == nullptr) return;
  receiver.arrivals.emplace_back(detach())->session().mailbox = receiver.mailbox;
  receiver.mailbox->Send({.kind = mail::Letter::Kind::kReady});
}

SpareThread::Connections SpareThread::TakeArrivals(size_t thread) {
  const MutexLock lock(mutex_);
  return std::exchange(receivers_[thread].arrivals, {});
}

}  // namespace holdfast::server
