// The rows of the sort family.
#include "engine/commands/sort/arguments.h"
#include "engine/commands/sort/handlers.h"
#include "engine/commands/spec/families.h"

namespace holdfast::commands {
namespace {

constexpr KeySpec kSortKeys[] = {
    {.flags = kKeyRO | kKeyAccess, .need = Need::kValue},
    {.flags = kKeyRO | kKeyAccess,
     .need = Need::kValue,
     .begin = KeySpec::Begin::kUnknown,
     .find = KeySpec::Find::kUnknown,
     .notes = "For BY and GET, whose key names are derived from the elements."},
    {.flags = kKeyOW | kKeyUpdate,
     .need = Need::kExistence,
     .begin = KeySpec::Begin::kUnknown,
     .find = KeySpec::Find::kUnknown,
     .notes = "For STORE, which may appear anywhere among the options.",
     .locate = TargetOfSort},
};

constexpr KeySpec kSortRoKeys[] = {
    {.flags = kKeyRO | kKeyAccess, .need = Need::kValue},
    {.flags = kKeyRO | kKeyAccess,
     .need = Need::kValue,
     .begin = KeySpec::Begin::kUnknown,
     .find = KeySpec::Find::kUnknown,
     .notes = "For BY and GET, whose key names are derived from the elements."},
};

constexpr CommandSpec kSortCommands[] = {
    {.name = "sort",
     .arity = -2,
     .flags = kWrite | kDenyOom | kMovableKeys | kLargeResult,
     .acl = kAclSet | kAclSortedSet | kAclList | kAclDangerous,
     .group = Group::kGeneric,
     .locking = Locking::kKeys,
     .refine_locking = LockingOfSort,
     .log_rule = LogRule::kEffects,
     .handler = Sort,
     .plan = PlanSort,
     .summary = "Sorts the elements of a list, set or sorted set, and returns or stores them.",
     .since = "1.0.0",
     .complexity = "O(N+M*log(M)), where N is the size of the collection and M is the number of "
                   "elements returned. O(N) if they are not sorted.",
     .keys = kSortKeys,
     .arguments = sort_arguments::kSortArguments},
    {.name = "sort_ro",
     .arity = -2,
     .flags = kReadonly | kMovableKeys | kLargeResult,
     .acl = kAclSet | kAclSortedSet | kAclList | kAclDangerous,
     .group = Group::kGeneric,
     .locking = Locking::kKeys,
     .refine_locking = LockingOfSort,
     .handler = SortRo,
     .plan = PlanSort,
     .summary = "Sorts the elements of a list, set or sorted set, and returns them.",
     .since = "7.0.0",
     .complexity = "O(N+M*log(M)), where N is the size of the collection and M is the number of "
                   "elements returned. O(N) if they are not sorted.",
     .keys = kSortRoKeys,
     .arguments = sort_arguments::kSortRoArguments},
};

}  // namespace

std::span<const CommandSpec> SortCommands() { return kSortCommands; }

}  // namespace holdfast::commands
