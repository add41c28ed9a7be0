// The geo family: replies, errors and their order, and log effects. The replies are those of
// redis-server.
#include <string>

#include "tests/unit/engine/commands/command_fixture.h"
#include "tests/unit/engine/commands/error_texts.h"

namespace holdfast::commands {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

using GeoTest = CommandTest;

TEST_F(GeoTest, AddsAndAnswersPositions) {
  Expect({{"GEOADD g 13.361389 38.115556 Palermo 15.087269 37.502669 Catania", "2"},
          {"GEOADD g 13.361389 38.115556 Palermo", "0"},
          {"GEOADD g NX 1 1 Palermo 2 2 new", "1"},
          {"GEOADD g CH XX 1 1 Palermo 2 2 other", "1"},
          {"GEOADD g ch 13.361389 38.115556 Palermo 3 3 third", "2"},
          {"GEOADD absent XX 1 1 a", "0"},
          {"EXISTS absent", "0"},
          {"TYPE g", "zset"},
          {"ZSCORE g Palermo", "3479099956230698"},
          {"GEOPOS g Palermo nosuch Catania",
           "[[13.36138933897018433, 38.11555639549629859], nil-array, [15.08726745843887329, "
           "37.50266842333162032]]"},
          {"GEOPOS g", "[]"},
          {"GEOPOS absent a", "[nil-array]"},
          {"GEOHASH g Palermo nosuch Catania", "[\"sqc8b49rny0\", nil, \"sqdtr74hyu0\"]"},
          {"GEOHASH g", "[]"},
          {"GEOHASH absent a b", "[nil, nil]"},
          {"GEODIST g Palermo Catania", "\"166274.1516\""},
          {"GEODIST g Palermo Catania KM", "\"166.2742\""},
          {"GEODIST g Palermo Catania mi", "\"103.3182\""},
          {"GEODIST g Palermo Catania ft", "\"545518.8700\""},
          {"GEODIST g Palermo Palermo", "\"0.0000\""},
          {"GEODIST g Palermo nosuch", "nil"},
          {"GEODIST absent a b", "nil"}});
}

TEST_F(GeoTest, AnyScoreHasAPosition) {
  Expect({{"ZADD odd -1.5 a inf b -inf c 1e19 d 0.5 f 4503599627370496 i", "6"},
          {"GEOPOS odd a b c d f i",
           "[[180, 85.0511287799999991], [-179.99999731779098511, -85.05112751263942528], [180, "
           "-85.05112751263942528], [180, 85.0511287799999991], [-179.99999731779098511, "
           "-85.05112751263942528], [-179.99999731779098511, 85.0511287799999991]]"},
          {"GEOHASH odd a b c d f i",
           "[\"bp05b5048p0\", \"00bh0hbj200\", \"00bh0hbj200\", \"bp05b5048p0\", \"00bh0hbj200\", "
           "\"bp05b5048p0\"]"},
          {"GEOADD edge 180 85.05112878 ne -180 -85.05112878 sw", "2"},
          {"GEOPOS edge ne sw",
           "[[180, 85.0511287799999991], [-179.99999731779098511, -85.05112751263942528]]"},
          {"GEODIST edge ne sw", "\"18919844.5891\""}});
}

TEST_F(GeoTest, ErrorsComeInRedissOrder) {
  Expect(
      {{"SET s x", "OK"},
       {"GEOADD s 1 1", "ERR wrong number of arguments for 'geoadd' command"},
       {"GEOADD s 1 1 a 2", "ERR syntax error"},
       {"GEOADD s NX XX 1 1 a", "ERR syntax error"},
       {"GEOADD s NX CH XX", "ERR syntax error"},
       {"GEOADD s CH CH CH", "ERR syntax error"},
       {"GEOADD s foo 1 1 a", "ERR syntax error"},
       {"GEOADD s 1 x a", "ERR value is not a valid float"},
       {"GEOADD s 200 10 a", "ERR invalid longitude,latitude pair 200.000000,10.000000"},
       {"GEOADD s 10 85.1 a", "ERR invalid longitude,latitude pair 10.000000,85.100000"},
       {"GEOADD s nan 1 a", "ERR value is not a valid float"},
       {"GEOADD s 1 1 a", kWrongTypeText},
       {"GEOADD k 1 1 a 181 1 b", "ERR invalid longitude,latitude pair 181.000000,1.000000"},
       {"EXISTS k", "0"},
       {"GEOPOS s a", kWrongTypeText},
       {"GEOHASH s a", kWrongTypeText},
       {"GEODIST s a b x", "ERR unsupported unit provided. please use M, KM, FT, MI"},
       {"GEODIST s a b m x", "ERR syntax error"},
       {"GEODIST s a b", kWrongTypeText},
       {"GEODIST absent a b x", "ERR unsupported unit provided. please use M, KM, FT, MI"},
       {"GEOSEARCH s nonsense 1 2 3 4", kWrongTypeText},
       {"GEORADIUS s x 1 1 km", kWrongTypeText},
       {"GEORADIUS absent x 1 1 km", "ERR value is not a valid float"},
       {"GEORADIUS absent 1 200 1 km", "ERR invalid longitude,latitude pair 1.000000,200.000000"},
       {"GEORADIUS absent 1 1 x km", "ERR need numeric radius"},
       {"GEORADIUS absent 1 1 -1 x", "ERR radius cannot be negative"},
       {"GEORADIUS absent 1 1 1 x", "ERR unsupported unit provided. please use M, KM, FT, MI"},
       {"GEORADIUSBYMEMBER absent a x y", "[]"},
       {"GEORADIUSBYMEMBER absent a x y nonsense", "ERR syntax error"},
       {"GEOADD g 1 1 a", "1"},
       {"GEORADIUSBYMEMBER g b x y", "ERR could not decode requested zset member"},
       {"GEORADIUSBYMEMBER g a x y", "ERR need numeric radius"},
       {"GEOSEARCH absent FROMMEMBER a BYRADIUS 1 m", "[]"},
       {"GEOSEARCH g FROMMEMBER b BYRADIUS 1 x", "ERR could not decode requested zset member"},
       {"GEOSEARCH g FROMMEMBER a BYRADIUS 1 x",
        "ERR unsupported unit provided. please use M, KM, FT, MI"},
       {"GEOSEARCH g FROMMEMBER a BYBOX x y z", "ERR need numeric width"},
       {"GEOSEARCH g FROMMEMBER a BYBOX 1 y z", "ERR need numeric height"},
       {"GEOSEARCH g FROMMEMBER a BYBOX 1 -1 z", "ERR height or width cannot be negative"},
       {"GEOSEARCH g FROMMEMBER a BYBOX 1 1 z",
        "ERR unsupported unit provided. please use M, KM, FT, MI"},
       {"GEOSEARCH g FROMMEMBER a BYBOX 1 1 m BYRADIUS 1 m", "ERR syntax error"},
       {"GEOSEARCH g FROMMEMBER a FROMLONLAT 1 1 BYRADIUS 1 m", "ERR syntax error"},
       {"GEOSEARCH g FROMMEMBER a ASC DESC ASC",
        "ERR exactly one of BYRADIUS and BYBOX can be specified for GEOSEARCH"},
       {"GEOSEARCH g BYRADIUS 1 m ASC ANY",
        "ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for GEOSEARCH"},
       {"geoSearch g BYRADIUS 1 m ASC ANY",
        "ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for geoSearch"},
       {"GEOSEARCH g FROMLONLAT 1 1 BYRADIUS 1 m ANY",
        "ERR the ANY argument requires COUNT argument"},
       {"GEOSEARCH g FROMLONLAT 1 1 BYRADIUS 1 m COUNT 0", "ERR COUNT must be > 0"},
       {"GEOSEARCH g FROMLONLAT 1 1 BYRADIUS 1 m COUNT x",
        "ERR value is not an integer or out of range"},
       {"GEOSEARCH g FROMLONLAT 1 1 BYRADIUS 1 m COUNT", "ERR syntax error"},
       {"GEOSEARCH g FROMLONLAT 1 1 BYRADIUS 1 m STOREDIST", "ERR syntax error"},
       {"GEOSEARCHSTORE t g FROMLONLAT 1 1 BYRADIUS 1 m WITHDIST",
        "ERR GEOSEARCHSTORE is not compatible with WITHDIST, WITHHASH and WITHCOORD options"},
       {"GEOSEARCHSTORE t g FROMLONLAT 1 1 BYRADIUS 1 m STORE t", "ERR syntax error"},
       {"GEORADIUS g 1 1 1 m STORE t WITHHASH",
        "ERR STORE option in GEORADIUS is not compatible with WITHDIST, WITHHASH and WITHCOORD "
        "options"},
       {"GEORADIUS g 1 1 1 m STORE", "ERR syntax error"},
       {"GEORADIUS_RO g 1 1 1 m STORE t", "ERR syntax error"},
       {"GEORADIUSBYMEMBER_RO g a 1 m STOREDIST t", "ERR syntax error"}});
}

TEST_F(GeoTest, FindsMembersWithinAShape) {
  Expect({{"GEOADD nyc -73.9454966 40.747533 'lic market' -73.9733487 40.7648057 'central park "
           "n/q/r' -73.9903085 40.7362513 'union square' -74.0131604 40.7126674 'wtc one' "
           "-73.7858139 40.6428986 jfk -73.9375699 40.7498929 q4 -73.9564142 40.7480973 4545",
           "7"},
          {"GEORADIUS nyc -73.9798091 40.7598464 3 km ASC",
           "[\"central park n/q/r\", \"4545\", \"union square\"]"},
          {"GEORADIUS_RO nyc -73.9798091 40.7598464 3 km",
           "[\"central park n/q/r\", \"4545\", \"union square\"]"},
          {"GEOSEARCH nyc FROMLONLAT -73.9798091 40.7598464 BYBOX 6 6 km ASC",
           "[\"central park n/q/r\", \"4545\", \"union square\", \"lic market\"]"},
          {"GEOSEARCH nyc FROMLONLAT -73.9798091 40.7598464 BYBOX 6 6 km WITHDIST DESC",
           "[[\"lic market\", \"3.1991\"], [\"union square\", \"2.7697\"], [\"4545\", \"2.3651\"], "
           "[\"central park n/q/r\", \"0.7750\"]]"},
          {"GEORADIUS nyc -73.9798091 40.7598464 10 km COUNT 3",
           "[\"central park n/q/r\", \"4545\", \"union square\"]"},
          {"GEORADIUS nyc -73.9798091 40.7598464 10 km COUNT 2 DESC", "[\"wtc one\", \"q4\"]"},
          {"GEORADIUS nyc -73.9798091 40.7598464 10 km COUNT 3 ANY",
           "[\"wtc one\", \"union square\", \"central park n/q/r\"]"},
          {"GEORADIUS nyc -73.9798091 40.7598464 10 km COUNT 3 ANY ASC",
           "[\"central park n/q/r\", \"union square\", \"wtc one\"]"},
          {"GEORADIUS nyc -73.9798091 40.7598464 10 km WITHHASH WITHCOORD WITHDIST COUNT 1",
           "[[\"central park n/q/r\", \"0.7750\", 1791875761332224, [-73.97334784269332886, "
           "40.76480639569881959]]]"},
          {"GEORADIUSBYMEMBER nyc 'wtc one' 7 km",
           "[\"wtc one\", \"union square\", \"central park n/q/r\", \"4545\", \"lic market\"]"},
          {"GEORADIUSBYMEMBER_RO nyc 'wtc one' 7 km WITHDIST",
           "[[\"wtc one\", \"0.0000\"], [\"union square\", \"3.2544\"], [\"central park n/q/r\", "
           "\"6.7000\"], [\"4545\", \"6.1975\"], [\"lic market\", \"6.8969\"]]"},
          {"GEOSEARCH nyc FROMMEMBER 4545 BYRADIUS 1 mi WITHHASH",
           "[[\"4545\", 1791875796750882], [\"lic market\", 1791875804419201], [\"q4\", "
           "1791875830079666]]"},
          {"GEOSEARCH nyc FROMMEMBER 4545 BYRADIUS 0 m", "[\"4545\"]"},
          {"GEOSEARCH nyc FROMLONLAT 0 0 BYRADIUS 1 km", "[]"},
          {"GEORADIUS nyc 0 0 50000 km",
           "[\"wtc one\", \"union square\", \"central park n/q/r\", \"4545\", \"lic market\", "
           "\"q4\", \"jfk\"]"},
          {"GEORADIUS nyc 0 0 inf km",
           "[\"wtc one\", \"union square\", \"central park n/q/r\", \"4545\", \"lic market\", "
           "\"q4\", \"jfk\"]"}});
}

TEST_F(GeoTest, EquallyFarOnesComeAsInRedis) {
  Expect({{"GEOADD g 1 1 a 1 1 b 1 1 c 1 1 d 1 1 e 1 1 f 1 1 g 1 1 h 1 1 i 1 1 j 1 1 k 1 1 l 1 2 m "
           "1 2 n 1 2 o 1 2 p 1 2 q",
           "17"},
          {"GEOSEARCH g FROMLONLAT 1 2 BYRADIUS 500 km",
           "[\"a\", \"b\", \"c\", \"d\", \"e\", \"f\", \"g\", \"h\", \"i\", \"j\", \"k\", \"l\", "
           "\"m\", \"n\", \"o\", \"p\", \"q\"]"},
          {"GEOSEARCH g FROMLONLAT 1 2 BYRADIUS 500 km ASC",
           "[\"m\", \"n\", \"o\", \"p\", \"q\", \"a\", \"b\", \"c\", \"d\", \"e\", \"f\", \"g\", "
           "\"h\", \"i\", \"j\", \"k\", \"l\"]"},
          {"GEOSEARCH g FROMLONLAT 1 2 BYRADIUS 500 km DESC",
           "[\"a\", \"b\", \"c\", \"d\", \"e\", \"f\", \"g\", \"h\", \"i\", \"j\", \"k\", \"l\", "
           "\"m\", \"n\", \"o\", \"p\", \"q\"]"},
          {"GEOSEARCH g FROMLONLAT 1 2 BYRADIUS 500 km COUNT 3", "[\"m\", \"n\", \"o\"]"},
          {"GEOSEARCH g FROMLONLAT 1 2 BYRADIUS 500 km COUNT 9",
           "[\"m\", \"n\", \"o\", \"p\", \"q\", \"f\", \"g\", \"h\", \"a\"]"},
          {"GEOSEARCH g FROMLONLAT 1 1 BYRADIUS 500 km COUNT 3 DESC", "[\"m\", \"n\", \"o\"]"},
          {"GEOSEARCH g FROMLONLAT 1 1 BYRADIUS 500 km COUNT 16 DESC",
           "[\"m\", \"n\", \"o\", \"p\", \"q\", \"f\", \"g\", \"h\", \"a\", \"j\", \"k\", \"l\", "
           "\"i\", \"b\", \"c\", \"d\"]"}});
}

TEST_F(GeoTest, KeysOfOptionsAreFound) {
  Expect({{"COMMAND GETKEYS GEORADIUS k 1 1 1 km Store a storedist b", "[\"k\", \"a\", \"b\"]"},
          {"COMMAND GETKEYS GEORADIUSBYMEMBER k STORE 1 km STORE", "[\"k\"]"},
          {"COMMAND GETKEYS GEORADIUSBYMEMBER k STORE 1 km ASC STORE STORE", "[\"k\", \"STORE\"]"},
          {"COMMAND GETKEYS GEOSEARCHSTORE a b FROMMEMBER m BYRADIUS 1 m", "[\"a\", \"b\"]"},
          {"COMMAND GETKEYS GEORADIUS k 1 1 1 km STORE STORE STOREDIST b",
           "[\"k\", \"STORE\", \"b\"]"},
          {"GEOADD k 1 1 a", "1"},
          {"GEORADIUS k 1 1 1 km STOREDIST STORE STORE last", "1"},
          {"EXISTS STORE", "0"},
          {"EXISTS last", "1"}});
}

TEST_F(GeoTest, StoresWhatItFinds) {
  Expect(
      {{"GEOADD {p} 13.361389 38.115556 Palermo 15.087269 37.502669 Catania", "2"},
       {"SET {p}t text", "OK"},
       {"GEOSEARCHSTORE {p}t {p} FROMLONLAT 15 37 BYRADIUS 500 km", "2"},
       {"ZRANGE {p}t 0 -1 WITHSCORES",
        "[\"Palermo\", 3479099956230698, \"Catania\", 3479447370796909]"},
       {"GEORADIUS {p} 15 37 500 km STOREDIST {p}t COUNT 1", "1"},
       {"ZRANGE {p}t 0 -1 WITHSCORES", "[\"Catania\", 56.4412578701582]"},
       {"GEORADIUSBYMEMBER {p} Palermo 500 km StoreDist {p}t DESC", "2"},
       {"ZRANGE {p}t 0 -1 WITHSCORES", "[\"Palermo\", 0, \"Catania\", 166.27415156960032]"},
       {"GEORADIUS {p} 15 37 500 km STORE {p}1 STORE {p}2 STOREDIST {p}3 STORE {p}4", "2"},
       {"EXISTS {p}1 {p}2 {p}3", "0"},
       {"ZRANGE {p}4 0 -1", "[\"Palermo\", \"Catania\"]"},
       {"GEOSEARCHSTORE {p}4 {p} FROMLONLAT 0 0 BYRADIUS 1 km", "0"},
       {"EXISTS {p}4", "0"},
       {"GEOSEARCHSTORE {p}t {p}absent FROMMEMBER x BYRADIUS 1 km", "0"},
       {"EXISTS {p}t", "0"},
       {"GEORADIUSBYMEMBER {p} Palermo 1 km STORE {p}", "1"},
       {"GEOPOS {p} Palermo Catania", "[[13.36138933897018433, 38.11555639549629859], nil-array]"},
       {"GEOSEARCHSTORE {p} {p} FROMLONLAT 0 0 BYBOX 1 1 km", "0"},
       {"EXISTS {p}", "0"}});
}

TEST_F(GeoTest, LogsScoresInsteadOfPositions) {
  EXPECT_THAT(Effects("GEOADD g 13.361389 38.115556 a 15.087269 37.502669 b"),
              ElementsAre("ZADD g 3479099956230698 a 3479447370796909 b"));
  EXPECT_THAT(Effects("GEOADD g 13.361389 38.115556 a"), IsEmpty());
  EXPECT_THAT(Effects("GEOADD g NX CH 1 1 a 13.361389 38.115556 c"),
              ElementsAre("ZADD g NX CH 3377822707026402 a 3479099956230698 c"));
  EXPECT_THAT(Effects("GEOADD g XX 1 1 d"), IsEmpty());
}

TEST_F(GeoTest, LogsWhatASearchHasStored) {
  Run("GEOADD g 13.361389 38.115556 a 15.087269 37.502669 b");
  EXPECT_THAT(Effects("GEORADIUS g 15 37 500 km"), IsEmpty());
  EXPECT_THAT(Effects("GEORADIUS g 0 0 1 km STORE t"), IsEmpty());
  EXPECT_THAT(Effects("GEOSEARCHSTORE t g FROMMEMBER a BYRADIUS 1 km"),
              ElementsAre("ZADD t 3479099956230698 a"));
  EXPECT_THAT(Effects("GEORADIUS g 15 37 100 km STOREDIST t"),
              ElementsAre("DEL t", "ZADD t 56.4412578701582 b"));
  EXPECT_THAT(Effects("GEORADIUSBYMEMBER g a 0 km STORE t STORE g"),
              ElementsAre("DEL g", "ZADD g 3479099956230698 a"));
  EXPECT_THAT(Effects("GEOSEARCHSTORE t g FROMLONLAT 0 0 BYBOX 1 1 km"), ElementsAre("DEL t"));
}

TEST_F(GeoTest, LogsALargeResultInPieces) {
  std::string add = "GEOADD g";
  for (int i = 0; i < 700; ++i) add += " 1 1 m" + std::to_string(i);
  Run(add);
  const std::vector<std::string> lines = Effects("GEORADIUS g 1 1 1 km STORE t");
  EXPECT_EQ(lines.size(), 11U);
  EXPECT_EQ(Run("ZCARD t"), "700");
  for (const std::string& line : lines) EXPECT_EQ(Replay("ZADD again" + line.substr(6)), "");
  EXPECT_EQ(Run("ZCARD again"), "700");
  EXPECT_EQ(Run("OBJECT ENCODING t"), "\"skiplist\"");
}

TEST_F(GeoTest, AnExpiredSourceIsDeletedFirst) {
  Run("GEOADD g 1 1 a");
  Run("PEXPIRE g 5");
  AdvanceMs(5);
  EXPECT_THAT(Effects("GEORADIUS g 1 1 1 km"), IsEmpty());
  EXPECT_THAT(Effects("GEORADIUS g 1 1 1 km STORE t"), ElementsAre("before: DEL g"));
  EXPECT_EQ(Run("GEOADD g 1 1 a"), "1");
}

}  // namespace
}  // namespace holdfast::commands
