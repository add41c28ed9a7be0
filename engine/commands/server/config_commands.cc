// CONFIG.
#include "engine/acl/conf_users.h"
#include "engine/commands/arguments.h"
#include "engine/commands/cluster_node.h"
#include "engine/commands/persistence.h"
#include "engine/commands/replication.h"
#include "engine/commands/scripts.h"
#include "engine/commands/server/handlers.h"
#include "engine/commands/shared_settings.h"
#include "engine/config/config.h"
#include "engine/session/client_state.h"
#include "engine/session/clients.h"
#include "engine/stats/statistics.h"

namespace holdfast::commands {
void ConfigGet(CommandContext& ctx) {
  const auto pairs = ctx.services.config->Get(ctx.args.subspan(2));
  ctx.reply.Map(pairs.size());
  for (const auto& [name, value] : pairs) {
    ctx.reply.BulkString(name);
    ctx.reply.BulkString(value);
  }
}

void ConfigSet(CommandContext& ctx) {
  if (ctx.args.size() % 2 != 0) return ctx.reply.Error(errors::kSyntax);
  std::vector<config::Setting> settings;
  for (size_t i = 2; i < ctx.args.size(); i += 2)
    settings.push_back({ctx.args[i], ctx.args[i + 1]});
  SharedSettings* shared = ctx.services.settings;
  if (shared != nullptr && shared->level() >= kSharedSettingsLevel) {
    if (const auto kinds = SharedSettings::KindsOfConfigSet(ctx.args);
        kinds.shared && kinds.local) {
      return ctx.reply.Error(
          "ERR CONFIG SET failed - some of these parameters are shared by the cluster and others "
          "belong to this node: set them with separate commands");
    }
  }
  const Persistence* persistence = ctx.services.persistence;
  const bool loading = persistence != nullptr && persistence->Load().loading;
  const Status done = ctx.services.config->Set(
      settings, {.local_client = IsLocal(ctx.session), .loading = loading});
  if (!done) return ctx.reply.Error(done.error().message);
  ctx.services.statistics->SlowlogShorten(
      static_cast<size_t>(ctx.services.config->Integer("slowlog-max-len")));
  ctx.reply.Ok();
}

void ConfigRewrite(CommandContext& ctx) {
  if (ctx.services.file_system == nullptr)
    return ctx.reply.Error("ERR The server is running without a config file");
  const Status done = acl::RewriteConfWithUsers(*ctx.services.users, *ctx.services.config,
                                                *ctx.services.file_system);
  if (!done) return ctx.reply.Error(done.error().message);
  ctx.reply.Ok();
}

void ConfigResetStat(CommandContext& ctx) {
  ctx.services.statistics->Reset();
  ctx.services.clients->ResetTotal();
  if (ctx.services.script_control != nullptr) ctx.services.script_control->ResetCounters();
  if (ctx.services.replication != nullptr) ctx.services.replication->ResetCounters();
  ctx.services.users->denials().ResetCounts();
  ctx.services.keyspace->ResetCounters(ctx.locks);
  ctx.reply.Ok();
}

void ConfigHelp(CommandContext& ctx) {
  static constexpr std::string_view kLines[] = {
      "GET <pattern> [<pattern> ...]",
      "    Return the parameters that match the patterns, with their values.",
      "RESETSTAT",
      "    Reset the statistics in INFO.",
      "REWRITE",
      "    Write the current configuration to the configuration file.",
      "SET <parameter> <value> [<parameter> <value> ...]",
      "    Change parameters atomically: if one cannot be set, none is changed.",
  };
  ReplyHelp(ctx, kLines);
}

}  // namespace holdfast::commands
