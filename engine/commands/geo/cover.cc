#include "engine/commands/geo/cover.h"

#include <algorithm>
#include <cmath>

#include "engine/commands/geo/sphere.h"

namespace holdfast::commands::geo {
namespace {

Area BoundsOfPolygon(const std::vector<Position>& vertices) {
  const auto [west, east] = std::ranges::minmax(vertices, {}, &Position::longitude);
  const auto [south, north] = std::ranges::minmax(vertices, {}, &Position::latitude);
  return {{west.longitude, east.longitude}, {south.latitude, north.latitude}};
}

double DistanceToFarthestCorner(const Position& centre, const Area& bounds) {
  double farthest = 0;
  for (const double longitude : {bounds.longitude.min, bounds.longitude.max}) {
    for (const double latitude : {bounds.latitude.min, bounds.latitude.max})
      farthest = std::max(farthest, Distance(centre, {longitude, latitude}));
  }
  return farthest;
}

// The smallest area between meridians and parallels that holds the shape: its wider end counts,
// which is the one towards the pole.
Area BoundsOf(const Shape& shape) {
  if (!shape.vertices.empty()) return BoundsOfPolygon(shape.vertices);
  const Position& centre = shape.centre;
  const double height = shape.metres_per_unit * (shape.is_box ? shape.height / 2 : shape.radius);
  const double width = shape.metres_per_unit * (shape.is_box ? shape.width / 2 : shape.radius);
  const double rows = Degrees(height / kEarthRadius);
  const double wide_end = centre.latitude < 0 ? centre.latitude - rows : centre.latitude + rows;
  const double columns = Degrees(width / kEarthRadius / std::cos(Radians(wide_end)));
  return {{centre.longitude - columns, centre.longitude + columns},
          {centre.latitude - rows, centre.latitude + rows}};
}

double OuterRadius(const Shape& shape, const Area& bounds) {
  if (!shape.vertices.empty()) return DistanceToFarthestCorner(shape.centre, bounds);
  if (!shape.is_box) return shape.radius * shape.metres_per_unit;
  const double half_width = shape.width / 2;
  const double half_height = shape.height / 2;
  return std::sqrt(half_width * half_width + half_height * half_height) * shape.metres_per_unit;
}

// How fine the cells may be for nine of them to cover it, in most cases. Towards the poles they
// become narrow.
int StepFor(double radius, double latitude) {
  constexpr double kHalfTheEquator = 20037726.37;
  if (radius == 0) return kFinestStep;
  int step = -1;
  while (radius < kHalfTheEquator) {
    radius *= 2;
    ++step;
  }
  if (std::abs(latitude) > 66) --step;
  if (std::abs(latitude) > 80) --step;
  return std::clamp(step, 1, kFinestStep);
}

// False: the shape goes on behind a neighbour.
bool Reaches(const Cell& cell, const Area& bounds) {
  return !(AreaOf(Beside(cell, 0, 1)).latitude.max < bounds.latitude.max) &&
         !(AreaOf(Beside(cell, 0, -1)).latitude.min > bounds.latitude.min) &&
         !(AreaOf(Beside(cell, 1, 0)).longitude.max < bounds.longitude.max) &&
         !(AreaOf(Beside(cell, -1, 0)).longitude.min > bounds.longitude.min);
}

struct Direction {
  int columns;
  int rows;
};
constexpr Direction kDirections[] = {{0, 0}, {0, 1},  {0, -1}, {1, 0},  {-1, 0},
                                     {1, 1}, {-1, 1}, {1, -1}, {-1, -1}};

// The shape ends within the cell, before it comes to that neighbour.
bool EndsBefore(const Direction& direction, const Area& cell, const Area& bounds) {
  return (direction.rows < 0 && cell.latitude.min < bounds.latitude.min) ||
         (direction.rows > 0 && cell.latitude.max > bounds.latitude.max) ||
         (direction.columns < 0 && cell.longitude.min < bounds.longitude.min) ||
         (direction.columns > 0 && cell.longitude.max > bounds.longitude.max);
}

}  // namespace

std::vector<Range> ScoresAround(const Shape& shape) {
  const Area bounds = BoundsOf(shape);
  // The centre of a polygon can be nearer to a pole than all of its vertices, and off the grid.
  const Position centre{std::clamp(shape.centre.longitude, -kMostLongitude, kMostLongitude),
                        std::clamp(shape.centre.latitude, -kMostLatitude, kMostLatitude)};
  int step = StepFor(OuterRadius(shape, bounds), centre.latitude);
  if (step > 1 && !Reaches(CellAt(centre, step), bounds)) --step;
  const Cell middle = CellAt(centre, step);
  const Area area = AreaOf(middle);
  std::vector<Range> scores;
  Cell last = middle;
  for (const Direction& direction : kDirections) {
    // With four cells in the whole world all are searched, and neighbours are the same ones.
    if (step > 1 && EndsBefore(direction, area, bounds)) continue;
    const Cell cell = Beside(middle, direction.columns, direction.rows);
    if (!scores.empty() && cell == last) continue;
    scores.push_back(ScoresOf(cell));
    last = cell;
  }
  return scores;
}

}  // namespace holdfast::commands::geo
