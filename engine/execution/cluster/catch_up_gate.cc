#include "engine/execution/cluster/catch_up_gate.h"

#include <algorithm>
#include <string_view>

#include "aof/write/log_front.h"
#include "engine/commands/arguments.h"
#include "engine/commands/replication.h"
#include "engine/execution/stages/park.h"
#include "engine/execution/stages/reject.h"
#include "engine/execution/state/command_traits.h"

namespace holdfast {
namespace {

constexpr std::string_view kExportRefusedText =
    "CLUSTERDOWN This node cannot confirm that it has all acknowledged writes. Try again later or "
    "on another node. To export the data that it has, which may be old or empty, use BACKUP TO "
    "<directory> STALE with a new directory.";

bool ExportsAllData(const commands::Session& session, const PreparedCommand& command) {
  const std::string_view name = command.entry->spec->name;
  if (name == "backup") return command.args.size() > 2 && commands::IsToken(command.args[1], "to");
  // A node refuses PSYNC anyway, unless the client wants only a file.
  const commands::ReplicaOffer* offer = session.replica_offer.get();
  if (name == "psync") return offer != nullptr && (offer->only_rdb || offer->only_functions);
  return name == "sync";
}

// These run on the leader. It may have been deposed, and MIGRATE sends its keys before any reply.
bool ExportsSomeData(const commands::CommandEntry& entry) {
  return NeedsScriptLock(entry) &&
         (entry.spec->name == "migrate" || entry.spec->name == "function|dump");
}

}  // namespace

std::optional<Outcome> CatchUpGate::HoldExport(commands::Session& session,
                                               const PreparedCommand& command, ReplySink& reply) {
  const commands::CommandEntry& entry = *command.entry;
  if (AnyPart(session, entry, ExportsSomeData)) [[unlikely]]
    return Hold(session, command, reply, Otherwise::kRefuse);
  if (!entry.Has(commands::kAdmin) || !ExportsAllData(session, command)) [[likely]]
    return std::nullopt;
  const bool may_be_stale = entry.spec->name == "backup" && command.args.size() >= 4 &&
                            commands::IsToken(command.args[3], "stale");
  const State state = Check(session, may_be_stale ? Otherwise::kRun : Otherwise::kRefuse);
  if (state == State::kCaughtUp) return std::nullopt;
  if (state == State::kWaiting) return ParkBriefly(session);
  thread_.core.Report(LogLevel::kWarning,
                      may_be_stale ? "The backup that begins now may lack acknowledged writes"
                                   : "An export was refused, because this node cannot confirm that "
                                     "it has all acknowledged writes");
  if (may_be_stale) return std::nullopt;
  Reject(thread_, session, command, reply, kExportRefusedText);
  return Outcome::kReplied;
}

std::optional<Outcome> CatchUpGate::Hold(commands::Session& session, const PreparedCommand& command,
                                         ReplySink& reply, Otherwise otherwise) {
  const State state = Check(session, otherwise);
  if (state == State::kWaiting) return ParkBriefly(session);
  if (state == State::kCaughtUp || otherwise == Otherwise::kRun) return std::nullopt;
  Reject(thread_, session, command, reply, "CLUSTERDOWN The cluster is down");
  return Outcome::kReplied;
}

// The time limit begins anew whenever the store has applied entries that the command needs. So a
// command that runs in any case sees all that the node knew to be committed.
CatchUpGate::State CatchUpGate::Check(const commands::Session& session, Otherwise otherwise) {
  ClusterRole& role = thread_.role.role();
  const int64_t now_ms = thread_.core.clock().MonotonicMs();
  Wait& wait = waits_.Of(session.id, now_ms);
  if (wait.ticket == 0) {
    wait = {.ticket = role.catch_up().Take(), .since_ms = now_ms};
    role.log().FlushTurn();  // This wakes the consensus.
  }
  if (role.catch_up().IsGranted(wait.ticket)) return State::kCaughtUp;
  const config::Config& config = thread_.core.config();
  // A healthy follower needs a few heartbeats, even if commands are not to wait for a leader.
  int64_t limit_ms = 2 * config.Integer("cluster-election-timeout-ms");
  if (otherwise == Otherwise::kRefuse)
    limit_ms = std::max(limit_ms, config.Integer("cluster-leader-wait-ms"));
  const int64_t waited_ms = now_ms - std::max(wait.since_ms, role.catch_up().progress_ms());
  return waited_ms < limit_ms ? State::kWaiting : State::kTimedOut;
}

// A grant wakes the commands that wait for the log.
Outcome CatchUpGate::ParkBriefly(commands::Session& session) {
  constexpr int64_t kRetryNs = 20'000'000;
  return Park(thread_.core, session, commands::WaitReason::kLogBacklog,
              thread_.core.clock().MonotonicNs() + kRetryNs);
}

}  // namespace holdfast
