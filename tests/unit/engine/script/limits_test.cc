// Scripts at the limits of reply size, thread stack, memory and compile time.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <pthread.h>

#include <functional>
#include <new>
#include <span>
#include <string>
#include <string_view>

#include "holdfast/thread_stack.h"
#include "tests/unit/engine/script/script_fixture.h"

namespace holdfast::script {
namespace {

using testing::EndsWith;
using testing::HasSubstr;
using testing::StartsWith;

class ScriptLimits : public testing::Test, public ScriptFixture {};

constexpr std::string_view kTooLargeReply = "-ERR The reply of the script is too large";

TEST_F(ScriptLimits, RepliesThatMultiplyAreRefusedAsAWhole) {
  for (const char* const body : {
           "local t = {} t[1] = t t[2] = t return t",
           "local t = {} for i = 1, 60 do t = {t, t} end return t",
           "local t = {} for i = 1, 1e4 do t[i] = t end return t",
           "local row, t = {}, {} for i = 1, 1e4 do row[i] = i t[i] = row end return t",
           "local t = {map = {}} t.map.a = t t.map.b = t return t",
           "local t = {map = {}} t.map[t] = t return t",
           "local t = {set = {}} t.set[t] = true t.set[{t}] = true return t",
           "local s, t = ('x'):rep(1e6), {} for i = 1, 1e4 do t[i] = s end return t",
           "local e, t = {err = ('x'):rep(1e6)}, {} for i = 1, 1e4 do t[i] = e end return t",
           "local s, t = {ok = ('x'):rep(1e6)}, {} for i = 1, 1e4 do t[i] = s end return t",
           ("local v, t = {verbatim_string = {format = 'txt', string = ('x'):rep(1e6)}}, {} "
            "for i = 1, 1e4 do t[i] = v end return t"),
       }) {
    host.ticks = 0;
    EXPECT_THAT(Eval3(body), StartsWith(kTooLargeReply)) << body;
    EXPECT_LT(host.ticks, 100) << "shared tables are walked only once: " << body;
  }
  ASSERT_EQ(Load("#!lua name=a\nredis.register_function('f', function() "
                 "local t = {} t[1] = t t[2] = t return t end)"),
            "a");
  EXPECT_THAT(Call("f"), StartsWith(kTooLargeReply));
}

TEST_F(ScriptLimits, SharedTablesAndCyclesOutsideOfTheReplyAreAllowed) {
  EXPECT_EQ(Eval("local t = {1} t.a = t t.b = t t[3] = t return t"), "*1\r\n:1\r\n");
  EXPECT_EQ(Eval("local t = {ok = 'fine'} t[1] = t t[2] = t return t"), "+fine\r\n");
  std::string row = "*300\r\n";
  for (int i = 0; i < 300; ++i) row += ":1\r\n";
  std::string expected = "*300\r\n";
  for (int i = 0; i < 300; ++i) expected += row;
  EXPECT_TRUE(Eval("local row, t = {}, {} for i = 1, 300 do row[i] = 1 t[i] = row end return t") ==
              expected);
}

TEST_F(ScriptLimits, ALongReplyCanBeKilled) {
  host.most_ticks = 0;
  EXPECT_THAT(Eval("return {cjson.decode('[' .. ('1,'):rep(1e5) .. '1]')}"),
              EndsWith("on its reply."));
  // This reply is measured without a tick, so the kill arrives while it is written.
  const std::string reply =
      Eval("local a, b = {}, {} for i = 1, 100 do a[i] = 1 b[i] = a end return {b, b, b, b}");
  EXPECT_THAT(reply, HasSubstr(":1\r\n-ERR Script killed by user"));
  EXPECT_THAT(reply, EndsWith("$-1\r\n"));
  EXPECT_LT(reply.size(), 20'000);
}

void RunWithStackOf(size_t bytes, std::function<void()> work) {
  pthread_attr_t attributes;
  ASSERT_EQ(pthread_attr_init(&attributes), 0);
  ASSERT_EQ(pthread_attr_setstacksize(&attributes, bytes), 0);
  const auto run = [](void* given) -> void* {
    (*static_cast<std::function<void()>*>(given))();
    return nullptr;
  };
  pthread_t thread;
  ASSERT_EQ(pthread_create(&thread, &attributes, run, &work), 0);
  pthread_join(thread, nullptr);
  pthread_attr_destroy(&attributes);
}

class ScriptOnStackOfKib : public testing::TestWithParam<size_t>, public ScriptFixture {};

TEST_P(ScriptOnStackOfKib, DeepNestingEndsInAReply) {
  RunWithStackOf(GetParam() << 10, [this] {
    EXPECT_EQ(Eval("return {redis.call('echo', 'a')}"), "*1\r\n$1\r\na\r\n");
    for (const std::string nesting :
         {"string.gsub('a', 'a', f)", "pcall(f)", "coroutine.wrap(f)()", "load(f)",
          "table.sort({1, 2}, f)", "return setmetatable({}, {__index = f}).x"}) {
      for (const std::string deepest :
           {"cmsgpack.unpack(('\\145'):rep(1e4))", "cmsgpack.unpack(('\\129'):rep(1e4))",
            "json.decode(('['):rep(1e4))", "json.encode(loop)", "loadstring(('{'):rep(1e3))"}) {
        std::string script =
            "local json, loop, n = cjson.new(), {}, 0 loop[1] = loop "
            "json.encode_max_depth(1e6) json.decode_max_depth(1e6) "
            "local function f() n = n + 1 if n > 180 then return end "
            "if n % 45 == 0 then pcall(function() ";
        script.append(deepest).append(" end) end ").append(nesting);
        EXPECT_EQ(Eval(script + " end pcall(f) return n > 10"), ":1\r\n")
            << nesting << ", " << deepest;
      }
    }
    EXPECT_THAT(Eval("return " + std::string(1000, '{')), HasSubstr("too many syntax levels"));
    EXPECT_THAT(Eval("local t = {} t[1] = t return t"), EndsWith("reached lua stack limit\r\n"));
  });
}

// A library that was logged must load on whichever thread replays it.
TEST_P(ScriptOnStackOfKib, LibrariesLoadAlike) {
  RunWithStackOf(GetParam() << 10, [this] {
    EXPECT_EQ(Load("#!lua name=a\nlocal function f(n) if n > 0 then "
                   "('a'):gsub('a', function() f(n - 1) end) end end f(180) "
                   "redis.register_function('f', f)"),
              "a");
  });
}

INSTANTIATE_TEST_SUITE_P(Each, ScriptOnStackOfKib, testing::Values(128, 1200, 2048));

TEST(ThreadStack, TellsWhatIsLeft) {
  size_t left = 0;
  ASSERT_TRUE(RunOnLargeStack([&left] { left = StackBytesLeft(); }));
  EXPECT_GT(left, kLargeStackBytes * 3 / 4);
}

// The fixture allows 64 MiB.
TEST_F(ScriptLimits, GarbageDoesNotCountForTheMemoryLimit) {
  const std::string keeps =
      "local kept, block = {}, ('x'):rep(2^20) for i = 1, 50 do kept[i] = block .. i end ";
  for (const char* const rest :
       {"for i = 1, 100 do local passing = i .. block end",
        "coroutine.wrap(function() for i = 1, 100 do local passing = i .. block end end)()",
        "for i = 1, 50 do local passing = ('y'):rep(2^21 + i) end",
        "for i = 1, 50 do local passing = redis.call('echo', block .. i .. i) end",
        "kept = nil local large = block:rep(25)", "kept = nil local large = block:rep(8) .. 'y'"}) {
    EXPECT_EQ(Eval(keeps + rest + " return 1"), ":1\r\n") << rest;
    host.calls.clear();
  }
  EXPECT_THAT(Eval(keeps + "for i = 51, 75 do kept[i] = block .. i end"),
              HasSubstr("not enough memory"));
  EXPECT_EQ(Eval(keeps + "return 1"), ":1\r\n");
}

class HostWithoutMemory final : public Host {
 public:
  bool Call(std::span<const std::string_view>, ReplySink&) override { throw std::bad_alloc(); }
  bool Tick() override { return true; }
  void Log(LogLevel, std::string_view) override { throw std::bad_alloc(); }
  Permission Check(std::span<const std::string_view>) override { throw std::bad_alloc(); }
  void SetPropagation(bool, bool) override {}
};

std::string EvalWithoutMemory(Machine& machine, std::string_view body) {
  HostWithoutMemory host;
  RespText reply(2);
  machine.Run(**machine.Compile(body), {}, host, reply);
  return reply.text();
}

TEST_F(ScriptLimits, AFailedAllocationOfOursIsAnErrorOfTheScript) {
  for (const char* const body :
       {"return select(2, pcall(redis.log, 1, 'a'))",
        "return select(2, coroutine.resume(coroutine.create(function() redis.log(1, 'a') end)))",
        "return select(2, xpcall(function() redis.acl_check_cmd('get') end, tostring))"}) {
    EXPECT_EQ(EvalWithoutMemory(machine, body), "$17\r\nnot enough memory\r\n") << body;
  }
  EXPECT_THAT(EvalWithoutMemory(machine, "redis.log(1, 'a')"),
              StartsWith("-ERR not enough memory"));
}

TEST(ScriptLimitsDeathTest, NoScriptContinuesAfterHalfACommand) {
  ScriptFixture fixture;
  EXPECT_DEATH(EvalWithoutMemory(fixture.machine, "pcall(redis.call, 'set', 'k', 'v')"), "");
}

TEST_F(ScriptLimits, ALineForTheLogIsCut) {
  Eval("local s = ('x'):rep(1e6) redis.log(1, s, s, s, s)");
  ASSERT_EQ(host.lines.size(), 1);
  EXPECT_EQ(host.lines[0].size(), std::string_view("1 ").size() + (1 << 20));
}

TEST_F(ScriptLimits, CompilingCanBeInterrupted) {
  host.most_ticks = 3;
  const std::string text = "local text = 'local a return ' .. ('a or '):rep(5000) .. 'a' ";
  for (const char* const rest :
       {"pcall(loadstring, text)", "load(function() local t = text text = nil return t end)"}) {
    host.ticks = 0;
    EXPECT_THAT(Eval(text + rest), StartsWith("left ")) << rest;
  }
  host.ticks = 0;
  const std::string body = "return 1" + std::string(10'000, ' ');
  const auto compiled = machine.Compile(body, Retention::kEvictable, &host);
  ASSERT_FALSE(compiled);
  EXPECT_EQ(compiled.error(), kKilledWhileCompilingText);
  EXPECT_EQ(Eval(body), ":1\r\n");
}

}  // namespace
}  // namespace holdfast::script
