// Members in a range of positions, scores or texts: answered, stored, counted, removed. Whatever
// the range is of, it becomes one of positions, from which the rest follows.
#include <vector>

#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/long_change.h"
#include "engine/commands/shared/range_reply.h"
#include "engine/commands/sorted_set/handlers.h"
#include "engine/commands/sorted_set/members.h"
#include "engine/commands/sorted_set/range_request.h"
#include "memtable/tree/tree_window.h"

namespace holdfast::commands {

using memtable::CollectionView;
using memtable::PositionRange;
using memtable::ScoredName;
using memtable::ValueType;
using sorted_set::RangeOf;
using sorted_set::RangeOptions;

namespace {

void ReplyRange(CommandContext& ctx, const RangeOptions& named) {
  const auto options = ParseRangeOptions(ctx, named, 4, false);
  if (!options) return;
  const auto range = ParseRange(ctx, *options->of, 2, *options->backwards);
  if (!range) return;
  const auto set = ReadCollection(ctx, ctx.keys[0], ValueType::kSortedSet);
  if (!set) return;
  const PositionRange chosen = Chosen(*range, *options, *set);
  const auto announce = [&] {
    MembersReply(ctx.reply, options->with_scores).Announce(chosen.size());
  };
  const auto answer = [with_scores = options->with_scores](ReplySink& reply,
                                                           const CollectionView& items,
                                                           const memtable::RankRange& part) {
    const MembersReply members(reply, with_scores);
    memtable::ForEachIn(items, {.first = part.first, .end = part.end}, part.backwards,
                        [&](const ScoredName& member) { members.Add(member); });
  };
  AnswerRange(ctx, *set,
              {.first = chosen.first, .end = chosen.end, .backwards = *options->backwards},
              announce, answer);
}

void CountRange(CommandContext& ctx, RangeOf of) {
  const auto range = ParseRange(ctx, of, 2, false);
  if (!range) return;
  const auto set = ReadCollection(ctx, ctx.keys[0], ValueType::kSortedSet);
  if (set) ctx.reply.Integer(static_cast<int64_t>(Positions(*range, *set).size()));
}

void RemoveRange(CommandContext& ctx, RangeOf of, std::string_view event) {
  const auto range = ParseRange(ctx, of, 2, false);
  if (!range) return;
  memtable::Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kSortedSet)) return;
  keyspace::CollectionChange change(ctx.access, ctx.keys[0], entry, ValueType::kSortedSet);
  const PositionRange positions = Positions(*range, change.view());
  const auto count = static_cast<int64_t>(positions.size());
  if (count == 0) return ctx.reply.Integer(0);
  if (positions.size() == change.view().size()) {
    change.EraseAll();
    NotifyTaken(ctx, change, EventClass::kSortedSet, event);
    return ctx.reply.Integer(count);
  }
  // Each member is looked for in the second tree as well.
  const auto erased = ChangeItems(ctx, change, positions.size(), [&](auto& set) {
    memtable::EraseRange(set.Edit(), positions);
    return count;
  });
  if (!erased) return;
  ctx.Notify(EventClass::kSortedSet, event, ctx.keys[0]);
  ctx.reply.Integer(*erased);
}

}  // namespace

void ZRange(CommandContext& ctx) { ReplyRange(ctx, {}); }
void ZRevRange(CommandContext& ctx) {
  ReplyRange(ctx, {.of = RangeOf::kPositions, .backwards = true});
}
void ZRangeByScore(CommandContext& ctx) {
  ReplyRange(ctx, {.of = RangeOf::kScores, .backwards = false});
}
void ZRevRangeByScore(CommandContext& ctx) {
  ReplyRange(ctx, {.of = RangeOf::kScores, .backwards = true});
}
void ZRangeByLex(CommandContext& ctx) {
  ReplyRange(ctx, {.of = RangeOf::kTexts, .backwards = false});
}
void ZRevRangeByLex(CommandContext& ctx) {
  ReplyRange(ctx, {.of = RangeOf::kTexts, .backwards = true});
}

void ZCount(CommandContext& ctx) { CountRange(ctx, RangeOf::kScores); }
void ZLexCount(CommandContext& ctx) { CountRange(ctx, RangeOf::kTexts); }

void ZRemRangeByRank(CommandContext& ctx) {
  RemoveRange(ctx, RangeOf::kPositions, "zremrangebyrank");
}
void ZRemRangeByScore(CommandContext& ctx) {
  RemoveRange(ctx, RangeOf::kScores, "zremrangebyscore");
}
void ZRemRangeByLex(CommandContext& ctx) { RemoveRange(ctx, RangeOf::kTexts, "zremrangebylex"); }

void ZRangeStore(CommandContext& ctx) {
  const auto options = ParseRangeOptions(ctx, RangeOptions(), 5, true);
  if (!options) return;
  const auto range = ParseRange(ctx, *options->of, 3, *options->backwards);
  if (!range) return;
  const memtable::Entry* entry = ctx.access.Read(ctx.keys[1]);
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kSortedSet)) return;
  Sources source(ctx, ctx.keys.subspan(1));
  source.Add(entry);
  const PositionRange chosen = Chosen(*range, *options, CollectionView(entry));
  auto made = source.MakeValue(chosen.size(), [&](std::span<const CollectionView> set) {
    std::vector<ScoredName> members;
    members.reserve(chosen.size());
    memtable::ForEachIn(set[0], chosen, false, [&](const ScoredName& member) {
      members.push_back({member.score, memtable::KeepElement(set[0], member.name)});
    });
    return NewSortedSet(ctx, members);
  });
  if (!made) return;
  EndExpired(ctx);
  StoreValue(ctx, ctx.keys[0], ValueType::kSortedSet, *std::move(made), "zrangestore");
}

}  // namespace holdfast::commands
