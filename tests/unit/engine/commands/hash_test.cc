// The hash family: replies, errors and their order, encodings and log effects, as redis-server 7.2
// gives them.
#include "tests/unit/engine/commands/command_fixture.h"
#include "tests/unit/engine/commands/error_texts.h"

namespace holdfast::commands {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class HashTest : public CommandTest {
 protected:
  // f0 to f(count - 1), whose values are their numbers.
  void Fill(std::string_view key, int count) {
    std::string line = "HSET " + std::string(key);
    for (int i = 0; i < count; ++i) line += " f" + std::to_string(i) + " " + std::to_string(i);
    Run(line);
  }
};

TEST_F(HashTest, SetsAndAnswersFields) {
  Expect({{"HSET h a 1 b two a 3", "2"},
          {"HGET h a", "\"3\""},
          {"HGET h nosuch", "nil"},
          {"HGET absent a", "nil"},
          {"HMGET h b nosuch a", "[\"two\", nil, \"3\"]"},
          {"HMGET absent a b", "[nil, nil]"},
          {"HGETALL h", "{\"a\": \"3\", \"b\": \"two\"}"},
          {"HKEYS h", "[\"a\", \"b\"]"},
          {"HVALS h", "[\"3\", \"two\"]"},
          {"HGETALL absent", "{}"},
          {"HKEYS absent", "[]"},
          {"HLEN h", "2"},
          {"HLEN absent", "0"},
          {"HSTRLEN h b", "3"},
          {"HSTRLEN h a", "1"},
          {"HSTRLEN h nosuch", "0"},
          {"HEXISTS h a", "1"},
          {"HEXISTS h nosuch", "0"},
          {"HMSET h c 007 d -0", "OK"},
          {"HMGET h c d", "[\"007\", \"-0\"]"},
          {"HSETNX h c 1", "0"},
          {"HSETNX h e 1", "1"},
          {"TYPE h", "hash"}});
}

TEST_F(HashTest, TheLastFieldTakesTheKeyAlong) {
  Expect({{"HSET h a 1 b 2 c 3", "3"},
          {"HDEL h a a nosuch", "1"},
          {"HDEL h b c", "2"},
          {"EXISTS h", "0"},
          {"HDEL h a", "0"},
          {"DBSIZE", "0"}});
}

TEST_F(HashTest, ErrorsComeInRedissOrder) {
  Expect({{"SET s x", "OK"},
          {"HSET s a", "ERR wrong number of arguments for 'hset' command"},
          {"HSET s a 1 b", "ERR wrong number of arguments for 'hset' command"},
          {"HMSET s a 1 b", "ERR wrong number of arguments for 'hmset' command"},
          {"HSET s a 1", kWrongTypeText},
          {"HGET s a", kWrongTypeText},
          {"HLEN s", kWrongTypeText},
          {"HDEL s a", kWrongTypeText},
          {"HINCRBY s a x", "ERR value is not an integer or out of range"},
          {"HINCRBY s a 1", kWrongTypeText},
          {"HINCRBYFLOAT s a x", "ERR value is not a valid float"},
          {"HINCRBYFLOAT s a inf", "ERR value is NaN or Infinity"},
          {"HSCAN s x", "ERR invalid cursor"},
          {"HSCAN s 0", kWrongTypeText},
          {"HSCAN absent 0 nonsense", "[\"0\", []]"},
          {"HRANDFIELD s x", "ERR value is not an integer or out of range"},
          {"HRANDFIELD s 1 nonsense", "ERR syntax error"},
          {"HRANDFIELD s", kWrongTypeText},
          {"GET h", "nil"},
          {"HSET h a 1", "1"},
          {"GET h", kWrongTypeText},
          {"INCR h", kWrongTypeText},
          {"HSCAN h 0 COUNT 0", "ERR syntax error"},
          {"HSCAN h 0 TYPE hash", "ERR syntax error"}});
}

TEST_F(HashTest, Counts) {
  Expect({{"HINCRBY h n 5", "5"},
          {"HINCRBY h n -7", "-2"},
          {"HSET h s text f 1.5 o 9223372036854775807", "3"},
          {"HINCRBY h s 1", "ERR hash value is not an integer"},
          {"HINCRBY h f 1", "ERR hash value is not an integer"},
          {"HINCRBY h o 1", "ERR increment or decrement would overflow"},
          {"HGET h o", "\"9223372036854775807\""},
          {"HINCRBYFLOAT h f 0.25", "\"1.75\""},
          {"HINCRBYFLOAT h n 3.0e2", "\"298\""},
          {"HINCRBYFLOAT h s 1", "ERR hash value is not a float"},
          {"HINCRBY absent n x", "ERR value is not an integer or out of range"},
          {"EXISTS absent", "0"}});
}

TEST_F(HashTest, LogsWhatChanged) {
  EXPECT_THAT(Effects("HSET h a 1 b 2"), ElementsAre("HSET h a 1 b 2"));
  EXPECT_THAT(Effects("HSET h a 1"), ElementsAre("HSET h a 1"));
  EXPECT_THAT(Effects("HSETNX h a 2"), IsEmpty());
  EXPECT_THAT(Effects("HDEL h nosuch"), IsEmpty());
  EXPECT_THAT(Effects("HINCRBY h a 1"), ElementsAre("HINCRBY h a 1"));
  EXPECT_THAT(Effects("HINCRBYFLOAT h a 0.5"), ElementsAre("HSET h a 2.5"));
  EXPECT_THAT(Effects("HDEL h a nosuch"), ElementsAre("HDEL h a nosuch"));
  EXPECT_THAT(Effects("HGETALL h"), IsEmpty());
}

TEST_F(HashTest, EncodingsFollowTheThresholdsAndNeverComeBack) {
  const std::string long_value(65, 'x');
  Fill("h", 512);
  Expect({{"OBJECT ENCODING h", "\"listpack\""},
          {"HSET h one more", "1"},
          {"OBJECT ENCODING h", "\"hashtable\""},
          {"HDEL h one", "1"},
          {"OBJECT ENCODING h", "\"hashtable\""},
          {"HSET v f x", "1"}});
  Run("HSET v f " + long_value);
  Expect({{"OBJECT ENCODING v", "\"hashtable\""},
          {"CONFIG SET hash-max-listpack-entries 1", "OK"},
          {"HSET w a 1 b 2", "2"},
          {"OBJECT ENCODING w", "\"hashtable\""}});
}

TEST_F(HashTest, ScansAndPicksWhatIsThere) {
  Expect({{"HSET h a 1 b 2", "2"},
          {"HSCAN h 0", "[\"0\", [\"a\", \"1\", \"b\", \"2\"]]"},
          {"HSCAN h 0 MATCH a* COUNT 1", "[\"0\", [\"a\", \"1\"]]"},
          {"HRANDFIELD h 0", "[]"},
          {"HRANDFIELD absent", "nil"},
          {"HRANDFIELD absent 5", "[]"},
          {"HDEL h a", "1"},
          {"HRANDFIELD h", "\"b\""},
          {"HRANDFIELD h 5", "[\"b\"]"},
          {"HRANDFIELD h 5 withvalues", "[\"b\", \"2\"]"},
          {"HRANDFIELD h -3", "[\"b\", \"b\", \"b\"]"}});
  Fill("large", 2000);
  std::string cursor = "0";
  size_t replies = 0;
  do {
    const std::string reply = Run("HSCAN large " + cursor + " COUNT 100");
    cursor = reply.substr(2, reply.find('"', 2) - 2);
    ++replies;
  } while (cursor != "0" && replies < 100);
  EXPECT_EQ(replies, 20u);
}

TEST_F(HashTest, TransfersTakeLargeOnesAlong) {
  Fill("large", 3000);
  Expect({{"COPY large other", "1"},
          {"HSET other f7 changed", "0"},
          {"HGET large f7", "\"7\""},
          {"RENAME other third", "OK"},
          {"HGET third f7", "\"changed\""},
          {"HLEN third", "3000"},
          {"MOVE third 1", "1"},
          {"PEXPIRE large 5", "1"}});
  EXPECT_EQ(RunInDatabase(1, "HLEN third"), "3000");
  AdvanceMs(5);
  Expect({{"HGET large f7", "nil"}, {"HSET large a 1", "1"}, {"HLEN large", "1"}});
}

TEST_F(HashTest, AWatchedHashThatDidNotChangeLetsExecThrough) {
  const auto other = NewSession();
  Expect({{"HSET h a 1", "1"}, {"WATCH h", "OK"}});
  EXPECT_EQ(RunIn(*other, "HSETNX h a 2"), "0");
  EXPECT_EQ(RunIn(*other, "HDEL h b"), "0");
  Expect({{"MULTI", "OK"}, {"HLEN h", "QUEUED"}, {"EXEC", "[1]"}, {"WATCH h", "OK"}});
  EXPECT_EQ(RunIn(*other, "HSET h a 1"), "0");
  Expect({{"MULTI", "OK"}, {"HLEN h", "QUEUED"}, {"EXEC", "nil-array"}});
}

}  // namespace
}  // namespace holdfast::commands
