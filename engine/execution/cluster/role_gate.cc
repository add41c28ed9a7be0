#include "engine/execution/cluster/role_gate.h"

#include <algorithm>
#include <thread>
#include <utility>

#include "aof/write/log_front.h"
#include "engine/execution/cluster/command_route.h"
#include "engine/execution/cluster/sentinel_subscriptions.h"
#include "engine/execution/cluster/slot_gate.h"
#include "engine/execution/stages/deferred_command.h"
#include "engine/execution/stages/park.h"
#include "engine/execution/stages/reject.h"
#include "engine/execution/state/command_traits.h"
#include "engine/pubsub/subscriber.h"
#include "engine/session/tracking.h"
#include "holdfast/check.h"

namespace holdfast {

using commands::Session;
using commands::WaitReason;
using config::ReadConsistency;

RoleGate::RoleGate(ThreadState& thread, KeyRemover& remover)
    : thread_(thread), remover_(remover), slots_(std::make_unique<SlotGate>(thread)) {}

RoleGate::~RoleGate() = default;

std::optional<Outcome> RoleGate::Enter(Session& session, const PreparedCommand& command,
                                       ReplySink& reply) {
  HF_DCHECK(thread_.role.in_cluster());
  // The thread that handed the command over has decided this already.
  if (session.is_stand_in) return std::nullopt;
  session.subscribed = pubsub::Hears(session.subscriber);  // Leave may have cleared it.
  if (!slots_->Inspect(session, command, reply)) return Outcome::kReplied;
  const bool is_exec = IsExec(*command.entry);
  // Inside a transaction a command is only queued, or refused.
  if (session.transaction.open && !is_exec) return std::nullopt;
  if (ConcernsSentinelSubscriptions(session, command, thread_.core.config())) return std::nullopt;
  const bool changes_settings = HasFlag(session, *command.entry, commands::kAdmin) &&
                                ChangesSharedSettings(thread_.core, session, command);
  const Route route = changes_settings ? Route::kLeader : RouteOf(session, *command.entry);
  if (route == Route::kAnyNode) return catch_up_.HoldExport(session, command, reply);
  const bool is_for_this_group = slots_->IsForThisGroup();
  const bool leads = is_for_this_group && thread_.role.TryLead();
  // Watches do not survive a change of the leader, and they stay on the node that has set them.
  if (is_exec && (leads ? session.watches_on_leader : !session.watches.empty()))
    session.watch_mark.changed.store(true, std::memory_order_relaxed);
  if (leads) {
    if (const auto held = catch_up_.HoldExport(session, command, reply)) return held;
    if (const auto held = primaries_.Hold(session, command, reply)) return held;
    if (const auto held = slots_->EnterLeader(session, command, reply)) return held;
    session.permit = thread_.role.permit();
    return std::nullopt;
  }
  if (is_exec && session.watch_mark.changed.load(std::memory_order_relaxed)) {
    ResetTransaction(thread_.keyspace, session);
    reply.NullArray();
    return Outcome::kReplied;
  }
  const bool may_be_stale =
      is_for_this_group && route == Route::kRead &&
      ConsistencyOf(session, thread_.core.config()) == ReadConsistency::kStale;
  if (may_be_stale && thread_.role.role().ServesStaleReads())
    return EnterStaleRead(session, command, reply);
  if (scripts_.ConcernsBusyScript(*command.entry)) return std::nullopt;
  if (!scripts_.PrepareForwarding(session, command, reply)) return ParkForScripts(session);
  return Park(thread_.core, session, WaitReason::kLeader);
}

std::optional<Outcome> RoleGate::EnterStaleRead(Session& session, const PreparedCommand& command,
                                                ReplySink& reply) {
  using Otherwise = CatchUpGate::Otherwise;
  // EXEC only notices changes after WATCH, so a read must not show an older state than WATCH saw.
  if (IsWatching(session) && command.entry->Has(commands::kReadonly)) [[unlikely]] {
    if (commands::TrackingFlags(session) == 0)
      return Park(thread_.core, session, WaitReason::kLeader);
    // This node can track only the keys that are read here.
    return catch_up_.Hold(session, command, reply, Otherwise::kRefuse);
  }
  if (scripts_.AwaitsLibraries(session, *command.entry)) [[unlikely]] {
    if (const auto held = catch_up_.Hold(session, command, reply, Otherwise::kRun)) return held;
    scripts_.NoteLibrariesArrived(session);
  }
  const FollowerScripts::Place place = scripts_.Locate(session, command);
  if (place == FollowerScripts::Place::kHere) [[likely]]
    return std::nullopt;
  if (place == FollowerScripts::Place::kNotKnownYet) return ParkForScripts(session);
  return Park(thread_.core, session, WaitReason::kLeader);
}

// The script thread reports that a command is done only after it has released the script lock, so
// the wake-up by that release may come too early.
Outcome RoleGate::ParkForScripts(Session& session) {
  constexpr int64_t kRetryNs = 1'000'000;
  return Park(thread_.core, session, WaitReason::kScript,
              thread_.core.clock().MonotonicNs() + kRetryNs);
}

void RoleGate::Leave(Session& session, Outcome outcome, uint64_t written_before) {
  if (outcome == Outcome::kReplied || session.wait.reason == WaitReason::kLeader) {
    catch_up_.Forget(session);
    primaries_.Forget(session);
    scripts_.Forget(session);
    slots_->Forget(session);
  }
  // Between commands, a follower's server closes the connections that have this flag.
  if (session.subscribed && HasOnlySentinelSubscriptions(session, thread_.core.config()))
    session.subscribed = false;
  const bool ran_on_leader = std::exchange(session.permit, nullptr) != nullptr;
  const bool deleted = thread_.role.HasDueKeys() && DeleteDueKeys();
  if (!ran_on_leader) return;
  HF_DCHECK(thread_.role.permit() != nullptr);
  ClusterRole& role = thread_.role.role();
  if (deleted) session.log_position = std::max(session.log_position, role.log().tail());
  // A command that begins to block has read that its keys are empty, and its timeout reports that.
  const bool has_read = outcome == Outcome::kReplied || WaitsForKeys(session);
  // The commit of the command's own record proves that this node still led.
  if (!has_read || session.written_position != written_before) return;
  const ReadConsistency consistency = ConsistencyOf(session, thread_.core.config());
  if (consistency == ReadConsistency::kStale) return;
  if (consistency == ReadConsistency::kLease && role.HoldsLease()) return;
  session.log_position = role.log().tail() + 1;
  thread_.role.AwaitConfirmation(session.log_position);
}

// A key that a client has seen expired must not come back under a leader whose clock is behind. So
// its deletion is logged, and the reply waits for that.
bool RoleGate::DeleteDueKeys() {
  // A script on another thread may be using the key's shard. It usually ends within these tries.
  constexpr int kMostTries = 100;
  HF_CHECK(!thread_.script.running());
  for (const keyspace::KeyName& key : thread_.role.TakeDueKeys()) {
    for (int tries = 0; tries < kMostTries;) {
      const ExpiryResult result = remover_.DeleteExpired(key.database, key.key);
      if (result == ExpiryResult::kDeleted || result == ExpiryResult::kNotDue) break;
      if (result != ExpiryResult::kUnreadable) continue;
      ++tries;
      std::this_thread::yield();
    }
  }
  static_cast<void>(thread_.role.TakeDueKeys());
  return true;
}

}  // namespace holdfast
