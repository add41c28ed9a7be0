// ROLE and REPLICAOF.
#include "engine/commands/replication.h"

#include <fmt/core.h>

#include <algorithm>
#include <optional>
#include <string>

#include "engine/commands/arguments.h"
#include "engine/commands/cluster/node_info.h"
#include "engine/commands/replication/handlers.h"
#include "engine/commands/replication/wait_attempt.h"
#include "engine/config/config.h"

namespace holdfast::commands {
namespace {

constexpr std::string_view kIncompleteClusterText =
    "ERR the cluster has only a part of its primary's data, and this leader cannot complete it. "
    "Wait for the synchronization, or use CLUSTER TRANSFER to the node that has full-sync.rdb and "
    "repeat this command. To give up that data, first use REPLICAOF with an empty server.";

std::string_view RoleStateName(LinkState state) {
  switch (state) {
    case LinkState::kHandshake:
      return "handshake";
    case LinkState::kTransfer:
    case LinkState::kVerifying:
    case LinkState::kLoading:
      return "sync";
    case LinkState::kStreaming:
      return "connected";
    case LinkState::kWaiting:
    case LinkState::kStopped:
      break;
  }
  return "connect";
}

// A standalone store keeps its primary in the configuration, whose listener tells the link. Returns
// false if nothing changes.
Result<bool> RequestPrimary(CommandContext& ctx, const std::optional<Endpoint>& primary) {
  Replication& replication = *ctx.services.replication;
  if (ctx.services.cluster != nullptr) return replication.Follow(primary);
  config::Config& config = *ctx.services.config;
  const std::string wanted = primary ? fmt::format("{} {}", primary->host, primary->port) : "";
  if (EqualIgnoringCase(wanted, config.Text("replicaof")))
    return replication.Follow(primary ? replication.Figures().link.primary : std::nullopt);
  const std::string text = primary ? wanted : "no one";
  const config::Setting setting[] = {{"replicaof", text}};
  HF_TRY_STATUS(config.Set(setting, {.own_command = true}));
  return true;
}

}  // namespace

void Role(CommandContext& ctx) {
  if (ctx.services.cluster != nullptr) return ReplyNodeRole(ctx.services, ctx.reply);
  ReplicationFigures figures = ctx.services.replication->Figures();
  if (const LinkFigures& link = figures.link; link.primary) {
    const bool up = link.state == LinkState::kStreaming;
    ctx.reply.Array(5);
    ctx.reply.BulkString("slave");
    ctx.reply.BulkString(link.primary->host);
    ctx.reply.Integer(link.primary->port);
    ctx.reply.BulkString(RoleStateName(link.state));
    return ctx.reply.Integer(up ? static_cast<int64_t>(link.applied_offset) : -1);
  }
  std::erase_if(figures.replicas,
                [](const ReplicaFigures& each) { return each.state != "online"; });
  ctx.reply.Array(3);
  ctx.reply.BulkString("master");
  ctx.reply.Integer(static_cast<int64_t>(figures.backlog.offset));
  ctx.reply.Array(figures.replicas.size());
  for (const ReplicaFigures& replica : figures.replicas) {
    ctx.reply.Array(3);
    ctx.reply.BulkString(replica.address);
    ctx.reply.BulkString(std::to_string(replica.port));
    ctx.reply.BulkString(std::to_string(replica.offset));
  }
}

// The reply comes when the request has taken effect. Inside a transaction it cannot wait for that.
void ReplicaOf(CommandContext& ctx) {
  WaitAttempt attempt(ctx);
  if (attempt.EndedWithError()) return ctx.reply.Error(errors::kUnblocked);
  if (attempt.is_first() && ctx.services.replication->Figures().failover != FailoverState::kNone)
    return ctx.reply.Error("ERR REPLICAOF not allowed while failing over.");
  std::optional<Endpoint> primary;
  if (!IsToken(ctx.args[1], "no") || !IsToken(ctx.args[2], "one")) {
    const auto port = RangedIntegerArgument(ctx, 2, 0, UINT16_MAX, "ERR Invalid master port");
    if (!port) return;
    if (!IsHostName(ctx.args[1])) return ctx.reply.Error("ERR Invalid master host");
    primary = Endpoint{std::string(ctx.args[1]), static_cast<uint16_t>(*port)};
  }
  Replication& replication = *ctx.services.replication;
  if (attempt.is_first()) {
    const Result<bool> changed = RequestPrimary(ctx, primary);
    if (!changed) return ctx.reply.Error(changed.error().message);
    if (primary) replication.CheckForData(ctx.locks);
    if (!*changed && primary && replication.Settled())
      return ctx.reply.SimpleString("OK Already connected to specified master");
  }
  const std::optional<uint64_t> settled = replication.Settled();
  if (!settled && attempt.Continue({})) return;
  const LinkFigures link = replication.Figures().link;
  if (ctx.services.cluster != nullptr && settled && !primary && link.incomplete)
    return ctx.reply.Error(kIncompleteClusterText);
  if (ctx.services.cluster != nullptr && link.primary != primary)
    return ctx.reply.Error("TRYAGAIN the leader has changed, or another REPLICAOF has come first");
  ctx.session.log_position = std::max(ctx.session.log_position, settled.value_or(0));
  ctx.reply.Ok();
}

}  // namespace holdfast::commands
