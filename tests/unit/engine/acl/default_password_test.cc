// requirepass beside files that define users, in a whole embedded store.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "engine/acl/default_password.h"
#include "engine/acl/user_file.h"
#include "engine/config/conf_file.h"
#include "engine/store.h"
#include "holdfast/db.h"
#include "holdfast/logger.h"
#include "tests/sim/simulated_file_system.h"

namespace holdfast::acl {
namespace {

using testing::HasSubstr;
using testing::Not;

class WarningLog final : public Logger {
 public:
  void Write(LogLevel level, std::string_view line) override {
    const std::lock_guard lock(mutex_);
    if (level == LogLevel::kWarning) text_.append(line).append("\n");
  }
  // The warnings since the last call.
  std::string Take() {
    const std::lock_guard lock(mutex_);
    return std::exchange(text_, {});
  }

 private:
  std::mutex mutex_;
  std::string text_;
};

// The parameter is the path of the aclfile.
class DefaultPasswordTest : public testing::TestWithParam<std::string> {
 protected:
  void WriteUser(const std::string& name, const std::string& rules) {
    const bool has_lines = GetParam().ends_with(".acl");
    disk_.SetContents(GetParam(),
                      has_lines ? "user " + name + ' ' + rules
                                : R"([{"Name": ")" + name + R"(", "Rules": ")" + rules + "\"}]");
  }
  void Open(const std::string& password) {
    auto db = Db::Open({.settings = {{"aclfile", GetParam()}, {"requirepass", password}},
                        .file_system = &disk_,
                        .logger = &log_});
    ASSERT_TRUE(db) << db.error().message;
    db_ = *std::move(db);
    admin_ = db_->NewSession();
  }
  bool Accepts(std::string_view password) {
    return db_->NewSession()->Execute({"AUTH", "default", password}).text == "OK";
  }

  sim::SimulatedFileSystem disk_;
  WarningLog log_;
  std::unique_ptr<Db> db_;
  std::unique_ptr<DbSession> admin_;
};

TEST_P(DefaultPasswordTest, RequirepassCountsIfTheFileHasNoDefaultUser) {
  WriteUser("shop", "on nopass");
  ASSERT_NO_FATAL_FAILURE(Open("first"));
  EXPECT_TRUE(Accepts("first"));
  EXPECT_FALSE(Accepts("wrong"));
  EXPECT_EQ(admin_->Execute({"CONFIG", "SET", "requirepass", "second"}).text, "OK");
  EXPECT_EQ(admin_->Execute({"ACL", "LOAD"}).text, "OK");
  EXPECT_EQ(admin_->Execute({"ACL", "LOAD", "MERGE"}).text, "OK");
  EXPECT_EQ(admin_->Execute({"ACL", "LOAD", "REPLACE"}).text, "OK");
  EXPECT_TRUE(Accepts("second"));
  EXPECT_FALSE(Accepts("first"));
  EXPECT_THAT(log_.Take(), Not(HasSubstr("aclfile")));
}

TEST_P(DefaultPasswordTest, APasswordInTheFileWinsUntilConfigSetReplacesIt) {
  WriteUser("default", "on >filed +@all");
  ASSERT_NO_FATAL_FAILURE(Open("sesame"));
  EXPECT_TRUE(Accepts("filed"));
  EXPECT_FALSE(Accepts("sesame"));
  EXPECT_THAT(log_.Take(),
              testing::AllOf(HasSubstr("requirepass has no effect"), Not(HasSubstr("sesame"))));

  EXPECT_EQ(admin_->Execute({"CONFIG", "SET", "requirepass", "later"}).text, "OK");
  EXPECT_THAT(log_.Take(), HasSubstr("Run ACL SAVE"));
  for (const char* mode : {"MERGE", "REPLACE"})
    EXPECT_EQ(admin_->Execute({"ACL", "LOAD", mode}).text, "OK");
  EXPECT_EQ(admin_->Execute({"ACL", "LOAD"}).text, "OK");
  EXPECT_TRUE(Accepts("later"));
  EXPECT_FALSE(Accepts("filed"));

  WriteUser("default", "on >edited +@all");
  EXPECT_EQ(admin_->Execute({"ACL", "LOAD"}).text, "OK");
  EXPECT_TRUE(Accepts("edited"));
  EXPECT_FALSE(Accepts("later"));
}

TEST_P(DefaultPasswordTest, RequirepassProtectsEveryDefaultUserWithoutAPassword) {
  for (const char* rules : {"on nopass ~* &* +@all -flushall", "on nopass %R~public:* +get",
                            "on >old nopass (~* +@all)", "off nopass ~* +@all"}) {
    WriteUser("default", rules);
    admin_.reset();
    ASSERT_NO_FATAL_FAILURE(Open("sesame"));
    for (const char* mode : {"REPLACE", "MERGE"}) {
      EXPECT_EQ(admin_->Execute({"ACL", "SETUSER", "default", "on"}).text, "OK");
      EXPECT_TRUE(Accepts("sesame")) << rules;
      EXPECT_FALSE(Accepts("wrong")) << rules;
      EXPECT_EQ(admin_->Execute({"ACL", "LOAD", mode}).text, "OK");
      EXPECT_FALSE(Accepts("wrong")) << rules;
    }
  }
}

TEST_P(DefaultPasswordTest, ALoadLeavesADefaultUserAloneThatTheFileLacks) {
  WriteUser("shop", "on nopass");
  ASSERT_NO_FATAL_FAILURE(Open(""));
  const auto describe = [this] { return db_->store().core().users().Default()->Rules(); };
  for (const char* rule : {"-flushall", ">pw", "off"}) {
    EXPECT_EQ(admin_->Execute({"ACL", "SETUSER", "default", rule}).text, "OK");
    const std::string before = describe();
    EXPECT_EQ(admin_->Execute({"ACL", "LOAD"}).text, "OK");
    EXPECT_EQ(describe(), before);
  }
  EXPECT_THAT(log_.Take(), HasSubstr("Run ACL SAVE"));
  const std::string saved = describe();
  EXPECT_EQ(admin_->Execute({"ACL", "SAVE"}).text, "OK");
  admin_.reset();
  ASSERT_NO_FATAL_FAILURE(Open(""));
  EXPECT_EQ(describe(), saved);
}

TEST_P(DefaultPasswordTest, AFileThatLeavesTheServerOpenGetsAWarning) {
  disk_.SetContents(GetParam(), GetParam().ends_with(".json") ? "[]" : "\n");
  ASSERT_NO_FATAL_FAILURE(Open(""));
  EXPECT_THAT(log_.Take(), HasSubstr("defines no users. Clients can connect without a password"));
  EXPECT_EQ(admin_->Execute({"ACL", "SETUSER", "default", ">pw"}).text, "OK");
  WriteUser("default", "on nopass +@all");
  EXPECT_EQ(admin_->Execute({"ACL", "LOAD"}).text, "OK");
  EXPECT_THAT(log_.Take(), HasSubstr("nopass. Clients can connect without a password"));
}

INSTANTIATE_TEST_SUITE_P(Formats, DefaultPasswordTest,
                         testing::Values("/u.acl", "/u.yaml", "/u.json"));

TEST(RequirepassTest, ARefusedConfigSetLeavesThePasswordOfTheFile) {
  const commands::CommandTable table;
  Users users(table);
  config::Config config;
  const std::string_view rules[] = {">filed"};
  ASSERT_TRUE(users.Change("default", rules));
  const auto follower = config.AfterChange({"requirepass"}, [&users](const config::Config& now) {
    ApplyRequirepass(users, now, /*is_shared=*/false, nullptr);
  });
  const auto refuser = config.OnChange({"port"}, [](const config::Config&) -> Status {
    return MakeError(ErrorCode::kUnavailable, "the port is taken");
  });
  const config::Setting settings[] = {{"requirepass", "new"}, {"port", "1"}};
  EXPECT_FALSE(config.Set(settings));
  EXPECT_TRUE(users.LoginNeeded());
  EXPECT_TRUE(users.Default()->Accepts("filed"));
}

TEST(RequirepassTest, AConfLineThatOverridesItGetsAWarning) {
  const commands::CommandTable table;
  sim::SimulatedFileSystem disk;
  for (const std::string rules : {"on >other", "on >sesame", "on nopass"}) {
    Users users(table);
    config::Config config;
    WarningLog log;
    ASSERT_TRUE(config::LoadText(config, disk, "requirepass sesame\nuser default " + rules, "t"));
    ASSERT_TRUE(StartUsers(users, config, disk, &log));
    EXPECT_EQ(log.Take().contains("requirepass has no effect"), rules == "on >other") << rules;
  }
}

}  // namespace
}  // namespace holdfast::acl
