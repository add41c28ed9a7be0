// A run that is void or killed ends, whatever the script does to go on.
#include <gtest/gtest.h>

#include "tests/unit/engine/script/script_fixture.h"

namespace holdfast::script {
namespace {

class LeavingTest : public testing::Test, public ScriptFixture {};

class EndlessTest : public testing::TestWithParam<const char*>, public ScriptFixture {};

TEST_P(EndlessTest, IsLeftWhenATickSaysSo) {
  host.most_ticks = 5;
  EXPECT_TRUE(Eval(GetParam()).starts_with("left script: ")) << GetParam();
  EXPECT_EQ(host.ticks, 6);  // nothing ran after the sixth
  host.ticks = 0;
  EXPECT_EQ(Eval("return 1"), ":1\r\n");
}

INSTANTIATE_TEST_SUITE_P(
    Loops, EndlessTest,
    testing::Values(
        "while true do end", "while true do pcall(function() while true do end end) end",
        "local function f() while true do end end while true do xpcall(f, f) end",
        "while true do xpcall(function() while true do end end, function() while true do end end) "
        "end",
        "while true do coroutine.wrap(function() while true do end end)() end",
        "while true do coroutine.resume(coroutine.create(function() while true do end end)) end",
        "local co = coroutine.create(function() while true do coroutine.yield() end end) "
        "while true do coroutine.resume(co) end",
        "while true do load(function() while true do end end) end",
        "while true do pcall(string.gsub, 'a', 'a', function() while true do end end) end",
        "while true do pcall(table.sort, {1, 2, 3}, function() while true do end end) end",
        "local t = setmetatable({}, {__index = function() while true do end end}) "
        "while true do pcall(function() return t.x end) end",
        "local t = setmetatable({}, {__tostring = function() while true do end end}) "
        "while true do pcall(tostring, t) end",
        "error(setmetatable({}, {__newindex = function() while true do end end}))",
        "while true do pcall(string.find, ('a'):rep(30), ('a?'):rep(30) .. ('a'):rep(30)) end",
        "while true do pcall(string.match, ('a'):rep(1000), ('.-'):rep(9) .. 'b') end",
        "for _ in string.gmatch(('a'):rep(500000), '%b()') do end "
        "return string.gsub(('('):rep(500000), '%b()', '')",
        "return string.find(('a'):rep(1000000), ('[' .. ('b'):rep(1000) .. ']'))"));

// They run no instruction between two ticks. The table has 19 items, and a length of 80,000: Lua
// looks for the end of an array by doubling.
TEST_F(LeavingTest, FunctionsOfCAreInterrupted) {
  const std::string table = "local t = {1, 2, 3, 4} for k = 14, 0, -1 do t[5 * 2 ^ k] = 1 end ";
  for (const char* const call : {"table.sort(t, pcall)", "table.foreachi(t, math.randomseed)",
                                 "table.remove(t, 1)", "table.insert(t, 1, 1)"}) {
    host.ticks = 0;
    host.most_ticks = 5;
    EXPECT_TRUE(Eval(table + call).starts_with("left ")) << call;
  }
}

// An instruction takes as long as the texts that it copies. 10,000 of these take seconds.
TEST_F(LeavingTest, TicksKeepComingWithLongTexts) {
  for (const char* const body :
       {"local s = ('x'):rep(2^23) for i = 1, 200 do local t = s .. 'y' end",
        "local s = ('x'):rep(2^23) "
        "coroutine.wrap(function() for i = 1, 200 do local t = s .. 'y' end end)()",
        "local co = coroutine.wrap(function() coroutine.yield() local s = ('x'):rep(2^23) "
        "coroutine.yield() for i = 1, 200 do local t = s .. 'y' end end) co() co() co()",
        "local s coroutine.wrap(function() s = ('x'):rep(2^23) end)() "
        "for i = 1, 200 do local t = s .. 'y' end"}) {
    host.ticks = 0;
    host.most_ticks = 3;
    EXPECT_TRUE(Eval(body).starts_with("left ")) << body;
  }
  host.ticks = 0;
  EXPECT_EQ(Eval("for i = 1, 5000 do end return 1"), ":1\r\n");
  EXPECT_EQ(host.ticks, 0);  // the next run has its own pace
}

TEST_F(LeavingTest, LibrariesAreInterrupted) {
  for (const char* const call : {"cjson.encode(t)", "cmsgpack.pack(t)"}) {
    host.ticks = 0;
    host.most_ticks = 5;
    EXPECT_TRUE(Eval("local t = {} for i = 1, 8 do t = {t, t, t, t, t, t, t, t, t, t} end " +
                     std::string(call))
                    .starts_with("left "))
        << call;
  }
}

TEST_F(LeavingTest, NothingCatchesAVoidCall) {
  for (const char* const body :
       {"redis.call('leave') redis.call('echo', 'x')",
        "pcall(redis.call, 'leave') redis.call('echo', 'x')",
        "redis.pcall('leave') redis.call('echo', 'x')",
        "xpcall(function() redis.call('leave') end, function() redis.call('echo', 'x') end)",
        "coroutine.wrap(function() redis.call('leave') end)() redis.call('echo', 'x')",
        "load(function() redis.call('leave') end) redis.call('echo', 'x')"}) {
    host.calls.clear();
    EXPECT_TRUE(Eval(body).starts_with("left ")) << body;
    EXPECT_EQ(host.calls, std::vector<std::string>{"leave"}) << body;
  }
}

// Not even by what is asked of its error.
TEST_F(LeavingTest, NothingRunsAfterTheScript) {
  EXPECT_TRUE(Eval("error(setmetatable({}, {__index = function() redis.call('echo', 'late') end}))")
                  .starts_with("-ERR unknown error script: "));
  EXPECT_TRUE(Eval("return setmetatable({}, {__index = function() redis.call('echo', 'late') end})")
                  .starts_with("*0"));
  EXPECT_TRUE(host.calls.empty());
}

TEST_F(LeavingTest, TellsWhere) {
  const std::string_view body = "local x = 1\nredis.call('leave')";
  EXPECT_EQ(Eval(body), "left script: " + (*machine.Compile(body))->sha + ", on @user_script:2.");
  host.most_ticks = 0;
  const std::string_view loop = "\n\nwhile true do end";
  EXPECT_EQ(Eval(loop), "left script: " + (*machine.Compile(loop))->sha + ", on @user_script:3.");
}

TEST_F(LeavingTest, ALibraryThatLoadsForTooLongIsRefused) {
  host.most_ticks = 3;
  EXPECT_EQ(Load("#!lua name=a\nwhile true do end"),
            "ERR Error registering functions: ERR FUNCTION LOAD timeout");
  EXPECT_EQ(machine.libraries().libraries(), 0);
}

TEST_F(LeavingTest, ACoroutineOfALibraryIsInterrupted) {
  ASSERT_EQ(Load("#!lua name=a\nlocal co\n"
                 "redis.register_function('make', function() co = coroutine.create(function() "
                 "while true do coroutine.yield(1) while true do end end end) "
                 "return select(2, coroutine.resume(co)) end)\n"
                 "redis.register_function('go', function() coroutine.resume(co) end)"),
            "a");
  EXPECT_EQ(Call("make"), ":1\r\n");
  host.most_ticks = 3;
  EXPECT_EQ(Call("go"), "left script: go, on @user_function:3.");
}

}  // namespace
}  // namespace holdfast::script
