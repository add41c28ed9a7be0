// Where members are, and how far from each other.
#include "engine/commands/arguments.h"
#include "engine/commands/geo/handlers.h"
#include "engine/commands/geo/place_arguments.h"
#include "engine/commands/geo/shape.h"
#include "engine/commands/shared/collections.h"
#include "memtable/types/sorted_items.h"

namespace holdfast::commands {

using memtable::CollectionView;
using memtable::ValueType;

namespace {

std::optional<CollectionView> ReadPlaces(CommandContext& ctx) {
  return ReadCollection(ctx, ctx.keys[0], ValueType::kSortedSet);
}

std::optional<geo::Position> Locate(const CommandContext& ctx, const CollectionView& places,
                                    std::string_view member) {
  const auto score = memtable::ScoreOf(places, ctx.access.keyspace().seed(), member);
  return score ? std::optional(geo::PositionOf(*score)) : std::nullopt;
}

}  // namespace

void GeoPos(CommandContext& ctx) {
  const auto places = ReadPlaces(ctx);
  if (!places) return;
  ctx.reply.Array(ctx.args.size() - 2);
  for (const std::string_view member : ctx.args.subspan(2)) {
    if (const auto position = Locate(ctx, *places, member)) {
      geo::ReplyPosition(ctx, *position);
    } else {
      ctx.reply.NullArray();
    }
  }
}

void GeoHash(CommandContext& ctx) {
  const auto places = ReadPlaces(ctx);
  if (!places) return;
  ctx.reply.Array(ctx.args.size() - 2);
  for (const std::string_view member : ctx.args.subspan(2)) {
    if (const auto position = Locate(ctx, *places, member)) {
      ctx.reply.BulkString(geo::GeohashOf(*position));
    } else {
      ctx.reply.Null();
    }
  }
}

void GeoDist(CommandContext& ctx) {
  if (ctx.args.size() > 5) return ctx.reply.Error(errors::kSyntax);
  const auto unit = ctx.args.size() == 5 ? geo::UnitArgument(ctx, 4) : std::optional(1.0);
  if (!unit) return;
  const auto places = ReadPlaces(ctx);
  if (!places) return;
  const auto from = Locate(ctx, *places, ctx.args[2]);
  const auto to = Locate(ctx, *places, ctx.args[3]);
  if (!from || !to) return ctx.reply.Null();
  ctx.reply.BulkString(geo::DistanceText(geo::Distance(*from, *to) / *unit));
}

}  // namespace holdfast::commands
