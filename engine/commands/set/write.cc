// Members that come, go and change places.
#include <algorithm>

#include "engine/commands/set/encoding.h"
#include "engine/commands/set/handlers.h"
#include "engine/commands/shared/collections.h"
#include "memtable/types/hashed_items.h"

namespace holdfast::commands {

using keyspace::CollectionChange;
using keyspace::KeyHandle;
using memtable::Entry;
using memtable::ValueType;

namespace {

// How many are new.
int64_t AddMembers(CommandContext& ctx, const KeyHandle& key, Entry* existing,
                   std::span<const std::string_view> members) {
  CollectionChange change(ctx.access, key, existing, ValueType::kSet);
  const auto first = std::ranges::find_if(members, [&](std::string_view member) {
    return !memtable::HasName(change.view(), change.order(), member);
  });
  if (first == members.end()) return 0;
  const EncodingOfAddition encoding(ctx, change.view(), members);
  memtable::AddNewMember(change.Edit(), *first);
  int64_t added = 1;
  for (const std::string_view member : std::span(first + 1, members.end()))
    added += memtable::AddMember(change.Edit(), member) ? 1 : 0;
  encoding.Note(change.Edit());
  ctx.Notify(EventClass::kSet, "sadd", key);
  return added;
}

// How many were there.
int64_t EraseMembers(CommandContext& ctx, const KeyHandle& key, Entry* existing,
                     std::span<const std::string_view> members) {
  CollectionChange change(ctx.access, key, existing, ValueType::kSet);
  const int64_t erased = EraseNames(change, members);
  if (erased > 0) NotifyTaken(ctx, change, EventClass::kSet, "srem");
  return erased;
}

}  // namespace

void SAdd(CommandContext& ctx) {
  Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kSet)) return;
  ctx.reply.Integer(AddMembers(ctx, ctx.keys[0], entry, ctx.args.subspan(2)));
}

void SRem(CommandContext& ctx) {
  Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kSet)) return;
  ctx.reply.Integer(EraseMembers(ctx, ctx.keys[0], entry, ctx.args.subspan(2)));
}

void SMove(CommandContext& ctx) {
  const KeyHandle& source = ctx.keys[0];
  const KeyHandle& target = ctx.keys[1];
  const auto member = ctx.args.subspan(3);
  // A change of one key, also by its time, may move the other's entry: it is looked up again.
  ctx.access.ForWrite(target);
  Entry* from = ctx.access.ForWrite(source);
  if (from == nullptr) return ctx.reply.Integer(0);
  const Entry* to = ctx.access.ForWrite(target);
  if (!IsTypeOrAbsent(ctx, from, ValueType::kSet) || !IsTypeOrAbsent(ctx, to, ValueType::kSet))
    return;
  if (from == to) {
    const memtable::CollectionView set(from);
    const bool there = memtable::HasName(set, OrderIn(ctx, ValueType::kSet), member[0]);
    return ctx.reply.Integer(there ? 1 : 0);
  }
  const int64_t moved = EraseMembers(ctx, source, from, member);
  if (moved != 0) AddMembers(ctx, target, ctx.access.ForWrite(target), member);
  ctx.reply.Integer(moved);
}

}  // namespace holdfast::commands
