#include "engine/commands/shared/collections.h"

#include <algorithm>

#include "engine/commands/shared/list_encoding.h"
#include "engine/config/config.h"
#include "memtable/rdb/filling_command.h"
#include "memtable/types/field_expiry.h"
#include "memtable/types/hashed_items.h"

namespace holdfast::commands {

using memtable::ValueType;

EncodingLimits LimitsOf(const CommandContext& ctx, ValueType type, bool integers) {
  const config::Config& config = *ctx.services.config;
  if (type == ValueType::kHash) {
    return {config.Integer("hash-max-listpack-entries"), config.Integer("hash-max-listpack-value")};
  }
  if (type == ValueType::kSortedSet) {
    return {config.Integer("zset-max-listpack-entries"), config.Integer("zset-max-listpack-value")};
  }
  if (integers) return {config.Integer("set-max-intset-entries"), INT64_MAX};
  return {config.Integer("set-max-listpack-entries"), config.Integer("set-max-listpack-value")};
}

bool IsTypeOrAbsent(CommandContext& ctx, const memtable::Entry* entry, ValueType type) {
  if (entry == nullptr || entry->type() == type) [[likely]]
    return true;
  ctx.reply.Error(errors::kWrongType);
  return false;
}

std::optional<memtable::CollectionView> ReadCollection(CommandContext& ctx,
                                                       const keyspace::KeyHandle& key,
                                                       ValueType type) {
  const memtable::Entry* entry = ctx.access.Read(key);
  if (!IsTypeOrAbsent(ctx, entry, type)) return std::nullopt;
  return memtable::CollectionView(entry);
}

void ReplySize(CommandContext& ctx, ValueType type) {
  const memtable::Entry* entry = ctx.access.Read(ctx.keys[0]);
  if (!IsTypeOrAbsent(ctx, entry, type)) return;
  if (entry == nullptr) return ctx.reply.Integer(0);
  const uint64_t due = memtable::FieldsDue(memtable::CollectionView(entry), ctx.access.due_ms());
  ctx.reply.Integer(static_cast<int64_t>(entry->Size() - due));
}

void WaitOrAnswerNone(CommandContext& ctx, memtable::ValueType type, int64_t timeout_ms) {
  if (!ctx.Waits({type, timeout_ms, ctx.keys})) ctx.reply.NullArray();
}

void NotifyTaken(const CommandContext& ctx, const keyspace::CollectionChange& change,
                 EventClass what, std::string_view event) {
  ctx.Notify(what, event, change.key());
  if (change.view().size() == 0) ctx.Notify(EventClass::kGeneric, "del", change.key());
}

int64_t EraseNames(keyspace::CollectionChange& change, std::span<const std::string_view> names) {
  const auto first = std::ranges::find_if(names, [&](std::string_view name) {
    return memtable::HasName(change.view(), change.order(), name);
  });
  int64_t erased = 0;
  for (const std::string_view name : std::span(first, names.end()))
    erased += memtable::EraseName(change.Edit(), name) ? 1 : 0;
  return erased;
}

void LogWhole(CommandContext& ctx, const keyspace::KeyHandle& key) {
  const memtable::Entry* made = ctx.access.log() == nullptr ? nullptr : ctx.access.Peek(key);
  if (made == nullptr) return;
  memtable::ForEachFillingCommand(
      made->type(), key.name(), memtable::CollectionView(made), OrderIn(ctx, made->type()),
      [&ctx](std::span<const std::string_view> command) { ctx.LogEffect(command); });
}

void ReplyElement(ReplySink& reply, const memtable::Element& element) {
  reply.BulkString(memtable::ElementText(element).view());
}

void NoteEncoding(CommandContext& ctx, memtable::CollectionEditor& editor, ValueType type,
                  std::span<const std::string_view> added) {
  if (type == ValueType::kList) return NoteGrowingList(ctx, editor, {});
  const memtable::CollectionView view = editor.view();
  if (view.Has(memtable::kLargeEncoding)) return;
  const EncodingLimits limits = LimitsOf(ctx, type, view.Has(memtable::kAllIntegers));
  const bool is_long =
      std::ranges::any_of(added, [&](std::string_view element) { return limits.IsLong(element); });
  if (is_long || std::cmp_greater(view.size(), limits.items))
    editor.SetShape(memtable::kLargeEncoding, true);
}

}  // namespace holdfast::commands
