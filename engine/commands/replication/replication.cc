// ROLE, REPLICAOF, WAIT and WAITAOF. In a cluster, the replicas are the other members. A standalone
// store has none, so a command that waits for them waits for its timeout. With `replicaof`, it
// behaves like a redis-server that cannot reach its primary (Store::FollowReplication).
#include <fmt/core.h>

#include <optional>
#include <string>
#include <utility>

#include "engine/commands/arguments.h"
#include "engine/commands/cluster/node_info.h"
#include "engine/commands/persistence.h"
#include "engine/commands/replication/handlers.h"
#include "engine/config/config.h"

namespace holdfast::commands {
namespace {

// Milliseconds; 0: without end.
std::optional<int64_t> TimeoutArgument(CommandContext& ctx, size_t index) {
  const auto timeout_ms =
      IntegerArgument(ctx, index, "ERR timeout is not an integer or out of range");
  if (!timeout_ms || *timeout_ms >= 0) return timeout_ms;
  ctx.reply.Error("ERR timeout is negative");
  return std::nullopt;
}

// One attempt of WAIT or WAITAOF. The wait ends with the attempt, unless Continue says otherwise.
// Other threads see the session as waiting all the while, so they can end the wait at any moment.
class WaitAttempt {
 public:
  explicit WaitAttempt(CommandContext& ctx)
      : ctx_(ctx),
        begun_(std::exchange(ctx.session.blocking, std::nullopt)),
        state_(begun_ ? ctx.session.shared.timed_wait.load() : TimedWait::kNone) {}
  ~WaitAttempt() {
    if (!ctx_.session.blocking) ctx_.session.shared.timed_wait.store(TimedWait::kNone);
  }
  WaitAttempt(const WaitAttempt&) = delete;
  WaitAttempt& operator=(const WaitAttempt&) = delete;

  bool EndedWithError() const { return state_ == TimedWait::kEndedWithError; }

  // Returns true if the command is parked and runs again later.
  bool Continue(int64_t timeout_ms, bool on_log) {
    if (!MayPark(on_log) || state_ == TimedWait::kEnded) return false;
    const int64_t now_ns = ctx_.services.clock->MonotonicNs();
    const int64_t until_ns = begun_ ? begun_->until_ns : Blocking::EndOf(timeout_ms, now_ns);
    if (now_ns >= until_ns) return false;
    ctx_.session.blocking = Blocking{.until_ns = until_ns, .on_log = on_log};
    if (!begun_) ctx_.session.shared.timed_wait.store(TimedWait::kWaits);
    return true;
  }

 private:
  // As in Redis, a command inside a transaction or a script never waits. An embedded session waits
  // for the local sync, but not for replicas, unless its store belongs to a cluster.
  bool MayPark(bool on_log) const {
    if (ctx_.session.in_script) return false;
    const bool has_event_loop = !ctx_.may_wait;
    return has_event_loop || (on_log && ctx_.may_block && !ctx_.in_exec);
  }

  CommandContext& ctx_;
  const std::optional<Blocking> begun_;
  const TimedWait state_;
};

// Returns the number of other nodes that have synced all of the session's writes.
int64_t ReplicasWithWrites(const CommandContext& ctx) {
  const ClusterNode* node = ctx.services.cluster;
  return node == nullptr ? 0 : node->CountReplicas(ctx.session.written_position);
}

}  // namespace

void Role(CommandContext& ctx) {
  if (ctx.services.cluster != nullptr) return ReplyNodeRole(ctx.services, ctx.reply);
  const std::vector<std::string> primary = ctx.services.config->Words("replicaof");
  if (!primary.empty()) {
    ctx.reply.Array(5);
    ctx.reply.BulkString("slave");
    ctx.reply.BulkString(primary[0]);
    ctx.reply.Integer(ParseInteger(primary[1]).value_or(0));
    ctx.reply.BulkString("connect");
    return ctx.reply.Integer(-1);
  }
  ctx.reply.Array(3);
  ctx.reply.BulkString("master");
  ctx.reply.Integer(0);  // the replication offset
  ctx.reply.Array(0);
}

void ReplicaOf(CommandContext& ctx) {
  if (ctx.services.cluster != nullptr)
    return ctx.reply.Error("ERR REPLICAOF not allowed in cluster mode.");
  config::Config& config = *ctx.services.config;
  std::string wanted = "no one";
  if (!IsToken(ctx.args[1], "no") || !IsToken(ctx.args[2], "one")) {
    constexpr int64_t kMaxPort = 65535;
    const auto port = RangedIntegerArgument(ctx, 2, 0, kMaxPort, "ERR Invalid master port");
    if (!port) return;
    wanted = fmt::format("{} {}", ctx.args[1], *port);
    if (EqualIgnoringCase(wanted, config.Text("replicaof")))
      return ctx.reply.SimpleString("OK Already connected to specified master");
  }
  const config::Setting setting[] = {{"replicaof", wanted}};
  const Status set = config.Set(setting, {.own_command = true});
  set ? ctx.reply.Ok() : ctx.reply.Error(set.error().message);
}

void Wait(CommandContext& ctx) {
  WaitAttempt attempt(ctx);
  if (!ctx.services.config->Text("replicaof").empty()) {
    return ctx.reply.Error(
        "ERR WAIT cannot be used with replica instances. Please also note that since Redis 4.0 if "
        "a "
        "replica is configured to be writable (which is not the default) writes to replicas are "
        "just local and are not propagated.");
  }
  if (attempt.EndedWithError()) return ctx.reply.Error(errors::kUnblocked);
  const auto replicas = IntegerArgument(ctx, 1);
  if (!replicas) return;
  const auto timeout_ms = TimeoutArgument(ctx, 2);
  if (!timeout_ms) return;
  const int64_t reached = ReplicasWithWrites(ctx);
  // A cluster's log also wakes its waiters when a follower makes progress.
  const bool on_log = ctx.services.cluster != nullptr;
  if (reached < *replicas && attempt.Continue(*timeout_ms, on_log)) return;
  ctx.reply.Integer(reached);
}

// Inside EXEC it tells of what the client wrote before.
void WaitAof(CommandContext& ctx) {
  WaitAttempt attempt(ctx);
  if (!ctx.services.config->Text("replicaof").empty()) {
    return ctx.reply.Error(
        "ERR WAITAOF cannot be used with replica instances. Please also note that writes to "
        "replicas are just local and are not propagated.");
  }
  if (attempt.EndedWithError()) return ctx.reply.Error(errors::kUnblocked);
  const auto local = RangedIntegerArgument(ctx, 1, 0, 1);
  if (!local) return;
  const auto replicas = PositiveArgument(ctx, 2);
  if (!replicas) return;
  const auto timeout_ms = TimeoutArgument(ctx, 3);
  if (!timeout_ms) return;
  if (*local == 1 && !ctx.services.config->Bool("appendonly")) {
    return ctx.reply.Error(
        "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.");
  }
  const std::optional<uint64_t> synced = ctx.services.persistence->SyncedPosition();
  const bool is_synced = synced && *synced >= ctx.session.written_position;
  const bool awaits_log = *local == 1 && !is_synced;
  const int64_t reached = ReplicasWithWrites(ctx);
  const bool on_log = awaits_log || ctx.services.cluster != nullptr;
  if ((awaits_log || reached < *replicas) && attempt.Continue(*timeout_ms, on_log)) return;
  ctx.reply.Array(2);
  ctx.reply.Integer(is_synced ? 1 : 0);
  ctx.reply.Integer(reached);
}

}  // namespace holdfast::commands
