// FUNCTION and FCALL through the embedded door. What a library may do is tested in
// tests/unit/engine/script, what becomes of libraries over restarts in
// tests/unit/engine/persistence/kept_functions_test.cc.
#include <fmt/core.h>

#include "tests/unit/engine/commands/command_fixture.h"

namespace holdfast::commands {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

constexpr std::string_view kCounter =
    "FUNCTION LOAD \"#!lua name=counter\n"
    "redis.register_function('add', function(keys, args) "
    "return redis.call('INCRBY', keys[1], args[1]) end)\n"
    "redis.register_function{function_name='get', description='reads', flags={'no-writes'}, "
    "callback=function(keys) return redis.call('GET', keys[1]) end}\"";

class FunctionTest : public CommandTest {};

TEST_F(FunctionTest, CallsWhatWasLoaded) {
  Expect(
      {{kCounter, "\"counter\""},
       {"FCALL add 1 n 5", "5"},
       {"FCALL ADD 1 n 5", "10"},
       {"FCALL get 1 n", "\"10\""},
       {"FCALL_RO get 1 n", "\"10\""},
       {"FCALL_RO add 1 n 5", "ERR Can not execute a script with write flag using *_ro command."},
       {"FCALL none 0", "ERR Function not found"},
       {"FCALL none x", "ERR Function not found"},
       {"FCALL add x", "ERR Bad number of keys provided"},
       {"FCALL add -1", "ERR Number of keys can't be negative"},
       {"FCALL add 2 n", "ERR Number of keys can't be greater than number of args"}});
  EXPECT_THAT(Run("EVAL \"return redis.call('FCALL', 'add', 1, 'n', 1)\" 0"),
              StartsWith("ERR This Redis command is not allowed from script"));
}

TEST_F(FunctionTest, LoadsListsAndDeletes) {
  Run(kCounter);
  EXPECT_THAT(Run(kCounter), StartsWith("ERR Library 'counter' already exists"));
  Expect({{"FUNCTION LOAD REPLACE \"#!lua name=counter\n"
           "redis.register_function('one', function() return 1 end)\"",
           "\"counter\""},
          {"FCALL add 1 n 5", "ERR Function not found"},
          {"FCALL one 0", "1"},
          {"FUNCTION LIST",
           "[{\"library_name\": \"counter\", \"engine\": \"LUA\", \"functions\": "
           "[{\"name\": \"one\", \"description\": nil, \"flags\": ~[]}]}]"},
          {"FUNCTION LIST LIBRARYNAME C*",
           "[{\"library_name\": \"counter\", \"engine\": \"LUA\", "
           "\"functions\": [{\"name\": \"one\", \"description\": "
           "nil, \"flags\": ~[]}]}]"},
          {"FUNCTION LIST LIBRARYNAME x*", "[]"},
          {"FUNCTION LIST LIBRARYNAME", "ERR library name argument was not given"},
          {"FUNCTION LIST what", "ERR Unknown argument what"},
          {"FUNCTION DELETE none", "ERR Library not found"},
          {"FUNCTION DELETE counter", "OK"},
          {"FUNCTION LIST", "[]"},
          {"FUNCTION LOAD what code", "ERR Unknown option given: what"}});
  Run(kCounter);
  EXPECT_THAT(Run("FUNCTION LIST WITHCODE"), HasSubstr("\"library_code\": \"#!lua name=counter"));
  Expect({{"FUNCTION FLUSH now", "ERR FUNCTION FLUSH only supports SYNC|ASYNC option"},
          {"FUNCTION FLUSH ASYNC", "OK"},
          {"FUNCTION LIST", "[]"},
          {"FLUSHALL", "OK"}});
  EXPECT_THAT(Run("FUNCTION FLUSH SYNC now"), StartsWith("ERR unknown subcommand or wrong number"));
}

TEST_F(FunctionTest, KeysComeAndGoWithoutThem) {
  Run(kCounter);
  Expect({{"FCALL add 1 n 5", "5"}, {"FLUSHALL", "OK"}, {"FCALL add 1 n 1", "1"}});
}

TEST_F(FunctionTest, CountsThem) {
  Run(kCounter);
  Expect({{"FUNCTION STATS",
           "{\"running_script\": nil, \"engines\": {\"LUA\": {\"libraries_count\": 1, "
           "\"functions_count\": 2}}}"},
          {"FUNCTION KILL", "NOTBUSY No scripts in execution right now."}});
  EXPECT_THAT(Run("INFO memory"), HasSubstr("number_of_functions:2\r\nnumber_of_libraries:1\r\n"));
  EXPECT_THAT(Run("FUNCTION HELP"), HasSubstr("RESTORE"));
}

TEST_F(FunctionTest, HaveTheirPlaceInTransactions) {
  Expect({{"MULTI", "OK"},
          {kCounter, "QUEUED"},
          {"FCALL add 1 n 5", "QUEUED"},
          {"FUNCTION DELETE counter", "QUEUED"},
          {"FCALL add 1 n 5", "QUEUED"},
          {"EXEC", "[\"counter\", 5, OK, ERR Function not found]"},
          {"GET n", "\"5\""}});
}

class DumpedFunctionTest : public FunctionTest {
 protected:
  // With each byte as \xHH, to be typed again.
  std::string Dumped() {
    const Reply reply = NewSession()->Execute({"FUNCTION", "DUMP"});
    std::string text;
    for (const char byte : reply.text) text += fmt::format("\\x{:02x}", static_cast<uint8_t>(byte));
    return text;
  }
  std::string Restore(const std::string& payload, std::string_view policy = "") {
    return Run(fmt::format("FUNCTION RESTORE \"{}\" {}", payload, policy));
  }
};

TEST_F(DumpedFunctionTest, ComeBack) {
  Run(kCounter);
  const std::string payload = Dumped();
  EXPECT_EQ(Restore(payload), "ERR Library counter already exists");
  EXPECT_EQ(Restore(payload, "REPLACE"), "OK");
  Run("FUNCTION LOAD \"#!lua name=other\nredis.register_function('f', function() end)\"");
  EXPECT_EQ(Restore(payload, "FLUSH"), "OK");
  Expect({{"FCALL f 0", "ERR Function not found"}, {"FCALL add 1 n 5", "5"}});
  Run("FUNCTION FLUSH");
  EXPECT_EQ(Restore(payload, "append"), "OK");
  EXPECT_EQ(Restore(payload, "what"),
            "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
  EXPECT_EQ(Restore("abc"), "ERR DUMP payload version or checksum are wrong");
  Expect({{"FCALL get 1 n", "\"5\""}});
}

// By redis-server 7.0.15: FUNCTION DUMP with the library below.
constexpr std::string_view kOfRedis =
    "\\xf5\\x40\\x42\\x23\\x21\\x6c\\x75\\x61\\x20\\x6e\\x61\\x6d\\x65\\x3d\\x6c\\x0a\\x72"
    "\\x65\\x64\\x69\\x73\\x2e\\x72\\x65\\x67\\x69\\x73\\x74\\x65\\x72\\x5f\\x66\\x75\\x6e"
    "\\x63\\x74\\x69\\x6f\\x6e\\x28\\x27\\x66\\x27\\x2c\\x20\\x66\\x75\\x6e\\x63\\x74\\x69"
    "\\x6f\\x6e\\x28\\x29\\x20\\x72\\x65\\x74\\x75\\x72\\x6e\\x20\\x37\\x20\\x65\\x6e\\x64"
    "\\x29\\x0a\\x00\\xfa\\x0c\\x0b\\x51\\x23\\x41\\x65\\x72";

TEST_F(DumpedFunctionTest, AreRedisOwn) {
  constexpr std::string_view kCode =
      "#!lua name=l\nredis.register_function('f', function() return 7 end)";
  ASSERT_EQ(Run(fmt::format("FUNCTION LOAD \"{}\"", kCode)), "\"l\"");
  const std::string payload = Dumped();
  EXPECT_EQ(Restore(std::string(kOfRedis), "FLUSH"), "OK");
  Expect({{"FCALL f 0", "7"}});
  EXPECT_EQ(payload, kOfRedis);
}

}  // namespace
}  // namespace holdfast::commands
