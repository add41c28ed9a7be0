// Fields of hashes that expire: replies and errors as Valkey 9.1 gives them, what readers and
// writers make of fields that are due, and what is logged.
#include <fmt/core.h>

#include "memtable/rdb/payload.h"
#include "tests/unit/engine/commands/command_fixture.h"
#include "tests/unit/engine/commands/error_texts.h"

namespace holdfast::commands {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

constexpr char kWrongNumber[] =
    "ERR numfields should be greater than 0 and match the provided number of fields";

class HashExpiryTest : public CommandTest {
 protected:
  // What is due stays until somebody changes it.
  HashExpiryTest() { Run("DEBUG SET-ACTIVE-EXPIRE 0"); }
};

TEST_F(HashExpiryTest, FieldsGetTimesAndLoseThem) {
  Expect({{"HSET h a 1 b 2 c 3", "3"},
          {"HEXPIRE h 10 FIELDS 2 a nosuch", "[1, -2]"},
          {"HPEXPIRE h 2600 FIELDS 1 b", "[1]"},
          {"HTTL h FIELDS 4 a b c nosuch", "[10, 3, -1, -2]"},
          {"HPTTL h FIELDS 2 a b", "[10000, 2600]"},
          {"HEXPIRETIME h FIELDS 2 a c", "[1700000010, -1]"},
          {"HPEXPIRETIME h FIELDS 1 b", "[1700000002600]"},
          {"HPERSIST h FIELDS 3 a c nosuch", "[1, -1, -2]"},
          {"HTTL h FIELDS 1 a", "[-1]"},
          {"HEXPIREAT h 1800000000 FIELDS 1 a", "[1]"},
          {"HPEXPIREAT h 1800000000007 FIELDS 1 c", "[1]"},
          {"HPEXPIRETIME h FIELDS 2 a c", "[1800000000000, 1800000000007]"},
          {"HEXPIRE absent 10 FIELDS 2 a b", "[-2, -2]"},
          {"HTTL absent FIELDS 1 a", "[-2]"},
          {"HPERSIST absent FIELDS 1 a", "[-2]"},
          {"EXISTS absent", "0"}});
}

// Of a large hash the times stand in an order that doubles have, which do not tell these apart.
TEST_F(HashExpiryTest, TheFirstOfVeryDistantTimesIsFound) {
  // DUMP would cap these times, so the payload is encoded here.
  const auto each = [](const memtable::TakeItem& take) {
    for (int i = 0; i < 600; ++i) {
      const UnixMs expiry_ms = i >= 1 && i <= 3 ? INT64_MAX - (i - 1) : memtable::kNoExpiry;
      const std::string name = "f" + std::to_string(i);
      static_cast<void>(take({.name = name, .value = "v", .expiry_ms = expiry_ms}));
    }
  };
  const memtable::CollectionForm form{
      .type = memtable::ValueType::kHash, .items = 600, .first_expiry_ms = INT64_MAX - 2};
  std::string payload;
  for (const char byte : memtable::EncodeCollectionPayload(form, each))
    payload += fmt::format("\\x{:02x}", static_cast<uint8_t>(byte));
  EXPECT_EQ(Run("RESTORE copy 0 \"" + payload + "\""), "OK");
  Expect({{"HLEN copy", "600"},
          {"HPEXPIRETIME copy FIELDS 4 f1 f2 f3 f4",
           "[9223372036854775807, 9223372036854775806, 9223372036854775805, -1]"}});
}

TEST_F(HashExpiryTest, DumpCapsTimesThatRedisWouldRefuse) {
  Run("HSET h a 1 b 2 c 3");
  Run("HPEXPIREAT h 70368744177664 FIELDS 1 a");
  Run("HPEXPIREAT h 70368744177662 FIELDS 1 b");
  EXPECT_EQ(Run("RESTORE copy 0 " + Run("DUMP h")), "OK");
  Expect({{"HPEXPIRETIME copy FIELDS 3 a b c", "[70368744177663, 70368744177662, -1]"},
          {"HPEXPIRETIME h FIELDS 1 a", "[70368744177664]"}});
}

TEST_F(HashExpiryTest, ConditionsCompareWithTheTimeThatIsThere) {
  Expect({{"HSET h a 1 b 2", "2"},
          {"HEXPIRE h 10 XX FIELDS 1 a", "[0]"},
          {"HEXPIRE h 10 GT FIELDS 1 a", "[0]"},
          {"HEXPIRE h 10 NX FIELDS 1 a", "[1]"},
          {"HEXPIRE h 20 NX FIELDS 1 a", "[0]"},
          {"HEXPIRE h 20 XX GT FIELDS 2 a b", "[1, 0]"},
          {"HEXPIRE h 30 lt FIELDS 2 a b", "[0, 1]"},
          {"HEXPIRE h 0 GT FIELDS 1 a", "[0]"},
          {"HEXPIRE h 10 NX XX FIELDS 1 a",
           "ERR NX and XX, GT or LT options at the same time are not compatible"},
          {"HEXPIRE h 10 GT LT FIELDS 1 a",
           "ERR GT and LT options at the same time are not compatible"},
          {"HEXPIRE h 10 nonsense FIELDS 1 a", "ERR Unsupported option nonsense"}});
}

TEST_F(HashExpiryTest, AWrongArgumentIsNamedInValkeysOrder) {
  Expect({{"SET s x", "OK"},
          {"HSET h a 1", "1"},
          {"HEXPIRE h 10 FIELDS 2 a", kWrongNumber},
          {"HEXPIRE h 10 FIELDS 0 a", kWrongNumber},
          {"HEXPIRE h 10 FIELDS x a", kNotIntegerText},
          {"HEXPIRE h 10 nonsense and more", kWrongNumber},
          {"HEXPIRE h x FIELDS 2 a", kWrongNumber},
          {"HEXPIRE s x FIELDS 1 a", kNotIntegerText},
          {"HEXPIRE s -1 FIELDS 1 a", "ERR invalid expire time in 'hexpire' command"},
          {"HPEXPIRE h 9223372036854775807 FIELDS 1 a",
           "ERR invalid expire time in 'hpexpire' command"},
          {"HPEXPIREAT h 9223372036854775807 FIELDS 1 a", "[1]"},
          {"HEXPIRE s 10 FIELDS 1 a", kWrongTypeText},
          {"HTTL s FIELDS 2 a", kSyntaxText},
          {"HTTL s nonsense 1 a", kSyntaxText},
          {"HTTL s FIELDS 1 a", kWrongTypeText},
          {"HPERSIST s FIELDS 2 a", kWrongNumber},
          {"HPERSIST s nonsense 1 a", kSyntaxText},
          {"HPERSIST s FIELDS 1 a", kWrongTypeText},
          {"HGETDEL s FIELDS 2 a", kWrongNumber},
          {"HGETDEL s FIELDS 1 a", kWrongTypeText},
          {"HGETEX s EX FIELDS 1 a", kSyntaxText},
          {"HGETEX s EX 10 PX 10 FIELDS 1 a", kSyntaxText},
          {"HGETEX s KEEPTTL FIELDS 1 a", kSyntaxText},
          {"HGETEX s EX x FIELDS 1 a", kWrongTypeText},
          {"HGETEX absent EX x FIELDS 1 a", kNotIntegerText},
          {"HSETEX s PERSIST FIELDS 1 a 1", kSyntaxText},
          {"HSETEX s NX XX FIELDS 1 a 1", kSyntaxText},
          {"HSETEX s FNX FXX FIELDS 1 a 1", kSyntaxText},
          {"HSETEX s EX x FIELDS 1 a 1", kWrongTypeText},
          {"HSETEX h FIELDS 1 a 1 b", kWrongNumber},
          {"HSETEX absent XX EX x FIELDS 1 a 1", "0"},
          {"HSETEX absent FXX EX x FIELDS 1 a 1", kNotIntegerText}});
}

TEST_F(HashExpiryTest, APastTimeDeletesAtOnce) {
  Expect({{"HSET h a 1 b 2 c 3 d 4", "4"},
          {"HPEXPIREAT h 1 FIELDS 3 a a nosuch", "[2, -2, -2]"},
          {"HGETEX h PXAT 1 FIELDS 2 b b", "[\"2\", nil]"},
          {"HSETEX h PXAT 1 FIELDS 2 c 7 new 8", "1"},
          {"HGETALL h", "{\"d\": \"4\"}"},
          {"HEXPIRE h 0 FIELDS 1 d", "[2]"},
          {"EXISTS h", "0"},
          {"HSETEX h EX 0 FIELDS 1 d 4", "1"},
          {"EXISTS h", "0"}});
}

TEST_F(HashExpiryTest, ReadsAndSetsWithATime) {
  Expect({{"HSETEX h EX 10 FIELDS 2 a 1 b 2", "1"},
          {"HGETEX h FIELDS 2 a nosuch", "[\"1\", nil]"},
          {"HTTL h FIELDS 2 a b", "[10, 10]"},
          {"HGETEX h PERSIST FIELDS 1 a", "[\"1\"]"},
          {"HGETEX h EX 20 FIELDS 2 b nosuch", "[\"2\", nil]"},
          {"HTTL h FIELDS 2 a b", "[-1, 20]"},
          {"HSETEX h KEEPTTL FIELDS 3 a 3 b 4 c 5", "1"},
          {"HTTL h FIELDS 3 a b c", "[-1, 20, -1]"},
          {"HSETEX h FNX FIELDS 2 c 6 new 7", "0"},
          {"HSETEX h FXX FIELDS 2 c 6 new 7", "0"},
          {"HSETEX h FXX FIELDS 2 b 6 c 7", "1"},
          {"HTTL h FIELDS 1 b", "[-1]"},
          {"HSETEX h NX FIELDS 1 c 8", "0"},
          {"HSETEX h XX FIELDS 1 c 8", "1"},
          {"HGETDEL h FIELDS 3 c c nosuch", "[\"8\", nil, nil]"},
          {"HGETDEL h FIELDS 2 a b", "[\"3\", \"6\"]"},
          {"HGETDEL h FIELDS 1 a", "[nil]"},
          {"EXISTS h", "0"}});
}

TEST_F(HashExpiryTest, OnlyCountingKeepsTheTime) {
  Expect({{"HSETEX h EX 10 FIELDS 5 a 1 b 1.5 c 3 d 4 e 5", "1"},
          {"HINCRBY h a 1", "2"},
          {"HINCRBYFLOAT h b 1", "\"2.5\""},
          {"HSET h c 1", "0"},
          {"HMSET h d 1", "OK"},
          {"HSETNX h e 1", "0"},
          {"HTTL h FIELDS 5 a b c d e", "[10, 10, -1, -1, 10]"},
          {"COPY h copied", "1"},
          {"RENAME copied named", "OK"},
          {"HTTL named FIELDS 5 a b c d e", "[10, 10, -1, -1, 10]"},
          {"OBJECT ENCODING h", "\"hashtable\""},
          {"HPERSIST h FIELDS 3 a b e", "[1, 1, 1]"},
          {"OBJECT ENCODING h", "\"hashtable\""}});
}

// All who only read, of a small and of a large hash.
TEST_F(HashExpiryTest, ReadersPassOverWhatIsDue) {
  for (const int others : {1, 1000}) {
    std::string fill = "HSET h";
    for (int i = 0; i < others; ++i) fill += " other" + std::to_string(i) + " 7";
    Run("DEL h");
    Run(fill);
    Run("HSET h due x left y");
    Run("HPEXPIRE h 100 FIELDS 1 due");
    AdvanceMs(100);
    const std::string left = std::to_string(others + 1);
    EXPECT_EQ(Run("HLEN h"), left);
    for (const std::string_view line :
         {"HGET h due", "HMGET h due left", "HEXISTS h due", "HSTRLEN h due", "HTTL h FIELDS 1 due",
          "HGETEX h FIELDS 1 due"}) {
      EXPECT_THAT(Run(line), testing::AnyOf("nil", "[nil, \"y\"]", "0", "[-2]", "[nil]")) << line;
    }
    for (const std::string line : {"HGETALL h", "HKEYS h", "HVALS h", "HSCAN h 0 COUNT 100000",
                                   "HRANDFIELD h 100000", "HRANDFIELD h -20000"}) {
      const std::string reply = Run(line);
      EXPECT_EQ(reply.find("due"), std::string::npos) << line;
      EXPECT_EQ(reply.find("\"x\""), std::string::npos) << line;
      EXPECT_NE(reply.find("\"left\"") == std::string::npos, line != "HVALS h") << line;
    }
    Run("SADD set due left");
    EXPECT_EQ(Run("SORT set BY nosort GET h->due"), "[nil, nil]");
  }
}

TEST_F(HashExpiryTest, AHashWithoutOtherFieldsIsGone) {
  Expect({{"HSETEX h PX 100 FIELDS 2 a 1 b 2", "1"}, {"SADD s x", "1"}});
  AdvanceMs(100);
  Expect({{"EXISTS h", "0"},
          {"TYPE h", "none"},
          {"HLEN h", "0"},
          {"HGETALL h", "{}"},
          {"HRANDFIELD h", "nil"},
          {"KEYS *", "[\"s\"]"},
          {"SCAN 0", "[\"0\", [\"s\"]]"},
          {"COPY h g", "0"},
          {"RENAME h g", "ERR no such key"},
          {"SADD h member", "1"}});
}

TEST_F(HashExpiryTest, LogsWhatItCameTo) {
  Run("HSET h a 1 b 2 c 3 d 4");
  EXPECT_THAT(Effects("HEXPIRE h 10 FIELDS 3 a nosuch b"),
              ElementsAre("HPEXPIREAT h 1700000010000 FIELDS 2 a b"));
  EXPECT_THAT(Effects("HEXPIRE h 10 GT FIELDS 1 c"), IsEmpty());
  EXPECT_THAT(Effects("HEXPIREAT h 1 FIELDS 2 a nosuch"), ElementsAre("HDEL h a"));
  EXPECT_THAT(Effects("HPERSIST h FIELDS 1 b"), ElementsAre("HPERSIST h FIELDS 1 b"));
  EXPECT_THAT(Effects("HPERSIST h FIELDS 1 b"), IsEmpty());
  EXPECT_THAT(Effects("HGETEX h PX 5 FIELDS 2 b c"),
              ElementsAre("HPEXPIREAT h 1700000000005 FIELDS 2 b c"));
  EXPECT_THAT(Effects("HGETEX h FIELDS 1 b"), IsEmpty());
  EXPECT_THAT(Effects("HGETEX h PERSIST FIELDS 2 b d"), ElementsAre("HPERSIST h FIELDS 1 b"));
  EXPECT_THAT(Effects("HSETEX h EX 10 FIELDS 1 b 5"),
              ElementsAre("HSET h b 5", "HPEXPIREAT h 1700000010000 FIELDS 1 b"));
  EXPECT_THAT(Effects("HSETEX h KEEPTTL FIELDS 2 b 6 d 7"),
              ElementsAre("HSET h b 6 d 7", "HPEXPIREAT h 1700000010000 FIELDS 1 b"));
  EXPECT_THAT(Effects("HINCRBYFLOAT h b 0.5"),
              ElementsAre("HSET h b 6.5", "HPEXPIREAT h 1700000010000 FIELDS 1 b"));
  EXPECT_THAT(Effects("HSETEX h EX 0 FIELDS 2 b 5 nosuch 6"), ElementsAre("HDEL h b"));
  EXPECT_THAT(Effects("HSETEX h EX 0 FIELDS 1 nosuch 6"), IsEmpty());
  EXPECT_THAT(Effects("HGETDEL h FIELDS 2 d nosuch"), ElementsAre("HDEL h d"));
}

// The log says first that it is gone, or its replay would see it.
TEST_F(HashExpiryTest, AWriterErasesWhatItMeetsThatIsDue) {
  const auto fill = [this] {
    Run("DEL h");
    Run("HSET h left 1 n 5");
    Run("HPEXPIRE h 100 FIELDS 1 n");
    AdvanceMs(100);
  };
  const struct {
    std::string_view command;
    std::string_view reply;
  } writers[] = {{"HSET h n 1 n 2", "1"},
                 {"HSETNX h n 1", "1"},
                 {"HINCRBY h n 1", "1"},
                 {"HINCRBYFLOAT h n 1", "\"1\""},
                 {"HDEL h n", "0"},
                 {"HGETDEL h FIELDS 1 n", "[nil]"},
                 {"HEXPIRE h 10 FIELDS 1 n", "[-2]"},
                 {"HPERSIST h FIELDS 1 n", "[-2]"},
                 {"HGETEX h EX 10 FIELDS 1 n", "[nil]"},
                 {"HSETEX h FNX FIELDS 1 n 1", "1"}};
  for (const auto& [command, reply] : writers) {
    fill();
    EXPECT_EQ(Run(command), reply);
    EXPECT_EQ(Run("HGET h left"), "\"1\"");
    fill();
    const std::vector<std::string> effects = Effects(command);
    ASSERT_FALSE(effects.empty()) << command;
    EXPECT_EQ(effects.front(), "before: HDEL h n") << command;
    EXPECT_EQ(effects.size() > 1, reply != "0" && reply[0] != '[') << command;
  }
  fill();
  EXPECT_THAT(Effects("HSET h other 1"), ElementsAre("HSET h other 1")) << "it meets none";
}

TEST_F(HashExpiryTest, ReplayExpiresNothingByItself) {
  EXPECT_EQ(Replay("HSET h a 1 b 2"), "");
  EXPECT_EQ(Replay("HPEXPIREAT h 5 FIELDS 1 a"), "");
  EXPECT_EQ(Replay("HSETNX h a 3"), "");
  EXPECT_EQ(Replay("HINCRBY h a 1"), "");
  Expect({{"HGET h a", "nil"}, {"HLEN h", "1"}});
  EXPECT_EQ(Replay("HPEXPIREAT h 1800000000000 FIELDS 1 a"), "");
  EXPECT_EQ(Run("HGET h a"), "\"2\"");
  EXPECT_EQ(Replay("HSETEX h PXAT 5 FIELDS 1 c 3"), "");
  EXPECT_EQ(Replay("HPERSIST h FIELDS 1 c"), "");
  EXPECT_EQ(Run("HGET h c"), "\"3\"");
}

// What one command dumps the next restores, whoever wrote it.
TEST_F(HashExpiryTest, DumpsKeepTheTimes) {
  Expect({{"HSET h a 1 b two c 3 due 4", "4"},
          {"HPEXPIREAT h 4000000000000 FIELDS 1 a", "[1]"},
          {"HPEXPIREAT h 4000000000300 FIELDS 1 b", "[1]"},
          {"HPEXPIRE h 100 FIELDS 1 due", "[1]"}});
  AdvanceMs(100);
  std::string payload = Run("DUMP h");
  EXPECT_EQ(payload.substr(0, 5), "\"\\x18") << payload;
  const auto restore = [this](std::string_view bytes) {
    EXPECT_EQ(Run("RESTORE r 0 " + std::string(bytes) + " REPLACE"), "OK") << bytes;
    return Run("HPEXPIRETIME r FIELDS 4 a b c due");
  };
  EXPECT_EQ(restore(payload), "[4000000000000, 4000000000300, -1, -2]");
  // Of redis-server 8.0 (a listpack, a table) and of valkey-server 9.1.
  const std::string_view others[] = {
      "\"\\x19\\x00\\x40\\x94\\x52\\xa3\\x03\\x00\\x00\\xc3\\x2c\\x31\\x11\\x31\\x00\\x00\\x00\\x09"
      "\\x00\\x81\\x61\\x02\\x01\\x01\\xf4\\x00\\x40\\x94\\x52\\xa3\\x03\\x20\\x0f\\x07\\x81\\x62"
      "\\x02\\x16\\x01\\xf4\\x2c\\x41\\xc0\\x0e\\x03\\x63\\x02\\x85\\x78\\x40\\x00\\x03\\x06\\x00"
      "\\x01\\xff\\x0c\\x00\\xbe\\xdf\\xa4\\x6f\\x16\\x5d\\x00\\x22\"",
      "\"\\x18\\x00\\x40\\x94\\x52\\xa3\\x03\\x00\\x00\\x03\\x00\\x01\\x63\\x05\\x78\\x78\\x78\\x78"
      "\\x78\\x41\\x2d\\x01\\x62\\xc0\\x16\\x01\\x01\\x61\\xc0\\x01\\x0c\\x00\\x92\\xb7\\x6d\\xbe"
      "\\x3f\\xac\\xb9\\x9c\"",
      "\"\\x16\\x03\\x01\\x61\\xc0\\x01\\x00\\x40\\x94\\x52\\xa3\\x03\\x00\\x00\\x01\\x62\\xc0\\x16"
      "\\x2c\\x41\\x94\\x52\\xa3\\x03\\x00\\x00\\x01\\x63\\x05\\x78\\x78\\x78\\x78\\x78\\xff\\xff"
      "\\xff\\xff\\xff\\xff\\xff\\xff\\x50\\x00\\x19\\xfa\\x68\\x21\\x29\\x3c\\x80\\xd6\""};
  for (const std::string_view other : others) {
    EXPECT_EQ(restore(other), "[4000000000000, 4000000000300, -1, -2]");
    EXPECT_EQ(Run("HMGET r a b c"), "[\"1\", \"22\", \"xxxxx\"]");
  }
}

}  // namespace
}  // namespace holdfast::commands
