// Keeps the last I/O thread free of local clients until the server needs it.
//
// By default each core has an I/O thread. If commands are cheap, a client on the same machine needs
// about a core too, and a thread that shares it makes its connections wait for whole time slices.
// So the other threads serve the last one's local connections, which are called movable. They move
// to the last thread while commands or cold reads are the bottleneck, and always count as its own.
//
// The Server owns it, and any I/O thread may use it.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

#include "engine/mail/mailbox.h"
#include "engine/support/mutex.h"
#include "server/net/connection.h"
#include "server/net/connection_counts.h"

namespace holdfast::server {

class SpareThread {
 public:
  using Steady = std::chrono::steady_clock;
  using Connections = std::vector<std::unique_ptr<Connection>>;

  // There are at least two threads, and `counts` are those of the last one.
  SpareThread(size_t threads, ConnectionCounts& counts)
      : last_(threads - 1), counts_(counts), receivers_(threads) {}

  ConnectionCounts& counts() { return counts_; }
  void NoteHeavyLoad();
  // Returns the thread that should now serve the movable connection with this socket.
  size_t ThreadFor(int fd) const;

  // A thread receives connections only while its mailbox is not null.
  void SetMailbox(size_t thread, std::shared_ptr<mail::Mailbox> mailbox) HF_EXCLUDES(mutex_);
  // If the thread receives connections, this gives it the result of `detach` and wakes it.
  // The caller holds the lock of Clients, under which other threads read a session's mailbox.
  void Send(size_t thread, const std::function<std::unique_ptr<Connection>()>& detach)
      HF_EXCLUDES(mutex_);
  Connections TakeArrivals(size_t thread) HF_EXCLUDES(mutex_);

 private:
  struct Receiver {
    std::shared_ptr<mail::Mailbox> mailbox;
    Connections arrivals;
  };

  const size_t last_;
  ConnectionCounts& counts_;
  std::atomic<Steady::time_point> needed_until_{};
  Mutex mutex_;
  std::vector<Receiver> receivers_ HF_GUARDED_BY(mutex_);
};

}  // namespace holdfast::server
