// Scripts in a store whose disk or memory is full, or whose keys are cold.
#include <fmt/core.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "engine/support/digest.h"
#include "holdfast/db.h"
#include "tests/unit/aof/small_disk.h"
#include "tests/unit/engine/cold_store_fixture.h"
#include "tests/unit/engine/engine_fixture.h"
#include "tests/unit/engine/parking_client.h"

namespace holdfast::engine_test {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

// The parameter is the code of the error: MAXDISK above max-disk, MISCONF on a full disk.
class ScriptsWithoutDiskSpace : public testing::TestWithParam<std::string> {
 protected:
  void SetUp() override {
    const Settings settings{{"appendfsync", "always"}, {"save", ""}};
    if (GetParam() == "MAXDISK") {  // max-disk measures real files
      auto opened = Db::Open({.directory = folder_.string(), .settings = settings});
      ASSERT_TRUE(opened) << opened.error().message;
      db_ = std::move(*opened);
    } else {
      db_ = MustOpen(small_, settings);
    }
    session_ = db_->NewSession();
    Run("MSET a 1 b 2 c 3 d 4");
    Run("RPUSH jobs 1 2 3 4");
    ASSERT_EQ(Run({"FUNCTION", "LOAD",
                   "#!lua name=lib\nredis.register_function('call', function(keys, args) "
                   "return redis.call(unpack(args)) end)"}),
              "lib");
  }
  void TearDown() override {
    session_.reset();
    db_.reset();
    std::filesystem::remove_all(folder_);
  }
  void FillDisk() {
    if (GetParam() == "MAXDISK") {
      std::ofstream(folder_ / "appendonlydir" / "ballast") << std::string(2 << 20, 'x');
      ASSERT_EQ(Run("CONFIG SET max-disk 1mb"), "OK");
    } else {
      small_.set_capacity(0);
    }
    ASSERT_TRUE(Eventually(
        [&] { return Run("SET more " + std::string(1000, 'x')).starts_with(GetParam()); }));
  }
  std::string Run(std::string_view line) { return Execute(*session_, line); }
  std::string Run(const Command& words) { return Text(Execute(*session_, words)); }
  std::string Eval(const std::string& script) { return Run({"EVAL", script, "0"}); }

  const std::filesystem::path folder_ =
      std::filesystem::temp_directory_path() / fmt::format("holdfast-scripts-{}", getpid());
  sim::SimulatedFileSystem disk_;
  aof::SmallDisk small_{disk_, uint64_t{16} << 20};
  std::unique_ptr<Db> db_;
  std::unique_ptr<DbSession> session_;
};

TEST_P(ScriptsWithoutDiskSpace, EachCalledCommandIsJudged) {
  FillDisk();
  EXPECT_EQ(Eval("if redis.call('GET', 'a') == '1' then return redis.call('DEL', 'a') end"), "1");
  EXPECT_EQ(Eval("#!lua\nreturn redis.call('LPOP', 'jobs')"), "1");
  EXPECT_EQ(Run("FCALL call 0 UNLINK b"), "1");
  EXPECT_THAT(Run("FCALL call 0 SET e 5"), StartsWith(GetParam()));
  for (const std::string first : {"'DEL', 'absent'", "'PUBLISH', 'news', 'x'"}) {
    EXPECT_THAT(Eval("redis.call(" + first + ") return redis.call('SET', 'e', 5)"),
                StartsWith(GetParam()));
  }
  EXPECT_EQ(Run("EXISTS a b e"), "0");
  EXPECT_EQ(Run("FCALL call 0 EXPIRE d 100").substr(0, 7), Run("EXPIRE d 100").substr(0, 7));
  Run("MULTI");
  Run("RPOP jobs");
  Run("FCALL call 0 DEL d");
  EXPECT_EQ(Run("EXEC"), "4,1");
  EXPECT_EQ(Run("FUNCTION DELETE lib"), "OK");
  EXPECT_EQ(Run("FUNCTION FLUSH"), "OK");
  if (GetParam() == "MAXDISK") return;
  const std::string live = StateOf(*db_);
  EXPECT_EQ(StateOf(*MustOpen(*disk_.AfterPowerCut({.operation = disk_.operations()}))), live);
}

TEST_P(ScriptsWithoutDiskSpace, AddedCommandsAreJudgedAlike) {
  ASSERT_TRUE(
      db_->AddCommand({.name = "relay", .arity = -2, .flags = {"write"}},
                      [](CommandCall& call) { call.Answer(call.Run(call.args().subspan(1))); }));
  FillDisk();
  EXPECT_EQ(Run("RELAY DEL a"), "1");
  EXPECT_EQ(Run("FCALL call 0 RELAY DEL b"), "1");
  EXPECT_THAT(Run("RELAY SET e 5"), StartsWith(GetParam()));
  Run("MULTI");
  EXPECT_EQ(Run("RELAY DEL c"), "QUEUED");
  EXPECT_EQ(Run("EXEC"), "1");
}

TEST_P(ScriptsWithoutDiskSpace, AScriptThatMovesItemsLosesNone) {
  FillDisk();
  EXPECT_EQ(Eval("return redis.call('RPUSH', 'active', redis.call('LPOP', 'jobs'))"), "1");
  EXPECT_EQ(Run("LRANGE active 0 -1"), "1");
  EXPECT_EQ(Run("LRANGE jobs 0 -1"), "2,3,4");
  EXPECT_EQ(Eval("redis.call('DEL', 'a') return redis.call('SET', 'a', 'new')"), "OK");
  EXPECT_THAT(Eval("redis.call('LPOP', 'absent') return redis.call('RPUSH', 'active', 'x')"),
              StartsWith(GetParam()));
}

TEST_P(ScriptsWithoutDiskSpace, WhatHasChangedAnythingRunsToItsEnd) {
  FillDisk();
  const std::string push = "return redis.call('RPUSH', 'orders', 'x')";
  // A full volume refuses the first step, and the limit refuses neither.
  const bool is_limit = GetParam() == "MAXDISK";
  for (const std::string first : {"'RENAME', 'a', 'order'", "'EXPIRE', 'b', 1000"}) {
    const std::string reply = Eval(fmt::format("redis.call({}) {}", first, push));
    EXPECT_EQ(reply.starts_with(GetParam()), !is_limit) << reply;
  }
  EXPECT_EQ(Run("LLEN orders"), is_limit ? "2" : "0");
  EXPECT_EQ(Run("EXISTS order"), is_limit ? "1" : "0");
  Run("MULTI");
  Run("LPOP jobs");
  Run({"EVAL", push, "0"});
  EXPECT_EQ(Run("EXEC"), is_limit ? "1,3" : "1,1");
  EXPECT_THAT(Eval(push), StartsWith(GetParam()));
}

INSTANTIATE_TEST_SUITE_P(Each, ScriptsWithoutDiskSpace, testing::Values("MAXDISK", "MISCONF"));

class CachedScripts : public testing::Test {
 protected:
  // Each text takes about 2 KB with its compiled form.
  static std::string TextNumber(int number) {
    return fmt::format("return #'{}{}'", std::string(500, 'x'), number);
  }
  static std::string ShaOf(std::string_view text) {
    std::string sha;
    for (const uint8_t byte : Sha1(text)) sha += fmt::format("{:02x}", byte);
    return sha;
  }
  void EvalNumbers(int first, int end, const std::string& command = "EVAL") {
    for (int number = first; number < end; ++number)
      ASSERT_THAT(store_.Run({command, TextNumber(number), "0"}), StartsWith("50"));
  }
  bool IsCached(std::string_view text) {
    return store_.Run({"SCRIPT", "EXISTS", ShaOf(text)}) == "1";
  }
  uint64_t Info(std::string_view field) {
    const std::string info = store_.Run("INFO");
    const std::string start = fmt::format("\n{}:", field);
    return std::stoull(info.substr(info.find(start) + start.size()));
  }

  TestClock clock_;
  TieredStore store_{false, clock_};
};

TEST_F(CachedScripts, TheLeastRecentlyUsedTextsOfEvalAreEvicted) {
  store_.Run("CONFIG SET maxmemory 4mb maxmemory-policy noeviction");
  store_.Run({"SCRIPT", "LOAD", "return 'loaded'"});
  store_.Run({"EVAL", "return 'loaded'", "0"});
  store_.Run({"EVAL", "return 'loaded later'", "0"});
  store_.Run({"SCRIPT", "LOAD", "return 'loaded later'"});
  EvalNumbers(0, 100);
  EXPECT_EQ(Info("evicted_scripts"), 0);
  for (int first = 100; first < 4000; first += 50) {
    EvalNumbers(0, 1);
    ASSERT_EQ(store_.Run({"EVALSHA", ShaOf(TextNumber(1)), "0"}), "501");
    EvalNumbers(first, first + 50, first < 2000 ? "EVAL" : "EVAL_RO");
  }
  EXPECT_EQ(store_.Run("SET key value"), "OK");
  EXPECT_TRUE(IsCached("return 'loaded'") && IsCached("return 'loaded later'"));
  EXPECT_TRUE(IsCached(TextNumber(3999)));
  EXPECT_FALSE(IsCached(TextNumber(2)));
  EXPECT_EQ(Info("evicted_scripts") + Info("number_of_cached_scripts"), 4002);
  EXPECT_LT(Info("used_memory_lua") + Info("used_memory_scripts"), 1 << 20);
  store_.Run("CONFIG RESETSTAT");
  EXPECT_EQ(Info("evicted_scripts"), 0);
}

TEST_F(CachedScripts, ALoweredLimitAppliesWithoutAnotherScript) {
  EvalNumbers(0, 4000);
  EXPECT_EQ(Info("evicted_scripts"), 0);
  store_.Run("CONFIG SET maxmemory 2mb maxmemory-policy noeviction");
  EXPECT_TRUE(Eventually([&] { return store_.Run("SET key value") == "OK"; }));
  EXPECT_LT(Info("used_memory_lua") + Info("used_memory_scripts"), 512 << 10);
  EXPECT_EQ(store_.Run({"EVALSHA", ShaOf(TextNumber(3999)), "0"}), "504");
}

TEST_F(CachedScripts, ATextThatCannotFitRunsAndDisplacesNoOther) {
  store_.Run("CONFIG SET maxmemory 4mb maxmemory-policy noeviction");
  EvalNumbers(0, 10);
  const std::string text = "return #'" + std::string(3'000'000, 'x') + "'";
  store_.Run("MULTI");
  store_.Run({"EVAL", text, "0"});
  store_.Run({"EVALSHA", ShaOf(text), "0"});
  EXPECT_EQ(store_.Run("EXEC"), "3000000,3000000");
  EXPECT_FALSE(IsCached(text));
  EXPECT_EQ(Info("number_of_cached_scripts"), 10);
  EXPECT_EQ(store_.Run("SET key value"), "OK");
}

TEST_F(CachedScripts, GarbageOfAScriptDoesNotStopWriters) {
  store_.Run("CONFIG SET maxmemory 4mb maxmemory-policy noeviction");
  EXPECT_EQ(store_.Run({"EVAL", "return #(('x'):rep(3e6) .. 'y')", "0"}), "3000001");
  EXPECT_EQ(store_.Run("SET key value"), "OK");
}

// A ParkingClient stands for a connection of an I/O thread. Its Try returns nothing when the
// command was handed to another thread or waits for the tier.
class ScriptsOfAnIoThread : public testing::Test {
 protected:
  // After this run the script is compiled and known to be quick, as the clock stands still.
  void Warm(const Command& call) { store_.Run(call); }

  TestClock clock_;
  TieredStore store_{true, clock_};
  ParkingClient client_{store_.executor()};
};

TEST_F(ScriptsOfAnIoThread, AScriptThatWritesMovesOnlyWhileKeysAreCold) {
  const Command call{"EVAL", "redis.call('INCR', 'runs') return redis.call('GET', 'key')", "0"};
  store_.Run("SET key value");
  Warm(call);
  EXPECT_EQ(client_.Try(call), "value");
  store_.EvictAll();
  EXPECT_EQ(store_.Run("GET runs"), "2");
  ASSERT_FALSE(client_.Try(call));
  EXPECT_EQ(client_.Run(call), "value");
  EXPECT_EQ(store_.Run("GET runs"), "3");
  Warm(call);  // both keys are in memory again
  EXPECT_EQ(client_.Try(call), "value");
}

TEST_F(ScriptsOfAnIoThread, AScriptThatReadsHotKeysStays) {
  const Command call{"EVAL", "return redis.call('GET', 'hot')", "0"};
  store_.Run("SET cold value");
  store_.EvictAll();
  store_.Run("SET hot value");
  Warm(call);
  EXPECT_EQ(client_.Try(call), "value");
}

TEST_F(ScriptsOfAnIoThread, ATransactionThatCannotMoveParksForItsDeclaredKeys) {
  store_.Run("MSET a 1 b 2");
  store_.EvictAll();
  client_.Run("MULTI");
  client_.Run("CLIENT SETNAME name");
  client_.Run({"EVAL", "return redis.call('INCR', KEYS[1])", "1", "a"});
  client_.Run("GET b");
  ASSERT_FALSE(client_.Try("EXEC"));
  ASSERT_TRUE(Executor::WantsLoads(client_.session));
  store_.executor().StartLoads(client_.session);
  store_.tier().FinishAll();
  store_.tier().reads_in_place_fail = true;
  EXPECT_EQ(client_.Try("EXEC"), "OK,2,2");
  store_.executor().ReleaseLoads(client_.session);
}

TEST_F(ScriptsOfAnIoThread, ATransactionWithPingMoves) {
  client_.Run("CLIENT SETNAME name");
  client_.Run("MULTI");
  for (const char* line : {"PING", "ECHO a", "CLIENT GETNAME"}) client_.Run(line);
  client_.Run({"EVAL", "return 1", "0"});
  ASSERT_FALSE(client_.Try("EXEC"));
  EXPECT_EQ(client_.Run("EXEC"), "PONG,a,name,1");
}

TEST_F(ScriptsOfAnIoThread, NewTextsAreCompiledElsewhere) {
  const Command load{"SCRIPT", "LOAD", "return 1"};
  ASSERT_FALSE(client_.Try(load));
  EXPECT_EQ(client_.Run(load), "e0e1f9fabfc9d4800c877a703b823ac0578ff8db");
  const Command wrong{"EVAL", "return return", "0"};
  ASSERT_FALSE(client_.Try(wrong));
  EXPECT_THAT(client_.Run(wrong), HasSubstr("Error compiling script"));
}

TEST_F(ScriptsOfAnIoThread, ALongReplyIsWrittenElsewhere) {
  const std::string script =
      "local a, b = {}, {} for i = 1, ARGV[1] do a[i] = 1 b[i] = a end return b";
  Warm({"EVAL", script, "0", "1"});
  EXPECT_EQ(client_.Try({"EVAL", script, "0", "1"}), "1");
  ASSERT_FALSE(client_.Try({"EVAL", script, "0", "200"}));
  EXPECT_EQ(client_.Run({"EVAL", script, "0", "200"}).size(), 2 * 200 * 200 - 1);
}

}  // namespace
}  // namespace holdfast::engine_test
