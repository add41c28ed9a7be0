// Computes distances on the earth, and tests whether a position is in a circle, box or polygon.
//
// Any thread may use these plain values and functions. The arithmetic follows Redis and Valkey
// operation by operation.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "engine/commands/geo/grid.h"

namespace holdfast::commands::geo {

// In metres, along the surface of a sphere.
double Distance(const Position& from, const Position& to);
// With four decimals.
std::string DistanceText(double distance);

struct Shape {
  Position centre;
  double metres_per_unit = 1;
  bool is_box = false;
  double radius = 0;  // of a circle; this and what follows are in units
  double width = 0;   // of a box
  double height = 0;
  // The corners of a polygon, whose edges are straight in longitude and latitude. It is empty for
  // the other shapes.
  std::vector<Position> vertices = {};

  // The centre of a polygon is the mean direction of its vertices, seen from the earth's centre.
  static Shape Polygon(std::vector<Position> corners);

  // In metres from the centre; null: it is outside.
  std::optional<double> DistanceTo(const Position& position) const;
};

}  // namespace holdfast::commands::geo
