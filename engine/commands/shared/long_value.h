// Asks for the memory of a long value before a command changes anything. An allocation that fails
// in the middle of a change ends the process, but at this point the command can still be refused.
#pragma once

#include <cstddef>

#include "engine/commands/context.h"
#include "engine/commands/shared/reserve_memory.h"
#include "holdfast/memory.h"
#include "memtable/entry.h"

namespace holdfast::commands {

// Shorter values are not checked. A system that cannot supply them fails everywhere.
inline constexpr size_t kLongValueBytes = size_t{1} << 20;

// Returns true if so many copies of the value fit at once. They are asked for one by one, as they
// will be allocated. The memory is not reserved, so another thread may take it first.
inline bool HasMemoryFor(size_t bytes, size_t copies) {
  if (bytes < kLongValueBytes || copies == 0) return true;
  // The margin covers the spare room of a growing string, and the command's small allocations.
  if (copies == 1) return CanAllocate(bytes + 2 * kLongValueBytes);
  const BlockRef first = BlockRef::Adopt(CountedBlock::TryCreate(bytes));
  return first && HasMemoryFor(bytes, copies - 1);
}

// Returns false after replying with the error. A replay is never refused, because it would then
// continue with other data than the AOF describes.
inline bool RequireMemory(CommandContext& ctx, size_t bytes, size_t copies = 1) {
  if (ctx.access.replaying() || bytes < kLongValueBytes) [[likely]]
    return true;
  if (!TryReserve(ctx, bytes * copies)) {
    ReplyOverBudget(ctx);
    return false;
  }
  if (HasMemoryFor(bytes, copies)) return true;
  ctx.reply.Error(errors::kNoMemory);
  return false;
}

// The same, before Entry::StringBytes, which makes a copy of a string in pages.
inline bool RequireMemoryToJoin(CommandContext& ctx, const memtable::Entry& string) {
  return string.object() == nullptr || RequireMemory(ctx, string.StringLength());
}

// The same, before the string of the command's first key moves to a block of this length.
bool RequireMemoryToCopy(CommandContext& ctx, size_t length);

// The same, before a string is changed and then has `length` bytes. `entry` may be null.
inline bool RequireMemoryToChange(CommandContext& ctx, const memtable::Entry* entry,
                                  size_t length) {
  if (entry != nullptr && entry->object() != nullptr)  // Only new pages need memory.
    return RequireMemory(ctx, length - entry->StringLength());
  const CountedBlock* block = entry != nullptr ? entry->block() : nullptr;
  const bool in_place = block != nullptr && !block->Shared() && length <= block->capacity;
  return in_place || length < kLongValueBytes || RequireMemoryToCopy(ctx, length);
}

}  // namespace holdfast::commands
