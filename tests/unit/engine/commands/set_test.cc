// The set family: replies, errors and their order, encodings and log effects, as redis-server 7.2
// gives them.
#include <algorithm>
#include <set>

#include "tests/unit/engine/commands/command_fixture.h"
#include "tests/unit/engine/commands/error_texts.h"

namespace holdfast::commands {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;

class SetTest : public CommandTest {
 protected:
  // prefix + from ... prefix + (end - 1)
  void Fill(std::string_view key, int from, int end, std::string_view prefix = "m") {
    std::string line = "SADD " + std::string(key);
    for (int i = from; i < end; ++i) line += " " + std::string(prefix) + std::to_string(i);
    Run(line);
  }
  std::string Encoding(const std::string& key) { return Run("OBJECT ENCODING " + key); }
  // The members of a reply.
  static std::set<std::string> MembersOf(std::string reply) {
    std::ranges::replace(reply, ',', ' ');
    reply.pop_back();
    std::set<std::string> members;
    for (const std::string& word : Words(reply.substr(reply.find('[') + 1)))
      if (!word.empty()) members.insert(word);
    return members;
  }
};

TEST_F(SetTest, AddsRemovesAndAnswersMembers) {
  Expect({{"SADD s b a b 7", "3"},
          {"SADD s a c", "1"},
          {"SMEMBERS s", "~[\"b\", \"a\", \"7\", \"c\"]"},
          {"SCARD s", "4"},
          {"SISMEMBER s a", "1"},
          {"SISMEMBER s 07", "0"},
          {"SMISMEMBER s 7 x c", "[1, 0, 1]"},
          {"SISMEMBER absent a", "0"},
          {"SMISMEMBER absent a b", "[0, 0]"},
          {"SMEMBERS absent", "~[]"},
          {"SCARD absent", "0"},
          {"SREM s a a x", "1"},
          {"SREM s b 7 c x", "3"},
          {"EXISTS s", "0"},
          {"SREM s a", "0"},
          {"SADD n 10 9 -1", "3"},
          {"SMEMBERS n", "~[\"-1\", \"9\", \"10\"]"},
          {"TYPE n", "set"}});
}

TEST_F(SetTest, ErrorsComeInRedissOrder) {
  Expect({{"SET x 1", "OK"},
          {"SADD x a", kWrongTypeText},
          {"SREM x a", kWrongTypeText},
          {"SISMEMBER x a", kWrongTypeText},
          {"SMISMEMBER x a", kWrongTypeText},
          {"SMEMBERS x", kWrongTypeText},
          {"SCARD x", kWrongTypeText},
          {"SPOP x 1 2", "ERR syntax error"},
          {"SPOP x -1", "ERR value is out of range, must be positive"},
          {"SPOP x a", "ERR value is out of range, must be positive"},
          {"SPOP x 0", kWrongTypeText},
          {"SPOP x", kWrongTypeText},
          {"SRANDMEMBER x 1 2", "ERR syntax error"},
          {"SRANDMEMBER x a", "ERR value is not an integer or out of range"},
          {"SRANDMEMBER x", kWrongTypeText},
          {"SSCAN x a", "ERR invalid cursor"},
          {"SSCAN x 0", kWrongTypeText},
          {"SSCAN absent 0 nonsense", "[\"0\", []]"},
          {"SINTER absent x", kWrongTypeText},
          {"SUNION absent x", kWrongTypeText},
          {"SDIFF absent x", kWrongTypeText},
          {"SINTERSTORE t absent x", kWrongTypeText},
          {"SMOVE absent x a", "0"},
          {"SMOVE x absent a", kWrongTypeText},
          {"SADD s a", "1"},
          {"SMOVE s x b", kWrongTypeText},
          {"SINTERCARD 0 x", "ERR numkeys should be greater than 0"},
          {"SINTERCARD a x", "ERR numkeys should be greater than 0"},
          {"SINTERCARD 2 x", "ERR Number of keys can't be greater than number of args"},
          {"SINTERCARD 1 x y", "ERR syntax error"},
          {"SINTERCARD 1 x LIMIT", "ERR syntax error"},
          {"SINTERCARD 1 x LIMIT -1", "ERR LIMIT can't be negative"},
          {"SINTERCARD 1 x LIMIT 1", kWrongTypeText}});
}

TEST_F(SetTest, CombinesSets) {
  Expect({{"SADD a x 1 y 2", "4"},
          {"SADD b 2 y z", "3"},
          {"SADD c y", "1"},
          {"SINTER a b", "~[\"2\", \"y\"]"},
          {"SINTER a b c", "~[\"y\"]"},
          {"SINTER a absent", "~[]"},
          {"SUNION a b absent", "~[\"x\", \"1\", \"y\", \"2\", \"z\"]"},
          {"SDIFF a b", "~[\"x\", \"1\"]"},
          {"SDIFF a a", "~[]"},
          {"SDIFF absent a", "~[]"},
          {"SINTERCARD 2 a b", "2"},
          {"SINTERCARD 2 a b LIMIT 1", "1"},
          {"SINTERCARD 2 a b LIMIT 1 limit 0", "2"},
          {"SET t old", "OK"},
          {"EXPIRE t 100", "1"},
          {"SUNIONSTORE t a b", "5"},
          {"TTL t", "-1"},
          {"SMEMBERS t", "~[\"x\", \"1\", \"y\", \"2\", \"z\"]"},
          {"SDIFFSTORE t t b", "2"},
          {"SMEMBERS t", "~[\"x\", \"1\"]"},
          {"SINTERSTORE t a c", "1"},
          {"SINTERSTORE t a absent", "0"},
          {"EXISTS t", "0"},
          {"SINTERSTORE t a absent", "0"}});
}

TEST_F(SetTest, CombinesLargeOnes) {
  Fill("a", 0, 5000);
  Fill("b", 2500, 7500);
  Fill("few", 4990, 5010);
  Expect({{"SINTERCARD 2 a b", "2500"},
          {"SINTERCARD 3 a b few", "10"},
          {"SUNIONSTORE t a b few", "7500"},
          {"SISMEMBER t m7499", "1"},
          {"SADD t m0 m7499 m7500", "1"},
          {"SDIFFSTORE t t a b", "1"},
          {"SMEMBERS t", "~[\"m7500\"]"},
          {"SDIFFSTORE t a b", "2500"},
          {"SDIFFSTORE t a few", "4990"},
          {"SCARD a", "5000"}});
}

TEST_F(SetTest, MovesMembers) {
  Expect({{"SADD a x y", "2"},
          {"SADD b x", "1"},
          {"SMOVE a b nosuch", "0"},
          {"SMOVE a a x", "1"},
          {"SMOVE a a nosuch", "0"},
          {"SMOVE a b x", "1"},
          {"SMOVE a c y", "1"},
          {"EXISTS a", "0"},
          {"SCARD b", "1"},
          {"SMEMBERS c", "~[\"y\"]"}});
}

TEST_F(SetTest, PopsEachMemberOnce) {
  for (const int size : {3, 100, 3000}) {
    for (const int count : {1, 7, 90, 2900, 5000}) {
      Fill("s", 0, size);
      const int popped = std::min(count, size);
      const auto taken = MembersOf(Run("SPOP s " + std::to_string(count)));
      ASSERT_THAT(taken, SizeIs(popped));
      ASSERT_EQ(Run("SCARD s"), std::to_string(size - popped));
      auto all = MembersOf(Run("SMEMBERS s"));
      all.insert(taken.begin(), taken.end());
      ASSERT_THAT(all, SizeIs(size));
      Run("DEL s");
    }
  }
  Expect({{"SADD s a", "1"},
          {"SPOP s 0", "~[]"},
          {"SPOP s", "\"a\""},
          {"SPOP s", "nil"},
          {"SPOP s 3", "~[]"},
          {"EXISTS s", "0"}});
}

TEST_F(SetTest, WhatStaysAfterALargePopKeepsItsExpiry) {
  Fill("s", 0, 1000);
  Expect({{"EXPIREAT s 4102444800", "1"}});
  Run("SPOP s 990");
  Expect({{"SCARD s", "10"},
          {"EXPIRETIME s", "4102444800"},
          {"OBJECT ENCODING s", "\"listpack\""},
          {"SADD s m1000", "1"}});
}

TEST_F(SetTest, LogsWhatChanged) {
  EXPECT_THAT(Effects("SADD s a b"), ElementsAre("SADD s a b"));
  EXPECT_THAT(Effects("SADD s a"), IsEmpty());
  EXPECT_THAT(Effects("SREM s nosuch"), IsEmpty());
  EXPECT_THAT(Effects("SREM s a nosuch"), ElementsAre("SREM s a nosuch"));
  EXPECT_THAT(Effects("SMOVE s t nosuch"), IsEmpty());
  EXPECT_THAT(Effects("SMOVE s s b"), IsEmpty());
  EXPECT_THAT(Effects("SMOVE s t b"), ElementsAre("SMOVE s t b"));
  EXPECT_THAT(Effects("SUNIONSTORE u s t"), ElementsAre("SUNIONSTORE u s t"));
  EXPECT_THAT(Effects("SINTERSTORE u s t"), ElementsAre("SINTERSTORE u s t"));
  EXPECT_THAT(Effects("SINTERSTORE u s t"), IsEmpty());
  EXPECT_THAT(Effects("SPOP t 0"), IsEmpty());
  EXPECT_THAT(Effects("SPOP t"), ElementsAre("SREM t b"));
  EXPECT_THAT(Effects("SPOP t 5"), IsEmpty());
  Fill("s", 0, 10);
  EXPECT_THAT(Effects("SPOP s 100"), ElementsAre("DEL s"));
}

// In whichever way: what is left after the logged commands is what was left after SPOP.
TEST_F(SetTest, ManyPoppedMembersAreLoggedByTheThousand) {
  for (const int count : {2000, 3900}) {
    Fill("s", 0, 4000);
    Expect({{"DEL copy", "0"}, {"COPY s copy", "1"}});
    const auto effects = Effects("SPOP s " + std::to_string(count));
    EXPECT_THAT(effects, SizeIs((count + 1023) / 1024));
    for (const std::string& effect : effects) {
      ASSERT_TRUE(effect.starts_with("SREM s "));
      ASSERT_LE(Words(effect).size(), 2u + 1024);
      Run("SREM copy " + effect.substr(7));
    }
    EXPECT_EQ(Run("SCARD copy"), std::to_string(4000 - count));
    Expect({{"SDIFF copy s", "~[]"}, {"SDIFF s copy", "~[]"}, {"DEL copy s", "2"}});
  }
}

// Replay expires nothing, so what a *STORE did not see must be gone before it.
TEST_F(SetTest, ExpiredSourcesAreLoggedAsDeletedFirst) {
  Expect({{"SADD a x", "1"}, {"SADD b y", "1"}, {"PEXPIRE a 5", "1"}});
  AdvanceMs(5);
  EXPECT_THAT(Effects("SUNIONSTORE t a b"), ElementsAre("before: DEL a", "SUNIONSTORE t a b"));
  Expect({{"SMEMBERS t", "~[\"y\"]"}, {"SADD a x", "1"}, {"PEXPIRE a 5", "1"}});
  AdvanceMs(5);
  EXPECT_THAT(Effects("SMOVE b a y"), ElementsAre("before: DEL a", "SMOVE b a y"));
  Expect({{"SMEMBERS a", "~[\"y\"]"}});
}

TEST_F(SetTest, EncodingsFollowNumbersAndLengths) {
  Fill("i", 0, 512, "");
  EXPECT_EQ(Encoding("i"), "\"intset\"");
  Run("SADD i 512");
  EXPECT_EQ(Encoding("i"), "\"hashtable\"");
  Run("SREM i 512");
  EXPECT_EQ(Encoding("i"), "\"hashtable\"") << "never back";
  Fill("j", 0, 127, "");
  Run("SADD j x");
  EXPECT_EQ(Encoding("j"), "\"listpack\"");
  Run("SADD j y");
  EXPECT_EQ(Encoding("j"), "\"hashtable\"");
  Fill("k", 0, 128, "");
  Run("SADD k x");
  EXPECT_EQ(Encoding("k"), "\"hashtable\"");
  Run("SADD long " + std::string(64, 'x'));
  EXPECT_EQ(Encoding("long"), "\"listpack\"");
  Run("SADD long " + std::string(65, 'x'));
  EXPECT_EQ(Encoding("long"), "\"hashtable\"");
  // It is the arguments that Redis counts at first.
  std::string same = "SADD same";
  for (int i = 0; i < 129; ++i) same += " a";
  Run(same);
  EXPECT_EQ(Encoding("same"), "\"hashtable\"");
  Expect({{"SADD mixed 1 x", "2"},
          {"SREM mixed x", "1"},
          {"OBJECT ENCODING mixed", "\"listpack\""},
          {"SADD move 5", "1"},
          {"SMOVE move fresh 5", "1"},
          {"OBJECT ENCODING fresh", "\"intset\""},
          {"CONFIG SET set-max-intset-entries 2", "OK"},
          {"SADD three 3 2 1", "3"},
          {"OBJECT ENCODING three", "\"listpack\""},
          {"SADD two 2 1", "2"},
          {"SADD two 3", "1"},
          {"OBJECT ENCODING two", "\"hashtable\""},
          {"CONFIG SET set-max-listpack-value 3", "OK"},
          {"SADD digits 1234", "1"},
          {"OBJECT ENCODING digits", "\"intset\""},
          {"SADD digits x", "1"},
          {"OBJECT ENCODING digits", "\"hashtable\""}});
}

TEST_F(SetTest, EncodingsOfStoredResultsBeginAnew) {
  Fill("a", 0, 300, "");
  Fill("b", 0, 300, "");
  Run("SADD a x");
  Run("SADD b y");
  Run("SADD small 1 x");
  Expect({{"OBJECT ENCODING a", "\"hashtable\""},
          {"SINTERSTORE t a b", "300"},
          {"OBJECT ENCODING t", "\"intset\""},
          {"SINTERSTORE t a small", "2"},
          {"OBJECT ENCODING t", "\"listpack\""},
          {"SUNIONSTORE t a b", "302"},
          {"OBJECT ENCODING t", "\"hashtable\""},
          {"SUNIONSTORE t small", "2"},
          {"OBJECT ENCODING t", "\"listpack\""},
          {"SDIFFSTORE t a b", "1"},
          {"OBJECT ENCODING t", "\"listpack\""}});
  // Redis begins with all of the first set here.
  Fill("first", 0, 130);
  Fill("second", 0, 5);
  Fill("third", 5, 10);
  Expect({{"SDIFFSTORE t first second", "125"},
          {"OBJECT ENCODING t", "\"listpack\""},
          {"SDIFFSTORE t first second third", "120"},
          {"OBJECT ENCODING t", "\"hashtable\""}});
}

TEST_F(SetTest, ScansAndPicksWhatIsThere) {
  Expect({{"SADD s a b", "2"},
          {"SSCAN s 0 MATCH a* COUNT 1", "[\"0\", [\"a\"]]"},
          {"SRANDMEMBER s 0", "[]"},
          {"SRANDMEMBER absent", "nil"},
          {"SRANDMEMBER absent 5", "[]"},
          {"SREM s a", "1"},
          {"SRANDMEMBER s", "\"b\""},
          {"SRANDMEMBER s 5", "[\"b\"]"},
          {"SRANDMEMBER s -3", "[\"b\", \"b\", \"b\"]"}});
  Fill("large", 0, 2000);
  EXPECT_THAT(MembersOf(Run("SRANDMEMBER large 1500")), SizeIs(1500));
  std::string cursor = "0";
  size_t replies = 0;
  do {
    const std::string reply = Run("SSCAN large " + cursor + " COUNT 100");
    cursor = reply.substr(2, reply.find('"', 2) - 2);
    ++replies;
  } while (cursor != "0" && replies < 100);
  EXPECT_EQ(replies, 20u);
}

TEST_F(SetTest, AWatchedSetThatDidNotChangeLetsExecThrough) {
  const auto other = NewSession();
  Expect({{"SADD s a", "1"}, {"SADD t a b", "2"}, {"WATCH s", "OK"}});
  EXPECT_EQ(RunIn(*other, "SADD s a"), "0");
  EXPECT_EQ(RunIn(*other, "SMOVE t s a"), "1");
  Expect({{"MULTI", "OK"}, {"SCARD s", "QUEUED"}, {"EXEC", "[1]"}, {"WATCH s", "OK"}});
  EXPECT_EQ(RunIn(*other, "SMOVE t s b"), "1");
  Expect({{"MULTI", "OK"}, {"SCARD s", "QUEUED"}, {"EXEC", "nil-array"}});
}

}  // namespace
}  // namespace holdfast::commands
