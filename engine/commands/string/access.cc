#include "engine/commands/string/access.h"

#include <algorithm>
#include <utility>

#include "engine/commands/shared/long_value.h"
#include "engine/config/config.h"
#include "holdfast/bytes.h"
#include "holdfast/number.h"
#include "memtable/tree/collection.h"
#include "memtable/tree/paged_string.h"

namespace holdfast::commands {

bool ReplyPages(CommandContext& ctx, const memtable::Entry& entry, size_t first, size_t length) {
  length = std::min(length, entry.StringLength() - first);
  if (!RequireMemory(ctx, length)) return false;
  const BlockRef copy = memtable::JoinPages(entry.object()->pages, first, length);
  if (length < kReplyByReferenceBytes) {
    ctx.reply.BulkString(copy->view());
  } else {
    ctx.reply.BulkBlock(copy, copy->view());
  }
  return true;
}

void LogSet(const CommandContext& ctx, std::string_view key, std::string_view value,
            UnixMs expiry_ms) {
  if (expiry_ms == memtable::kNoExpiry) return ctx.LogEffect({"SET", key, value});
  ctx.LogEffect({"SET", key, value, "PXAT", IntegerText(expiry_ms).view()});
}

void StoreArgument(CommandContext& ctx, const keyspace::KeyHandle& key, memtable::Entry* existing,
                   size_t index, UnixMs expiry_ms) {
  BlockRef block = ctx.ArgumentBlock(index);
  if (block) {
    ctx.access.SetBlock(key, existing, std::move(block), expiry_ms, false);
    return;
  }
  ctx.access.SetString(key, existing, {.bytes = ctx.args[index], .expiry_ms = expiry_ms});
}

void SetToArgument(CommandContext& ctx, const keyspace::KeyHandle& key, memtable::Entry* existing,
                   size_t index, UnixMs expiry_ms) {
  StoreArgument(ctx, key, existing, index, expiry_ms);
  ctx.Notify(EventClass::kString, "set", key);
}

bool LengthAllowed(CommandContext& ctx, uint64_t offset, uint64_t added) {
  // Limits are checked before the log, never on replay.
  const auto limit =
      ctx.access.replaying()
          ? UINT64_MAX
          : static_cast<uint64_t>(ctx.services.config->Integer("proto-max-bulk-len"));
  const auto total = CheckedAdd(offset, added);
  if (total && *total <= limit) return true;
  ctx.reply.Error("ERR string exceeds maximum allowed size (proto-max-bulk-len)");
  return false;
}

}  // namespace holdfast::commands
