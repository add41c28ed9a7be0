// The subcommands of CLUSTER that concern the groups of a sharded cluster.
#include <algorithm>
#include <span>
#include <string>
#include <string_view>

#include "engine/commands/cluster/handlers.h"
#include "engine/commands/cluster_node.h"
#include "engine/commands/context.h"
#include "engine/commands/placement.h"
#include "engine/commands/sharding_node.h"
#include "engine/support/printable.h"

namespace holdfast::commands {

// The requests show hashed passwords and all data, and change the map.
void ClusterGroup(CommandContext& ctx) {
  if (ctx.session.user != nullptr)
    return ctx.reply.Error("NOPERM this needs the certificate of a node");
  if (ctx.services.sharding == nullptr)
    return ctx.reply.Error("ERR this node cannot be part of a sharded cluster");
  const std::span<const std::string_view> request = ctx.args.subspan(2);
  // Every node says who leads, and it does so at once.
  if (request.front() != "leader") {
    if (!ctx.services.cluster->Leader().is_self) return ctx.reply.Error(kNotLeaderReply);
    if (ctx.LeaveToOthers()) return;
  }
  GroupResponse response = ctx.services.sharding->Respond(request);
  ctx.session.log_position = std::max(ctx.session.log_position, response.log_position);
  if (response.reply) return ctx.reply.BulkString(*response.reply);
  const std::string error = CopyWithoutBreaks(response.reply.error().message);
  const bool has_code = error.starts_with("TRYAGAIN ") || error.starts_with("ERR ");
  ctx.reply.Error(has_code ? error : "ERR " + error);
}

void ClusterGroupName(CommandContext& ctx) {
  const auto placement = ctx.services.placement ? ctx.services.placement() : nullptr;
  ctx.reply.BulkString(placement != nullptr ? placement->name() : std::string());
}

void ClusterMap(CommandContext& ctx) {
  const auto placement = ctx.services.placement ? ctx.services.placement() : nullptr;
  ctx.reply.BulkString(placement != nullptr ? FormatSlotMap(placement->map()) : std::string());
}

}  // namespace holdfast::commands
