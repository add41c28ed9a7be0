#include "engine/execution/cluster/primary_gate.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/commands/functions.h"
#include "engine/commands/replication.h"
#include "engine/execution/stages/park.h"
#include "engine/execution/stages/reject.h"
#include "engine/execution/state/command_traits.h"
#include "engine/keyspace/locked_shards.h"
#include "holdfast/number.h"

namespace holdfast {
namespace {

constexpr std::string_view kOwnMemberText =
    "ERR that address belongs to a member of this cluster, and a cluster cannot follow itself. To "
    "move the leadership, use CLUSTER TRANSFER.";
constexpr std::string_view kWouldReplaceDataText =
    "ERR REPLICAOF would replace the data of this cluster, and cluster-allow-replicaof-with-data "
    "is 'no'. Set it to 'yes' on the leader, or delete the data with FLUSHALL and FUNCTION FLUSH.";

// NO ONE and invalid arguments name no primary, and are left to the handler.
std::vector<commands::Endpoint> NamedPrimaries(const commands::Session& session,
                                               const PreparedCommand& command) {
  std::vector<commands::Endpoint> primaries;
  const auto add = [&primaries](std::string_view host, std::string_view digits) {
    const int64_t port = ParseInteger(digits).value_or(-1);
    if (port >= 0 && port <= UINT16_MAX && commands::IsHostName(host))
      primaries.push_back({std::string(host), static_cast<uint16_t>(port)});
  };
  if (!IsExec(*command.entry)) add(command.args[1], command.args[2]);
  for (const commands::QueuedCommand& queued : session.transaction.queue) {
    if (IsReplicaOf(*queued.entry)) add(queued.args[1], queued.args[2]);
  }
  return primaries;
}

}  // namespace

std::optional<Outcome> PrimaryGate::Hold(commands::Session& session, const PreparedCommand& command,
                                         ReplySink& reply) {
  // A REPLICAOF that is blocking has been accepted, and waits until it has taken effect.
  if (!HasFlag(session, *command.entry, commands::kAdmin) ||
      !AnyPart(session, *command.entry, IsReplicaOf) || session.blocking) [[likely]]
    return std::nullopt;
  const auto reject = [&](std::string_view error) {
    Reject(thread_, session, command, reply, error);
    return Outcome::kReplied;
  };
  Core& core = thread_.core;
  std::vector<commands::Endpoint> primaries = NamedPrimaries(session, command);
  // Naming the present primary again only restarts a link that has stopped.
  const auto present = thread_.execution.services().replication->Figures().link.primary;
  if (present) std::erase(primaries, *present);
  if (primaries.empty()) return std::nullopt;
  std::list<MemberProbe>& probes = probes_.Of(session.id, core.clock().MonotonicMs());
  if (probes.empty()) {
    for (const commands::Endpoint& primary : primaries)
      probes.emplace_back(core, thread_.role.role().node().View(), primary);
  }
  for (const MemberProbe& probe : probes) {
    constexpr int64_t kRetryNs = 5'000'000;
    const std::optional<bool> is_member = probe.IsMember();
    if (!is_member) {
      return Park(core, session, commands::WaitReason::kLogBacklog,
                  core.clock().MonotonicNs() + kRetryNs);
    }
    if (*is_member) return reject(kOwnMemberText);
  }
  // The data of a cluster that follows a primary is a copy, and a failover there names a new one.
  if (!present && !core.config().Bool("cluster-allow-replicaof-with-data") && HasData())
    return reject(kWouldReplaceDataText);
  return std::nullopt;
}

// The part that an interrupted full synchronization has left is not worth protecting.
bool PrimaryGate::HasData() {
  if (thread_.core.write_verdict().IsIncomplete()) return false;
  if (thread_.execution.services().functions->Counts().libraries != 0) return true;
  keyspace::LockedShards none(thread_.keyspace);
  for (int database = 0; database < thread_.core.config().Integer("databases"); ++database) {
    if (thread_.keyspace.SizeOf(none, database).keys != 0) return true;
  }
  return false;
}

}  // namespace holdfast
