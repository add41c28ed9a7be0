// Measures the load of one I/O thread, and moves its connections to and from the threads that the
// SpareThread names. A connection moves only between requests, and keeps its session.
//
// The EventLoop owns it.
#pragma once

#include <chrono>
#include <cstddef>

#include "engine/session/clients.h"
#include "server/net/connection_set.h"
#include "server/net/poller.h"
#include "server/net/spare_thread.h"

namespace holdfast::server {

class ConnectionMover {
 public:
  using Steady = std::chrono::steady_clock;

  ConnectionMover(SpareThread& spare, size_t thread, commands::Clients& clients,
                  ConnectionSet& connections, Poller& poller);

  SpareThread& spare() { return spare_; }
  // The loop took the time `executing` for the requests of this many sockets, without sending the
  // replies or running queued scripts. That time includes `reading` cold keys.
  void NoteWork(int sockets, Steady::duration executing, Steady::duration reading) {
    sockets_ += sockets;
    executing_ += executing;
    reading_ += reading;
  }
  // The loop calls this several times a second, while no requests are running.
  void Rebalance();
  // The loop calls this before it discards a message for an unknown session.
  void Receive();
  // This must precede the closing of all connections.
  void StopReceiving();

 private:
  bool LoadWasHeavy();

  SpareThread& spare_;
  const size_t thread_;
  commands::Clients& clients_;
  ConnectionSet& connections_;
  Poller& poller_;
  Steady::time_point since_ = Steady::now();  // The next three are sums since this time.
  int sockets_ = 0;
  Steady::duration executing_{};
  Steady::duration reading_{};
};

}  // namespace holdfast::server
