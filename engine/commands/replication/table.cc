// The rows of the replication family.
#include "engine/commands/replication/handlers.h"
#include "engine/commands/spec/families.h"

namespace holdfast::commands {
namespace {

constexpr ArgumentSpec kHostPortArguments[] = {{.name = "host", .type = ArgumentType::kString},
                                               {.name = "port", .type = ArgumentType::kInteger}};

constexpr ArgumentSpec kNoOneArguments[] = {
    {.name = "no", .type = ArgumentType::kPureToken, .token = "NO"},
    {.name = "one", .type = ArgumentType::kPureToken, .token = "ONE"}};

constexpr ArgumentSpec kPrimaryArguments[] = {
    {.name = "host-port", .type = ArgumentType::kBlock, .arguments = kHostPortArguments},
    {.name = "no-one", .type = ArgumentType::kBlock, .arguments = kNoOneArguments}};

constexpr ArgumentSpec kReplicaOfArguments[] = {
    {.name = "args", .type = ArgumentType::kOneOf, .arguments = kPrimaryArguments}};

constexpr ArgumentSpec kWaitArguments[] = {{.name = "numreplicas", .type = ArgumentType::kInteger},
                                           {.name = "timeout", .type = ArgumentType::kInteger}};

constexpr ArgumentSpec kWaitAofArguments[] = {
    {.name = "numlocal", .type = ArgumentType::kInteger},
    {.name = "numreplicas", .type = ArgumentType::kInteger},
    {.name = "timeout", .type = ArgumentType::kInteger}};

constexpr std::string_view kLeastOfShards[] = {"request_policy:all_shards",
                                               "response_policy:agg_min"};

constexpr CommandSpec kRows[] = {
    {.name = "replicaof",
     .arity = 3,
     .flags = kAdmin | kNoScript | kStale | kNoAsyncLoading,
     .group = Group::kServer,
     .handler = ReplicaOf,
     .summary = "Makes the server a replica, or with NO ONE a primary.",
     .since = "5.0.0",
     .complexity = "O(1)",
     .arguments = kReplicaOfArguments},
    {.name = "role",
     .arity = 1,
     .flags = kNoScript | kLoading | kStale | kFast,
     .acl = kAclAdmin | kAclDangerous,
     .group = Group::kServer,
     .handler = Role,
     .summary = "Returns the server's role in replication.",
     .since = "2.8.12",
     .complexity = "O(1)"},
    {.name = "slaveof",
     .arity = 3,
     .flags = kAdmin | kNoScript | kStale | kNoAsyncLoading,
     .group = Group::kServer,
     .handler = ReplicaOf,
     .summary = "The old name of REPLICAOF.",
     .since = "1.0.0",
     .complexity = "O(1)",
     .arguments = kReplicaOfArguments,
     .deprecated_since = "5.0.0",
     .replaced_by = "`REPLICAOF`"},
    {.name = "wait",
     .arity = 3,
     .acl = kAclConnection,
     .group = Group::kGeneric,
     .handler = Wait,
     .summary = "Blocks until the given number of replicas have the client's writes.",
     .since = "3.0.0",
     .complexity = "O(1)",
     .arguments = kWaitArguments,
     .tips = kLeastOfShards},
    {.name = "waitaof",
     .arity = 4,
     .acl = kAclConnection,
     .group = Group::kGeneric,
     .handler = WaitAof,
     .summary = "Blocks until the client's writes are synced to the AOF, locally or on replicas.",
     .since = "7.2.0",
     .complexity = "O(1)",
     .arguments = kWaitAofArguments,
     .tips = kLeastOfShards},
};

}  // namespace

std::span<const CommandSpec> ReplicationCommands() { return kRows; }

}  // namespace holdfast::commands
