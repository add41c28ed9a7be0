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

// Whether the command changes the script cache or the libraries. A follower's RoleGate has to see
// such a command before it is forwarded.
bool ChangesScripts(const commands::CommandEntry& entry);

// Whether the command is EVALSHA_RO or FCALL_RO.
bool ReadsByScriptName(const commands::CommandEntry& entry);

// Whether the command is a stale read that needs the leader only if this node lacks its script. It
// is forwarded even with `cluster-redirect moved`, because the client has chosen the right node.
bool IsStaleScriptCall(const commands::Session& session, const commands::CommandEntry& entry,
                       const config::Config& config);

// Whether the session watches keys, on this node or on another.
inline bool IsWatching(const commands::Session& session) {
  return session.watches_on_leader || !session.watches.empty();
}

}  // namespace holdfast
