// Decides the next change of the members for a request to join or to remove a node. A node joins
// in steps: it is added without a vote, is promoted once it has caught up, and then the member that
// it replaces is removed. A request that replaces a placeholder (initial_voters.h) first removes
// the members with its name. These are plain functions for the raft thread of a leader.
#pragma once

#include <optional>
#include <string_view>

#include "holdfast/result.h"
#include "server/cluster/log/members.h"
#include "server/cluster/raft/consensus.h"
#include "server/cluster/raft/messages.h"
#include "server/cluster/raft/roster.h"

namespace holdfast::cluster {

// This follows a member's ID in the refusal of a node that has the member's address. Embedded
// nodes, also of older versions, look for it, so the text must not change.
inline constexpr std::string_view kSameAddressText = " has the same address";

// These return the new members, or nothing if there is nothing to do for now. An error is the
// reason why the request can never succeed.
Result<std::optional<Members>> PlanJoin(const Consensus& consensus, const Roster& roster,
                                        const JoinRequest& request);
// The leader does not remove itself. It hands the leadership over first.
std::optional<Members> PlanRemoval(const Consensus& consensus, const Roster& roster, NodeId id);

}  // namespace holdfast::cluster
