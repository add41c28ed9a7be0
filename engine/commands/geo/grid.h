// Converts between positions and the scores of a sorted set. The world, up to the latitude at which
// web maps end, is halved 26 times from west to east and 26 times from south to north. A member's
// score is the number of its cell, which interleaves the bits of the column and the row. The
// members of a larger cell therefore form one range of scores.
//
// Any thread may use these plain values and functions. The arithmetic follows Redis operation by
// operation, so scores and positions match to the last bit.
#pragma once

#include <cstdint>
#include <string>

namespace holdfast::commands::geo {

struct Position {
  double longitude = 0;
  double latitude = 0;
};

inline constexpr double kMostLongitude = 180;
inline constexpr double kMostLatitude = 85.05112878;
inline constexpr int kFinestStep = 26;

struct Range {
  double min = 0;
  double max = 0;
};

struct Area {
  Range longitude;
  Range latitude;
};

// A cell of the world that was halved `step` times each way. What lies on the eastern or the
// northern edge is in a column or row of its own, behind the last.
struct Cell {
  uint32_t column = 0;  // from the west
  uint32_t row = 0;     // from the south
  int step = kFinestStep;

  bool operator==(const Cell&) const = default;
};

bool IsOnGrid(const Position& position);
// The position is on the grid.
Cell CellAt(const Position& position, int step);
Area AreaOf(const Cell& cell);
// So many columns and rows further, around the world.
Cell Beside(const Cell& cell, int columns, int rows);

// The scores of the cell's members, but `max` itself.
Range ScoresOf(const Cell& cell);
double ScoreAt(const Position& position);
// The middle of its cell. Any score has a position, as anybody may add members with any.
Position PositionOf(double score);

// The eleven characters that geohash.org knows a position by.
std::string GeohashOf(const Position& position);

}  // namespace holdfast::commands::geo
