// Decides whether two nodes may talk to each other. Any thread may call these functions.
#pragma once

#include <string>
#include <string_view>

#include "server/cluster/peers/mesh.h"

namespace holdfast::cluster {

// Returns why the node `own` refuses `peer`, or an empty text if it does not. The reason names both
// nodes, so that it is clear in the log of either. `certificate_name` is the common name in the
// peer's certificate. Cluster and group are not compared if either cluster id is 0.
std::string CheckHello(const Hello& own, const Hello& peer, std::string_view certificate_name);

// Returns the reason if `answering` is not the `expected` node. With 0, any node is expected.
std::string CheckReceiver(NodeId expected, NodeId answering);

std::string NodeIdText(NodeId id);
// Returns the host with the port for peers.
std::string PeerEndpointText(const NodeAddress& address);

}  // namespace holdfast::cluster
