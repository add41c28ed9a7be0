// Writers that wait for memory: the wait has an end, and a few small writes need not wait at all.
#include <fmt/core.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>

#include "aof/posix_file_system.h"
#include "engine/keyspace/load.h"
#include "engine/keyspace/locked_shards.h"
#include "tests/unit/engine/parking_client.h"
#include "tests/unit/engine/tier_fixture.h"

namespace holdfast::engine_test {
namespace {

// One pinned value is larger than the limit, so no eviction can make room.
class MemoryWaitTest : public TierFixture<aof::PosixFileSystem> {
 protected:
  void SetUp() override {
    clock_ = &test_clock_;
    Open({{"maxmemory", "4mb"}});
    ASSERT_EQ(Run("MSET pinned v counter 0 text abc"), "OK");
    ASSERT_EQ(Run("HSET hash f v"), "1");
    for (const char* name : {"pinned", "counter", "text", "hash"}) Pin(name);
    ASSERT_EQ(Run("SETRANGE pinned 6000000 x"), "6000001");
    executor_.emplace(db_->store().execution());
    client_.emplace(*executor_);
  }
  void TearDown() override {
    Unpin();
    client_.reset();
    executor_.reset();
    Close();
  }
  void Pin(std::string_view name) {
    keyspace::Keyspace& keyspace = db_->store().keyspace();
    const keyspace::KeyHandle key = keyspace.Handle(0, name);
    keyspace::LockedShards locks(keyspace);
    locks.LockOne(*key.shard);
    pin_->PinResident(keyspace, key);
  }
  // Returns how many commands pass before one has to wait. The pattern takes a number.
  int Passing(std::string_view pattern) {
    int passed = 0;
    while (passed < 1000 && client_->Try(fmt::format(fmt::runtime(pattern), passed))) ++passed;
    return passed;
  }
  void Unpin() { pin_->Release(db_->store().keyspace()); }
  // Tries the command once a second by the store's clock. Returns its reply and the seconds waited.
  std::string Await(std::string_view line) {
    for (int seconds = 0; seconds < 60; ++seconds) {
      std::optional<std::string> reply;
      // Any other wait depends on a background thread, and so takes real time.
      EXPECT_TRUE(Eventually([&] {
        reply = client_->Try(line);
        return reply || client_->session.wait.reason == commands::WaitReason::kMemory;
      }));
      if (reply) return fmt::format("{} s: {}", seconds, *reply);
      test_clock_.SetMs(test_clock_.NowMs() + 1000);
    }
    return "no reply";
  }

  TestClock test_clock_;
  std::shared_ptr<keyspace::LoadSet> pin_ = std::make_shared<keyspace::LoadSet>(nullptr);
  std::optional<Executor> executor_;
  std::optional<ParkingClient> client_;
};

TEST_F(MemoryWaitTest, AWriterThatGetsNoRoomIsRefusedAndServiceResumes) {
  EXPECT_THAT(Await("LPUSH jobs a"), testing::StartsWith("10 s: OOM "));
  EXPECT_THAT(Await("LPUSH jobs b"), testing::StartsWith("0 s: OOM "));
  EXPECT_EQ(Await("LPOP jobs"), "0 s: nil");
  EXPECT_EQ(Await("STRLEN pinned"), "0 s: 6000001");
  Unpin();
  EXPECT_TRUE(Eventually([&] { return !db_->store().keyspace().budget().AboveLimit(0); }));
  EXPECT_EQ(Run("LPUSH jobs c"), "1");
  EXPECT_TRUE(log_.Has("The key \"pinned\" in database 0 is too large to stay in memory"));
}

TEST_F(MemoryWaitTest, TheLogCanLeaveOutTheNameOfALargeKey) {
  EXPECT_EQ(Run("CONFIG SET hide-user-data-from-log yes"), "OK");
  Unpin();
  EXPECT_TRUE(
      Eventually([&] { return log_.Has("The key (redacted) in database 0 is too large"); }));
  EXPECT_FALSE(log_.Has("pinned"));
}

TEST_F(MemoryWaitTest, OnlyAFewSmallSetsPass) {
  int passed = 0;
  while (passed < 10'000 && client_->Try(fmt::format("SET key:{} v", passed)) == "OK") ++passed;
  EXPECT_GT(passed, 100);
  EXPECT_LT(passed, 200);
}

TEST_F(MemoryWaitTest, WritesThatAddNothingToAChangedKeyDoNotWait) {
  ASSERT_LT(Passing("SET key:{} v"), 200);
  EXPECT_EQ(Passing("INCRBY counter {}"), 1000);
  EXPECT_EQ(Passing("SET text {:03}"), 1000);
  EXPECT_EQ(Passing("INCR absent:{}"), 0);
  EXPECT_EQ(Passing("SETRANGE text 100000 {}"), 0);
  EXPECT_EQ(Passing("HSET hash {} v"), 0) << "Memory is far above the limit.";
}

TEST_F(MemoryWaitTest, OverwritesLeaveAPartOfTheAllowanceToResidentKeys) {
  eviction::MemoryBudget& budget = db_->store().keyspace().budget();
  // This leaves the memory above the mark at which writers wait, but within the leeway.
  int64_t excess = 0;
  const auto hide_excess = [&] {
    const auto more = static_cast<int64_t>(budget.used() - budget.limit() - budget.Leeway() / 2);
    budget.Add(-more);
    excess += more;
  };
  hide_excess();
  ASSERT_LT(Passing("SET {{one-shard}}:{} v"), 200);
  int passed = Passing("HSET hash {} v");
  // The tier's own memory grows with the first spills, and a background thread counts it.
  while (budget.BeyondLeeway()) {
    hide_excess();
    passed += Passing("HSET hash {} v");
  }
  EXPECT_GT(passed, 20);
  EXPECT_LT(passed, 60);
  budget.Add(excess);
}

}  // namespace
}  // namespace holdfast::engine_test
