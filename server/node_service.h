// Runs the server program as a node of a cluster, from its start to its exit status. Signals,
// SHUTDOWN, the pid file and the supervisor work as they do for a standalone server.
//
// The main thread calls it once. Errors go to the server log.
#pragma once

#include <optional>
#include <string>

#include "engine/core/core.h"
#include "server/cluster/files/node_directory.h"
#include "server/process/supervisor.h"

namespace holdfast::server {

// Returns the message of a node's error, followed by what the operator can do.
std::string NodeAdvice(const Error& error, const StoreParts& parts);

// `parts.logger` must not be null. If the store cannot be closed, this ends the process itself.
// Without an identity, the node has `cluster-initial-group` and reads its directory itself.
int RunNodeService(const StoreParts& parts, const std::optional<cluster::NodeIdentity>& identity,
                   Supervisor& supervisor);

}  // namespace holdfast::server
