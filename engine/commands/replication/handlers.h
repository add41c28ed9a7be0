// The handlers of the replication family. Any thread may call them, and errors are replies.
#pragma once

namespace holdfast::commands {

struct CommandContext;

void ReplicaOf(CommandContext& ctx);
void Role(CommandContext& ctx);
void Wait(CommandContext& ctx);
void WaitAof(CommandContext& ctx);

}  // namespace holdfast::commands
