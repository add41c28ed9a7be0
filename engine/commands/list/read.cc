// What lists have, and where.
#include <vector>

#include "engine/commands/list/handlers.h"
#include "engine/commands/list/positions.h"
#include "engine/commands/list/search_options.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/index_range.h"
#include "engine/commands/shared/range_reply.h"
#include "engine/commands/shared/windows.h"

namespace holdfast::commands {

using memtable::CollectionView;
using memtable::ListEnd;
using memtable::ListWalk;
using memtable::ValueType;

void LLen(CommandContext& ctx) { ReplySize(ctx, ValueType::kList); }

void LIndex(CommandContext& ctx) {
  const auto list = ReadCollection(ctx, ctx.keys[0], ValueType::kList);
  if (!list) return;
  if (list->size() == 0) return ctx.reply.Null();
  const auto index = IntegerArgument(ctx, 2);
  if (!index) return;
  const auto position = PositionOf(*index, list->size());
  if (!position) return ctx.reply.Null();
  ReplyElement(ctx, memtable::ReadElement(memtable::SpotAt(*list, *position).item()));
}

void LRange(CommandContext& ctx) {
  const auto start = IntegerArgument(ctx, 2);
  if (!start) return;
  const auto end = IntegerArgument(ctx, 3);
  if (!end) return;
  const auto list = ReadCollection(ctx, ctx.keys[0], ValueType::kList);
  if (!list) return;
  const IndexRange range = IndexRangeOf(*start, *end, list->size());
  const auto announce = [&] { ctx.reply.Array(range.count); };
  const auto answer = [](ReplySink& reply, const CollectionView& items,
                         const memtable::RankRange& part) {
    ListWalk walk(items, part.first, ListEnd::kRight);
    for (uint64_t i = part.first; i < part.end; ++i)
      ReplyElement(reply, memtable::ReadElement(walk.Next()));
  };
  AnswerRange(ctx, *list, {.first = range.first, .end = range.first + range.count}, announce,
              answer);
}

namespace {

constexpr uint64_t kSearchedLikeOne = 16;  // elements take as long as one that is answered

// Positions as LINDEX counts them.
std::vector<uint64_t> Search(const CollectionView& list, std::string_view element,
                             const ListSearchOptions& options) {
  const bool right = options.rank > 0;
  const uint64_t size = list.size();
  const int64_t most = options.count.value_or(1);
  int64_t to_skip = (right ? options.rank : -options.rank) - 1;
  const memtable::ElementCode code(element);
  std::vector<uint64_t> found;
  ListWalk walk(list, right ? 0 : size - 1, right ? ListEnd::kRight : ListEnd::kLeft);
  for (uint64_t step = 0; options.most_steps == 0 || std::cmp_less(step, options.most_steps);
       ++step) {
    const char* item = walk.Next();
    if (item == nullptr) break;
    if (!code.IsAt(item) || to_skip-- > 0) continue;
    found.push_back(right ? step : size - 1 - step);
    if (std::cmp_equal(found.size(), most)) break;
  }
  return found;
}

}  // namespace

void LPos(CommandContext& ctx) {
  const auto options = ParseListSearchOptions(ctx.args.subspan(3));
  if (!options) return ctx.reply.Error(options.error());
  const auto list = ReadCollection(ctx, ctx.keys[0], ValueType::kList);
  if (!list) return;
  const auto answer = [&](ReplySink& reply, const CollectionView& view) {
    const std::vector<uint64_t> found = Search(view, ctx.args[2], *options);
    if (options->count) {
      reply.Array(found.size());
    } else if (found.empty()) {
      return reply.Null();
    }
    for (const uint64_t position : found) reply.Integer(static_cast<int64_t>(position));
  };
  if (NeedsWindow(ctx, *list)) return AnswerInWindow(ctx, answer);
  AnswerItems(ctx, *list, list->size() / kSearchedLikeOne,
              [&](const CollectionView& view) { answer(ctx.reply, view); });
}

}  // namespace holdfast::commands
