#include "engine/config/conf_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "engine/config/conf_line.h"
#include "tests/sim/simulated_file_system.h"

namespace holdfast::config {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

std::vector<std::string> Split(std::string_view line) {
  return SplitArguments(line).value_or(std::vector<std::string>{"(unbalanced)"});
}

TEST(ConfLine, Words) {
  EXPECT_THAT(Split(""), IsEmpty());
  EXPECT_THAT(Split("  a\tb  "), ElementsAre("a", "b"));
  EXPECT_THAT(Split("a \"\" ''"), ElementsAre("a", "", ""));
  EXPECT_THAT(Split(R"("a b" 'c d' e"f g")"), ElementsAre("a b", "c d", "ef g"));
  EXPECT_THAT(Split(R"("\x41\n\t\"\\\q\x4" 'a\'b\n')"), ElementsAre("A\n\t\"\\qx4", "a'b\\n"));
  EXPECT_THAT(Split(R"(a\nb)"), ElementsAre("a\\nb"));
  EXPECT_THAT(Split(std::string_view("a b\0c d", 7)), ElementsAre("a", "b"));
}

TEST(ConfLine, UnbalancedQuotes) {
  for (const char* line : {"\"a", "'a", "\"a\"b", "'a'b", "a \"", "\"\\", "\"a\\\"", "'a\\'"}) {
    EXPECT_FALSE(SplitArguments(line).has_value()) << line;
  }
}

TEST(ConfLine, QuotedTextComesBack) {
  std::string every_byte;
  for (int byte = 0; byte < 256; ++byte) every_byte += static_cast<char>(byte);
  EXPECT_THAT(Split(QuoteArgument(every_byte)), ElementsAre(every_byte));
  EXPECT_EQ(QuoteArgument("a\"b\\\n\x01"), R"("a\"b\\\n\x01")");
}

class ConfFile : public testing::Test {
 protected:
  std::string Load(std::string_view text) {
    const auto loaded = LoadText(config_, disk_, text, "test.conf");
    return loaded ? "OK" : loaded.error().Line();
  }
  std::string Get(std::string_view name) {
    const std::string_view names[] = {name};
    return config_.Get(names).at(0).second;
  }
  std::string LoadCommandLine(std::vector<std::string_view> arguments,
                              std::string_view stdin_text = "") {
    const auto loaded = LoadConfiguration(config_, disk_, ParseCommandLine(arguments), stdin_text);
    if (!loaded) return loaded.error().Line();
    return "OK";
  }

  Config config_;
  sim::SimulatedFileSystem disk_;
};

TEST_F(ConfFile, LinesAndComments) {
  EXPECT_EQ(Load("# comment\n\n  port 7000 \r\nTimeOut '9'\n\"maxmemory\" \"1gb\"\n"
                 "slave-priority 5\nrequirepass \"a b\""),
            "OK");
  EXPECT_EQ(Get("port"), "7000");
  EXPECT_EQ(Get("timeout"), "9");
  EXPECT_EQ(Get("maxmemory"), "1073741824");
  EXPECT_EQ(Get("replica-priority"), "5");
  EXPECT_EQ(Get("requirepass"), "a b");
}

// As UTF-16, with a byte-order mark unless that is left out.
std::string Utf16(std::u16string_view text, bool big_endian, bool marked = true) {
  std::string bytes;
  const auto put = [&](char16_t unit) {
    const std::string pair{static_cast<char>(unit >> 8), static_cast<char>(unit & 0xFF)};
    bytes += big_endian ? pair : std::string(pair.rbegin(), pair.rend());
  };
  if (marked) put(0xFEFF);
  for (const char16_t unit : text) put(unit);
  return bytes;
}

TEST_F(ConfFile, IsReadInEachFormInWhichPeopleSaveIt) {
  const std::u16string_view wide =
      u"# Gr\u00FC\u00DFe\ntimeout 7\nproc-title-template \u20AC\U0001F600\n";
  const std::string plain = "# Grüße\ntimeout 7\nproc-title-template €😀\n";
  std::string windows = plain;
  for (size_t at = 0; (at = windows.find('\n', at)) != std::string::npos; at += 2)
    windows.insert(at, 1, '\r');
  std::string old_mac = plain;
  std::ranges::replace(old_mac, '\n', '\r');
  const std::string forms[] = {
      plain,
      windows,
      old_mac,
      "\xEF\xBB\xBF" + plain,
      "\xEF\xBB\xBF" + windows,
      Utf16(wide, false),
      Utf16(wide, true),
      Utf16(wide, false, false),
      Utf16(wide, true, false),
  };
  for (const std::string& form : forms) {
    EXPECT_EQ(Load("timeout 0\nproc-title-template x"), "OK");
    disk_.SetContents("/saved.conf", form);
    EXPECT_EQ(LoadCommandLine({"/saved.conf"}), "OK") << form;
    EXPECT_EQ(Get("timeout"), "7") << form;
    EXPECT_EQ(Get("proc-title-template"), "€😀") << form;
  }
  disk_.SetContents("/saved.conf", Utf16(wide, false) + "x");
  EXPECT_THAT(LoadCommandLine({"/saved.conf"}), HasSubstr("save it as UTF-8"));
  disk_.SetContents("/saved.conf", Utf16(u"a\xD800z", false));
  EXPECT_THAT(LoadCommandLine({"/saved.conf"}), HasSubstr("save it as UTF-8"));
}

// A password with one of them would let nobody in, and look right.
TEST_F(ConfFile, CharactersThatNobodySeesAreNamed) {
  EXPECT_THAT(Load("timeout\u00A07"), HasSubstr("the line contains a no-break space"));
  EXPECT_THAT(Load("requirepass secret\u00A0"), HasSubstr("the line contains a no-break space"));
  EXPECT_THAT(Load("requirepass \u200Bsecret"), HasSubstr("the line contains a zero-width space"));
  EXPECT_THAT(Load("requirepass \u201Csecret\u201D"),
              HasSubstr("the line contains typographic quotes"));
  EXPECT_THAT(Load("user alice on >\u201Csecret\u201D"),
              HasSubstr("the line contains typographic quotes"));
  EXPECT_EQ(Get("requirepass"), "");
  EXPECT_EQ(Load("# five\u00A0o\u2019clock\nuser o\u2019brien on\nrequirepass \"a\u00A0b\""), "OK");
  EXPECT_EQ(Get("requirepass"), "a\u00A0b");
  EXPECT_EQ(Load("timeout 7\n\uFEFFtcp-keepalive 8\n\x1A"), "OK");  // two files in one, of DOS
  EXPECT_EQ(Get("tcp-keepalive"), "8");
}

TEST_F(ConfFile, ParametersOfLaterVersionsAreTaken) {
  EXPECT_EQ(Load("extended-redis-compatibility yes\ncommandlog-execution-slower-than 5\n"
                 "primaryauth secret\n"),
            "OK");
  EXPECT_EQ(Get("slowlog-log-slower-than"), "5");
  EXPECT_EQ(Get("masterauth"), "secret");
  EXPECT_THAT(config_.InertSettings(), ElementsAre("extended-redis-compatibility"));
  EXPECT_EQ(Load("lookahead 16\nkey-memory-histograms no\nstream-idmp-duration 100\n"
                 "tls-expected-peer-name \"\"\npreload-file \"\""),
            "OK");
  EXPECT_THAT(Load("preload-file rdb:/restore/dump.rdb"),
              HasSubstr("use 'import' to load initial data"));
  EXPECT_THAT(Load("extended-redis-compatibility"), HasSubstr("wrong number of arguments"));
}

TEST_F(ConfFile, SeveralWords) {
  EXPECT_EQ(Load("save 900 1\nsave 300 10\nbind 1.1.1.1 ::1\noom-score-adj-values \"1 2 3\"\n"
                 "client-output-buffer-limit replica 1mb 2mb 3\nshutdown-on-sigterm now force\n"
                 "client-output-buffer-limit \"normal 1 2 3\""),
            "OK");
  EXPECT_EQ(Get("save"), "900 1 300 10");
  EXPECT_EQ(Get("bind"), "1.1.1.1 ::1");
  EXPECT_EQ(Get("oom-score-adj-values"), "1 2 3");
  EXPECT_EQ(Get("shutdown-on-sigterm"), "now force");
  EXPECT_EQ(Get("client-output-buffer-limit"),
            "normal 1 2 3 slave 1048576 2097152 3 pubsub 33554432 8388608 60");
  EXPECT_EQ(Load("save \"\""), "OK");
  EXPECT_EQ(Get("save"), "");
  EXPECT_EQ(Load("save \"5 6 7 8\"\nbind \"\""), "OK");
  EXPECT_EQ(Get("save"), "5 6 7 8");
  EXPECT_EQ(Get("bind"), "");
}

TEST_F(ConfFile, WrongLinesAreNamed) {
  const std::pair<const char*, const char*> wrong[] = {
      {"timeout", "wrong number of arguments; the value is missing"},
      {"maxmemory 1 GB", "wrong number of arguments; write a size without a space before its unit"},
      {"bind ::1 # local",
       "Invalid bind address; a comment must be on a line of its own that begins with #"},
      {"timeout 1 2", "wrong number of arguments"},
      {"timeout \"7", "Unbalanced quotes in configuration line"},
      {"loglevel \"verbose\"x", "Unbalanced quotes in configuration line"},
      {"foo bar", "unknown parameter"},
      {"maxmemroy 1gb", "unknown parameter; did you mean 'maxmemory'?"},
      {"maxmemory_policy x", "unknown parameter; did you mean 'maxmemory-policy'?"},
      {"inlcude a.conf", "unknown parameter; did you mean 'include'?"},
      {"[server]", "unknown parameter; a configuration file has no sections"},
      {"; note", "unknown parameter; a comment begins with #"},
      {"port = 1", "wrong number of arguments; remove the '=' between the name and the value"},
      {"save 60 1 # often",
       "Invalid save parameters; a comment must be on a line of its own that begins with #"},
      {"rename-command", "wrong number of arguments; write 'rename-command NAME NEW-NAME'"},
      {"user", "wrong number of arguments; write 'user NAME [RULE ...]'"},
      {"foo.bar", "Module config specified without value"},
      {"save \"5 6\" 7 8", "Invalid save parameters"},
      {"appendfilename \"\"", "appendfilename can't be empty"},
      {"appenddirname a/b", "appenddirname can't be a path, just a dirname"},
      {"replicaof a b", "Invalid master port"},
      {"replicaof a 99999", "Invalid master port"},
      {"replicaof a", "wrong number of arguments"},
      {"unixsocketperm 8", "argument couldn't be parsed as an octal number"},
      {"unixsocketperm 1000", "argument must be between 0 and 777 inclusive"},
      {"io-threads 257", "argument must be between 0 and 128 inclusive"},
      {"maxmemory 1tb",
       "argument must be a memory value; write a number of bytes, or a size such as 100kb, 1536mb, "
       "1.5gb or 1GiB"}};
  for (const auto& [line, why] : wrong) {
    EXPECT_EQ(Load("# one\n" + std::string(line) + "\nport 1\n"),
              "test.conf:2: '" + std::string(line) + "': " + why);
  }
  EXPECT_EQ(Get("port"), "6379");
}

TEST_F(ConfFile, ErrorsShowNoPasswords) {
  const std::pair<const char*, const char*> wrong[] = {
      {"requirepass my pw", "requirepass"},  {"RequirePass \"pw", "requirepass"},
      {"requirepass=my pw", "requirepass"},  {"requirepas pw", "requirepas"},
      {"\"masterauth\" a pw", "masterauth"}, {"tls-key-file-pass\tb pw", "tls-key-file-pass"},
      {"user alice on \">pw", "user"}};
  for (const auto& [line, name] : wrong) {
    const std::string error = Load(line);
    EXPECT_THAT(error, HasSubstr("test.conf:1: '" + std::string(name) + " (redacted)': "));
    EXPECT_THAT(error, Not(HasSubstr("pw")));
  }
}

TEST_F(ConfFile, DeprecatedLinesPass) {
  EXPECT_EQ(Load("list-max-ziplist-entries 5\nlua-replicate-commands yes\nreplicaof no one"), "OK");
}

TEST_F(ConfFile, ModulesStopTheStart) {
  EXPECT_THAT(Load("foo.bar 1"), HasSubstr("a module that is not loaded"));
}

TEST_F(ConfFile, UsersAndRenamedCommandsAreKeptForWhoMakesThem) {
  EXPECT_EQ(Load("rename-command FLUSHALL \"\"\nRename-Command GET fetch\n"
                 "user alice on \">my secret\" ~a* (~b* +get)\nuser bob\naclfile users.acl"),
            "OK");
  const auto& renamed = config_.directives().renamed_commands;
  ASSERT_EQ(renamed.size(), 2u);
  EXPECT_EQ(renamed[0].name, "FLUSHALL");
  EXPECT_EQ(renamed[0].new_name, "");
  EXPECT_EQ(renamed[1].new_name, "fetch");
  EXPECT_THAT(config_.directives().users,
              testing::ElementsAre(
                  testing::ElementsAre("alice", "on", ">my secret", "~a*", "(~b*", "+get)"),
                  testing::ElementsAre("bob")));
  EXPECT_THAT(Load("user alice off"), HasSubstr("Duplicate user found"));
}

TEST_F(ConfFile, Include) {
  disk_.SetContents("/etc/a.conf", "timeout 1\n");
  disk_.SetContents("/etc/d/2.conf", "timeout 2\nmaxclients 22\n");
  disk_.SetContents("/etc/d/1.conf", "maxclients 11\n");
  disk_.SetContents("/etc/d/.hidden.conf", "port 1\n");
  disk_.SetContents("/etc/bad.conf", "\nnosuch 1\n");
  disk_.SetContents("/etc/loop.conf", "include /etc/loop.conf\n");
  EXPECT_EQ(Load("include /etc/a.conf\ninclude /et?/*/[12].conf\ninclude /etc/none*.conf"), "OK");
  EXPECT_EQ(Get("timeout"), "2");
  EXPECT_EQ(Get("maxclients"), "22");
  EXPECT_EQ(Load("include /etc/d/*.conf\n"), "OK");
  EXPECT_EQ(Get("port"), "6379");
  EXPECT_EQ(Load("\ninclude /etc/bad.conf"), "/etc/bad.conf:2: 'nosuch 1': unknown parameter");
  EXPECT_THAT(Load("include /etc/missing.conf"), HasSubstr("test.conf:1: "));
  EXPECT_THAT(Load("include /etc/missing.conf"), HasSubstr("/etc/missing.conf"));
  EXPECT_THAT(Load("include /etc/loop.conf"), HasSubstr("nested too deep"));
}

TEST_F(ConfFile, OneErrorListsAllUnknownLines) {
  disk_.SetContents("/more.conf", "timeout 1\nsecond-new yes\n");
  const auto loaded = LoadText(
      config_, disk_,
      "first-new 1\nport x\ninclude /more.conf\nrequirepas secret\nsecret\nvendor.size 1\n", "a");
  ASSERT_FALSE(loaded);
  EXPECT_EQ(loaded.error().Line(), "a:1: 'first-new 1': unknown parameter");
  EXPECT_THAT(
      loaded.error().later_unknown,
      ElementsAre("/more.conf:2: 'second-new': unknown parameter",
                  "a:4: 'requirepas': unknown parameter; did you mean 'requirepass'?",
                  "a:5: unknown parameter",
                  "a:6: 'vendor.size': Module config specified for a module that is not loaded"));
  EXPECT_THAT(loaded.error().Block("Holdfast"), HasSubstr("'second-new'"));
  EXPECT_THAT(loaded.error().Block("Holdfast"), HasSubstr("put # before its line"));
}

TEST_F(ConfFile, LinesOfRedis812AndValkey92AreAccepted) {
  EXPECT_EQ(Load("off-cpu-tracking yes\nrepl-compression no\nrepl-throttling-enabled no\n"
                 "io-threads-client-types normal master\nrdbcompression no\nrdbcompression zstd\n"
                 "cluster-replica-no-failover if-empty\nnotify-keyspace-events Kbpg\n"),
            "OK");
  EXPECT_EQ(Get("rdbcompression"), "yes");
  EXPECT_EQ(Get("notify-keyspace-events"), "gK");
  EXPECT_THAT(Load("role reader +@read"), HasSubstr("roles are not supported"));
}

TEST_F(ConfFile, IncludesThatMultiplyAreRefused) {
  for (int level = 0; level < 12; ++level) {
    std::string text;
    for (int copy = 0; copy < 10; ++copy) text += "include /" + std::to_string(level + 1) + '\n';
    disk_.SetContents('/' + std::to_string(level), text);
  }
  disk_.SetContents("/12", "");
  EXPECT_THAT(Load("include /0"), HasSubstr("more than 100000 files or 128 MiB are included"));
}

TEST_F(ConfFile, CommandLine) {
  disk_.SetContents("/c.conf", "port 1\ntimeout 1\nmaxclients 5\n");
  EXPECT_EQ(LoadCommandLine({"/c.conf", "--port", "2", "--bind", "1.1.1.1", "::1", "--save",
                             "--requirepass", "--weird pass", "--appendonly no", "-"},
                            "timeout 3\nmaxclients 6\n"),
            "OK");
  EXPECT_EQ(Get("port"), "2");
  EXPECT_EQ(Get("timeout"), "3");
  EXPECT_EQ(Get("maxclients"), "6");
  EXPECT_EQ(Get("bind"), "1.1.1.1 ::1");
  EXPECT_EQ(Get("save"), "");
  EXPECT_EQ(Get("requirepass"), "--weird pass");
  EXPECT_EQ(Get("appendonly"), "no");
  EXPECT_EQ(config_.ConfPath(), "/c.conf");
  EXPECT_EQ(LoadCommandLine({"--port", "7", "--save"}), "OK");
  EXPECT_EQ(Get("port"), "7");
  EXPECT_EQ(LoadCommandLine({"--timeout", "8", "--save", "60 1", "30 2"}),
            "command line:2: 'save \"60 1\" \"30 2\"': Invalid save parameters");
  EXPECT_EQ(LoadCommandLine({"--nosuch", "1"}), "command line:1: 'nosuch \"1\"': unknown option");
  EXPECT_THAT(LoadCommandLine({"/missing.conf"}), HasSubstr("/missing.conf"));
  EXPECT_TRUE(ParseCommandLine(std::vector<std::string_view>{"-v"}).show_version);
  EXPECT_TRUE(ParseCommandLine(std::vector<std::string_view>{"--help"}).show_help);
  EXPECT_TRUE(ParseCommandLine({}).conf_path.empty());
  EXPECT_TRUE(ParseCommandLine(std::vector<std::string_view>{"-"}).read_stdin);
}

TEST_F(ConfFile, AnEqualsSignMayJoinNameAndValue) {
  EXPECT_EQ(Load("timeout=5\nsave=60 1\nmasterauth=\"a b\"\nmasteruser =x=y"), "OK");
  EXPECT_EQ(Get("timeout"), "5");
  EXPECT_EQ(Get("save"), "60 1");
  EXPECT_EQ(Get("masterauth"), "a b");
  EXPECT_EQ(Get("masteruser"), "=x=y");
  EXPECT_EQ(LoadCommandLine({"--port=7", "--save=", "--requirepass=a=\"b c", "--bind=::1", "-host",
                             "--masterauth", "--x=y", "--masteruser u=v"}),
            "OK");
  EXPECT_EQ(Get("port"), "7");
  EXPECT_EQ(Get("save"), "");
  EXPECT_EQ(Get("requirepass"), "a=\"b c");
  EXPECT_EQ(Get("bind"), "::1 -host");
  EXPECT_EQ(Get("masterauth"), "--x=y");
  EXPECT_EQ(Get("masteruser"), "u=v");
}

TEST_F(ConfFile, HelpIsFoundAnywhereExceptInAPassword) {
  const auto shows_help = [](const std::vector<std::string_view>& arguments) {
    return ParseCommandLine(arguments).show_help;
  };
  EXPECT_TRUE(shows_help({"--maxmemory", "1gb", "--help"}));
  EXPECT_TRUE(shows_help({"--maxmemory", "--help"}));
  EXPECT_TRUE(shows_help({"redis.conf", "-h", "--nosuch"}));
  EXPECT_TRUE(shows_help({"--requirepass=x", "--help"}));
  EXPECT_FALSE(shows_help({"--requirepass", "--help"}));
  EXPECT_FALSE(shows_help({"--loadmodule", "m.so", "-h"}));
}

TEST_F(ConfFile, ErrorBlockHasRedisShape) {
  const ConfError error{"x.conf", 3, "port abc", "argument couldn't be parsed into an integer"};
  EXPECT_EQ(error.Block("Holdfast 0.1.0"),
            "\n*** FATAL CONFIG FILE ERROR (Holdfast 0.1.0) ***\n"
            "Reading the configuration file, at line 3\n"
            ">>> 'port abc'\n"
            "x.conf:3: argument couldn't be parsed into an integer\n");
}

TEST_F(ConfFile, HugeFilesAreRefused) {
  disk_.SetContents("/huge.conf", std::string((16u << 20) + 1, '\n'));
  EXPECT_THAT(LoadCommandLine({"/huge.conf"}), HasSubstr("too large for a configuration file"));
}

}  // namespace
}  // namespace holdfast::config
