// The rows of the HyperLogLog family.
#include "engine/commands/hyperloglog/arguments.h"
#include "engine/commands/hyperloglog/handlers.h"
#include "engine/commands/spec/families.h"
#include "engine/commands/spec/row_parts.h"

namespace holdfast::commands {
namespace {

constexpr KeySpec kPfcountKeys[] = {
    {.flags = kKeyRW | kKeyAccess,
     .need = Need::kValue,
     .last = -1,
     .notes = "RW because the count is cached in the value"},
};

constexpr KeySpec kPfdebugKeys[] = {
    {.flags = kKeyRW | kKeyAccess, .need = Need::kValue, .begin_position = 2},
};

constexpr KeySpec kPfmergeKeys[] = {
    {.flags = kKeyRW | kKeyAccess | kKeyInsert, .need = Need::kValue},
    {.flags = kKeyRO | kKeyAccess, .need = Need::kValue, .begin_position = 2, .last = -1},
};

constexpr CommandSpec kHyperLogLogCommands[] = {
    {.name = "pfadd",
     .arity = -2,
     .flags = kWrite | kDenyOom | kFast,
     .acl = kAclHyperLogLog,
     .group = Group::kHyperLogLog,
     .locking = Locking::kKeys,
     .log_rule = LogRule::kVerbatim,
     .handler = PfAdd,
     .summary = "Adds elements to a HyperLogLog, which estimates the number of distinct elements "
                "in 12 KB. Returns whether it changed.",
     .since = "2.8.9",
     .complexity = "O(1) to add every element.",
     .keys = row_parts::kAddsTo,
     .arguments = hyperloglog_arguments::kPfaddArguments},
    {.name = "pfcount",
     .arity = -2,
     .flags = kReadonly | kMayReplicate,
     .acl = kAclHyperLogLog,
     .group = Group::kHyperLogLog,
     .locking = Locking::kKeys,
     .log_rule = LogRule::kVerbatim,
     .handler = PfCount,
     .summary = "Returns the approximate number of distinct elements in the union of HyperLogLogs.",
     .since = "2.8.9",
     .complexity = "O(1) for one key, whose count is cached; O(N) for N keys.",
     .keys = kPfcountKeys,
     .arguments = row_parts::kKeysArgument},
    {.name = "pfdebug",
     .arity = 3,
     .flags = kWrite | kDenyOom | kAdmin,
     .acl = kAclHyperLogLog,
     .group = Group::kHyperLogLog,
     .locking = Locking::kKeys,
     .log_rule = LogRule::kVerbatim,
     .handler = PfDebug,
     .summary = "Shows how a HyperLogLog is stored.",
     .since = "2.8.9",
     .keys = kPfdebugKeys,
     .arguments = hyperloglog_arguments::kPfdebugArguments,
     .syscmd = true},
    {.name = "pfmerge",
     .arity = -2,
     .flags = kWrite | kDenyOom,
     .acl = kAclHyperLogLog,
     .group = Group::kHyperLogLog,
     .locking = Locking::kKeys,
     .log_rule = LogRule::kVerbatim,
     .handler = PfMerge,
     .summary = "Merges several HyperLogLogs into one.",
     .since = "2.8.9",
     .complexity = "O(N), where N is the number of HyperLogLogs.",
     .keys = kPfmergeKeys,
     .arguments = hyperloglog_arguments::kPfmergeArguments},
    {.name = "pfselftest",
     .arity = 1,
     .flags = kAdmin,
     .acl = kAclHyperLogLog,
     .group = Group::kHyperLogLog,
     .handler = PfSelfTest,
     .summary = "Tests the arithmetic of HyperLogLogs.",
     .since = "2.8.9",
     .syscmd = true},
};

}  // namespace

std::span<const CommandSpec> HyperLogLogCommands() { return kHyperLogLogCommands; }

}  // namespace holdfast::commands
