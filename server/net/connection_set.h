// Owns the connections of one I/O thread, and enforces the limits on their buffers and idle time.
// It also lists the connections that were touched in the current iteration of the event loop, whose
// output is sent when the iteration ends. The EventLoop owns it.
#pragma once

#include <cstdint>
#include <memory>
#include <unordered_map>
#include <vector>

#include "engine/session/client_state.h"
#include "engine/stats/statistics.h"
#include "engine/store.h"
#include "server/net/client_memory.h"
#include "server/net/connection.h"
#include "server/net/host_program.h"
#include "server/net/inbox.h"
#include "server/net/traffic_meter.h"
#include "server/tls/channel.h"

namespace holdfast::server {

class ConnectionSet {
 public:
  ConnectionSet(Store& store, ClientMemory& client_memory, commands::ThreadStatistics& statistics,
                Inbox& inbox, HostProgram* host);
  ~ConnectionSet();
  ConnectionSet(const ConnectionSet&) = delete;
  ConnectionSet& operator=(const ConnectionSet&) = delete;

  Inbox& inbox() { return inbox_; }
  TrafficMeter& meter() { return meter_; }
  eviction::RequestBudget& budget() const { return store_.keyspace().requests(); }
  // This is null unless the store is embedded.
  HostProgram* host() const { return host_; }
  // Returns the host if it shares the store with other processes, and null otherwise.
  HostProgram* SharingHost() const {
    return host_ != nullptr && !host_->SharedSocket().empty() ? host_ : nullptr;
  }

  // Creates a connection and registers its session with the store.
  Connection& Add(int fd, ConnectionAddresses addresses, std::unique_ptr<tls::Channel> channel,
                  std::unique_ptr<TunnelSocket> tunnel_socket = nullptr);
  // Unregisters and destroys the connection, which closes its socket.
  void Erase(Connection& connection);
  // These move a connection between threads. Its session stays registered meanwhile.
  std::unique_ptr<Connection> Detach(Connection& connection);
  Connection& Attach(std::unique_ptr<Connection> connection);
  // These return null if there is no such connection.
  Connection* Find(uint64_t session_id);
  Connection* Any();
  std::vector<Connection*> All();

  void Touch(Connection& connection) {
    if (connection.in_turn) return;
    connection.in_turn = true;
    touched_.push_back(&connection);
  }
  bool AnyTouched() const { return !touched_.empty(); }
  // Calls `visit` for each touched connection and clears the list. `visit` may erase the connection
  // that it is given, but must not touch any.
  template <typename Visit>
  void TakeTouched(const Visit& visit) {
    for (Connection* connection : touched_) {
      connection->in_turn = false;
      visit(*connection);
    }
    touched_.clear();
  }

  // Checks `client-query-buffer-limit`. Commands that are queued after MULTI count as input.
  bool OverInputLimit(Connection& connection) const {
    const uint64_t queued =
        connection.session().shared.queued_bytes.load(std::memory_order_relaxed);
    return connection.QueryBufferBytes() + queued >
           static_cast<uint64_t>(store_.config().Integer("client-query-buffer-limit"));
  }
  // Checks `client-output-buffer-limit`: the hard limit at once, and the soft limit after its time.
  bool OverOutputLimit(Connection& connection) const {
    if (connection.UnsentBytes() > commands::kFirstBufferBytes) [[unlikely]]
      return LargeOutputOverLimit(connection);
    connection.output_over_soft_since_ms = 0;
    return false;
  }
  // Enforces `maxmemory-clients`. The output of an evicted client is freed at once, and its
  // connection is closed when the iteration ends.
  void EvictIfOverLimit() {
    if (client_memory_.OverLimit()) [[unlikely]]
      Evict();
  }
  // A connection gets no further reply while it has more unsent output than this.
  uint64_t ReplyWindow() const;
  // Publishes how far a subscriber or a monitor is behind, after its output has been sent.
  void CountUnreadMessages(Connection& connection) {
    if (connection.WantsWrite() ||
        connection.session().shared.unread_bytes.load(std::memory_order_relaxed) != 0) [[unlikely]]
      SetUnreadBytes(connection, UnreadBytesOf(connection));
  }
  // Frees the buffers of idle connections. Returns those that must be closed because they were idle
  // for too long or do not read their output.
  std::vector<Connection*> Sweep();

 private:
  bool LargeOutputOverLimit(Connection& connection) const;
  void Evict();
  static uint64_t UnreadBytesOf(Connection& connection);
  void SetUnreadBytes(Connection& connection, uint64_t bytes);

  Store& store_;
  ClientMemory& client_memory_;
  Inbox& inbox_;
  HostProgram* const host_;
  TrafficMeter meter_;
  std::unordered_map<uint64_t, std::unique_ptr<Connection>> by_session_id_;
  std::vector<Connection*> touched_;
};

}  // namespace holdfast::server
