// GEOADD is ZADD with the scores of positions, and logged as that.
#include <vector>

#include "engine/commands/geo/handlers.h"
#include "engine/commands/geo/place_arguments.h"
#include "engine/commands/sorted_set/handlers.h"
#include "holdfast/number.h"

namespace holdfast::commands {

void GeoAdd(CommandContext& ctx) {
  const auto places = geo::ParseAddedPlaces(ctx);
  if (!places) return;
  std::vector<IntegerText> scores;
  scores.reserve(places->scores.size());  // their texts stay where they are
  std::vector<std::string_view> command{"ZADD"};
  command.insert(command.end(), ctx.args.begin() + 1,
                 ctx.args.begin() + static_cast<std::ptrdiff_t>(places->first));
  for (size_t i = 0; i < places->scores.size(); ++i) {
    scores.emplace_back(static_cast<int64_t>(places->scores[i]));
    command.push_back(scores.back().view());
    command.push_back(ctx.args[places->first + 3 * i + 2]);
  }
  const uint64_t changes = ctx.access.changes();
  const auto sent = ctx.args;
  ctx.args = command;
  ZAdd(ctx);
  ctx.args = sent;
  if (ctx.access.changes() != changes) ctx.LogEffect(command);
}

}  // namespace holdfast::commands
