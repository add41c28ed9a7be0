// What commands on a part of a large cold value cost, and the limit on what they may read.
#include <fmt/core.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "aof/posix_file_system.h"
#include "engine/tier/cold_tier.h"
#include "snapshot/format/cold_row.h"
#include "tests/unit/engine/execution/cold_groups_fixture.h"
#include "tests/unit/engine/tier_fixture.h"

namespace holdfast::engine_test {
namespace {

class PagedStringTest : public TierFixture<aof::PosixFileSystem> {
 protected:
  static constexpr size_t kLength = 2'000'000;

  void SetUp() override {
    Open({{"warmup", "no"}});
    SetCold("{k}a", 'a');
  }
  void TearDown() override { EXPECT_EQ(Number("cold_page_faults"), 0U); }

  void SetCold(const std::string& key, char fill) {
    ASSERT_FALSE(Execute(*session_, Command{"SET", key, std::string(kLength, fill)}).IsError());
    ASSERT_EQ(Run("DEBUG SPILL"), "OK");
  }
  // Runs a command on cold keys, and lets its change land.
  void ExpectCheap(std::string_view line, std::string_view reply) {
    const uint64_t read = Number("cold_read_bytes");
    const uint64_t landed = Number("cold_writes_landed_bytes");
    EXPECT_EQ(Run(line), reply) << line;
    EXPECT_LT(Number("cold_read_bytes") - read, 3 * snapshot::kChunkBytes) << line;
    ASSERT_EQ(Run("DEBUG SPILL"), "OK");
    EXPECT_LT(Number("cold_writes_landed_bytes") - landed, 16'000U) << line;
  }
  bool HasValue(const std::string& key, const std::string& value) {
    return Run("GET " + key) == value;
  }
  ColdTier& Tier() { return *db_->store().cold_tier(); }
};

TEST_F(PagedStringTest, ACommandOnAPartTouchesOnlyItsPages) {
  ExpectCheap("GETBIT {k}a 8000001", "1");
  ExpectCheap("SETBIT {k}a 8000006 1", "0");
  ExpectCheap("GETRANGE {k}a 999999 1000001", "aca");
  ExpectCheap("SETRANGE {k}a 65535 xy", "2000000");
  ExpectCheap("BITFIELD {k}a GET u16 524280 INCRBY u16 31992 257", "30841,25186");
  ExpectCheap("BITCOUNT {k}a 3998 4001", "12");
  ExpectCheap("BITPOS {k}a 1 -1", "15999993");
  ExpectCheap("APPEND {k}a end", "2000003");
  ExpectCheap("SETRANGE {k}a 2005000 far", "2005003");
  ExpectCheap("EVAL return(redis.call('getbit',KEYS[1],1)) 1 {k}a", "1");
  EXPECT_EQ(Number("cold_long_values_read"), 0U);

  std::string value = std::string(kLength, 'a') + "end" + std::string(4997, '\0') + "far";
  value.replace(1'000'000, 1, "c").replace(65'535, 2, "xy").replace(3999, 2, "bb");
  EXPECT_TRUE(HasValue("{k}a", value));
  AsIfKilled({{"warmup", "no"}});
  EXPECT_TRUE(HasValue("{k}a", value)) << "after a replay";
  ASSERT_EQ(Run("DEBUG SPILL"), "OK");
  ASSERT_EQ(Run("SETRANGE {k}a 0 z"), "2005003");
  ASSERT_EQ(Run("SAVE"), "OK");
  Close();
  Open();
  EXPECT_TRUE(HasValue("{k}a", value.replace(0, 1, "z"))) << "from a checkpoint";
}

TEST_F(PagedStringTest, ThePagesOfTwoStringsAreNotConfused) {
  SetCold("{k}b", 'b');
  for (const char* line : {"MULTI", "GETRANGE {k}a 9 10", "GETRANGE {k}b 9 10"}) Run(line);
  EXPECT_EQ(Run("EXEC"), "aa,bb");
}

TEST_F(PagedStringTest, ATransactionPlansAStringThatItMovesAfterOpeningIt) {
  ASSERT_EQ(Run("EXPIRE {k}a 1000"), "1");
  for (const char* line : {"MULTI", "GETBIT {k}a 4000000000", "RENAME {k}a b", "GETRANGE b 9 10"})
    Run(line);
  EXPECT_EQ(Run("EXEC"), "0,OK,aa");
}

// CLIENT SETNAME keeps the transaction from moving to another thread.
TEST_F(PagedStringTest, ATransactionThatKeepsItsThreadReadsAMovedStringInAdvance) {
  ASSERT_EQ(Run("GETBIT {k}a 1"), "1");
  for (const char* line : {"MULTI", "CLIENT SETNAME x", "RENAME {k}a b", "BITCOUNT b"}) Run(line);
  EXPECT_EQ(Run("EXEC"), fmt::format("OK,OK,{}", 3 * kLength));
}

TEST_F(PagedStringTest, ABitmapThatDoesNotFitIsCountedWithoutLoadingIt) {
  for (const int limit : {0, 20'000}) {
    ASSERT_EQ(Run(fmt::format("CONFIG SET maxmemory 4mb cold-collection-limit {}", limit)), "OK");
    EXPECT_EQ(Run("BITCOUNT {k}a 2 -2 BIT"), std::to_string(3 * kLength - 2));
    EXPECT_LT(Number("hot_bytes"), kLength / 10);
    EXPECT_EQ(Number("cold_pages_evicted_bytes"), 0U);
  }
}

TEST_F(PagedStringTest, ACopyKeepsTheChunksAndItsOwnPiecesAreSwept) {
  ASSERT_EQ(Run("COPY {k}a b"), "1");
  ExpectCheap("SETRANGE b 100 x", "2000000");
  EXPECT_TRUE(HasValue("{k}a", std::string(kLength, 'a')));
  ASSERT_EQ(Run("DEL b"), "1");
  ASSERT_EQ(Run("DEBUG SPILL"), "OK");
  EXPECT_TRUE(Eventually([&] { return Tier().Sweep(0, 100) && Number("cold_pieces_swept") > 0; }));
  EXPECT_TRUE(HasValue("{k}a", std::string(kLength, 'a')));
}

TEST_F(PagedStringTest, TheChunksStayWhileOnlyAnOpenedStringNamesThem) {
  ASSERT_EQ(Run("RENAME {k}a b"), "OK");
  ASSERT_EQ(Run("GETRANGE b 0 0"), "a");
  ASSERT_TRUE(Tier().WaitUntilLanded());
  ASSERT_TRUE(Tier().Sweep(0, 100));
  EXPECT_TRUE(HasValue("b", std::string(kLength, 'a')));
  ASSERT_EQ(Run("DEL b"), "1");
  EXPECT_TRUE(
      Eventually([&] { return Tier().Sweep(0, 100) && Tier().live_tier().ValuesFreed() == 1; }));
}

using ShrunkCollectionTest = TierFixture<aof::PosixFileSystem>;

TEST_F(ShrunkCollectionTest, ItsPiecesAreSweptWithoutASnapshotOrAnEviction) {
  Open();
  for (int i = 0; i < 300; ++i) Run(fmt::format("RPUSH list {:010000}", i));
  ASSERT_EQ(Run("DEBUG SPILL"), "OK");
  ASSERT_EQ(Run("LTRIM list -10 -1"), "OK");
  EXPECT_TRUE(Eventually([&] { return Number("cold_pieces_swept") >= 290; }));
  EXPECT_EQ(Run("LINDEX list 0"), fmt::format("{:010000}", 290));
}

class PostponedWriteTest : public ColdGroupsTest {
 protected:
  // Trims a list while the tier takes no writes.
  void SetUp() override {
    Open("allkeys-lru");
    const std::string item = Noise(10'000);
    for (int i = 0; i < 300; ++i) Run("RPUSH list " + item);
    Spill();
    ASSERT_GT(PieceBytes(), 2'000'000U);
    keyspace::WriteBack& write_back = store_->store().keyspace().write_back();
    write_back.HoldNewWrites();
    EXPECT_EQ(Run("LTRIM list -10 -1"), "OK");
    write_back.ReleaseNewWrites();
  }
  uint64_t PieceBytes() { return store_->store().cold_tier()->live_tier().Layout().piece_bytes; }
  void ExpectThatTheSpaceReturns() {
    ASSERT_EQ(Run("DEBUG SET-ACTIVE-EXPIRE 1"), "OK");
    EXPECT_TRUE(Eventually([this] { return PieceBytes() < 500'000; }));
  }
};

TEST_F(PostponedWriteTest, AShrunkCollectionIsWrittenWithoutAnotherChange) {
  ExpectThatTheSpaceReturns();
}

TEST_F(PostponedWriteTest, AReplicaWritesItsShrunkCollectionsToo) {
  ASSERT_EQ(Run("REPLICAOF 127.0.0.1 0"), "OK");  // Nothing can listen on port 0.
  ExpectThatTheSpaceReturns();
}

class ColdCollectionLimitTest : public TierFixture<aof::PosixFileSystem> {
 protected:
  void SetUp() override {
    Open({{"cold-collection-limit", "20000"}});
    for (int i = 0; i < 500; ++i) Run(fmt::format("RPUSH list {:01000}", i));
    ASSERT_EQ(Run("DEBUG SPILL"), "OK");
  }
};

TEST_F(ColdCollectionLimitTest, ACommandThatNeedsMoreIsRefusedAndChangesNothing) {
  const std::string reply = Run("SORT list STORE sorted");
  EXPECT_TRUE(reply.starts_with("OOM command needs 50")) << reply;
  EXPECT_TRUE(reply.ends_with("'cold-collection-limit' (20000)")) << reply;
  EXPECT_EQ(Run("EXISTS sorted"), "0");
  ASSERT_EQ(Run("CONFIG SET maxmemory 8mb"), "OK");
  EXPECT_TRUE(Run("LRANGE list 0 -1").starts_with("OOM command needs"));
  ASSERT_EQ(Run("CONFIG SET cold-collection-limit 0"), "OK");
  EXPECT_EQ(Run("SORT list STORE sorted"), "500");
}

TEST_F(ColdCollectionLimitTest, ElementsAndWholeKeysStayUsable) {
  EXPECT_EQ(Run("LPOP list"), std::string(1000, '0')) << "What is read ahead does not count.";
  EXPECT_EQ(Run("COPY list copy"), "1");
  EXPECT_EQ(Run("LTRIM copy 200 300"), "OK");
  EXPECT_EQ(Run("RENAME list other"), "OK");
  EXPECT_EQ(Run("SAVE"), "OK");
  EXPECT_EQ(Run("DEL other copy"), "2");
}

TEST_F(ColdCollectionLimitTest, AReplayIsNotRefused) {
  ASSERT_EQ(Run("SAVE"), "OK");
  ASSERT_EQ(Run("CONFIG SET cold-collection-limit 0"), "OK");
  ASSERT_EQ(Run(fmt::format("LREM list 1 {:01000}", 499)), "1");
  AsIfKilled({{"cold-collection-limit", "20000"}, {"warmup", "no"}});
  EXPECT_EQ(Run("LLEN list"), "499");
}

}  // namespace
}  // namespace holdfast::engine_test
