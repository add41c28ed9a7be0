// The epoll set that holds all sockets of one I/O thread. It is nested in Asio's own set: Asio
// wakes the thread, and the thread then takes all ready sockets at once. Compared with one Asio
// handler per socket, this saves a fifth of the CPU time without pipelining, and more with it.
//
// The IoThread owns it, and only that thread uses it.
#pragma once

#include <asio/io_context.hpp>
#include <asio/posix/stream_descriptor.hpp>
#include <utility>

#include "server/net/connection.h"

struct epoll_event;

namespace holdfast::server {

class Poller {
 public:
  // `wake_fd` is watched edge-triggered. Its events carry no connection.
  Poller(asio::io_context& context, int wake_fd);

  // Asio calls `handler` once, with an error code, when any descriptor is ready.
  template <typename Handler>
  void AwaitEvents(Handler&& handler) {
    descriptor_.async_wait(asio::posix::stream_descriptor::wait_read,
                           std::forward<Handler>(handler));
  }
  // Returns the number of events without blocking. The data of an event points to its Connection.
  int TakeEvents(epoll_event* events, int capacity) const;

  [[nodiscard]] bool Add(Connection& connection) const;
  void Remove(const Connection& connection) const;
  // Watches the events that the connection needs now. A parked connection is normally not read,
  // because its input would only pile up, but it is watched for the departure of its client.
  // Writing is watched only while the socket is full.
  void Update(Connection& connection) const {
    const bool watching = connection.parked && !connection.held.client_ended() &&
                          !connection.output().InPartialReply();
    const PollInterest wanted{
        .requests = !connection.parked && !connection.closing && connection.flow.reads,
        .writable = connection.WantsWrite(),
        .disconnect = watching,
        .tls_close =
            watching && connection.channel() != nullptr && connection.channel()->MayLookAhead(),
        .buffering = connection.BuffersRequests()};
    const bool waits_for_cold_keys =
        connection.parked && connection.session().wait.reason == commands::WaitReason::kColdKeys;
    if (connection.poll().Update(wanted, waits_for_cold_keys) && !connection.InTunnel())
      Modify(connection);
  }

 private:
  void Modify(Connection& connection) const;

  asio::posix::stream_descriptor descriptor_;  // It owns fd_.
  const int fd_;
};

}  // namespace holdfast::server
