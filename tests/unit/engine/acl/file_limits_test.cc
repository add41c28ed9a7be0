// Limits of the readers of user files, and the promise that ACL SAVE and CONFIG REWRITE write only
// what those readers load as the same users. Large files are in tests/compat/user_files_test.py.
#include <fmt/core.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <iterator>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "engine/acl/conf_users.h"
#include "engine/acl/user_file.h"
#include "engine/acl/yaml_document.h"
#include "engine/config/conf_file.h"
#include "tests/sim/simulated_file_system.h"

namespace holdfast::acl {
namespace {

using testing::HasSubstr;
using testing::Not;

std::string Repeated(std::string_view text, size_t count) {
  std::string repeated;
  for (size_t i = 0; i < count; ++i) repeated += text;
  return repeated;
}

// The users and the configuration of one run of a server.
struct Instance {
  Instance(const commands::CommandTable& table, FileSystem& disk) : users(table), files(disk) {}

  std::string Start(const std::vector<std::string_view>& arguments) {
    const auto loaded =
        config::LoadConfiguration(config, files, config::ParseCommandLine(arguments), "");
    if (!loaded) return loaded.error().Line();
    const Users::Outcome started = StartUsers(users, config, files);
    return started ? "OK" : started.error();
  }
  std::string Set(std::string_view name, const std::vector<std::string>& rules) {
    const std::vector<std::string_view> words(rules.begin(), rules.end());
    const Users::Outcome changed = users.Change(name, words);
    return changed ? "OK" : changed.error();
  }
  // ACL SAVE if there is an aclfile, else CONFIG REWRITE.
  std::string Write() {
    if (!config.Text("aclfile").empty()) {
      const Users::Outcome saved = SaveUsers(users, config, files);
      return saved ? "OK" : saved.error();
    }
    const Status rewritten = RewriteConfWithUsers(users, config, files);
    return rewritten ? "OK" : rewritten.error().message;
  }
  // Each selector is on its own line, so that a rule which moves to another one shows.
  std::string Description() const {
    std::string text;
    for (const Users::UserRef& user : users.All()) {
      text += user->name() + ' ' + user->Rules() + '\n';
      for (const Selector& selector : user->selectors()) text += selector.Text() + '\n';
    }
    return text;
  }

  Users users;
  config::Config config;
  FileSystem& files;
};

class FileLimitsTest : public testing::Test {
 protected:
  // "OK", or why a start refuses this aclfile.
  std::string StartWith(const std::string& text, const char* path = "/u.yaml") {
    disk_.SetContents(path, text);
    return Instance(table_, disk_).Start({"--aclfile", path});
  }
  // Makes the file empty and returns the arguments of a server that keeps its users there.
  std::vector<std::string_view> EmptyFile(const char* path) {
    disk_.SetContents(path, "");
    if (std::string_view(path).ends_with(".conf")) return {path};
    return {"--aclfile", path};
  }

  const commands::CommandTable table_;
  sim::SimulatedFileSystem disk_;
};

TEST_F(FileLimitsTest, ARuleForAnAbsentCommandIsOneWord) {
  Instance server(table_, disk_);
  for (const std::string blank : {" ", "\t", "\n", "\r", "\v", "\f"}) {
    for (const std::string rule : {"+vsim|x", "-cluster|x", "+cluster|x|y"}) {
      EXPECT_THAT(server.Set("a", {rule + blank + "+@all"}), HasSubstr("Syntax error"));
      EXPECT_THAT(server.Set("a", {fmt::format("(\"{}{}+@all\")", rule, blank)}),
                  HasSubstr("Syntax error"));
    }
  }
  EXPECT_EQ(server.Set("a", {"+cluster|nodes", "-vsim"}), "OK");
  EXPECT_THAT(StartWith("- Name: a\n  IncludedCommands: ['vsim|x +@all']\n"),
              HasSubstr("Syntax error"));
  EXPECT_THAT(StartWith("- Name: a\n  IncludedPubSubChannels: [\"*\\0x\"]\n"),
              HasSubstr("line 2: a list item contains a NUL"));
}

std::string TrickyText(std::mt19937& random) {
  static const std::string_view kPieces[] = {
      "a", "a",  "*",  "\"",  "'",    "\\",   "\\x20",    "(",      ")",      "|",      "#",
      "%", "\r", "\t", " ~*", " (~b", "\x1a", "\nuser x", "\u0085", "\u00a0", {"\0", 1}};
  std::string text;
  for (size_t length = random() % 4; length > 0; --length)
    text += kPieces[random() % std::size(kPieces)];
  return text;
}

std::string TrickyRule(std::mt19937& random) {
  static const std::string kStarts[] = {"~",        "%R~",    "%W~",       "&", ">",
                                        "+select|", "+vsim|", "-cluster|", "+", "+config|"};
  const std::string rule = kStarts[random() % std::size(kStarts)] + TrickyText(random);
  return random() % 3 == 0 ? '(' + rule + " +get)" : rule;
}

TEST_F(FileLimitsTest, AnyAcceptedRuleSurvivesARestartOrIsNotWritten) {
  std::mt19937 random(25);
  for (const char* path : {"/u.acl", "/u.yaml", "/u.json", "/h.conf"}) {
    size_t refused = 0;
    for (size_t round = 0; round < 150; ++round) {
      const std::vector<std::string_view> arguments = EmptyFile(path);
      Instance server(table_, disk_);
      ASSERT_EQ(server.Start(arguments), "OK");
      for (size_t rule = 0; rule < 8; ++rule) server.Set("a'\"#(", {TrickyRule(random)});
      if (server.Write() != "OK") {
        ++refused;
        ASSERT_EQ(disk_.Contents(path), "");
        continue;
      }
      Instance again(table_, disk_);
      ASSERT_EQ(again.Start(arguments), "OK") << *disk_.Contents(path);
      ASSERT_EQ(again.Description(), server.Description());
    }
    // The quotes of a conf file can hold every rule.
    EXPECT_LE(refused, std::string_view(path) == "/h.conf" ? 0u : 50u) << path;
  }
}

TEST_F(FileLimitsTest, ConfigRewriteDoesNotRepeatUsersOfIncludedFiles) {
  disk_.SetContents("/users.conf", "user shop on >pw ~shop:* +get\n");
  disk_.SetContents("/h.conf", "include /users.conf\n");
  Instance server(table_, disk_);
  ASSERT_EQ(server.Start({"/h.conf"}), "OK");
  ASSERT_EQ(server.Set("report", {"on"}), "OK");
  ASSERT_EQ(server.Write(), "OK");
  Instance again(table_, disk_);
  ASSERT_EQ(again.Start({"/h.conf"}), "OK");
  EXPECT_EQ(again.Description(), server.Description());

  const std::optional<std::string> before = disk_.Contents("/h.conf");
  ASSERT_EQ(server.Set("shop", {"off"}), "OK");
  EXPECT_THAT(server.Write(), HasSubstr("user \"shop\" differs from its definition in an includ"));
  ASSERT_TRUE(server.users.Delete("shop"));
  EXPECT_THAT(server.Write(), HasSubstr("user \"shop\" differs"));
  EXPECT_EQ(disk_.Contents("/h.conf"), before);
}

TEST_F(FileLimitsTest, TheSameCommandLineStartsAgainAfterConfigRewrite) {
  // The second user stands behind the byte order mark of a file that was appended.
  disk_.SetContents("/h.conf", "user a on\n\uFEFFuser b on\n");
  const std::vector<std::string_view> arguments = {"/h.conf", "--user", "shop", "on", "+get"};
  Instance server(table_, disk_);
  ASSERT_EQ(server.Start(arguments), "OK");
  ASSERT_EQ(server.Write(), "OK");
  Instance again(table_, disk_);
  ASSERT_EQ(again.Start(arguments), "OK");
  EXPECT_EQ(again.Description(), server.Description());
  EXPECT_THAT(Instance(table_, disk_).Start({"--user", "a", "--user", "a"}),
              HasSubstr("Duplicate user"));
}

TEST_F(FileLimitsTest, AliasesCountAsWhatTheyRepeat) {
  const std::string text = "&k " + std::string(100'000, 'x');
  const std::string too_large = "larger than 32 MiB with its aliases expanded";
  for (const std::string field : {"IncludedReadKeys", "Passwords", "Rules"}) {
    EXPECT_THAT(
        StartWith(fmt::format("- Name: a\n  {}: [{}{}]\n", field, text, Repeated(", *k", 400))),
        HasSubstr(too_large));
  }
  const std::string empty_texts = "- &l [" + Repeated("'', ", 3000) + "]\n";
  EXPECT_THAT(StartWith(empty_texts + Repeated("- *l\n", 3000)), HasSubstr(too_large));
  EXPECT_THAT(StartWith("- &m {a: " + text + "}\n" + Repeated("- {*m : 1}\n", 400)),
              HasSubstr(too_large));
  EXPECT_THAT(StartWith("&l [*l]"), HasSubstr("an alias refers to a value that contains it"));
  EXPECT_THAT(StartWith("[*l]"), HasSubstr("undefined alias"));
}

TEST_F(FileLimitsTest, UsersCanShareListsByAliases) {
  disk_.SetContents("/u.yaml",
                    "- {Name: a, IncludedReadKeys: &keys [x, &y y], IncludedWriteKeys: [*y],\n"
                    "   IncludedCommands: &commands [get, set]}\n"
                    "- {Name: b, IncludedReadKeys: *keys, IncludedWriteKeys: *keys,\n"
                    "   IncludedCommands: *commands}\n");
  Instance server(table_, disk_);
  ASSERT_EQ(server.Start({"--aclfile", "/u.yaml"}), "OK");
  EXPECT_EQ(server.users.Find("a")->selectors().front().KeyRules(), "%R~x ~y");
  EXPECT_EQ(server.users.Find("b")->selectors().front().KeyRules(), "~x ~y");
}

TEST_F(FileLimitsTest, NestingIsLimited) {
  const size_t most = YamlDocument::kMostLevels;
  EXPECT_TRUE(YamlDocument::Parse(Repeated("[", most) + Repeated("]", most)));
  EXPECT_FALSE(YamlDocument::Parse(Repeated("[", most + 1) + Repeated("]", most + 1)));
  for (const char* level : {"[", "{", "{\"a\": ", "[\n", "- ", "? ", "[{a: "})
    EXPECT_THAT(StartWith(Repeated(level, 100'000)), HasSubstr("nested more than 16"));
  for (const char* level : {"[", "{\"a\": ", "[\n", "- "})
    EXPECT_THAT(StartWith(Repeated(level, 100'000), "/u.json"), HasSubstr("nested more than 16"));
  for (const char* level : {"{", "? ", "[{a: "})
    EXPECT_THAT(StartWith(Repeated(level, 100'000), "/u.json"), HasSubstr("line 1: invalid JSON"));
}

TEST_F(FileLimitsTest, TagsAreRefusedWhereverTheyStand) {
  for (const char* text :
       {"- {Name: a, Passwords: [!env SECRET]}", "- {Name: a, Passwords: [!!binary c2VjcmV0]}",
        "- {Name: a, Passwords: [! SECRET]}", "- Name: a\n  Passwords:\n  - !SECRET\n",
        "- {Name: a, Passwords: !vault [x]}", "- {!key Name: a}", "- !user {Name: a}",
        "!users [{Name: a}]", "- {Name: a, Passwords: !!map [x]}", "- {Name: !!int 0x10}",
        "- {Name: a, Passwords: [!<tag:example.org,2000:x> SECRET]}"}) {
    const std::string told = StartWith(text);
    EXPECT_THAT(told, HasSubstr("YAML tags are not supported")) << text;
    EXPECT_THAT(told, Not(HasSubstr("SECRET")));
  }
  EXPECT_THAT(StartWith("# users\n%TAG !! tag:example.org,2000:\n---\n[]"),
              HasSubstr("line 2: %TAG directives are not supported"));
  EXPECT_EQ(StartWith("%YAML 1.1\n--- !!seq\n- !!map {!!str Name: !!str null, Enabled: !!bool true,"
                      " Passwords: ['!x', '%TAG x']}"),
            "OK");
}

TEST_F(FileLimitsTest, AWrongByteIsReportedWithItsLine) {
  EXPECT_THAT(StartWith("- Name: a\n- Name: b\n- Name: gr\xfcn\n"), HasSubstr("line 3: invalid"));
}

TEST_F(FileLimitsTest, TheErrorForALargeWrongFileIsShort) {
  for (const std::string& text : {Repeated("x\n", 100'000), "user a" + Repeated(" +x", 100'000)}) {
    const std::string told = StartWith(text, "/u.acl");
    EXPECT_LT(told.size(), 17'000u);
    EXPECT_THAT(told, HasSubstr("Further errors are not shown"));
  }
}

}  // namespace
}  // namespace holdfast::acl
