// Reads and changes parts of a string, whether it is in one block or in pages
// (memtable/tree/paged_string.h), and lets plans ask for those parts.
//
// The lock of the key's shard is held. An entry is a string whose value is in memory.
#pragma once

#include <cstdint>
#include <string_view>

#include "engine/commands/context.h"
#include "engine/commands/spec/plan_context.h"
#include "memtable/entry.h"
#include "memtable/tree/paged_string.h"

namespace holdfast::commands {

// Calls `take` for the bytes from `first` to before `end`, in order, until it returns false.
void ForEachStretch(const memtable::Entry& entry, uint64_t first, uint64_t end,
                    const memtable::TakeStretch& take);

// Makes the string of the first key at least as long as `offset` and `bytes` together, filling a
// gap with zeros, and writes the bytes there. `entry` may be null. The caller has asked for the
// memory (RequireMemoryToChange). Returns the entry, which may be another one now.
memtable::Entry* WriteRange(CommandContext& ctx, memtable::Entry* entry, uint64_t offset,
                            std::string_view bytes);

// Wants the bytes from `first` to before `end`, as far as the string has them. Returns true if
// they are in memory.
bool WantBytes(PlanContext& plan, uint64_t first, uint64_t end);
// The same for bytes that are going to be written. A string that grows needs its last page.
bool WantBytesToWrite(PlanContext& plan, uint64_t first, uint64_t end);

}  // namespace holdfast::commands
