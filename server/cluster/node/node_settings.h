// These functions read a node's settings from the configuration. Any thread may call them. An error
// is a sentence that names the parameter to set.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "engine/config/config.h"
#include "holdfast/result.h"
#include "server/cluster/files/node_directory.h"
#include "server/cluster/log/members.h"
#include "server/cluster/peers/mesh.h"
#include "server/tls/context.h"

namespace holdfast::cluster {

// The port on which the node listens for peers.
Result<uint16_t> PeerPort(const config::Config& config);
// The address that the node `id` announces. The cluster-announce parameters come first, then its
// entry in `cluster-initial-group`, and then `bind`. It fails if that leaves only wildcards.
Result<NodeAddress> AnnouncedAddress(const config::Config& config, NodeId id = 0);
Hello MakeHello(const config::Config& config, const NodeIdentity& identity, NodeAddress address);

struct PeerCredentials {
  std::shared_ptr<const server::tls::Context> context;  // It serves for both ends of a connection.
  std::string name;                                     // The common name of the certificate.
  std::string file_stamp;
};
Result<PeerCredentials> LoadPeerCredentials(const config::Config& config);
// It differs from PeerCredentials::file_stamp once one of the files has been replaced.
std::string PeerFileStamp(const config::Config& config);

}  // namespace holdfast::cluster
