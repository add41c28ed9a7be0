// The commands that raise a cluster's level and publish its shared settings.
#include <fmt/core.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/acl/users.h"
#include "engine/commands/acl/closing.h"
#include "engine/commands/arguments.h"
#include "engine/commands/cluster/handlers.h"
#include "engine/commands/cluster/node_info.h"
#include "engine/commands/shared_settings.h"

namespace holdfast::commands {
namespace {

// A record can grant any permission, and has the hashes of all passwords.
bool RefuseWithoutFullRights(CommandContext& ctx, std::string_view verb) {
  if (ctx.session.user == nullptr) return false;
  ctx.reply.Error(fmt::format(
      "NOPERM this needs the certificate of a node: run 'holdfast-server cluster {}'", verb));
  return true;
}

// Returns false after it has replied with an error.
bool ReplaceSettings(CommandContext& ctx, std::string_view record) {
  const std::vector<acl::Users::UserRef> before = ctx.services.users->All();
  if (const Status replaced = ctx.services.settings->Replace(record); !replaced) {
    ctx.reply.Error("ERR " + replaced.error().message);
    return false;
  }
  CloseSessionsAfterLoad(ctx, before, /*checks_logins=*/true);
  return true;
}

// Returns an empty text if every member can follow the newest level.
std::string WhyMembersCannotUpgrade(const Topology& topology) {
  for (const MemberView& member : topology.members()) {
    if (!member.connected || member.newest_level == 0) {
      return fmt::format("the member {} is not connected: start it or remove it",
                         topology.NodeId(member.id));
    }
    if (member.newest_level < kNewestLevel) {
      return fmt::format("the member {} supports only level {}: upgrade its program first",
                         topology.NodeId(member.id), member.newest_level);
    }
  }
  return {};
}

std::string WhySettingsCannotBeShared(const Topology& topology) {
  for (const MemberView& member : topology.members()) {
    if (!member.settings_are_known) {
      return fmt::format("the member {} has not reported its settings yet: try again",
                         topology.NodeId(member.id));
    }
  }
  std::string differences;
  for (const SettingDifference& difference : topology.view().differences) {
    if (difference.is_shared) differences.append(difference.text).append("; ");
  }
  if (differences.empty()) return {};
  return fmt::format(
      "the settings of the nodes differ: {}make them equal, or choose those of one "
      "node with 'holdfast-server cluster upgrade --from ID'",
      differences);
}

}  // namespace

void ClusterUpgrade(CommandContext& ctx) {
  if (ctx.args.size() > 3) return ReplySubcommandSyntax(ctx);
  const bool has_record = ctx.args.size() == 3;
  if (has_record && RefuseWithoutFullRights(ctx, "upgrade --from ID")) return;
  SharedSettings& settings = *ctx.services.settings;
  if (settings.level() >= kNewestLevel) return ctx.reply.Ok();
  const Topology topology(*ctx.services.cluster);
  std::string refusal = WhyMembersCannotUpgrade(topology);
  if (refusal.empty() && !has_record) refusal = WhySettingsCannotBeShared(topology);
  if (!refusal.empty()) return ctx.reply.Error("ERR " + refusal);
  if (has_record && !ReplaceSettings(ctx, ctx.args[2])) return;
  const Status raised = settings.RaiseLevel(kNewestLevel);
  raised ? ctx.reply.Ok() : ctx.reply.Error("ERR " + raised.error().message);
}

void ClusterApply(CommandContext& ctx) {
  if (RefuseWithoutFullRights(ctx, "apply")) return;
  if (ctx.services.settings->level() < kSharedSettingsLevel) {
    return ctx.reply.Error(
        "ERR the cluster is at level 1, where each node has its own settings: run "
        "'holdfast-server cluster upgrade' first");
  }
  if (ReplaceSettings(ctx, ctx.args[2])) ctx.reply.Ok();
}

void ClusterSettings(CommandContext& ctx) {
  const bool configured = IsToken(ctx.args[2], "configured");
  if (!configured && !IsToken(ctx.args[2], "current")) return ctx.reply.Error(errors::kSyntax);
  if (RefuseWithoutFullRights(ctx, "status")) return;
  const SharedSettings& settings = *ctx.services.settings;
  ctx.reply.BulkString(configured ? settings.ConfiguredRecord() : settings.CurrentRecord());
}

}  // namespace holdfast::commands
