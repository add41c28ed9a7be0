// Says on which node of a cluster a command runs. These are plain functions for any thread.
#pragma once

#include <cstdint>

#include "engine/config/config.h"
#include "engine/session/session.h"

namespace holdfast {

enum class Route : uint8_t {
  kAnyNode,  // It concerns the connection or the node, and runs where it was received.
  kRead,     // It runs on the leader, unless the session accepts stale data.
  kLeader,
};

// EXEC has the strictest route of its queued commands and its watches. This ignores that commands
// are only queued while a transaction is open.
Route RouteOf(const commands::Session& session, const commands::CommandEntry& entry);

// The session's own choice, or else the value of `read-consistency`.
config::ReadConsistency ConsistencyOf(const commands::Session& session,
                                      const config::Config& config);

}  // namespace holdfast
