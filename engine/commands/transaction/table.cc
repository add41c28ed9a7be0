// The rows of the transaction family.
#include "engine/commands/spec/families.h"
#include "engine/commands/spec/row_parts.h"
#include "engine/commands/transaction/handlers.h"

namespace holdfast::commands {
namespace {

constexpr KeySpec kWatchKeys[] = {
    {.flags = kKeyRO, .need = Need::kHeader, .last = -1},
};

constexpr CommandSpec kCommands[] = {
    {.name = "discard",
     .arity = 1,
     .flags = kNoScript | kLoading | kStale | kFast | kAllowBusy,
     .acl = kAclTransaction,
     .group = Group::kTransactions,
     .locking = Locking::kEachShard,
     .handler = Discard,
     .summary = "Discards the queued commands and unwatches all keys.",
     .since = "2.0.0",
     .complexity = "O(N), where N is the number of queued commands."},
    {.name = "exec",
     .arity = 1,
     .flags = kNoScript | kLoading | kStale | kSkipSlowlog,
     .acl = kAclTransaction,
     .group = Group::kTransactions,
     .locking = Locking::kExec,
     .summary = "Executes the queued commands atomically, unless a watched key has changed.",
     .since = "1.2.0",
     .complexity = "The sum of the complexities of the queued commands."},
    {.name = "multi",
     .arity = 1,
     .flags = kNoScript | kLoading | kStale | kFast | kAllowBusy,
     .acl = kAclTransaction,
     .group = Group::kTransactions,
     .handler = Multi,
     .summary = "Begins a transaction: the commands that follow are queued.",
     .since = "1.2.0",
     .complexity = "O(1)"},
    {.name = "unwatch",
     .arity = 1,
     .flags = kNoScript | kLoading | kStale | kFast | kAllowBusy,
     .acl = kAclTransaction,
     .group = Group::kTransactions,
     .locking = Locking::kEachShard,
     .handler = UnwatchKeys,
     .summary = "Unwatches all keys.",
     .since = "2.2.0",
     .complexity = "O(1)"},
    {.name = "watch",
     .arity = -2,
     .flags = kNoScript | kLoading | kStale | kFast | kAllowBusy,
     .acl = kAclTransaction,
     .group = Group::kTransactions,
     .locking = Locking::kKeys,
     .handler = WatchKeys,
     .summary = "Watches keys, so that the next transaction is aborted if any of them changes.",
     .since = "2.2.0",
     .complexity = "O(1) for each key.",
     .keys = kWatchKeys,
     .arguments = row_parts::kKeysArgument},
};

}  // namespace

std::span<const CommandSpec> TransactionCommands() { return kCommands; }

}  // namespace holdfast::commands
