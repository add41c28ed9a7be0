// SORT and SORT_RO: options, patterns, ties, errors and their order, what is stored and logged, as
// redis-server 7.2 has them.
#include "tests/unit/engine/commands/command_fixture.h"

namespace holdfast::commands {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class SortTest : public CommandTest {};

TEST_F(SortTest, SortsByNumberOrText) {
  Expect({{"RPUSH l 10 9 2.5 -1 1e1 2.5", "6"},
          {"SORT l", R"(["-1", "2.5", "2.5", "9", "10", "1e1"])"},
          {"SORT l DESC", R"(["1e1", "10", "9", "2.5", "2.5", "-1"])"},
          {"SORT l ALPHA", R"(["-1", "10", "1e1", "2.5", "2.5", "9"])"},
          {"SORT l alpha asc desc", R"(["9", "2.5", "2.5", "1e1", "10", "-1"])"},
          {"SORT_RO l", R"(["-1", "2.5", "2.5", "9", "10", "1e1"])"},
          {"SORT absent", "[]"},
          {"RPUSH odd ' 3' '' 0x2 inf", "4"},
          {"SORT odd", R"(["", "0x2", " 3", "inf"])"}});
}

TEST_F(SortTest, LimitsAreCutToWhatThereIs) {
  Expect({{"RPUSH l 5 4 3 2 1 0", "6"},
          {"SORT l LIMIT 0 1", R"(["0"])"},
          {"SORT l LIMIT 1 2", R"(["1", "2"])"},
          {"SORT l LIMIT 4 100", R"(["4", "5"])"},
          {"SORT l LIMIT -3 2", R"(["0", "1"])"},
          {"SORT l LIMIT 4 -7", R"(["4", "5"])"},
          {"SORT l LIMIT 2 0", "[]"},
          {"SORT l LIMIT 6 1", "[]"},
          {"SORT l LIMIT 9223372036854775807 9223372036854775807", "[]"},
          {"SORT l LIMIT 3 1 LIMIT 0 2", R"(["0", "1"])"}});
}

TEST_F(SortTest, ByNamesTheWeights) {
  Expect({{"RPUSH l a b c d", "4"},
          {"MSET w_a 3 w_b 1 w_c 2", "OK"},
          {"SORT l BY w_*", R"(["d", "b", "c", "a"])"},
          {"SORT l BY w_* DESC", R"(["a", "c", "b", "d"])"},
          {"SORT l BY w_* LIMIT 1 2", R"(["b", "c"])"},
          {"HSET h_a f 1", "1"},
          {"HSET h_b f 9", "1"},
          {"HSET h_c f 5 g 0", "2"},
          {"SORT l BY h_*->f", R"(["d", "a", "c", "b"])"},
          {"SORT l BY h_*->nosuch DESC", R"(["d", "c", "b", "a"])"},
          {"MSET t_a x t_c b t_d b", "OK"},
          {"SORT l BY t_* ALPHA", R"(["b", "c", "d", "a"])"},
          {"SORT l BY t_* ALPHA DESC", R"(["a", "c", "d", "b"])"},
          {"SORT l BY h_* ALPHA", R"(["a", "b", "c", "d"])"}});
}

TEST_F(SortTest, GetNamesWhatIsAnswered) {
  Expect({{"RPUSH l 2 1", "2"},
          {"MSET n_1 one 'x:1->' arrow", "OK"},
          {"HSET h_2 f two", "1"},
          {"SORT l GET # GET n_* GET h_*->f", R"(["1", "one", nil, "2", nil, "two"])"},
          {"SORT l GET constant", "[nil, nil]"},
          {"SORT l GET x:*->", R"(["arrow", nil])"},
          {"SORT l GET h_*", "[nil, nil]"},
          {"SORT l GET n_*->f", "[nil, nil]"},
          {"SORT l LIMIT 0 1 GET n_*", R"(["one"])"}});
}

TEST_F(SortTest, AConstantByKeepsTheOrder) {
  Expect({{"RPUSH l 3 1 2", "3"},
          {"SORT l BY nosort", R"(["3", "1", "2"])"},
          {"SORT l BY nosort DESC", R"(["2", "1", "3"])"},
          {"SORT l BY nosort LIMIT 0 2", R"(["3", "1"])"},
          {"SORT l BY nosort DESC LIMIT 1 5", R"(["1", "3"])"},
          {"SORT l BY nosort BY w_* GET #", R"(["3", "1", "2"])"},
          {"ZADD z 1 a 5 b 2 c", "3"},
          {"SORT z ALPHA DESC", R"(["c", "b", "a"])"},
          {"SORT z BY nosort", R"(["a", "c", "b"])"},
          {"SORT z BY nosort DESC LIMIT 0 2", R"(["b", "c"])"}});
}

TEST_F(SortTest, LargeOnesAreSortedAndCutAlike) {
  std::string fill = "RPUSH l";
  for (int i = 0; i < 3000; ++i) fill += " " + std::to_string(i * 7 % 3000);
  ASSERT_EQ(Run(fill), "3000");
  Expect({{"SORT l LIMIT 1500 2", R"(["1500", "1501"])"},
          {"SORT l DESC LIMIT 0 2", R"(["2999", "2998"])"},
          {"SORT l BY nosort LIMIT 2000 2", R"(["2000", "2007"])"},
          {"SORT l BY nosort DESC LIMIT 999 1", R"(["2000"])"},
          {"SORT l STORE t", "3000"},
          {"LINDEX t 2345", R"("2345")"}});
}

TEST_F(SortTest, StoresAList) {
  Expect({{"SADD s b c a", "3"},
          {"SET t x EX 100", "OK"},
          {"SORT s ALPHA STORE t", "3"},
          {"LRANGE t 0 -1", R"(["a", "b", "c"])"},
          {"TTL t", "-1"},
          {"SORT s BY nosort STORE t", "3"},
          {"LRANGE t 0 -1", R"(["a", "b", "c"])"},
          {"SET n_b two", "OK"},
          {"SORT s BY nosort GET n_* GET # STORE t", "6"},
          {"LRANGE t 0 -1", R"(["", "a", "two", "b", "", "c"])"},
          {"SORT t ALPHA DESC LIMIT 0 2 STORE t", "2"},
          {"LRANGE t 0 -1", R"(["two", "c"])"},
          {"SORT absent STORE t", "0"},
          {"EXISTS t", "0"},
          {"SORT s STORE no STORE t ALPHA", "3"},
          {"EXISTS no t", "1"}});
}

TEST_F(SortTest, ErrorsComeInRedissOrder) {
  Expect({{"SET str x", "OK"},
          {"HSET h f v", "1"},
          {"SORT", "ERR wrong number of arguments for 'sort' command"},
          {"SORT str nonsense", "ERR syntax error"},
          {"SORT str LIMIT 1", "ERR syntax error"},
          {"SORT str LIMIT 1 x", "ERR value is not an integer or out of range"},
          {"SORT str BY", "ERR syntax error"},
          {"SORT str STORE", "ERR syntax error"},
          {"SORT_RO str STORE t", "ERR syntax error"},
          {"SORT str", "WRONGTYPE Operation against a key holding the wrong kind of value"},
          {"SORT h", "WRONGTYPE Operation against a key holding the wrong kind of value"},
          {"RPUSH l 1 x", "2"},
          {"SORT l", "ERR One or more scores can't be converted into double"},
          {"SORT l STORE str", "ERR One or more scores can't be converted into double"},
          {"GET str", R"("x")"},
          {"MSET w_1 nan w_x 1", "OK"},
          {"SORT l BY w_*", "ERR One or more scores can't be converted into double"},
          {"SET w_1 1e400", "OK"},
          {"SORT l BY w_*", "ERR One or more scores can't be converted into double"},
          {"SORT l BY w_* ALPHA", R"(["x", "1"])"}});
}

TEST_F(SortTest, TheLogGetsWhatWasStored) {
  EXPECT_EQ(Run("RPUSH l 2 1"), "2");
  EXPECT_THAT(Effects("SORT l BY w_* STORE t"), ElementsAre("RPUSH t 1 2"));
  EXPECT_THAT(Effects("SORT l STORE t"), ElementsAre("DEL t", "RPUSH t 1 2"));
  EXPECT_THAT(Effects("SORT absent STORE t"), ElementsAre("DEL t"));
  EXPECT_THAT(Effects("SORT absent STORE t"), IsEmpty());
  EXPECT_THAT(Effects("SORT l"), IsEmpty());
  std::string fill = "RPUSH long";
  for (int i = 0; i < 130; ++i) fill += " 1";
  Run(fill);
  EXPECT_EQ(Effects("SORT long STORE t").size(), 3U) << "64, 64 and 2 elements";
}

// As redis-server logs it.
TEST_F(SortTest, IsReplayed) {
  Run("RPUSH l 2 1 3");
  Run("MSET w_1 9 w_2 5 w_3 7");
  EXPECT_EQ(Replay("SORT l BY w_* STORE t"), "");
  EXPECT_EQ(Run("LRANGE t 0 -1"), R"(["2", "3", "1"])");
}

TEST_F(SortTest, ItsKeysAreFound) {
  Expect({{"COMMAND GETKEYS SORT abc STORE def", R"(["abc", "def"])"},
          {"COMMAND GETKEYS SORT abc STORE no BY store STORE def", R"(["abc", "def"])"},
          {"COMMAND GETKEYS SORT_RO abc BY w_* GET #", R"(["abc"])"},
          {"COMMAND GETKEYSANDFLAGS SORT abc STORE def",
           R"([["abc", ~[RO, access]], ["def", ~[OW, update]]])"}});
}

}  // namespace
}  // namespace holdfast::commands
