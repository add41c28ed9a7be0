// PUBLISH, SPUBLISH, and PUBSUB, which tells who hears what.
#include <optional>
#include <string>
#include <string_view>

#include "engine/commands/arguments.h"
#include "engine/commands/context.h"
#include "engine/commands/pubsub/handlers.h"
#include "engine/commands/sharding_node.h"
#include "engine/commands/shared/long_value.h"
#include "engine/pubsub/outbox.h"

namespace holdfast::commands {
namespace {

using pubsub::Kind;

void Tell(CommandContext& ctx, Kind kind) {
  pubsub::Registry& registry = *ctx.services.pubsub;
  // The message is encoded once, and each receiving thread makes a copy of its own.
  if (!RequireMemory(ctx, ctx.args[2].size(), 2)) return;
  size_t receivers = 0;
  if (ctx.outbox != nullptr) {
    receivers = registry.CountReceivers(kind, ctx.args[1]);
    if (receivers > 0) ctx.outbox->Add(kind, ctx.args[1], ctx.args[2]);
  } else {
    mail::Wakeups wakeups;
    receivers = registry.Publish(kind, ctx.args[1], ctx.args[2], ctx.session.log_position, wakeups);
  }
  // The relay to the root of a sharded cluster is not a client.
  const ShardingNode* sharding = ctx.services.sharding;
  if (receivers > 0 && kind == Kind::kChannel && sharding != nullptr && sharding->RelaysMessages())
    --receivers;
  if (ctx.access.log() != nullptr) {
    // The stream takes the original name, and renames it for the replicas that need that.
    const std::string_view command[] = {ctx.entry.spec->name, ctx.args[1], ctx.args[2]};
    ctx.access.log()->RecordForReplicas(command);
  }
  ctx.reply.Integer(static_cast<int64_t>(receivers));
}

void ReplyChannels(CommandContext& ctx, Kind kind) {
  if (ctx.args.size() > 3) return ReplySubcommandSyntax(ctx);
  std::optional<std::string_view> pattern;
  if (ctx.args.size() > 2) pattern = ctx.args[2];
  const std::vector<std::string> names = ctx.services.pubsub->Names(kind, pattern);
  ctx.reply.Array(names.size());
  for (const std::string& name : names) ctx.reply.BulkString(name);
}

void ReplyCounts(CommandContext& ctx, Kind kind) {
  const auto names = ctx.args.subspan(2);
  ctx.reply.Array(2 * names.size());
  for (const std::string_view name : names) {
    ctx.reply.BulkString(name);
    ctx.reply.Integer(static_cast<int64_t>(ctx.services.pubsub->CountSubscribers(kind, name)));
  }
}

}  // namespace

void Publish(CommandContext& ctx) { Tell(ctx, Kind::kChannel); }
void ShardPublish(CommandContext& ctx) { Tell(ctx, Kind::kShardChannel); }

void PubSubChannels(CommandContext& ctx) { ReplyChannels(ctx, Kind::kChannel); }
void PubSubShardChannels(CommandContext& ctx) { ReplyChannels(ctx, Kind::kShardChannel); }
void PubSubNumSub(CommandContext& ctx) { ReplyCounts(ctx, Kind::kChannel); }
void PubSubShardNumSub(CommandContext& ctx) { ReplyCounts(ctx, Kind::kShardChannel); }
void PubSubNumPat(CommandContext& ctx) {
  ctx.reply.Integer(static_cast<int64_t>(ctx.services.pubsub->Count(Kind::kPattern)));
}

void PubSubHelp(CommandContext& ctx) {
  static constexpr std::string_view kLines[] = {
      "CHANNELS [<pattern>]",
      "    List the channels that have subscribers, optionally only those matching a pattern.",
      "NUMPAT",
      "    Return the number of patterns that have subscribers.",
      "NUMSUB [<channel> ...]",
      "    Return the number of subscribers of each channel, not counting pattern subscribers.",
      "SHARDCHANNELS [<pattern>]",
      ("    List the shard channels that have subscribers, optionally only those matching a "
       "pattern."),
      "SHARDNUMSUB [<shardchannel> ...]",
      "    Return the number of subscribers of each shard channel."};
  ReplyHelp(ctx, kLines);
}

}  // namespace holdfast::commands
