// Users in files: Redis's lines, and records in YAML or JSON.
#include "engine/acl/user_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <iterator>
#include <optional>
#include <random>
#include <sstream>
#include <string>
#include <vector>

#include "engine/acl/conf_users.h"
#include "engine/acl/user_records.h"
#include "engine/config/conf_file.h"
#include "tests/sim/simulated_file_system.h"

namespace holdfast::acl {
namespace {

using testing::EndsWith;
using testing::HasSubstr;
using testing::StartsWith;

class UserFileTest : public testing::Test {
 protected:
  void Configure(std::string_view text) {
    const auto loaded = config::LoadText(config_, disk_, text, "t");
    ASSERT_TRUE(loaded) << loaded.error().Line();
  }
  std::string Start() { return Told(StartUsers(users_, config_, disk_)); }
  std::string Load(LoadMode mode = LoadMode::kAll) {
    return Told(LoadUsers(users_, config_, disk_, mode));
  }
  static std::string Told(const Users::Outcome& outcome) {
    return outcome ? "OK" : outcome.error();
  }
  std::string Rules(std::string_view name) const {
    const auto user = users_.Find(name);
    return user == nullptr ? "none" : user->Rules();
  }
  // Of the one record in YAML whose fields these are.
  std::string RulesOfRecord(const std::string& fields) {
    return RulesOfFile("- Username: alice\n  Enabled: true\n" + fields);
  }
  // Alice's, or the error.
  std::string RulesOfFile(const std::string& text, const std::string& path = "/u.yaml") {
    disk_.SetContents(path, text);
    Configure("dir /\naclfile " + path);
    const std::string loaded = Load();
    return loaded == "OK" ? Rules("alice") : loaded;
  }
  bool May(std::string_view command) const {
    const std::vector<std::string_view> args = {command, "k", "v"};
    return users_.Find("alice")->Check(*table_.FindOriginal(command), args).denied !=
           Denied::kCommand;
  }
  // Returns the `user` lines that CONFIG REWRITE writes to an empty file.
  std::vector<std::string> RewrittenUserLines() {
    disk_.SetContents("/rewritten.conf", "");
    config_.SetConfPath("/rewritten.conf");
    const Status rewritten = RewriteConfWithUsers(users_, config_, disk_);
    EXPECT_TRUE(rewritten) << rewritten.error().message;
    std::istringstream text(disk_.Contents("/rewritten.conf").value());
    std::vector<std::string> lines;
    for (std::string line; std::getline(text, line);) {
      if (line.starts_with("user ")) lines.push_back(line);
    }
    return lines;
  }

  const commands::CommandTable table_;
  Users users_{table_};
  config::Config config_;
  sim::SimulatedFileSystem disk_;
};

TEST_F(UserFileTest, UsersOfTheConfFile) {
  Configure("requirepass sesame\nuser alice on nopass (~a* +get) \"~b*\"\nuser bob");
  EXPECT_EQ(Start(), "OK");
  EXPECT_TRUE(users_.LoginNeeded());
  EXPECT_THAT(Rules("alice"), HasSubstr("(~a* resetchannels -@all +get)"));
  EXPECT_THAT(Rules("bob"), StartsWith("off"));
}

TEST_F(UserFileTest, APasswordBesideAnOpenDefaultUserCounts) {
  Configure("user default on nopass sanitize-payload ~* &* +@all\nrequirepass sesame");
  EXPECT_EQ(Start(), "OK");
  EXPECT_TRUE(users_.LoginNeeded());
}

TEST_F(UserFileTest, WhatCannotBeKeptStopsTheStart) {
  Configure("user alice on >pw +nosuch");
  const std::string error = Start();
  EXPECT_THAT(error, StartsWith("t:1: Error loading ACL rule '+nosuch' for the user named 'alice': "
                                "Unknown command"));
  Configure("aclfile /users.acl");
  EXPECT_THAT(Start(), HasSubstr("use only one of the two"));
}

TEST_F(UserFileTest, RedissFileIsReadWholeOrNotAtAll) {
  Configure("dir /data\naclfile users.acl");
  disk_.SetContents("/data/users.acl", "user alice on  >pw ~* +@all\r\n\n  user bob (~a +get)\n");
  EXPECT_EQ(Start(), "OK");
  EXPECT_TRUE(users_.Find("alice")->Accepts("pw"));
  EXPECT_FALSE(users_.LoginNeeded());
  disk_.SetContents("/data/users.acl",
                    "users\nuser a\tb\nuser bob +no +nor\nuser bob\nuser c foo bar\nuser d (+get");
  EXPECT_EQ(
      Load(),
      "users.acl:1 should start with user keyword followed by the username. "
      "'users.acl:2: username 'a\tb' contains invalid characters. "
      "users.acl:3: Error in applying operation '+no': Unknown command or category name in "
      "ACL. users.acl:3: Error in applying operation '+nor': Unknown command or category name "
      "in ACL. WARNING: Duplicate user 'bob' found on line 4. users.acl:5: Error in applying "
      "operation number 1: Syntax error; a key pattern begins with ~, a channel with &, a command "
      "with + or -, and a password with >. "
      "users.acl:6: Unmatched parenthesis in selector definition.WARNING: ACL errors "
      "detected, no change to the previously active ACL rules was performed");
  EXPECT_NE(Rules("alice"), "none");
}

TEST_F(UserFileTest, AWordThatMayBeAPasswordIsNamedByItsPlace) {
  EXPECT_THAT(RulesOfFile("user alice on hunter2", "/u.acl"), HasSubstr("operation number 2: "));
  EXPECT_THAT(RulesOfFile("user alice on >a b:c", "/u.acl"), HasSubstr("operation number 3: "));
  EXPECT_THAT(RulesOfFile("user alice on >a shop:*", "/u.acl"), HasSubstr("operation 'shop:*': "));
}

TEST_F(UserFileTest, CommentsInAnAclFileAreSkipped) {
  EXPECT_EQ(RulesOfFile("# users\n  #user alice\nuser alice on ~a#b +get\t# +set (", "/u.acl"),
            "on sanitize-payload ~a#b resetchannels -@all +get");
  EXPECT_THAT(RulesOfFile("user alice on #note", "/u.acl"), HasSubstr("not as a comment"));
  EXPECT_THAT(RulesOfFile("user alice on # " + std::string(64, 'a'), "/u.acl"),
              HasSubstr("/u.acl:1: Error in applying operation '#'"));
}

TEST_F(UserFileTest, ErrorsInRulesShowNoPasswords) {
  for (const char* line : {"user alice on\t>sesame", "user alice\t>sesame", "user alice <sesame",
                           "user alice #sesame", "user alice on\u00A0>sesame"}) {
    const std::string error = RulesOfFile(line, "/u.acl");
    EXPECT_THAT(error, testing::AnyOf(HasSubstr("(redacted)"), HasSubstr("operation number")));
    EXPECT_THAT(error, testing::Not(HasSubstr("sesame")));
  }
}

// Such a password would let nobody in, and look right.
TEST_F(UserFileTest, CharactersThatNobodySeesAreNamedInPasswords) {
  Configure("dir /data\naclfile users.acl");
  disk_.SetContents("/data/users.acl",
                    "user a on >secret\u00A0 ~*\nuser b on >\u201Csecret\u201D\nuser c >o\u2019c");
  const std::string told = Load();
  EXPECT_THAT(told, HasSubstr("users.acl:1: A password contains a no-break space: retype it"));
  EXPECT_THAT(told, HasSubstr("users.acl:2: A password contains typographic quotes"));
  EXPECT_THAT(told, testing::Not(HasSubstr("users.acl:3")));
  // Patterns may have them: ACL SAVE writes what ACL SETUSER was given.
  disk_.SetContents("/data/users.acl", "user a on ~caf\u00A0*\n");
  EXPECT_EQ(Load(), "OK");
}

TEST_F(UserFileTest, WhatIsSavedLoadsBack) {
  const std::string_view alice[] = {"on",    ">pw",  "~a\"b*", "%RW~*", "~c",
                                    "+@all", "-get", "(~c\\d", "+set)"};
  const std::string_view owner[] = {"on", ">pw"};
  for (const char* name : {"/u.acl", "/u.yaml", "/u.json", "/U.YML"}) {
    Configure("dir /\naclfile " + std::string(name));
    ASSERT_TRUE(users_.Change("alice", alice));
    ASSERT_TRUE(users_.Change("default", owner));
    const std::string rules = Rules("alice");
    const std::string of_default = Rules("default");
    EXPECT_EQ(Told(SaveUsers(users_, config_, disk_)), "OK");
    users_.Delete("alice");
    users_.SetDefaultPassword("");
    EXPECT_EQ(Load(), "OK") << name;
    EXPECT_EQ(Rules("alice"), rules) << name;
    EXPECT_EQ(Rules("default"), of_default) << name;
  }
}

// Characters that one of the forms reads otherwise, and bytes that are no UTF-8.
std::string OddWord(std::mt19937& random, bool utf8_alone) {
  static const std::string_view kUtf8[] = {
      "a",          "*",          "\"",      "'",       "\\",     "#",      ":",
      "(",          ")",          "{",       "[",       ",",      "&",      "~",
      "%",          "|",          "\x7f",    "\u0080",  "\u0085", "\u009f", "\u00a0",
      "\u2028",     "\u2029",     "\ufeff",  "\ufffd",  "\ufffe", "\uffff", "\U0001f600",
      "\U0001fffe", "\U0010ffff", "\\ud83d", "\\u0041", "null"};
  static const std::string_view kOthers[] = {
      "\xff", "\x85", "\xc0\x80", "\xed\xa0\x80", "\xe0\x80\x80", "\xf4\x90\x80\x80", "\xe2\x82"};
  std::string word;
  for (size_t length = 1 + random() % 4; length > 0; --length) {
    word += !utf8_alone && random() % 8 == 0 ? kOthers[random() % std::size(kOthers)]
                                             : kUtf8[random() % std::size(kUtf8)];
  }
  return word;
}

// Whatever SETUSER takes is saved so that it loads back, or not at all.
TEST_F(UserFileTest, NothingIsSavedThatDoesNotLoadBack) {
  std::mt19937 random(11);
  size_t saved = 0;
  size_t refused = 0;
  for (size_t round = 0; round < 3000; ++round) {
    const std::string path = std::array{"/u.acl", "/u.yaml", "/u.json"}[round % 3];
    Configure("dir /\naclfile " + path);
    const bool utf8_alone = random() % 2 == 0;
    const std::string name = OddWord(random, utf8_alone);
    const std::string rules[] = {"on",
                                 '>' + OddWord(random, false),
                                 '~' + OddWord(random, utf8_alone),
                                 "%R~" + OddWord(random, utf8_alone),
                                 '&' + OddWord(random, utf8_alone),
                                 "+select|" + OddWord(random, utf8_alone),
                                 "(~" + OddWord(random, utf8_alone) + " +get)"};
    const std::vector<std::string_view> words(std::begin(rules), std::end(rules));
    if (!users_.Change(name, words)) continue;
    const std::string before = Rules(name);
    const std::optional<std::string> old_file = disk_.Contents(path);
    if (SaveUsers(users_, config_, disk_)) {
      ++saved;
      ASSERT_EQ(Load(), "OK") << *disk_.Contents(path);
      ASSERT_EQ(Rules(name), before) << *disk_.Contents(path);
    } else {
      ++refused;
      ASSERT_EQ(disk_.Contents(path), old_file);
    }
    ASSERT_TRUE(users_.Delete(name));
  }
  EXPECT_GT(saved, 500u);
  EXPECT_GT(refused, 500u);
}

TEST_F(UserFileTest, WhatAFormCannotHoldIsNotSaved) {
  const std::string_view rules[] = {"~a\xff"};
  ASSERT_TRUE(users_.Change("al\xffice", rules));
  Configure("dir /\naclfile /u.json");
  EXPECT_EQ(Told(SaveUsers(users_, config_, disk_)),
            "user \"al\\xffice\" cannot be saved as YAML or JSON: its name is empty, or its name "
            "or a rule is not UTF-8");
  EXPECT_FALSE(disk_.Contents("/u.json"));
  Configure("dir /\naclfile /u.acl");
  EXPECT_EQ(Told(SaveUsers(users_, config_, disk_)), "OK");
  const std::string_view selector[] = {"(~a) +get)"};
  ASSERT_TRUE(users_.Change("bob", selector));
  EXPECT_EQ(Told(SaveUsers(users_, config_, disk_)),
            "user \"bob\": its rules would change if they were saved and loaded again; check the "
            "patterns in its selectors");
}

TEST_F(UserFileTest, ConfigRewriteKeepsSelectorsWhole) {
  const std::string_view rules[] = {"on", "~x", "~a\u00A0b", "(~a) +get)", "(~\"b\\\"\" +set)"};
  ASSERT_TRUE(users_.Change("alice", rules));
  const std::string before = Rules("alice");
  ASSERT_TRUE(users_.Change("", {}));
  std::string conf;
  for (const std::string& line : RewrittenUserLines()) conf += line + '\n';
  Users again(table_);
  Configure(conf);
  EXPECT_EQ(Told(StartUsers(again, config_, disk_)), "OK") << conf;
  EXPECT_EQ(again.Find("alice")->Rules(), before);
  EXPECT_NE(again.Find(""), nullptr);
}

TEST_F(UserFileTest, AMissingFileIsToldInRedissWords) {
  Configure("dir /\naclfile /none.acl");
  EXPECT_EQ(Load(), "Error loading ACLs, opening file '/none.acl': No such file or directory");
}

TEST_F(UserFileTest, ConfigRewriteWritesWhatRequirepassDoesNotSay) {
  EXPECT_TRUE(RewrittenUserLines().empty());
  Configure("requirepass sesame");
  EXPECT_EQ(Start(), "OK");
  EXPECT_TRUE(RewrittenUserLines().empty());
  const std::string_view rules[] = {"on", "nopass", "~a\"b", "+get"};
  ASSERT_TRUE(users_.Change("alice", rules));
  const std::vector<std::string> lines = RewrittenUserLines();
  ASSERT_EQ(lines.size(), 2u);
  EXPECT_EQ(lines[0], "user alice on nopass sanitize-payload \"~a\\\"b\" resetchannels -@all +get");
  const std::string before = Rules("alice");
  Users again(table_);
  Configure(lines[0] + "\n" + lines[1]);
  ASSERT_TRUE(StartUsers(again, config_, disk_));
  EXPECT_EQ(again.Find("alice")->Rules(), before);
}

// The whole record as the system wrote it from which these files come.
TEST_F(UserFileTest, RecordsInJson) {
  disk_.SetContents("/u.json", R"([{"Username": "alice", "Enabled": true, "NoPassword": false,
    "NoKeys": false, "Passwords": [{"PasswordType": "plaintext", "PasswordValue": "one"},
    {"PasswordType": "SHA256",
     "PasswordValue": "2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b"}],
    "IncludedCategories": ["*"], "ExcludedCategories": ["admin"], "IncludedCommands": ["*"],
    "ExcludedCommands": ["flushall", "client|kill"], "IncludedReadKeys": ["r:*"],
    "IncludedWriteKeys": ["w:*"], "IncludedPubSubChannels": ["news"],
    "ExcludedPubSubChannels": []}])");
  Configure("dir /\naclfile /u.json");
  ASSERT_EQ(Load(), "OK");
  const auto alice = users_.Find("alice");
  EXPECT_TRUE(alice->Accepts("one"));
  EXPECT_TRUE(alice->Accepts("secret"));
  EXPECT_FALSE(alice->Accepts("two"));
  EXPECT_EQ(alice->selectors().front().Text(),
            "%R~r:* %W~w:* resetchannels &news +@all -@admin -flushall -client|kill +ping +echo");
}

TEST_F(UserFileTest, ListsThatAreLeftOutAllowEverything) {
  EXPECT_EQ(RulesOfRecord("  NoPassword: true\n"),
            "on nopass sanitize-payload ~* &* +@all +ping +echo");
  EXPECT_EQ(RulesOfRecord("  NoKeys: true\n  ExcludedPubSubChannels: ['*']\n"
                          "  IncludedCategories: ['*']\n"),
            "on sanitize-payload resetchannels +@all +ping +echo");
}

TEST_F(UserFileTest, AnOmittedListMustNotUndoALimit) {
  struct Case {
    std::string fields;
    std::vector<std::string> lines_to_add;
  };
  const std::string no_dangerous = "ExcludedCategories: [dangerous]";
  const Case cases[] = {
      {"IncludedReadKeys: [a]", {"IncludedWriteKeys: []", no_dangerous}},
      {"IncludedReadKeys: ['*']", {"IncludedWriteKeys: []", no_dangerous}},
      {"IncludedReadKeys: []", {"IncludedWriteKeys: []", no_dangerous}},
      {"IncludedWriteKeys: [a]", {"IncludedReadKeys: []", no_dangerous}},
      {"IncludedReadKeys: [a], IncludedCommands: [get, set]", {"IncludedWriteKeys: []"}},
      {"IncludedWriteKeys: [a], IncludedCategories: [read, string, fast]",
       {"IncludedReadKeys: []"}},
      {"IncludedReadKeys: [a], IncludedWriteKeys: [a]", {no_dangerous}},
      {"NoKeys: yes, ExcludedCommands: [flushall]", {no_dangerous}},
      {"IncludedPubSubChannels: [news]", {"NoKeys: true", no_dangerous}},
      {"ExcludedPubSubChannels: ['*']", {"NoKeys: true", no_dangerous}}};
  for (const auto& [fields, lines_to_add] : cases) {
    std::string record = "- {Name: alice, " + fields;
    const std::string error = RulesOfFile(record + '}');
    EXPECT_THAT(error, StartsWith("/u.yaml: line 1: user 'alice': an omitted list")) << fields;
    for (const std::string& line : lines_to_add) {
      EXPECT_THAT(error, HasSubstr("Add '" + line + "'")) << fields;
      record += ", " + line;
    }
    ASSERT_THAT(RulesOfFile(record + '}'), StartsWith("off ")) << record;
    for (const char* command : {"flushall", "swapdb", "acl|setuser", "config|set"})
      EXPECT_FALSE(May(command)) << record;
  }
  EXPECT_THAT(RulesOfFile(R"([{"Name": "alice", "NoKeys": true, "ExcludedCategories": ["admin"]}])",
                          "/u.json"),
              HasSubstr("Add dangerous to ExcludedCategories"));
}

// All of its items may have been commented out.
TEST_F(UserFileTest, ListsThatAreEmptyAllowNothing) {
  for (const char* empty : {" []\n", "\n#   - 'a*'\n"}) {
    const auto rules = [&](const char* list) { return RulesOfRecord(list + std::string(empty)); };
    EXPECT_EQ(rules("  IncludedCommands: ['*']\n  IncludedWriteKeys: ['*']\n  IncludedReadKeys:"),
              "on sanitize-payload %W~* &* +@all +ping +echo");
    EXPECT_EQ(rules("  IncludedCommands: ['*']\n  IncludedWriteKeys: []\n  IncludedReadKeys:"),
              "on sanitize-payload &* +@all +ping +echo");
    EXPECT_EQ(rules("  IncludedCommands: ['*']\n  IncludedPubSubChannels:"),
              "on sanitize-payload ~* resetchannels +@all +ping +echo");
    const std::string no_commands = "on sanitize-payload ~* &* -@all +ping +echo";
    EXPECT_EQ(rules("  IncludedCategories:"), no_commands);
    EXPECT_EQ(rules("  IncludedCommands:"), no_commands);
    for (const char* excluded :
         {"  ExcludedCategories:", "  ExcludedCommands:", "  ExcludedPubSubChannels:"})
      EXPECT_EQ(rules(excluded), "on sanitize-payload ~* &* +@all +ping +echo");
  }
}

TEST_F(UserFileTest, FlagsOutweighTheRules) {
  const auto rules = [this](const std::string& fields) {
    return RulesOfFile("- Username: alice\n" + fields);
  };
  EXPECT_THAT(rules("  Enabled: false\n  Rules: on nopass ~*\n"), StartsWith("off nopass "));
  EXPECT_THAT(rules("  Enabled: true\n  Rules: off nopass ~*\n"), StartsWith("on nopass "));
  EXPECT_THAT(rules("  Rules: on nopass ~*\n"), StartsWith("on nopass "));
  EXPECT_THAT(rules("  Rules: nopass ~*\n"), StartsWith("off nopass "));
  EXPECT_THAT(rules("  NoPassword: false\n  Rules: on nopass ~*\n"), StartsWith("on sanitize"));
  EXPECT_THAT(rules("  NoPassword: false\n  Rules: on >pw ~*\n"), StartsWith("on sanitize"));
  EXPECT_TRUE(users_.Find("alice")->Accepts("pw"));
  EXPECT_FALSE(users_.Find("alice")->Accepts(""));
}

TEST_F(UserFileTest, RulesOfSeveralLines) {
  for (const char* block : {">", "|", "|-"}) {
    EXPECT_EQ(
        RulesOfRecord("  Rules: " + std::string(block) +
                      "\n    nopass  ~a\n    (~b\n    +set)\n\n    \t+get\n"),
        "on nopass sanitize-payload ~a resetchannels -@all +get (~b resetchannels -@all +set)");
  }
}

// As Python's json.dump writes them.
TEST_F(UserFileTest, PairsOfEscapesInJson) {
  EXPECT_THAT(
      RulesOfFile(R"([{"Username": "alice", "Rules": "~\ud83d\ude00 ~\u00e9 ~\\ud83d\\ude00"}])",
                  "/u.json"),
      HasSubstr(" ~\U0001f600 ~\u00e9 ~\\ud83d\\ude00 "));
  EXPECT_EQ(RulesOfFile("[{\"Username\": \"alice\",\n\"Rules\": \"~\\ud83d\"}]", "/u.json"),
            "/u.json: line 2: invalid JSON: invalid string: surrogate U+D800..U+DBFF must be "
            "followed by U+DC00..U+DFFF");
}

TEST_F(UserFileTest, JsonIsReadAsJson) {
  const std::string text =
      "\t[{\"Username\"\n: \"alice\", \"Enabled\": true,\n"
      "\"Passwords\": [\"x\xc2\x85y\", \"a\u2028b\", \"\\/\", 1.50, -0,1e3]}]\n\t\n";
  ASSERT_THAT(RulesOfFile(text, "/u.json"), StartsWith("on "));
  for (const char* password : {"x\xc2\x85y", "a\u2028b", "/", "1.50", "-0", "1e3"})
    EXPECT_TRUE(users_.Find("alice")->Accepts(password)) << password;
}

TEST_F(UserFileTest, ErrorsInJsonNameLineAndCause) {
  const std::pair<std::string, std::string> cases[] = {
      {"// users\n[\n{\"Name\": \"a\"}]", "1: invalid JSON: JSON has no comments"},
      {"[\n{\"Name\": \"a\"}\n{\"Name\": \"b\"}]", "3: invalid JSON: unexpected '{'; expected ']'"},
      {"[\n{\"Name\": \"secret\xfc\"}]",
       "2: invalid JSON: a string is not UTF-8; save the file as UTF-8"},
      {"[\n{\"Name\": \"secret", "2: invalid JSON: invalid string: missing closing quote"},
      {std::string("[]\n\0[]", 6), "2: invalid JSON: the line contains a NUL character"},
      {"[{\"Name\": \"a\",\n\"Enabled\": 1\n}]", "2: Enabled must be true or false"},
      {"[{\"Name\": \"a\",\n\n\"Name\": \"b\"}]", "3: the field 'Name' is given twice"},
      {"[\n{\"Name\": null}]", "2: Username has no value"},
      {"7", "1: a list of users is expected"},
  };
  for (const auto& [text, error] : cases)
    EXPECT_EQ(RulesOfFile(text, "/u.json"), "/u.json: line " + error) << text;
}

TEST_F(UserFileTest, RecordsThatGiveUnexpectedPermissionsGetAWarning) {
  const auto warnings_of = [this](const std::string& text, LoadMode mode = LoadMode::kAll) {
    std::vector<std::string> warnings;
    EXPECT_TRUE(ParseUserRecords(table_, text, "u.yaml", mode, warnings)) << text;
    return warnings;
  };
  const std::pair<std::string, std::string> surprising[] = {
      {"", "may run every command on every key"},
      {"IncludedCategories: [read]", "gets no command"},
      {"IncludedCategories: ['@read', write]", "gets no command"},
      {"IncludedReadKeys: ['~a'], IncludedCommands: [get]", "has the pattern '~a'"},
      {"IncludedCommands: [publish], IncludedPubSubChannels: ['&a']", "has the pattern '&a'"}};
  for (const auto& [fields, warning] : surprising) {
    EXPECT_THAT(warnings_of("\n- {Name: r, " + fields + "}"),
                testing::ElementsAre(StartsWith("u.yaml: line 2: user 'r' " + warning)));
  }
  for (const std::string fields :
       {"Rules: +@all", "IncludedCategories: ['@all']", "IncludedCategories: [read, string, fast]",
        "IncludedCategories: []", "NoKeys: yes, IncludedCategories: ['*']",
        "IncludedReadKeys: [a], IncludedWriteKeys: [], ExcludedCategories: [dangerous]",
        "IncludedReadKeys: [a], ExcludedCategories: [write, dangerous]"})
    EXPECT_THAT(warnings_of("- {Name: r, " + fields + "}"), testing::IsEmpty()) << fields;
  EXPECT_THAT(warnings_of("- {Name: r, IncludedReadKeys: [a]}", LoadMode::kMerge),
              testing::IsEmpty());
  std::string many;
  for (int i = 0; i < 100; ++i) many += "- Name: u" + std::to_string(i) + '\n';
  EXPECT_EQ(warnings_of(many).size(), 21u);
}

// Of categories a command needs all of its own, as it did there: no file allows more here.
TEST_F(UserFileTest, IncludedCategoriesAndCommands) {
  ASSERT_THAT(RulesOfRecord("  IncludedCategories: [string, read, fast]\n"), StartsWith("on"));
  EXPECT_TRUE(May("get"));
  EXPECT_FALSE(May("getrange"));  // slow
  EXPECT_FALSE(May("hget"));
  EXPECT_FALSE(May("set"));
  EXPECT_TRUE(May("ping"));
  ASSERT_THAT(RulesOfRecord("  IncludedCommands: [get, client, 'config|get']\n"
                            "  ExcludedCommands: ['client|kill']\n"),
              StartsWith("on"));
  EXPECT_TRUE(May("get"));
  EXPECT_TRUE(May("client|list"));
  EXPECT_FALSE(May("client|kill"));
  EXPECT_TRUE(May("config|get"));
  EXPECT_FALSE(May("config|set"));
  EXPECT_FALSE(May("set"));
}

TEST_F(UserFileTest, RecordsMayNameCommandsThatOnlyRedisHas) {
  EXPECT_THAT(RulesOfRecord("  IncludedCommands: [get, EVAL, evalsha]\n"
                            "  ExcludedCommands: [evalsha]\n"),
              EndsWith(" -@all +get +eval +ping +echo"));
  EXPECT_THAT(RulesOfRecord("  ExcludedCommands: [eval]\n"), EndsWith(" +@all -eval +ping +echo"));
}

TEST_F(UserFileTest, MergingAddsToWhatThereIs) {
  ASSERT_THAT(RulesOfRecord("  IncludedCommands: [get]\n  IncludedReadKeys: ['a*']\n"
                            "  IncludedWriteKeys: ['a*']\n"),
              StartsWith("on"));
  disk_.SetContents("/u.yaml",
                    "- Username: alice\n  Enabled: true\n  IncludedCommands: [set]\n"
                    "  IncludedWriteKeys: ['b*']\n  Passwords: [pw]\n");
  EXPECT_EQ(Load(LoadMode::kMerge), "OK");
  EXPECT_TRUE(May("get"));
  EXPECT_TRUE(May("set"));
  EXPECT_FALSE(May("del"));
  EXPECT_EQ(users_.Find("alice")->selectors().front().KeyRules(), "~a* %W~b*");
  EXPECT_TRUE(users_.Find("alice")->Accepts("pw"));
}

TEST_F(UserFileTest, MergingLeavesWhatTheFileDoesNotSay) {
  const std::string_view rules[] = {"on", "nopass", "~a", "+get"};
  ASSERT_TRUE(users_.Change("alice", rules));
  Configure("dir /\naclfile /u.yaml");
  const auto merged = [this](const std::string& fields) {
    disk_.SetContents("/u.yaml", "- Username: alice\n" + fields);
    EXPECT_EQ(Load(LoadMode::kMerge), "OK");
    return Rules("alice");
  };
  const std::string before = Rules("alice");
  EXPECT_EQ(merged(""), before);
  EXPECT_EQ(
      merged("  IncludedCommands: []\n  IncludedReadKeys: []\n  IncludedPubSubChannels: []\n"),
      before + " +ping +echo");
  EXPECT_THAT(merged("  Rules: ~b\n"), StartsWith("on nopass sanitize-payload ~a ~b "));
  EXPECT_THAT(merged("  Enabled: false\n  NoPassword: false\n"), StartsWith("off sanitize"));
  const std::string two_lists = merged("  Rules: (+get ~c)\n");
  EXPECT_THAT(two_lists, EndsWith("(~c resetchannels -@all +get)"));
  EXPECT_EQ(merged("  Rules: (+get ~c)\n"), two_lists);
}

// An empty password lets everybody in.
TEST_F(UserFileTest, PasswordsAndNamesSaySomething) {
  const std::string nothing = "the value is empty; a value that begins with # needs quotes";
  const std::pair<const char*, std::string> passwords[] = {
      {"\n    - #5e884898\n", "4: " + nothing},
      {" [null]\n", "3: " + nothing},
      {" [~]\n", "3: " + nothing},
      {" ['']\n", "3: a password is empty"},
      {"\n    - {PasswordType: plaintext, PasswordValue: }\n", "4: " + nothing},
      {"\n    - PasswordType: plaintext\n      PasswordValue: #a\n", "5: " + nothing},
      {" [{PasswordType: SHA256, PasswordValue: ''}]\n", "3: a password is empty"},
  };
  for (const auto& [text, error] : passwords)
    EXPECT_EQ(RulesOfRecord("  Passwords:" + std::string(text)), "/u.yaml: line " + error) << text;
  EXPECT_EQ(RulesOfRecord("  IncludedReadKeys:\n    - #a\n"), "/u.yaml: line 4: " + nothing);
  const std::pair<const char*, std::string> names[] = {
      {"", "has no value"},
      {" null", "has no value"},
      {" ~", "has no value"},
      {" ''", "has no value"},
      {" 'a b'", "must not contain white space or NUL"},
      {" [a]", "must be a string"}};
  for (const auto& [name, error] : names) {
    EXPECT_EQ(RulesOfFile("- Enabled: true\n  Username:" + std::string(name) + "\n"),
              "/u.yaml: line 2: Username " + error);
  }
  EXPECT_EQ(RulesOfFile("- Enabled: true\n"), "/u.yaml: line 1: the field Username is missing");
  EXPECT_THAT(RulesOfRecord("  Passwords: ['null']\n"), StartsWith("on sanitize-payload #"));
  EXPECT_TRUE(users_.Find("alice")->Accepts("null"));
}

TEST_F(UserFileTest, WrongRecordsAreNamed) {
  const std::pair<const char*, const char*> cases[] = {
      {"  Nonsense: 1\n", "/u.yaml: line 3: unknown field 'Nonsense'"},
      {"  NoKeys: 1\n", "/u.yaml: line 3: NoKeys must be true or false"},
      {"  Password: [a]\n", "/u.yaml: line 3: unknown field 'Password'; did you mean 'Passwords'?"},
      {"  Passwords: pw\n", "/u.yaml: line 3: a list is expected here"},
      {"  Passwords: [{PasswordValue: pw}]\n",
       "/u.yaml: line 3: a password needs a value, and its type must be plaintext or SHA256"},
      {"  IncludedCommands: [get, nosuch]\n",
       "/u.yaml: line 1: user 'alice': unknown command 'nosuch'"},
      {"  ExcludedCategories: [nosuch]\n",
       "/u.yaml: line 1: user 'alice': unknown category 'nosuch'"},
      {"  ExcludedPubSubChannels: [a]\n",
       "/u.yaml: line 1: user 'alice': individual channels cannot be excluded; list the allowed "
       "channels instead"},
      {"  Rules: '+get'\n  NoKeys: true\n",
       "/u.yaml: line 1: a user can have either Rules or permission lists, but not both"},
      {"  Rules: '+get (~a'\n",
       "/u.yaml: line 1: user 'alice': Unmatched parenthesis in selector definition"},
      {"  enabled: false\n", "/u.yaml: line 3: the field 'enabled' is given twice"},
      {"  Name: bob\n", "/u.yaml: line 3: the field 'Name' is given twice"},
      {"  Passwords: [{PasswordType: plaintext, PasswordValue: a, PasswordValue: b}]\n",
       "/u.yaml: line 3: the field 'PasswordValue' is given twice"},
      {"- Username: alice\n", "/u.yaml: line 3: Duplicate user 'alice' found"},
      {"---\n- Username: bob\n", "/u.yaml: line 3: there is more than one document"},
      {"  a: [\n", "/u.yaml: line 4: did not find expected node content"},
  };
  for (const auto& [fields, error] : cases) EXPECT_EQ(RulesOfRecord(fields), error) << fields;
  EXPECT_EQ(Rules("alice"), "none");
  disk_.SetContents("/u.yaml", "Username: alice\n");
  EXPECT_EQ(Load(), "/u.yaml: line 1: a list of users is expected");
  disk_.SetContents("/u.yaml", "");
  EXPECT_EQ(Load(), "OK");
}

}  // namespace
}  // namespace holdfast::acl
