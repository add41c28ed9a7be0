// Clients that wait for keys: who serves them, in which order, and how their wait ends.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "engine/execution/execution.h"
#include "tests/unit/engine/cold_store_fixture.h"
#include "tests/unit/engine/parking_client.h"

namespace holdfast::engine_test {
namespace {

using testing::StartsWith;

class WaitersTest : public testing::Test {
 protected:
  struct Client : ParkingClient {
    explicit Client(TieredStore& of)
        : ParkingClient(of.executor()), tier(of.tier()), clients(of.store().clients()) {
      clients.Add(session, 0);
    }
    ~Client() {
      executor.DropDeferred(session);
      clients.Remove(session);
    }
    // As an I/O thread does it, until there is a reply.
    std::string Finish(std::string_view line) {
      auto reply = Try(line);
      for (; !reply; reply = Try(line)) {
        if (Executor::WantsLoads(session)) executor.StartLoads(session);
        tier.FinishAll();
      }
      executor.ReleaseLoads(session);
      return *reply;
    }
    keyspace::FakeColdStore& tier;
    commands::Clients& clients;
  };
  // One whose command is waiting by now.
  std::unique_ptr<Client> Waiting(std::string_view line) {
    auto client = std::make_unique<Client>(store_);
    EXPECT_EQ(client->Try(line), std::nullopt) << line;
    return client;
  }
  size_t KeysAwaited() {
    size_t keys = 0;
    for (const keyspace::Shard& shard : store_.store().keyspace().shards())
      keys += shard.waiters.keys();
    return keys;
  }

  // Checks that `blocked_clients` and the flag "b" of CLIENT LIST both show this many clients.
  void ExpectBlockedClients(int count) {
    EXPECT_THAT(store_.Run("INFO clients"),
                ::testing::HasSubstr("\nblocked_clients:" + std::to_string(count) + "\r\n"));
    const std::string list = store_.Run("CLIENT LIST");
    int flagged = 0;
    for (size_t at = 0; (at = list.find(" flags=b ", at)) != std::string::npos; ++at) ++flagged;
    EXPECT_EQ(flagged, count) << list;
  }

  TestClock clock_;
  TieredStore store_{true, clock_};
};

TEST_F(WaitersTest, FirstComeFirstServed) {
  const auto first = Waiting("BLPOP a b 0");
  const auto second = Waiting("BRPOP b 0");
  const auto third = Waiting("BLPOP b 0");
  EXPECT_EQ(store_.Run("RPUSH b 1 2"), "2");
  EXPECT_EQ(store_.Run("EXISTS b"), "0");
  EXPECT_EQ(first->Try("BLPOP a b 0"), "b,1");
  EXPECT_EQ(second->Try("BRPOP b 0"), "b,2");
  EXPECT_EQ(third->Try("BLPOP b 0"), std::nullopt);
  store_.Run("RPUSH b 3 4");
  EXPECT_EQ(third->Try("BLPOP b 0"), "b,3");
  EXPECT_EQ(store_.Run("LRANGE b 0 -1"), "4");
  EXPECT_EQ(KeysAwaited(), 0u);
}

TEST_F(WaitersTest, OnlyTheTypeThatTheyWaitFor) {
  const auto list = Waiting("BLPOP k 0");
  const auto sorted = Waiting("BZPOPMIN k 0");
  store_.Run("SET k v");
  store_.Run("DEL k");
  store_.Run("ZADD k 1 one 2 two");
  EXPECT_EQ(list->Try("BLPOP k 0"), std::nullopt);
  EXPECT_EQ(sorted->Try("BZPOPMIN k 0"), "k,one,1");
  store_.Run("DEL k");
  store_.Run("RPUSH k v");
  EXPECT_EQ(list->Try("BLPOP k 0"), "k,v");
}

// A command that is served sees all of its keys, as if it came now.
TEST_F(WaitersTest, AKeyOfAnotherTypeIsAnError) {
  const auto earlier = Waiting("BLPOP a b 0");
  const auto later = Waiting("BLPOP b a 0");
  const auto reader = Waiting("XREAD BLOCK 0 STREAMS c a 0 0");
  store_.Run("SET a v");
  store_.Run("RPUSH b 1");
  EXPECT_THAT(*earlier->Try("BLPOP a b 0"), StartsWith("WRONGTYPE"));
  EXPECT_EQ(later->Try("BLPOP b a 0"), "b,1");
  store_.Run("XADD c 1 f v");
  EXPECT_THAT(*reader->Try("XREAD BLOCK 0 STREAMS c a 0 0"), StartsWith("WRONGTYPE"));
}

// All of EXEC runs before anybody is served.
TEST_F(WaitersTest, ATransactionServesAtItsEnd) {
  const auto client = Waiting("BLPOP k 0");
  for (const char* line : {"MULTI", "RPUSH k 1", "DEL k", "RPUSH k 2", "LPUSH k 3", "BLPOP none 0"})
    store_.Run(line);
  EXPECT_EQ(store_.Run("EXEC"), "1,1,1,2,nil");
  EXPECT_EQ(client->Try("BLPOP k 0"), "k,3");
}

// What is served may serve others; a ring ends, as each is served once.
TEST_F(WaitersTest, MovesServeWhoWaitsForTheirTarget) {
  const auto move = Waiting("BLMOVE a b LEFT RIGHT 0");
  const auto back = Waiting("BLMOVE b a LEFT RIGHT 0");
  const auto pop = Waiting("BLPOP b 0");
  store_.Run("RPUSH a 1");
  EXPECT_EQ(move->Finish("BLMOVE a b LEFT RIGHT 0"), "1");
  EXPECT_EQ(back->Finish("BLMOVE b a LEFT RIGHT 0"), "1");
  EXPECT_EQ(pop->Try("BLPOP b 0"), std::nullopt);
  EXPECT_EQ(store_.Run("LRANGE a 0 -1"), "1");
}

TEST_F(WaitersTest, RenamesAndSwappedDatabasesServe) {
  const auto renamed = Waiting("BLPOP k 0");
  store_.Run("RPUSH other 1");
  store_.Run("RENAME other k");
  EXPECT_EQ(renamed->Try("BLPOP k 0"), "k,1");
  const auto swapped = Waiting("BLPOP k 0");
  for (const char* line : {"SELECT 1", "RPUSH k 2", "SWAPDB 0 1", "SELECT 0"}) store_.Run(line);
  EXPECT_EQ(swapped->Try("BLPOP k 0"), "k,2");
}

TEST_F(WaitersTest, AClientThatOnlyReadsAColdKeyIsNotBlocked) {
  for (const char* line : {"SET string v", "RPUSH list 1 2 3"}) store_.Run(line);
  const auto blocked = Waiting("BLPOP none 0");
  for (const auto& [line, reply] : {std::pair("GET string", "v"), {"BLPOP list 0", "list,1"}}) {
    SCOPED_TRACE(line);
    store_.EvictAll();
    const auto reader = Waiting(line);
    ASSERT_EQ(reader->session.wait.reason, commands::WaitReason::kColdKeys);
    reader->executor.StartLoads(reader->session);
    ASSERT_EQ(store_.tier().reading(), 1u);
    ExpectBlockedClients(1);
    store_.tier().FinishAll();
    EXPECT_EQ(reader->Finish(line), reply);
    ExpectBlockedClients(1);
  }
}

// A client that is reported as blocked has its place among the waiters.
TEST_F(WaitersTest, ABlockingCommandIsBlockedOnlyAfterItsColdRead) {
  store_.Run("XADD s 1 f v");
  store_.EvictAll();
  const char* line = "XREAD BLOCK 0 STREAMS s 1";
  const auto reader = Waiting(line);
  ASSERT_EQ(reader->session.wait.reason, commands::WaitReason::kColdKeys);
  ExpectBlockedClients(0);
  EXPECT_EQ(KeysAwaited(), 0u);
  reader->executor.StartLoads(reader->session);
  store_.tier().FinishAll();
  EXPECT_EQ(reader->Try(line), std::nullopt);
  ExpectBlockedClients(1);
  EXPECT_EQ(KeysAwaited(), 1u);
}

TEST_F(WaitersTest, AWaiterStaysBlockedWhileItReadsAColdKey) {
  store_.Run("RPUSH target 0");
  const char* line = "BLMOVE a target LEFT RIGHT 0";
  const auto move = Waiting(line);
  store_.EvictAll();
  store_.Run("RPUSH a 1");
  EXPECT_EQ(move->Try(line), std::nullopt);
  ASSERT_EQ(move->session.wait.reason, commands::WaitReason::kColdKeys);
  move->executor.StartLoads(move->session);
  ExpectBlockedClients(1);
  store_.tier().FinishAll();
  EXPECT_EQ(move->Finish(line), "1");
  ExpectBlockedClients(0);
}

// Whoever pushes cannot wait for a cold target: the client does it itself.
TEST_F(WaitersTest, AColdTargetIsReadByWhoWaits) {
  store_.Run("RPUSH target 0");
  const auto move = Waiting("BLMOVE a target LEFT RIGHT 0");
  store_.EvictAll();
  store_.Run("RPUSH a 1");
  EXPECT_EQ(move->Finish("BLMOVE a target LEFT RIGHT 0"), "1");
  EXPECT_EQ(store_.Run("LRANGE target 0 -1"), "0,1");
  EXPECT_EQ(KeysAwaited(), 0u);
}

// The replies are those that a store with all keys in memory gives.
TEST_F(WaitersTest, NoLaterCommandOvertakesAWaiterWithAColdTarget) {
  const std::pair<Command, std::string> later[] = {
      {Split("LPOP a"), "nil"},  {Split("LLEN target"), "2"},
      {Split("LPUSH a 2"), "1"}, {Split("DEL a"), "0"},
      {Split("DBSIZE"), "1"},    {{"EVAL", "return redis.call('LPOP', 'a')", "0"}, "nil"}};
  for (const auto& [command, reply] : later) {
    for (const char* line : {"FLUSHALL", "RPUSH target 0"}) store_.Run(line);
    const auto move = Waiting("BLMOVE a target LEFT RIGHT 0");
    store_.EvictAll();
    store_.Run("RPUSH a 1");
    EXPECT_EQ(store_.Run(command), reply) << command[0];
    EXPECT_EQ(move->Try("BLMOVE a target LEFT RIGHT 0"), "1") << command[0];
  }
}

TEST_F(WaitersTest, AConnectionParksToServeOverdueWaitersInTheirOrder) {
  for (const char* line : {"RPUSH one 0", "RPUSH two 0"}) store_.Run(line);
  const auto first = Waiting("BLMOVE a one LEFT RIGHT 0");
  const auto second = Waiting("BLMOVE a two LEFT RIGHT 0");
  store_.EvictAll();
  store_.Run("RPUSH a 1 2 3");
  EXPECT_EQ(Client(store_).Finish("BLPOP a 0"), "a,3");
  EXPECT_EQ(second->Try("BLMOVE a two LEFT RIGHT 0"), "2");
  EXPECT_EQ(first->Try("BLMOVE a one LEFT RIGHT 0"), "1");
  EXPECT_FALSE(store_.store().execution().overdue_waiters().Any());
}

TEST_F(WaitersTest, NoTransactionOvertakesAWaiterWhoseKeyArrivesCold) {
  for (const char* line : {"SELECT 1", "RPUSH k 1", "SELECT 0"}) store_.Run(line);
  store_.EvictAll();
  const auto client = Waiting("BLPOP k 0");
  for (const char* line : {"SWAPDB 0 1", "MULTI", "LPOP k"}) store_.Run(line);
  EXPECT_EQ(store_.Run("EXEC"), "nil");
  EXPECT_EQ(client->Try("BLPOP k 0"), "k,1");
}

// A key that comes back cold by a new name is not lost on who waits for it.
TEST_F(WaitersTest, AColdKeyUnderTheNameThatIsAwaited) {
  for (const char* line : {"SELECT 1", "RPUSH k 1", "SELECT 0"}) store_.Run(line);
  store_.EvictAll();
  const auto client = Waiting("BLPOP k 0");
  store_.Run("SWAPDB 0 1");
  EXPECT_EQ(client->Finish("BLPOP k 0"), "k,1");
}

// Whoever has to read something first keeps its place.
TEST_F(WaitersTest, ColdKeysChangeNoOrder) {
  store_.Run("RPUSH target 0");
  const auto move = Waiting("BLMOVE a target LEFT RIGHT 0");
  const auto pop = Waiting("BLPOP a 0");
  store_.EvictAll();
  store_.Run("RPUSH a 1");
  EXPECT_EQ(pop->Try("BLPOP a 0"), std::nullopt);
  EXPECT_EQ(move->Finish("BLMOVE a target LEFT RIGHT 0"), "1");
  store_.Run("RPUSH a 2");
  EXPECT_EQ(pop->Try("BLPOP a 0"), "a,2");

  for (const char* line : {"SELECT 1", "RPUSH k 1 2 3", "SELECT 0"}) store_.Run(line);
  store_.EvictAll();
  const auto first = Waiting("BLPOP k 0");
  const auto second = Waiting("BLPOP k 0");
  auto third = Waiting("BLPOP k 0");
  store_.Run("SWAPDB 0 1");
  EXPECT_EQ(second->Try("BLPOP k 0"), std::nullopt);
  EXPECT_EQ(first->Finish("BLPOP k 0"), "k,1");
  EXPECT_EQ(second->Try("BLPOP k 0"), "k,2");
  EXPECT_EQ(third->Try("BLPOP k 0"), "k,3");
  EXPECT_EQ(KeysAwaited(), 0u);
}

// It leaves before it has read the key that it was told of.
TEST_F(WaitersTest, WhoLeavesTellsTheNextOne) {
  for (const char* line : {"SELECT 1", "RPUSH k 1", "SELECT 0"}) store_.Run(line);
  store_.EvictAll();
  auto first = Waiting("BLPOP k 0");
  const auto second = Waiting("BLPOP k 0");
  store_.Run("SWAPDB 0 1");
  EXPECT_EQ(second->told.times(), 0);
  first.reset();
  EXPECT_EQ(second->told.times(), 1);
  EXPECT_EQ(second->Finish("BLPOP k 0"), "k,1");
}

TEST_F(WaitersTest, TheTimeOfAWaitEnds) {
  const auto client = Waiting("BLPOP k 0.1");
  clock_.SetMs(clock_.NowMs() + 99);
  EXPECT_EQ(client->Try("BLPOP k 0.1"), std::nullopt);
  clock_.SetMs(clock_.NowMs() + 1);
  EXPECT_EQ(client->Try("BLPOP k 0.1"), "nil");
  EXPECT_EQ(KeysAwaited(), 0u);
  store_.Run("RPUSH k 1");
  EXPECT_EQ(store_.Run("LLEN k"), "1") << "nobody takes what comes later";
}

TEST_F(WaitersTest, WhoHasGoneGetsNothing) {
  auto gone = Waiting("BLPOP k 0");
  const auto next = Waiting("BLPOP k 0");
  gone.reset();
  store_.Run("RPUSH k 1");
  EXPECT_EQ(next->Try("BLPOP k 0"), "k,1");
}

TEST_F(WaitersTest, ClientUnblockTellsWhetherItDid) {
  const auto client = Waiting("BLPOP k 0");
  const std::string id = std::to_string(client->session.id);
  EXPECT_EQ(store_.Run("CLIENT UNBLOCK " + id + " ERROR"), "1");
  EXPECT_EQ(store_.Run("CLIENT UNBLOCK " + id), "0") << "it is on its way";
  EXPECT_EQ(client->Try("BLPOP k 0"), "UNBLOCKED client unblocked via CLIENT UNBLOCK");
  EXPECT_EQ(client->Try("BLMPOP 0 1 k LEFT"), std::nullopt);
  EXPECT_EQ(store_.Run("CLIENT UNBLOCK " + id + " timeout"), "1");
  EXPECT_EQ(client->Try("BLMPOP 0 1 k LEFT"), "nil");
  EXPECT_EQ(KeysAwaited(), 0u);
}

// Who reads a stream waits for what comes behind the id that it named, whatever becomes of the key.
TEST_F(WaitersTest, ReadersOfAStreamGetWhatIsNew) {
  store_.Run("XADD s 1-0 a 1");
  const auto reader = Waiting("XREAD BLOCK 0 STREAMS t s $ $");
  const auto other = Waiting("XREAD COUNT 1 BLOCK 0 STREAMS s 5-0");
  EXPECT_EQ(store_.Run("XREAD BLOCK 10 STREAMS s 0"), "s,1-0,a,1") << "it need not wait";
  store_.Run("DEL s");
  store_.Run("SET s v");
  store_.Run("DEL s");
  store_.Run("XADD s 2-0 b 2");
  EXPECT_EQ(reader->Try("XREAD"), "s,2-0,b,2");
  EXPECT_EQ(other->Try("XREAD"), std::nullopt);
  for (const char* line : {"MULTI", "XADD s 6-0 c 3", "XADD s 7-0 d 4", "EXEC"}) store_.Run(line);
  EXPECT_EQ(other->Try("XREAD"), "s,6-0,c,3");
  EXPECT_EQ(KeysAwaited(), 0u);
}

// Whoever serves it holds the lock of one of its keys alone; it goes on to hear of all of them.
TEST_F(WaitersTest, ReadersThatCacheKeysWaitForManyOfThem) {
  const std::string line = "XREAD BLOCK 0 STREAMS a b c d e f g h $ $ $ $ $ $ $ $";
  Client reader(store_);
  ASSERT_EQ(reader.Try("CLIENT TRACKING ON"), "OK");
  ASSERT_EQ(reader.Try(line), std::nullopt);
  store_.Run("XADD d 1-0 x 1");
  EXPECT_EQ(reader.Try(line), "d,1-0,x,1");
  EXPECT_TRUE(store_.Run("INFO stats").contains("tracking_total_keys:8\r\n"));
}

// Each new entry goes to one of a group; all hear that there is no group any more.
TEST_F(WaitersTest, ConsumersShareAStreamUntilItsGroupGoes) {
  const auto wait = [this](std::string_view consumer) {
    return Waiting("XREADGROUP GROUP g " + std::string(consumer) + " BLOCK 0 STREAMS s >");
  };
  const std::string no_group =
      "NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP option";
  store_.Run("XGROUP CREATE s g $ MKSTREAM");
  auto first = wait("a");
  auto second = wait("b");
  EXPECT_TRUE(store_.Run("INFO clients").contains("total_blocking_keys_on_nokey:1\r\n"));
  store_.Run("XADD s 1-0 a 1");
  EXPECT_EQ(first->Try("XREADGROUP"), "s,1-0,a,1");
  EXPECT_EQ(second->Try("XREADGROUP"), std::nullopt);
  EXPECT_EQ(store_.Run("XPENDING s g"), "1,1-0,1-0,a,1");
  store_.Run("XGROUP DESTROY s g");
  EXPECT_EQ(second->Try("XREADGROUP"), no_group);
  for (const auto& [line, answer] : std::vector<std::pair<std::string, std::string>>{
           {"DEL s", no_group},
           {"FLUSHALL", no_group},
           {"SET s v", "WRONGTYPE Operation against a key holding the wrong kind of value"}}) {
    store_.Run("DEL s");
    store_.Run("XGROUP CREATE s g $ MKSTREAM");
    const auto waiting = wait("a");
    store_.Run(line);
    EXPECT_EQ(waiting->Try("XREADGROUP"), answer) << line;
  }
  EXPECT_EQ(KeysAwaited(), 0u);
  EXPECT_TRUE(store_.Run("INFO clients").contains("total_blocking_keys_on_nokey:0\r\n"));
}

// Its thread has no event loop: it sleeps until it is served, its time is over, or somebody ends
// it.
TEST(EmbeddedWaitersTest, AnEmbeddedCallerWaits) {
  auto db = *Db::Open({});
  const auto waiting = db->NewSession();
  const auto other = db->NewSession();
  EXPECT_EQ(Text(waiting->Execute({"BLPOP", "k", "0.01"})), "nil");
  std::atomic<int> replies{0};
  std::thread caller([&] {
    EXPECT_EQ(Text(waiting->Execute({"BLPOP", "k", "0"})), "k,1");
    ++replies;
    EXPECT_EQ(Text(waiting->Execute({"BLPOP", "k", "0"})), "nil");
    ++replies;
    std::string last = "nil";  // it may be interrupted once more than it waited
    while (last == "nil") last = Text(waiting->Execute({"BLPOP", "k", "0"}));
    EXPECT_EQ(last, "CLOSED The store was closed");
  });
  other->Execute({"RPUSH", "k", "1"});
  while (replies < 1) std::this_thread::yield();
  while (replies < 2) waiting->Interrupt();  // it may not have begun to wait
  EXPECT_TRUE(db->Close());
  caller.join();
}

// A crash takes back both or none: an element that was delivered does not come again.
TEST(EmbeddedWaitersTest, APushAndWhatItServesAreOneTransactionOfTheLog) {
  sim::SimulatedFileSystem disk;
  const auto db = MustOpen(disk);
  const auto session = db->NewSession();
  std::thread caller([&db] { EXPECT_EQ(Execute(*db->NewSession(), "BLPOP queue 0"), "queue,1"); });
  EXPECT_TRUE(Eventually(
      [&session] { return Execute(*session, "INFO clients").contains("blocked_clients:1"); }));
  EXPECT_EQ(Execute(*session, "RPUSH queue 1"), "1");
  caller.join();
  EXPECT_TRUE(db->Close());
  const std::string log = disk.Contents("/data/appendonlydir/appendonly.aof.1.incr.aof").value();
  size_t at = 0;
  for (const char* word : {"MULTI", "RPUSH", "LPOP", "EXEC"}) {
    at = log.find(word, at);
    ASSERT_NE(at, std::string::npos) << word << " is not where it belongs in\n" << log.c_str();
  }
}

}  // namespace
}  // namespace holdfast::engine_test
