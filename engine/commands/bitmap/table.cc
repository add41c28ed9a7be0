// The rows of the bitmap family.
#include "engine/commands/bitmap/arguments.h"
#include "engine/commands/bitmap/handlers.h"
#include "engine/commands/spec/families.h"
#include "engine/commands/spec/row_parts.h"

namespace holdfast::commands {
namespace {

constexpr HistoryNote kBitcountHistory[] = {
    {"7.0.0", "Added the `BIT` option for offsets in bits."},
};

constexpr KeySpec kBitfieldKeys[] = {
    {.flags = kKeyRW | kKeyUpdate | kKeyAccess | kKeyVariableFlags,
     .need = Need::kValue,
     .notes = "The key is only read if all subcommands are `GET`",
     .refine_flags = KeyUseOfBitField},
};

constexpr KeySpec kBitopKeys[] = {
    {.flags = kKeyOW | kKeyUpdate, .need = Need::kExistence, .begin_position = 2},
    {.flags = kKeyRO | kKeyAccess, .need = Need::kValue, .begin_position = 3, .last = -1},
};

constexpr CommandSpec kBitmapCommands[] = {
    {.name = "bitcount",
     .arity = -2,
     .flags = kReadonly,
     .acl = kAclBitmap,
     .group = Group::kBitmap,
     .locking = Locking::kKeys,
     .handler = BitCount,
     .plan = PlanBitCount,
     .summary = "Counts the set bits in a string, or in a range of it.",
     .since = "2.6.0",
     .complexity = "O(N), where N is the length of the range.",
     .keys = row_parts::kReads,
     .arguments = bitmap_arguments::kBitcountArguments,
     .history = kBitcountHistory},
    {.name = "bitfield",
     .arity = -2,
     .flags = kWrite | kDenyOom,
     .acl = kAclBitmap,
     .group = Group::kBitmap,
     .locking = Locking::kKeys,
     .log_rule = LogRule::kVerbatim,
     .handler = BitField,
     .plan = PlanBitField,
     .summary = "Reads, sets and increments integers of any width at any bit offset in a string.",
     .since = "3.2.0",
     .complexity = "O(1) for each subcommand specified.",
     .keys = kBitfieldKeys,
     .arguments = bitmap_arguments::kBitfieldArguments},
    {.name = "bitfield_ro",
     .arity = -2,
     .flags = kReadonly | kFast,
     .acl = kAclBitmap,
     .group = Group::kBitmap,
     .locking = Locking::kKeys,
     .handler = BitFieldRo,
     .plan = PlanBitField,
     .summary = "Reads integers of any width at any bit offset in a string.",
     .since = "6.0.0",
     .complexity = "O(1) for each subcommand specified.",
     .keys = row_parts::kReads,
     .arguments = bitmap_arguments::kBitfieldRoArguments},
    {.name = "bitop",
     .arity = -4,
     .flags = kWrite | kDenyOom,
     .acl = kAclBitmap,
     .group = Group::kBitmap,
     .locking = Locking::kKeys,
     .log_rule = LogRule::kVerbatim,
     .handler = BitOp,
     .summary = "Combines strings with a bitwise operation and stores the result. An empty result "
                "deletes the destination.",
     .since = "2.6.0",
     .complexity = "O(N), where N is the total length of the strings.",
     .keys = kBitopKeys,
     .arguments = bitmap_arguments::kBitopArguments},
    {.name = "bitpos",
     .arity = -3,
     .flags = kReadonly,
     .acl = kAclBitmap,
     .group = Group::kBitmap,
     .locking = Locking::kKeys,
     .handler = BitPos,
     .plan = PlanBitPos,
     .summary = "Finds the first set or clear bit in a string, or in a range of it.",
     .since = "2.8.7",
     .complexity = "O(N), where N is the length of the range.",
     .keys = row_parts::kReads,
     .arguments = bitmap_arguments::kBitposArguments,
     .history = kBitcountHistory},
    {.name = "getbit",
     .arity = 3,
     .flags = kReadonly | kFast,
     .acl = kAclBitmap,
     .group = Group::kBitmap,
     .locking = Locking::kKeys,
     .handler = GetBit,
     .plan = PlanGetBit,
     .summary = "Returns one bit of a string. Bits past the end are 0.",
     .since = "2.2.0",
     .complexity = "O(1)",
     .keys = row_parts::kReads,
     .arguments = bitmap_arguments::kGetbitArguments},
    {.name = "setbit",
     .arity = 4,
     .flags = kWrite | kDenyOom,
     .acl = kAclBitmap,
     .group = Group::kBitmap,
     .locking = Locking::kKeys,
     .log_rule = LogRule::kVerbatim,
     .handler = SetBit,
     .plan = PlanSetBit,
     .summary =
         "Sets one bit of a string, growing the string if needed, and returns the previous bit.",
     .since = "2.2.0",
     .complexity = "O(1)",
     .keys = row_parts::kReadsAndUpdates,
     .arguments = bitmap_arguments::kSetbitArguments},
};

}  // namespace

std::span<const CommandSpec> BitmapCommands() { return kBitmapCommands; }

}  // namespace holdfast::commands
