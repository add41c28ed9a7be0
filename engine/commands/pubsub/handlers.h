// The handlers of the pub/sub family. They run on the session's thread, and errors are replies.
#pragma once

namespace holdfast::commands {

struct CommandContext;
struct Session;

void Publish(CommandContext& ctx);
void ShardPublish(CommandContext& ctx);
void Subscribe(CommandContext& ctx);
void Unsubscribe(CommandContext& ctx);
void PatternSubscribe(CommandContext& ctx);
void PatternUnsubscribe(CommandContext& ctx);
void ShardSubscribe(CommandContext& ctx);
void ShardUnsubscribe(CommandContext& ctx);
void PubSubChannels(CommandContext& ctx);
void PubSubNumSub(CommandContext& ctx);
void PubSubNumPat(CommandContext& ctx);
void PubSubShardChannels(CommandContext& ctx);
void PubSubShardNumSub(CommandContext& ctx);
void PubSubHelp(CommandContext& ctx);

// RESET: it hears nothing any more, and is not told.
void UnsubscribeFromAll(Session& session);

}  // namespace holdfast::commands
