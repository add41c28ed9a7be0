// This header defines the earth's radius as Redis does, and converts between degrees and radians.
#pragma once

#include <numbers>

namespace holdfast::commands::geo {

inline constexpr double kEarthRadius = 6372797.560856;  // metres

inline constexpr double kRadiansPerDegree = std::numbers::pi / 180.0;
constexpr double Radians(double degrees) { return degrees * kRadiansPerDegree; }
constexpr double Degrees(double radians) { return radians / kRadiansPerDegree; }

}  // namespace holdfast::commands::geo
