// Several sets at once: what all have, what any has, what the first has alone; answered, counted or
// stored.
#include <algorithm>
#include <optional>
#include <span>
#include <utility>

#include "engine/commands/arguments.h"
#include "engine/commands/set/encoding.h"
#include "engine/commands/set/handlers.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/sources.h"
#include "memtable/types/member_list.h"
#include "memtable/types/set_algebra.h"

namespace holdfast::commands {

using keyspace::KeyHandle;
using memtable::CollectionView;
using memtable::Combination;
using memtable::MemberList;
using memtable::ValueType;

namespace {

using Sets = std::span<const CollectionView>;

// Null: one of them is no set, which was answered.
std::optional<Sources> ReadSets(CommandContext& ctx, std::span<const KeyHandle> keys) {
  Sources sets(ctx, keys);
  for (const KeyHandle& key : keys) {
    const memtable::Entry* entry = ctx.access.Read(key);
    if (!IsTypeOrAbsent(ctx, entry, ValueType::kSet)) return std::nullopt;
    sets.Add(entry);
  }
  return sets;
}

// So many members are looked at.
uint64_t WorkOf(Combination combination, const Sources& sets) {
  if (combination == memtable::TakeUnion) return sets.AllItems();
  if (combination == memtable::TakeIntersection) return sets.LookupsOfSmallest();
  return std::min(sets.AllItems(), sets.views()[0].size() * sets.views().size());
}

void ReplyCombined(CommandContext& ctx, Combination combination) {
  auto sets = ReadSets(ctx, ctx.keys);
  MemberList members;
  const auto find = [&] {
    members = MemberList::Of(sets->views(), OrderIn(ctx, ValueType::kSet), combination);
  };
  if (!sets || !sets->Search(WorkOf(combination, *sets), find)) return;
  if (!ReserveResult(ctx, members.bytes(), members.size())) return;
  ctx.reply.Set(members.size());
  for (size_t i = 0; i < members.size(); ++i) ReplyElement(ctx, memtable::ReadElement(members[i]));
}

using ShapeOfResult = uint8_t (*)(CommandContext& ctx, Sets sets, const MemberList& members);

uint8_t ShapeOfMembers(CommandContext& ctx, Sets, const MemberList& members) {
  return ShapeOfNewSet(ctx, members, true);
}

// Where that is less work Redis begins with all of the first set, and removes what others have: the
// encoding is that of all.
uint8_t ShapeOfDifference(CommandContext& ctx, Sets sets, const MemberList& members) {
  uint64_t all = 0;
  for (const CollectionView& set : sets) all += set.size();
  const auto there = std::ranges::count_if(sets, [](const auto& set) { return set.size() > 0; });
  if (sets[0].size() * static_cast<uint64_t>(there) / 2 <= all)
    return ShapeOfNewSet(ctx, members, true);
  return ShapeOfCopiedSet(ctx, sets[0]);
}

void StoreCombined(CommandContext& ctx, Combination combination, ShapeOfResult shape,
                   std::string_view event) {
  auto sets = ReadSets(ctx, ctx.keys.subspan(1));
  if (!sets) return;
  const memtable::PageOrder order = OrderIn(ctx, ValueType::kSet);
  auto made = sets->MakeValue(WorkOf(combination, *sets), [&](Sets views) -> NewValue {
    const auto members = MemberList::Of(views, order, combination);
    if (members.size() == 0) return {};
    if (!TryReserveResult(ctx, members.bytes(), members.size())) return NewValue::OverBudget();
    return {.value = members.MakeSet(order, shape(ctx, views, members)), .items = members.size()};
  });
  if (!made) return;
  EndExpired(ctx);
  StoreValue(ctx, ctx.keys[0], ValueType::kSet, *std::move(made), event);
}

}  // namespace

void SInter(CommandContext& ctx) { ReplyCombined(ctx, memtable::TakeIntersection); }
void SUnion(CommandContext& ctx) { ReplyCombined(ctx, memtable::TakeUnion); }
void SDiff(CommandContext& ctx) { ReplyCombined(ctx, memtable::TakeDifference); }

void SInterStore(CommandContext& ctx) {
  StoreCombined(ctx, memtable::TakeIntersection, ShapeOfMembers, "sinterstore");
}
void SUnionStore(CommandContext& ctx) {
  StoreCombined(ctx, memtable::TakeUnion, ShapeOfMembers, "sunionstore");
}
void SDiffStore(CommandContext& ctx) {
  StoreCombined(ctx, memtable::TakeDifference, ShapeOfDifference, "sdiffstore");
}

void SInterCard(CommandContext& ctx) {
  const auto keys =
      RangedIntegerArgument(ctx, 1, 1, INT64_MAX, "ERR numkeys should be greater than 0");
  if (!keys) return;
  if (std::cmp_greater(*keys, ctx.args.size() - 2))
    return ctx.reply.Error("ERR Number of keys can't be greater than number of args");
  int64_t limit = 0;  // none
  for (size_t i = 2 + static_cast<size_t>(*keys); i < ctx.args.size(); ++i) {
    if (i + 1 == ctx.args.size() || !IsToken(ctx.args[i], "limit"))
      return ctx.reply.Error(errors::kSyntax);
    const auto given = PositiveArgument(ctx, ++i, "ERR LIMIT can't be negative");
    if (!given) return;
    limit = *given;
  }
  auto sets = ReadSets(ctx, ctx.keys);
  int64_t common = 0;
  const auto count = [&] {
    memtable::TakeIntersection(sets->views(), OrderIn(ctx, ValueType::kSet),
                               [&](size_t, const char*) { return ++common != limit; });
  };
  if (sets && sets->Search(sets->LookupsOfSmallest(), count)) ctx.reply.Integer(common);
}

}  // namespace holdfast::commands
