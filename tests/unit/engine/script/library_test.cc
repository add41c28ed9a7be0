// Libraries of functions. The texts are those of redis-server 7.0.15 and Redis's own tests.
#include "engine/script/library.h"

#include <gtest/gtest.h>

#include "tests/unit/engine/script/script_fixture.h"

namespace holdfast::script {
namespace {

class LibraryTest : public testing::Test, public ScriptFixture {
 protected:
  std::string LoadBody(std::string_view body) { return Load("#!lua name=a\n" + std::string(body)); }
  std::string Restore(std::vector<std::string_view> codes, Machine::Restoring policy) {
    const auto restored = machine.Restore(codes, policy, host);
    return restored ? "OK" : restored.error();
  }
  std::string Names() const {
    std::string names;
    for (const auto& library : machine.libraries().List()) {
      names += library->name + ":";
      for (const Function& function : library->functions) names += function.name + ",";
    }
    return names;
  }
};

constexpr std::string_view kOne =
    "#!lua name=one\nredis.register_function('f', function() return 1 end)";
constexpr std::string_view kTwo =
    "#!lua name=two\nredis.register_function('g', function() return 2 end)";

TEST_F(LibraryTest, CallsFunctionsWithKeysAndArguments) {
  EXPECT_EQ(Load("#!LUA name=lib\n"
                 "redis.register_function('f', function(keys, args) return {keys, args} end)\n"
                 "redis.register_function('bad', function() redis.call('nosuch') end)"),
            "lib");
  EXPECT_EQ(Call("F", {"k"}, {"a", "b"}), "*2\r\n*1\r\n$1\r\nk\r\n*2\r\n$1\r\na\r\n$1\r\nb\r\n");
  EXPECT_EQ(Call("bad"),
            "-ERR Unknown Redis command called from script script: bad, on @user_function:3.\r\n");
}

// Redis calls one of the two by either name, by chance; and ends when the library goes.
TEST_F(LibraryTest, NamesOfOneLibraryMayDifferInCaseAlone) {
  EXPECT_EQ(Load("#!lua name=one\n"
                 "redis.register_function('get', function() return 1 end)\n"
                 "redis.register_function('GET', function() return 2 end)"),
            "one");
  EXPECT_EQ(Call("get") + Call("GET"), ":1\r\n:2\r\n");
  EXPECT_EQ(machine.libraries().functions(), 2);
  EXPECT_EQ(Load("#!lua name=two\nredis.register_function('Get', function() end)"),
            "ERR Function Get already exists");
  EXPECT_TRUE(machine.Delete("one"));
  EXPECT_EQ(machine.libraries().functions(), 0);
}

// What may take long by itself does not write where its client is served.
TEST_F(LibraryTest, KnowsWhichFunctionsMayRepeat) {
  EXPECT_EQ(Load("#!lua name=lib\n"
                 "redis.register_function('short', function(keys)\n"
                 "  return redis.call('GET', keys[1])\n"
                 "end)\n"
                 "local function helper() return helper() end\n"
                 "redis.register_function('calls', function() return helper() end)\n"
                 "redis.register_function('makes', function()\n"
                 "  local inner = function(f) return f(f) end return inner(inner) end)\n"
                 "redis.register_function('loops', function() while true do end end)\n"
                 "redis.register_function('last', function() return 1 end)"),
            "lib");
  const std::pair<const char*, bool> expected[] = {
      {"short", false}, {"calls", true}, {"makes", true}, {"loops", true}, {"last", false}};
  for (const auto& [name, may_repeat] : expected)
    EXPECT_EQ(machine.libraries().FindFunction(name)->function().may_repeat, may_repeat) << name;
}

TEST_F(LibraryTest, RefusesWrongHeaders) {
  const std::pair<const char*, const char*> cases[] = {
      {"x", "ERR Missing library metadata"},
      {"#!lua name=a", "ERR Invalid library metadata"},
      {"#!lua 'name=a\n", "ERR Invalid library metadata"},
      {"#!lua\n", "ERR Library name was not given"},
      {"#!lua name=a name=b\n",
       "ERR Invalid metadata value, name argument was given multiple times"},
      {"#!lua name=a foo=bar\n", "ERR Invalid metadata value given: foo=bar"},
      {"#!lua name=a-b\n",
       "ERR Library names can only contain letters, numbers, or underscores(_) and must be at "
       "least one character long"},
      {"#!js name=a\n", "ERR Engine 'js' not found"},
      {"#! name=a\n", "ERR Engine '' not found"},
      {"#!lua name=a\nreturn 1", "ERR No functions registered"},
      {"#!lua name=a\nbad script",
       "ERR Error compiling function: user_function:2: '=' expected near 'script'"},
  };
  for (const auto& [code, error] : cases) EXPECT_EQ(Load(code), error);
}

TEST_F(LibraryTest, AFirstLineWithANulHasNoEnd) {
  constexpr std::string_view kNul("\0", 1);
  const std::string rest = "\nredis.register_function('f', function() return 'x' end)";
  EXPECT_EQ(Load("#!lua name=a" + std::string(kNul) + rest), "ERR Invalid library metadata");
  EXPECT_EQ(Eval("#!lua" + std::string(kNul) + "\nreturn 1"), "-ERR Invalid script shebang\r\n");
  EXPECT_EQ(Load("#!lua name=a" + rest + " --" + std::string(kNul)), "a");
}

TEST_F(LibraryTest, RefusesWrongRegistrations) {
  const std::pair<const char*, const char*> cases[] = {
      {"redis.register_function()", "wrong number of arguments to redis.register_function"},
      {"redis.register_function('f')",
       "calling redis.register_function with a single argument is only applicable to Lua table "
       "(representing named arguments)."},
      {"redis.register_function('f', 1)",
       "second argument to redis.register_function must be a function"},
      {"redis.register_function({}, function() end)",
       "first argument to redis.register_function must be a string"},
      {"redis.register_function{1}", "unknown argument given to redis.register_function"},
      {"redis.register_function{[{}] = 1}",
       "named argument key given to redis.register_function is not a string"},
      {"redis.register_function{function_name = 'f'}",
       "redis.register_function must get a callback argument"},
      {"redis.register_function{callback = function() end}",
       "redis.register_function must get a function name argument"},
      {"redis.register_function{flags = 'x'}",
       "flags argument to redis.register_function must be a table representing function flags"},
      {"redis.register_function{flags = {'x'}}", "unknown flag given"},
      {"redis.register_function{flags = {{}}}", "unknown flag given"},
      {"redis.register_function('f', function() end) redis.register_function('f', function() end)",
       "Function already exists in the library"},
      {"x = 1", "user_function:2: Attempt to modify a readonly table"},
      {"redis.call('ping')",
       "user_function:2: Script attempted to access nonexistent global variable 'call'"},
      {"return math",
       "user_function:2: Script attempted to access nonexistent global variable 'math'"},
  };
  for (const auto& [body, error] : cases) {
    EXPECT_EQ(LoadBody(body), "ERR Error registering functions: ERR " + std::string(error));
  }
  EXPECT_EQ(machine.libraries().functions(), 0);
}

TEST_F(LibraryTest, KnowsFlagsAndDescriptions) {
  ASSERT_EQ(LoadBody("redis.register_function{function_name = 'f', callback = function() end, "
                     "description = 'does f', flags = {'no-writes', 'ALLOW-OOM'}}"),
            "a");
  const Function& function = machine.libraries().FindFunction("f")->function();
  EXPECT_EQ(function.flags, kNoWrites | kAllowOom);
  EXPECT_EQ(function.description, "does f");
}

TEST_F(LibraryTest, RegistersOnlyWhileLoading) {
  ASSERT_EQ(
      LoadBody("local lib = redis\n"
               "lib.register_function('late', function() "
               "lib.register_function('x', function() end) end)\n"
               "lib.register_function('spoil', function() lib.redis = redis end)\n"
               "lib.register_function('absent', function() return redis.register_function end)"),
      "a");
  EXPECT_NE(
      Call("late").find("redis.register_function can only be called on FUNCTION LOAD command"),
      std::string::npos);
  EXPECT_NE(Call("spoil").find("Attempt to modify a readonly table"), std::string::npos);
  EXPECT_EQ(Call("absent"), "$-1\r\n");
}

TEST_F(LibraryTest, ReplacesAWholeLibraryOrNothing) {
  ASSERT_EQ(Load(kOne), "one");
  ASSERT_EQ(Load(kTwo), "two");
  EXPECT_EQ(Load(kOne), "ERR Library 'one' already exists");
  EXPECT_EQ(Load("#!lua name=one\nbad script", true).substr(0, 28), "ERR Error compiling function");
  EXPECT_EQ(Load("#!lua name=one\nredis.register_function('G', function() end)", true),
            "ERR Function G already exists");
  EXPECT_EQ(Call("f"), ":1\r\n");
  EXPECT_EQ(Load("#!lua name=one\nredis.register_function('h', function() return 3 end)", true),
            "one");
  EXPECT_EQ(Names(), "one:h,two:g,");
  EXPECT_TRUE(machine.Delete("one"));
  EXPECT_FALSE(machine.Delete("one"));
  EXPECT_EQ(Call("h"), "no such function");
}

// Thousands may stand in one line, which is not read again for each.
TEST_F(LibraryTest, TakesFunctionsOfLongLinesForSuchAsMayRepeat) {
  const std::string rest = "redis.register_function('g', function() return 2 end)";
  const std::string padding(20'000, ' ');
  ASSERT_EQ(
      LoadBody("redis.register_function('f', function() return 1 end)" + padding + "\n" + rest),
      "a");
  EXPECT_TRUE(machine.libraries().FindFunction("f")->function().may_repeat);
  EXPECT_FALSE(machine.libraries().FindFunction("g")->function().may_repeat);
}

TEST_F(LibraryTest, FindsTheLinesOfFunctionsInAnyOrder) {
  ASSERT_EQ(LoadBody("local function first() return 1 end\n"
                     "local function loops() while true do end\n"
                     "end local function last() return 1 end\n"
                     "redis.register_function('last', last)\n"
                     "redis.register_function('loops', loops)\n"
                     "redis.register_function('first', first)"),
            "a");
  EXPECT_FALSE(machine.libraries().FindFunction("first")->function().may_repeat);
  EXPECT_TRUE(machine.libraries().FindFunction("loops")->function().may_repeat);
  EXPECT_FALSE(machine.libraries().FindFunction("last")->function().may_repeat);
}

// To load many must not take longer for each.
TEST_F(LibraryTest, LeavesOthersWhereTheyAre) {
  ASSERT_EQ(Load(kTwo), "two");
  const Callee* const other = machine.libraries().FindFunction("g");
  ASSERT_EQ(Load(kOne), "one");
  ASSERT_EQ(Load(kOne, true), "one");
  EXPECT_EQ(Load("#!lua name=one\nredis.register_function('G', function() end)", true),
            "ERR Function G already exists");
  EXPECT_EQ(machine.libraries().FindFunction("g"), other);
}

TEST_F(LibraryTest, GivesEachLibraryItsOwnTime) {
  const std::string loop = "for i = 1, 100000 do local x = i end\n";
  const std::string one =
      "#!lua name=one\n" + loop + "redis.register_function('f', function() end)";
  const std::string two =
      "#!lua name=two\n" + loop + "redis.register_function('g', function() end)";
  ASSERT_EQ(Load(one), "one");
  ASSERT_GT(host.ticks, 10);
  host.most_ticks = host.ticks * 3 / 2;
  EXPECT_EQ(Restore({one, two}, Machine::Restoring::kFlush), "OK");
}

TEST_F(LibraryTest, RestoresAllOrNothing) {
  using enum Machine::Restoring;
  ASSERT_EQ(Load(kOne), "one");
  EXPECT_EQ(Restore({kTwo, kOne}, kAppend), "ERR Library one already exists");
  EXPECT_EQ(Names(), "one:f,");
  EXPECT_EQ(Restore({kTwo, kOne}, kReplace), "OK");
  EXPECT_EQ(Names(), "one:f,two:g,");
  EXPECT_EQ(Restore({"#!lua name=x\nredis.register_function('F', function() end)"}, kReplace),
            "ERR Function F already exists");
  EXPECT_EQ(Restore({kTwo}, kFlush), "OK");
  EXPECT_EQ(Names(), "two:g,");
  EXPECT_EQ(Call("g"), ":2\r\n");
  machine.FlushFunctions();
  EXPECT_EQ(machine.libraries().libraries() + machine.libraries().functions(), 0);
}

}  // namespace
}  // namespace holdfast::script
