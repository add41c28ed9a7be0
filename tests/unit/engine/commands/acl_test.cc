// ACL and what users change for others: replies, transactions, connections, SORT, rename-command.
#include "engine/acl/sessions.h"
#include "engine/store.h"
#include "engine/system_clock.h"
#include "tests/sim/simulated_file_system.h"
#include "tests/unit/engine/commands/command_fixture.h"

namespace holdfast::commands {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

class AclTest : public CommandTest {
 protected:
  explicit AclTest(std::vector<std::pair<std::string, std::string>> settings = {})
      : CommandTest(std::move(settings)) {}

  // A client's session, as a server makes it.
  std::unique_ptr<DbSession> Client(std::string_view user = {}) {
    auto session = NewSession();
    store().clients().ForEach([&](Session& each) { newest_ = &each; });
    acl::Begin(*newest_, store().core().users());
    if (!user.empty()) {
      EXPECT_EQ(RunIn(*session, "AUTH " + std::string(user) + " pw"), "OK");
    }
    return session;
  }
  Session* newest_ = nullptr;
};

TEST_F(AclTest, UsersAndTheirTexts) {
  Expect({{"ACL WHOAMI", "\"default\""},
          {"ACL SETUSER alice on >pw ~a* %R~b* &c +get (+set ~d)", "OK"},
          {"ACL USERS", "[\"alice\", \"default\"]"},
          {"ACL LIST",
           "[\"user alice on sanitize-payload "
           "#30c952fab122c3f9759f02a6d95c3758b246b4fee239957b2d4fee46e26170c4 ~a* %R~b* "
           "resetchannels &c -@all +get (~d resetchannels -@all +set)\", \"user default on nopass "
           "sanitize-payload ~* &* +@all\"]"},
          {"ACL GETUSER alice",
           "{\"flags\": ~[\"on\", \"sanitize-payload\"], \"passwords\": "
           "[\"30c952fab122c3f9759f02a6d95c3758b246b4fee239957b2d4fee46e26170c4\"], \"commands\": "
           "\"-@all +get\", \"keys\": \"~a* %R~b*\", \"channels\": \"&c\", \"selectors\": "
           "[{\"commands\": \"-@all +set\", \"keys\": \"~d\", \"channels\": \"\"}]}"},
          {"ACL GETUSER nobody", "nil"},
          {"ACL SETUSER 'a b'", "ERR Usernames can't contain spaces or null characters"},
          {"ACL SETUSER alice +foo",
           "ERR Error in ACL SETUSER modifier '+foo': Unknown command or category name in ACL"},
          {"ACL DELUSER default", "ERR The 'default' user cannot be removed"},
          {"ACL DELUSER alice nobody", "1"},
          {"ACL SETUSER", "ERR wrong number of arguments for 'acl|setuser' command"}});
}

TEST_F(AclTest, DryRun) {
  Expect({{"ACL SETUSER alice ~a* +get +set", "OK"},
          {"ACL DRYRUN alice GET a", "OK"},
          {"ACL DRYRUN alice GET b", "\"User alice has no permissions to access the 'b' key\""},
          {"ACL DRYRUN alice DEL a", "\"User alice has no permissions to run the 'del' command\""},
          {"ACL DRYRUN alice GET", "ERR wrong number of arguments for 'get' command"},
          {"ACL DRYRUN alice nosuch a", "ERR Command 'nosuch' not found"},
          {"ACL DRYRUN bob GET a", "ERR User 'bob' not found"}});
}

TEST_F(AclTest, CategoriesAndPasswords) {
  EXPECT_THAT(Run("ACL CAT"), StartsWith("[\"keyspace\", \"read\", \"write\","));
  EXPECT_THAT(Run("ACL CAT transaction"), HasSubstr("\"multi\""));
  EXPECT_EQ(Run("ACL CAT nosuch"), "ERR Unknown category 'nosuch'");
  EXPECT_EQ(Run("ACL GENPASS").size(), 64u + 2);
  EXPECT_EQ(Run("ACL GENPASS 5").size(), 2u + 2);
  EXPECT_NE(Run("ACL GENPASS"), Run("ACL GENPASS"));
  EXPECT_THAT(Run("ACL GENPASS 0"), StartsWith("ERR ACL GENPASS argument must be the number of"));
  EXPECT_THAT(Run("ACL GENPASS 4097"), StartsWith("ERR ACL GENPASS"));
  EXPECT_THAT(Run("ACL LOAD"), StartsWith("ERR This Redis instance is not configured to use an"));
  EXPECT_THAT(Run("ACL SAVE"), StartsWith("ERR This Redis instance is not configured to use an"));
}

TEST_F(AclTest, RefusalsAreToldAndLogged) {
  Run("ACL SETUSER alice on >pw ~a* +get +acl|whoami +client +multi +exec");
  const auto alice = Client("alice");
  EXPECT_EQ(RunIn(*alice, "ACL WHOAMI"), "\"alice\"");
  EXPECT_EQ(RunIn(*alice, "GET a"), "nil");
  EXPECT_EQ(RunIn(*alice, "GET b"), "NOPERM No permissions to access a key");
  EXPECT_EQ(RunIn(*alice, "DEL a"),
            "NOPERM User alice has no permissions to run the 'del' command");
  EXPECT_EQ(RunIn(*alice, "AUTH alice wrong"),
            "WRONGPASS invalid username-password pair or user is disabled.");
  EXPECT_THAT(RunIn(*alice, "CLIENT INFO"), HasSubstr(" user=alice "));
  EXPECT_EQ(RunIn(*alice, "MULTI"), "OK");
  EXPECT_EQ(RunIn(*alice, "DEL a"),
            "NOPERM User alice has no permissions to run the 'del' command");
  EXPECT_THAT(RunIn(*alice, "EXEC"), StartsWith("EXECABORT"));
  const std::string log = Run("ACL LOG");
  EXPECT_THAT(log, StartsWith("[{\"count\": 1, \"reason\": \"command\", \"context\": \"multi\", "
                              "\"object\": \"del\", \"username\": \"alice\", \"age-seconds\": 0, "
                              "\"client-info\": \"id="));
  EXPECT_THAT(log,
              HasSubstr("\"reason\": \"auth\", \"context\": \"toplevel\", \"object\": \"AUTH\""));
  EXPECT_THAT(log, HasSubstr("\"reason\": \"key\", \"context\": \"toplevel\", \"object\": \"b\""));
  EXPECT_THAT(Run("INFO stats"),
              HasSubstr("acl_access_denied_auth:1\r\nacl_access_denied_cmd:2\r\n"
                        "acl_access_denied_key:1\r\nacl_access_denied_channel:0\r\n"));
  Expect({{"ACL LOG 0", "[]"},
          {"ACL LOG x", "ERR value is not an integer or out of range"},
          {"ACL LOG RESET", "OK"},
          {"ACL LOG", "[]"}});
}

TEST_F(AclTest, ExecChecksAgain) {
  Run("ACL SETUSER alice on >pw ~* +@all");
  const auto alice = Client("alice");
  for (const char* line : {"MULTI", "SET a 1", "GET a"}) RunIn(*alice, line);
  Run("ACL SETUSER alice -set");
  EXPECT_EQ(
      RunIn(*alice, "EXEC"),
      "[NOPERM ACLs rules changed between the moment the transaction was accumulated and the "
      "EXEC call. This command is no longer allowed for the following reason: no permission to "
      "execute the command or subcommand, nil]");
}

// As in Redis.
TEST_F(AclTest, ATransactionThatDeletesItsUserGoesOnAsTheDefaultUser) {
  const auto run = [this](std::string_view before) {
    Run("ACL SETUSER alice on >pw ~* +@all");
    const auto alice = Client("alice");
    for (const std::string_view line :
         {std::string_view("MULTI"), before, std::string_view("ACL DELUSER alice"),
          std::string_view("SET a 1"), std::string_view("ACL WHOAMI")})
      RunIn(*alice, line);
    const std::string reply = RunIn(*alice, "EXEC");
    EXPECT_TRUE(newest_->close_after_reply);
    return reply;
  };
  EXPECT_EQ(run("PING"), "[PONG, 1, OK, \"default\"]");
  EXPECT_EQ(run("ACL SETUSER default resetpass >x"), "[OK, 1, OK, \"default\"]");
  EXPECT_THAT(run("ACL SETUSER default -set"),
              testing::AllOf(StartsWith("[OK, 1, NOPERM ACLs rules changed between"),
                             testing::EndsWith("\"default\"]")));
}

TEST_F(AclTest, ConnectionsOfADeletedUserAreClosed) {
  Run("ACL SETUSER alice on >pw ~* +@all");
  const auto alice = Client("alice");
  Session& session = *newest_;
  const auto other = Client();
  EXPECT_EQ(Run("CLIENT KILL USER nobody"), "ERR No such user 'nobody'");
  EXPECT_EQ(Run("ACL DELUSER alice"), "1");
  EXPECT_TRUE(session.shared.closing.load());
  EXPECT_FALSE(newest_->shared.closing.load());
  EXPECT_EQ(RunIn(*other, "GET a"), "nil");
}

TEST_F(AclTest, SortNeedsARightToAllKeysForItsPatterns) {
  Run("RPUSH list 2 1");
  Run("ACL SETUSER alice on >pw ~list* +sort +@read");
  const auto alice = Client("alice");
  EXPECT_EQ(RunIn(*alice, "SORT list"), "[\"1\", \"2\"]");
  EXPECT_EQ(RunIn(*alice, "SORT list BY w*"),
            "ERR BY option of SORT denied due to insufficient ACL permissions.");
  EXPECT_EQ(RunIn(*alice, "SORT list GET #"),
            "ERR GET option of SORT denied due to insufficient ACL permissions.");
  EXPECT_EQ(RunIn(*alice, "SORT list BY nosort"), "[\"2\", \"1\"]");
  Run("ACL SETUSER alice %R~*");
  EXPECT_EQ(RunIn(*alice, "SORT list GET #"), "[\"1\", \"2\"]");
}

TEST_F(AclTest, RequirepassIsThePasswordOfTheDefaultUser) {
  const auto client = Client();
  EXPECT_EQ(Run("CONFIG SET requirepass sesame"), "OK");
  EXPECT_THAT(Run("ACL LIST"), HasSubstr("user default on sanitize-payload #"));
  EXPECT_EQ(RunIn(*client, "GET a"), "nil");  // it was in before
  const auto late = Client();
  EXPECT_EQ(RunIn(*late, "GET a"), "NOAUTH Authentication required.");
  EXPECT_EQ(Run("CONFIG SET requirepass ''"), "OK");
  EXPECT_EQ(RunIn(*late, "GET a"), "nil");
}

TEST(RenameCommandTest, TakesNamesAwayAndGivesOthers) {
  CommandTable table;
  EXPECT_TRUE(table.Rename("flushall", ""));
  EXPECT_TRUE(table.Rename("GET", "Fetch"));
  EXPECT_TRUE(table.Rename("config", "admin"));
  EXPECT_EQ(table.Rename("nosuch", "x").error().message, "No such command in rename-command");
  EXPECT_EQ(table.Rename("SET", "del").error().message, "Target command name already exists");
  EXPECT_EQ(table.Find("FLUSHALL"), nullptr);
  EXPECT_EQ(table.Find("get"), nullptr);
  const CommandEntry* get = table.Find("FETCH");
  ASSERT_NE(get, nullptr);
  EXPECT_EQ(get->spec->name, "get");
  EXPECT_TRUE(get->renamed());
  const std::string_view words[] = {"Admin", "GET", "port"};
  ASSERT_NE(table.Resolve(words), nullptr);
  EXPECT_EQ(table.Resolve(words)->spec->name, "config|get");
  EXPECT_EQ(table.FindFull("admin|get"), table.Resolve(words));
  EXPECT_EQ(table.FindOriginal("config|get"), table.Resolve(words));
  EXPECT_NE(table.FindOriginal("flushall"), nullptr);
  EXPECT_FALSE(table.Find("set") == nullptr || table.Find("set")->renamed());
}

TEST(RenameCommandTest, MayNameWhatOnlyRedisHas) {
  CommandTable table;
  for (const std::string_view name : {"VADD", "commandlog"})
    EXPECT_TRUE(table.Rename(name, "")) << name;
  EXPECT_TRUE(table.Rename("VSIM", "similar-vectors"));
}

TEST(RenameCommandTest, HasItsEffectInAStoreWhoseConfigurationHasIt) {
  config::Config config;
  SystemClock clock;
  SystemRandom random;
  sim::SimulatedFileSystem disk;
  const std::string no[] = {"no"};
  const std::string nothing[] = {""};
  ASSERT_TRUE(config.SetAtStart("appendonly", no) && config.SetAtStart("save", nothing));
  config.directives().renamed_commands = {{"MIGRATE", ""}, {"FLUSHALL", ""}, {"GET", "fetch"}};
  const StoreParts parts{.config = &config,
                         .clock = &clock,
                         .random = &random,
                         .file_system = &disk,
                         .in_memory = true};
  const auto store = Store::Open(parts);
  ASSERT_TRUE(store) << store.error().message;
  const CommandTable& table = (*store)->core().table();
  EXPECT_EQ(table.Find("flushall"), nullptr);
  EXPECT_EQ(table.Find("get"), nullptr);
  EXPECT_NE(table.Find("fetch"), nullptr);
  config.directives().renamed_commands = {{"nosuch", ""}};
  EXPECT_FALSE(Store::Open(parts));
}

}  // namespace
}  // namespace holdfast::commands
