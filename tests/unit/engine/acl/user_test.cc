// Users: rules as ACL SETUSER takes them, what they allow, and the text that ACL LIST shows.
#include "engine/acl/user.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include "engine/acl/password.h"
#include "engine/commands/spec/absent_commands.h"
#include "holdfast/check.h"

namespace holdfast::acl {
namespace {

std::vector<std::string_view> Split(std::string_view line) {
  std::vector<std::string_view> words;
  for (size_t at = 0; at < line.size();) {
    const size_t end = std::min(line.find(' ', at), line.size());
    words.push_back(line.substr(at, end - at));
    at = end + 1;
  }
  return words;
}

class UserTest : public testing::Test {
 protected:
  // "" or the error of the first rule that is not taken.
  static std::string Apply(User& user, std::string_view rules) {
    const auto joined = JoinSelectors(Split(rules));
    if (!joined) return "unmatched " + std::string(joined.error());
    for (const std::string& rule : *joined) {
      if (const RuleError error = user.Apply(rule); error != RuleError::kNone)
        return std::string(TextOf(error));
    }
    return "";
  }
  User Make(std::string_view rules) const {
    User user("alice", table_, false);
    EXPECT_EQ(Apply(user, rules), "") << rules;
    return user;
  }
  std::string CommandRules(std::string_view rules) const {
    return Make(rules).selectors().front().CommandRules();
  }
  // "ok", "command", "key 2", "channel 1"
  std::string Ask(const User& user, std::string_view line) const {
    const std::vector<std::string_view> args = Split(line);
    const commands::CommandEntry* entry = table_.Resolve(args);
    HF_CHECK(entry != nullptr);
    const Verdict verdict = user.Check(*entry, args);
    switch (verdict.denied) {
      case Denied::kNothing:
        return "ok";
      case Denied::kCommand:
        return "command";
      case Denied::kKey:
        return "key " + std::to_string(verdict.argument);
      default:
        return "channel " + std::to_string(verdict.argument);
    }
  }

  const commands::CommandTable table_;
};

TEST_F(UserTest, NewOnesMayDoNothing) {
  const User user("alice", table_, false);
  EXPECT_EQ(user.Rules(), "off sanitize-payload resetchannels -@all");
  EXPECT_EQ(Ask(user, "GET a"), "command");
  EXPECT_EQ(Ask(user, "AUTH a"), "ok");  // needs no login, so no right either
  EXPECT_FALSE(user.Accepts(""));
  EXPECT_EQ(User("alice", table_, true).Rules(), "off sanitize-payload &* -@all");
}

TEST_F(UserTest, TheDefaultOneMayDoAll) {
  const User user = User::Default(table_);
  EXPECT_EQ(user.Rules(), "on nopass sanitize-payload ~* &* +@all");
  EXPECT_TRUE(user.MayDoAll());
  EXPECT_TRUE(user.Accepts("anything"));
}

// What is allowed last stands last, and what it replaces goes: the text makes the same user again.
TEST_F(UserTest, RulesOfCommandsAreKeptInTheirOrder) {
  const std::pair<std::string_view, std::string_view> cases[] = {
      {"+@all -@hash -@slow +hget", "+@all -@hash -@slow +hget"},
      {"+@all -@hash -@slow +hget -@hash", "+@all -@slow +hget -@hash"},
      {"+@all -@hash +@hash", "+@all +@hash"},
      {"-@string -@slow +@all", "+@all"},
      {"+@HASH +@hash +@HaSh", "-@all +@hash"},
      {"+HGET +hget", "-@all +hget"},
      {"+hget -hset +hset -hget", "-@all +hset -hget"},
      {"+client|list +client|list +config|get +config +acl|list -acl",
       "-@all +client|list +config -acl"},
      {"+select|0 +SELECT|0 +debug|segfault +debug", "-@all +select|0 +debug"},
      {"-@dangerous", "-@all -@dangerous"},
      {"+config +config|get -config|set +config", "-@all +config"},
      {"allcommands nocommands", "-@all"},
      {"+@all -EVAL -script +script|load -@dangerous",
       "+@all -eval -script +script|load -@dangerous"},
  };
  for (const auto& [rules, text] : cases) EXPECT_EQ(CommandRules(rules), text) << rules;
}

TEST_F(UserTest, NoCommandIsCalledAbsentThatIsThere) {
  for (const std::string_view name : commands::kAbsentCommands)
    EXPECT_EQ(table_.FindOriginal(name), nullptr) << name;
}

TEST_F(UserTest, WrongRulesHaveRedissWords) {
  const std::pair<std::string_view, std::string_view> cases[] = {
      {"+nosuch", "Unknown command or category name in ACL"},
      {"+@nosuch", "Unknown command or category name in ACL"},
      {"+client|nosuch", "Unknown command or category name in ACL"},
      {"-get|a", "Unknown command or category name in ACL"},
      {"+client|id|a", "Allowing first-arg of a subcommand is not supported"},
      {"+select|", "Syntax error"},
      {"get", "Syntax error"},
      {"%~a", "Syntax error"},
      {"%X~a", "Syntax error"},
      {"%RR~a", "Syntax error"},
      {"(+get", "unmatched (+get"},
      {"(+get foo)", "Syntax error"},
      {"#abc",
       "The password hash must be exactly 64 characters and contain only lowercase "
       "hexadecimal characters"},
      {"<secret", "The password you are trying to remove from the user does not exist"},
      {"~* ~a",
       "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does "
       "not have any effect. Try 'resetkeys' to start with an empty list of patterns"},
      {"&* &a",
       "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and "
       "does not have any effect. Try 'resetchannels' to start with an empty list of "
       "channels"},
  };
  for (const auto& [rules, error] : cases) {
    User user("alice", table_, false);
    EXPECT_EQ(Apply(user, rules), error) << rules;
  }
}

TEST_F(UserTest, CommandsAndTheirParts) {
  const User user = Make("~* +@read -mget +client|id +select|1 -@dangerous");
  EXPECT_EQ(Ask(user, "GET a"), "ok");
  EXPECT_EQ(Ask(user, "MGET a"), "command");
  EXPECT_EQ(Ask(user, "SET a b"), "command");
  EXPECT_EQ(Ask(user, "KEYS *"), "command");
  EXPECT_EQ(Ask(user, "CLIENT ID"), "ok");
  EXPECT_EQ(Ask(user, "CLIENT GETNAME"), "command");
  EXPECT_EQ(Ask(user, "SELECT 1"), "ok");
  EXPECT_EQ(Ask(user, "SELECT 2"), "command");
  const User container = Make("+client -client|kill");
  EXPECT_EQ(Ask(container, "CLIENT LIST"), "ok");
  EXPECT_EQ(Ask(container, "CLIENT KILL a"), "command");
}

TEST_F(UserTest, KeysForReadingAndWriting) {
  const User user = Make("+@all %R~r* %W~w* ~b* %RW~c*");
  EXPECT_EQ(Ask(user, "GET r1"), "ok");
  EXPECT_EQ(Ask(user, "GET w1"), "key 1");
  EXPECT_EQ(Ask(user, "SET w1 v"), "ok");
  EXPECT_EQ(Ask(user, "SET w1 v GET"), "key 1");  // tells the old value
  EXPECT_EQ(Ask(user, "SET r1 v"), "key 1");
  EXPECT_EQ(Ask(user, "INCR w1"), "key 1");  // the same
  EXPECT_EQ(Ask(user, "INCR b1"), "ok");
  EXPECT_EQ(Ask(user, "MSET b1 v c1 v x1 v"), "key 5");
  EXPECT_EQ(Ask(user, "COPY r1 w1"), "ok");
  EXPECT_EQ(Ask(user, "COPY w1 r1"), "key 1");
  EXPECT_EQ(Ask(user, "ZUNIONSTORE w1 2 r1 r2"), "ok");
  EXPECT_EQ(Ask(user, "ZUNIONSTORE w1 2 r1 w2"), "key 4");
  EXPECT_EQ(Ask(user, "EXISTS r1 w1"), "ok");  // neither reads nor writes its value
  EXPECT_EQ(Ask(user, "EXISTS x1"), "key 1");
  EXPECT_EQ(user.selectors().front().KeyRules(), "%R~r* %W~w* ~b* ~c*");
  EXPECT_EQ(Make("%R~a %W~a").selectors().front().KeyRules(), "~a");
}

TEST_F(UserTest, EveryKeyOfSortIsChecked) {
  const User user = Make("+@all ~list* %R~weight*");
  EXPECT_EQ(Ask(user, "SORT list1 STORE list2"), "ok");
  EXPECT_EQ(Ask(user, "SORT list1 STORE weight1"), "key 3");
  EXPECT_EQ(Ask(user, "SORT list1 STORE list2 STORE other"), "key 5");
  const std::vector<std::string_view> args = Split("SORT list1 BY weight*");
  const commands::CommandEntry& sort = *table_.Resolve(args);
  EXPECT_FALSE(user.MayReadAnyKey(sort, args));
  EXPECT_TRUE(Make("+@all ~list* %R~*").MayReadAnyKey(sort, args));
  EXPECT_FALSE(Make("+@all ~list* %W~*").MayReadAnyKey(sort, args));
  EXPECT_FALSE(Make("+@all ~list* (+@all %R~*)").MayReadAnyKey(sort, Split("SORT list1 STORE b")));
}

TEST_F(UserTest, EachSelectorIsEnoughByItself) {
  const User user = Make("+get ~a* (+set ~b*) (+@all %R~c*)");
  EXPECT_EQ(user.Rules(),
            "off sanitize-payload ~a* resetchannels -@all +get "
            "(~b* resetchannels -@all +set) (%R~c* resetchannels +@all)");
  EXPECT_EQ(Ask(user, "GET a"), "ok");
  EXPECT_EQ(Ask(user, "SET b v"), "ok");
  EXPECT_EQ(Ask(user, "SET a v"), "key 1");  // two may SET, neither this key
  EXPECT_EQ(Ask(user, "GET c"), "ok");
  EXPECT_EQ(Ask(user, "MGET c d"), "key 2");
  EXPECT_EQ(Make("+get ~a* (+set ~b*) clearselectors").Rules(),
            "off sanitize-payload ~a* resetchannels -@all +get");
}

TEST_F(UserTest, Channels) {
  const User user = Make("+@all &news:* (&x)");
  EXPECT_TRUE(user.AllowsChannel("news:1", false));
  EXPECT_TRUE(user.AllowsChannel("x", false));
  EXPECT_FALSE(user.AllowsChannel("other", false));
  EXPECT_TRUE(user.AllowsChannel("news:*", true));  // as it stands in the rule
  EXPECT_FALSE(user.AllowsChannel("news:1*", true));
}

TEST_F(UserTest, Passwords) {
  User user = Make("on >secret >other");
  EXPECT_TRUE(user.Accepts("secret"));
  EXPECT_TRUE(user.Accepts("other"));
  EXPECT_FALSE(user.Accepts("secre"));
  EXPECT_FALSE(user.Accepts(""));
  EXPECT_EQ(HashPassword("secret"),
            "2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b");
  EXPECT_EQ(Apply(user, "!" + HashPassword("secret")), "");
  EXPECT_FALSE(user.Accepts("secret"));
  EXPECT_EQ(Apply(user, "#" + HashPassword("third") + " <other"), "");
  EXPECT_TRUE(user.Accepts("third"));
  EXPECT_FALSE(user.Accepts("other"));
  EXPECT_EQ(Apply(user, "off"), "");
  EXPECT_FALSE(user.Accepts("third"));
  EXPECT_EQ(Apply(user, "on nopass"), "");
  EXPECT_TRUE(user.Accepts("whatever"));
  EXPECT_EQ(Apply(user, "resetpass"), "");
  EXPECT_FALSE(user.Accepts("whatever"));
}

TEST_F(UserTest, ResetMakesANewOne) {
  User user = Make("on nopass skip-sanitize-payload ~a* &b +get (+set)");
  EXPECT_EQ(Apply(user, "reset"), "");
  EXPECT_EQ(user.Rules(), User("alice", table_, false).Rules());
  user.set_all_channels(true);
  EXPECT_EQ(Apply(user, "reset"), "");
  EXPECT_EQ(user.Rules(), User("alice", table_, true).Rules());
}

// What ACL LIST shows makes the same user of a new one, whatever a pattern is.
TEST_F(UserTest, TheTextMakesTheSameUser) {
  for (const char* rules :
       {"on nopass ~* &* +@all -@admin +config|get", "~a\"b %R~c'd &e\"f +get (~g\"\"h +set)",
        "+select|0 +@keyspace -keys", "%RW~[a-z]* skip-sanitize-payload >pw"}) {
    const User user = Make(rules);
    User again("alice", table_, false);
    EXPECT_EQ(Apply(again, user.Rules()), "") << user.Rules();
    EXPECT_EQ(again.Rules(), user.Rules());
  }
}

}  // namespace
}  // namespace holdfast::acl
