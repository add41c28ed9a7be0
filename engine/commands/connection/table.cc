// The rows of the connection family.
#include "engine/commands/connection/handlers.h"
#include "engine/commands/secrets.h"
#include "engine/commands/spec/families.h"

namespace holdfast::commands {
namespace {

constexpr ArgumentSpec kAuthArguments[] = {
    {.name = "username", .type = ArgumentType::kString, .flags = kOptional, .since = "6.0.0"},
    {.name = "password", .type = ArgumentType::kString}};

constexpr HistoryNote kAuthHistory[] = {{"6.0.0", "Takes a user name too."}};

constexpr std::string_view kChangingTips[] = {"nondeterministic_output"};

constexpr ArgumentSpec kClientKillFilterNewFormatNormalMasterSlavePubsubArguments[] = {
    {.name = "normal", .type = ArgumentType::kPureToken, .token = "NORMAL"},
    {.name = "master", .type = ArgumentType::kPureToken, .token = "MASTER", .since = "3.2.0"},
    {.name = "slave", .type = ArgumentType::kPureToken, .token = "SLAVE"},
    {.name = "replica", .type = ArgumentType::kPureToken, .token = "REPLICA", .since = "5.0.0"},
    {.name = "pubsub", .type = ArgumentType::kPureToken, .token = "PUBSUB"}};

constexpr ArgumentSpec kClientKillFilterNewFormatArguments[] = {
    {.name = "client-id",
     .type = ArgumentType::kInteger,
     .flags = kOptional,
     .token = "ID",
     .since = "2.8.12"},
    {.name = "normal_master_slave_pubsub",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .token = "TYPE",
     .since = "2.8.12",
     .arguments = kClientKillFilterNewFormatNormalMasterSlavePubsubArguments},
    {.name = "username", .type = ArgumentType::kString, .flags = kOptional, .token = "USER"},
    {.name = "ip:port", .type = ArgumentType::kString, .flags = kOptional, .token = "ADDR"},
    {.name = "ip:port",
     .type = ArgumentType::kString,
     .flags = kOptional,
     .token = "LADDR",
     .since = "6.2.0"},
    {.name = "yes/no", .type = ArgumentType::kString, .flags = kOptional, .token = "SKIPME"},
    {.name = "maxage",
     .type = ArgumentType::kInteger,
     .flags = kOptional,
     .token = "MAXAGE",
     .since = "7.4.0"}};

constexpr ArgumentSpec kClientKillFilterArguments[] = {
    {.name = "ip:port", .type = ArgumentType::kString, .deprecated_since = "2.8.12"},
    {.name = "new-format",
     .type = ArgumentType::kOneOf,
     .flags = kMultiple,
     .arguments = kClientKillFilterNewFormatArguments}};

constexpr ArgumentSpec kClientKillArguments[] = {
    {.name = "filter", .type = ArgumentType::kOneOf, .arguments = kClientKillFilterArguments}};

constexpr HistoryNote kClientKillHistory[] = {
    {"2.8.12", "Takes filters."}, {"2.8.12", "Filter ID."},
    {"3.2.0", "Type MASTER."},    {"5.0.0", "Type REPLICA, with SLAVE as its old name."},
    {"6.2.0", "Filter LADDR."},   {"7.4.0", "Filter MAXAGE."}};

constexpr ArgumentSpec kClientListNormalMasterReplicaPubsubArguments[] = {
    {.name = "normal", .type = ArgumentType::kPureToken, .token = "NORMAL"},
    {.name = "master", .type = ArgumentType::kPureToken, .token = "MASTER"},
    {.name = "replica", .type = ArgumentType::kPureToken, .token = "REPLICA"},
    {.name = "pubsub", .type = ArgumentType::kPureToken, .token = "PUBSUB"}};

constexpr ArgumentSpec kClientListIdArguments[] = {
    {.name = "client-id", .type = ArgumentType::kInteger, .flags = kMultiple}};

constexpr ArgumentSpec kClientListArguments[] = {
    {.name = "normal_master_replica_pubsub",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .token = "TYPE",
     .since = "5.0.0",
     .arguments = kClientListNormalMasterReplicaPubsubArguments},
    {.name = "id",
     .type = ArgumentType::kBlock,
     .flags = kOptional,
     .token = "ID",
     .since = "6.2.0",
     .arguments = kClientListIdArguments}};

constexpr HistoryNote kClientListHistory[] = {
    {"2.8.12", "Field id."},
    {"5.0.0", "Filter TYPE."},
    {"6.0.0", "Field user."},
    {"6.2.0", "Fields argv-mem, tot-mem, laddr and redir; filter ID."},
    {"7.0.0", "Fields resp, multi-mem, rbs and rbp."},
    {"7.0.3", "Field ssub."}};

constexpr ArgumentSpec kOnOffArguments[] = {
    {.name = "on", .type = ArgumentType::kPureToken, .token = "ON"},
    {.name = "off", .type = ArgumentType::kPureToken, .token = "OFF"}};

constexpr ArgumentSpec kClientOnOffArguments[] = {
    {.name = "enabled", .type = ArgumentType::kOneOf, .arguments = kOnOffArguments}};

constexpr ArgumentSpec kClientUnblockReasonArguments[] = {
    {.name = "timeout", .type = ArgumentType::kPureToken, .token = "TIMEOUT"},
    {.name = "error", .type = ArgumentType::kPureToken, .token = "ERROR"}};

constexpr ArgumentSpec kClientUnblockArguments[] = {
    {.name = "client-id", .type = ArgumentType::kInteger},
    {.name = "timeout_error",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .arguments = kClientUnblockReasonArguments}};

constexpr ArgumentSpec kClientPauseModeArguments[] = {
    {.name = "write", .type = ArgumentType::kPureToken, .token = "WRITE"},
    {.name = "all", .type = ArgumentType::kPureToken, .token = "ALL"}};

constexpr ArgumentSpec kClientPauseArguments[] = {
    {.name = "timeout", .type = ArgumentType::kInteger},
    {.name = "mode",
     .type = ArgumentType::kOneOf,
     .flags = kOptional,
     .since = "6.2.0",
     .arguments = kClientPauseModeArguments}};

constexpr HistoryNote kClientPauseHistory[] = {{"6.2.0", "The mode: WRITE or ALL."}};

constexpr ArgumentSpec kClientReplyOnOffSkipArguments[] = {
    {.name = "on", .type = ArgumentType::kPureToken, .token = "ON"},
    {.name = "off", .type = ArgumentType::kPureToken, .token = "OFF"},
    {.name = "skip", .type = ArgumentType::kPureToken, .token = "SKIP"}};

constexpr ArgumentSpec kClientReplyArguments[] = {{.name = "on_off_skip",
                                                   .type = ArgumentType::kOneOf,
                                                   .arguments = kClientReplyOnOffSkipArguments}};

constexpr ArgumentSpec kClientSetNameArguments[] = {
    {.name = "connection-name", .type = ArgumentType::kString}};

constexpr ArgumentSpec kClientCapaArguments[] = {
    {.name = "capability", .type = ArgumentType::kString, .flags = kMultiple}};

constexpr ArgumentSpec kClientSetInfoAttrArguments[] = {
    {.name = "libname", .type = ArgumentType::kString, .token = "LIB-NAME"},
    {.name = "libver", .type = ArgumentType::kString, .token = "LIB-VER"}};

constexpr ArgumentSpec kClientSetInfoArguments[] = {
    {.name = "attr", .type = ArgumentType::kOneOf, .arguments = kClientSetInfoAttrArguments}};

constexpr ArgumentSpec kClientCachingModeArguments[] = {
    {.name = "yes", .type = ArgumentType::kPureToken, .token = "YES"},
    {.name = "no", .type = ArgumentType::kPureToken, .token = "NO"}};

constexpr ArgumentSpec kClientCachingArguments[] = {
    {.name = "mode", .type = ArgumentType::kOneOf, .arguments = kClientCachingModeArguments}};

constexpr ArgumentSpec kClientTrackingArguments[] = {
    {.name = "status", .type = ArgumentType::kOneOf, .arguments = kOnOffArguments},
    {.name = "client-id", .type = ArgumentType::kInteger, .flags = kOptional, .token = "REDIRECT"},
    {.name = "prefix",
     .type = ArgumentType::kString,
     .flags = kOptional | kMultiple | kMultipleToken,
     .token = "PREFIX"},
    {.name = "bcast", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "BCAST"},
    {.name = "optin", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "OPTIN"},
    {.name = "optout", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "OPTOUT"},
    {.name = "noloop", .type = ArgumentType::kPureToken, .flags = kOptional, .token = "NOLOOP"}};

constexpr CommandSpec kClientSubcommands[] = {
    {.name = "client|caching",
     .arity = 3,
     .flags = kNoScript | kLoading | kStale,
     .acl = kAclConnection,
     .group = Group::kConnection,
     .handler = ClientCaching,
     .summary = "Sets whether the keys that the next command reads are tracked.",
     .since = "6.0.0",
     .complexity = "O(1)",
     .arguments = kClientCachingArguments},
    {.name = "client|capa",
     .arity = -3,
     .flags = kNoScript | kLoading | kStale | kAllowBusy,
     .acl = kAclConnection,
     .group = Group::kConnection,
     .handler = ClientCapa,
     .summary = "Accepts the capabilities that a client announces. None of them has an effect.",
     .since = "8.0.0",
     .complexity = "O(1)",
     .arguments = kClientCapaArguments},
    {.name = "client|getname",
     .arity = 2,
     .flags = kNoScript | kLoading | kStale,
     .acl = kAclConnection,
     .group = Group::kConnection,
     .handler = ClientGetName,
     .summary = "Returns the name of the connection.",
     .since = "2.6.9",
     .complexity = "O(1)"},
    {.name = "client|getredir",
     .arity = 2,
     .flags = kNoScript | kLoading | kStale,
     .acl = kAclConnection,
     .group = Group::kConnection,
     .handler = ClientGetRedir,
     .summary =
         "Returns the ID of the client that receives this connection's invalidation messages.",
     .since = "6.0.0",
     .complexity = "O(1)"},
    {.name = "client|help",
     .arity = 2,
     .flags = kLoading | kStale,
     .acl = kAclConnection,
     .group = Group::kConnection,
     .handler = ClientHelp,
     .summary = "Returns a short description of the subcommands.",
     .since = "5.0.0",
     .complexity = "O(1)"},
    {.name = "client|id",
     .arity = 2,
     .flags = kNoScript | kLoading | kStale,
     .acl = kAclConnection,
     .group = Group::kConnection,
     .handler = ClientId,
     .summary = "Returns the ID of the connection.",
     .since = "5.0.0",
     .complexity = "O(1)"},
    {.name = "client|info",
     .arity = 2,
     .flags = kNoScript | kLoading | kStale,
     .acl = kAclConnection,
     .group = Group::kConnection,
     .handler = ClientInfo,
     .summary = "Returns the CLIENT LIST line of the connection.",
     .since = "6.2.0",
     .complexity = "O(1)",
     .tips = kChangingTips},
    {.name = "client|kill",
     .arity = -3,
     .flags = kAdmin | kNoScript | kLoading | kStale,
     .acl = kAclConnection,
     .group = Group::kConnection,
     .handler = ClientKill,
     .summary = "Closes the connections that match.",
     .since = "2.4.0",
     .complexity = "O(N), N: connections",
     .arguments = kClientKillArguments,
     .history = kClientKillHistory},
    {.name = "client|list",
     .arity = -2,
     .flags = kAdmin | kNoScript | kLoading | kStale,
     .acl = kAclConnection,
     .group = Group::kConnection,
     .handler = ClientList,
     .summary = "Returns a line for each connection that matches.",
     .since = "2.4.0",
     .complexity = "O(N), N: connections",
     .arguments = kClientListArguments,
     .tips = kChangingTips,
     .history = kClientListHistory},
    {.name = "client|no-evict",
     .arity = 3,
     .flags = kAdmin | kNoScript | kLoading | kStale,
     .acl = kAclConnection,
     .group = Group::kConnection,
     .handler = ClientNoEvict,
     .summary = "Sets whether the connection is exempt from client eviction.",
     .since = "7.0.0",
     .complexity = "O(1)",
     .arguments = kClientOnOffArguments},
    {.name = "client|no-touch",
     .arity = 3,
     .flags = kNoScript | kLoading | kStale,
     .acl = kAclConnection,
     .group = Group::kConnection,
     .handler = ClientNoTouch,
     .summary = "Sets whether the connection's commands affect the eviction order of keys.",
     .since = "7.2.0",
     .complexity = "O(1)",
     .arguments = kClientOnOffArguments},
    {.name = "client|pause",
     .arity = -3,
     .flags = kAdmin | kNoScript | kLoading | kStale,
     .acl = kAclConnection,
     .group = Group::kConnection,
     .handler = ClientPause,
     .summary = "Suspends the commands of clients for a given time.",
     .since = "2.9.50",
     .complexity = "O(1)",
     .arguments = kClientPauseArguments,
     .history = kClientPauseHistory},
    {.name = "client|reply",
     .arity = 3,
     .flags = kNoScript | kLoading | kStale,
     .acl = kAclConnection,
     .group = Group::kConnection,
     .handler = ClientReply,
     .summary = "Switches the replies to the connection on or off, or skips one.",
     .since = "3.2.0",
     .complexity = "O(1)",
     .arguments = kClientReplyArguments},
    {.name = "client|setinfo",
     .arity = 4,
     .flags = kNoScript | kLoading | kStale,
     .acl = kAclConnection,
     .group = Group::kConnection,
     .handler = ClientSetInfo,
     .summary = "Records the name or version of the client's library.",
     .since = "7.2.0",
     .complexity = "O(1)",
     .arguments = kClientSetInfoArguments},
    {.name = "client|setname",
     .arity = 3,
     .flags = kNoScript | kLoading | kStale,
     .acl = kAclConnection,
     .group = Group::kConnection,
     .handler = ClientSetName,
     .summary = "Names the connection.",
     .since = "2.6.9",
     .complexity = "O(1)",
     .arguments = kClientSetNameArguments},
    {.name = "client|unblock",
     .arity = -3,
     .flags = kAdmin | kNoScript | kLoading | kStale,
     .acl = kAclConnection,
     .group = Group::kConnection,
     .handler = ClientUnblock,
     .summary = "Unblocks a client that waits in a blocking command.",
     .since = "5.0.0",
     .complexity = "O(log N), N: connections",
     .arguments = kClientUnblockArguments},
    {.name = "client|tracking",
     .arity = -3,
     .flags = kNoScript | kLoading | kStale,
     .acl = kAclConnection,
     .group = Group::kConnection,
     .handler = ClientTracking,
     .summary = "Turns invalidation messages for client-side caching on or off.",
     .since = "6.0.0",
     .complexity = "O(N), N: prefixes",
     .arguments = kClientTrackingArguments},
    {.name = "client|trackinginfo",
     .arity = 2,
     .flags = kNoScript | kLoading | kStale,
     .acl = kAclConnection,
     .group = Group::kConnection,
     .handler = ClientTrackingInfo,
     .summary = "Returns the connection's CLIENT TRACKING settings.",
     .since = "6.2.0",
     .complexity = "O(N), N: prefixes"},
    {.name = "client|unpause",
     .arity = 2,
     .flags = kAdmin | kNoScript | kLoading | kStale,
     .acl = kAclConnection,
     .group = Group::kConnection,
     .handler = ClientUnpause,
     .summary = "Resumes the clients that CLIENT PAUSE has suspended.",
     .since = "6.2.0",
     .complexity = "O(N), N: paused clients"}};

constexpr ArgumentSpec kEchoArguments[] = {{.name = "message", .type = ArgumentType::kString}};

constexpr ArgumentSpec kHelloArgumentsUsernamePasswordArguments[] = {
    {.name = "username", .type = ArgumentType::kString},
    {.name = "password", .type = ArgumentType::kString}};

constexpr ArgumentSpec kHelloArgumentsArguments[] = {
    {.name = "protover", .type = ArgumentType::kInteger},
    {.name = "username_password",
     .type = ArgumentType::kBlock,
     .flags = kOptional,
     .token = "AUTH",
     .arguments = kHelloArgumentsUsernamePasswordArguments},
    {.name = "clientname", .type = ArgumentType::kString, .flags = kOptional, .token = "SETNAME"}};

constexpr ArgumentSpec kHelloArguments[] = {{.name = "arguments",
                                             .type = ArgumentType::kBlock,
                                             .flags = kOptional,
                                             .arguments = kHelloArgumentsArguments}};

constexpr HistoryNote kHelloHistory[] = {{"6.2.0", "The version may be left out."}};

constexpr ArgumentSpec kPingArguments[] = {
    {.name = "message", .type = ArgumentType::kString, .flags = kOptional}};

constexpr std::string_view kAllShardsTips[] = {"request_policy:all_shards",
                                               "response_policy:all_succeeded"};

constexpr ArgumentSpec kSelectArguments[] = {{.name = "index", .type = ArgumentType::kInteger}};

constexpr CommandSpec kRows[] = {
    {.name = "auth",
     .arity = -2,
     .flags = kNoScript | kLoading | kStale | kFast | kNoAuth | kAllowBusy,
     .acl = kAclConnection,
     .group = Group::kConnection,
     .handler = Auth,
     .summary = "Authenticates the connection.",
     .since = "1.0.0",
     .complexity = "O(N), N: passwords of the user",
     .secrets = SecretsOfAuth,
     .arguments = kAuthArguments,
     .history = kAuthHistory},
    {.name = "client",
     .arity = -2,
     .group = Group::kConnection,
     .summary = "Groups the commands about client connections.",
     .since = "2.4.0",
     .complexity = "Depends on the subcommand.",
     .subcommands = kClientSubcommands},
    {.name = "echo",
     .arity = 2,
     .flags = kLoading | kStale | kFast,
     .acl = kAclConnection,
     .group = Group::kConnection,
     .handler = Echo,
     .summary = "Returns its argument.",
     .since = "1.0.0",
     .complexity = "O(1)",
     .arguments = kEchoArguments},
    {.name = "hello",
     .arity = -1,
     .flags = kNoScript | kLoading | kStale | kFast | kNoAuth | kAllowBusy,
     .acl = kAclConnection,
     .group = Group::kConnection,
     .handler = Hello,
     .summary = "Selects the protocol, and can also authenticate and name the connection.",
     .since = "6.0.0",
     .complexity = "O(1)",
     .secrets = SecretsOfHello,
     .arguments = kHelloArguments,
     .history = kHelloHistory},
    {.name = "ping",
     .arity = -1,
     .flags = kFast | kWhileSubscribed,
     .acl = kAclConnection,
     .group = Group::kConnection,
     .handler = Ping,
     .summary = "Returns PONG, or its argument.",
     .since = "1.0.0",
     .complexity = "O(1)",
     .arguments = kPingArguments,
     .tips = kAllShardsTips},
    {.name = "quit",
     .arity = -1,
     .flags = kNoScript | kLoading | kStale | kFast | kNoAuth | kAllowBusy | kWhileSubscribed,
     .acl = kAclConnection,
     .group = Group::kConnection,
     .handler = Quit,
     .summary = "Closes the connection after the reply.",
     .since = "1.0.0",
     .complexity = "O(1)"},
    {.name = "reset",
     .arity = 1,
     .flags = kNoScript | kLoading | kStale | kFast | kNoAuth | kAllowBusy | kWhileSubscribed,
     .acl = kAclConnection,
     .group = Group::kConnection,
     .handler = Reset,
     .summary = "Resets the connection to its initial state.",
     .since = "6.2.0",
     .complexity = "O(1)"},
    {.name = "select",
     .arity = 2,
     .flags = kLoading | kStale | kFast,
     .acl = kAclConnection,
     .group = Group::kConnection,
     .handler = Select,
     .summary = "Changes the database of the connection.",
     .since = "1.0.0",
     .complexity = "O(1)",
     .arguments = kSelectArguments}};

}  // namespace

std::span<const CommandSpec> ConnectionCommands() { return kRows; }

}  // namespace holdfast::commands
