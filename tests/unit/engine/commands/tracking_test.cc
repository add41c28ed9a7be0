// CLIENT TRACKING: what it answers, and what is remembered of who has read which key. That clients
// hear of changes in time is shown by tests/compat/tracking_test.py.
#include <fmt/core.h>

#include "engine/execution/state/invalidations.h"
#include "engine/store.h"
#include "tests/unit/engine/commands/command_fixture.h"

namespace holdfast::commands {
namespace {

constexpr std::string_view kOff = "{\"flags\": ~[\"off\"], \"redirect\": -1, \"prefixes\": []}";

class TrackingTest : public CommandTest {
 protected:
  uint64_t RememberedKeys() { return store().keyspace().tracking().keys.load(); }
  uint64_t RememberedReaders() { return store().keyspace().tracking().readers.load(); }
};

TEST_F(TrackingTest, Options) {
  Expect(
      {{"CLIENT TRACKINGINFO", kOff},
       {"CLIENT GETREDIR", "-1"},
       {"CLIENT TRACKING ON PREFIX a", "ERR PREFIX option requires BCAST mode to be enabled"},
       {"CLIENT TRACKING ON OPTIN BCAST", "ERR OPTIN and OPTOUT are not compatible with BCAST"},
       {"CLIENT TRACKING ON OPTIN OPTOUT", "ERR You can't specify both OPTIN mode and OPTOUT mode"},
       {"CLIENT TRACKING ON REDIRECT 99", "ERR The client ID you want redirect to does not exist"},
       {"CLIENT TRACKING maybe", "ERR syntax error"},
       {"CLIENT TRACKING ON nonsense", "ERR syntax error"},
       {"CLIENT TRACKINGINFO", kOff},
       {"CLIENT TRACKING ON OPTIN NOLOOP", "OK"},
       {"CLIENT GETREDIR", "0"},
       {"CLIENT TRACKING ON BCAST",
        "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and "
        "then re-enabling it with a different mode."},
       {"CLIENT TRACKING ON OPTOUT",
        "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and "
        "then re-enabling it with a different mode."},
       {"CLIENT CACHING NO",
        "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode."},
       {"CLIENT CACHING YES", "OK"},
       {"CLIENT TRACKINGINFO",
        "{\"flags\": ~[\"on\", \"optin\", \"caching-yes\", \"noloop\"], \"redirect\": 0, "
        "\"prefixes\": []}"},
       {"CLIENT TRACKING OFF", "OK"},
       {"CLIENT TRACKINGINFO", kOff}});
}

TEST_F(TrackingTest, Prefixes) {
  Expect(
      {{"CLIENT TRACKING ON BCAST PREFIX ab PREFIX abc",
        "ERR Prefix 'ab' overlaps with another provided prefix 'abc'. Prefixes for a single "
        "client must not overlap."},
       {"CLIENT TRACKING ON BCAST PREFIX b PREFIX ab", "OK"},
       {"CLIENT TRACKING ON BCAST PREFIX a",
        "ERR Prefix 'a' overlaps with an existing prefix 'ab'. Prefixes for a single client must "
        "not overlap."},
       {"CLIENT TRACKING ON BCAST PREFIX abc",
        "ERR Prefix 'abc' overlaps with an existing prefix 'ab'. Prefixes for a single client must "
        "not overlap."},
       {"CLIENT TRACKINGINFO",
        "{\"flags\": ~[\"on\", \"bcast\"], \"redirect\": 0, \"prefixes\": [\"ab\", \"b\"]}"}});
  EXPECT_EQ(store().clients().prefixes().count(), 2);
  EXPECT_EQ(Run("RESET"), "RESET");
  EXPECT_EQ(store().clients().prefixes().count(), 0);
  EXPECT_EQ(store().clients().tracking(), 0);
}

TEST_F(TrackingTest, WhatIsReadIsRememberedUntilItChanges) {
  Run("MSET a 1 b 2 c 3");
  Run("CLIENT TRACKING ON");
  Run("MGET a b nokey");
  EXPECT_EQ(RememberedKeys(), 3);
  Run("SET c 4");
  Run("GET a");
  const auto other = NewSession();
  RunIn(*other, "CLIENT TRACKING ON");
  RunIn(*other, "STRLEN a");
  EXPECT_EQ(RememberedKeys(), 3);
  EXPECT_EQ(RememberedReaders(), 4);
  RunIn(*other, "INCR a");
  EXPECT_EQ(RememberedKeys(), 2);
  EXPECT_EQ(RememberedReaders(), 2);
  Run("FLUSHALL");
  EXPECT_EQ(RememberedKeys(), 0);
  EXPECT_EQ(RememberedReaders(), 0);
}

// These handlers release their locks before they build the reply.
TEST_F(TrackingTest, AKeyWithALongReplyIsRemembered) {
  std::string items;
  for (int i = 0; i < 3000; ++i) items += fmt::format(" {} {}", i, i + 3000);
  for (const char* command : {"HSET hash", "RPUSH list", "SADD set", "ZADD zset"})
    Run(command + items);
  Run("CLIENT TRACKING ON");
  uint64_t read = 0;
  for (const char* command :
       {"HGETALL hash", "LRANGE list 0 -1", "SMEMBERS set", "ZRANGE zset 0 -1"}) {
    Run(command);
    EXPECT_EQ(RememberedKeys(), ++read) << command;
  }
}

TEST_F(TrackingTest, WhoFindsAKeyExpiredHearsOfTheNextOne) {
  Run("CLIENT TRACKING ON");
  Run("SET k 1 PX 5");
  Run("GET k");
  AdvanceMs(10);
  EXPECT_EQ(Run("GET k"), "nil");
  EXPECT_EQ(RememberedKeys(), 1);
}

// Else a client that reads more keys than that has none of the newest in its cache.
TEST_F(TrackingTest, AFullTableForgetsKeysOfAnyAge) {
  Run("CONFIG SET tracking-table-max-keys 50");
  Run("CLIENT TRACKING ON");
  for (int i = 0; i < 1000; ++i) Run(fmt::format("GET {}", 1000 + i));
  EXPECT_LE(RememberedKeys(), 50);
  int newer = 0;
  for (keyspace::Shard& shard : store().keyspace().shards()) {
    shard.lock.Lock();
    for (const auto& [key, clients] : shard.readers.TakeAll()) newer += key >= "1500" ? 1 : 0;
    shard.lock.Unlock();
  }
  EXPECT_GT(newer, 25);
}

TEST_F(TrackingTest, ARefusedCommandUsesUpWhatCachingSaid) {
  Run("CLIENT TRACKING ON OPTOUT");
  for (const char* refused : {"LPUSH k", "NOSUCH", "CLIENT NOSUCH"}) {
    Run("CLIENT CACHING NO");
    Run(refused);
    Run(fmt::format("GET {}", refused[0]));
  }
  EXPECT_EQ(RememberedKeys(), 3);
}

TEST_F(TrackingTest, OptInAndOptOutAreForOneCommand) {
  Run("CLIENT TRACKING ON OPTIN");
  Run("GET a");
  EXPECT_EQ(RememberedKeys(), 0);
  Run("CLIENT CACHING YES");
  Run("CLIENT ID");
  Run("GET a");
  Run("GET b");
  EXPECT_EQ(RememberedKeys(), 1);
  Run("CLIENT CACHING YES");
  Expect({{"MULTI", "OK"}, {"GET c", "QUEUED"}, {"GET d", "QUEUED"}, {"EXEC", "[nil, nil]"}});
  EXPECT_EQ(RememberedKeys(), 3);
  Run("CLIENT TRACKING OFF");
  Run("CLIENT TRACKING ON OPTOUT");
  Run("CLIENT CACHING NO");
  Run("GET e");
  EXPECT_EQ(RememberedKeys(), 3);
  Run("GET e");
  EXPECT_EQ(RememberedKeys(), 4);
}

TEST_F(TrackingTest, NoMoreKeysThanAllowed) {
  Run("CLIENT TRACKING ON");
  for (int i = 0; i < 100; ++i) Run("GET k" + std::to_string(i));
  EXPECT_EQ(RememberedKeys(), 100);
  LimitReaders(store().keyspace(), store().clients(), 7, 0);
  EXPECT_EQ(RememberedKeys(), 7);
  Run("CONFIG SET tracking-table-max-keys 7");
  for (int i = 0; i < 100; ++i) Run("GET k" + std::to_string(i));
  EXPECT_EQ(RememberedKeys(), 7);
}

// As subscribers hear them, in the order of commands, transactions among them.
TEST_F(TrackingTest, EventsArePublished) {
  const auto listener = NewSession();
  RunIn(*listener, "PSUBSCRIBE __key*");
  const auto heard = [&listener] {
    std::string all;
    while (const auto message = listener->NextMessage(0)) {
      if (!all.empty()) all += ", ";
      all += message->elements[2].text + " " + message->elements[3].text;
    }
    return all;
  };
  Run("SET a 1");
  EXPECT_EQ(heard(), "");
  Run("CONFIG SET notify-keyspace-events KEA");
  Run("SET a 1");
  EXPECT_EQ(heard(), "__keyspace@0__:a set, __keyevent@0__:set a");
  Run("CONFIG SET notify-keyspace-events Eg$");
  Expect({{"MULTI", "OK"},
          {"SET b 1", "QUEUED"},
          {"PUBLISH __key 1", "QUEUED"},
          {"DEL a b", "QUEUED"},
          {"EXEC", "[OK, 1, 2]"}});
  EXPECT_EQ(heard(), "__keyevent@0__:set b, __key 1, __keyevent@0__:del a, __keyevent@0__:del b");
}

}  // namespace
}  // namespace holdfast::commands
