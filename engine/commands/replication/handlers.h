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

// MIGRATE has either one key or a list after the option KEYS. These return the position of the key
// and of the first listed key, or 0. A command that has both is invalid, and has no keys.
size_t OneKeyOfMigrate(std::span<const std::string_view> args);
size_t FirstListedKeyOfMigrate(std::span<const std::string_view> args);

}  // namespace holdfast::commands
