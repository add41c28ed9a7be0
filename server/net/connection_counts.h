// The number of connections of one I/O thread, including sockets that it has not seen yet. The
// IoThread owns it, and any thread may use it. Movable connections count for the SpareThread.
#pragma once

#include <atomic>
#include <cstddef>

#include "server/net/connection.h"

namespace holdfast::server {

struct ConnectionCounts {
  std::atomic<size_t>& Of(const ConnectionAddresses& addresses) {
    return addresses.twin ? twins : clients;
  }

  std::atomic<size_t> clients{0};  // Only these count towards `maxclients`.
  std::atomic<size_t> twins{0};
  std::atomic<size_t> tunnels{0};  // The thread has accepted these.
};

}  // namespace holdfast::server
