// SENTINEL, with which a node answers the clients of Redis Sentinel. The leader is the master, and
// every member is both a replica and a Sentinel. A store has the command only if it is a node's and
// `cluster-sentinel-name` is set (engine/execution/cluster/sentinel_registration.h).
//
// Any thread may call the handlers, and errors are replies.
#pragma once

#include <string_view>

namespace holdfast::commands {

struct CommandContext;
struct CommandSpec;

inline constexpr std::string_view kSentinelCommandName = "sentinel";

// The container with its subcommands. It lives as long as the program.
const CommandSpec& SentinelCommand();

void SentinelCheckQuorum(CommandContext& ctx);
void SentinelFailover(CommandContext& ctx);
void SentinelGetMasterAddress(CommandContext& ctx);
void SentinelHelp(CommandContext& ctx);
void SentinelMaster(CommandContext& ctx);
void SentinelMasters(CommandContext& ctx);
void SentinelReplicas(CommandContext& ctx);
void SentinelSentinels(CommandContext& ctx);

}  // namespace holdfast::commands
