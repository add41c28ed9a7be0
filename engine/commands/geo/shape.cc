#include "engine/commands/geo/shape.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <span>
#include <utility>

#include "engine/commands/geo/sphere.h"

namespace holdfast::commands::geo {
namespace {

double DistanceNorthwards(double from_latitude, double to_latitude) {
  return kEarthRadius * std::abs(Radians(to_latitude) - Radians(from_latitude));
}

// A position is inside if a ray from it to the east crosses an odd number of edges.
bool Encloses(std::span<const Position> vertices, const Position& position) {
  bool inside = false;
  Position previous = vertices.back();
  for (const Position& vertex : vertices) {
    const Position other = std::exchange(previous, vertex);
    if ((vertex.latitude > position.latitude) == (other.latitude > position.latitude)) continue;
    const double crossing = (other.longitude - vertex.longitude) *
                                (position.latitude - vertex.latitude) /
                                (other.latitude - vertex.latitude) +
                            vertex.longitude;
    if (position.longitude < crossing) inside = !inside;
  }
  return inside;
}

}  // namespace

// The haversine formula. On one meridian there is a cheaper way.
double Distance(const Position& from, const Position& to) {
  const double v = std::sin((Radians(to.longitude) - Radians(from.longitude)) / 2);
  if (v == 0) return DistanceNorthwards(from.latitude, to.latitude);
  const double from_latitude = Radians(from.latitude);
  const double to_latitude = Radians(to.latitude);
  const double u = std::sin((to_latitude - from_latitude) / 2);
  const double a = u * u + std::cos(from_latitude) * std::cos(to_latitude) * v * v;
  // From one end of the world to the other rounding may lead beyond 1.
  return 2.0 * kEarthRadius * std::asin(std::min(std::sqrt(a), 1.0));
}

std::string DistanceText(double distance) {
  constexpr long long kParts = 10'000;
  const long long parts = std::llrint(distance * kParts);
  return fmt::format("{}.{:04}", parts / kParts, parts % kParts);
}

Shape Shape::Polygon(std::vector<Position> corners) {
  double x = 0;
  double y = 0;
  double z = 0;
  for (const Position& corner : corners) {
    const double from_axis = std::cos(Radians(corner.latitude));
    x += from_axis * std::cos(Radians(corner.longitude));
    y += from_axis * std::sin(Radians(corner.longitude));
    z += std::sin(Radians(corner.latitude));
  }
  return {.centre = {Degrees(std::atan2(y, x)), Degrees(std::atan2(z, std::sqrt(x * x + y * y)))},
          .vertices = std::move(corners)};
}

std::optional<double> Shape::DistanceTo(const Position& position) const {
  if (!vertices.empty())
    return Encloses(vertices, position) ? std::optional(Distance(centre, position)) : std::nullopt;
  if (is_box) {
    // Along the meridian first: that is the cheaper one.
    if (DistanceNorthwards(position.latitude, centre.latitude) > height * metres_per_unit / 2)
      return std::nullopt;
    const Position same_latitude{centre.longitude, position.latitude};
    if (Distance(position, same_latitude) > width * metres_per_unit / 2) return std::nullopt;
  }
  const double distance = Distance(centre, position);
  if (!is_box && distance > radius * metres_per_unit) return std::nullopt;
  return distance;
}

}  // namespace holdfast::commands::geo
