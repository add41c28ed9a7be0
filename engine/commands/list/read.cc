// What lists have, and where.
#include <vector>

#include "engine/commands/list/handlers.h"
#include "engine/commands/list/positions.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/index_range.h"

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
  AnswerItems(ctx, *list, range.count, [&](const CollectionView& view) {
    ctx.reply.Array(range.count);
    if (range.count == 0) return;
    ListWalk walk(view, range.first, ListEnd::kRight);
    for (uint64_t i = 0; i < range.count; ++i)
      ReplyElement(ctx, memtable::ReadElement(walk.Next()));
  });
}

namespace {

constexpr uint64_t kSearchedLikeOne = 16;  // elements take as long as one that is answered

struct SearchOptions {
  int64_t rank = 1;              // of the first match that counts; negative: from the right
  std::optional<int64_t> count;  // 0: all
  int64_t most_steps = 0;        // 0: no end
};

std::optional<SearchOptions> ParseSearchOptions(CommandContext& ctx) {
  SearchOptions options;
  for (size_t i = 3; i < ctx.args.size(); i += 2) {
    const std::string_view name = ctx.args[i];
    const bool has_value = i + 1 < ctx.args.size();
    std::optional<int64_t> value;
    if (has_value && IsToken(name, "rank")) {
      value = RangedIntegerArgument(ctx, i + 1, -INT64_MAX, INT64_MAX);
      if (value == 0) {
        ctx.reply.Error(
            "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... "
            "or use negative to start from the end of the list");
        return std::nullopt;
      }
      options.rank = value.value_or(0);
    } else if (has_value && IsToken(name, "count")) {
      value = PositiveArgument(ctx, i + 1, "ERR COUNT can't be negative");
      options.count = value;
    } else if (has_value && IsToken(name, "maxlen")) {
      value = PositiveArgument(ctx, i + 1, "ERR MAXLEN can't be negative");
      options.most_steps = value.value_or(0);
    } else {
      ctx.reply.Error(errors::kSyntax);
    }
    if (!value) return std::nullopt;
  }
  return options;
}

// Positions as LINDEX counts them.
std::vector<uint64_t> Search(const CollectionView& list, std::string_view element,
                             const SearchOptions& options) {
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
  const auto options = ParseSearchOptions(ctx);
  if (!options) return;
  const auto list = ReadCollection(ctx, ctx.keys[0], ValueType::kList);
  if (!list) return;
  AnswerItems(ctx, *list, list->size() / kSearchedLikeOne, [&](const CollectionView& view) {
    const std::vector<uint64_t> found = Search(view, ctx.args[2], *options);
    if (options->count) {
      ctx.reply.Array(found.size());
    } else if (found.empty()) {
      return ctx.reply.Null();
    }
    for (const uint64_t position : found) ctx.reply.Integer(static_cast<int64_t>(position));
  });
}

}  // namespace holdfast::commands
