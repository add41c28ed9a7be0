// The stream commands and options that are newer than Redis 7.2, with their effects in the log.
#include <fmt/format.h>

#include "tests/unit/engine/commands/command_fixture.h"

namespace holdfast::commands {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

// The stream has the entries 1-0 to 5-0. The first four are pending for the consumer ann of group
// g.
class StreamReferencesTest : public CommandTest {
 protected:
  void SetUp() override {
    for (int i = 1; i <= 5; ++i) Run(fmt::format("XADD s {}-0 n {}", i, i));
    Run("XGROUP CREATE s g 0");
    Run("XREADGROUP GROUP g ann COUNT 4 STREAMS s >");
  }
};

TEST_F(StreamReferencesTest, PlusReadsTheLastEntryThatExists) {
  Expect({{"XDEL s 5", "1"}, {"XREAD STREAMS none +", "nil-array"}});
  EXPECT_EQ(Run("XREAD COUNT 9 STREAMS s +"), Run("XREAD STREAMS s 3"));
  EXPECT_THAT(Run("XREADGROUP GROUP g ann STREAMS s +"), HasSubstr("The + ID is meaningless"));
}

TEST_F(StreamReferencesTest, XdelexRegardsTheGroups) {
  Expect({{"XDELEX s IDS 3 1 1 9", "[1, -1, -1]"},
          {"XACK s g 2", "1"},
          {"XDELEX s ACKED IDS 3 2 3 5", "[1, 2, 2]"},
          {"XDELEX none IDS 1 x", "[-1]"},
          {"XDELEX s IDS 2 1", "ERR The `numids` parameter must match the number of arguments"},
          {"XDELEX s ACKED DELREF IDS 1 1", "ERR syntax error"}});
  EXPECT_THAT(Effects("XDELEX s DELREF IDS 2 1 3"), ElementsAre("XDEL s 3-0", "XACK s g 1-0 3-0"));
  EXPECT_THAT(Effects("XDELEX s ACKED IDS 1 4"), IsEmpty());
  EXPECT_THAT(Events("XDELEX s IDS 1 4"), ElementsAre("xdel s"));
}

TEST_F(StreamReferencesTest, XackdelKeepsWhatAnotherGroupNeeds) {
  Run("XGROUP CREATE s h 1");
  Expect({{"XACKDEL s g ACKED IDS 3 1 2 5", "[1, 2, -1]"},
          {"XACKDEL s none IDS 1 3", "[-1]"},
          {"XLEN s", "4"}});
  EXPECT_THAT(Effects("XACKDEL s g IDS 1 3"), ElementsAre("XDEL s 3-0", "XACK s g 3-0"));
}

TEST_F(StreamReferencesTest, AnAbsentEntryIsNotStillReferenced) {
  Run("XGROUP CREATE s h 0");
  Expect({{"XDEL s 1 2", "2"},
          {"XDELEX s ACKED IDS 3 1 3 9", "[-1, 2, -1]"},
          {"XACKDEL s g ACKED IDS 2 2 3", "[1, 2]"}});
}

TEST_F(StreamReferencesTest, ATrimGoesOnBehindPendingEntries) {
  for (const int per_block : {1, 2, 3, 100}) {
    Run(fmt::format("CONFIG SET stream-node-max-entries {}", per_block));
    Run("DEL t");
    for (int i = 1; i <= 9; ++i) Run(fmt::format("XADD t {}-0 n {}", i, i));
    Run("XGROUP CREATE t g 0");
    Run("XREADGROUP GROUP g ann STREAMS t >");
    Expect({{"XACK t g 4 5 6 7 8 9", "6"}, {"XTRIM t MAXLEN 7 ACKED", "2"}});
    EXPECT_THAT(Run("XRANGE t 3 + COUNT 2"), HasSubstr(R"(["3-0", ["n", "3"]], ["6-0", )"));
  }
}

TEST_F(StreamReferencesTest, ClaimRemovesTheDeletedEntriesThatItMeets) {
  Run("XREADGROUP GROUP g ann STREAMS s >");
  Run("XDEL s 1 2 4");
  // Nothing is idle, so the search ends at the first entry that exists, or at its COUNT.
  EXPECT_THAT(Effects("XREADGROUP GROUP g ann COUNT 1 CLAIM 50 STREAMS s >"),
              ElementsAre("XACK s g 1-0"));
  EXPECT_THAT(Effects("XREADGROUP GROUP g ann CLAIM 50 STREAMS s >"), ElementsAre("XACK s g 2-0"));
  AdvanceMs(50);
  EXPECT_THAT(Run("XREADGROUP GROUP g ann CLAIM 50 STREAMS s 0"), HasSubstr(R"("4-0")"));
  AdvanceMs(50);
  Run("XREADGROUP GROUP g bob CLAIM 50 STREAMS s >");
  Expect({{"XPENDING s g", R"([2, "3-0", "5-0", [["bob", "2"]]])"}});
}

TEST_F(StreamReferencesTest, TrimsAreLoggedInOldCommands) {
  Run("XACK s g 1 3");
  const std::string reset = "XSETID s 5-0 MAXDELETEDID 0-0 MAXDELETEDID 0-0";
  EXPECT_THAT(Effects("XTRIM s ACKED MAXLEN 0"),
              ElementsAre("XTRIM s MAXLEN 4", "XDEL s 3-0", reset));
  EXPECT_THAT(Effects("XADD s DELREF MINID 3 6 n 6"),
              ElementsAre("XADD s 6-0 n 6", "XTRIM s MAXLEN 3", "XACK s g 2-0"));
  EXPECT_THAT(Effects("XADD s KEEPREF 7 n 7"), ElementsAre("XADD s 7-0 n 7"));
}

TEST_F(StreamReferencesTest, OnlyAReplayClearsTheHighestDeletedId) {
  const std::string reset = "XSETID s 5-0 MAXDELETEDID 0-0 MAXDELETEDID 0-0";
  Run("XDEL s 3");
  EXPECT_THAT(Effects(reset), ElementsAre("XSETID s 5-0 ENTRIESADDED 5"));
  EXPECT_THAT(Run("XINFO STREAM s"), HasSubstr(R"("max-deleted-entry-id": "3-0")"));
  EXPECT_EQ(Replay(reset), "");
  EXPECT_THAT(Run("XINFO STREAM s"), HasSubstr(R"("max-deleted-entry-id": "0-0")"));
}

TEST_F(StreamReferencesTest, ReleasedEntriesHaveNoConsumer) {
  EXPECT_THAT(Effects("XNACK s g SILENT IDS 3 3 1 5"),
              ElementsAre("XCLAIM s g holdfast:released 0 3-0 TIME 1 RETRYCOUNT 0 FORCE JUSTID",
                          "XCLAIM s g holdfast:released 0 1-0 TIME 2 RETRYCOUNT 0 FORCE JUSTID"));
  Expect({{"XNACK s g FATAL IDS 1 5 FORCE", "1"},
          {"XPENDING s g", R"([5, "1-0", "5-0", [["ann", "2"]]])"},
          {"XPENDING s g IDLE 9 3 5 9",
           R"([["3-0", "", -1, 0], ["5-0", "", -1, 9223372036854775807]])"},
          {"XNACK s g WRONG IDS 1 1", "ERR mode must be SILENT, FAIL, or FATAL"}});
  EXPECT_THAT(Run("XINFO GROUPS s"), HasSubstr(R"("consumers": 1)"));
  EXPECT_THAT(Run("XINFO STREAM s FULL"), Not(HasSubstr("holdfast:released")));
}

TEST_F(StreamReferencesTest, ClaimTakesReleasedThenIdleThenNewEntries) {
  Run("XNACK s g FAIL IDS 2 4 2");
  AdvanceMs(50);
  Run("XCLAIM s g ann 0 3");
  EXPECT_THAT(
      Run("XREADGROUP GROUP g bob CLAIM 50 STREAMS s >"),
      HasSubstr(R"([["4-0", ["n", "4"], 1700000000050, 1], ["2-0", ["n", "2"], 1700000000050, 1], )"
                R"(["1-0", ["n", "1"], 50, 1], ["5-0", ["n", "5"], 0, 0]])"));
  Expect({{"XREADGROUP GROUP g bob CLAIM 50 STREAMS s >", "nil-array"}});
}

TEST_F(StreamReferencesTest, TheTimeoutEndsAWaitForIdleEntriesWhileTheClockStandsStill) {
  Run("XREADGROUP GROUP g ann STREAMS s >");
  Expect({{"XREADGROUP GROUP g bob BLOCK 30 CLAIM 10 STREAMS s >", "nil-array"}});
}

TEST_F(StreamReferencesTest, IdempotentProducersAreRefusedButTheirLogApplies) {
  for (const char* line : {"XADD s IDMP p i * n 6", "XADD s IDMPAUTO p * n 6",
                           "XCFGSET s IDMP-MAXSIZE 5", "XIDMPRECORD s p i 1-0"}) {
    EXPECT_THAT(Run(line), HasSubstr("idempotent producers (IDMP) are not supported"));
    EXPECT_EQ(Replay(line), "");  // Redis logs a duplicate with "*".
  }
  Expect({{"XLEN s", "5"}});
  EXPECT_EQ(Replay("XADD s IDMP p j 6-0 n 6"), "");
  Expect({{"XLEN s", "6"}});
}

TEST_F(StreamReferencesTest, AReplayKeepsADeliveryTimeBehindItsClock) {
  EXPECT_EQ(Replay("XCLAIM s g ann 0 1-0 TIME 1700000000900 JUSTID"), "");
  Run("XCLAIM s g ann 0 2-0 TIME 1700000000900 JUSTID");
  AdvanceMs(1000);
  Expect({{"XPENDING s g - + 2", R"([["1-0", "ann", 100, 1], ["2-0", "ann", 1000, 1]])"}});
}

TEST_F(StreamReferencesTest, TheLagLeavesOutTrimmedEntries) {
  for (int i = 6; i <= 9; ++i) Run(fmt::format("XADD s {}-0 n {}", i, i));
  Run("XTRIM s MAXLEN 2");
  EXPECT_THAT(Run("XINFO GROUPS s"), HasSubstr(R"("entries-read": 4, "lag": 2})"));
  Run("XTRIM s MAXLEN 0");
  EXPECT_THAT(Run("XINFO GROUPS s"), HasSubstr(R"("lag": 0})"));
}

}  // namespace
}  // namespace holdfast::commands
