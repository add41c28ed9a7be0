// The connections of one I/O thread whose replies may not be sent until the log covers the changes
// that they show. The EventLoop owns it.
#pragma once

#include <atomic>
#include <cstdint>
#include <vector>

#include "aof/write/watermark.h"
#include "engine/core/log_handle.h"
#include "server/net/connection.h"
#include "server/net/connection_set.h"

namespace holdfast::server {

class LogWaiters final : private aof::WatermarkListener {
 public:
  LogWaiters(LogHandle& log, ConnectionSet& connections) : log_(log), connections_(connections) {}
  ~LogWaiters() override;
  LogWaiters(const LogWaiters&) = delete;
  LogWaiters& operator=(const LogWaiters&) = delete;

  // Returns the log position up to which the connection's replies may be sent. No reply waits for a
  // log that cannot be written: a reader is answered, and a writer gets an error and is closed.
  uint64_t CoveredFor(Connection& connection) const {
    const bool given_up = log_.GivenUp();
    const uint64_t covered = log_.Covered();
    if (!given_up || connection.output().OldestWait() <= covered) [[likely]]
      return covered;
    const bool shows_lost_changes =
        connection.output().WaitsForLog() && !log_.KeepsUncoveredChanges();
    if (connection.session().written_position > covered || shows_lost_changes)
      connection.FailReplies(covered, log_.UnsavedText());
    return UINT64_MAX;
  }
  // Asks for a kLogProgress letter when the log covers the connection's oldest unsent reply.
  // Without `wants_letter`, the caller must call ReleaseAll itself.
  void Add(Connection& connection, bool wants_letter);
  // Returns the position that covers all waiting replies, or 0 if there are none.
  uint64_t NewestPosition() const;
  // Handles that letter: all waiting connections are touched, and try to send again.
  void ReleaseAll();
  // The connection is about to be closed.
  void Forget(Connection& connection);

 private:
  void OnLogProgress() override;

  LogHandle& log_;
  ConnectionSet& connections_;
  std::vector<Connection*> waiting_;
  bool listening_ = false;
  std::atomic<bool> letter_sent_{false};
};

}  // namespace holdfast::server
