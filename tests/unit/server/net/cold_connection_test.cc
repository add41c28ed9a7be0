// Connections over cold keys: an I/O thread never waits, replies keep their order, reads of a
// pipeline go out together, and a connection that closes leaves nothing behind.
#include <fmt/core.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "aof/posix_file_system.h"
#include "engine/keyspace/shard_residency.h"
#include "engine/system_clock.h"
#include "holdfast/check.h"
#include "tests/unit/engine/cold_store_fixture.h"
#include "tests/unit/server/net/peer.h"
#include "tests/unit/server/net/running_io_thread.h"

namespace holdfast::engine_test {
namespace {

class ColdConnection : public testing::Test {
 protected:
  static constexpr int kKeys = 100;

  ColdConnection() {
    for (int i = 0; i < kKeys; ++i) {
      plain_.Run(fmt::format("SET key:{} {}", i, 1000 + i));
      store_.Run(fmt::format("SET key:{} {}", i, 1000 + i));
    }
    store_.EvictAll();
    thread_.emplace(store_.store());
  }

  keyspace::FakeColdStore& tier() { return store_.tier(); }
  static std::string Bulk(std::string_view text) {
    return fmt::format("${}\r\n{}\r\n", text.size(), text);
  }
  static std::string Value(int key) { return Bulk(std::to_string(1000 + key)); }
  size_t Loads() {
    size_t loads = 0;
    for (keyspace::Shard& shard : store_.store().keyspace().shards()) {
      shard.lock.Lock();
      loads += shard.residency->loads();
      shard.lock.Unlock();
    }
    return loads;
  }
  // Finishes every read that begins until the replies have come.
  void FinishReadsAndExpect(Peer& peer, const std::string& replies) {
    std::atomic<bool> done{false};
    std::thread finisher([&] {
      Eventually([&] {
        tier().FinishAll();
        return done.load();
      });
    });
    peer.Expect(replies);
    done = true;
    finisher.join();
  }

  TestClock clock_;
  TieredStore plain_{false, clock_};
  TieredStore store_{true, clock_};
  std::optional<RunningIoThread> thread_;
};

TEST_F(ColdConnection, APipelineIssuesItsReadsTogetherAndKeepsItsOrder) {
  Peer peer(**thread_);
  std::vector<std::string> lines;
  std::string replies;
  for (int i = 0; i < kKeys; ++i) {
    lines.push_back(fmt::format("GET key:{}", i));
    replies += Value(i);
  }
  peer.SendLines(lines);
  EXPECT_TRUE(Eventually([&] { return tier().reading() == kKeys; }));
  while (tier().Finish(tier().reading() / 2)) {  // in another order
  }
  peer.Expect(replies);
  EXPECT_EQ(tier().reads_started(), static_cast<size_t>(kKeys));
  EXPECT_TRUE(Eventually([&] { return Loads() == 0; }));
}

TEST_F(ColdConnection, APipelineWaitsOnlyForKeysThatAreNotInThePageCache) {
  Peer peer(**thread_);
  for (int i = 0; i < 6; ++i) tier().Cache(fmt::format("key:{}", i));
  peer.SendLines({"GET key:0", "INCR key:1", "GET key:1", "GET key:2"});
  FinishReadsAndExpect(peer, Value(0) + ":1002\r\n" + Value(2) + Value(2));
  peer.SendLines({"GET key:3", "GET key:50", "GET key:4"});
  EXPECT_TRUE(Eventually([&] { return tier().reading() > 0; }));
  FinishReadsAndExpect(peer, Value(3) + Value(50) + Value(4));
  peer.SendLines({"GET key:5"});
  peer.Expect(Value(5));
  EXPECT_EQ(tier().reads_started(), 7U);
  EXPECT_TRUE(Eventually([&] { return Loads() == 0; }));
}

TEST_F(ColdConnection, WhoWaitedIsNotBlockedAnyMoreInItsOwnEyes) {
  Peer peer(**thread_);
  peer.SendLines({"MULTI", "GET key:1", "CLIENT INFO", "EXEC"});
  EXPECT_TRUE(Eventually([&] { return tier().reading() == 1; }));
  tier().FinishAll();
  std::string seen;
  while (!seen.contains(" db=")) {
    const std::string byte = peer.Receive(1);
    ASSERT_FALSE(byte.empty()) << seen;
    seen += byte;
  }
  EXPECT_TRUE(seen.contains(" flags=xU ")) << seen;
}

TEST_F(ColdConnection, WalksAndReadsKeepTheOrderOfReplies) {
  std::string scan = "*2\r\n$1\r\n0\r\n";
  std::string all = plain_.Run("KEYS *");
  std::vector<std::string> keys;
  for (size_t from = 0; from <= all.size();) {
    const size_t to = std::min(all.find(',', from), all.size());
    keys.push_back(all.substr(from, to - from));
    from = to + 1;
  }
  ASSERT_EQ(keys.size(), static_cast<size_t>(kKeys));
  std::string list = fmt::format("*{}\r\n", keys.size());
  for (const std::string& key : keys) list += Bulk(key);
  scan += list;
  Peer peer(**thread_);
  peer.SendLines({"GET key:3", "SCAN 0 COUNT 1000", "SET new v", "KEYS *9", "DBSIZE", "KEYS new",
                  "GET key:4", "PING"});
  EXPECT_TRUE(Eventually([&] {
    tier().FinishAll();
    return tier().reads_started() >= 2;
  }));
  std::string nines = "*10\r\n";
  for (const std::string& key : keys) {
    if (key.ends_with("9")) nines += Bulk(key);
  }
  const std::string expected = Value(3) + scan + "+OK\r\n" + nines +
                               fmt::format(":{}\r\n", kKeys + 1) + "*1\r\n" + Bulk("new") +
                               Value(4) + "+PONG\r\n";
  FinishReadsAndExpect(peer, expected);
}

TEST_F(ColdConnection, OneThatWaitsHoldsNoOtherUp) {
  Peer waits(**thread_);
  Peer other(**thread_);
  waits.SendLines({"GET key:1", "PING"});
  EXPECT_TRUE(Eventually([&] { return tier().reading() == 1; }));
  other.SendLines({"PING", "SET key:3 v", "SETNX key:2 v", "GET key:1"});
  EXPECT_TRUE(Eventually([&] { return tier().reading() == 2; }));  // key:2: was there one?
  other.Expect("+PONG\r\n+OK\r\n");                                // SET asks nothing
  tier().FinishAll();
  waits.Expect(Value(1) + "+PONG\r\n");
  other.Expect(":0\r\n" + Value(1));
  EXPECT_EQ(tier().reads_started(), 2U) << "one read of key:1 for both";
}

// The copy is a reference to the value, which somebody reads while it goes; in a shard with cold
// keys.
TEST_F(ColdConnection, AReferenceMayGoWhileItsValueIsRead) {
  Peer waits(**thread_);
  Peer other(**thread_);
  store_.Run(Command{"SET", "long", std::string(5000, 'v')});
  store_.EvictAll();
  EXPECT_EQ(store_.Run("COPY long {key:1}copy"), "1");
  waits.SendLines({"GET {key:1}copy"});
  EXPECT_TRUE(Eventually([&] { return tier().reading() == 1; }));
  other.SendLines({"DEL {key:1}copy {key:1}copy", "EXISTS {key:1}copy"});
  other.Expect(":1\r\n");
  tier().FinishAll();
  waits.Expect("$-1\r\n");
  EXPECT_TRUE(Eventually([&] { return tier().FinishAll(), Loads() == 0; }));
  other.Expect(":0\r\n");
}

TEST_F(ColdConnection, AFailedReadIsAnErrorAndTheNextCommandRuns) {
  Peer peer(**thread_);
  peer.SendLines({"GET key:1", "PING"});
  EXPECT_TRUE(Eventually([&] { return tier().reading() == 1; }));
  EXPECT_TRUE(tier().Finish(0, true));
  peer.Expect("-IOERR a key cannot be read: the disk is on fire\r\n+PONG\r\n");
}

TEST_F(ColdConnection, OnesThatCloseLeaveNothingBehind) {
  for (int i = 0; i < 20; ++i) {
    Peer peer(**thread_);
    peer.SendLines({fmt::format("GET key:{}", i), "KEYS *", "GET key:50"});
    if (i % 2 == 0) {
      EXPECT_TRUE(Eventually([&] { return tier().reading() > 0; }));
    }
  }
  for (int i = 0; i < 5; ++i) {
    Peer peer(**thread_);
    peer.SendLines({"KEYS *"});
  }
  EXPECT_TRUE(Eventually([&] {
    tier().FinishAll();
    return (*thread_)->connections() == 0 && Loads() == 0;
  }));
}

TEST_F(ColdConnection, TheThreadStopsWhileItsConnectionsWait) {
  Peer reads(**thread_);
  Peer walks(**thread_);
  reads.SendLines({"GET key:1"});
  walks.SendLines({"KEYS *"});
  EXPECT_TRUE(Eventually([&] { return tier().reading() == 1; }));
  thread_->Stop();
  tier().FinishAll();
  EXPECT_EQ(Loads(), 0U);
}

// The swap waits until it knows whether the other database has the watched key; in a transaction
// as well.
TEST_F(ColdConnection, ASwapLooksForWatchedKeysInTheOtherDatabase) {
  store_.Run("SELECT 1");
  for (int i = 0; i < 600; ++i) store_.Run(fmt::format("SET filler:{} v", i));  // in all shards
  store_.EvictAll();
  for (const bool in_transaction : {false, true}) {
    // Each round needs a new name, because the shard remembers that a key is missing.
    const char* const missing = in_transaction ? "{nowhere}2" : "nowhere";
    for (const std::string key : {missing, "filler:5"}) {
      Peer watcher(**thread_);
      Peer swapper(**thread_);
      const std::string exists = key == missing ? ":0\r\n" : ":1\r\n";
      watcher.SendLines({"SELECT 2", "WATCH " + key + " nothing"});
      watcher.Expect("+OK\r\n+OK\r\n");
      const size_t before = tier().reads_started();
      if (in_transaction) {
        swapper.SendLines({"MULTI", "SWAPDB 1 2", "SWAPDB 2 1", "EXEC"});
      } else {
        // What the pipeline read for its own use goes when the swap asks for more.
        swapper.SendLines({"SELECT 1", "EXISTS " + key, "SWAPDB 1 2", "SWAPDB 1 2"});
      }
      EXPECT_TRUE(Eventually([&] { return tier().reads_started() > before; }));
      FinishReadsAndExpect(swapper, in_transaction
                                        ? "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n+OK\r\n"
                                        : "+OK\r\n" + exists + "+OK\r\n+OK\r\n");
      watcher.SendLines({"MULTI", "PING", "EXEC"});
      watcher.Expect(std::string("+OK\r\n+QUEUED\r\n") +
                     (key == missing ? "*1\r\n+PONG\r\n" : "*-1\r\n"));
    }
  }
}

TEST_F(ColdConnection, ATransactionWaitsForAllItsKeysAndRunsOnce) {
  Peer peer(**thread_);
  peer.SendLines({"WATCH key:9", "MULTI", "INCR key:1", "APPEND key:2 x", "GET key:1", "EXEC"});
  FinishReadsAndExpect(
      peer, "+OK\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*3\r\n:1002\r\n:5\r\n" + Bulk("1002"));
}

// ---- over a tier on a real disk, with little memory

class SmallMemory : public testing::Test {
 protected:
  static constexpr int kValues = 40;
  static constexpr size_t kValueBytes = size_t{1} << 20;

  SmallMemory() {
    std::string name = std::filesystem::temp_directory_path() / "holdfast-small-XXXXXX";
    folder_ = ::mkdtemp(name.data());
    MustSet(config_, {{"dir", folder_}, {"maxmemory", "16mb"}, {"save", ""}});
    auto store = Store::Open(
        {.config = &config_, .clock = &clock_, .random = &random_, .file_system = &files_});
    HF_CHECK(store.has_value());
    store_ = *std::move(store);
    thread_.emplace(*store_);
  }
  ~SmallMemory() override {
    thread_.reset();
    EXPECT_TRUE(store_->Close());
    store_.reset();
    std::filesystem::remove_all(folder_);
  }
  static std::string Value(int number) {
    return std::string(kValueBytes, static_cast<char>('a' + number % 26));
  }
  static std::string Bulk(const std::string& text) {
    return fmt::format("${}\r\n{}\r\n", text.size(), text);
  }

  std::string folder_;
  config::Config config_;
  SystemClock clock_;
  SystemRandom random_;
  aof::PosixFileSystem files_;
  std::unique_ptr<Store> store_;
  std::optional<RunningIoThread> thread_;
};

// A write must not wait for memory that is kept for the reads behind it, or beside it.
TEST_F(SmallMemory, WritesAmongReadsOfMoreThanItHoldsGoOn) {
  Peer peer(**thread_);
  for (int i = 0; i < kValues; ++i) {
    peer.Send("*3\r\n" + Bulk("SET") + Bulk(fmt::format("long:{}", i)) + Bulk(Value(i)));
    peer.Expect("+OK\r\n");
  }
  std::vector<std::string> lines{"GET long:0", "SET x 1"};
  std::string replies = Bulk(Value(0)) + "+OK\r\n";
  for (int i = 1; i < kValues; ++i) {
    lines.push_back(fmt::format("GET long:{}", i));
    replies += Bulk(Value(i));
  }
  peer.SendLines(lines);
  peer.Expect(replies);
  lines.insert(lines.begin(), "MULTI");
  lines.push_back("EXEC");
  std::string queued = "+OK\r\n";
  for (int i = 0; i <= kValues; ++i) queued += "+QUEUED\r\n";
  peer.SendLines(lines);
  peer.Expect(queued + fmt::format("*{}\r\n", kValues + 1) + replies);
}

}  // namespace
}  // namespace holdfast::engine_test
