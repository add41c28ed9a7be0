#include "server/cluster/raft/member_changes.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "holdfast/check.h"
#include "server/cluster/raft/initial_voters.h"

namespace holdfast::cluster {
namespace {

// A change is in force at once. If the new voters had no live majority, it could never be committed
// or taken back, and the cluster would stand still.
std::optional<Members> IfViable(Members members, const Roster& roster) {
  const auto live = std::ranges::count_if(members.list, [&roster](const Member& member) {
    return member.votes && roster.IsResponsive(member.id);
  });
  if (static_cast<size_t>(live) <= members.CountVoters() / 2) return std::nullopt;
  return members;
}

Status CheckNewcomer(const Members& members, const JoinRequest& request) {
  if (members.list.size() >= Members::kMostMembers) {
    return MakeError(ErrorCode::kUnsupported,
                     fmt::format("the cluster already has {} members", Members::kMostMembers));
  }
  if (request.replaces != 0 && !IsPlaceholder(request.replaces) &&
      members.Find(request.replaces) == nullptr && !members.WasRemoved(request.replaces)) {
    return MakeError(ErrorCode::kInvalidArgument,
                     fmt::format("the cluster has no member {:016x} to replace: empty this node's "
                                 "directory, and run 'cluster replace' with the right id",
                                 request.replaces));
  }
  for (const Member& member : members.list) {
    if (member.id == request.replaces || member.address.host != request.address.host ||
        member.address.peer_port != request.address.peer_port)
      continue;
    return MakeError(ErrorCode::kInvalidArgument,
                     fmt::format("the member {0:016x}{1}: remove it with "
                                 "'cluster remove {0:016x}', or join with 'cluster replace'",
                                 member.id, kSameAddressText));
  }
  return {};
}

// The former member goes first. If the newcomer were promoted before that and lost its volume too,
// two of four voters would be gone for good.
Result<std::optional<Members>> PlanRemovalOfNamesake(const Consensus& consensus,
                                                     const Roster& roster, const Member& former,
                                                     const JoinRequest& request) {
  HF_CHECK(former.id != request.id);
  HF_CHECK(HaveSameName(former.id, request.id));
  if (!roster.IsResponsive(former.id)) return PlanRemoval(consensus, roster, former.id);
  // A node that has just stopped counts as responsive for one more election timeout.
  if (former.address == request.address) return std::nullopt;
  return MakeError(ErrorCode::kInvalidArgument,
                   fmt::format("the member {:016x} at {} has the same name in its certificate, and "
                               "is still running",
                               former.id, former.address.host));
}

}  // namespace

Result<std::optional<Members>> PlanJoin(const Consensus& consensus, const Roster& roster,
                                        const JoinRequest& request) {
  HF_CHECK(consensus.leads());
  Members members = consensus.members().members;
  if (request.id == 0 || members.WasRemoved(request.id)) return std::nullopt;
  const Member* member = members.Find(request.id);
  if (member == nullptr && IsPlaceholder(request.replaces)) {
    if (const Member* former = FindNamesake(members, request.id))
      return PlanRemovalOfNamesake(consensus, roster, *former, request);
  }
  if (member == nullptr && request.replaces != 0) {
    // An earlier replacement of this node may have been lost before it had finished.
    for (const Member& other : members.list) {
      if (other.id != request.replaces && HaveSameName(other.id, request.id) &&
          other.address == request.address)
        return PlanRemovalOfNamesake(consensus, roster, other, request);
    }
  }
  if (member == nullptr) HF_TRY_STATUS(CheckNewcomer(members, request));
  if (member == nullptr || member->address != request.address) {
    members.Put({request.id, member != nullptr && member->votes, request.address});
    return members;
  }
  if (member->votes) {
    if (request.replaces == request.id) return std::nullopt;
    return PlanRemoval(consensus, roster, request.replaces);
  }
  // It has to know that it is a member, or it could not vote.
  if (!roster.HasCaughtUp(request.id) ||
      consensus.core().MatchIndex(request.id) < consensus.members().index)
    return std::nullopt;
  members.Put({request.id, true, request.address});
  return IfViable(std::move(members), roster);
}

std::optional<Members> PlanRemoval(const Consensus& consensus, const Roster& roster, NodeId id) {
  HF_CHECK(consensus.leads());
  Members members = consensus.members().members;
  if (id == consensus.id() || members.Find(id) == nullptr) return std::nullopt;
  members.Remove(id);
  return IfViable(std::move(members), roster);
}

}  // namespace holdfast::cluster
