// Collections in the cold tier: in their rows and in pieces, spilled, read back, shared, copied
// while they are cold, snapshotted, exported, and there after a restart and a crash.
#include <fmt/core.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "aof/check/checker.h"
#include "aof/posix_file_system.h"
#include "engine/scratch/scratch_replay.h"
#include "snapshot/checkpoint/checkpoint_reader.h"
#include "tests/unit/engine/tier_fixture.h"

namespace holdfast::engine_test {
namespace {

// How each type is filled and looked at.
struct Family {
  std::string_view type;
  std::string_view add;  // key, then so many items
  std::string (*item)(int number);
  std::string_view length;    // command
  std::string_view encoding;  // of a large one
};

const Family kFamilies[] = {
    {"hash", "HSET", [](int i) { return fmt::format(" f{} value:{}", i, i * 7); }, "HLEN",
     "hashtable"},
    {"set", "SADD", [](int i) { return fmt::format(" member:{}", i * 3); }, "SCARD", "hashtable"},
    {"list", "RPUSH", [](int i) { return fmt::format(" element:{}", i); }, "LLEN", "quicklist"},
    {"zset", "ZADD", [](int i) { return fmt::format(" {} m{}", i % 700 * 0.5, i); }, "ZCARD",
     "skiplist"},
};

class CollectionTierTest : public TierFixture<aof::PosixFileSystem> {
 protected:
  void Fill(const Family& family, const std::string& key, int items) {
    for (int i = 0; i < items;) {
      std::string line = fmt::format("{} {}", family.add, key);
      for (const int end = std::min(items, i + 500); i < end; ++i) line += family.item(i);
      ASSERT_FALSE(Run(line).starts_with("ERR")) << line.substr(0, 60);
    }
  }
  // A small one, one that fills a row as a tree, and one in pieces, of each type.
  void FillAll() {
    for (const Family& family : kFamilies) {
      for (const int items : {5, 900, 20'000})
        Fill(family, fmt::format("{}:{}", family.type, items), items);
    }
  }
  void ExpectAll() {
    for (const Family& family : kFamilies) {
      for (const int items : {5, 900, 20'000}) {
        const std::string key = fmt::format("{}:{}", family.type, items);
        EXPECT_EQ(Run(fmt::format("{} {}", family.length, key)), std::to_string(items)) << key;
      }
    }
  }
  std::string Digest() { return Run("DEBUG DIGEST"); }
  std::string Encodings() {
    std::string encodings;
    for (const Family& family : kFamilies) {
      for (const int items : {5, 900, 20'000})
        encodings += Run(fmt::format("OBJECT ENCODING {}:{}", family.type, items)) + " ";
    }
    return encodings;
  }
};

TEST_F(CollectionTierTest, AreTheSameFromMemoryFromTheTierAndAfterARestart) {
  Open();
  FillAll();
  const std::string digest = Digest();
  const std::string encodings = Encodings();
  ASSERT_EQ(Run("DEBUG SPILL"), "OK");  // compares what is clean with the tier, too
  EXPECT_EQ(Digest(), digest) << "read where it lies";
  ExpectAll();
  EXPECT_EQ(Encodings(), encodings) << "only the roots of the large ones are in memory";
  EXPECT_EQ(Digest(), digest) << "some of them in memory again";
  Close();
  Open();
  EXPECT_EQ(Digest(), digest) << "after a clean stop";
  ExpectAll();
  Run("HSET hash:20000 f3 other");
  Run("HDEL hash:900 f4");
  const std::string changed = Digest();
  EXPECT_NE(changed, digest);
  AsIfKilled();
  EXPECT_EQ(Digest(), changed) << "after a crash";
  ASSERT_EQ(Run("DEBUG SPILL"), "OK");
  EXPECT_EQ(Digest(), changed);
}

// Times of fields, in a row, in a row's tree and in pieces.
TEST_F(CollectionTierTest, FieldsKeepTheirTimesWhereverTheyAre) {
  Open();
  std::string answers;
  const auto answer = [&] {
    std::string all;
    for (const int items : {5, 900, 20'000}) {
      all += Run(fmt::format("HLEN h{}", items)) + " ";
      all += Run(fmt::format("HPEXPIRETIME h{} FIELDS 3 f0 f1 f4", items)) + " ";
    }
    return all + Digest();
  };
  for (const int items : {5, 900, 20'000}) {
    const std::string key = fmt::format("h{}", items);
    Fill(kFamilies[0], key, items);
    for (int i = 0; i < items; i += std::max(items / 50, 4))
      ASSERT_EQ(Run(fmt::format("HPEXPIREAT {} {} FIELDS 1 f{}", key, 4'000'000'000'000 + i, i)),
                "1");
  }
  answers = answer();
  EXPECT_TRUE(answers.starts_with("5 4000000000000,-1,4000000000004 900 ")) << answers;
  ASSERT_EQ(Run("DEBUG SPILL"), "OK");
  EXPECT_EQ(answer(), answers);
  ASSERT_EQ(Run("DEBUG SPILL"), "OK");
  ASSERT_EQ(Run("COPY h20000 copied"), "1");
  ASSERT_EQ(Run("EXPIRE copied 100000"), "1");
  ASSERT_EQ(Run("DEBUG SPILL"), "OK");
  EXPECT_EQ(Run("HPEXPIRETIME copied FIELDS 2 f0 f1"), "4000000000000,-1");
  ASSERT_EQ(Run("DEL copied"), "1");
  Close();
  Open();
  EXPECT_EQ(answer(), answers) << "after a clean stop";
  ASSERT_EQ(Run("HPERSIST h20000 FIELDS 1 f0"), "1");
  ASSERT_EQ(Run("HDEL h900 f0"), "1");
  answers = answer();
  AsIfKilled();
  EXPECT_EQ(answer(), answers) << "after a crash";
  ASSERT_EQ(Run("DEBUG SPILL"), "OK");
  EXPECT_EQ(answer(), answers);
}

// A stream with all that belongs to its groups: in its row, in a row's tree and in pieces.
TEST_F(CollectionTierTest, StreamsKeepTheirGroupsWhereverTheyAre) {
  Open();
  constexpr int kSizes[] = {5, 900, 20'000};
  const auto all = [&] {
    std::string text = Digest();
    for (const int entries : kSizes) {
      text += Run(fmt::format("XLEN s{}", entries)) + " ";
      text += Run(fmt::format("XINFO STREAM s{} FULL COUNT 0", entries)) + "\n";
    }
    return text;
  };
  for (const int entries : kSizes) {
    const std::string key = fmt::format("s{}", entries);
    for (int i = 1; i <= entries; ++i)
      ASSERT_EQ(Run(fmt::format("XADD {} {}-0 n {}", key, i, i)), fmt::format("{}-0", i));
    ASSERT_EQ(Run(fmt::format("XGROUP CREATE {} g 0", key)), "OK");
    Run(fmt::format("XREADGROUP GROUP g a COUNT {} STREAMS {} >", entries / 2, key));
    Run(fmt::format("XREADGROUP GROUP g b COUNT 1 STREAMS {} >", key));
    ASSERT_EQ(Run(fmt::format("XDEL {} 2 3 {}", key, entries)), "3");
  }
  ASSERT_EQ(Run("XGROUP CREATE empty g 0 MKSTREAM"), "OK");
  const std::string before = all();
  ASSERT_EQ(Run("DEBUG SPILL"), "OK");
  EXPECT_EQ(Run("XLEN s20000"), "19997") << "of its row";
  EXPECT_EQ(all(), before);
  EXPECT_EQ(Run("XLEN empty"), "0");
  Close();
  Open();
  EXPECT_EQ(all(), before) << "after a clean stop";
  ASSERT_EQ(Run("XACK s20000 g 1 5 9"), "3");
  ASSERT_EQ(Run("XTRIM s900 MAXLEN 300"), "597");
  const std::string changed = all();
  AsIfKilled();
  EXPECT_EQ(all(), changed) << "after a crash";
  ASSERT_EQ(Run("DEBUG SPILL"), "OK");
  EXPECT_EQ(all(), changed);
}

// What goes to the tier is what the collection was when it was queued.
TEST_F(CollectionTierTest, ChangesWhileItIsWrittenStayInMemory) {
  Open();
  Fill(kFamilies[0], "h", 20'000);
  for (int round = 0; round < 20; ++round) {
    ASSERT_EQ(Run("BGSAVE"), "Background saving started");
    for (int i = 0; i < 300; ++i)
      ASSERT_EQ(Run(fmt::format("HSET h f{} round:{}", i * 61, round)), "0");
    ASSERT_TRUE(
        Eventually([&] { return Persistence(*session_, "rdb_bgsave_in_progress") == "0"; }));
    ASSERT_EQ(Persistence(*session_, "rdb_last_bgsave_status"), "ok");
  }
  const std::string digest = Digest();
  ASSERT_EQ(Run("DEBUG SPILL"), "OK");
  EXPECT_EQ(Digest(), digest);
  EXPECT_EQ(Run("HGET h f61"), "round:19");
}

// Its row tells the type.
TEST_F(CollectionTierTest, ALargeOneIsNotReadForAnotherType) {
  Open();
  Fill(kFamilies[0], "h", 20'000);
  ASSERT_EQ(Run("DEBUG SPILL"), "OK");
  const uint64_t before = Number("cold_pages_read");
  for (const char* line :
       {"GET h", "LPUSH h x", "SADD h x", "ZADD h 1 x", "ZRANGE h 0 -1", "PFADD h x"})
    EXPECT_TRUE(Run(line).starts_with("WRONGTYPE")) << line;
  const uint64_t refused = Number("cold_pages_read");
  EXPECT_LE(refused, before + 1) << "at most the root is read";
  EXPECT_EQ(Run("HGET h f3"), "value:21");
  EXPECT_GT(Number("cold_pages_read"), refused);
  EXPECT_TRUE(Run("GET h").starts_with("WRONGTYPE"));
}

// Its pieces land some megabytes at a time, before any row names them.
TEST_F(CollectionTierTest, AVeryLargeOneLandsInPiecesAndIsWhole) {
  Open({{"max-replay-time", "3600000"}});  // an automatic snapshot would refuse the SAVE
  const std::string element(100'000, 'e');
  for (int i = 0; i < 400; ++i) Run(fmt::format("RPUSH l {}{}", i, element));
  Run("LPUSH l first");
  const std::string digest = Digest();
  ASSERT_EQ(Run("DEBUG SPILL"), "OK");
  EXPECT_GT(Number("cold_writes_landed_bytes"), 40'000'000U);
  EXPECT_EQ(Digest(), digest);
  EXPECT_EQ(Run("LTRIM l 0 -2"), "OK");
  const std::string changed = Digest();
  ASSERT_EQ(Run("SAVE"), "OK");
  AsIfKilled();
  EXPECT_EQ(Digest(), changed);
}

// Only pages that changed are written again, and what they leave behind goes.
TEST_F(CollectionTierTest, ALargeOneIsWrittenPageByPage) {
  Open();
  Fill(kFamilies[0], "h", 60'000);
  ASSERT_EQ(Run("SAVE"), "OK");
  const uint64_t whole = Number("cold_writes_landed_bytes");
  EXPECT_GT(whole, 1'000'000U);
  ASSERT_EQ(Run("HSET h f7 other new field"), "1");
  ASSERT_EQ(Run("SAVE"), "OK");
  EXPECT_LT(Number("cold_writes_landed_bytes"), whole + 10'000);
  SeededRandom random(5);
  for (int round = 0; round < 8; ++round) {
    // Grows, shrinks, and is small enough for its row in between.
    const bool grows = round % 4 < 2;
    for (int i = 0; i < 30; ++i) {
      std::string line = grows ? "HSET h" : "HDEL h";
      for (int many = 0; many < 500; ++many) {
        line += fmt::format(" f{}", random.Below(60'000));
        if (grows) line += fmt::format(" r{}", round);
      }
      Run(line);
      if (i % 15 != 7) continue;
      ASSERT_EQ(Run(random.Below(2) == 0 ? "SAVE" : "DEBUG SPILL"), "OK");
    }
    if (round == 3) {
      std::string rest = "HDEL h";
      for (int i = 300; i < 60'000; ++i) rest += fmt::format(" f{}", i);
      Run(rest);
    }
    const std::string digest = Digest();
    ASSERT_EQ(Run("SAVE"), "OK");
    if (round % 3 == 0) AsIfKilled();
    ASSERT_EQ(Digest(), digest) << round;
    ASSERT_EQ(Run("DEBUG SPILL"), "OK") << round;
    ASSERT_EQ(Digest(), digest) << round;
  }
}

TEST_F(CollectionTierTest, ReadingMakesNothingDirty) {
  Open();
  FillAll();
  ASSERT_EQ(Run("DEBUG SPILL"), "OK");
  const uint64_t landed = Number("cold_writes_landed");
  const uint64_t landed_bytes = Number("cold_writes_landed_bytes");
  EXPECT_EQ(Run("HGET hash:20000 f3"), "value:21");
  EXPECT_EQ(Run("SISMEMBER set:20000 member:9"), "1");
  EXPECT_EQ(Run("LINDEX list:20000 12345"), "element:12345");
  EXPECT_EQ(Run("ZSCORE zset:20000 m3"), "1.5");
  EXPECT_TRUE(Run("HGETALL hash:20000").contains("f19999,value:139993"));
  EXPECT_EQ(Number("clean_keys"), 4U);
  EXPECT_EQ(Number("dirty_keys"), 0U);
  ASSERT_EQ(Run("DEBUG SPILL"), "OK");
  EXPECT_EQ(Number("cold_writes_landed"), landed);
  EXPECT_EQ(Number("cold_writes_landed_bytes"), landed_bytes);
}

TEST_F(CollectionTierTest, AChangeAfterAReadLandsOnePath) {
  constexpr uint64_t kPathBytes = 2048 + 3 * 600;  // A page and up to three nodes.
  Open();
  Fill(kFamilies[0], "h", 20'000);
  ASSERT_EQ(Run("DEBUG SPILL"), "OK");
  for (const std::string read : {"HGET h f3", "HGETALL h"}) {
    const uint64_t before = Number("cold_writes_landed_bytes");
    EXPECT_TRUE(Run(read).contains("value:21"));
    const std::string value = std::to_string(before);
    ASSERT_EQ(Run("HSET h f10000 " + value), "0");
    ASSERT_EQ(Run("DEBUG SPILL"), "OK");
    EXPECT_GT(Number("cold_writes_landed_bytes"), before) << read;
    EXPECT_LT(Number("cold_writes_landed_bytes"), before + kPathBytes) << read;
    EXPECT_EQ(Run("HGET h f10000"), value);
  }
}

// The value stays in the tier: only who needs an item reads it.
TEST_F(CollectionTierTest, ColdOnesAreRenamedCopiedAndGivenAnExpiryUnread) {
  Open();
  for (const Family& family : kFamilies) {
    const std::string key(family.type);
    Fill(family, key, 20'000);
    const std::string value = Run("DEBUG DIGEST-VALUE " + key);
    ASSERT_EQ(Run("DEBUG SPILL"), "OK");
    const uint64_t read = Number("cold_pages_read");
    EXPECT_EQ(Run(fmt::format("RENAME {} {}2", key, key)), "OK");
    EXPECT_EQ(Run(fmt::format("COPY {}2 {}3", key, key)), "1");
    EXPECT_EQ(Run(fmt::format("EXPIRE {}3 1000", key)), "1");
    EXPECT_EQ(Run(fmt::format("TYPE {}3", key)), family.type);
    EXPECT_EQ(Run(fmt::format("OBJECT ENCODING {}3", key)), family.encoding);
    EXPECT_GT(std::stoull(Run(fmt::format("MEMORY USAGE {}3", key))), 100'000U);
    EXPECT_EQ(Run(fmt::format("{} {}3", family.length, key)), "20000");
    EXPECT_LE(Number("cold_pages_read"), read + 2) << "only the roots are read";
    ASSERT_EQ(Run("DEBUG SPILL"), "OK");
    EXPECT_EQ(Run(fmt::format("DEBUG DIGEST-VALUE {}2", key)), value);
    EXPECT_EQ(Run(fmt::format("PERSIST {}3", key)), "1");
    EXPECT_EQ(Run(fmt::format("DEBUG DIGEST-VALUE {}3", key)), value);
  }
}

TEST_F(CollectionTierTest, ACommandForAnotherTypeIsRefusedWhereverTheKeyIs) {
  Open();
  FillAll();
  ASSERT_EQ(Run("SET s x"), "OK");
  ASSERT_EQ(Run("DEBUG SPILL"), "OK");
  for (const Family& family : kFamilies) {
    for (const int items : {5, 20'000}) {
      EXPECT_TRUE(Run(fmt::format("APPEND {}:{} x", family.type, items)).starts_with("WRONGTYPE"));
      EXPECT_TRUE(Run(fmt::format("GET {}:{}", family.type, items)).starts_with("WRONGTYPE"));
    }
    EXPECT_TRUE(Run(fmt::format("{} s", family.length)).starts_with("WRONGTYPE"));
  }
}

// Whatever they are needed for: to be read, to be replaced unread, or both.
TEST_F(CollectionTierTest, ColdSetsAreCombinedAndStoredOver) {
  Open();
  const auto spill = [this] { ASSERT_EQ(Run("DEBUG SPILL"), "OK"); };
  Fill(kFamilies[1], "a", 20'000);
  Fill(kFamilies[1], "few", 50);
  Fill(kFamilies[0], "target", 20'000);
  const std::string all = Run("DEBUG DIGEST-VALUE a");
  spill();
  EXPECT_EQ(Run("SINTERSTORE target a few"), "50");
  spill();
  EXPECT_EQ(Run("SDIFFSTORE a a target"), "19950");
  spill();
  EXPECT_EQ(Run("SMOVE few a member:0"), "1");
  EXPECT_EQ(Run("SUNIONSTORE a a few target"), "20000");
  EXPECT_EQ(Run("DEBUG DIGEST-VALUE a"), all);
  spill();
  EXPECT_EQ(Run("SINTERSTORE a a nosuch"), "0");
  const std::string left = Digest();
  AsIfKilled();
  EXPECT_EQ(Digest(), left);
  EXPECT_EQ(Run("EXISTS a target few"), "2");
}

// A page of a sorted set may begin far above the lowest score that belongs there.
TEST_F(CollectionTierTest, PagesOfASortedSetThatLostTheirBeginningStayInOrder) {
  Open();
  for (int i = 0; i < 6000; ++i) Run(fmt::format("ZADD z {} member:{:016}", i / 1500, i));
  // Of each score the last ones, which share a page with the next score.
  for (int first = 1200; first < 4800; first += 1200)
    ASSERT_EQ(Run(fmt::format("ZREMRANGEBYRANK z {} {}", first, first + 299)), "300");
  const std::string members = Run("ZRANGE z 0 -1 WITHSCORES");
  ASSERT_EQ(Run("DEBUG SPILL"), "OK");
  EXPECT_EQ(Run("ZRANGE z 0 -1 WITHSCORES"), members);
  EXPECT_EQ(Run("ZRANK z member:0000000000004600"), "3700");
}

class Quiet final : public aof::CheckConsole {
 public:
  void Print(std::string_view line) override { (out += line) += '\n'; }
  void PrintError(std::string_view line) override { (out += line) += '\n'; }
  void Progress(uint64_t, uint64_t) override {}
  bool Confirm(const std::string&) override { return true; }
  std::string out;
};

TEST_F(CollectionTierTest, AnExportOfThemMakesThemAgain) {
  Open();
  FillAll();
  for (const Family& family : kFamilies)
    Run(fmt::format("EXPIREAT {}:900 4102444800", family.type));
  const std::string digest = Digest();
  Close();
  const std::string exported = folder_.string() + "-export";
  const std::string data = folder_.string();
  std::filesystem::remove(exported);
  Quiet console;
  const std::vector<std::string_view> args = {"--export", exported, data};
  ScratchReplay replay(files_, /*in_place=*/true);
  const int code =
      aof::RunAofCheck(files_, args, console, {}, snapshot::Checkpoints(), {}, {.replay = &replay});
  ASSERT_EQ(code, 0) << console.out;
  std::filesystem::remove_all(folder_);
  Open({{"import", exported}});
  EXPECT_EQ(Digest(), digest);
  std::filesystem::remove(exported);
}

// A store without a tier writes them into its log's base.
TEST(CollectionRewriteTest, ARewrittenLogMakesThemAgain) {
  sim::SimulatedFileSystem disk;
  std::string state;
  {
    const auto db = MustOpen(disk);
    const auto session = db->NewSession();
    for (const int items : {3, 200, 5000}) {
      for (int i = 0; i < items; ++i)
        Execute(*session, fmt::format("HSET h{} f{} {}", items, i, i * 31));
      Execute(*session, fmt::format("EXPIREAT h{} 4102444800", items));
    }
    Execute(*session, "DEL h3");
    state = StateOf(*db);
    ASSERT_TRUE(Rewrite(*session));
    EXPECT_EQ(StateOf(*db), state);
  }
  EXPECT_EQ(StateOf(*MustOpen(disk)), state);
}

}  // namespace
}  // namespace holdfast::engine_test
