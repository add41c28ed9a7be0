// The known ways out of Redis's sandbox, and what one script could leave for the next.
#include <gtest/gtest.h>

#include "tests/unit/engine/script/script_fixture.h"

namespace holdfast::script {
namespace {

class SandboxTest : public testing::Test, public ScriptFixture {
 protected:
  void ExpectAbsent(const std::string& name) {
    const std::string reply = Eval("return " + name);
    EXPECT_TRUE(
        reply.starts_with("-ERR user_script:1: Script attempted to access nonexistent "
                          "global variable '" +
                          name + "' script: "))
        << reply;
  }
  void ExpectReadOnly(const std::string& body) {
    const std::string reply = Eval(body);
    EXPECT_NE(reply.find("Attempt to modify a readonly table"), std::string::npos)
        << body << ": " << reply;
  }
};

TEST_F(SandboxTest, NothingReachesTheProcess) {
  for (const char* const name : {"io", "debug", "package", "require", "module", "dofile",
                                 "loadfile", "print", "setfenv", "getfenv", "newproxy"}) {
    ExpectAbsent(name);
  }
  EXPECT_EQ(Eval("local n = {} for k in pairs(os) do n[#n + 1] = k end return n"),
            "*1\r\n$5\r\nclock\r\n");
}

TEST_F(SandboxTest, BytecodeIsNoScript) {
  EXPECT_EQ(Eval("return select(2, loadstring(string.dump(function() end), '=c'))"),
            "$38\r\nc:1: unexpected symbol near 'char(27)'\r\n");
  EXPECT_TRUE(Eval("\033Lua").starts_with("-ERR Error compiling script (new function): "));
  EXPECT_EQ(Eval("local n = 0 return select(2, load(function() n = n + 1 "
                 "return ({'\\27', 'Lua'})[n] end, '=c'))"),
            "$38\r\nc:1: unexpected symbol near 'char(27)'\r\n");
  EXPECT_TRUE(Load("#!lua name=a\n\033Lua").starts_with("ERR Error compiling function: "));
}

TEST_F(SandboxTest, SharedTablesStayAsTheyAre) {
  for (const char* const body :
       {"x = 1", "KEYS = {}", "_G.x = 1", "redis.call = nil", "string.rep = nil",
        "rawset(_G, 'x', 1)", "rawset(redis, 'x', 1)", "table.insert(math, 1)",
        "setmetatable(_G, {})", "setmetatable(string, {})", "getmetatable('').__index = nil",
        "getmetatable(_G).__index = nil", "rawset(getmetatable(''), '__index', 1)",
        "getmetatable('').__index.rep = nil", "for k in pairs(_G) do _G[k] = nil end",
        "next(redis) redis[next(redis)] = nil"}) {
    ExpectReadOnly(body);
  }
  EXPECT_EQ(Eval("return ('x'):rep(3)"), "$3\r\nxxx\r\n");
}

// The metatable of a basic type would be that of all scripts.
TEST_F(SandboxTest, BasicTypesKeepTheirMetatables) {
  EXPECT_EQ(Eval("local none = 0 for _, value in pairs({1, true, print_nothing = function() end, "
                 "co = coroutine.create(function() end), null = cjson.null}) do "
                 "if getmetatable(value) == nil then none = none + 1 end end return none"),
            ":5\r\n");
  for (const char* const value : {"''", "1", "nil", "true", "redis.call", "cjson.null"}) {
    const std::string reply = Eval("setmetatable(" + std::string(value) + ", {__index = {}})");
    EXPECT_NE(reply.find("bad argument #1 to 'setmetatable' (table expected"), std::string::npos)
        << reply;
  }
}

// What scripts raise and return is looked at when they are over, and by pcall.
TEST_F(SandboxTest, ErrorsMayBeAnything) {
  const std::string odd =
      "local odd = setmetatable({}, {__index = function() error('odd') end, "
      "__tostring = function() error('odd') end, __metatable = false}) ";
  EXPECT_EQ(Eval(odd + "return odd"), "*0\r\n");
  EXPECT_TRUE(Eval(odd + "error(odd)").starts_with("-ERR unknown error script: "));
  EXPECT_TRUE(Eval(odd + "pcall(error, odd)").starts_with("-ERR user_script:1: odd script: "));
  EXPECT_TRUE(Eval(odd + "return tostring(odd)").starts_with("-ERR user_script:1: odd script: "));
  EXPECT_EQ(Eval("return {pcall(error, nil)}"), "*1\r\n$-1\r\n");
  EXPECT_TRUE(Eval("local e = {} e.err = e error(e)").starts_with("-ERR unknown error script: "));
}

// Lengths and sizes that overflow an int, or are believed before there is anything.
TEST_F(SandboxTest, SizesAreChecked) {
  const struct {
    const char* call;
    const char* error;
  } calls[] = {
      {"unpack({}, 0, 2^31 - 1)", "too many results to unpack"},
      {"unpack({}, -2^31, 2^31 - 1)", "too many results to unpack"},
      {"unpack({}, 1, 1e6)", "too many results to unpack"},
      {"table.concat({}, '', 1, 2^31 - 1)", "invalid value (nil) at index 1"},
      {"string.rep('ab', 2^62)", "resulting string too large"},
      {"string.format('%99999d', 1)", "invalid format (width or precision too long)"},
      {"struct.pack('i4294967297', 1)", "integral size overflow"},
      {"struct.unpack('c2147483647c2147483647', 'x')", "data string too short"},
      {"struct.unpack('c2147483648', 'x')", "integral size overflow"},
      {"struct.pack('!2147483648i', 1)", "integral size overflow"},
      {"cmsgpack.unpack('\\219\\255\\255\\255\\255x')", "Missing bytes in input."},
      {"cmsgpack.unpack('\\221\\255\\255\\255\\255\\1')", "Missing bytes in input."},
      {"cmsgpack.unpack('\\223\\255\\255\\255\\255\\1\\1')", "Missing bytes in input."},
      {"cmsgpack.unpack_limit('x', 2^31, 2^31)", "Start offset"},
  };
  for (const auto& [call, error] : calls) {
    const std::string reply = Eval("return " + std::string(call));
    EXPECT_TRUE(reply.starts_with("-ERR ") && reply.contains(error)) << call << ": " << reply;
  }
  EXPECT_LT(machine.used_bytes(), 32 << 20);
}

// 28 items, and a length of 600 million: no memory is taken for what is not there.
TEST_F(SandboxTest, ALengthIsNoNumberOfItems) {
  EXPECT_TRUE(Eval("local t = {'1', '2', '3', '4'} for k = 27, 0, -1 do t[5 * 2 ^ k] = 'x' end "
                   "if #t < 2 ^ 29 then return #t end table.sort(t)")
                  .contains("attempt to compare"));
}

TEST_F(SandboxTest, ArgumentsAreGoneAfterTheRun) {
  EXPECT_EQ(Eval("KEYS.left = 1 return #KEYS", {"k"}), ":1\r\n");
  EXPECT_EQ(Eval("return {#KEYS, KEYS.left == nil}"), "*2\r\n:0\r\n:1\r\n");
  EXPECT_EQ(Eval("return #ARGV", {}, {"a", "b", "c"}), ":3\r\n");
  EXPECT_EQ(Eval("return {#ARGV, ARGV[2] == nil}", {}, {"a"}), "*2\r\n:1\r\n:1\r\n");
}

TEST_F(SandboxTest, ArgumentsAreNewTables) {
  const std::string intact =
      "local n = 0 for _ in pairs(KEYS) do n = n + 1 end "
      "return {n, getmetatable(KEYS) == nil, KEYS[1], KEYS.odd or 'none', ARGV[1]}";
  const std::string expected = "*5\r\n:1\r\n:1\r\n$1\r\nk\r\n$4\r\nnone\r\n$1\r\na\r\n";
  for (const char* const change :
       {"setmetatable(KEYS, {__index = function() return 'left' end, __metatable = false})",
        "setmetatable(KEYS, {__newindex = error})", "KEYS, ARGV = nil, nil",
        "for i = 1, 5 do KEYS[i * 1000] = i end KEYS.odd = 1", "table.remove(KEYS)",
        "for i = 1, 100000 do KEYS[i] = i KEYS['k' .. i] = i end"}) {
    Eval(change, {"k"}, {"a"});
    EXPECT_EQ(Eval(intact, {"k"}, {"a"}), expected) << change;
  }
}

// Their order as well: it decides what a script writes.
TEST_F(SandboxTest, ArgumentsComeInOrderWhateverWasDoneToThoseBefore) {
  Eval("for _, v in ipairs(ARGV) do ARGV[v] = true end", {}, {"a", "b", "c", "d", "e"});
  EXPECT_EQ(Eval("local all = '' for _, v in pairs(ARGV) do all = all .. v end return all", {},
                 {"1", "2", "3", "4", "5", "6", "7", "8", "9", "x"}),
            "$10\r\n123456789x\r\n");
}

TEST_F(SandboxTest, LongArgumentsTakeNoMemoryAfterTheRun) {
  const size_t before = machine.used_bytes();
  const std::string text(30'000'000, 'x');
  EXPECT_EQ(Eval("return #ARGV[1]", {}, {text}), ":30000000\r\n");
  EXPECT_LT(machine.used_bytes(), before + text.size() / 2);
}

// The coroutine is gone, but its memory may be somebody else's by then.
TEST_F(SandboxTest, AnErrorOfResumeItselfLeavesNothingRunning) {
  const std::string many = "local t = {} for i = 1, 7999 do t[i] = i end ";
  EXPECT_EQ(Eval(many + "local co = coroutine.create(function() coroutine.yield(unpack(t)) end) "
                        "return {pcall(coroutine.resume, co)}"),
            "*2\r\n$-1\r\n$26\r\ntoo many results to resume\r\n");
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(Eval("local t = {} for i = 1, 50 do t[i] = loadstring('return {1, 2, 3}') end "
                   "local long = string.rep('x', 300000) local n = 0 "
                   "for i = 1, 50 do n = n + #t[i]() end return n"),
              ":150\r\n");
  }
}

// Lua asks its reader again after an end that came at once, when the chunk's name is garbage
// already.
TEST_F(SandboxTest, AReaderThatHasEndedIsNotAskedAgain) {
  EXPECT_EQ(
      Eval("local asked = 0 "
           "load(function() asked = asked + 1 collectgarbage() return nil end, ('n'):rep(99)) "
           "return asked"),
      ":1\r\n");
}

TEST_F(SandboxTest, MemoryIsBounded) {
  EXPECT_TRUE(Eval("return #('x'):rep(2^31)").find("resulting string too large") !=
              std::string::npos);
  EXPECT_TRUE(Eval("local s = 'x' while true do s = s .. s end").find("not enough memory") !=
              std::string::npos);
  EXPECT_TRUE(Eval("local t = {} while true do t[#t + 1] = {} end").find("not enough memory") !=
              std::string::npos);
  EXPECT_EQ(Eval("local ok, e = pcall(function() local s = 'x' while true do s = s .. s end end) "
                 "return e"),
            "$17\r\nnot enough memory\r\n");
  EXPECT_LT(machine.used_bytes(), 32 << 20);
}

TEST_F(SandboxTest, RecursionEnds) {
  for (const char* const body :
       {"local function f() return 1 + f() end return f()",
        "local function f() return pcall(f) end return f()",
        "local function f() return coroutine.wrap(f)() end return f()",
        "local function f() return (string.gsub('a', 'a', f)) end return f()",
        ("local function f() return (string.gsub('a', 'a', function() "
         "return coroutine.wrap(f)() end)) end return f()"),
        "local t = {} setmetatable(t, {__index = function(t, k) return t[k] end}) return t.x",
        "return loadstring(('('):rep(100000))", "return loadstring(('{'):rep(100000))",
        "local t = {} for i = 1, 10 do t = {t} end return t"}) {
    EXPECT_FALSE(Eval(body).empty()) << body;
  }
  // Deep values at the end of a deep recursion: both take of one stack.
  for (const char* const deepest :
       {"cjson.decode(('['):rep(900) .. (']'):rep(900))", "cjson.encode(deep)",
        "cmsgpack.pack(deep)", "cmsgpack.unpack(('\\145'):rep(100000))"}) {
    EXPECT_EQ(
        Eval("local deep = {} for i = 1, 900 do deep = {deep} end local reached = 0 "
             "local function f() reached = reached + 1 pcall(function() " +
             std::string(deepest) + " end) coroutine.wrap(f)() end pcall(f) return reached > 1"),
        ":1\r\n")
        << deepest;
  }
  const std::string reply = Eval("local t = {} t[1] = t return t");
  EXPECT_TRUE(reply.ends_with("*1\r\n-ERR reached lua stack limit\r\n"));
}

TEST_F(SandboxTest, CollectingIsNotTheScriptsChoice) {
  EXPECT_EQ(Eval("return {collectgarbage('stop'), collectgarbage('setpause', 1000)}"),
            "*2\r\n:0\r\n:200\r\n");
  EXPECT_EQ(Eval("for i = 1, 1000000 do local t = {i} end return 1"), ":1\r\n");
}

}  // namespace
}  // namespace holdfast::script
