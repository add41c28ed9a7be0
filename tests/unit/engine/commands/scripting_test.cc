// EVAL and its kin through the embedded door. What a script may do inside is tested in
// tests/unit/engine/script, what others see of it meanwhile in tests/crash/scripts_test.py.
#include <atomic>
#include <thread>

#include "tests/unit/engine/commands/command_fixture.h"

namespace holdfast::commands {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::StartsWith;

constexpr std::string_view kOneSha = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";  // of "return 1"

class ScriptingTest : public CommandTest {
 protected:
  explicit ScriptingTest(std::vector<std::pair<std::string, std::string>> settings = {})
      : CommandTest(std::move(settings)) {}
};

TEST_F(ScriptingTest, RunsCommandsOnAnyKey) {
  Expect({{"EVAL 'return {KEYS[1],ARGV[1],#KEYS,#ARGV}' 1 k a b", "[\"k\", \"a\", 1, 2]"},
          {"EVAL \"return redis.call('SET',KEYS[1],ARGV[1])\" 1 k v", "OK"},
          {"EVAL \"return redis.call('GET','k')\" 0", "\"v\""},
          {"EVAL \"redis.call('SELECT',1) return redis.call('SET','k','other')\" 0", "OK"},
          {"GET k", "\"v\""},
          {"EVAL \"return redis.call('KEYS','*')\" 0", "[\"k\"]"},
          {"EVAL \"redis.call('FLUSHALL') return redis.call('DBSIZE')\" 0", "0"},
          {"EVAL 'return 1' x", "ERR value is not an integer or out of range"},
          {"EVAL 'return 1' -1", "ERR Number of keys can't be negative"},
          {"EVAL 'return 1' 2 a", "ERR Number of keys can't be greater than number of args"}});
}

TEST_F(ScriptingTest, WhatItDidBeforeItFailedStays) {
  EXPECT_THAT(
      Run("EVAL \"redis.call('SET','a','1') redis.call('INCR','a') "
          "return redis.call('LPUSH','a','x')\" 0"),
      StartsWith("WRONGTYPE Operation against a key holding the wrong kind of value script: "));
  Expect({{"GET a", "\"2\""},
          {"EVAL \"return redis.pcall('LPUSH','a','x').err\" 0",
           "\"WRONGTYPE Operation against a key holding the wrong kind of value\""}});
}

TEST_F(ScriptingTest, KeepsScripts) {
  const std::string sha(kOneSha);
  Expect({{"EVALSHA " + sha + " 0", "NOSCRIPT No matching script. Please use EVAL."},
          {"SCRIPT LOAD 'return 1'", "\"" + sha + "\""},
          {"EVALSHA " + sha + " 0", "1"},
          {"EVALSHA_RO E0E1F9FABFC9D4800C877A703B823AC0578FF8DB 0", "1"},
          {"SCRIPT EXISTS " + sha + " x", "[1, 0]"},
          {"SCRIPT FLUSH", "OK"},
          {"SCRIPT EXISTS " + sha, "[0]"},
          {"SCRIPT FLUSH now", "ERR SCRIPT FLUSH only support SYNC|ASYNC option"},
          {"SCRIPT KILL", "NOTBUSY No scripts in execution right now."},
          {"SCRIPT DEBUG no", "OK"},
          {"SCRIPT DEBUG maybe", "ERR Use SCRIPT DEBUG YES/SYNC/NO"}});
  EXPECT_THAT(Run("SCRIPT HELP"), HasSubstr("EXISTS"));
}

TEST_F(ScriptingTest, ReadersWriteNothing) {
  Run("SET k v");
  Expect({{"EVAL_RO \"return redis.call('GET',KEYS[1])\" 1 k", "\"v\""}});
  EXPECT_THAT(Run("EVAL_RO \"return redis.call('DEL',KEYS[1])\" 1 k"),
              StartsWith("ERR Write commands are not allowed from read-only scripts."));
  EXPECT_THAT(Run("EVAL \"#!lua flags=no-writes\nreturn redis.call('DEL',KEYS[1])\" 1 k"),
              StartsWith("ERR Write commands are not allowed from read-only scripts."));
  Expect({{"GET k", "\"v\""},
          {"EVAL_RO '#!lua\nreturn 1' 0",
           "ERR Can not execute a script with write flag using *_ro command."}});
}

TEST_F(ScriptingTest, HasItsPlaceInTransactions) {
  Expect({{"MULTI", "OK"},
          {"INCR n", "QUEUED"},
          {"EVAL \"return redis.call('INCRBY','n',10)\" 0", "QUEUED"},
          {"INCR n", "QUEUED"},
          {"EXEC", "[1, 11, 12]"},
          {"WATCH n", "OK"},
          {"EVAL \"return redis.call('SET','n','0')\" 0", "OK"},
          {"MULTI", "OK"},
          {"EVAL \"return redis.call('INCR','n')\" 0", "QUEUED"},
          {"EXEC", "nil-array"},
          {"GET n", "\"0\""}});
}

TEST_F(ScriptingTest, AnErrorIsCountedOnce) {
  Run("CONFIG RESETSTAT");
  Run("EVAL \"return redis.pcall('LPUSH',KEYS[1])\" 1 k");
  Run("EVAL \"return redis.call('NOSUCH')\" 0");
  EXPECT_THAT(Run("INFO stats"), HasSubstr("total_error_replies:2"));
}

TEST_F(ScriptingTest, EachErrorInAnArrayIsCountedByItsCode) {
  Run("SET text x");
  Run("CONFIG RESETSTAT");
  Run("EVAL \"return {redis.pcall('INCR','text'), {err='FIRST x'}, {err='SECOND x'}}\" 0");
  Run("EVAL \"return {{err='FIRST x'}, redis.pcall('INCR','text')}\" 0");
  EXPECT_THAT(Run("INFO errorstats"),
              AllOf(HasSubstr("errorstat_ERR:count=2\r"), HasSubstr("errorstat_FIRST:count=2\r"),
                    HasSubstr("errorstat_SECOND:count=1\r")));
  EXPECT_THAT(Run("INFO stats"), HasSubstr("total_error_replies:5"));
}

TEST_F(ScriptingTest, ErrorCodesAreShownAsTheyAre) {
  Run("EVAL \"return {{err='é x'}, {err='a=b x'}, {err='a:b#c x'}}\" 0");
  EXPECT_THAT(Run("INFO errorstats"),
              AllOf(HasSubstr("errorstat_é:count=1\r"), HasSubstr("errorstat_a=b:count=1\r"),
                    HasSubstr("errorstat_a_b_c:count=1\r")));
}

class FullScriptingTest : public ScriptingTest {
 protected:
  FullScriptingTest() : ScriptingTest({{"maxmemory-policy", "noeviction"}}) {}
  void Fill() {
    const auto other = NewSession();  // as the test's own may be in a transaction
    RunIn(*other, "SETRANGE big 2000000 x");
    RunIn(*other, "CONFIG SET maxmemory 1mb");
    EXPECT_THAT(RunIn(*other, "SET more x"), StartsWith("OOM"));
  }
};

TEST_F(FullScriptingTest, WhatNeedsMemoryIsRefusedFromTheStart) {
  Run("SET k v");
  Fill();
  EXPECT_THAT(Run("EVAL \"return redis.call('SET','a','b')\" 0"),
              StartsWith("OOM command not allowed when used memory > 'maxmemory'."));
  Expect({{"EVAL \"return redis.call('GET','k')\" 0", "\"v\""},
          {"EVAL \"return redis.call('DEL','k')\" 0", "1"},
          {"EVAL \"#!lua flags=allow-oom\nreturn redis.call('SET','a','b')\" 0", "OK"}});
  for (const std::string_view call :
       {"EVAL '#!lua\nreturn 1' 0", "EVAL '#!lua\nreturn 1' x", "EVAL_RO '#!lua\nreturn 1' 0"}) {
    EXPECT_EQ(Run(call), "OOM command not allowed when used memory > 'maxmemory'.") << call;
  }
}

TEST_F(FullScriptingTest, ATransactionIsRefusedAsAWhole) {
  const std::string loads_it = "SCRIPT LOAD '#!lua\nreturn 2'";
  const std::string calls_it = "EVALSHA 327e60b78547ebb77ec450ead371d5bd10cbdd69 0";
  Run("SET k v");
  Expect({{"MULTI", "OK"}, {"DEL k", "QUEUED"}, {"EVAL '#!lua\nreturn 1' 0", "QUEUED"}});
  Fill();
  Expect({{"EXEC",
           "EXECABORT Transaction discarded because of: OOM command not allowed when used memory > "
           "'maxmemory'."},
          {"GET k", "\"v\""}});
  Run("CONFIG SET maxmemory 0");
  Expect({{"MULTI", "OK"}, {loads_it, "QUEUED"}, {calls_it, "QUEUED"}});
  Fill();
  EXPECT_THAT(Run("EXEC"), HasSubstr("OOM allow-oom flag is not set on the script"));
}

// Ends a script on another thread that runs until then.
std::string EndOf(DbSession& session, std::string_view script,
                  const std::function<std::string()>& kill) {
  std::string reply;
  std::thread other([&] {
    const std::vector<std::string_view> args = {"EVAL", script, "0"};
    reply = Text(session.Execute(std::span<const std::string_view>(args)));
  });
  while (kill().starts_with("NOTBUSY")) std::this_thread::yield();
  other.join();
  return reply;
}

// Or an element would be in neither list.
TEST_F(FullScriptingTest, WhatWasBegunIsEnded) {
  Run("RPUSH waiting job");
  Fill();
  Expect({{"EVAL \"return redis.call('RPUSH','running',redis.call('LPOP','waiting'))\" 0", "1"},
          {"LRANGE running 0 -1", "[\"job\"]"}});
}

TEST_F(ScriptingTest, DoesNotWaitInside) {
  Expect({{"EVAL \"return redis.call('BLPOP','none',0)\" 0", "nil"},
          {"EVAL \"return redis.call('WAIT',1,0)\" 0", "0"},
          {"EVAL \"return redis.call('WAITAOF',0,1,0)\" 0", "[0, 0]"}});
}

TEST_F(ScriptingTest, SeesOneTime) {
  Expect(
      {{"EVAL \"local a = redis.call('TIME') for i = 1, 1e6 do end "
        "local b = redis.call('TIME') return a[2] == b[2]\" 0",
        "1"}});
}

TEST_F(ScriptingTest, EndsWhenItIsKilled) {
  const auto other = NewSession();
  const auto kill = [&] { return Run("SCRIPT KILL"); };
  EXPECT_THAT(EndOf(*other, "while true do end", kill), HasSubstr("Script killed by user"));
  EXPECT_THAT(EndOf(*other, "while true do pcall(redis.call, 'GET', 'k') end", kill),
              HasSubstr("Script killed by user"));
  EXPECT_EQ(Run("EVAL 'return 1' 0"), "1");
}

}  // namespace
}  // namespace holdfast::commands
