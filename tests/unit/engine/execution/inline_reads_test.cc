// A thread that must not block reads cold keys and pages from the page cache itself. What is not
// there, and what it has no time for, goes to the tier's threads.
#include <fmt/core.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/execution/request_pipeline.h"
#include "engine/execution/stages/deferred_command.h"
#include "engine/keyspace/shard_residency.h"
#include "tests/unit/engine/cold_store_fixture.h"
#include "tests/unit/engine/parking_client.h"

namespace holdfast::engine_test {
namespace {

class InlineReadsTest : public testing::Test {
 protected:
  static constexpr int kFields = 600;

  ~InlineReadsTest() override {
    tier().FinishAll();
    executor_.ReleaseLoads(client_.session);
    for (keyspace::Shard& shard : store_.store().keyspace().shards())
      EXPECT_EQ(shard.residency->loads(), 0U);
  }

  keyspace::FakeColdStore& tier() { return store_.tier(); }
  void MakeColdKeys() {
    store_.Run("MSET a 1 b 2 c 3 disk 4");
    store_.EvictAll();
    for (const char* name : {"a", "b", "c", "absent"}) tier().Cache(name);
  }
  static std::string ValueOfField(int field) { return fmt::format("{:0>300}", field); }
  // Only the root of the hash is in memory afterwards.
  void MakePartlyColdHash() {
    for (int i = 0; i < kFields; ++i) store_.Run(fmt::format("HSET h {} {}", i, ValueOfField(i)));
    store_.EvictAll();
    ASSERT_EQ(store_.Run("HLEN h"), std::to_string(kFields));
    ASSERT_EQ(store_.Run("HEXISTS h none"), "0");
    tier().pieces().SetCached(true);
  }

  // Parks the first request of the pipeline, and starts the reads. Returns true if they are done.
  bool ReadAhead(const std::vector<std::string>& pipeline) {
    EXPECT_EQ(client_.Try(pipeline[0]), std::nullopt);
    std::string input;
    for (const std::string& line : pipeline) input += line + "\r\n";
    return read_ahead_.OnParked(executor_, client_.session, input,
                                RequestLimitsFor(store_.store().core(), client_.session));
  }
  // Runs a command to its end, and expects that the tier's threads are not needed.
  std::string RunWithoutPool(std::string_view line) {
    std::optional<std::string> reply = client_.Try(line);
    for (; !reply; reply = client_.Try(line)) {
      executor_.BeginTurn();
      EXPECT_TRUE(executor_.StartLoads(client_.session)) << line;
      tier().FinishAll();
    }
    executor_.ReleaseLoads(client_.session);
    return *reply;
  }
  // Runs HGET for one field after the other, until one has read a page and has not parked. It parks
  // only if the thread was interrupted for long.
  std::string HgetUntilOneReadsWithoutParking() {
    for (int field = 0; field < kFields; ++field) {
      const uint64_t before = tier().pieces().pieces_read();
      const std::string line = fmt::format("HGET h {}", field);
      const std::optional<std::string> reply = client_.Try(line);
      if (reply && tier().pieces().pieces_read() > before)
        return *reply == ValueOfField(field) ? "its value" : *reply;
      if (reply) continue;
      executor_.StartLoads(client_.session);
      tier().FinishAll();
      executor_.ReleaseLoads(client_.session);
    }
    return "all have parked";
  }

  TestClock clock_;
  TieredStore store_{true, clock_};
  Executor executor_{store_.store().execution()};
  ParkingClient client_{executor_};
  PipelineReadAhead read_ahead_;
};

TEST_F(InlineReadsTest, TheCachedKeysOfAPipelineAreReadAtOnce) {
  MakeColdKeys();
  ASSERT_TRUE(ReadAhead({"GET a", "GET absent", "MGET b c"}));
  EXPECT_EQ(client_.told.times(), 0);
  EXPECT_EQ(client_.Try("GET a"), "1");
  EXPECT_EQ(client_.Try("GET absent"), "nil");
  EXPECT_EQ(client_.Try("MGET b c"), "2,3");
  EXPECT_EQ(store_.loaded(), 3U);
}

// The hash tag puts the missing key into a shard that has a cold key.
TEST_F(InlineReadsTest, AMissingKeyIsLookedUpOnlyOnceUntilItIsEvicted) {
  MakeColdKeys();
  EXPECT_EQ(store_.Run("GET {a}new"), "nil");
  ASSERT_EQ(client_.Try("GET {a}new"), "nil");
  ASSERT_EQ(client_.Try("INCR {a}new"), "1");
  ASSERT_EQ(client_.Try("DEL {a}new"), "1");
  ASSERT_EQ(client_.Try("INCR {a}new"), "1");
  store_.EvictAll();
  EXPECT_EQ(store_.Run("GET {a}new"), "1");
}

TEST_F(InlineReadsTest, ACommandMayNameMoreMissingKeysThanAShardRemembers) {
  MakeColdKeys();
  std::string command = "EXISTS a";
  for (int i = 0; i < 40; ++i) command += " {a}" + std::to_string(i);
  EXPECT_EQ(store_.Run(command), "1");
  EXPECT_EQ(store_.Run(command), "1");
}

TEST_F(InlineReadsTest, AMissingKeyDoesNotHideAColdKeyOfAnotherDatabase) {
  store_.Run("SET {a}other 5");
  store_.Run("SWAPDB 0 1");
  MakeColdKeys();
  EXPECT_EQ(store_.Run("GET {a}other"), "nil");
  store_.Run("SWAPDB 0 1");
  EXPECT_EQ(store_.Run("GET {a}other"), "5");
  store_.Run("SWAPDB 0 1");
  EXPECT_EQ(client_.Try("GET {a}other"), "nil");
}

// The writer cannot serve the waiter, whose destination is cold, and may wake it at any later time.
TEST_F(InlineReadsTest, AWaiterThatReadsItsOwnKeyForgetsItsConnection) {
  constexpr std::string_view kMove = "BLMOVE from to LEFT LEFT 0";
  store_.Run("RPUSH to old");
  ASSERT_EQ(client_.Try(kMove), std::nullopt);
  const auto waiter = client_.session.deferred;
  store_.EvictAll();
  tier().Cache("to");
  store_.Run("RPUSH from new");
  ASSERT_TRUE(waiter->MustTry());
  EXPECT_EQ(RunWithoutPool(kMove), "new");
  const int wakeups = client_.told.times();
  waiter->Wake();
  EXPECT_EQ(client_.told.times(), wakeups);
}

TEST_F(InlineReadsTest, OnlyTheKeysThatMissGoToThePool) {
  MakeColdKeys();
  ASSERT_FALSE(ReadAhead({"GET a", "GET disk", "GET b"}));
  EXPECT_EQ(tier().reading(), 1U);
  EXPECT_EQ(store_.loaded(), 2U);
  EXPECT_EQ(client_.told.times(), 0);
  tier().FinishAll();
  EXPECT_EQ(client_.told.times(), 1);
  EXPECT_EQ(client_.Try("MGET a disk b"), "1,4,2");
}

TEST_F(InlineReadsTest, AnErrorOfThePoolFailsOnlyItsCommand) {
  MakeColdKeys();
  ASSERT_FALSE(ReadAhead({"GET a", "GET disk"}));
  ASSERT_TRUE(tier().Finish(0, /*fails=*/true));
  EXPECT_EQ(client_.Try("GET a"), "1");
  EXPECT_TRUE(client_.Try("GET disk").value_or("").starts_with("IOERR"));
}

TEST_F(InlineReadsTest, AKeyThatAnotherClientReadsIsAwaited) {
  MakeColdKeys();
  ParkingClient other(executor_);
  ASSERT_EQ(other.Try("GET a"), std::nullopt);
  EXPECT_FALSE(ReadAhead({"GET a"}));
  EXPECT_TRUE(executor_.StartLoads(other.session));
  EXPECT_EQ(client_.told.times(), 1);
  EXPECT_EQ(client_.Try("GET a"), "1");
  EXPECT_EQ(tier().reads_started(), 1U);
  executor_.ReleaseLoads(other.session);
}

TEST_F(InlineReadsTest, AWriteOvertakesTheReadOfARow) {
  MakeColdKeys();
  tier().after_cached_read = [this] { store_.Run("SET a new"); };
  EXPECT_EQ(RunWithoutPool("GET a"), "new");
}

TEST_F(InlineReadsTest, AFlushOvertakesTheReadOfARow) {
  MakeColdKeys();
  tier().after_cached_read = [this] { store_.Run("FLUSHALL"); };
  EXPECT_EQ(RunWithoutPool("GET a"), "nil");
  EXPECT_EQ(store_.Run("DBSIZE"), "0");
}

TEST_F(InlineReadsTest, ReadsBeyondTheTimeOfATurnGoToThePool) {
  MakeColdKeys();
  // The thread scales its cycle counter by this clock, so any read now seems to take very long.
  clock_.SetMs(clock_.NowMs() + int64_t{100'000'000'000});
  ParkingClient other(executor_);
  ASSERT_EQ(other.Try("GET b"), std::nullopt);
  EXPECT_TRUE(ReadAhead({"GET a"}));
  EXPECT_FALSE(executor_.StartLoads(other.session));
  EXPECT_EQ(tier().reading(), 1U);
  tier().FinishAll();
  EXPECT_EQ(other.Try("GET b"), "2");
  executor_.ReleaseLoads(other.session);
  EXPECT_TRUE(ReadAhead({"GET c"})) << "the next turn has time again";
}

TEST_F(InlineReadsTest, CachedPagesAreReadWithoutParking) {
  MakePartlyColdHash();
  EXPECT_EQ(HgetUntilOneReadsWithoutParking(), "its value");
  for (int i = 0; i < kFields; ++i)
    ASSERT_EQ(RunWithoutPool(fmt::format("HGET h {}", i)), ValueOfField(i));
  EXPECT_EQ(tier().pieces().faults(), 0U);
}

TEST_F(InlineReadsTest, RandomPicksStayTheSameWhileTheirPagesAreRead) {
  MakePartlyColdHash();
  for (int i = 0; i < 20; ++i) EXPECT_NE(RunWithoutPool("HRANDFIELD h"), "nil");
  EXPECT_EQ(tier().pieces().faults(), 0U);
}

TEST_F(InlineReadsTest, PagesThatMissGoToThePool) {
  MakePartlyColdHash();
  // The first read hits, and all later ones miss.
  tier().after_cached_read = [this] { tier().pieces().SetCached(false); };
  for (int i = 0; i < kFields; ++i) {
    const std::string line = fmt::format("HGET h {}", i);
    std::optional<std::string> reply = client_.Try(line);
    for (; !reply; reply = client_.Try(line)) {
      executor_.StartLoads(client_.session);
      tier().FinishAll();
    }
    executor_.ReleaseLoads(client_.session);
    ASSERT_EQ(*reply, ValueOfField(i));
  }
  EXPECT_GT(client_.told.times(), 10);
  EXPECT_EQ(tier().pieces().faults(), 0U);
}

TEST_F(InlineReadsTest, AWriteOvertakesTheReadOfAPage) {
  MakePartlyColdHash();
  tier().after_cached_read = [this] {
    for (int i = 0; i < kFields; ++i) store_.Run(fmt::format("HSET h {} new", i));
  };
  EXPECT_EQ(HgetUntilOneReadsWithoutParking(), "new");
}

TEST_F(InlineReadsTest, AFlushOvertakesTheReadOfAPage) {
  MakePartlyColdHash();
  tier().after_cached_read = [this] { store_.Run("FLUSHALL"); };
  EXPECT_EQ(HgetUntilOneReadsWithoutParking(), "nil");
}

TEST_F(InlineReadsTest, TheCollectionLimitAlsoRefusesCachedPages) {
  MakePartlyColdHash();
  ASSERT_EQ(store_.Run("CONFIG SET cold-collection-limit 100"), "OK");
  int refused = 0;
  for (int i = 0; i < 20; ++i)
    refused += RunWithoutPool(fmt::format("HGET h {}", i)).starts_with("OOM") ? 1 : 0;
  EXPECT_GT(refused, 10);
}

}  // namespace
}  // namespace holdfast::engine_test
