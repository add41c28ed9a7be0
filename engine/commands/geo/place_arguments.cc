#include "engine/commands/geo/place_arguments.h"

#include <fmt/core.h>

#include "engine/commands/arguments.h"

namespace holdfast::commands::geo {

std::optional<Position> PositionArgument(const ArgumentReader& in, size_t index) {
  const auto longitude = in.Double(index);
  if (!longitude) return std::nullopt;
  const auto latitude = in.Double(index + 1);
  if (!latitude) return std::nullopt;
  const Position position{*longitude, *latitude};
  if (IsOnGrid(position)) return position;
  return in.Refuse(
      fmt::format("ERR invalid longitude,latitude pair {:f},{:f}", *longitude, *latitude));
}

std::optional<AddedPlaces> ParseAddedPlaces(const ArgumentReader& in) {
  const auto is_option = [](std::string_view word) {
    return IsToken(word, "nx") || IsToken(word, "xx") || IsToken(word, "ch");
  };
  AddedPlaces places;
  for (; places.first < in.args().size() && is_option(in.args()[places.first]); ++places.first) {
    places.only_new |= IsToken(in.args()[places.first], "nx");
    places.only_existing |= IsToken(in.args()[places.first], "xx");
  }
  const size_t rest = in.args().size() - places.first;
  if (rest % 3 != 0 || (places.only_new && places.only_existing)) return in.Refuse(errors::kSyntax);
  places.scores.reserve(rest / 3);
  for (size_t i = places.first; i < in.args().size(); i += 3) {
    const auto position = PositionArgument(in, i);
    if (!position) return std::nullopt;
    places.scores.push_back(static_cast<double>(ScoreAt(*position)));
  }
  return places;
}

std::optional<double> UnitArgument(const ArgumentReader& in, size_t index) {
  struct Unit {
    std::string_view name;
    double metres;
  };
  constexpr Unit kUnits[] = {{"m", 1}, {"km", 1000}, {"ft", 0.3048}, {"mi", 1609.34}};
  for (const Unit& unit : kUnits) {
    if (IsToken(in.args()[index], unit.name)) return unit.metres;
  }
  return in.Refuse("ERR unsupported unit provided. please use M, KM, FT, MI");
}

void ReplyPosition(CommandContext& ctx, const Position& position) {
  ctx.reply.Array(2);
  for (const double degrees : {position.longitude, position.latitude})
    ctx.reply.Decimal(degrees, FormatLongDouble(degrees));
}

}  // namespace holdfast::commands::geo
