// The handlers of lists, hashes, sets and sorted sets share these type checks, replies, and rules
// for when Redis would change the encoding that OBJECT ENCODING reports.
//
// These plain functions are called under the locks of the command's keys.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "engine/commands/context.h"
#include "engine/keyspace/collection_change.h"
#include "memtable/tree/collection.h"

namespace holdfast::commands {

// Answers WRONGTYPE if the entry is there and of another type.
bool IsTypeOrAbsent(CommandContext& ctx, const memtable::Entry* entry, memtable::ValueType type);

// A key that a command reads as a collection of that type. Null: WRONGTYPE was answered. Of an
// absent key the view is empty.
std::optional<memtable::CollectionView> ReadCollection(CommandContext& ctx,
                                                       const keyspace::KeyHandle& key,
                                                       memtable::ValueType type);
inline memtable::PageOrder OrderIn(const CommandContext& ctx, memtable::ValueType type) {
  return memtable::PageOrder::Of(type, ctx.access.keyspace().seed());
}

// HLEN and its like: of a cold collection there may be no more than its header. Fields of a hash
// that are due do not count.
void ReplySize(CommandContext& ctx, memtable::ValueType type);
void ReplyElement(ReplySink& reply, const memtable::Element& element);
inline void ReplyElement(CommandContext& ctx, const memtable::Element& element) {
  ReplyElement(ctx.reply, element);
}
inline constexpr uint64_t kManyItems = 10000;  // to look at them takes a millisecond or more

// The last thing done by a handler that looks at so many items of its one key's collection:
// `answer` is given the collection, or, if they are many, what was shared of it, once the locks are
// gone; if they are very many, by a thread that nobody else waits for.
template <typename Answer>
void AnswerItems(CommandContext& ctx, const memtable::CollectionView& view, uint64_t items,
                 const Answer& answer) {
  constexpr uint64_t kFew = 1000;  // told sooner than shared
  if (view.object() == nullptr || items <= kFew) return answer(view);
  if (items > kManyItems && ctx.LeaveToOthers()) return ctx.access.Uncount(ctx.keys[0]);
  auto share = std::make_unique<memtable::Collection>(view.object()->shape, view.object()->pages);
  ctx.ReleaseLocks();
  if (items > kManyItems && ctx.locks.HoldsNothing()) ctx.reply.LetOthersGoFirst();
  answer(memtable::CollectionView(*share));
  ctx.access.keyspace().LetGo(std::move(share));
}

// For those that take from one of several keys: `take(key, entry)` is called for the first that is
// there. False: none is, and nothing was answered.
template <typename Take>
bool TakeFromFirst(CommandContext& ctx, memtable::ValueType type, const Take& take) {
  for (const keyspace::KeyHandle& key : ctx.keys) {
    memtable::Entry* entry = ctx.Has(key) ? ctx.access.ForWrite(key) : nullptr;
    if (entry == nullptr) continue;
    if (IsTypeOrAbsent(ctx, entry, type)) take(key, entry);
    return true;
  }
  return false;
}
// The end of those that take from keys or wait for them, where none was there.
void WaitOrAnswerNone(CommandContext& ctx, memtable::ValueType type, int64_t timeout_ms);

// After items were taken out: the event, and "del" if these were all.
void NotifyTaken(const CommandContext& ctx, const keyspace::CollectionChange& change,
                 EventClass what, std::string_view event);

// Removes names from a hash or set. Returns how many were there.
int64_t EraseNames(keyspace::CollectionChange& change, std::span<const std::string_view> names);

// Logs a key that the command has made as commands that make the same.
void LogWhole(CommandContext& ctx, const keyspace::KeyHandle& key);

// Up to where Redis keeps a collection in its compact encoding.
struct EncodingLimits {
  int64_t items;
  int64_t bytes;  // of an element

  bool IsLong(std::string_view element) const { return std::cmp_greater(element.size(), bytes); }
};
// `integers`: of a set of integers.
EncodingLimits LimitsOf(const CommandContext& ctx, memtable::ValueType type, bool integers);

// After a change: `added` are the arguments that came in. A collection that Redis would convert to
// its large encoding by now is marked so, and stays so. Of a list the whole counts: see
// list_encoding.h for what its commands do.
void NoteEncoding(CommandContext& ctx, memtable::CollectionEditor& editor, memtable::ValueType type,
                  std::span<const std::string_view> added);

}  // namespace holdfast::commands
