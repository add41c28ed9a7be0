// Parses the requests of one I/O thread's connections and executes them. Requests from several
// connections form a batch, so that the memory of their keys can be prefetched together. The
// requests of each connection run in order. The EventLoop owns it.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "aof/format/request_parser.h"
#include "engine/config/config.h"
#include "engine/execution/executor.h"
#include "engine/store.h"
#include "server/net/connection.h"
#include "server/net/connection_set.h"
#include "server/net/flow_control.h"
#include "server/net/forward/forwarder.h"
#include "server/net/parked_connections.h"
#include "server/net/reminder.h"

namespace holdfast::server {

class RequestRunner {
 public:
  RequestRunner(Store& store, Executor& executor, ConnectionSet& connections,
                ParkedConnections& parked, FlowControl& flow, Forwarder& forwarder)
      : store_(store),
        executor_(executor),
        connections_(connections),
        parked_(parked),
        flow_(flow),
        forwarder_(forwarder),
        sharing_host_(connections.SharingHost()),
        in_cluster_(store.services().cluster != nullptr) {}

  void BeginTurn() {
    constexpr uint64_t kLargeBytes = 1 << 20;
    const uint64_t limit = store_.config().OutputLimit(config::ClientClass::kNormal).hard_bytes;
    large_output_bytes_ = limit == 0 ? kLargeBytes : std::min(limit, kLargeBytes);
    requests_in_turn_ = 0;
  }
  size_t requests_in_turn() const { return requests_in_turn_; }
  // Adds the connection's complete requests to the batch, and runs the batch whenever it is full.
  // The batch points into the connection's input, which must not move until RunBatch has returned.
  void Gather(Connection& connection);
  // Does the same for all connections that were resumed.
  void GatherResumed();
  void RunBatch();
  // Handles a kReady letter. A reply that another thread has produced is written at once, because
  // invalidation messages in later letters must not overtake it.
  void OnReady(Connection& connection);

 private:
  static constexpr size_t kBatch = Executor::kMaxBatch;
  struct Work {
    Connection* connection = nullptr;
    aof::Request request;
    size_t offset = 0;  // The position of the request in the connection's input.
  };

  void Run(const Work& work, const PreparedCommand& command);
  Outcome Execute(Connection& connection, const PreparedCommand& command);
  Outcome ExecuteInCluster(const Work& work, const PreparedCommand& command);
  std::optional<Outcome> ExecuteOnTwin(Connection& connection, const PreparedCommand& command);
  std::optional<Outcome> ExecuteOrForward(const Work& work, const PreparedCommand& command);
  bool ResumesBlockedCommand(Connection& connection);
  bool ReadColdKeys(const Work& work);
  void Park(const Work& work, const PreparedCommand& command);
  bool DropsOverLimit(Connection& connection);
  void RejectBrowser(Connection& connection);

  Store& store_;
  Executor& executor_;
  ConnectionSet& connections_;
  ParkedConnections& parked_;
  FlowControl& flow_;
  Forwarder& forwarder_;
  HostProgram* const sharing_host_;
  const bool in_cluster_;
  size_t batch_size_ = 0;
  size_t requests_in_turn_ = 0;
  // Output above this size is checked against the limits after each command.
  uint64_t large_output_bytes_ = 0;
  std::array<Work, kBatch> batch_;
  std::array<PreparedCommand, kBatch> commands_;  // It runs parallel to batch_.
  Reminder attack_warning_;
};

}  // namespace holdfast::server
