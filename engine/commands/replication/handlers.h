// The handlers of the replication family. Any thread may call them, and errors are replies.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>

namespace holdfast::commands {

struct CommandContext;

void Migrate(CommandContext& ctx);
void PartialSync(CommandContext& ctx);
void ReplConf(CommandContext& ctx);
void ReplicaOf(CommandContext& ctx);
void Role(CommandContext& ctx);
void Sync(CommandContext& ctx);
void Wait(CommandContext& ctx);
void WaitAof(CommandContext& ctx);

// Returns the position of the first key after MIGRATE's option KEYS, or 0 if it has none.
size_t FirstListedKeyOfMigrate(std::span<const std::string_view> args);

}  // namespace holdfast::commands
