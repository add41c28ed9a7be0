// Runs the TLS handshakes of one I/O thread, and limits the time and memory that they take. The
// EventLoop owns it.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "engine/store.h"
#include "server/net/connection.h"
#include "server/net/connection_set.h"
#include "server/net/reminder.h"

namespace holdfast::server {

class TlsHandshakes {
 public:
  TlsHandshakes(Store& store, ConnectionSet& connections)
      : store_(store), connections_(connections) {}

  void BeginTurn() { steps_left_ = kStepsPerTurn; }
  // Continues the connection's handshake, and returns true if it is complete. A connection that has
  // to wait for the next iteration is reported again then, because its socket stays readable.
  bool Continue(Connection& connection);
  // The connection is about to be closed.
  void Forget(Connection& connection) { begun_.erase(connection.session().id); }

 private:
  static constexpr int kStepsPerTurn = 8;  // Each takes as long as hundreds of commands.

  void AbortOldest();
  void Admit(Connection& connection);
  void ReportFailure(Connection& connection);

  Store& store_;
  ConnectionSet& connections_;
  int steps_left_ = 0;
  std::set<uint64_t> begun_;  // It holds session ids, so the oldest connection comes first.
  std::string last_failure_;
  Reminder repeated_failure_;
};

}  // namespace holdfast::server
