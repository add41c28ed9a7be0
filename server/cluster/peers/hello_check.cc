#include "server/cluster/peers/hello_check.h"

#include <fmt/core.h>

#include "engine/support/printable.h"

namespace holdfast::cluster {

std::string CheckHello(const Hello& own, const Hello& peer, std::string_view certificate_name) {
  const auto differs = [&](std::string_view what, const auto& theirs, const auto& ours) {
    return fmt::format("{} is {} on node {}, but {} on node {}", what, theirs, NodeIdText(peer.id),
                       ours, NodeIdText(own.id));
  };
  if (certificate_name.empty() || !IdFitsName(peer.id, certificate_name)) {
    return fmt::format("the id of node {} does not belong to the name '{}' in its certificate",
                       NodeIdText(peer.id), PrintableExcerpt(certificate_name, 128));
  }
  if (own.cluster_id != 0 && peer.cluster_id != 0) {
    if (peer.cluster_id != own.cluster_id) {
      return differs("the cluster id", fmt::format("{:016x}", peer.cluster_id),
                     fmt::format("{:016x}", own.cluster_id));
    }
    if (peer.group_id != own.group_id) return differs("the group", peer.group_id, own.group_id);
  }
  if (peer.id == own.id) {
    return fmt::format("the nodes at {} and {} have the same id {}", PeerEndpointText(peer.address),
                       PeerEndpointText(own.address), NodeIdText(own.id));
  }
  if (peer.databases != own.databases) return differs("databases", peer.databases, own.databases);
  if (peer.hll_sparse_max_bytes != own.hll_sparse_max_bytes)
    return differs("hll-sparse-max-bytes", peer.hll_sparse_max_bytes, own.hll_sparse_max_bytes);
  if (peer.newest_level < own.level_in_force) {
    return fmt::format(
        "node {} supports only level {}, but the cluster is at level {}: upgrade its "
        "program",
        NodeIdText(peer.id), peer.newest_level, own.level_in_force);
  }
  return {};
}

std::string CheckReceiver(NodeId expected, NodeId answering) {
  if (expected == 0 || expected == answering) return {};
  return fmt::format("node {} has answered instead of node {}", NodeIdText(answering),
                     NodeIdText(expected));
}

std::string NodeIdText(NodeId id) { return fmt::format("{:016x}", id); }

std::string PeerEndpointText(const NodeAddress& address) {
  if (address.host.contains(':')) return fmt::format("[{}]:{}", address.host, address.peer_port);
  return fmt::format("{}:{}", address.host, address.peer_port);
}

}  // namespace holdfast::cluster
