#include "engine/script/machine.h"

#include <gtest/gtest.h>

#include "tests/unit/engine/script/script_fixture.h"

namespace holdfast::script {
namespace {

class MachineTest : public testing::Test, public ScriptFixture {
 protected:
  // What a script makes of a reply of this kind.
  std::string Reply(const std::string& kind, int protocol) {
    return Eval("redis.setresp(" + std::to_string(protocol) + ") return redis.call('reply', '" +
                    kind + "')",
                {}, {}, protocol);
  }
};

TEST_F(MachineTest, RunsWithKeysAndArguments) {
  EXPECT_EQ(Eval("return {KEYS[1], ARGV[1], #KEYS, #ARGV}", {"k"}, {"a", "b"}),
            "*4\r\n$1\r\nk\r\n$1\r\na\r\n:1\r\n:2\r\n");
}

TEST_F(MachineTest, FindsScriptsByTheirSha) {
  const auto script = machine.Compile("return 1");
  ASSERT_TRUE(script);
  EXPECT_EQ((*script)->sha, "e0e1f9fabfc9d4800c877a703b823ac0578ff8db");
  EXPECT_EQ(machine.Find("E0E1F9FABFC9D4800C877A703B823AC0578FF8DB"), *script);
  EXPECT_EQ(machine.Find("e0e1"), nullptr);
  EXPECT_EQ((*script)->flags, kUndeclared);
  EXPECT_EQ((*machine.Compile("#!lua flags=no-writes,allow-stale\nreturn 1"))->flags,
            kNoWrites | kAllowStale);
  EXPECT_EQ(machine.scripts(), 2);
  machine.FlushScripts();
  EXPECT_EQ(machine.Find("e0e1f9fabfc9d4800c877a703b823ac0578ff8db"), nullptr);
}

TEST_F(MachineTest, RepliesGoThroughAScriptUnchanged) {
  EXPECT_EQ(Reply("map", 3), "%2\r\n$1\r\na\r\n:1\r\n$1\r\nb\r\n*0\r\n");  // nil ends an array
  EXPECT_EQ(Reply("map", 2), "*4\r\n$1\r\na\r\n:1\r\n$1\r\nb\r\n*2\r\n$-1\r\n:1\r\n");
  EXPECT_EQ(Reply("double", 3), ",1.5\r\n");
  EXPECT_EQ(Reply("double", 2), "$3\r\n1.5\r\n");
  EXPECT_EQ(Reply("bignum", 3), "(12345678901234567890\r\n");
  EXPECT_EQ(Reply("bignum", 2), "$20\r\n12345678901234567890\r\n");
  EXPECT_EQ(Reply("verbatim", 3), "=8\r\ntxt:some\r\n");
  EXPECT_EQ(Reply("verbatim", 2), "$4\r\nsome\r\n");
  EXPECT_EQ(Reply("empty", 3), "*3\r\n*0\r\n%0\r\n~0\r\n");
  EXPECT_EQ(Reply("empty", 2), "*3\r\n*0\r\n*0\r\n*0\r\n");
  EXPECT_EQ(Reply("null", 3), "_\r\n");
  EXPECT_EQ(Reply("null", 2), "$-1\r\n");
  EXPECT_EQ(Reply("errors", 2), "*2\r\n-WRONGTYPE inside\r\n+OK\r\n");
}

TEST_F(MachineTest, RepliesAreTablesOfTheirKind) {
  EXPECT_EQ(Eval("redis.setresp(3) local s = redis.call('reply', 'set') "
                 "return {s.set.a, s.set.b, redis.call('reply', 'map').map.a}"),
            "*3\r\n:1\r\n:1\r\n:1\r\n");
  EXPECT_EQ(Eval("redis.setresp(3) local v = redis.call('reply', 'verbatim').verbatim_string "
                 "return {v.format, v.string}"),
            "*2\r\n$3\r\ntxt\r\n$4\r\nsome\r\n");
}

TEST_F(MachineTest, NumbersAreWrittenInFull) {
  Eval(
      "redis.call('echo', 1e17) redis.call('echo', 0.1) redis.call('echo', -0.0) "
      "redis.call('echo', 0/0) redis.call('echo', 2^63) redis.call('echo', 1e100)");
  EXPECT_EQ(host.calls,
            (std::vector<std::string>{"echo 100000000000000000", "echo 0.1", "echo 0", "echo -nan",
                                      "echo 9223372036854776000", "echo 1e+100"}));
}

TEST_F(MachineTest, TellsWhichErrorsAreToBeCounted) {
  const auto uncounted = [&](std::string_view body) {
    RespText reply(2);
    const Ending ending = machine.Run(**machine.Compile(body), {}, host, reply);
    EXPECT_EQ(ending.has_errors, reply.errors() != 0) << body;
    std::string codes;
    for (const std::string& code : ending.uncounted_errors) codes += code + ";";
    return codes;
  };
  EXPECT_EQ(uncounted("return 1"), "");
  EXPECT_EQ(uncounted("return redis.call('nosuch')"), "");
  EXPECT_EQ(uncounted("return redis.pcall('nosuch')"), "");
  EXPECT_EQ(uncounted("return redis.error_reply('MINE alone')"), "MINE;");
  EXPECT_EQ(uncounted("error('mine')"), "ERR;");
  EXPECT_EQ(uncounted("return {redis.pcall('nosuch'), {err='A b'}, {{err='B c'}}}"), "A;B;");
}

TEST_F(MachineTest, AsksItsHost) {
  Eval("redis.log(redis.LOG_WARNING, 'a', 1, 'b') redis.set_repl(redis.REPL_AOF)");
  EXPECT_EQ(host.lines, (std::vector<std::string>{"3 a 1 b", "propagation 10"}));
  EXPECT_EQ(Eval("return {redis.acl_check_cmd('get', 'k'), redis.acl_check_cmd('set', 'k', 'v')}"),
            "*2\r\n:1\r\n$-1\r\n");
}

TEST_F(MachineTest, TheSameSeedGivesTheSameNumbers) {
  const std::string_view body = "return tostring(math.random()) .. math.random(1000)";
  const std::string first = Eval(body);
  EXPECT_EQ(Eval(body), first);
  seed = 2;
  EXPECT_NE(Eval(body), first);
}

TEST_F(MachineTest, ErrorsWithoutATextHaveOne) {
  EXPECT_TRUE(Eval("error({})").starts_with("-ERR unknown error script: "));
  EXPECT_TRUE(Eval("error({err=''})").starts_with("- script: "));
}

TEST_F(MachineTest, ScriptsAndFunctionsAreApart) {
  ASSERT_EQ(Load("#!lua name=a\nredis.register_function('f', function() return KEYS end)"), "a");
  EXPECT_EQ(Eval("return #KEYS", {"k"}), ":1\r\n");
  EXPECT_NE(Call("f").find("nonexistent global variable 'KEYS'"), std::string::npos);
}

}  // namespace
}  // namespace holdfast::script
