// Finds the cells that cover a search shape, as ranges of scores.
#pragma once

#include <vector>

#include "engine/commands/geo/shape.h"

namespace holdfast::commands::geo {

// At most nine, none of them twice, in the order in which an unsorted reply shows their members. Of
// each the upper end is not in it. They hold more than the shape does.
std::vector<Range> ScoresAround(const Shape& shape);

}  // namespace holdfast::commands::geo
