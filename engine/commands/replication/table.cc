// The rows of the replication family.
#include "engine/commands/replication/handlers.h"
#include "engine/commands/secrets.h"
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

constexpr ArgumentSpec kPartialSyncArguments[] = {
    {.name = "replicationid", .type = ArgumentType::kString},
    {.name = "offset", .type = ArgumentType::kInteger}};

// Each step of MIGRATE reads its key itself.
constexpr KeySpec kMigrateKeys[] = {
    {.flags = kKeyRW | kKeyAccess | kKeyDelete, .begin_position = 3, .locate = OneKeyOfMigrate},
    {.flags = kKeyRW | kKeyAccess | kKeyDelete | kKeyIncomplete,
     .begin = KeySpec::Begin::kKeyword,
     .begin_position = -2,
     .keyword = "KEYS",
     .last = -1,
     .locate = FirstListedKeyOfMigrate}};

constexpr ArgumentSpec kMigrateSelectors[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "empty-string", .type = ArgumentType::kPureToken, .token = R"("")"}};

constexpr ArgumentSpec kMigrateLogin[] = {{.name = "username", .type = ArgumentType::kString},
                                          {.name = "password", .type = ArgumentType::kString}};

constexpr ArgumentSpec kMigrateLogins[] = {
    {.name = "auth", .type = ArgumentType::kString, .token = "AUTH", .since = "4.0.7"},
    {.name = "auth2",
     .type = ArgumentType::kBlock,
     .token = "AUTH2",
     .since = "6.0.0",
     .arguments = kMigrateLogin}};

constexpr ArgumentSpec kMigrateArguments[] = {
    {.name = "host", .type = ArgumentType::kString},
    {.name = "port", .type = ArgumentType::kInteger},
    {.name = "key-selector", .type = ArgumentType::kOneOf, .arguments = kMigrateSelectors},
    {.name = "destination-db", .type = ArgumentType::kInteger},
    {.name = "timeout", .type = ArgumentType::kInteger},
    {.name = "copy",
     .type = ArgumentType::kPureToken,
     .flags = kOptional,
     .token = "COPY",
     .since = "3.0.0"},
    {.name = "replace",
     .type = ArgumentType::kPureToken,
     .flags = kOptional,
     .token = "REPLACE",
     .since = "3.0.0"},
    {.name = "authentication",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = kMigrateLogins},
    {.name = "keys",
     .type = ArgumentType::kKey,
     .flags = kOptional | kMultiple,
     .token = "KEYS",
     .key_spec_index = 1,
     .since = "3.0.6"}};

constexpr HistoryNote kMigrateHistory[] = {{"3.0.0", "Added the options `COPY` and `REPLACE`."},
                                           {"3.0.6", "Added the option `KEYS`."},
                                           {"4.0.7", "Added the option `AUTH`."},
                                           {"6.0.0", "Added the option `AUTH2`."}};

constexpr std::string_view kMigrateTips[] = {"nondeterministic_output"};

constexpr CommandSpec kRows[] = {
    {.name = "migrate",
     .arity = -6,
     .flags = kWrite | kMovableKeys | kFrees | kLargeResult,
     .acl = kAclKeyspace | kAclDangerous,
     .group = Group::kGeneric,
     .locking = Locking::kScript,
     .log_rule = LogRule::kEffects,
     .handler = Migrate,
     .summary = "Moves keys to another server, and deletes them here once it has confirmed them.",
     .since = "2.6.0",
     .complexity = "That of DUMP and DEL here and of RESTORE on the target, and O(N) to transfer N "
                   "bytes.",
     .keys = kMigrateKeys,
     .secrets = SecretsOfMigrate,
     .arguments = kMigrateArguments,
     .tips = kMigrateTips,
     .history = kMigrateHistory},
    {.name = "psync",
     .arity = -3,
     .flags = kAdmin | kNoScript | kNoAsyncLoading | kNoMulti,
     .group = Group::kServer,
     .handler = PartialSync,
     .summary = "Starts or resumes the replication stream. A replica sends it.",
     .since = "2.8.0",
     .arguments = kPartialSyncArguments},
    {.name = "replconf",
     .arity = -1,
     .flags = kAdmin | kNoScript | kLoading | kStale | kAllowBusy,
     .group = Group::kServer,
     .handler = ReplConf,
     .summary = "Describes a replica to its primary, or acknowledges the replication stream.",
     .since = "3.0.0",
     .complexity = "O(1)",
     .syscmd = true},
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
    {.name = "sync",
     .arity = 1,
     .flags = kAdmin | kNoScript | kNoAsyncLoading | kNoMulti,
     .group = Group::kServer,
     .handler = Sync,
     .summary = "Sends the data as an RDB file, and then the replication stream.",
     .since = "1.0.0"},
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
