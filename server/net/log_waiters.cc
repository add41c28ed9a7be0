#include "server/net/log_waiters.h"

#include <algorithm>
#include <utility>

#include "engine/mail/mailbox.h"
#include "holdfast/check.h"

namespace holdfast::server {

LogWaiters::~LogWaiters() {
  HF_DCHECK(waiting_.empty());
  if (listening_) log_.RemoveListener(*this);
}

void LogWaiters::Add(Connection& connection, bool wants_letter) {
  HF_DCHECK(!connection.waiting && connection.output().WaitsForLog());
  connection.waiting = true;
  waiting_.push_back(&connection);
  if (!wants_letter) return;
  // This cannot be done earlier, because there is no log while the store is loading.
  if (!std::exchange(listening_, true)) log_.AddListener(*this);
  if (!log_.Park(*this, connection.output().OldestWait())) OnLogProgress();
}

uint64_t LogWaiters::NewestPosition() const {
  uint64_t position = 0;
  for (Connection* connection : waiting_)
    position = std::max(position, connection->session().log_position);
  return position;
}

void LogWaiters::ReleaseAll() {
  letter_sent_.store(false);
  for (Connection* connection : waiting_) {
    connection->waiting = false;
    connections_.Touch(*connection);
  }
  waiting_.clear();
}

void LogWaiters::Forget(Connection& connection) {
  if (connection.waiting) HF_CHECK(std::erase(waiting_, &connection) == 1);
}

// This runs on the thread that advanced the log.
void LogWaiters::OnLogProgress() {
  if (letter_sent_.exchange(true)) return;
  connections_.inbox().mailbox()->Send({.kind = mail::Letter::Kind::kLogProgress});
}

}  // namespace holdfast::server
