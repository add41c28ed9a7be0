// Commands and options that are newer than Redis 7.2: their replies, and that they are logged as
// commands that Redis 7.0 has. tests/compat/newer_commands_test.py compares them with the peers.
#include "tests/unit/engine/commands/command_fixture.h"

namespace holdfast::commands {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class NewerCommandsTest : public CommandTest {};

TEST_F(NewerCommandsTest, SetComparesTheOldValue) {
  Expect({{"SET k 1 IFEQ 0", "nil"},
          {"SET k 1 IFNE 0", "OK"},
          {"DIGEST k", "\"65cd25028f98f158\""},
          {"SET k 2 IFDNE 65CD25028F98F158 GET", "\"1\""},
          {"SET k 2 IFDEQ 65cd GET", "ERR must be exactly 16 hexadecimal characters"},
          {"SET k 2 NX IFEQ 1", "ERR syntax error"},
          {"SET k 2 IFEQ 1 XX", "ERR syntax error"},
          {"SET k 2 IFNE 0 GET NX", "ERR syntax error"},
          {"GET k", "\"1\""}});
  EXPECT_EQ(Replay("SET logged 1 IFNE 0 NX"), "");  // Redis 8.8 accepts and logs this.
  Expect({{"GET logged", "\"1\""}});
  EXPECT_THAT(Effects("SET k 2 IFEQ 0"), IsEmpty());
  EXPECT_THAT(Effects("SET k 2 IFEQ 1"), ElementsAre("SET k 2"));
  EXPECT_THAT(Effects("SET k 3 IFNE 1 PX 5"), ElementsAre("SET k 3 PXAT 1700000000005"));
  EXPECT_THAT(Effects("SET k 4 IFEQ 3 KEEPTTL"), ElementsAre("SET k 4 PXAT 1700000000005"));
}

TEST_F(NewerCommandsTest, ConditionalDeletionsAreLoggedAsDel) {
  Run("MSET a 1 b 2");
  Run("RPUSH l x");
  EXPECT_EQ(Run("DELEX l IFEQ x"), "ERR Key should be of string type if conditions are specified");
  EXPECT_THAT(Effects("DELEX l"), ElementsAre("DEL l"));
  EXPECT_THAT(Effects("DELEX a IFNE 1"), IsEmpty());
  EXPECT_THAT(Effects("DELEX a IFDEQ 65cd25028f98f158"), ElementsAre("DEL a"));
  EXPECT_THAT(Effects("DELIFEQ b 1"), IsEmpty());
  EXPECT_THAT(Effects("DELIFEQ b 2"), ElementsAre("DEL b"));
  EXPECT_EQ(Run("DBSIZE"), "0");
}

TEST_F(NewerCommandsTest, MSetExSetsAllKeysOrNone) {
  EXPECT_THAT(Effects("MSETEX 1 a 1 NX PX 5"), ElementsAre("SET a 1 PXAT 1700000000005"));
  EXPECT_THAT(Effects("MSETEX 2 b 2 a 2 NX"), IsEmpty());
  EXPECT_THAT(Effects("MSETEX 2 a 2 b 2 XX"), IsEmpty());
  EXPECT_THAT(Effects("MSETEX 2 a 3 b 4 KEEPTTL"),
              ElementsAre("SET a 3 PXAT 1700000000005", "SET b 4"));
}

TEST_F(NewerCommandsTest, ReplayAcceptsHowThePeersLogARepeatedExpiration) {
  EXPECT_EQ(Run("MSETEX 1 a 1 EX 5 PXAT 1700000000007"), "ERR syntax error");
  EXPECT_EQ(Replay("MSETEX 1 a 1 EX 5 PXAT 1700000000007"), "");
  EXPECT_EQ(Run("PTTL a"), "7");
}

TEST_F(NewerCommandsTest, IncrExStaysWithinItsBounds) {
  Expect({{"INCREX n BYINT 9 UBOUND 5", "[0, 0]"},
          {"EXISTS n", "0"},
          {"INCREX n BYINT 9 UBOUND 5 SATURATE", "[5, 5]"},
          {"INCREX n BYINT 9223372036854775807", "[5, 0]"},
          {"INCREX n SATURATE UBOUND -9223372036854775807", "ERR applied increment would overflow"},
          {"INCREX n ENX", "ERR ENX flag requires an expiration"}});
  EXPECT_THAT(Effects("INCREX n PX 5 ENX"), ElementsAre("SET n 6 PXAT 1700000000005"));
  EXPECT_THAT(Effects("INCREX n PX 9 ENX"), ElementsAre("SET n 7 PXAT 1700000000005"));
  EXPECT_THAT(Effects("INCREX n BYFLOAT 0.5 PERSIST"), ElementsAre("SET n 7.5"));
  EXPECT_THAT(Effects("INCREX n BYFLOAT 1 PXAT 1"), ElementsAre("DEL n"));
}

TEST_F(NewerCommandsTest, NewerBitOperationsLogTheirResult) {
  Run("MSET a g b a c b");  // The bytes are 0x67, 0x61 and 0x62.
  EXPECT_THAT(Effects("BITOP ANDOR d a b c"), ElementsAre("SET d c"));
  Expect({{"BITOP DIFF d a b c", "1"},
          {"GET d", "\"\\x04\""},
          {"BITOP DIFF1 d b a c", "1"},
          {"GET d", "\"\\x06\""},
          {"BITOP ONE d a b c", "1"},
          {"GET d", "\"\\x04\""}});
  EXPECT_THAT(Effects("BITOP ONE d none"), ElementsAre("DEL d"));
  EXPECT_THAT(Effects("BITOP ONE d none"), IsEmpty());
}

TEST_F(NewerCommandsTest, AggregateCountLogsItsResult) {
  Run("ZADD x 7 a 8 b");
  Run("SADD y b");
  EXPECT_THAT(Effects("ZINTERSTORE u 2 x y WEIGHTS 2 3 AGGREGATE COUNT"),
              ElementsAre("DEL u", "ZADD u 5 b"));
  EXPECT_THAT(Effects("ZINTERSTORE v 2 x none AGGREGATE COUNT"), IsEmpty());
}

TEST_F(NewerCommandsTest, ScansCanLeaveOutValuesAndScores) {
  Expect({{"HSET h f v", "1"},
          {"ZADD z 1 m", "1"},
          {"HSCAN h 0 NOVALUES COUNT 5", R"(["0", ["f"]])"},
          {"ZSCAN z 0 NOSCORES", R"(["0", ["m"]])"},
          {"ZSCAN z 0 NOVALUES", "ERR NOVALUES option can only be used in HSCAN"}});
}

TEST_F(NewerCommandsTest, OptionsMayFollowTheFields) {
  Expect({{"HSETEX h FIELDS 1 NX v PX 5 FNX", "1"},
          {"HPEXPIRE h 9 FIELDS 1 NX NX", "[0]"},
          {"HPEXPIRE h 9 FIELDS 1 NX GT", "[1]"},
          {"HPTTL h FIELDS 1 NX", "[9]"}});
}

TEST_F(NewerCommandsTest, TheCentreOfAPolygonMayBeOffTheGrid) {
  Expect({{"GEOADD g 0 84.5 inside 0 80 outside", "2"},
          {"GEOSEARCH g BYPOLYGON 4 -100 84 100 84 100 85 -100 85", R"(["inside"])"}});
}

TEST_F(NewerCommandsTest, ScriptsOfValkeyRun) {
  Expect({{"EVAL 'return server.call(\"ECHO\", [[a[[b]])' 0", "\"a[[b\""},
          {"SCRIPT SHOW e0e1f9fabfc9d4800c877a703b823ac0578ff8db", "NOSCRIPT No matching script."},
          {"EVAL 'return 1' 0", "1"},
          {"SCRIPT SHOW e0e1f9fabfc9d4800c877a703b823ac0578ff8db", "\"return 1\""}});
}

TEST_F(NewerCommandsTest, LolwutNamesTheVersion) {
  EXPECT_THAT(Run("LOLWUT VERSION 5 6 7 8"), HasSubstr("Redis ver. 7.4.0"));
}

}  // namespace
}  // namespace holdfast::commands
