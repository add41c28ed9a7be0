// The connections of one I/O thread whose next command cannot run yet. A parked connection costs no
// CPU time until a message arrives for it or the RetrySchedule makes it due. It is then resumed,
// which means that the RequestRunner tries its command again in the next iteration.
//
// This class also decides whether a parked command still runs after its client has disconnected.
// The EventLoop owns it.
#pragma once

#include <cstdint>
#include <vector>

#include "engine/commands/spec/command_table.h"
#include "engine/core/retry_schedule.h"
#include "engine/store.h"
#include "server/net/connection.h"
#include "server/net/connection_set.h"

namespace holdfast::server {

class ParkedConnections {
 public:
  ParkedConnections(Store& store, ConnectionSet& connections);

  // The executor has parked the connection's command, and has recorded the reason in its session.
  void Park(Connection& connection, const commands::CommandEntry& entry);
  // A command that had been parked has now run.
  void NoteCompleted(Connection& connection);
  // The command has found the leader, so others that wait for one should try as well.
  void NoteProbeSucceeded(Connection& connection);
  // The connection is about to be closed.
  void Forget(Connection& connection);

  void Resume(Connection& connection);
  void ResumeAfter(Connection& connection, int64_t delay_ns);
  // The event loop calls ResumeDue at next_retry_ns(), and when it gets a kRetry letter.
  int64_t next_retry_ns() const { return schedule_.next_ns(); }
  void ResumeDue(int64_t timer_ns = 0);
  bool AnyResumed() const { return !resumed_.empty(); }
  std::vector<Connection*> TakeResumed();
  // Ends the parked state of a resumed connection. Returns false if it must not run commands now,
  // because it is abandoned, its cold keys are still being read, or it waits for its twin.
  bool Unpark(Connection& connection);

  // The client has closed at least its side of the connection.
  void NotePeerGone(Connection& connection);
  // No socket event reports the end of a TLS session whose socket stays open, so this reads ahead.
  // Otherwise a blocked client could be given an element that it would never read.
  void CheckForTlsClose(Connection& connection);
  // The client accepts no more replies. The commands that it has already sent still run, because
  // Redis would have run them at once. Returns false if there are none.
  bool ContinueWithoutReplies(Connection& connection);
  // Returns true if no client waits for the parked command any more, so that it must not run.
  bool Abandoned(Connection& connection) const;

 private:
  bool RedisWouldHold(Connection& connection) const;
  void ResumeAll(const std::vector<RetrySchedule::Due>& due);

  Store& store_;
  ConnectionSet& connections_;
  RetrySchedule schedule_;  // Its ids are session ids.
  std::vector<Connection*> resumed_;
};

}  // namespace holdfast::server
