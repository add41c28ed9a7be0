// WAIT and WAITAOF. In a cluster, the replicas are the other members.
#include <optional>

#include "engine/commands/arguments.h"
#include "engine/commands/cluster_node.h"
#include "engine/commands/persistence.h"
#include "engine/commands/replication.h"
#include "engine/commands/replication/handlers.h"
#include "engine/commands/replication/wait_attempt.h"
#include "engine/commands/shared/argument_reader.h"
#include "engine/config/config.h"

namespace holdfast::commands {
namespace {

// As in Redis, a client with a socket is disconnected, so that it looks for the new primary.
void ReplyBecameReplica(CommandContext& ctx) {
  const ClientConnection* connection = ctx.session.connection;
  if (connection != nullptr && connection->FileDescriptor() >= 0)
    ctx.session.close_after_reply = true;
  ctx.reply.Error(
      "UNBLOCKED force unblock from blocking operation, instance state changed (master -> "
      "replica?)");
}

// Returns the number of replicas that have all of the session's writes, and fills in what to wait
// for. A standalone store asks for the changes of all clients before the first attempt.
int64_t CountReplicasWithWrites(const CommandContext& ctx, const WaitAttempt& attempt, bool synced,
                                WaitAttempt::Wait& wait) {
  if (const ClusterNode* node = ctx.services.cluster) {
    wait.on_log = true;  // A cluster's log also wakes its waiters when a follower makes progress.
    return node->CountReplicas(ctx.session.written_position);
  }
  const Replication& replication = *ctx.services.replication;
  wait.offset = attempt.offset() != 0 ? attempt.offset() : replication.ChangesEnd().value_or(0);
  wait.hopeless = wait.offset == 0;
  return wait.hopeless ? 0 : replication.CountReplicas(wait.offset, synced);
}

}  // namespace

void Wait(CommandContext& ctx) {
  WaitAttempt attempt(ctx);
  if (!ctx.services.config->Text("replicaof").empty()) {
    if (!attempt.is_first()) return ReplyBecameReplica(ctx);
    return ctx.reply.Error(
        "ERR WAIT cannot be used with replica instances. Please also note that since Redis 4.0 if "
        "a replica is configured to be writable (which is not the default) writes to replicas are "
        "just local and are not propagated.");
  }
  if (attempt.EndedWithError()) return ctx.reply.Error(errors::kUnblocked);
  const auto replicas = IntegerArgument(ctx, 1);
  if (!replicas) return;
  const auto timeout_ms = ArgumentReader(ctx).TimeoutMs(2);
  if (!timeout_ms) return;
  WaitAttempt::Wait wait{.timeout_ms = *timeout_ms};
  const int64_t reached = CountReplicasWithWrites(ctx, attempt, /*synced=*/false, wait);
  if (reached >= *replicas || !attempt.Continue(wait)) return ctx.reply.Integer(reached);
  if (attempt.offset() == 0) ctx.services.replication->RequestAcknowledgements(/*synced=*/false);
}

// Inside EXEC it tells of what the client wrote before.
void WaitAof(CommandContext& ctx) {
  WaitAttempt attempt(ctx);
  if (!ctx.services.config->Text("replicaof").empty()) {
    if (!attempt.is_first()) return ReplyBecameReplica(ctx);
    return ctx.reply.Error(
        "ERR WAITAOF cannot be used with replica instances. Please also note that writes to "
        "replicas are just local and are not propagated.");
  }
  if (attempt.EndedWithError()) return ctx.reply.Error(errors::kUnblocked);
  const auto local = RangedIntegerArgument(ctx, 1, 0, 1);
  if (!local) return;
  const auto replicas = PositiveArgument(ctx, 2);
  if (!replicas) return;
  const auto timeout_ms = ArgumentReader(ctx).TimeoutMs(3);
  if (!timeout_ms) return;
  if (*local == 1 && !ctx.services.config->Bool("appendonly")) {
    return ctx.reply.Error(
        "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.");
  }
  const std::optional<uint64_t> synced = ctx.services.persistence->SyncedPosition();
  const bool is_synced = synced && *synced >= ctx.session.written_position;
  const bool awaits_log = *local == 1 && !is_synced;
  WaitAttempt::Wait wait{.timeout_ms = *timeout_ms, .on_log = awaits_log};
  const int64_t reached = CountReplicasWithWrites(ctx, attempt, /*synced=*/true, wait);
  const bool lacks_replicas = reached < *replicas;
  if ((awaits_log || lacks_replicas) && attempt.Continue(wait)) {
    if (awaits_log) ctx.services.persistence->RequestSync();
    if (lacks_replicas && attempt.offset() == 0)
      ctx.services.replication->RequestAcknowledgements(/*synced=*/true);
    return;
  }
  ctx.reply.Array(2);
  ctx.reply.Integer(is_synced ? 1 : 0);
  ctx.reply.Integer(reached);
}

}  // namespace holdfast::commands
