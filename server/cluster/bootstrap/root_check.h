// Keeps a root that was restored from a backup that predates the sharding from starting beside the
// groups that have survived. One thread calls the function while the node does not run.
#pragma once

#include <span>

#include "engine/core/core.h"
#include "holdfast/result.h"
#include "server/cluster/files/node_files.h"
#include "server/cluster/node/initial_group.h"

namespace holdfast::cluster {

// Fails with a sentence for the operator if the node would serve all slots, although a node of
// another listed group belongs to a sharded cluster with a different root. Nodes that do not answer
// within some seconds are ignored.
Status CheckNoOtherRoot(const StoreParts& parts, const NodeIdentity& identity,
                        std::span<const InitialGroup> groups);

}  // namespace holdfast::cluster
