// The rows of the stream family.
#include "engine/commands/spec/families.h"
#include "engine/commands/spec/row_parts.h"
#include "engine/commands/stream/arguments.h"
#include "engine/commands/stream/handlers.h"
#include "engine/commands/stream/read_arguments.h"

namespace holdfast::commands {
namespace {

namespace arguments = stream_arguments;

constexpr KeySpec kXaddKeys[] = {
    {.flags = kKeyRW | kKeyUpdate, .need = Need::kValue, .notes = "Trimming removes entries"},
};

constexpr std::string_view kXaddTips[] = {
    "nondeterministic_output",
};

constexpr HistoryNote kXaddHistory[] = {
    {"6.2.0", "Added the options `NOMKSTREAM`, `MINID` and `LIMIT`."},
    {"7.0.0", "Accepts IDs of the form `<ms>-*`."},
};

constexpr HistoryNote kXautoclaimHistory[] = {
    {"7.0.0",
     "Added a third element to the reply: the IDs of deleted entries, which are no longer "
     "pending."},
};

constexpr KeySpec kXgroupCreateKeys[] = {
    {.flags = kKeyRW | kKeyInsert, .need = Need::kValue, .begin_position = 2},
};

constexpr HistoryNote kXgroupCreateHistory[] = {
    {"7.0.0", "Added the option `ENTRIESREAD`."},
};

constexpr KeySpec kXgroupDelconsumerKeys[] = {
    {.flags = kKeyRW | kKeyDelete, .need = Need::kValue, .begin_position = 2},
};

constexpr KeySpec kXgroupSetidKeys[] = {
    {.flags = kKeyRW | kKeyUpdate, .need = Need::kValue, .begin_position = 2},
};

constexpr CommandSpec kXgroupSubcommands[] = {
    {.name = "xgroup|create",
     .arity = -5,
     .flags = kWrite | kDenyOom,
     .acl = kAclStream,
     .group = Group::kStream,
     .locking = Locking::kKeys,
     .log_rule = LogRule::kVerbatim,
     .handler = XGroupCreate,
     .summary = "Creates a consumer group.",
     .since = "5.0.0",
     .complexity = "O(1)",
     .keys = kXgroupCreateKeys,
     .arguments = arguments::kXgroupCreateArguments,
     .history = kXgroupCreateHistory},
    {.name = "xgroup|createconsumer",
     .arity = 5,
     .flags = kWrite | kDenyOom,
     .acl = kAclStream,
     .group = Group::kStream,
     .locking = Locking::kKeys,
     .log_rule = LogRule::kVerbatim,
     .handler = XGroupCreateConsumer,
     .summary = "Creates a consumer in a group.",
     .since = "6.2.0",
     .complexity = "O(1)",
     .keys = kXgroupCreateKeys,
     .arguments = arguments::kXgroupCreateconsumerArguments},
    {.name = "xgroup|delconsumer",
     .arity = 5,
     .flags = kWrite | kFrees,
     .acl = kAclStream,
     .group = Group::kStream,
     .locking = Locking::kKeys,
     .log_rule = LogRule::kVerbatim,
     .handler = XGroupDelConsumer,
     .summary = "Removes a consumer and its pending entries from a group.",
     .since = "5.0.0",
     .complexity = "O(N), where N is the number of pending entries in the group.",
     .keys = kXgroupDelconsumerKeys,
     .arguments = arguments::kXgroupCreateconsumerArguments},
    {.name = "xgroup|destroy",
     .arity = 4,
     .flags = kWrite | kFrees,
     .acl = kAclStream,
     .group = Group::kStream,
     .locking = Locking::kKeys,
     .log_rule = LogRule::kVerbatim,
     .handler = XGroupDestroy,
     .summary = "Removes a consumer group.",
     .since = "5.0.0",
     .complexity = "O(N), where N is the number of pages that hold the group's pending entries.",
     .keys = kXgroupDelconsumerKeys,
     .arguments = arguments::kXgroupDestroyArguments},
    {.name = "xgroup|help",
     .arity = 2,
     .flags = kLoading | kStale,
     .acl = kAclStream,
     .group = Group::kStream,
     .handler = XGroupHelp,
     .summary = "Returns a short description of the subcommands.",
     .since = "5.0.0",
     .complexity = "O(1)"},
    {.name = "xgroup|setid",
     .arity = -5,
     .flags = kWrite,
     .acl = kAclStream,
     .group = Group::kStream,
     .locking = Locking::kKeys,
     .log_rule = LogRule::kVerbatim,
     .handler = XGroupSetId,
     .summary = "Sets the last delivered ID of a consumer group.",
     .since = "5.0.0",
     .complexity = "O(1)",
     .keys = kXgroupSetidKeys,
     .arguments = arguments::kXgroupSetidArguments,
     .history = kXgroupCreateHistory},
};

constexpr KeySpec kXinfoConsumersKeys[] = {
    {.flags = kKeyRO | kKeyAccess, .need = Need::kValue, .begin_position = 2},
};

constexpr HistoryNote kXinfoConsumersHistory[] = {
    {"7.2.0", "Added the field `inactive`."},
};

constexpr HistoryNote kXinfoGroupsHistory[] = {
    {"7.0.0", "Added the fields `entries-read` and `lag`."},
};

constexpr HistoryNote kXinfoStreamHistory[] = {
    {"6.0.0", "Added the option `FULL`."},
    {"7.0.0",
     "Added the fields `max-deleted-entry-id`, `entries-added`, `recorded-first-entry-id`, "
     "`entries-read` and `lag`."},
    {"7.2.0", "Added the field `active-time` and changed the meaning of `seen-time`."},
};

constexpr CommandSpec kXinfoSubcommands[] = {
    {.name = "xinfo|consumers",
     .arity = 4,
     .flags = kReadonly,
     .acl = kAclStream,
     .group = Group::kStream,
     .locking = Locking::kKeys,
     .handler = XInfoConsumers,
     .summary = "Describes the consumers of a group.",
     .since = "5.0.0",
     .complexity = "O(N), where N is the number of consumers.",
     .keys = kXinfoConsumersKeys,
     .arguments = arguments::kXgroupDestroyArguments,
     .tips = kXaddTips,
     .history = kXinfoConsumersHistory},
    {.name = "xinfo|groups",
     .arity = 3,
     .flags = kReadonly,
     .acl = kAclStream,
     .group = Group::kStream,
     .locking = Locking::kKeys,
     .handler = XInfoGroups,
     .summary = "Describes the consumer groups of a stream.",
     .since = "5.0.0",
     .complexity = "O(N), where N is the number of groups.",
     .keys = kXinfoConsumersKeys,
     .arguments = row_parts::kKeyArgument,
     .history = kXinfoGroupsHistory},
    {.name = "xinfo|help",
     .arity = 2,
     .flags = kLoading | kStale,
     .acl = kAclStream,
     .group = Group::kStream,
     .handler = XInfoHelp,
     .summary = "Returns a short description of the subcommands.",
     .since = "5.0.0",
     .complexity = "O(1)"},
    {.name = "xinfo|stream",
     .arity = -3,
     .flags = kReadonly,
     .acl = kAclStream,
     .group = Group::kStream,
     .locking = Locking::kKeys,
     .handler = XInfoStream,
     .summary = "Describes a stream.",
     .since = "5.0.0",
     .complexity = "O(1). With FULL it is O(N), where N is the size of the reply plus the number "
                   "of pending entries in the stream's groups.",
     .keys = kXinfoConsumersKeys,
     .arguments = arguments::kXinfoStreamArguments,
     .history = kXinfoStreamHistory},
};

constexpr HistoryNote kXpendingHistory[] = {
    {"6.2.0", "Added the option `IDLE` and exclusive ranges."},
};

constexpr HistoryNote kXrangeHistory[] = {
    {"6.2.0", "Added exclusive ranges."},
};

constexpr KeySpec kXreadKeys[] = {
    {.flags = kKeyRO | kKeyAccess,
     .need = Need::kValue,
     .begin = KeySpec::Begin::kKeyword,
     .begin_position = 1,
     .keyword = "STREAMS",
     .last = -1,
     .limit = 2,
     .locate = FirstStream},
};

constexpr KeySpec kXreadgroupKeys[] = {
    {.flags = kKeyRO | kKeyAccess,
     .need = Need::kValue,
     .begin = KeySpec::Begin::kKeyword,
     .begin_position = 4,
     .keyword = "STREAMS",
     .last = -1,
     .limit = 2,
     .locate = FirstStream},
};

constexpr HistoryNote kXsetidHistory[] = {
    {"7.0.0", "Added the options `ENTRIESADDED` and `MAXDELETEDID`."},
};

constexpr HistoryNote kXtrimHistory[] = {
    {"6.2.0", "Added the options `MINID` and `LIMIT`."},
};

constexpr CommandSpec kCommands[] = {
    {.name = "xack",
     .arity = -4,
     .flags = kWrite | kFast | kFrees,
     .acl = kAclStream,
     .group = Group::kStream,
     .locking = Locking::kKeys,
     .log_rule = LogRule::kVerbatim,
     .handler = XAck,
     .summary = "Acknowledges entries, which removes them from the group's pending entries.",
     .since = "5.0.0",
     .complexity = "O(1) for each entry given.",
     .keys = row_parts::kUpdates,
     .arguments = arguments::kXackArguments},
    {.name = "xadd",
     .arity = -5,
     .flags = kWrite | kDenyOom | kFast,
     .acl = kAclStream,
     .group = Group::kStream,
     .locking = Locking::kKeys,
     .log_rule = LogRule::kEffects,
     .handler = XAdd,
     .summary = "Appends an entry to a stream, creating the stream if it does not exist.",
     .since = "5.0.0",
     .complexity = "O(1), and O(N) for the N entries that are trimmed.",
     .keys = kXaddKeys,
     .arguments = arguments::kXaddArguments,
     .tips = kXaddTips,
     .history = kXaddHistory},
    {.name = "xautoclaim",
     .arity = -6,
     .flags = kWrite | kFast,
     .acl = kAclStream,
     .group = Group::kStream,
     .locking = Locking::kKeys,
     .log_rule = LogRule::kEffects,
     .handler = XAutoClaim,
     .summary = "Transfers to a consumer the pending entries that have been idle for a given time.",
     .since = "6.2.0",
     .complexity = "O(1) if COUNT is small.",
     .keys = row_parts::kDeletesFrom,
     .arguments = arguments::kXautoclaimArguments,
     .tips = kXaddTips,
     .history = kXautoclaimHistory},
    {.name = "xclaim",
     .arity = -6,
     .flags = kWrite | kFast,
     .acl = kAclStream,
     .group = Group::kStream,
     .locking = Locking::kKeys,
     .log_rule = LogRule::kEffects,
     .handler = XClaim,
     .summary = "Transfers the given pending entries to a consumer.",
     .since = "5.0.0",
     .complexity =
         "O(log N) for each entry given, where N is the number of pending entries in the group.",
     .keys = row_parts::kUpdates,
     .arguments = arguments::kXclaimArguments,
     .tips = kXaddTips},
    {.name = "xdel",
     .arity = -3,
     .flags = kWrite | kFast | kFrees,
     .acl = kAclStream,
     .group = Group::kStream,
     .locking = Locking::kKeys,
     .log_rule = LogRule::kVerbatim,
     .handler = XDel,
     .summary = "Removes entries from a stream.",
     .since = "5.0.0",
     .complexity = "O(1) for each entry given.",
     .keys = row_parts::kDeletesFrom,
     .arguments = arguments::kXdelArguments},
    {.name = "xgroup",
     .arity = -2,
     .group = Group::kStream,
     .summary = "Groups the commands that manage consumer groups.",
     .since = "5.0.0",
     .complexity = "Depends on the subcommand.",
     .subcommands = kXgroupSubcommands},
    {.name = "xinfo",
     .arity = -2,
     .group = Group::kStream,
     .summary = "Groups the commands that inspect a stream.",
     .since = "5.0.0",
     .complexity = "Depends on the subcommand.",
     .subcommands = kXinfoSubcommands},
    {.name = "xlen",
     .arity = 2,
     .flags = kReadonly | kFast,
     .acl = kAclStream,
     .group = Group::kStream,
     .locking = Locking::kKeys,
     .handler = XLen,
     .summary = "Returns the number of entries in a stream.",
     .since = "5.0.0",
     .complexity = "O(1)",
     .keys = row_parts::kMeasures,
     .arguments = row_parts::kKeyArgument},
    {.name = "xpending",
     .arity = -3,
     .flags = kReadonly,
     .acl = kAclStream,
     .group = Group::kStream,
     .locking = Locking::kKeys,
     .handler = XPending,
     .summary = "Returns a summary or a list of the pending entries of a consumer group.",
     .since = "5.0.0",
     .complexity =
         "O(N), where N is the number of entries returned. Without a range, N is the number of "
         "consumers. With a consumer or IDLE, N is the number of pending entries examined.",
     .keys = row_parts::kReads,
     .arguments = arguments::kXpendingArguments,
     .tips = kXaddTips,
     .history = kXpendingHistory},
    {.name = "xrange",
     .arity = -4,
     .flags = kReadonly,
     .acl = kAclStream,
     .group = Group::kStream,
     .locking = Locking::kKeys,
     .handler = XRange,
     .summary = "Returns the entries in a range of IDs.",
     .since = "5.0.0",
     .complexity = "O(N), where N is the number of entries returned.",
     .keys = row_parts::kReads,
     .arguments = arguments::kXrangeArguments,
     .history = kXrangeHistory},
    {.name = "xread",
     .arity = -4,
     .flags = kReadonly | kBlocking | kMovableKeys,
     .acl = kAclStream,
     .group = Group::kStream,
     .locking = Locking::kKeys,
     .handler = XRead,
     .summary = "Returns the entries after the given IDs from one or more streams. With BLOCK, "
                "waits for new entries.",
     .since = "5.0.0",
     .complexity = "O(N) for each stream, where N is the number of entries returned.",
     .keys = kXreadKeys,
     .ready = HasForReader,
     .arguments = arguments::kXreadArguments},
    {.name = "xreadgroup",
     .arity = -7,
     .flags = kWrite | kBlocking | kMovableKeys,
     .acl = kAclStream,
     .group = Group::kStream,
     .locking = Locking::kKeys,
     .log_rule = LogRule::kEffects,
     .handler = XReadGroup,
     .summary = "Returns new entries, or its own pending entries, to a consumer in a group. With "
                "BLOCK, waits for new entries.",
     .since = "5.0.0",
     .complexity = "O(M) for each stream, where M is the number of entries returned.",
     .keys = kXreadgroupKeys,
     .ready = HasForGroup,
     .arguments = arguments::kXreadgroupArguments},
    {.name = "xrevrange",
     .arity = -4,
     .flags = kReadonly,
     .acl = kAclStream,
     .group = Group::kStream,
     .locking = Locking::kKeys,
     .handler = XRevRange,
     .summary = "Returns the entries in a range of IDs, in reverse order.",
     .since = "5.0.0",
     .complexity = "O(N), where N is the number of entries returned.",
     .keys = row_parts::kReads,
     .arguments = arguments::kXrevrangeArguments,
     .history = kXrangeHistory},
    {.name = "xsetid",
     .arity = -3,
     .flags = kWrite | kDenyOom | kFast,
     .acl = kAclStream,
     .group = Group::kStream,
     .locking = Locking::kKeys,
     .log_rule = LogRule::kVerbatim,
     .handler = XSetId,
     .summary = "Sets the last ID and the counters of a stream. It is used in rewritten logs.",
     .since = "5.0.0",
     .complexity = "O(1)",
     .keys = row_parts::kUpdates,
     .arguments = arguments::kXsetidArguments,
     .history = kXsetidHistory},
    {.name = "xtrim",
     .arity = -4,
     .flags = kWrite | kFrees,
     .acl = kAclStream,
     .group = Group::kStream,
     .locking = Locking::kKeys,
     .log_rule = LogRule::kEffects,
     .handler = XTrim,
     .summary = "Removes the oldest entries of a stream.",
     .since = "5.0.0",
     .complexity =
         "O(N), where N is the number of entries removed. Whole nodes are removed in one step.",
     .keys = row_parts::kDeletesFrom,
     .arguments = arguments::kXtrimArguments,
     .tips = kXaddTips,
     .history = kXtrimHistory},
};

}  // namespace

std::span<const CommandSpec> StreamCommands() { return kCommands; }

}  // namespace holdfast::commands
