// The rows of the server family.
#include "engine/commands/secrets.h"
#include "engine/commands/server/handlers.h"
#include "engine/commands/spec/families.h"

namespace holdfast::commands {
namespace {

constexpr ArgumentSpec kCommandDocsArguments[] = {
    {.name = "command-name", .type = ArgumentType::kString, .flags = kOptional | kMultiple}};

constexpr ArgumentSpec kLolwutArguments[] = {
    {.name = "version", .type = ArgumentType::kInteger, .flags = kOptional, .token = "VERSION"}};

constexpr std::string_view kUnorderedTips[] = {"nondeterministic_output_order"};

constexpr HistoryNote kCommandInfoHistory[] = {
    {"7.0.0", "Returns all commands if no name is given."}};

constexpr ArgumentSpec kCommandListFilterbyArguments[] = {
    {.name = "module-name", .type = ArgumentType::kString, .token = "MODULE"},
    {.name = "category", .type = ArgumentType::kString, .token = "ACLCAT"},
    {.name = "pattern", .type = ArgumentType::kPattern, .token = "PATTERN"}};

constexpr ArgumentSpec kCommandListArguments[] = {{.name = "filterby",
                                                   .type = ArgumentType::kOneOf,
                                                   .flags = kOptional,
                                                   .token = "FILTERBY",
                                                   .arguments = kCommandListFilterbyArguments}};

constexpr CommandSpec kCommandSubcommands[] = {
    {.name = "command|count",
     .arity = 2,
     .flags = kLoading | kStale,
     .acl = kAclConnection,
     .group = Group::kServer,
     .handler = CommandCount,
     .summary = "Returns the number of commands.",
     .since = "2.8.13",
     .complexity = "O(1)"},
    {.name = "command|docs",
     .arity = -2,
     .flags = kLoading | kStale,
     .acl = kAclConnection,
     .group = Group::kServer,
     .handler = CommandDocs,
     .summary = "Returns the documentation of commands.",
     .since = "7.0.0",
     .complexity = "O(N), where N is the number of names given.",
     .arguments = kCommandDocsArguments,
     .tips = kUnorderedTips},
    {.name = "command|getkeys",
     .arity = -4,
     .flags = kLoading | kStale,
     .acl = kAclConnection,
     .group = Group::kServer,
     .handler = CommandGetKeys,
     .summary = "Returns the keys in a command line.",
     .since = "2.8.13",
     .complexity = "O(N), where N is the number of arguments."},
    {.name = "command|getkeysandflags",
     .arity = -4,
     .flags = kLoading | kStale,
     .acl = kAclConnection,
     .group = Group::kServer,
     .handler = CommandGetKeysAndFlags,
     .summary = "Returns the keys in a command line and how each is accessed.",
     .since = "7.0.0",
     .complexity = "O(N), where N is the number of arguments."},
    {.name = "command|help",
     .arity = 2,
     .flags = kLoading | kStale,
     .acl = kAclConnection,
     .group = Group::kServer,
     .handler = CommandHelp,
     .summary = "Returns a short description of the subcommands.",
     .since = "5.0.0",
     .complexity = "O(1)"},
    {.name = "command|info",
     .arity = -2,
     .flags = kLoading | kStale,
     .acl = kAclConnection,
     .group = Group::kServer,
     .handler = CommandInfo,
     .summary = "Returns the details of the given commands, or of all commands.",
     .since = "2.8.13",
     .complexity = "O(N), where N is the number of names given.",
     .arguments = kCommandDocsArguments,
     .tips = kUnorderedTips,
     .history = kCommandInfoHistory},
    {.name = "command|list",
     .arity = -2,
     .flags = kLoading | kStale,
     .acl = kAclConnection,
     .group = Group::kServer,
     .handler = CommandList,
     .summary = "Returns the names of commands.",
     .since = "7.0.0",
     .complexity = "O(N), where N is the number of commands.",
     .arguments = kCommandListArguments,
     .tips = kUnorderedTips}};

constexpr ArgumentSpec kConfigGetParameterArguments[] = {
    {.name = "parameter", .type = ArgumentType::kString}};

constexpr ArgumentSpec kConfigGetArguments[] = {{.name = "parameter",
                                                 .type = ArgumentType::kBlock,
                                                 .flags = kMultiple,
                                                 .arguments = kConfigGetParameterArguments}};

constexpr HistoryNote kConfigGetHistory[] = {{"7.0.0", "Accepts multiple patterns."}};

constexpr ArgumentSpec kConfigSetParameterValueArguments[] = {
    {.name = "parameter", .type = ArgumentType::kString},
    {.name = "value", .type = ArgumentType::kString}};

constexpr ArgumentSpec kConfigSetArguments[] = {{.name = "parameter_value",
                                                 .type = ArgumentType::kBlock,
                                                 .flags = kMultiple,
                                                 .arguments = kConfigSetParameterValueArguments}};

constexpr std::string_view kAllNodesTips[] = {"request_policy:all_nodes",
                                              "response_policy:all_succeeded"};

constexpr HistoryNote kConfigSetHistory[] = {{"7.0.0", "Accepts multiple parameters."}};

constexpr CommandSpec kConfigSubcommands[] = {
    {.name = "config|get",
     .arity = -3,
     .flags = kAdmin | kNoScript | kLoading | kStale,
     .group = Group::kServer,
     .handler = ConfigGet,
     .summary = "Returns the values of parameters.",
     .since = "2.0.0",
     .complexity = "O(N), where N is the number of parameters given.",
     .arguments = kConfigGetArguments,
     .history = kConfigGetHistory},
    {.name = "config|help",
     .arity = 2,
     .flags = kLoading | kStale,
     .group = Group::kServer,
     .handler = ConfigHelp,
     .summary = "Returns a short description of the subcommands.",
     .since = "5.0.0",
     .complexity = "O(1)"},
    {.name = "config|resetstat",
     .arity = 2,
     .flags = kAdmin | kNoScript | kLoading | kStale,
     .group = Group::kServer,
     .locking = Locking::kEachShard,
     .handler = ConfigResetStat,
     .summary = "Resets the statistics in INFO.",
     .since = "2.0.0",
     .complexity = "O(1)"},
    {.name = "config|rewrite",
     .arity = 2,
     .flags = kAdmin | kNoScript | kLoading | kStale,
     .group = Group::kServer,
     .handler = ConfigRewrite,
     .summary = "Writes the current configuration to the configuration file.",
     .since = "2.8.0",
     .complexity = "O(1)"},
    {.name = "config|set",
     .arity = -4,
     .flags = kAdmin | kNoScript | kLoading | kStale,
     .group = Group::kServer,
     .handler = ConfigSet,
     .summary = "Changes parameters at run time.",
     .since = "2.0.0",
     .complexity = "O(N), where N is the number of parameters given.",
     .secrets = SecretsOfConfigSet,
     .arguments = kConfigSetArguments,
     .tips = kAllNodesTips,
     .history = kConfigSetHistory}};

constexpr std::string_view kDbSizeTips[] = {"request_policy:all_shards", "response_policy:agg_sum"};

constexpr ArgumentSpec kFlushModeArguments[] = {
    {.name = "async", .type = ArgumentType::kPureToken, .token = "ASYNC", .since = "4.0.0"},
    {.name = "sync", .type = ArgumentType::kPureToken, .token = "SYNC", .since = "6.2.0"}};

constexpr ArgumentSpec kFlushArguments[] = {{.name = "async",
                                             .type = ArgumentType::kOneOf,
                                             .flags = kOptional,
                                             .arguments = kFlushModeArguments}};

constexpr std::string_view kAllShardsTips[] = {"request_policy:all_shards",
                                               "response_policy:all_succeeded"};

constexpr HistoryNote kFlushHistory[] = {{"4.0.0", "ASYNC."}, {"6.2.0", "SYNC."}};

constexpr ArgumentSpec kInfoArguments[] = {
    {.name = "section", .type = ArgumentType::kString, .flags = kOptional | kMultiple}};

constexpr std::string_view kShardReportTips[] = {
    "nondeterministic_output", "request_policy:all_shards", "response_policy:special"};

constexpr HistoryNote kInfoHistory[] = {{"7.0.0", "Accepts multiple sections."}};

constexpr std::string_view kChangingTips[] = {"nondeterministic_output"};

constexpr std::string_view kNodeReportTips[] = {
    "nondeterministic_output", "request_policy:all_nodes", "response_policy:special"};

constexpr ArgumentSpec kLatencyGraphArguments[] = {
    {.name = "event", .type = ArgumentType::kString}};

constexpr ArgumentSpec kLatencyHistogramArguments[] = {
    {.name = "command", .type = ArgumentType::kString, .flags = kOptional | kMultiple}};

constexpr ArgumentSpec kLatencyResetArguments[] = {
    {.name = "event", .type = ArgumentType::kString, .flags = kOptional | kMultiple}};

constexpr CommandSpec kLatencySubcommands[] = {
    {.name = "latency|doctor",
     .arity = 2,
     .flags = kAdmin | kNoScript | kLoading | kStale,
     .group = Group::kServer,
     .handler = LatencyDoctor,
     .summary = "Returns a human-readable latency report.",
     .since = "2.8.13",
     .complexity = "O(1)",
     .tips = kNodeReportTips},
    {.name = "latency|graph",
     .arity = 3,
     .flags = kAdmin | kNoScript | kLoading | kStale,
     .group = Group::kServer,
     .handler = LatencyGraph,
     .summary = "Draws a text graph of the latency samples of an event.",
     .since = "2.8.13",
     .complexity = "O(1)",
     .arguments = kLatencyGraphArguments,
     .tips = kNodeReportTips},
    {.name = "latency|help",
     .arity = 2,
     .flags = kLoading | kStale,
     .group = Group::kServer,
     .handler = LatencyHelp,
     .summary = "Returns a short description of the subcommands.",
     .since = "2.8.13",
     .complexity = "O(1)"},
    {.name = "latency|histogram",
     .arity = -2,
     .flags = kAdmin | kNoScript | kLoading | kStale,
     .group = Group::kServer,
     .handler = LatencyHistogram,
     .summary = "Returns the distribution of command latencies.",
     .since = "7.0.0",
     .complexity = "O(N), where N is the number of commands with samples.",
     .arguments = kLatencyHistogramArguments,
     .tips = kNodeReportTips},
    {.name = "latency|history",
     .arity = 3,
     .flags = kAdmin | kNoScript | kLoading | kStale,
     .group = Group::kServer,
     .handler = LatencyHistory,
     .summary = "Returns the latency samples of an event.",
     .since = "2.8.13",
     .complexity = "O(1)",
     .arguments = kLatencyGraphArguments,
     .tips = kNodeReportTips},
    {.name = "latency|latest",
     .arity = 2,
     .flags = kAdmin | kNoScript | kLoading | kStale,
     .group = Group::kServer,
     .handler = LatencyLatest,
     .summary = "Returns the latest and the worst sample of each event.",
     .since = "2.8.13",
     .complexity = "O(1)",
     .tips = kNodeReportTips},
    {.name = "latency|reset",
     .arity = -2,
     .flags = kAdmin | kNoScript | kLoading | kStale,
     .group = Group::kServer,
     .handler = LatencyReset,
     .summary = "Deletes the latency samples of events.",
     .since = "2.8.13",
     .complexity = "O(1)",
     .arguments = kLatencyResetArguments,
     .tips = kAllNodesTips}};

constexpr KeySpec kMemoryUsageKeys[] = {
    {.flags = kKeyRO, .need = Need::kHeader, .begin_position = 2}};

constexpr ArgumentSpec kMemoryUsageArguments[] = {
    {.name = "key", .type = ArgumentType::kKey, .key_spec_index = 0},
    {.name = "count", .type = ArgumentType::kInteger, .flags = kOptional, .token = "SAMPLES"}};

constexpr CommandSpec kMemorySubcommands[] = {
    {.name = "memory|doctor",
     .arity = 2,
     .group = Group::kServer,
     .locking = Locking::kEachShard,
     .handler = MemoryDoctor,
     .summary = "Returns a human-readable memory report.",
     .since = "4.0.0",
     .complexity = "O(1)",
     .tips = kShardReportTips},
    {.name = "memory|help",
     .arity = 2,
     .flags = kLoading | kStale,
     .group = Group::kServer,
     .handler = MemoryHelp,
     .summary = "Returns a short description of the subcommands.",
     .since = "4.0.0",
     .complexity = "O(1)"},
    {.name = "memory|malloc-stats",
     .arity = 2,
     .group = Group::kServer,
     .handler = MemoryMallocStats,
     .summary = "Returns the allocator's own statistics.",
     .since = "4.0.0",
     .complexity = "Depends on the memory in use.",
     .tips = kShardReportTips},
    {.name = "memory|purge",
     .arity = 2,
     .group = Group::kServer,
     .handler = MemoryPurge,
     .summary = "Makes the allocator return free memory to the system.",
     .since = "4.0.0",
     .complexity = "Depends on the memory in use.",
     .tips = kAllShardsTips},
    {.name = "memory|stats",
     .arity = 2,
     .group = Group::kServer,
     .locking = Locking::kEachShard,
     .handler = MemoryStats,
     .summary = "Returns memory usage statistics.",
     .since = "4.0.0",
     .complexity = "O(1)",
     .tips = kShardReportTips},
    {.name = "memory|usage",
     .arity = -3,
     .flags = kReadonly,
     .group = Group::kServer,
     .locking = Locking::kKeys,
     .handler = MemoryUsage,
     .summary = "Returns the number of bytes used by a key and its value.",
     .since = "4.0.0",
     .complexity = "O(N), where N is the number of samples.",
     .keys = kMemoryUsageKeys,
     .arguments = kMemoryUsageArguments}};

constexpr CommandSpec kDamageSubcommands[] = {
    {.name = "damage|discard",
     .arity = 2,
     .flags = kAdmin | kNoScript | kNoAsyncLoading | kNoMulti,
     .group = Group::kServer,
     .handler = DamageDiscard,
     .summary = "Gives up the keys that damage on the disk has made unreadable.",
     .since = "0.4.0",
     .complexity = "It takes a snapshot."},
    {.name = "damage|help",
     .arity = 2,
     .flags = kLoading | kStale,
     .group = Group::kServer,
     .handler = DamageHelp,
     .summary = "Returns a short description of the subcommands.",
     .since = "0.4.0",
     .complexity = "O(1)"},
    {.name = "damage|list",
     .arity = 2,
     .flags = kAdmin | kNoScript | kNoAsyncLoading | kNoMulti | kStale,
     .group = Group::kServer,
     .handler = DamageListKeys,
     .summary = "Lists the keys that damage on the disk has made unreadable.",
     .since = "0.4.0",
     .complexity = "O(N), where N is the number of damaged keys."},
    {.name = "damage|scrub",
     .arity = 2,
     .flags = kAdmin | kNoScript | kNoAsyncLoading | kNoMulti | kStale,
     .group = Group::kServer,
     .handler = DamageScrub,
     .summary = "Verifies the tables of the cold tier now, and repairs what it can.",
     .since = "0.4.0",
     .complexity = "O(N), where N is the size of the cold tier in bytes."}};

constexpr ArgumentSpec kBackupTargetArguments[] = {
    {.name = "directory", .type = ArgumentType::kString, .token = "TO"},
    {.name = "stale", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "STALE"},
    {.name = "partial", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "PARTIAL"},
    {.name = "group", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "GROUP"}};

constexpr ArgumentSpec kBackupActionArguments[] = {
    {.name = "target", .type = ArgumentType::kBlock, .arguments = kBackupTargetArguments},
    {.name = "help", .type = ArgumentType::kPureToken, .token = "HELP"}};

constexpr ArgumentSpec kBackupArguments[] = {
    {.name = "action", .type = ArgumentType::kOneOf, .arguments = kBackupActionArguments}};

constexpr ArgumentSpec kBgSaveArguments[] = {{.name = "schedule",
                                              .type = ArgumentType::kPureToken,
                                              .flags = kOptional,
                                              .token = "SCHEDULE",
                                              .since = "3.2.2"}};

constexpr HistoryNote kBgSaveHistory[] = {{"3.2.2", "Added the `SCHEDULE` option."}};

constexpr ArgumentSpec kShutdownNosaveSaveArguments[] = {
    {.name = "nosave", .type = ArgumentType::kPureToken, .token = "NOSAVE"},
    {.name = "save", .type = ArgumentType::kPureToken, .token = "SAVE"}};

constexpr ArgumentSpec kShutdownArguments[] = {{.name = "nosave_save",
                                                .type = ArgumentType::kOneOf,
                                                .flags = kOptional,
                                                .arguments = kShutdownNosaveSaveArguments},
                                               {.name = "now",
                                                .type = ArgumentType::kPureToken,
                                                .flags = kOptional,
                                                .token = "NOW",
                                                .since = "7.0.0"},
                                               {.name = "force",
                                                .type = ArgumentType::kPureToken,
                                                .flags = kOptional,
                                                .token = "FORCE",
                                                .since = "7.0.0"},
                                               {.name = "abort",
                                                .type = ArgumentType::kPureToken,
                                                .flags = kOptional,
                                                .token = "ABORT",
                                                .since = "7.0.0"}};

constexpr HistoryNote kShutdownHistory[] = {
    {"7.0.0", "Added the options `NOW`, `FORCE` and `ABORT`."}};

constexpr ArgumentSpec kSlowlogGetArguments[] = {
    {.name = "count", .type = ArgumentType::kInteger, .flags = kOptional}};

constexpr std::string_view kSlowlogGetTips[] = {"request_policy:all_nodes",
                                                "nondeterministic_output"};

constexpr HistoryNote kSlowlogGetHistory[] = {
    {"4.0.0", "Added the client's address and name to the reply."}};

constexpr std::string_view kSlowlogLenTips[] = {
    "request_policy:all_nodes", "response_policy:agg_sum", "nondeterministic_output"};

constexpr CommandSpec kSlowlogSubcommands[] = {
    {.name = "slowlog|get",
     .arity = -2,
     .flags = kAdmin | kLoading | kStale,
     .group = Group::kServer,
     .handler = SlowlogGet,
     .summary = "Returns entries of the slow log.",
     .since = "2.2.12",
     .complexity = "O(N), where N is the number of entries returned.",
     .arguments = kSlowlogGetArguments,
     .tips = kSlowlogGetTips,
     .history = kSlowlogGetHistory},
    {.name = "slowlog|help",
     .arity = 2,
     .flags = kLoading | kStale,
     .group = Group::kServer,
     .handler = SlowlogHelp,
     .summary = "Returns a short description of the subcommands.",
     .since = "6.2.0",
     .complexity = "O(1)"},
    {.name = "slowlog|len",
     .arity = 2,
     .flags = kAdmin | kLoading | kStale,
     .group = Group::kServer,
     .handler = SlowlogLen,
     .summary = "Returns the number of entries in the slow log.",
     .since = "2.2.12",
     .complexity = "O(1)",
     .tips = kSlowlogLenTips},
    {.name = "slowlog|reset",
     .arity = 2,
     .flags = kAdmin | kLoading | kStale,
     .group = Group::kServer,
     .handler = SlowlogReset,
     .summary = "Empties the slow log.",
     .since = "2.2.12",
     .complexity = "O(N), where N is the number of entries.",
     .tips = kAllNodesTips}};

constexpr CommandSpec kRows[] = {
    {.name = "backup",
     .arity = -2,
     .flags = kAdmin | kNoScript | kNoAsyncLoading | kNoMulti,
     .group = Group::kServer,
     .handler = Backup,
     .summary =
         "Takes a snapshot and copies it to a directory that can be used as a data directory.",
     .since = "0.1.0",
     .complexity =
         "O(N), where N is the size of the data set in bytes, all of which is read and verified.",
     .arguments = kBackupArguments},
    {.name = "bgrewriteaof",
     .arity = 1,
     .flags = kAdmin | kNoScript | kNoAsyncLoading,
     .group = Group::kServer,
     .handler = BgRewriteAof,
     .summary = "Starts rewriting the append-only log in the background.",
     .since = "1.0.0",
     .complexity = "O(1)"},
    {.name = "bgsave",
     .arity = -1,
     .flags = kAdmin | kNoScript | kNoAsyncLoading,
     .group = Group::kServer,
     .handler = BgSave,
     .summary = "Starts a snapshot of the data set in the background.",
     .since = "1.0.0",
     .complexity = "O(1)",
     .arguments = kBgSaveArguments,
     .history = kBgSaveHistory},
    {.name = "command",
     .arity = -1,
     .flags = kLoading | kStale,
     .acl = kAclConnection,
     .group = Group::kServer,
     .handler = CommandAll,
     .summary = "Returns the details of all commands.",
     .since = "2.8.13",
     .complexity = "O(N), where N is the number of commands.",
     .subcommands = kCommandSubcommands,
     .tips = kUnorderedTips},
    {.name = "compact",
     .arity = 1,
     .flags = kAdmin | kNoScript | kNoAsyncLoading | kNoMulti,
     .group = Group::kServer,
     .handler = Compact,
     .summary = "Frees the disk space of deleted and overwritten data, and waits until it is free.",
     .since = "0.4.0",
     .complexity = "O(N), where N is the size of the cold tier in bytes."},
    {.name = "config",
     .arity = -2,
     .group = Group::kServer,
     .summary = "Groups the commands that read and change the configuration.",
     .since = "2.0.0",
     .complexity = "Depends on the subcommand.",
     .subcommands = kConfigSubcommands},
    {.name = "damage",
     .arity = -2,
     .group = Group::kServer,
     .summary = "Groups the commands that deal with damage on the disk.",
     .since = "0.4.0",
     .complexity = "Depends on the subcommand.",
     .subcommands = kDamageSubcommands},
    {.name = "dbsize",
     .arity = 1,
     .flags = kReadonly | kFast,
     .acl = kAclKeyspace,
     .group = Group::kServer,
     .locking = Locking::kEachShard,
     .handler = DbSize,
     .summary = "Returns the number of keys in the database.",
     .since = "1.0.0",
     .complexity = "O(1)",
     .tips = kDbSizeTips},
    {.name = "debug",
     .arity = -2,
     .flags = kAdmin | kNoScript | kLoading | kStale,
     .group = Group::kServer,
     .locking = Locking::kEachShard,
     .handler = Debug,
     .summary = "Groups the commands for tests and debugging.",
     .since = "1.0.0",
     .complexity = "Depends on the subcommand.",
     .other_keys = KeysOfDebug,
     .syscmd = true},
    {.name = "flushall",
     .arity = -1,
     .flags = kWrite | kFrees,
     .acl = kAclKeyspace | kAclDangerous,
     .group = Group::kServer,
     .locking = Locking::kGate,
     .log_rule = LogRule::kVerbatim,
     .handler = FlushAll,
     .summary = "Removes all keys from all databases.",
     .since = "1.0.0",
     .complexity = "O(N), where N is the number of keys in all databases.",
     .arguments = kFlushArguments,
     .tips = kAllShardsTips,
     .history = kFlushHistory},
    {.name = "flushdb",
     .arity = -1,
     .flags = kWrite | kFrees,
     .acl = kAclKeyspace | kAclDangerous,
     .group = Group::kServer,
     .locking = Locking::kGate,
     .log_rule = LogRule::kVerbatim,
     .handler = FlushDb,
     .summary = "Removes all keys from the selected database.",
     .since = "1.0.0",
     .complexity = "O(N), where N is the number of keys in the database.",
     .arguments = kFlushArguments,
     .tips = kAllShardsTips,
     .history = kFlushHistory},
    {.name = "info",
     .arity = -1,
     .flags = kLoading | kStale,
     .acl = kAclDangerous,
     .group = Group::kServer,
     .locking = Locking::kEachShard,
     .handler = Info,
     .summary = "Returns information and statistics about the server, in sections.",
     .since = "1.0.0",
     .complexity = "O(1)",
     .arguments = kInfoArguments,
     .tips = kShardReportTips,
     .history = kInfoHistory},
    {.name = "lastsave",
     .arity = 1,
     .flags = kLoading | kStale | kFast,
     .acl = kAclAdmin | kAclDangerous,
     .group = Group::kServer,
     .handler = LastSave,
     .summary = "Returns the time of the last successful save.",
     .since = "1.0.0",
     .complexity = "O(1)",
     .tips = kChangingTips},
    {.name = "latency",
     .arity = -2,
     .group = Group::kServer,
     .summary = "Groups the latency monitoring commands.",
     .since = "2.8.13",
     .complexity = "Depends on the subcommand.",
     .subcommands = kLatencySubcommands},
    {.name = "lolwut",
     .arity = -1,
     .flags = kReadonly | kFast,
     .group = Group::kServer,
     .handler = Lolwut,
     .summary = "Returns a small picture and the version of the server.",
     .since = "5.0.0",
     .complexity = "Constant.",
     .arguments = kLolwutArguments},
    {.name = "memory",
     .arity = -2,
     .group = Group::kServer,
     .summary = "Groups the memory diagnostics commands.",
     .since = "4.0.0",
     .complexity = "Depends on the subcommand.",
     .subcommands = kMemorySubcommands},
    {.name = "monitor",
     .arity = 1,
     .flags = kAdmin | kNoScript | kLoading | kStale,
     .group = Group::kServer,
     .handler = Monitor,
     .summary = "Streams every command that the server executes.",
     .since = "1.0.0"},
    {.name = "save",
     .arity = 1,
     .flags = kAdmin | kNoScript | kNoAsyncLoading | kNoMulti,
     .group = Group::kServer,
     .handler = Save,
     .summary = "Takes a snapshot of the data set and waits until it is complete.",
     .since = "1.0.0",
     .complexity = "O(N), where N is the number of keys that changed since the last snapshot."},
    {.name = "shutdown",
     .arity = -1,
     .flags = kAdmin | kNoScript | kLoading | kStale | kNoMulti | kAllowBusy,
     .group = Group::kServer,
     .handler = Shutdown,
     .summary = "Stops the server once all data is safe.",
     .since = "1.0.0",
     .complexity =
         "O(N) when saving, where N is the number of keys in all databases; otherwise O(1).",
     .arguments = kShutdownArguments,
     .history = kShutdownHistory},
    {.name = "slowlog",
     .arity = -2,
     .group = Group::kServer,
     .summary = "Groups the slow log commands.",
     .since = "2.2.12",
     .complexity = "Depends on the subcommand.",
     .subcommands = kSlowlogSubcommands},
    {.name = "time",
     .arity = 1,
     .flags = kLoading | kStale | kFast,
     .group = Group::kServer,
     .handler = Time,
     .summary = "Returns the time of the server.",
     .since = "2.6.0",
     .complexity = "O(1)",
     .tips = kChangingTips}};

}  // namespace

std::span<const CommandSpec> ServerCommands() { return kRows; }

}  // namespace holdfast::commands
