#include "server/monitor/readiness.h"

#include "engine/commands/cluster_node.h"
#include "engine/commands/replication.h"
#include "engine/store.h"

namespace holdfast::monitor {

std::string_view WhyNotReady(Store& store) {
  if (store.core().loading()) return "The server is loading its data.";
  const commands::Services& services = store.services();
  if (services.cluster != nullptr) {
    const commands::ClusterView view = services.cluster->View();
    if (!view.problem.empty()) return "The node cannot take part in its cluster.";
    if (view.leader_id == 0) return "The node knows no leader.";
  }
  if (services.replication == nullptr) return {};
  const commands::LinkFigures link = services.replication->Figures().link;
  if (link.incomplete) return "The server is loading its primary's data.";
  if (services.cluster != nullptr || !link.primary || link.state == commands::LinkState::kStreaming)
    return {};
  if (link.id.empty()) return "The replica has not received its primary's data yet.";
  if (!store.config().Bool("replica-serve-stale-data"))
    return "The link to the primary is down, and replica-serve-stale-data is off.";
  return {};
}

}  // namespace holdfast::monitor
