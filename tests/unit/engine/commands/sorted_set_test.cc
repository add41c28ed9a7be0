// The sorted set family: replies, errors and their order, encodings and log effects, as
// redis-server 7.2 gives them.
#include <fmt/format.h>

#include "memtable/rdb/payload.h"
#include "memtable/types/hashed_items.h"
#include "tests/unit/engine/commands/command_fixture.h"
#include "tests/unit/engine/commands/error_texts.h"

namespace holdfast::commands {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class SortedSetTest : public CommandTest {
 protected:
  // m0 to m(count - 1), whose scores are their numbers.
  void Fill(std::string_view key, int count) {
    std::string line = "ZADD " + std::string(key);
    for (int i = 0; i < count; ++i) line += " " + std::to_string(i) + " m" + std::to_string(i);
    Run(line);
  }
};

// What a log says of them must mean the same after a rewrite, whose pages are others.
TEST_F(SortedSetTest, TextsAmongDifferentScoresAreFoundByTheMembersAlone) {
  constexpr int kMembers = 6000;
  const auto add = [&](std::string_view key, int number) {
    Run(fmt::format("ZADD {} {} m{:05}", key, number * 7919 % 1000, number));
  };
  for (int i = 0; i < kMembers; ++i) add("upwards", i);
  for (int i = 0; i < kMembers; ++i) add("mixed", i * 5077 % kMembers);
  EXPECT_EQ(Run("ZRANGE upwards 0 -1"), Run("ZRANGE mixed 0 -1"));
  for (int from = 0; from < kMembers; from += 331) {
    const std::string range = fmt::format(" [m{:05} (m{:05}", from, from + 900);
    EXPECT_EQ(Run("ZLEXCOUNT upwards" + range), Run("ZLEXCOUNT mixed" + range));
    EXPECT_EQ(Run("ZREMRANGEBYLEX upwards" + range), Run("ZREMRANGEBYLEX mixed" + range));
  }
  EXPECT_EQ(Run("ZRANGE upwards 0 -1"), Run("ZRANGE mixed 0 -1"));
}

TEST_F(SortedSetTest, AddsAndAnswersScores) {
  Expect({{"ZADD z 1 a 2.5 b 1 a", "2"},
          {"ZADD z 3 a 0.1 c", "1"},
          {"ZSCORE z a", "3"},
          {"ZSCORE z c", "0.1"},
          {"ZSCORE z nosuch", "nil"},
          {"ZSCORE absent a", "nil"},
          {"ZMSCORE z b nosuch c", "[2.5, nil, 0.1]"},
          {"ZMSCORE absent b", "[nil]"},
          {"ZCARD z", "3"},
          {"ZCARD absent", "0"},
          {"ZRANGE z 0 -1 WITHSCORES", "[\"c\", 0.1, \"b\", 2.5, \"a\", 3]"},
          {"ZRANK z a", "2"},
          {"ZREVRANK z a", "0"},
          {"ZRANK z b WITHSCORE", "[1, 2.5]"},
          {"ZREVRANK z c withscore", "[2, 0.1]"},
          {"ZRANK z nosuch", "nil"},
          {"ZRANK z nosuch WITHSCORE", "nil-array"},
          {"ZRANK absent a WITHSCORE", "nil-array"},
          {"TYPE z", "zset"}});
}

TEST_F(SortedSetTest, OptionsOfZadd) {
  Expect({{"ZADD z XX 1 a", "0"},
          {"EXISTS z", "0"},
          {"ZADD z NX 1 a 1 b", "2"},
          {"ZADD z NX 5 a 5 c", "1"},
          {"ZADD z XX CH 7 a 7 d", "1"},
          {"ZADD z CH 7 a 8 b 9 e", "2"},
          {"ZADD z GT CH 6 a 10 b 1 f", "2"},
          {"ZADD z LT CH 6 a 11 b", "1"},
          {"ZMSCORE z a b c d e f", "[6, 10, 5, nil, 9, 1]"},
          {"ZADD z INCR 1.5 a", "7.5"},
          {"ZADD z NX INCR 1 a", "nil"},
          {"ZADD z XX INCR 1 nosuch", "nil"},
          {"ZADD z GT INCR -1 a", "nil"},
          {"ZADD z LT INCR 1 a", "nil"},
          {"ZADD absent XX INCR 1 a", "nil"},
          {"ZINCRBY z 2 new", "2"},
          {"ZINCRBY z -0.5 new", "1.5"},
          {"ZADD z XX NX 1 a", "ERR XX and NX options at the same time are not compatible"},
          {"ZADD z GT NX 1 a", "ERR GT, LT, and/or NX options at the same time are not compatible"},
          {"ZADD z GT LT 1 a", "ERR GT, LT, and/or NX options at the same time are not compatible"},
          {"ZADD z INCR 1 a 2 b", "ERR INCR option supports a single increment-element pair"}});
}

TEST_F(SortedSetTest, ScoresAtTheEnds) {
  Expect({{"ZADD z inf a -inf b", "2"},
          {"ZINCRBY z -inf a", "ERR resulting score is not a number (NaN)"},
          {"ZINCRBY z inf a", "inf"},
          {"ZADD z nan c", kNotFloatText},
          {"ZADD z 1 c nan d", kNotFloatText},
          {"ZADD z -0 zero", "1"},
          {"ZSCORE z zero", "0"},
          {"ZRANGEBYSCORE z (-0 +inf", "[\"a\"]"},
          {"ZRANGE z 0 -1 WITHSCORES", "[\"b\", -inf, \"zero\", 0, \"a\", inf]"},
          {"ZADD z 9007199254740993 large", "1"},
          {"ZSCORE z large", "9007199254740992"}});
}

TEST_F(SortedSetTest, TheLastMemberTakesTheKeyAlong) {
  Expect({{"ZADD z 1 a 2 b 3 c", "3"},
          {"ZREM z a a nosuch", "1"},
          {"ZREM z b c b", "2"},
          {"EXISTS z", "0"},
          {"ZREM z a", "0"},
          {"ZADD z 1 a 2 b", "2"},
          {"ZREMRANGEBYSCORE z -inf +inf", "2"},
          {"ZADD z 1 a 2 b", "2"},
          {"ZPOPMIN z 5", "[\"a\", 1, \"b\", 2]"},
          {"DBSIZE", "0"}});
}

TEST_F(SortedSetTest, ErrorsComeInRedissOrder) {
  Expect({{"SET s x", "OK"},
          {"ZADD s 1", "ERR wrong number of arguments for 'zadd' command"},
          {"ZADD s NX 1", kSyntaxText},
          {"ZADD s x a", kNotFloatText},
          {"ZADD s 1 a", kWrongTypeText},
          {"ZINCRBY s nx a", kSyntaxText},
          {"ZINCRBY s x a", kNotFloatText},
          {"ZINCRBY s 1 a", kWrongTypeText},
          {"ZSCORE s a", kWrongTypeText},
          {"ZCARD s", kWrongTypeText},
          {"ZRANK s a x", kSyntaxText},
          {"ZRANK s a WITHSCORE x", "ERR wrong number of arguments for 'zrank' command"},
          {"ZRANGE s 0 x", "ERR value is not an integer or out of range"},
          {"ZRANGE s 0 1 x", kSyntaxText},
          {"ZRANGE s 0 1 LIMIT 0 1",
           "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX"},
          {"ZRANGE s - + BYLEX WITHSCORES",
           "ERR syntax error, WITHSCORES not supported in combination with BYLEX"},
          {"ZRANGE s x 1 BYSCORE", "ERR min or max is not a float"},
          {"ZRANGE s a [b BYLEX", "ERR min or max not valid string range item"},
          {"ZRANGE s 0 1", kWrongTypeText},
          {"ZRANGESTORE d s 0 1 WITHSCORES", kSyntaxText},
          {"ZRANGESTORE d s 0 1", kWrongTypeText},
          {"ZCOUNT s 1 x", "ERR min or max is not a float"},
          {"ZREMRANGEBYRANK s 1 x", "ERR value is not an integer or out of range"},
          {"ZREMRANGEBYLEX s + -", kWrongTypeText},
          {"ZPOPMIN s -1", "ERR value is out of range, must be positive"},
          {"ZPOPMIN s 0", kWrongTypeText},
          {"ZPOPMIN absent 0 1", kSyntaxText},
          {"ZMPOP 0 s MIN", "ERR numkeys should be greater than 0"},
          {"ZMPOP 1 s", "ERR wrong number of arguments for 'zmpop' command"},
          {"ZMPOP 1 s MIDDLE", kSyntaxText},
          {"ZMPOP 1 s MIN COUNT 0", "ERR count should be greater than 0"},
          {"ZMPOP 1 s MIN", kWrongTypeText},
          {"ZUNION 0 s", "ERR at least 1 input key is needed for 'zunion' command"},
          {"ZUNION 2 s", kSyntaxText},
          {"ZUNION 1 s nonsense", kWrongTypeText},
          {"ZUNION 1 absent nonsense", kSyntaxText},
          {"ZUNION 1 absent WEIGHTS x", "ERR weight value is not a float"},
          {"ZUNIONSTORE d 1 absent WITHSCORES", kSyntaxText},
          {"ZDIFF 1 absent WEIGHTS 1", kSyntaxText},
          {"ZINTERCARD 1 absent LIMIT -1", "ERR LIMIT can't be negative"},
          {"ZSCAN s x", "ERR invalid cursor"},
          {"ZSCAN s 0", kWrongTypeText},
          {"ZSCAN absent 0 nonsense", "[\"0\", []]"},
          {"ZRANDMEMBER s x", "ERR value is not an integer or out of range"},
          {"ZRANDMEMBER s", kWrongTypeText}});
}

TEST_F(SortedSetTest, RangesOfPositionsScoresAndTexts) {
  Expect({{"ZADD z 1 a 2 b 3 c 4 d 5 e", "5"},
          {"ZRANGE z 1 2", "[\"b\", \"c\"]"},
          {"ZRANGE z -2 100", "[\"d\", \"e\"]"},
          {"ZRANGE z 3 1", "[]"},
          {"ZRANGE z 0 1 REV", "[\"e\", \"d\"]"},
          {"ZREVRANGE z 3 -1", "[\"b\", \"a\"]"},
          {"ZRANGEBYSCORE z (1 3", "[\"b\", \"c\"]"},
          {"ZRANGEBYSCORE z 2 (4 WITHSCORES", "[\"b\", 2, \"c\", 3]"},
          {"ZRANGEBYSCORE z -inf inf LIMIT 1 2", "[\"b\", \"c\"]"},
          {"ZRANGEBYSCORE z -inf inf LIMIT 3 -1", "[\"d\", \"e\"]"},
          {"ZRANGEBYSCORE z -inf inf LIMIT -1 2", "[]"},
          {"ZREVRANGEBYSCORE z 4 2 LIMIT 1 5", "[\"c\", \"b\"]"},
          {"ZRANGE z 4 2 BYSCORE REV LIMIT 0 1", "[\"d\"]"},
          {"ZRANGEBYSCORE z 4 2", "[]"},
          {"ZCOUNT z (1 (5", "3"},
          {"ZCOUNT absent 1 2", "0"},
          {"ZRANGESTORE part z 1 3", "3"},
          {"ZRANGE part 0 -1 WITHSCORES", "[\"b\", 2, \"c\", 3, \"d\", 4]"},
          {"ZRANGESTORE z z 5 2 BYSCORE REV LIMIT 0 2", "2"},
          {"ZRANGE z 0 -1", "[\"d\", \"e\"]"},
          {"ZRANGESTORE part absent 0 -1", "0"},
          {"EXISTS part", "0"},
          {"ZADD t 0 b 0 10 0 9 0 a 0 ''", "5"},
          {"ZRANGEBYLEX t - +", "[\"\", \"10\", \"9\", \"a\", \"b\"]"},
          {"ZRANGEBYLEX t [10 (b", "[\"10\", \"9\", \"a\"]"},
          {"ZREVRANGEBYLEX t + (10 LIMIT 1 2", "[\"a\", \"9\"]"},
          {"ZRANGE t [b [a BYLEX REV", "[\"b\", \"a\"]"},
          {"ZRANGEBYLEX t + -", "[]"},
          {"ZLEXCOUNT t [10 +", "4"},
          {"ZREMRANGEBYLEX t (9 +", "2"},
          {"ZREMRANGEBYRANK t 0 0", "1"},
          {"ZREMRANGEBYSCORE t (0 1", "0"},
          {"ZRANGE t 0 -1", "[\"10\", \"9\"]"}});
}

TEST_F(SortedSetTest, Pops) {
  Expect({{"ZADD z 1 a 2 b 3 c 4 d 5 e", "5"},
          {"ZPOPMIN z", "[\"a\", 1]"},
          {"ZPOPMAX z 2", "[\"e\", 5, \"d\", 4]"},
          {"ZPOPMAX z 0", "[]"},
          {"ZPOPMIN absent", "[]"},
          {"ZMPOP 2 absent z MAX", "[\"z\", [[\"c\", 3]]]"},
          {"ZMPOP 2 absent z MIN COUNT 10", "[\"z\", [[\"b\", 2]]]"},
          {"ZMPOP 2 absent z MIN", "nil-array"}});
}

TEST_F(SortedSetTest, WhoWaitsForASortedSetTakesWhatIsThere) {
  Expect({{"ZADD z 1 a 2 b 3 c 4 d", "4"},
          {"BZPOPMIN none z 0", "[\"z\", \"a\", 1]"},
          {"BZPOPMAX z 0", "[\"z\", \"d\", 4]"},
          {"BZMPOP 0 2 none z MIN COUNT 9", "[\"z\", [[\"b\", 2], [\"c\", 3]]]"},
          {"BZMPOP 0.001 1 z MIN", "nil-array"},
          {"BZPOPMIN z 0.001", "nil-array"}});
}

TEST_F(SortedSetTest, Combinations) {
  Expect({{"ZADD one 1 a 2 b 3 c", "3"},
          {"ZADD two 10 b 20 c 30 d", "3"},
          {"ZUNION 2 one two WITHSCORES", "[\"a\", 1, \"b\", 12, \"c\", 23, \"d\", 30]"},
          {"ZUNION 2 one two WITHSCORES AGGREGATE MAX WEIGHTS 100 1",
           "[\"d\", 30, \"a\", 100, \"b\", 200, \"c\", 300]"},
          {"ZINTER 2 one two WITHSCORES AGGREGATE MIN", "[\"b\", 2, \"c\", 3]"},
          {"ZINTER 2 one absent", "[]"},
          {"ZINTERCARD 2 one two", "2"},
          {"ZINTERCARD 2 one two LIMIT 1", "1"},
          {"ZDIFF 2 one two WITHSCORES", "[\"a\", 1]"},
          {"ZDIFF 2 one one", "[]"},
          {"ZUNIONSTORE one 2 one two WEIGHTS 0 inf", "4"},
          {"ZRANGE one 0 -1 WITHSCORES", "[\"a\", 0, \"b\", inf, \"c\", inf, \"d\", inf]"},
          {"ZUNIONSTORE one 2 one two WEIGHTS -1 inf", "4"},
          {"ZSCORE one b", "0"},
          {"SET s x", "OK"},
          {"EXPIRE s 100", "1"},
          {"ZINTERSTORE s 1 two", "3"},
          {"TTL s", "-1"},
          {"ZDIFFSTORE s 2 two two", "0"},
          {"EXISTS s", "0"}});
}

// What RESTORE takes for a set, as Run reads it.
std::string SetPayload(std::initializer_list<std::string_view> members) {
  memtable::Table table({});
  const memtable::KeyRef key;
  memtable::Entry* entry =
      table.SetCollection(key, nullptr, memtable::ValueType::kSet,
                          memtable::CollectionValue(memtable::EmptyRun()), memtable::kNoExpiry);
  memtable::CollectionEditor editor(table, key, entry, {});
  for (const std::string_view member : members) memtable::AddMember(editor, member);
  const std::string payload = memtable::EncodePayload(*editor.Finish(), {}, false);
  std::string text;
  for (const char byte : payload) text += fmt::format("\\x{:02x}", static_cast<uint8_t>(byte));
  return '"' + text + '"';
}

TEST_F(SortedSetTest, MembersOfSetsCountWithAScoreOfOne) {
  ASSERT_EQ(Run("RESTORE s 0 " + SetPayload({"a", "7", "x"})), "OK");
  Expect({{"ZADD z 5 a 6 7 7 b", "3"},
          {"ZUNION 2 s z WITHSCORES WEIGHTS 10 1", "[\"b\", 7, \"x\", 10, \"a\", 15, \"7\", 16]"},
          {"ZINTER 2 z s WITHSCORES", "[\"a\", 6, \"7\", 7]"},
          {"ZINTER 1 s WITHSCORES", "[\"7\", 1, \"a\", 1, \"x\", 1]"},
          {"ZDIFF 2 s z", "[\"x\"]"},
          {"ZDIFFSTORE s 2 z s", "1"},
          {"ZRANGE s 0 -1", "[\"b\"]"}});
}

TEST_F(SortedSetTest, LogsWhatChanged) {
  EXPECT_THAT(Effects("ZADD z 1 a 2 b 3 c"), ElementsAre("ZADD z 1 a 2 b 3 c"));
  EXPECT_THAT(Effects("ZADD z 1 a"), IsEmpty());
  EXPECT_THAT(Effects("ZADD z NX 2 a"), IsEmpty());
  EXPECT_THAT(Effects("ZINCRBY z 0 a"), IsEmpty());
  EXPECT_THAT(Effects("ZINCRBY z 0.1 a"), ElementsAre("ZINCRBY z 0.1 a"));
  EXPECT_THAT(Effects("ZREM z nosuch"), IsEmpty());
  EXPECT_THAT(Effects("ZREMRANGEBYSCORE z 9 10"), IsEmpty());
  EXPECT_THAT(Effects("ZUNIONSTORE d 1 absent"), IsEmpty());
  EXPECT_THAT(Effects("ZUNIONSTORE d 1 z"), ElementsAre("ZUNIONSTORE d 1 z"));
  EXPECT_THAT(Effects("ZMPOP 2 absent z MAX COUNT 2"), ElementsAre("ZPOPMAX z 2"));
  EXPECT_THAT(Effects("ZMPOP 1 z MIN COUNT 9"), ElementsAre("ZPOPMIN z 1"));
  EXPECT_THAT(Effects("ZMPOP 1 z MIN"), IsEmpty());
}

// Replay, where nothing expires, would still see them.
TEST_F(SortedSetTest, ExpiredSourcesAreDeletedFirst) {
  Expect({{"ZADD z 1 a", "1"}, {"PEXPIRE z 5", "1"}, {"ZADD d 1 x", "1"}});
  AdvanceMs(5);
  EXPECT_THAT(Effects("ZUNIONSTORE d 1 z"), ElementsAre("before: DEL z", "ZUNIONSTORE d 1 z"));
  Expect({{"ZADD z 1 a", "1"}, {"PEXPIRE z 5", "1"}, {"ZADD d 1 x", "1"}});
  AdvanceMs(5);
  EXPECT_THAT(Effects("ZRANGESTORE d z 0 -1"),
              ElementsAre("before: DEL z", "ZRANGESTORE d z 0 -1"));
}

TEST_F(SortedSetTest, EncodingsFollowTheThresholds) {
  const std::string long_member(65, 'x');
  Fill("z", 128);
  Expect({{"OBJECT ENCODING z", "\"listpack\""},
          {"ZADD z 1 one", "1"},
          {"OBJECT ENCODING z", "\"skiplist\""},
          {"ZREM z one", "1"},
          {"OBJECT ENCODING z", "\"skiplist\""},
          {"ZRANGESTORE small z 0 -1", "128"},
          {"OBJECT ENCODING small", "\"listpack\""},
          {"ZADD v 1 x", "1"}});
  Run("ZADD v XX 1 " + long_member);
  Expect({{"OBJECT ENCODING v", "\"listpack\""}});
  Run("ZADD v 1 " + long_member);
  Expect({{"OBJECT ENCODING v", "\"skiplist\""}, {"ZUNIONSTORE w 2 v z", "130"}});
  Expect({{"OBJECT ENCODING w", "\"skiplist\""}});
}

TEST_F(SortedSetTest, ScansAndPicksWhatIsThere) {
  Expect({{"ZADD z 1.5 a 2 b", "2"},
          {"ZSCAN z 0", "[\"0\", [\"a\", \"1.5\", \"b\", \"2\"]]"},
          {"ZSCAN z 0 MATCH a* COUNT 1", "[\"0\", [\"a\", \"1.5\"]]"},
          {"ZSCAN z 0 COUNT 0", kSyntaxText},
          {"ZRANDMEMBER absent", "nil"},
          {"ZRANDMEMBER absent 5", "[]"},
          {"ZREM z a", "1"},
          {"ZRANDMEMBER z", "\"b\""},
          {"ZRANDMEMBER z 5 WITHSCORES", "[\"b\", 2]"},
          {"ZRANDMEMBER z -2", "[\"b\", \"b\"]"}});
}

// Whose score changes in between keeps its place.
TEST_F(SortedSetTest, AScanMissesNobody) {
  constexpr int kMembers = 2000;
  Fill("large", kMembers);
  std::string cursor = "0";
  std::string seen;
  int round = 0;
  do {
    const std::string reply = Run("ZSCAN large " + cursor + " COUNT 100");
    cursor = reply.substr(2, reply.find('"', 2) - 2);
    seen += reply;
    for (int i = round; i < kMembers; i += 20)
      Run("ZADD large " + std::to_string(-i - 1) + " m" + std::to_string(i));
    ++round;
  } while (cursor != "0" && round < 100);
  EXPECT_EQ(round, 20);
  for (int i = 0; i < kMembers; ++i)
    EXPECT_NE(seen.find("\"m" + std::to_string(i) + "\""), std::string::npos) << i;
}

TEST_F(SortedSetTest, LargeOnesAnswerTheSame) {
  Fill("z", 5000);
  Expect({{"ZRANK z m4321", "4321"},
          {"ZREVRANK z m4321", "678"},
          {"ZRANGE z 2500 2502", "[\"m2500\", \"m2501\", \"m2502\"]"},
          {"ZREVRANGE z 4998 -1", "[\"m1\", \"m0\"]"},
          {"ZCOUNT z 100 (4000", "3900"},
          {"ZREMRANGEBYRANK z 10 -11", "4980"},
          {"ZCARD z", "20"},
          {"ZINCRBY z 4985 m5", "4990"},
          {"ZRANGE z 4990 4990 BYSCORE", "[\"m4990\", \"m5\"]"},
          {"ZMSCORE z m9 m10 m4990", "[9, nil, 4990]"},
          {"COPY z copy", "1"}});
  const std::string highest = Run("ZREVRANGE z 0 18 WITHSCORES");
  Expect({{"ZPOPMAX z 19", highest}, {"ZCARD z", "1"}, {"ZCARD copy", "20"}});
}

TEST_F(SortedSetTest, AWatchedOneThatDidNotChangeLetsExecThrough) {
  const auto other = NewSession();
  Expect({{"ZADD z 1 a", "1"}, {"WATCH z", "OK"}});
  EXPECT_EQ(RunIn(*other, "ZADD z 1 a"), "0");
  EXPECT_EQ(RunIn(*other, "ZREM z b"), "0");
  Expect({{"MULTI", "OK"}, {"ZCARD z", "QUEUED"}, {"EXEC", "[1]"}, {"WATCH z", "OK"}});
  EXPECT_EQ(RunIn(*other, "ZADD z 2 a"), "0");
  Expect({{"MULTI", "OK"}, {"ZCARD z", "QUEUED"}, {"EXEC", "nil-array"}});
}

}  // namespace
}  // namespace holdfast::commands
