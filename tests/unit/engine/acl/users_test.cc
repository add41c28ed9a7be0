// All users of a store and their sessions: who has logged in, and from when a change counts.
#include "engine/acl/users.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include "engine/acl/sessions.h"

namespace holdfast::acl {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

class UsersTest : public testing::Test {
 protected:
  std::string Change(std::string_view name, std::initializer_list<std::string_view> rules) {
    const auto changed = users_.Change(name, {rules.begin(), rules.size()});
    return changed ? "OK" : changed.error();
  }
  // Whether the session may run it now, as the executor asks.
  bool May(commands::Session& session, std::vector<std::string_view> args) {
    if (IsFree(session, users_)) return true;
    const commands::CommandEntry& entry = *table_.Resolve(args);
    return Refresh(session, users_) && Check(session, entry, args).allowed();
  }
  std::vector<std::string> Names() const {
    std::vector<std::string> names;
    for (const auto& user : users_.All()) names.push_back(user->name());
    return names;
  }

  const commands::CommandTable table_;
  Users users_{table_};
};

TEST_F(UsersTest, AllRulesOrNone) {
  EXPECT_EQ(Change("alice", {"on", "+get", "+nosuch"}),
            "Error in ACL SETUSER modifier '+nosuch': Unknown command or category name in ACL");
  EXPECT_EQ(users_.Find("alice"), nullptr);
  EXPECT_EQ(Change("alice", {"on", "(+get", "~a)"}), "OK");
  EXPECT_EQ(Change("alice", {"off", "(+get"}),
            "Unmatched parenthesis in acl selector starting at '(+get'.");
  EXPECT_TRUE(users_.Find("alice")->enabled());
  EXPECT_THAT(Names(), ElementsAre("alice", "default"));
}

TEST_F(UsersTest, AFreeSessionAsksForTheGenerationAlone) {
  commands::Session session;
  Begin(session, users_);
  EXPECT_TRUE(IsFree(session, users_));
  EXPECT_EQ(Change("bob", {}), "OK");
  EXPECT_FALSE(IsFree(session, users_));
  EXPECT_TRUE(May(session, {"GET", "a"}));
  EXPECT_TRUE(IsFree(session, users_));
}

TEST_F(UsersTest, AChangeCountsFromTheNextCommand) {
  EXPECT_EQ(Change("alice", {"on", ">pw", "+get", "~*"}), "OK");
  commands::Session session;
  Begin(session, users_);
  EXPECT_FALSE(LogIn(session, users_, "alice", "wrong"));
  EXPECT_EQ(session.user->name(), "default");
  EXPECT_TRUE(LogIn(session, users_, "alice", "pw"));
  EXPECT_EQ(session.shared.user, "alice");
  EXPECT_TRUE(May(session, {"GET", "a"}));
  EXPECT_FALSE(May(session, {"SET", "a", "b"}));
  EXPECT_EQ(Change("alice", {"-get", "+set"}), "OK");
  EXPECT_FALSE(May(session, {"GET", "a"}));
  EXPECT_TRUE(May(session, {"SET", "a", "b"}));
  EXPECT_EQ(Change("alice", {"off"}), "OK");  // who is in stays in
  EXPECT_TRUE(May(session, {"SET", "a", "b"}));
  EXPECT_FALSE(LogIn(session, users_, "alice", "pw"));
}

TEST_F(UsersTest, ASessionDoesNotBecomeALaterUserOfTheSameName) {
  EXPECT_EQ(Change("alice", {"on", "nopass", "+get", "~*"}), "OK");
  commands::Session session;
  EXPECT_TRUE(LogIn(session, users_, "alice", ""));
  EXPECT_TRUE(users_.Delete("alice"));
  EXPECT_FALSE(users_.Delete("alice"));
  EXPECT_EQ(Change("alice", {"on", "nopass", "+@all", "~*"}), "OK");
  EXPECT_FALSE(May(session, {"GET", "a"}));
  EXPECT_TRUE(session.close_after_reply);
}

TEST_F(UsersTest, WhoMustLogIn) {
  commands::Session early;
  Begin(early, users_);
  users_.SetDefaultPassword("sesame");
  EXPECT_TRUE(users_.LoginNeeded());
  EXPECT_TRUE(May(early, {"GET", "a"}));  // it was in before
  commands::Session late;
  Begin(late, users_);
  EXPECT_FALSE(May(late, {"GET", "a"}));
  EXPECT_TRUE(LogIn(late, users_, "default", "sesame"));
  EXPECT_TRUE(May(late, {"GET", "a"}));
  commands::Session patient;
  Begin(patient, users_);
  users_.SetDefaultPassword("");
  EXPECT_FALSE(users_.LoginNeeded());
  EXPECT_TRUE(May(patient, {"GET", "a"}));
  EXPECT_EQ(Change("default", {"off"}), "OK");
  EXPECT_TRUE(users_.LoginNeeded());
}

TEST_F(UsersTest, TheProgramItselfMayDoAll) {
  commands::Session session;
  EXPECT_EQ(Change("default", {"reset"}), "OK");
  EXPECT_TRUE(May(session, {"FLUSHALL"}));
}

TEST_F(UsersTest, LoadingReplacesAddsOrMerges) {
  EXPECT_EQ(Change("alice", {"on", "+get", "~a*"}), "OK");
  EXPECT_EQ(Change("bob", {"on", "+get", "~*"}), "OK");
  const uint64_t id = users_.Default()->id();
  const std::vector<UserEntry> entries = {{"alice", {"+set", "~b*"}}, {"bob", {"~b*", "+set"}}};
  EXPECT_TRUE(users_.Load(entries, LoadMode::kMerge));
  EXPECT_THAT(users_.Find("alice")->Rules(), HasSubstr("~a* ~b* resetchannels -@all +get +set"));
  EXPECT_THAT(users_.Find("bob")->Rules(), HasSubstr("~* resetchannels -@all +get +set"));
  EXPECT_TRUE(users_.Load(std::span(entries).first(1), LoadMode::kReplace));
  EXPECT_THAT(users_.Find("alice")->Rules(), HasSubstr("off sanitize-payload ~b*"));
  EXPECT_NE(users_.Find("bob"), nullptr);
  EXPECT_TRUE(users_.Load(std::span(entries).first(1), LoadMode::kAll));
  EXPECT_THAT(Names(), ElementsAre("alice", "default"));
  EXPECT_EQ(users_.Default()->id(), id);
  EXPECT_FALSE(
      users_.Load(std::vector<UserEntry>{{"carl", {}}, {"dora", {">x", "no"}}}, LoadMode::kAll));
  EXPECT_THAT(Names(), ElementsAre("alice", "default"));
}

// Once SETUSER has answered nobody runs a command that it took away. The other thread tells which
// change it knows to be answered before it asks.
TEST_F(UsersTest, NothingRunsWithOldRightsAfterTheAnswer) {
  EXPECT_EQ(Change("alice", {"on", "nopass", "~*"}), "OK");
  std::atomic<int> answered{0};  // odd: GET is allowed; its change is under way while it is -1
  std::atomic<bool> done{false};
  std::atomic<int> wrong{0};
  std::vector<std::thread> sessions;
  for (int i = 0; i < 3; ++i) {
    sessions.emplace_back([&] {
      commands::Session session;
      EXPECT_TRUE(LogIn(session, users_, "alice", ""));
      while (!done.load()) {
        const int before = answered.load();
        const bool may = May(session, {"GET", "a"});
        if (before >= 0 && answered.load() == before && may != (before % 2 == 1)) ++wrong;
      }
    });
  }
  for (int change = 1; change < 2000; ++change) {
    answered.store(-1);
    EXPECT_EQ(Change("alice", {change % 2 == 1 ? "+get" : "-get"}), "OK");
    answered.store(change);
    EXPECT_EQ(Change("bob", {"+get"}), "OK");  // raises the generation, too
  }
  done.store(true);
  for (std::thread& session : sessions) session.join();
  EXPECT_EQ(wrong.load(), 0);
}

TEST(DenialLogTest, TheSameWithinAMinuteIsOneEntry) {
  DenialLog log;
  const auto add = [&log](std::string object, UnixMs now_ms) {
    log.Add({.reason = Denied::kCommand, .object = std::move(object), .user = "a"}, now_ms, 3);
  };
  add("get", 1000);
  add("set", 2000);
  add("get", 61'000);
  std::vector<Denial> newest = log.Newest(10);
  ASSERT_EQ(newest.size(), 2u);
  EXPECT_EQ(newest[0].object, "get");
  EXPECT_EQ(newest[0].count, 2u);
  EXPECT_EQ(newest[0].id, 0u);
  EXPECT_EQ(newest[0].first_ms, 1000);
  EXPECT_EQ(newest[0].last_ms, 61'000);
  add("get", 121'001);
  add("del", 121'002);
  newest = log.Newest(10);
  ASSERT_EQ(newest.size(), 3u);
  EXPECT_EQ(newest[0].id, 3u);
  EXPECT_EQ(newest[1].count, 1u);
  EXPECT_EQ(log.Count(Denied::kCommand), 5u);
  log.Clear();
  EXPECT_TRUE(log.Newest(10).empty());
  EXPECT_EQ(log.Count(Denied::kCommand), 5u);
  log.ResetCounts();
  EXPECT_EQ(log.Count(Denied::kCommand), 0u);
}

}  // namespace
}  // namespace holdfast::acl
