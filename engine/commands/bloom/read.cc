// BF.EXISTS, BF.MEXISTS, and the commands that describe a filter.
#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <optional>

#include "engine/commands/arguments.h"
#include "engine/commands/bloom/handlers.h"
#include "engine/commands/bloom/room.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/windows.h"
#include "holdfast/text.h"
#include "memtable/bloom/filter.h"
#include "memtable/tree/tree_window.h"

namespace holdfast::commands {
namespace {

namespace bloom = memtable::bloom;
using memtable::CollectionView;
using memtable::ValueType;

// As in Redis, a key of another type contains nothing.
void CheckItemsOfFilter(CommandContext& ctx, bool replies_with_array) {
  const auto answer = [&](ReplySink& reply, const CollectionView& view) {
    if (replies_with_array) reply.Array(ctx.args.size() - 2);
    const bool exists = view.size() != 0;
    for (const std::string_view item : ctx.args.subspan(2)) {
      if (!exists) {
        reply.Boolean(false);
        continue;
      }
      memtable::SlideWindow(view);
      const bloom::Filter filter(view);
      reply.Boolean(filter.Contains(filter.Hash(item)));
    }
  };
  const memtable::Entry* entry = ctx.access.Read(ctx.keys[0]);
  const CollectionView view(entry != nullptr && entry->type() == ValueType::kBloom ? entry
                                                                                   : nullptr);
  NeedsWindow(ctx, view) ? AnswerInWindow(ctx, answer) : answer(ctx.reply, view);
}

// Returns nothing after replying with the error.
std::optional<bloom::Header> ReadFilterHeader(CommandContext& ctx) {
  const auto filter = ReadCollection(ctx, ctx.keys[0], ValueType::kBloom);
  if (!filter) return std::nullopt;
  if (filter->size() != 0) return bloom::HeaderOf(*filter);
  ctx.reply.Error(kFilterNotFound);
  return std::nullopt;
}

struct FilterFigure {
  std::string_view option;
  std::string_view name;
  std::optional<uint64_t> value;

  void ReplyTo(ReplySink& reply, bool with_name) const {
    if (with_name) reply.SimpleString(name);
    value ? reply.Integer(static_cast<int64_t>(*value)) : reply.Null();
  }
};

// The size is the one that Redis reports, which includes its own structures.
std::array<FilterFigure, 5> FiguresOfFilter(const bloom::Header& header) {
  constexpr uint64_t kRedisFilterBytes = 32;
  constexpr uint64_t kRedisLayerBytes = 64;
  uint64_t capacity = 0;
  uint64_t bytes = kRedisFilterBytes;
  for (size_t i = 0; i < header.layers(); ++i) {
    capacity += header.layer(i).capacity;
    bytes += kRedisLayerBytes + header.layer(i).bytes;
  }
  std::optional<uint64_t> expansion;
  if (!header.Has(bloom::kNonScaling)) expansion = header.expansion();
  return {{{"capacity", "Capacity", capacity},
           {"size", "Size", bytes},
           {"filters", "Number of filters", header.layers()},
           {"items", "Number of items inserted", header.items()},
           {"expansion", "Expansion rate", expansion}}};
}

}  // namespace

void BfExists(CommandContext& ctx) { CheckItemsOfFilter(ctx, /*replies_with_array=*/false); }

void BfMexists(CommandContext& ctx) { CheckItemsOfFilter(ctx, /*replies_with_array=*/true); }

void BfCard(CommandContext& ctx) {
  const auto filter = ReadCollection(ctx, ctx.keys[0], ValueType::kBloom);
  if (!filter) return;
  const uint64_t items = filter->size() != 0 ? bloom::HeaderOf(*filter).items() : 0;
  ctx.reply.Integer(static_cast<int64_t>(items));
}

void BfInfo(CommandContext& ctx) {
  if (ctx.args.size() > 3) return ReplyWrongArity(ctx);
  const auto header = ReadFilterHeader(ctx);
  if (!header) return;
  const std::array<FilterFigure, 5> figures = FiguresOfFilter(*header);
  if (ctx.args.size() == 2) {
    ctx.reply.Map(figures.size());
    for (const FilterFigure& figure : figures) figure.ReplyTo(ctx.reply, /*with_name=*/true);
    return;
  }
  const auto figure = std::ranges::find_if(figures, [&ctx](const FilterFigure& candidate) {
    return EqualIgnoringCase(ctx.args[2], candidate.option);
  });
  if (figure == figures.end()) return ctx.reply.Error("Invalid information value");
  const bool is_map = ctx.reply.Protocol() == 3;
  is_map ? ctx.reply.Map(1) : ctx.reply.Array(1);
  figure->ReplyTo(ctx.reply, is_map);
}

void BfDebug(CommandContext& ctx) {
  const auto header = ReadFilterHeader(ctx);
  if (!header) return;
  ctx.reply.Array(1 + header->layers());
  ctx.reply.BulkString(
      fmt::format("size:{}{}", header->items(), header->Has(bloom::kPaged) ? " paged:1" : ""));
  for (size_t i = 0; i < header->layers(); ++i) {
    const bloom::Layer layer = header->layer(i);
    ctx.reply.BulkString(fmt::format(
        "bytes:{} bits:{} hashes:{} hashwidth:{} capacity:{} size:{} ratio:{:g}", layer.bytes,
        layer.bits(), layer.hashes, header->Has(bloom::kWideHash) ? 64 : 32, layer.capacity,
        layer.items, layer.error_rate));
  }
}

void PlanBfExists(PlanContext& plan) {
  if (!MayWantItems(plan, plan.args.size() - 2)) return;
  for (const std::string_view item : plan.args.subspan(2))
    bloom::WantToCheck(plan.wants, plan.view, item);
}

void PlanBfHeader(PlanContext& plan) { bloom::WantHeader(plan.wants); }

}  // namespace holdfast::commands
