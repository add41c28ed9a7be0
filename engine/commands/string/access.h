// What the handlers of strings share: type checks, replies and limits. Pure but for the context.
#pragma once

#include <string_view>

#include "engine/commands/context.h"
#include "memtable/entry.h"

namespace holdfast::commands {

// Answers WRONGTYPE if the entry is there and no string.
inline bool IsStringOrAbsent(CommandContext& ctx, const memtable::Entry* entry) {
  if (entry == nullptr || entry->type() == memtable::ValueType::kString) [[likely]]
    return true;
  ctx.reply.Error(errors::kWrongType);
  return false;
}

inline constexpr size_t kReplyByReferenceBytes = 64 << 10;
static_assert(kReplyByReferenceBytes > memtable::kInlineValueLimit);

// Returns false after replying that there is no memory for a copy of the pages.
bool ReplyPages(CommandContext& ctx, const memtable::Entry& entry, size_t first, size_t length);

// Replies with a part of the string; `length` may reach past its end. A long part of a block goes
// by reference, so no copy is made under the lock. Returns false after replying with an error.
inline bool ReplyString(CommandContext& ctx, const memtable::Entry& entry, size_t first = 0,
                        size_t length = SIZE_MAX) {
  if (entry.object() != nullptr) [[unlikely]]
    return ReplyPages(ctx, entry, first, length);
  memtable::Entry::Scratch scratch;
  const std::string_view bytes = entry.StringBytes(scratch).substr(first, length);
  if (bytes.size() < kReplyByReferenceBytes) [[likely]] {
    ctx.reply.BulkString(bytes);
  } else {
    ctx.reply.BulkBlock(BlockRef::Share(entry.block()), bytes);
  }
  return true;
}

// A string in pages is too long to be a number, so it is not copied.
inline std::string_view NumberText(const memtable::Entry& entry,
                                   memtable::Entry::Scratch& scratch) {
  return entry.object() != nullptr ? std::string_view() : entry.StringBytes(scratch);
}

// Logs a SET that every version of Redis since 6.2 can load. `expiry_ms` may be kNoExpiry.
void LogSet(const CommandContext& ctx, std::string_view key, std::string_view value,
            UnixMs expiry_ms);

// Sets a key to args[index], without a copy under the lock if it came as a block. SetToArgument
// also tells of it, as SET and its kin do.
void SetToArgument(CommandContext& ctx, const keyspace::KeyHandle& key, memtable::Entry* existing,
                   size_t index, UnixMs expiry_ms);
void StoreArgument(CommandContext& ctx, const keyspace::KeyHandle& key, memtable::Entry* existing,
                   size_t index, UnixMs expiry_ms);

// True if a string may grow to `offset` + `added` bytes; answers the error otherwise.
bool LengthAllowed(CommandContext& ctx, uint64_t offset, uint64_t added);

}  // namespace holdfast::commands
