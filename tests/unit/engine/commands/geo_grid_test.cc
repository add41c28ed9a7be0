// The arithmetic under the geo commands: every expected value is redis-server's, or that of its own
// sources.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>
#include <random>
#include <string>
#include <vector>

#include "engine/commands/geo/cover.h"
#include "engine/commands/geo/first_in_order.h"
#include "engine/commands/geo/grid.h"
#include "engine/commands/geo/shape.h"

namespace holdfast::commands::geo {
namespace {

struct Known {
  Position given;
  double score;
  Position kept;
  std::string_view geohash;
};

TEST(GeoGrid, PositionsAreKeptAsInRedis) {
  const Known places[] = {
      {{13.361389, 38.115556},
       3479099956230698,
       {13.36138933897018433, 38.11555639549629859},
       "sqc8b49rny0"},
      {{-73.9454966, 40.747533},
       1791875804419201,
       {-73.94549578428268433, 40.74753227099792952},
       "dr5rv3fe940"},
      {{0, 0}, 3377699720527872, {2.6822090148925781e-06, 1.2673605809254695e-06}, "s0000000000"},
      // The edges have cells of their own.
      {{180, kMostLatitude}, 13510798882111488, {180, kMostLatitude}, "bp05b5048p0"},
      {{-180, -kMostLatitude}, 0, {-179.99999731779098511, -85.05112751263942528}, "00bh0hbj200"}};
  for (const Known& place : places) {
    EXPECT_EQ(ScoreAt(place.given), place.score);
    const Position kept = PositionOf(place.score);
    EXPECT_EQ(kept.longitude, place.kept.longitude);
    EXPECT_EQ(kept.latitude, place.kept.latitude);
    EXPECT_EQ(GeohashOf(kept), place.geohash);
  }
}

// ZADD takes any score.
TEST(GeoGrid, ScoresOfNoPositionHaveOneAllTheSame) {
  const std::pair<double, std::string_view> scores[] = {{-1.5, "bp05b5048p0"},
                                                        {INFINITY, "00bh0hbj200"},
                                                        {-INFINITY, "00bh0hbj200"},
                                                        {1e19, "bp05b5048p0"},
                                                        {1e30, "00bh0hbj200"},
                                                        {-1e30, "00bh0hbj200"},
                                                        {4503599627370496.0, "bp05b5048p0"},
                                                        {0.5, "00bh0hbj200"}};
  for (const auto& [score, geohash] : scores) {
    EXPECT_EQ(GeohashOf(PositionOf(score)), geohash) << score;
    EXPECT_TRUE(IsOnGrid(PositionOf(score))) << score;
  }
}

TEST(GeoShape, DistancesHaveFourDecimals) {
  const Position palermo = PositionOf(3479099956230698);
  const Position catania = PositionOf(3479447370796909);
  EXPECT_EQ(DistanceText(Distance(palermo, catania)), "166274.1516");
  EXPECT_EQ(DistanceText(Distance(palermo, catania) / 1609.34), "103.3182");
  EXPECT_EQ(DistanceText(Distance(palermo, palermo)), "0.0000");
  EXPECT_EQ(DistanceText(0.775), "0.7750");
  EXPECT_EQ(DistanceText(0.00012), "0.0001");
  // From one end of the world to the other.
  const Position edge = PositionOf(13510798882111488);
  EXPECT_EQ(DistanceText(Distance(edge, PositionOf(0))), "18919844.5891");
  EXPECT_FALSE(std::isnan(Distance({-90, 45}, {90, -45})));
}

std::vector<std::pair<double, double>> Covered(const Shape& shape) {
  std::vector<std::pair<double, double>> scores;
  for (const Range& range : ScoresAround(shape)) scores.emplace_back(range.min, range.max);
  return scores;
}

TEST(GeoCover, SearchesTheCellsThatRedisSearches) {
  EXPECT_THAT(Covered({.centre = {15, 37}, .metres_per_unit = 1000, .radius = 200}),
              testing::ElementsAre(testing::Pair(3475556255399936, 3476655767027712),
                                   testing::Pair(3478854790283264, 3479954301911040),
                                   testing::Pair(3477755278655488, 3478854790283264),
                                   testing::Pair(3481053813538816, 3482153325166592)));
  EXPECT_THAT(Covered({.centre = {-73.9798091, 40.7598464},
                       .metres_per_unit = 1000,
                       .is_box = true,
                       .width = 6,
                       .height = 6}),
              testing::ElementsAre(testing::Pair(1791875656712192, 1791875925147648),
                                   testing::Pair(1791876462018560, 1791876730454016),
                                   testing::Pair(1791875388276736, 1791875656712192),
                                   testing::Pair(1791874046099456, 1791874314534912),
                                   testing::Pair(1791874851405824, 1791875119841280),
                                   testing::Pair(1791873777664000, 1791874046099456)));
  EXPECT_THAT(Covered({.centre = {0, 0}, .metres_per_unit = 1000, .radius = 50000}),
              testing::ElementsAre(testing::Pair(3377699720527872, 4503599627370496),
                                   testing::Pair(2251799813685248, 3377699720527872),
                                   testing::Pair(1125899906842624, 2251799813685248),
                                   testing::Pair(0, 1125899906842624)));
  EXPECT_THAT(Covered({.centre = {179, 37},
                       .metres_per_unit = 1000,
                       .is_box = true,
                       .width = 400,
                       .height = 400}),
              testing::ElementsAre(testing::Pair(4213328557637632, 4217726604148736),
                                   testing::Pair(4217726604148736, 4222124650659840),
                                   testing::Pair(1213860837064704, 1218258883575808),
                                   testing::Pair(1218258883575808, 1222656930086912)));
  EXPECT_THAT(Covered({.centre = {-0.15307903289794921875, 85}, .radius = 4891.94}),
              testing::ElementsAre(testing::Pair(2251782633816064, 2251799813685248),
                                   testing::Pair(3752993962852352, 3753011142721536)));
  EXPECT_THAT(Covered({.centre = {1, 1}}),
              testing::ElementsAre(testing::Pair(3377822707026402, 3377822707026403)));
}

// Further towards the poles a few are missed, in Redis too.
TEST(GeoCover, HoldsAllThatTheShapeDoes) {
  std::mt19937_64 random(3);
  const auto draw = [&](double low, double high) {
    return std::uniform_real_distribution<double>(low, high)(random);
  };
  size_t inside = 0;
  for (int i = 0; i < 20'000; ++i) {
    Shape shape{.centre = {draw(-180, 180), draw(-70, 70)}, .is_box = i % 2 == 0};
    shape.radius = std::exp(draw(0, 14));
    shape.width = std::exp(draw(0, 14));
    shape.height = std::exp(draw(0, 14));
    const std::vector<Range> scores = ScoresAround(shape);
    ASSERT_LE(scores.size(), 9U);
    const double reach = std::max({shape.radius, shape.width, shape.height}) / 80'000;
    for (int j = 0; j < 20; ++j) {
      const Position near{shape.centre.longitude + draw(-reach, reach),
                          shape.centre.latitude + draw(-reach, reach)};
      if (!IsOnGrid(near) || std::abs(near.latitude) > 70 || !shape.DistanceTo(near)) continue;
      ++inside;
      const double score = ScoreAt(near);
      const bool covered = std::ranges::any_of(
          scores, [&](const Range& range) { return range.min <= score && score < range.max; });
      ASSERT_TRUE(covered) << shape.centre.longitude << " " << shape.centre.latitude << " "
                           << near.longitude << " " << near.latitude;
    }
  }
  EXPECT_GT(inside, 10'000U);
}

struct Item {
  int key;
  int id;
};
bool Before(const Item& a, const Item& b) { return a.key < b.key; }

TEST(FirstInOrder, TheFirstAreTheSmallest) {
  std::mt19937_64 random(5);
  for (int round = 0; round < 3000; ++round) {
    const size_t count = 1 + random() % (round % 100 == 0 ? 3000 : 60);
    const size_t wanted = 1 + random() % count;
    const auto kinds = 1 + random() % (2 * count);
    std::vector<Item> items(count);
    for (size_t i = 0; i < count; ++i)
      items[i] = {static_cast<int>(random() % kinds), static_cast<int>(i)};
    std::vector<Item> sorted = items;
    std::ranges::stable_sort(sorted, Before);
    FirstInOrder(std::span(items), wanted, Before).Sort();
    for (size_t i = 0; i < wanted; ++i) ASSERT_EQ(items[i].key, sorted[i].key);
    std::ranges::sort(items, {}, &Item::id);
    for (size_t i = 0; i < count; ++i) ASSERT_EQ(items[i].id, static_cast<int>(i));
  }
}

// An adversary (McIlroy) answers comparisons so that every division takes one item away: what it
// has answered is an order that would take the square of the number of steps.
TEST(FirstInOrder, NoOrderTakesTheSquareOfTheNumber) {
  constexpr int kItems = 20'000;
  std::vector<int> keys(kItems, kItems);  // kItems: not decided yet, greater than all others
  int decided = 0;
  int candidate = 0;
  uint64_t compared = 0;
  const auto order = [&](const Item& a, const Item& b) {
    ++compared;
    const auto key = [&](const Item& item) -> int& { return keys[static_cast<size_t>(item.id)]; };
    if (key(a) == kItems && key(b) == kItems) key(a.id == candidate ? a : b) = decided++;
    if (key(a) == kItems) candidate = a.id;
    if (key(b) == kItems) candidate = b.id;
    return key(a) < key(b);
  };
  std::vector<Item> items(kItems);
  for (int i = 0; i < kItems; ++i) items[static_cast<size_t>(i)].id = i;
  FirstInOrder(std::span(items), items.size() - 1, order).Sort();
  EXPECT_LT(compared, uint64_t{kItems} * 1000);
}

}  // namespace
}  // namespace holdfast::commands::geo
