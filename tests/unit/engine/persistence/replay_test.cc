// Replaying a log with several workers gives the state that wrote it.
#include "engine/persistence/replay/replay.h"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "tests/unit/engine/engine_fixture.h"

namespace holdfast::engine_test {
namespace {

void WriteRandomly(DbSession& session, SeededRandom& random, size_t steps) {
  for (size_t i = 0; i < steps; ++i) {
    for (const Command& command : RandomCommands(random, {})) {
      const Reply reply = Execute(session, command);
      // The only errors that the mix makes: what depends on a key that is absent.
      ASSERT_TRUE(!reply.IsError() || reply.text.starts_with("ERR no such key") ||
                  reply.text.starts_with("ERR source and destination"))
          << command[0] << ": " << reply.text;
    }
  }
}

class ParallelReplay : public testing::TestWithParam<uint64_t> {};

TEST_P(ParallelReplay, GivesTheStateThatWroteTheLog) {
  sim::SimulatedFileSystem disk;
  SeededRandom random(GetParam());
  std::string live;
  {
    const auto db = MustOpen(disk, {{"appendfsync", "no"}});
    auto session = db->NewSession();
    ASSERT_NO_FATAL_FAILURE(WriteRandomly(*session, random, 1500));
    // Odd seeds: half of the state comes from a base with several databases.
    if (GetParam() % 2 == 1) {
      ASSERT_TRUE(Rewrite(*session));
    }
    ASSERT_NO_FATAL_FAILURE(WriteRandomly(*session, random, 1500));
    live = StateOf(*db);
    session.reset();
    ASSERT_TRUE(db->Close());
  }
  ASSERT_FALSE(live.starts_with(std::string(40, '0')));
  for (const size_t workers : {1, 2, 5}) {
    BareStore store(disk, workers);
    ASSERT_TRUE(store.opened()) << store.opened().error().message;
    EXPECT_EQ(store.State(), live) << workers << " workers";
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, ParallelReplay, testing::Range<uint64_t>(1, 7));

// Commands that need several keys, at every distance, so that workers meet all the time.
TEST(ParallelReplay, MeetingsOfWorkersKeepLogOrder) {
  sim::SimulatedFileSystem disk;
  std::string live;
  {
    const auto db = MustOpen(disk, {{"appendfsync", "no"}});
    auto session = db->NewSession();
    SeededRandom random(99);
    const auto key = [&] { return std::to_string(random.Below(12)); };
    for (int i = 0; i < 3000; ++i) {
      const std::string count = std::to_string(i);
      switch (random.Below(5)) {
        case 0:
          Execute(*session, Command{"RENAME", key(), key()});
          break;
        case 1:
          Execute(*session, Command{"COPY", key(), key(), "REPLACE"});
          break;
        case 2:
          Execute(*session, Command{"MSET", key(), count, key(), count + "x", key(), count + "y"});
          break;
        case 3:
          Execute(*session, Command{"APPEND", key(), count});
          break;
        default:
          Execute(*session,
                  i % 50 == 0 ? Command{"SWAPDB", "0", "1"} : Command{"SET", key(), count});
      }
    }
    live = StateOf(*db);
  }
  for (const size_t workers : {1, 3, 5, 16}) {
    BareStore store(disk, workers);
    ASSERT_TRUE(store.opened()) << store.opened().error().message;
    EXPECT_EQ(store.State(), live) << workers << " workers";
  }
}

// A log as Redis writes it.
void SetLog(sim::SimulatedFileSystem& disk, std::initializer_list<const char*> lines) {
  std::string log;
  for (const char* line : lines) {
    if (line[0] == '#') {
      log += fmt::format("{}\r\n", line);
      continue;
    }
    const Command words = Split(line);
    log += fmt::format("*{}\r\n", words.size());
    for (const std::string& word : words) log += fmt::format("${}\r\n{}\r\n", word.size(), word);
  }
  disk.SetContents("/data/appendonlydir/appendonly.aof.1.incr.aof", log);
  disk.SetContents("/data/appendonlydir/appendonly.aof.manifest",
                   "file appendonly.aof.1.incr.aof seq 1 type i\n");
}

// Redis 7.0 takes a last id that is smaller than that of a deleted entry, which 7.2 refuses.
TEST(ParallelReplay, ALogOfRedis70MayLowerTheLastIdOfAStream) {
  sim::SimulatedFileSystem disk;
  SetLog(disk, {"XADD s 1-0 a 1", "XADD s 2-0 a 1", "XADD s 3-0 a 1", "XDEL s 2-0 3-0",
                "XSETID s 2-0", "XADD s 2-1 a 1", "SET other kept"});
  BareStore store(disk, 2);
  ASSERT_TRUE(store.opened()) << store.opened().error().message;
  EXPECT_EQ(store.Run("GET other"), "kept");
  EXPECT_EQ(store.Run("XRANGE s - +"), "1-0,a,1,2-1,a,1");
}

// What cannot be read back is lost, with all that stands behind.
TEST(ParallelReplay, NumbersThatRanOverAreTaken) {
  sim::SimulatedFileSystem disk;
  SetLog(disk, {"XADD s 1-1 a b", "XSETID s 1-1 ENTRIESADDED -9223372036854775808 MAXDELETEDID 5-5",
                "XGROUP CREATE s g 1-1 ENTRIESREAD -9223372036854775808", "SET k v PXAT 0",
                "SET other kept"});
  BareStore store(disk, 1);
  ASSERT_TRUE(store.opened()) << store.opened().error().message;
  EXPECT_EQ(store.Run("GET other"), "kept");
  for (const char* line :
       {"DEL s", "XADD s 1-1 a b", "XSETID s 1-1 ENTRIESADDED 9223372036854775807",
        "XGROUP CREATE s g 1-1 ENTRIESREAD 9223372036854775807", "XADD s 2-1 a b",
        "XREADGROUP GROUP g c STREAMS s >"})
    store.Run(line);
  EXPECT_TRUE(store.Run("XINFO STREAM s").contains("entries-added,9223372036854775807"));
  EXPECT_TRUE(store.Run("XINFO GROUPS s").contains("entries-read,9223372036854775807"));
}

// What takes its time from the clock has that of the log.
TEST(ParallelReplay, ConsumersWereSeenWhenItWasLogged) {
  sim::SimulatedFileSystem disk;
  SetLog(disk, {"#TS:1600000000", "XGROUP CREATE s g 0 MKSTREAM", "XGROUP CREATECONSUMER s g c"});
  BareStore store(disk, 1);
  ASSERT_TRUE(store.opened()) << store.opened().error().message;
  EXPECT_NE(store.Run("XINFO STREAM s FULL").find("seen-time,1600000000000,"), std::string::npos)
      << store.Run("XINFO STREAM s FULL");
}

// A command that this server does not know ends the start with an error, at any number of workers,
// and no worker waits for ever for one that gave up.
TEST(ParallelReplay, AnErrorEndsItWithoutHanging) {
  for (const size_t workers : {1, 2, 5}) {
    sim::SimulatedFileSystem disk;
    std::string log;
    for (int i = 0; i < 500; ++i) log += "*4\r\n$4\r\nCOPY\r\n$1\r\na\r\n$1\r\nb\r\n$3\r\nNEW\r\n";
    disk.SetContents("/data/appendonlydir/appendonly.aof.1.incr.aof", log);
    disk.SetContents("/data/appendonlydir/appendonly.aof.manifest",
                     "file appendonly.aof.1.incr.aof seq 1 type i\n");
    const BareStore store(disk, workers);
    ASSERT_FALSE(store.opened());
    EXPECT_EQ(store.opened().error().code, ErrorCode::kUnsupported);
    EXPECT_NE(store.opened().error().message.find("syntax error"), std::string::npos)
        << store.opened().error().message;
    EXPECT_EQ(disk.Contents("/data/appendonlydir/appendonly.aof.1.incr.aof"), log);
  }
}

}  // namespace
}  // namespace holdfast::engine_test
