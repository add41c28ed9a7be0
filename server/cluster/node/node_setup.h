// Turns a data directory into that of a node, as the configuration describes it. The command line
// and embedded nodes share these steps.
//
// One thread calls them while the node does not run. An error is a sentence for the operator. They
// fail if libraft cannot be loaded, before they change anything.
#pragma once

#include <cstdint>
#include <span>

#include "engine/core/core.h"
#include "holdfast/result.h"
#include "server/cluster/files/node_directory.h"
#include "server/cluster/log/members.h"
#include "server/cluster/node/initial_group.h"

namespace holdfast::cluster {

// Makes the directory the first node of a new cluster. The data of a standalone store is kept.
// See InitCluster for the level and the seed.
Result<NodeIdentity> InitNode(const StoreParts& parts,
                              uint32_t level = commands::kSharedSettingsLevel,
                              const GroupSeed* seed = nullptr);

struct JoinOffer {
  NodeIdentity identity;  // Its first seed is the one that has agreed.
  uint32_t level_in_force = 0;
};

// Asks the seeds in turn whether this node may join, and changes no file. Only `host` and
// `peer_port` of a seed are used. If no seed agrees, the error is that of the first seed which did
// not fail with kUnavailable, or else that of the last one.
Result<JoinOffer> AskForAdmission(const StoreParts& parts, std::span<const NodeAddress> seeds);
// Does the same, and then makes the empty directory a node that joins when it starts.
Result<NodeIdentity> JoinCluster(const StoreParts& parts, std::span<const NodeAddress> seeds);

// Makes the node the only member of a new cluster. See RecoverAsSingleNode.
Result<NodeIdentity> RecoverNode(const StoreParts& parts);

}  // namespace holdfast::cluster
