// The list family: replies, errors and their order, encodings and log effects, as redis-server 7.2
// gives them.
#include "tests/unit/engine/commands/command_fixture.h"

namespace holdfast::commands {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

constexpr char kNoList[] = "WRONGTYPE Operation against a key holding the wrong kind of value";
constexpr char kNotNumber[] = "ERR value is not an integer or out of range";

class ListTest : public CommandTest {
 protected:
  // 0 to count - 1.
  void Fill(std::string_view key, int count) {
    std::string line = "RPUSH " + std::string(key);
    for (int i = 0; i < count; ++i) line += " " + std::to_string(i);
    Run(line);
  }
  std::string Encoding(std::string_view key) { return Run("OBJECT ENCODING " + std::string(key)); }
};

TEST_F(ListTest, PushesAndPopsAtBothEnds) {
  Expect({{"RPUSH l a b c", "3"},
          {"LPUSH l 1 007", "5"},
          {"LRANGE l 0 -1", "[\"007\", \"1\", \"a\", \"b\", \"c\"]"},
          {"LLEN l", "5"},
          {"LPOP l", "\"007\""},
          {"RPOP l", "\"c\""},
          {"LPOP l 0", "[]"},
          {"RPOP l 2", "[\"b\", \"a\"]"},
          {"TYPE l", "list"},
          {"LPOP l 9", "[\"1\"]"},
          {"EXISTS l", "0"},
          {"LPOP l", "nil"},
          {"RPOP l 1", "nil-array"},
          {"LPUSHX l a", "0"},
          {"RPUSHX l a", "0"},
          {"EXISTS l", "0"},
          {"LLEN l", "0"},
          {"RPUSH l b", "1"},
          {"LPUSHX l a", "2"},
          {"RPUSHX l c d", "4"},
          {"LRANGE l 0 -1", "[\"a\", \"b\", \"c\", \"d\"]"}});
}

TEST_F(ListTest, IndexesCountFromBothEnds) {
  Fill("l", 5);
  Expect({{"LINDEX l 0", "\"0\""},
          {"LINDEX l -1", "\"4\""},
          {"LINDEX l 5", "nil"},
          {"LINDEX l -6", "nil"},
          {"LINDEX absent x", "nil"},
          {"LRANGE l 1 2", "[\"1\", \"2\"]"},
          {"LRANGE l -2 100", "[\"3\", \"4\"]"},
          {"LRANGE l -100 0", "[\"0\"]"},
          {"LRANGE l 3 1", "[]"},
          {"LRANGE l 5 9", "[]"},
          {"LRANGE l 0 -9", "[]"},
          {"LRANGE absent 0 -1", "[]"},
          {"LSET l -1 last", "OK"},
          {"LSET l 0 first", "OK"},
          {"LSET l 5 x", "ERR index out of range"},
          {"LSET absent 0 x", "ERR no such key"},
          {"LRANGE l 0 -1", "[\"first\", \"1\", \"2\", \"3\", \"last\"]"},
          {"LTRIM l 1 -2", "OK"},
          {"LRANGE l 0 -1", "[\"1\", \"2\", \"3\"]"},
          {"LTRIM l -100 100", "OK"},
          {"LLEN l", "3"},
          {"LTRIM l 3 1", "OK"},
          {"EXISTS l", "0"},
          {"LTRIM l 0 0", "OK"},
          {"EXISTS l", "0"}});
}

TEST_F(ListTest, FindsInsertsAndRemovesWhatIsEqual) {
  Expect({{"RPUSH l a b a c a 1", "6"},
          {"LPOS l a", "0"},
          {"LPOS l a RANK 2", "2"},
          {"LPOS l a RANK -1", "4"},
          {"LPOS l a COUNT 0", "[0, 2, 4]"},
          {"LPOS l a COUNT 2 RANK -1", "[4, 2]"},
          {"LPOS l a COUNT 0 MAXLEN 3", "[0, 2]"},
          {"LPOS l a RANK 4", "nil"},
          {"LPOS l a RANK 4 COUNT 1", "[]"},
          {"LPOS l 1", "5"},
          {"LPOS absent a", "nil"},
          {"LPOS absent a COUNT 1", "[]"},
          {"LINSERT l BEFORE b x", "7"},
          {"LINSERT l AFTER 1 y", "8"},
          {"LINSERT l AFTER nosuch y", "-1"},
          {"LINSERT absent AFTER a y", "0"},
          {"LRANGE l 0 -1", "[\"a\", \"x\", \"b\", \"a\", \"c\", \"a\", \"1\", \"y\"]"},
          {"LREM l -1 a", "1"},
          {"LREM l 1 a", "1"},
          {"LREM l 0 nosuch", "0"},
          {"LREM absent 0 a", "0"},
          {"LRANGE l 0 -1", "[\"x\", \"b\", \"a\", \"c\", \"1\", \"y\"]"},
          {"DEL l", "1"},
          {"RPUSH l a a a", "3"},
          {"LREM l 0 a", "3"},
          {"EXISTS l", "0"}});
}

TEST_F(ListTest, MovesElementsBetweenListsAndWithinOne) {
  Expect({{"RPUSH l 1 2 3", "3"},
          {"RPOPLPUSH l m", "\"3\""},
          {"LMOVE l m LEFT RIGHT", "\"1\""},
          {"LRANGE m 0 -1", "[\"3\", \"1\"]"},
          {"LMOVE l m right left", "\"2\""},
          {"EXISTS l", "0"},
          {"LMOVE l m LEFT LEFT", "nil"},
          {"RPOPLPUSH m m", "\"1\""},
          {"LRANGE m 0 -1", "[\"1\", \"2\", \"3\"]"},
          {"LMOVE m m LEFT LEFT", "\"1\""},
          {"LMOVE m m LEFT RIGHT", "\"1\""},
          {"LRANGE m 0 -1", "[\"2\", \"3\", \"1\"]"},
          {"LTRIM m 0 0", "OK"},
          {"LMOVE m m RIGHT LEFT", "\"2\""},
          {"LRANGE m 0 -1", "[\"2\"]"}});
  // A large one, of which one element is left.
  Fill("large", 1000);
  Expect({{"LTRIM large 500 500", "OK"},
          {"RPOPLPUSH large large", "\"500\""},
          {"LRANGE large 0 -1", "[\"500\"]"}});
}

TEST_F(ListTest, PopsFromTheFirstListThatHasSome) {
  Fill("b", 4);
  Fill("c", 2);
  Expect({{"LMPOP 3 a b c LEFT", "[\"b\", [\"0\"]]"},
          {"LMPOP 2 a b RIGHT COUNT 2", "[\"b\", [\"3\", \"2\"]]"},
          {"LMPOP 3 a b c LEFT COUNT 100", "[\"b\", [\"1\"]]"},
          {"LMPOP 3 a b c LEFT COUNT 100", "[\"c\", [\"0\", \"1\"]]"},
          {"LMPOP 3 a b c LEFT COUNT 100", "nil-array"}});
}

// With what is there they are LPOP, LMOVE and LMPOP; who waits:
// tests/unit/engine/execution/waiters_test.cc.
TEST_F(ListTest, WhoWaitsForAListTakesWhatIsThere) {
  Fill("l", 6);
  Expect({{"BLPOP none l 0", "[\"l\", \"0\"]"},
          {"BRPOP l none 0", "[\"l\", \"5\"]"},
          {"BLMOVE l m RIGHT LEFT 0", "\"4\""},
          {"BRPOPLPUSH l m 0", "\"3\""},
          {"BLMPOP 0 2 none m LEFT COUNT 5", "[\"m\", [\"3\", \"4\"]]"},
          {"BLPOP none 0.001", "nil-array"},
          {"BLPOP none x", "ERR timeout is not a float or out of range"},
          {"BLPOP none -1", "ERR timeout is negative"},
          {"BRPOP none 1e17", "ERR timeout is out of range"},
          {"BLMPOP 0 0 l LEFT", "ERR numkeys should be greater than 0"},
          {"BLMPOP 0 2 l LEFT", "ERR syntax error"},
          {"BLMOVE l l up LEFT x", "ERR syntax error"}});
  EXPECT_THAT(Effects("BLPOP l 0"), ElementsAre("LPOP l"));
  EXPECT_THAT(Effects("BLMOVE l m LEFT RIGHT 0"), ElementsAre("LMOVE l m LEFT RIGHT"));
}

TEST_F(ListTest, ErrorsComeInRedissOrder) {
  Expect({{"SET s x", "OK"},
          {"LPUSH s a", kNoList},
          {"RPUSHX s a", kNoList},
          {"LPOP s", kNoList},
          {"LPOP s x", "ERR value is out of range, must be positive"},
          {"LPOP s -1", "ERR value is out of range, must be positive"},
          {"LPOP s 0", kNoList},
          {"LPOP s 1 2", "ERR wrong number of arguments for 'lpop' command"},
          {"LLEN s", kNoList},
          {"LINDEX s x", kNoList},
          {"LRANGE s x 1", kNotNumber},
          {"LRANGE s 0 1", kNoList},
          {"LTRIM s 0 x", kNotNumber},
          {"LTRIM s 0 1", kNoList},
          {"LSET s x y", kNoList},
          {"LREM s x y", kNotNumber},
          {"LREM s 0 y", kNoList},
          {"LINSERT s nowhere a b", "ERR syntax error"},
          {"LINSERT s before a b", kNoList},
          {"LPOS s a RANK 0 x",
           "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or "
           "use negative to start from the end of the list"},
          {"LPOS s a COUNT -1", "ERR COUNT can't be negative"},
          {"LPOS s a MAXLEN -1", "ERR MAXLEN can't be negative"},
          {"LPOS s a COUNT", "ERR syntax error"},
          {"LPOS s a", kNoList},
          {"LMOVE s t up left", "ERR syntax error"},
          {"LMOVE s t left left", kNoList},
          {"LMOVE absent s left left", "nil"},
          {"RPUSH l a", "1"},
          {"LSET l x y", kNotNumber},
          {"LINDEX l x", kNotNumber},
          {"LMOVE l s left left", kNoList},
          {"LLEN l", "1"},
          {"LMPOP 0 l left", "ERR numkeys should be greater than 0"},
          {"LMPOP x l left", "ERR numkeys should be greater than 0"},
          {"LMPOP 2 l left", "ERR syntax error"},
          {"LMPOP 9 l left", "ERR syntax error"},
          {"LMPOP 1 l up", "ERR syntax error"},
          {"LMPOP 1 l left count", "ERR syntax error"},
          {"LMPOP 1 l left count 0", "ERR count should be greater than 0"},
          {"LMPOP 1 l left count 1 count 1", "ERR syntax error"},
          {"LMPOP 2 s l left", kNoList},
          {"GET l", kNoList}});
}

TEST_F(ListTest, LogsWhatChanged) {
  EXPECT_THAT(Effects("RPUSH l a b c d a"), ElementsAre("RPUSH l a b c d a"));
  EXPECT_THAT(Effects("LPUSHX absent a"), IsEmpty());
  EXPECT_THAT(Effects("LPOP l 0"), IsEmpty());
  EXPECT_THAT(Effects("LTRIM l 0 -1"), IsEmpty());
  EXPECT_THAT(Effects("LREM l 0 nosuch"), IsEmpty());
  EXPECT_THAT(Effects("LINSERT l before nosuch x"), IsEmpty());
  EXPECT_THAT(Effects("LSET l 9 x"), IsEmpty());
  EXPECT_THAT(Effects("LMPOP 2 m l RIGHT COUNT 2"), ElementsAre("RPOP l 2"));
  EXPECT_THAT(Effects("LMPOP 1 m LEFT"), IsEmpty());
  EXPECT_THAT(Effects("LMOVE l m LEFT RIGHT"), ElementsAre("LMOVE l m LEFT RIGHT"));
  EXPECT_THAT(Effects("LMPOP 1 l LEFT COUNT 100"), ElementsAre("LPOP l 2"));
  EXPECT_THAT(Effects("LRANGE m 0 -1"), IsEmpty());
}

TEST_F(ListTest, AnExpiredSourceIsDeletedInTheLogFirst) {
  Expect({{"RPUSH l a b", "2"}, {"PEXPIRE l 5", "1"}, {"RPUSH m a", "1"}, {"PEXPIRE m 5", "1"}});
  AdvanceMs(5);
  EXPECT_THAT(Effects("LMOVE l x LEFT LEFT"), ElementsAre("before: DEL l"));
  Run("RPUSH l c");
  EXPECT_THAT(Effects("RPOPLPUSH l m"), ElementsAre("before: DEL m", "RPOPLPUSH l m"));
  EXPECT_EQ(Run("LRANGE m 0 -1"), "[\"c\"]");
}

// -1 is 4 KiB.
TEST_F(ListTest, EncodingsFollowTheListpacksLength) {
  const std::string half(2000, 'x');
  Run("CONFIG SET list-max-listpack-size -1");
  Run("RPUSH l a " + half);
  EXPECT_EQ(Encoding("l"), "\"listpack\"");
  // 7 for the frame, 3 for "a", 2004 for the other: 2082 are left.
  Run("RPUSH l " + std::string(2083, 'y'));
  EXPECT_EQ(Encoding("l"), "\"quicklist\"");
  Run("LPOP l");
  EXPECT_EQ(Encoding("l"), "\"quicklist\"");
  Run("LPOP l");  // 7 and 2087: more than half
  EXPECT_EQ(Encoding("l"), "\"quicklist\"");
  Run("LSET l 0 " + std::string(2037, 'y'));  // 2048 with all
  EXPECT_EQ(Encoding("l"), "\"listpack\"");
  Run("RPUSH l " + std::string(2048, 'z'));
  EXPECT_EQ(Encoding("l"), "\"listpack\"");
  Run("LINSERT l BEFORE " + std::string(2048, 'z') + " b");
  EXPECT_EQ(Encoding("l"), "\"quicklist\"");
}

TEST_F(ListTest, EncodingsFollowTheNumberOfElements) {
  Run("CONFIG SET list-max-listpack-size 4");
  Expect({{"RPUSH l a b c d", "4"},
          {"OBJECT ENCODING l", "\"listpack\""},
          {"RPUSH l e", "5"},
          {"OBJECT ENCODING l", "\"quicklist\""},
          {"LPOP l 2", "[\"a\", \"b\"]"},
          {"OBJECT ENCODING l", "\"quicklist\""},
          {"LTRIM l 1 -1", "OK"},
          {"OBJECT ENCODING l", "\"listpack\""},
          {"CONFIG SET list-max-listpack-size 0", "OK"},
          {"RPUSH m a", "1"},
          {"OBJECT ENCODING m", "\"listpack\""},
          {"RPUSH m a", "2"},
          {"OBJECT ENCODING m", "\"quicklist\""},
          {"LREM m 1 a", "1"},
          {"OBJECT ENCODING m", "\"quicklist\""}});
  Run("RPUSH n " + std::string(8186, 'x'));
  EXPECT_EQ(Encoding("n"), "\"quicklist\"") << "longer than 8 KiB with its frame";
}

TEST_F(ListTest, AWatchedListThatDidNotChangeLetsExecThrough) {
  const auto other = NewSession();
  Expect({{"RPUSH l a", "1"}, {"WATCH l", "OK"}});
  EXPECT_EQ(RunIn(*other, "LREM l 0 b"), "0");
  EXPECT_EQ(RunIn(*other, "LTRIM l 0 10"), "OK");
  Expect({{"MULTI", "OK"}, {"LLEN l", "QUEUED"}, {"EXEC", "[1]"}, {"WATCH l", "OK"}});
  EXPECT_EQ(RunIn(*other, "RPOPLPUSH l l"), "\"a\"");
  Expect({{"MULTI", "OK"}, {"LLEN l", "QUEUED"}, {"EXEC", "nil-array"}});
}

}  // namespace
}  // namespace holdfast::commands
