// Commands on large collections: who would hold up others runs on a thread of his own, and changes
// a copy that takes the collection's place if nobody else has changed that.
#include <fmt/core.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <type_traits>

#include "engine/commands/shared/long_change.h"
#include "tests/unit/engine/cold_store_fixture.h"
#include "tests/unit/engine/parking_client.h"

namespace holdfast::engine_test {
namespace {

using commands::PreparedWork;

class LongCommandsTest : public testing::Test {
 protected:
  void Fill(std::string_view command, int from, int end, std::string (*item)(int)) {
    for (int i = from; i < end;) {
      std::string line(command);
      for (const int stop = std::min(end, i + 1000); i < stop; ++i) line += item(i);
      store_.Run(line);
      plain_.Run(line);
    }
  }
  void FillList(std::string_view key, int elements) {
    Fill(fmt::format("RPUSH {}", key), 0, elements,
         [](int i) { return i % 1000 == 7 ? std::string(" same") : fmt::format(" {}", i); });
  }

  TestClock clock_;
  TieredStore store_{false, clock_};
  TieredStore plain_{false, clock_};
};

TEST_F(LongCommandsTest, AReplyOfManyItemsIsMadeElsewhereAndCountedOnce) {
  Fill("HSET h", 0, 20'000, [](int i) { return fmt::format(" f{} {}", i, i); });
  Fill("HSET small", 0, 2000, [](int i) { return fmt::format(" f{} {}", i, i); });
  ParkingClient client(store_.executor());
  EXPECT_TRUE(client.Try("HGETALL small"));
  EXPECT_EQ(client.told.times(), 0);
  store_.Run("CONFIG RESETSTAT");
  EXPECT_EQ(client.Try("HGETALL h"), std::nullopt);
  client.told.Await(1);
  EXPECT_EQ(client.Try("HGETALL h"), plain_.Run("HGETALL h"));
  EXPECT_NE(store_.Run("INFO stats").find("keyspace_hits:1\r\n"), std::string::npos);
}

// In a transaction they are made where they are.
TEST_F(LongCommandsTest, ManyItemsGoTheSameWayUnderTheLockAndBesideIt) {
  FillList("l", 300'000);
  Fill("ZADD z", 0, 30'000, [](int i) { return fmt::format(" {} m{}", i % 977, i); });
  ParkingClient client(store_.executor());
  for (const char* line :
       {"LREM l 0 same", "LREM l -3 299999", "LREM l 0 absent", "LINSERT l BEFORE 150000 new",
        "LINSERT l AFTER absent new", "LTRIM l 1234 -20000", "LTRIM l 0 99",
        "ZREMRANGEBYRANK z 5 9", "ZREMRANGEBYSCORE z 100 (200", "ZREMRANGEBYRANK z 3 -4",
        "LTRIM l 5 1", "ZPOPMIN z 9"}) {
    const std::string reply = client.Run(line);
    plain_.Run("MULTI");
    plain_.Run(line);
    EXPECT_EQ(plain_.Run("EXEC"), reply) << line;
    // What is left of the list is short from then on.
    if (std::string_view(line) == "LINSERT l AFTER absent new" || store_.Run("LLEN l") == "100") {
      EXPECT_EQ(store_.Run("DEBUG DIGEST"), plain_.Run("DEBUG DIGEST")) << line;
    }
  }
  EXPECT_GT(client.told.times(), 5);
  EXPECT_EQ(store_.Run("EXISTS l z"), "0");
}

// What several keys have is combined, stored, sorted and shown the same way, whoever does it.
TEST_F(LongCommandsTest, ManyItemsOfSeveralKeysGiveTheSameUnderTheLockAndBesideIt) {
  Fill("SADD s", 0, 20'000, [](int i) { return fmt::format(" m{}", i * 2); });
  Fill("SADD t", 0, 20'000, [](int i) { return fmt::format(" m{}", i * 3); });
  Fill("ZADD z", 0, 20'000, [](int i) { return fmt::format(" {} m{}", i % 977, i); });
  Fill("GEOADD places", 0, 20'000, [](int i) {
    const int row = i / 100;
    return fmt::format(" {} {} m{}", i % 100 / 100.0, row / 200.0, i);
  });
  FillList("l", 30'000);
  for (TieredStore* store : {&store_, &plain_}) store->Run("SADD few m0 m6 m7");
  ParkingClient client(store_.executor());
  int elsewhere = 0;
  const auto expect_same = [&](std::string_view line, bool long_work) {
    const std::string reply = client.Run(line);
    plain_.Run("MULTI");
    plain_.Run(line);
    EXPECT_EQ(plain_.Run("EXEC"), reply) << line;
    elsewhere += long_work ? 1 : 0;
    EXPECT_EQ(client.told.times(), elsewhere) << line;
  };
  for (const char* line :
       {"SINTER s t", "SUNION s t few", "SDIFF s t", "SINTERCARD 2 s t", "SUNIONSTORE u s t absent",
        "SDIFFSTORE s s few", "SINTERSTORE i s t", "ZUNION 2 z few WITHSCORES", "ZINTERCARD 2 s z",
        "ZUNIONSTORE zu 2 z s WEIGHTS 2 3 AGGREGATE MAX", "ZINTERSTORE z 2 z s",
        "ZRANGESTORE zr zu 5 -6", "ZPOPMIN zr 15000", "ZPOPMAX zr 20000", "SORT l ALPHA DESC",
        "LPOP l 12000", "GEOSEARCH places FROMLONLAT 0.5 0.5 BYRADIUS 100 km ASC", "DUMP zu"})
    expect_same(line, true);
  for (const char* line : {"SINTER s few", "SINTERSTORE small few s", "ZINTER 2 few zu",
                           "ZRANGESTORE zr zu 5 6", "SUNIONSTORE none absent", "LPOP l 12",
                           "GEOSEARCH places FROMLONLAT 0.5 0.5 BYRADIUS 1 km ASC"})
    expect_same(line, false);
  EXPECT_EQ(store_.Run("DEBUG DIGEST"), plain_.Run("DEBUG DIGEST"));
}

TEST_F(LongCommandsTest, ALongPayloadIsReadWithNoLockHeld) {
  Fill("ZADD z", 0, 20'000, [](int i) { return fmt::format(" {} member:{}", i % 977, i); });
  const std::string payload = store_.Run("DUMP z");
  ParkingClient client(store_.executor());
  const auto restore = [&](const std::string& key, const std::string& bytes) {
    return client.Run(Command{"RESTORE", key, "0", bytes, "REPLACE"});
  };
  EXPECT_EQ(restore("copy", payload), "OK");
  EXPECT_EQ(client.told.times(), 1);
  EXPECT_EQ(store_.Run("DUMP copy"), payload);
  EXPECT_EQ(store_.Run("ZREVRANGE copy 0 3"), store_.Run("ZREVRANGE z 0 3"));
  EXPECT_EQ(restore("copy", payload.substr(1)), "ERR DUMP payload version or checksum are wrong");
  EXPECT_EQ(store_.Run("ZCARD copy"), "20000");
}

// EXEC must not read the freed copy of RESTORE's payload. Only ASan detects such a read.
TEST_F(LongCommandsTest, ATransactionRunsRightAfterALongArgumentWasHandedOver) {
  Fill("ZADD z", 0, 20'000, [](int i) { return fmt::format(" {} m{}", i, i); });
  const Command restore = {"RESTORE", "copy", "0", store_.Run("DUMP z")};
  ParkingClient restorer(store_.executor());
  ParkingClient other(store_.executor());
  EXPECT_EQ(other.Run("MULTI"), "OK");
  EXPECT_EQ(other.Run("SET k v"), "QUEUED");
  ASSERT_EQ(restorer.Try(restore), std::nullopt);
  other.Run("EXEC");
  EXPECT_EQ(restorer.Run(restore), "OK");
  EXPECT_EQ(store_.Run("GET k"), "v");
}

// An expired source goes before the command does, in the log too.
TEST_F(LongCommandsTest, AnExpiredKeyAmongManyItemsIsNotThere) {
  Fill("SADD s", 0, 20'000, [](int i) { return fmt::format(" {}", i); });
  store_.Run("SADD gone x y");
  store_.Run("SADD target z");
  store_.Run("PEXPIRE gone 10");
  store_.Run("PEXPIRE target 10");
  clock_.SetMs(clock_.NowMs() + 20);
  ParkingClient client(store_.executor());
  EXPECT_EQ(client.Run("SUNIONSTORE target s gone"), "20000");
  EXPECT_EQ(store_.Run("TTL target"), "-1");
  EXPECT_EQ(store_.Run("EXISTS gone"), "0");
}

// Runs a change as a handler on a thread that may take long does, until it is made.
class Changing {
 public:
  explicit Changing(Store& store) : store_(store) {}

  // `meanwhile` is called while no lock is held.
  template <typename Meanwhile>
  int64_t EraseFirst(uint64_t count, const Meanwhile& meanwhile) {
    const auto make = [&](auto& list) -> int64_t {
      if constexpr (std::is_same_v<decltype(list), commands::CopyChange&>) {
        ++copies;
        meanwhile();
      }
      list.Edit().EraseItems(0, count);
      return static_cast<int64_t>(list.view().size());
    };
    for (;;) {
      if (const auto size = Once(make)) return *size;
    }
  }
  int copies = 0;

 private:
  template <typename Make>
  std::optional<int64_t> Once(const Make& make) {
    const std::string_view args[] = {"LTRIM", "l", "0", "0"};
    const keyspace::KeyHandle key = store_.keyspace().Handle(0, "l");
    keyspace::LockedShards locks(store_.keyspace());
    locks.LockOne(*key.shard);
    keyspace::KeyAccess access(store_.keyspace(), {.now_ms = 1});
    SeededRandom random(1);
    DiscardSink reply;
    commands::CommandContext context{.args = args,
                                     .entry = *store_.core().table().Resolve(args),
                                     .session = session_,
                                     .reply = reply,
                                     .now_ms = 1,
                                     .random = random,
                                     .keys = {&key, 1},
                                     .access = access,
                                     .locks = locks,
                                     .services = store_.services(),
                                     .blocks = {},
                                     .prepared = &prepared_};
    keyspace::CollectionChange change(access, key, access.ForWrite(key),
                                      memtable::ValueType::kList);
    const auto made = commands::ChangeItems(context, change, 1'000'000, make);
    EXPECT_EQ(context.run_again, !made);
    EXPECT_EQ(locks.HoldsNothing(), !made);
    return made;
  }

  Store& store_;
  commands::Session session_;
  std::shared_ptr<PreparedWork> prepared_;
};

TEST_F(LongCommandsTest, WhatOthersChangeMeanwhileIsNotLost) {
  FillList("l", 5000);
  Changing once(store_.store());
  EXPECT_EQ(once.EraseFirst(1000, [] {}), 4000);
  EXPECT_EQ(once.copies, 1);

  Changing twice(store_.store());
  const auto push_once = [&] {
    if (twice.copies == 1) store_.Run("RPUSH l new");
  };
  EXPECT_EQ(twice.EraseFirst(1000, push_once), 3001);
  EXPECT_EQ(twice.copies, 2);
  EXPECT_EQ(store_.Run("LRANGE l -1 -1"), "new");

  Changing locked(store_.store());
  EXPECT_EQ(locked.EraseFirst(1000, [&] { store_.Run("RPUSH l newer"); }), 2004);
  EXPECT_EQ(locked.copies, 3);
  EXPECT_EQ(store_.Run("LLEN l"), "2004");
}

TEST_F(LongCommandsTest, WhatSharedADeletedCollectionLeavesItToBeFreedLater) {
  FillList("l", 200'000);
  keyspace::Keyspace& keyspace = store_.store().keyspace();
  const keyspace::KeyHandle key = keyspace.Handle(0, "l");
  const auto share = [&] {
    keyspace::LockedShards locks(keyspace);
    locks.LockOne(*key.shard);
    const memtable::Collection& object = *key.shard->table(0)->Find(key.ref)->object();
    return std::make_unique<memtable::Collection>(object.shape, object.pages);
  };
  auto first = share();
  auto last = share();
  store_.Run("DEL l");
  keyspace.FreeDiscarded();
  const uint64_t none = keyspace.budget().leaving();
  keyspace.LetGo(std::move(first));
  EXPECT_EQ(keyspace.budget().leaving(), none);
  keyspace.LetGo(std::move(last));
  EXPECT_GT(keyspace.budget().leaving(), none + 500'000);
  keyspace.FreeDiscarded();
  EXPECT_EQ(keyspace.budget().leaving(), none);
}

}  // namespace
}  // namespace holdfast::engine_test
