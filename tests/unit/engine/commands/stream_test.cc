// The stream family: replies, errors and their order, and log effects, as redis-server 7.2 gives
// them.
#include <fmt/format.h>

#include "memtable/rdb/payload.h"
#include "tests/unit/engine/commands/command_fixture.h"
#include "tests/unit/engine/commands/error_texts.h"

namespace holdfast::commands {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr char kInvalidId[] = "ERR Invalid stream ID specified as stream command argument";

class StreamTest : public CommandTest {
 protected:
  // 1-0 to count-0, each with the field n.
  void Fill(std::string_view key, int count) {
    for (int i = 1; i <= count; ++i) Run(fmt::format("XADD {} {}-0 n {}", key, i, i));
  }
};

TEST_F(StreamTest, AddsEntriesAndAnswersRanges) {
  Expect({{"XADD s 5-1 a 1 b 2", "\"5-1\""},
          {"XADD s 5-* a 3 b 4", "\"5-2\""},
          {"XADD s 7 c 5", "\"7-0\""},
          {"XADD s * d 6", "\"1700000000000-0\""},
          {"XADD s * d 7", "\"1700000000000-1\""},
          {"XLEN s", "5"},
          {"XLEN absent", "0"},
          {"TYPE s", "stream"},
          {"OBJECT ENCODING s", "\"stream\""},
          {"XRANGE s - + COUNT 2",
           R"([["5-1", ["a", "1", "b", "2"]], ["5-2", ["a", "3", "b", "4"]]])"},
          {"XRANGE s (5-2 7", R"([["7-0", ["c", "5"]]])"},
          {"XREVRANGE s 7 5-2", R"([["7-0", ["c", "5"]], ["5-2", ["a", "3", "b", "4"]]])"},
          {"XRANGE s 8 9", "[]"},
          {"XRANGE s - + COUNT 0", "nil-array"},
          {"XRANGE absent - + COUNT 0", "[]"}});
}

TEST_F(StreamTest, WhatXaddRefuses) {
  Run("SET string 1");
  Expect({{"XADD s 0-0 a 1", "ERR The ID specified in XADD must be greater than 0-0"},
          {"XADD s NOMKSTREAM * a 1", "nil"},
          {"XADD s * a", "ERR wrong number of arguments for 'xadd' command"},
          {"XADD s * a 1 b", "ERR wrong number of arguments for 'xadd' command"},
          {"XADD s 5-x a 1", kInvalidId},
          {"XADD string * a 1", kWrongTypeText},
          {"EXISTS s", "0"},
          {"XADD s 5-5 a 1", "\"5-5\""},
          {"XADD s 5-5 a 1",
           "ERR The ID specified in XADD is equal or smaller than the target stream top item"},
          {"XADD s 4-* a 1",
           "ERR The ID specified in XADD is equal or smaller than the target stream top item"},
          {"XADD s 18446744073709551615-18446744073709551615 a 1",
           "\"18446744073709551615-18446744073709551615\""},
          {"XADD s * a 1",
           "ERR The stream has exhausted the last possible ID, unable to add more items"},
          {"XADD s MAXLEN 5 MINID 1 * a 1",
           "ERR syntax error, MAXLEN and MINID options at the same time are not compatible"},
          {"XADD s MAXLEN 5 LIMIT 3 * a 1",
           "ERR syntax error, LIMIT cannot be used without the special ~ option"},
          {"XADD s LIMIT 3 * a 1",
           "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy"},
          {"XADD s MAXLEN -1 * a 1", "ERR The MAXLEN argument must be >= 0."},
          {"XTRIM s LIMIT 5",
           "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy"},
          {"XTRIM s NOSUCH 5", kSyntaxText}});
}

TEST_F(StreamTest, TrimsExactlyOrByNodes) {
  Run("CONFIG SET stream-node-max-entries 10");
  Fill("s", 100);
  Expect({{"XTRIM s MAXLEN ~ 85", "10"},
          {"XTRIM s MAXLEN ~ 0 LIMIT 25", "20"},
          {"XTRIM s MINID ~ 45", "10"},
          {"XTRIM s MINID 45", "4"},
          {"XTRIM s MINID 45", "0"},
          {"XTRIM s MAXLEN = 50", "6"},
          {"XLEN s", "50"},
          {"XADD s MAXLEN 2 200-0 a 1", "\"200-0\""},
          {"XRANGE s - +", R"([["100-0", ["n", "100"]], ["200-0", ["a", "1"]]])"},
          {"XADD s MAXLEN 0 201-0 a 1", "\"201-0\""},
          {"XLEN s", "0"},
          {"EXISTS s", "1"}});
}

TEST_F(StreamTest, TheLogHasWhatResulted) {
  Run("CONFIG SET stream-node-max-entries 2");
  EXPECT_THAT(Effects("XADD s * a 1"), ElementsAre("XADD s 1700000000000-0 a 1"));
  EXPECT_THAT(Effects("XADD s 1700000000001-* a 1"), ElementsAre("XADD s 1700000000001-0 a 1"));
  EXPECT_THAT(Effects("XADD s MAXLEN ~ 1 LIMIT 10 1700000000002-5 a 1"),
              ElementsAre("XADD s MAXLEN = 1 1700000000002-5 a 1"));
  EXPECT_THAT(Effects("XTRIM s MAXLEN ~ 1"), IsEmpty());
  Run("XADD s 1700000000003-0 a 1");
  EXPECT_THAT(Effects("XTRIM s MINID ~ 1700000000009"),
              ElementsAre("XTRIM s MINID = 18446744073709551615-18446744073709551615"));
  EXPECT_THAT(Effects("XADD s * a 1 b"), IsEmpty());
}

TEST_F(StreamTest, DeletesEntriesAndRemembersThem) {
  Fill("s", 5);
  Expect(
      {{"XDEL s 2 4-0 9", "2"},
       {"XDEL s 2 x", kInvalidId},
       {"XDEL s 2", "0"},
       {"XDEL absent x", "0"},
       {"XRANGE s - +", R"([["1-0", ["n", "1"]], ["3-0", ["n", "3"]], ["5-0", ["n", "5"]]])"},
       {"XINFO STREAM s",
        "{\"length\": 3, \"radix-tree-keys\": 1, \"radix-tree-nodes\": 2, "
        "\"last-generated-id\": \"5-0\", \"max-deleted-entry-id\": \"4-0\", "
        "\"entries-added\": 5, \"recorded-first-entry-id\": \"1-0\", \"groups\": 0, "
        "\"first-entry\": [\"1-0\", [\"n\", \"1\"]], \"last-entry\": [\"5-0\", [\"n\", \"5\"]]}"},
       {"XDEL s 1 3 5", "3"},
       {"EXISTS s", "1"},
       {"XADD s 5-0 a 1",
        "ERR The ID specified in XADD is equal or smaller than the target stream top item"}});
}

TEST_F(StreamTest, SetsWhatItRemembers) {
  Expect({{"XSETID s 5", "ERR no such key"}, {"XADD s 5-0 a 1", "\"5-0\""}});
  Expect(
      {{"XSETID s 4", "ERR The ID specified in XSETID is smaller than the target stream top item"},
       {"XSETID s 9-1 ENTRIESADDED 7 MAXDELETEDID 3-0", "OK"},
       {"XSETID s 9 ENTRIESADDED -1", "ERR entries_added must be positive"},
       {"XSETID s 9 ENTRIESADDED 0",
        "ERR The entries_added specified in XSETID is smaller than the target stream length"},
       {"XSETID s 9 MAXDELETEDID 10",
        "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id"},
       {"XSETID s 9 NOSUCH 1", kSyntaxText},
       {"XADD s 9-* a 1", "\"9-2\""}});
  EXPECT_THAT(Run("XINFO STREAM s"), HasSubstr("\"entries-added\": 8"));
}

TEST_F(StreamTest, ReadsSeveralStreams) {
  Fill("one", 3);
  Fill("two", 2);
  Run("SET string 1");
  Expect({{"XREAD COUNT 1 STREAMS one two absent 1 0 0",
           R"([["one", [["2-0", ["n", "2"]]]], ["two", [["1-0", ["n", "1"]]]]])"},
          {"XREAD STREAMS one two 3 1", R"([["two", [["2-0", ["n", "2"]]]]])"},
          {"XREAD STREAMS one $", "nil-array"},
          {"XREAD BLOCK x STREAMS one $", "ERR timeout is not an integer or out of range"},
          {"XREAD BLOCK -1 STREAMS one $", "ERR timeout is negative"},
          {"XREAD STREAMS one string 0 0", kWrongTypeText},
          {"XREAD STREAMS one two 0",
           "ERR Unbalanced 'xread' list of streams: for each stream key an ID or '$' must be "
           "specified."},
          {"XREAD GROUP g c STREAMS one 0",
           "ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead."},
          {"XREAD COUNT 1 one 0", kSyntaxText}});
}

TEST_F(StreamTest, AGroupReadsAndAcknowledges) {
  Fill("s", 4);
  Expect(
      {{"XGROUP CREATE s g 1", "OK"},
       {"XGROUP CREATE s g 1", "BUSYGROUP Consumer Group name already exists"},
       {"XREADGROUP GROUP g a COUNT 2 STREAMS s >",
        R"([["s", [["2-0", ["n", "2"]], ["3-0", ["n", "3"]]]]])"},
       {"XREADGROUP GROUP g b STREAMS s >", R"([["s", [["4-0", ["n", "4"]]]]])"},
       {"XREADGROUP GROUP g b STREAMS s >", "nil-array"},
       {"XPENDING s g", R"([3, "2-0", "4-0", [["a", "2"], ["b", "1"]]])"},
       {"XPENDING s g - + 10 b", R"([["4-0", "b", 0, 1]])"},
       {"XREADGROUP GROUP g a STREAMS s 0",
        R"([["s", [["2-0", ["n", "2"]], ["3-0", ["n", "3"]]]]])"},
       {"XDEL s 3", "1"},
       {"XREADGROUP GROUP g a STREAMS s 2", R"([["s", [["3-0", nil-array]]]])"},
       {"XPENDING s g - + 10", R"([["2-0", "a", 0, 2], ["3-0", "a", 0, 2], ["4-0", "b", 0, 1]])"},
       {"XACK s g 2 3 9", "2"},
       {"XACK s nosuch 2", "0"},
       {"XACK s g x", kInvalidId},
       {"XPENDING s g", R"([1, "4-0", "4-0", [["b", "1"]]])"},
       {"XINFO GROUPS s",
        R"([{"name": "g", "consumers": 2, "pending": 1, "last-delivered-id": "4-0", )"
        R"("entries-read": 4, "lag": 0}])"},
       {"XGROUP DELCONSUMER s g b", "1"},
       {"XPENDING s g", "[0, nil, nil, nil-array]"},
       {"XGROUP DESTROY s g", "1"},
       {"XGROUP DESTROY s g", "0"},
       {"XPENDING s g", "NOGROUP No such key 's' or consumer group 'g'"}});
}

TEST_F(StreamTest, AStreamThatIsNamedTwiceIsReadInTurn) {
  Fill("s", 3);
  Run("XGROUP CREATE s g 0");
  Expect({{"XREADGROUP GROUP g a COUNT 1 STREAMS s s s > 0 >",
           R"([["s", [["1-0", ["n", "1"]]]], ["s", [["1-0", ["n", "1"]]]], )"
           R"(["s", [["2-0", ["n", "2"]]]]])"},
          {"XPENDING s g - + 10", R"([["1-0", "a", 0, 2], ["2-0", "a", 0, 1]])"},
          {"XREADGROUP GROUP g b STREAMS s s > 0",
           R"([["s", [["3-0", ["n", "3"]]]], ["s", [["3-0", ["n", "3"]]]]])"},
          {"XGROUP SETID s g 1", "OK"},
          {"XREADGROUP GROUP g a COUNT 2 STREAMS s s > 0",
           R"([["s", [["2-0", ["n", "2"]], ["3-0", ["n", "3"]]]], )"
           R"(["s", [["1-0", ["n", "1"]], ["2-0", ["n", "2"]]]]])"},
          {"XGROUP SETID s g 2", "OK"},
          {"XREADGROUP GROUP g c NOACK STREAMS s s > 0",
           R"([["s", [["3-0", ["n", "3"]]]], ["s", []]])"}});
}

TEST_F(StreamTest, HowFarAGroupIs) {
  const auto progress = [this] {
    const std::string groups = Run("XINFO GROUPS s");
    return groups.substr(groups.find("entries-read") - 1);
  };
  Fill("s", 6);
  Run("XGROUP CREATE s g 0");
  Run("XREADGROUP GROUP g a COUNT 2 STREAMS s >");
  EXPECT_EQ(progress(), R"("entries-read": 2, "lag": 4}])");
  Run("XDEL s 4");  // what is deleted ahead will never be read
  EXPECT_EQ(progress(), R"("entries-read": 2, "lag": nil}])");
  Run("XREADGROUP GROUP g a COUNT 1 STREAMS s >");
  EXPECT_EQ(progress(), R"("entries-read": nil, "lag": nil}])");
  Run("XREADGROUP GROUP g a STREAMS s >");
  EXPECT_EQ(progress(), R"("entries-read": 6, "lag": 0}])");
  Run("XGROUP SETID s g 3 ENTRIESREAD 3");
  Run("XTRIM s MAXLEN 1");
  EXPECT_EQ(progress(), R"("entries-read": 3, "lag": 1}])");
  Run("XADD s 7 n 7");
  Run("XREADGROUP GROUP g a COUNT 1 STREAMS s >");  // what was trimmed ahead counts as read
  EXPECT_EQ(progress(), R"("entries-read": 6, "lag": 1}])");
}

TEST_F(StreamTest, PendingEntriesChangeHands) {
  Fill("s", 3);
  Run("XGROUP CREATE s g 0");
  Run("XREADGROUP GROUP g a STREAMS s >");
  AdvanceMs(100);
  EXPECT_EQ(Run("XINFO CONSUMERS s g"),
            R"([{"name": "a", "pending": 3, "idle": 100, "inactive": 100}])");
  Expect({{"XCLAIM s g b 200 1", "[]"},
          {"XCLAIM s g b 50 1", R"([["1-0", ["n", "1"]]])"},
          {"XCLAIM s g b 0 2 JUSTID RETRYCOUNT 9", R"(["2-0"])"},
          {"XPENDING s g - + 10 b", R"([["1-0", "b", 0, 2], ["2-0", "b", 0, 9]])"},
          {"XPENDING s g IDLE 100 - + 10", R"([["3-0", "a", 100, 1]])"},
          {"XDEL s 2", "1"},
          {"XAUTOCLAIM s g c 0 0 COUNT 2", R"(["3-0", [["1-0", ["n", "1"]]], ["2-0"]])"},
          {"XAUTOCLAIM s g c 0 3 JUSTID", R"(["0-0", ["3-0"], []])"},
          {"XPENDING s g", R"([2, "1-0", "3-0", [["c", "2"]]])"},
          {"XCLAIM s g c 0 1 NOSUCH", "ERR Unrecognized XCLAIM option 'NOSUCH'"},
          {"XCLAIM s g c x 1", "ERR Invalid min-idle-time argument for XCLAIM"},
          {"XCLAIM s nosuch c 0 1", "NOGROUP No such key 's' or consumer group 'nosuch'"}});
}

TEST_F(StreamTest, TheLogHasWhatConsumersGot) {
  Fill("s", 2);
  Run("XGROUP CREATE s g 0");
  EXPECT_THAT(Effects("XREADGROUP GROUP g a STREAMS s >"),
              ElementsAre("XCLAIM s g a 0 1-0 2-0 TIME 1700000000000 RETRYCOUNT 1 FORCE JUSTID",
                          "XGROUP SETID s g 2-0 ENTRIESREAD 2"));
  EXPECT_THAT(Effects("XREADGROUP GROUP g a STREAMS s >"), IsEmpty());
  EXPECT_THAT(Effects("XREADGROUP GROUP g b STREAMS s >"),
              ElementsAre("XGROUP CREATECONSUMER s g b"));
  EXPECT_THAT(Effects("XREADGROUP GROUP g a COUNT 1 STREAMS s 0"),
              ElementsAre("XCLAIM s g a 0 1-0 TIME 1700000000000 RETRYCOUNT 2 FORCE JUSTID"));
  Run("XADD s 3-0 n 3");
  EXPECT_THAT(Effects("XREADGROUP GROUP g b NOACK STREAMS s >"),
              ElementsAre("XGROUP SETID s g 3-0 ENTRIESREAD 3"));
}

TEST_F(StreamTest, DumpAndRestoreKeepAllButActivity) {
  Fill("s", 250);
  Run("XGROUP CREATE s g 0");
  Run("XREADGROUP GROUP g a COUNT 30 STREAMS s >");
  Run("XDEL s 7 9 250");
  Run("XGROUP CREATE s other $ ENTRIESREAD 5");
  Run("COPY s copy");
  const std::string full = Run("XINFO STREAM s FULL COUNT 0");
  EXPECT_EQ(Run("XINFO STREAM copy FULL COUNT 0"), full);
  const auto other = NewSession();
  const std::string payload = other->Execute({"DUMP", "s"}).text;
  EXPECT_EQ(other->Execute({"RESTORE", "t", "0", payload}).text, "OK");
  EXPECT_EQ(Run("XINFO STREAM t FULL COUNT 0"), full);
}

}  // namespace
}  // namespace holdfast::commands
