// Keeps the buffers of one I/O thread's connections within the request budget, by making clients
// wait (resources.md, "Flow control").
//
// A pipeline pauses while its replies are unsent, and a long request is read only when there is
// memory for it. A client is disconnected only if the budget is exceeded and the client itself has
// stopped reading or sending. The EventLoop owns this object. Nothing here can fail.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "engine/execution/state/prepared_command.h"
#include "engine/store.h"
#include "server/net/connection.h"
#include "server/net/connection_set.h"
#include "server/net/flow_state.h"
#include "server/net/parked_connections.h"

namespace holdfast::server {

class FlowControl {
 public:
  FlowControl(Store& store, FlowTotals& totals, ConnectionSet& connections,
              ParkedConnections& parked)
      : store_(store),
        budget_(store.keyspace().requests()),
        totals_(totals),
        connections_(connections),
        parked_(parked) {}

  // Returns true if requests were postponed to this iteration, and have to run first.
  bool BeginIteration();
  // Returns true if the request at this offset of the input has to wait. Its connection is then
  // resumed when it may go on.
  bool Pauses(Connection& connection, const PreparedCommand& command, size_t offset) {
    if (connection.UnsentBytes() <= window_ && output_left_ > 0) [[likely]]
      return false;
    return PausesForOutput(connection, command, offset);
  }
  // Whether the request that has just been paused runs in the next iteration.
  bool PausesBriefly(const Connection& connection) const;
  void NoteReply(uint64_t bytes) { output_left_ -= static_cast<int64_t>(bytes); }

  // Whether the requests that wait behind unread replies exceed the budget, or the names that the
  // client watches, tracks and subscribes to.
  bool HasTooMuchInput(Connection& connection) const;
  // Follows each attempt to send a connection's output, and decides what it may do next.
  void AfterSending(Connection& connection);
  // The requests that the connection has received completely are done with.
  void EndUpload(Connection& connection);
  // Notices clients that have stalled, and returns those that must be closed.
  std::vector<Connection*> Sweep();
  // The connection is about to be closed.
  void Forget(Connection& connection);

 private:
  bool PausesForOutput(Connection& connection, const PreparedCommand& command, size_t offset);
  bool IsOutputExhausted() const;
  bool IsBehind(Connection& connection, uint64_t input_bytes) const;
  void CountOutput(Connection& connection, uint64_t bytes);
  void ResumeIfDue(Connection& connection);
  bool WantsPipeline(Connection& connection) const;
  bool AdmitUpload(Connection& connection);
  void SetUpload(Connection& connection, FlowState::Upload upload, uint64_t bytes);
  bool HasStalled(Connection& connection, int64_t now_ms);

  Store& store_;
  eviction::RequestBudget& budget_;
  FlowTotals& totals_;
  ConnectionSet& connections_;
  ParkedConnections& parked_;
  uint64_t window_ = 0;
  // Replies are counted in the budget only after they have been offered to their sockets. This
  // limits what one iteration produces before that.
  int64_t output_left_ = 0;
  bool has_postponed_ = false;
};

}  // namespace holdfast::server
