#include "server/monitor/readiness.h"

#include <cstddef>

#include "engine/commands/cluster_node.h"
#include "engine/commands/placement.h"
#include "engine/commands/replication.h"
#include "engine/commands/scripts.h"
#include "engine/commands/sharded_view.h"
#include "engine/store.h"
#include "server/net/connection.h"

namespace holdfast::monitor {
namespace {

constexpr std::string_view kLacksPrimaryData =
    "The replica has not received its primary's data yet.";

std::string_view WhyNodeIsNotReady(const commands::ClusterView& view) {
  if (!view.problem.empty()) return "The node cannot take part in its cluster.";
  if (view.leader_id == 0) return "The node knows no leader.";
  if (!view.not_serving.empty()) return "The node has not caught up with the leader.";
  return {};
}

std::string_view WhyGroupIsClosed(Store& store) {
  const auto placement = commands::ShardedPlacement(store.services());
  if (placement == nullptr || placement->is_listed()) return {};
  return placement->is_removed() ? "The node's group has been removed or replaced."
                                 : "The slot map does not list the node's group.";
}

// A replica whose link is merely down catches up by itself, but these need an operator or a
// primary.
std::string_view WhyDataIsNotCurrent(Store& store) {
  const commands::Services& services = store.services();
  if (services.replication == nullptr) return {};
  const commands::LinkFigures link = services.replication->Figures().link;
  if (!link.primary) return {};
  const bool runs_link = services.cluster == nullptr || services.cluster->Leader().is_self;
  if (runs_link && link.state == commands::LinkState::kStopped)
    return "Replication has stopped, and master_link_error says why.";
  if (link.state == commands::LinkState::kStreaming)
    return link.error.empty() ? "" : "The replica cannot apply its primary's changes.";
  // In a writable cluster, a client's write makes the followers forget the position in the stream.
  const bool knows_position = runs_link || store.config().Bool("replica-read-only");
  if (link.id.empty() && knows_position) return kLacksPrimaryData;
  return {};
}

// The sessions are visited only if the limit may have been reached. Twins do not count towards it.
bool RefusesNewClients(Store& store) {
  const auto limit = static_cast<size_t>(store.config().Integer("maxclients"));
  if (store.clients().count() < limit) return false;
  if (store.services().cluster == nullptr) return true;
  size_t clients = 0;
  store.clients().ForEach([&clients](const commands::Session& session) {
    if (session.connection != nullptr &&
        session.connection->LocalAddress() != server::kTwinLocalAddress)
      ++clients;
  });
  return clients >= limit;
}

// These are the states in which Admission refuses or holds back even a read, and it tests the same
// flags.
std::string_view WhyReadsAreRefused(Store& store) {
  if (IsScriptBusy(store)) return "A script has exceeded busy-reply-threshold.";
  if (store.core().write_verdict().HidesData())
    return "The link to the primary is down, and replica-serve-stale-data is off.";
  if (store.clients().PausedAt(store.clock().MonotonicMs()) == commands::PauseMode::kAll)
    return "CLIENT PAUSE holds back all commands.";
  return {};
}

}  // namespace

bool IsScriptBusy(Store& store) {
  const commands::ScriptControl* scripts = store.services().script_control;
  return scripts != nullptr && scripts->Busy();
}

std::string_view WhyNotReady(Store& store) {
  if (store.core().loading()) return "The server is loading its data.";
  if (store.core().write_verdict().IsIncomplete()) {
    return store.services().replication->AwaitsFirstSync()
               ? kLacksPrimaryData
               : "The server is loading its primary's data.";
  }
  const commands::ClusterNode* node = store.services().cluster;
  std::string_view reason = node != nullptr ? WhyNodeIsNotReady(node->View()) : "";
  if (reason.empty()) reason = WhyGroupIsClosed(store);
  if (reason.empty()) reason = WhyDataIsNotCurrent(store);
  if (reason.empty()) reason = WhyReadsAreRefused(store);
  if (reason.empty() && RefusesNewClients(store)) reason = "The server has reached maxclients.";
  return reason;
}

}  // namespace holdfast::monitor
