// Positions and units among a command's arguments, and positions in replies. A parser returns
// nullopt after it has passed an error to the reader.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "engine/commands/context.h"
#include "engine/commands/geo/grid.h"
#include "engine/commands/shared/argument_reader.h"

namespace holdfast::commands::geo {

// Longitude at `index`, latitude behind it.
std::optional<Position> PositionArgument(const ArgumentReader& in, size_t index);
// How many metres the unit at `index` has.
std::optional<double> UnitArgument(const ArgumentReader& in, size_t index);

// The arguments of GEOADD key [NX|XX] [CH] longitude latitude member ...
struct AddedPlaces {
  bool only_new = false;
  bool only_existing = false;
  size_t first = 2;            // The index of the first longitude.
  std::vector<double> scores;  // There is one for each member, and it is an integer.
};
std::optional<AddedPlaces> ParseAddedPlaces(const ArgumentReader& in);

void ReplyPosition(CommandContext& ctx, const Position& position);

}  // namespace holdfast::commands::geo
