// A start that fails, is cancelled or is killed leaves the data directory usable: the next start
// has the keys, or is refused for the same reason.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "engine/persistence/replay/replay.h"
#include "tests/unit/engine/persistence/log_switch.h"
#include "tests/unit/engine/persistence/repair_fixture.h"
#include "tests/unit/engine/recording_logger.h"
#include "tests/unit/snapshot/rdb/rdb_text.h"

namespace holdfast::engine_test {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

constexpr char kSingleFile[] = "/data/appendonly.aof";
constexpr char kMovedFile[] = "/data/appendonlydir/appendonly.aof";
constexpr char kAskForBoth[] = "MGET a b";

std::string BothKeys() { return PlainLog({"SELECT 0", "SET a 1", "SET b 2"}); }

struct Inheritance {
  std::string name;
  FileContents files;
  Settings settings = {};
};

// The ways in which a start takes over data. Each has the keys a and b.
std::vector<Inheritance> Inheritances() {
  const std::string half = snapshot::RdbText().Select(0).String("a", "1").End();
  const std::string dump = snapshot::RdbText().Select(0).String("a", "1").String("b", "2").End();
  const std::string rest = PlainLog({"SET b 2"});
  const std::string logs = "/data/appendonlydir/appendonly.aof";
  sim::SimulatedFileSystem unused;
  MustOpen(unused).reset();
  FileContents beside_empty_log = ContentsOf(unused);
  beside_empty_log[kMovedFile] = BothKeys();
  return {
      {"single file", {{kSingleFile, BothKeys()}}},
      {"with a preamble", {{kSingleFile, half + rest}}},
      {"with a torn end", {{kSingleFile, BothKeys() + "*3\r\n$3\r\nSE"}}},
      {"another name", {{"/data/x.log", BothKeys()}}, {{"appendfilename", "x.log"}}},
      {"moved without a manifest", {{kMovedFile, BothKeys()}}},
      {"moved beside a new log", beside_empty_log},
      {"named but not moved",
       {{kSingleFile, BothKeys()}, {logs + ".manifest", "file appendonly.aof seq 1 type b\n"}}},
      {"directory of Redis 7",
       {{logs + ".1.base.rdb", half},
        {logs + ".1.incr.aof", rest},
        {logs + ".manifest",
         "file appendonly.aof.1.base.rdb seq 1 type b\n"
         "file appendonly.aof.1.incr.aof seq 1 type i\n"}}},
      {"dump in place", {{"/data/dump.rdb", dump}}},
      {"import",
       {{"/old/appendonly.aof", BothKeys()}},
       {{"import", "/old"}, {"import-when-empty", "yes"}}},
  };
}

TEST(FailedStart, EveryFailingCallLeavesTheKeys) {
  for (const Inheritance& data : Inheritances()) {
    for (uint64_t nth = 1;; ++nth) {
      sim::SimulatedFileSystem disk;
      PutFiles(disk, data.files);
      disk.FailAt({.calls = sim::kChanges, .nth = nth, .code = ErrorCode::kNoSpace});
      const std::string first = AfterStart(disk, kAskForBoth, data.settings);
      EXPECT_TRUE(first == "1,2" || first.starts_with("refused: ")) << data.name << " " << nth;
      const bool failed = disk.FaultsRaised() > 0;
      disk.ClearFaults();
      ASSERT_EQ(AfterStart(disk, kAskForBoth, data.settings), "1,2") << data.name << " " << nth;
      if (failed) continue;
      EXPECT_GT(nth, 10U) << data.name;
      break;
    }
  }
}

TEST(FailedStart, AKillOrPowerCutAtEveryOperationLeavesTheKeys) {
  using Cut = sim::PowerCut;
  for (const Inheritance& data : Inheritances()) {
    sim::SimulatedFileSystem disk;
    PutFiles(disk, data.files);
    ASSERT_EQ(AfterStart(disk, kAskForBoth, data.settings), "1,2") << data.name;
    for (const bool killed : {true, false}) {
      for (size_t n = 0; n <= disk.operations(); ++n) {
        const auto after =
            disk.AfterPowerCut({.operation = n,
                                .data = killed ? Cut::Data::kKeepAll : Cut::Data::kDropUnsynced,
                                .names = killed ? Cut::Names::kKeepAll : Cut::Names::kRandomSubset,
                                .seed = n});
        ASSERT_EQ(AfterStart(*after, "SET c 3", data.settings), "OK") << data.name << " " << n;
        ASSERT_EQ(AfterStart(*after, "MGET a b c", data.settings), "1,2,3")
            << data.name << " " << n;
      }
    }
  }
}

// The server finds a taken port, or bad TLS files, between Create and Recover.
TEST(FailedStart, NoFileChangesBeforeTheDataIsRead) {
  for (const Inheritance& data : Inheritances()) {
    for (const bool cancelled : {false, true}) {
      sim::SimulatedFileSystem disk;
      PutFiles(disk, data.files);
      config::Config config;
      MustSet(config, {{"dir", "/data"}, {"eviction-action", "drop"}});
      MustSet(config, data.settings);
      SystemClock clock;
      SystemRandom random;
      auto store = Store::Create(
          {.config = &config, .clock = &clock, .random = &random, .file_system = &disk});
      ASSERT_TRUE(store) << data.name;
      if (cancelled) {
        (*store)->CancelRecovery();
        EXPECT_FALSE((*store)->Recover()) << data.name;
      }
      store->reset();
      EXPECT_EQ(ContentsOf(disk), data.files) << data.name;
      EXPECT_EQ(CheckerRun(disk, {data.name == "import" ? "/old" : "/data"}).code == 0,
                data.name != "with a torn end" && data.name != "another name")
          << data.name;
    }
  }
}

TEST(FailedStart, ADamagedSingleFileIsRefusedUntilItIsRepaired) {
  const std::string damaged = BothKeys() + "noise\r\n" + PlainLog({"SET c 3"});
  for (const char* path : {kSingleFile, kMovedFile}) {
    sim::SimulatedFileSystem disk;
    disk.SetContents(path, damaged);
    const std::string refusal = AfterStart(disk, kAskForBoth);
    EXPECT_THAT(refusal, HasSubstr("'aof-check --fix /data'"));
    EXPECT_EQ(AfterStart(disk, kAskForBoth), refusal);
    EXPECT_EQ(CheckerRun(disk, {"--fix", "--yes", "/data"}).code, 0);
    EXPECT_EQ(AfterStart(disk, kAskForBoth), "1,2");
  }
}

TEST(FailedStart, TwoSingleFilesAreNotChosenBetween) {
  sim::SimulatedFileSystem disk;
  const FileContents files = {{kSingleFile, ""}, {kMovedFile, BothKeys()}};
  PutFiles(disk, files);
  EXPECT_THAT(AfterStart(disk, kAskForBoth), HasSubstr("move one of them away"));
  EXPECT_EQ(ContentsOf(disk), files);
}

TEST(FailedStart, AMovedFileBesideNewerDataIsReported) {
  sim::SimulatedFileSystem disk;
  ASSERT_EQ(AfterStart(disk, "SET c 3"), "OK");
  disk.SetContents(kMovedFile, BothKeys());
  RecordingLogger logger;
  Options options = OptionsOn(disk);
  options.logger = &logger;
  {
    const auto db = Db::Open(options);
    ASSERT_TRUE(db);
    EXPECT_THAT(logger.lines(), HasSubstr("--import /data/appendonlydir/appendonly.aof "));
    const auto session = (*db)->NewSession();
    EXPECT_EQ(Execute(*session, "GETDEL c"), "3");
    ASSERT_TRUE(Rewrite(*session));
  }
  EXPECT_THAT(AfterStart(disk, kAskForBoth), StartsWith("refused: "));
}

TEST(FailedStart, AnEmptyStartBesideDataIsRefused) {
  const Settings others[] = {{{"appendfilename", "other.aof"}}, {{"appenddirname", "other"}}};
  for (const Settings& settings : others) {
    sim::SimulatedFileSystem disk;
    ASSERT_EQ(AfterStart(disk, "SET a 1"), "OK");
    const FileContents files = ContentsOf(disk);
    const std::string refusal = AfterStart(disk, "GET a", settings);
    EXPECT_THAT(refusal, StartsWith("refused: "));
    EXPECT_THAT(refusal, HasSubstr("appendonlydir/appendonly.aof.manifest is not read"));
    EXPECT_EQ(ContentsOf(disk), files);
    EXPECT_EQ(AfterStart(disk, "GET a"), "1");
  }
}

TEST(FailedStart, AStoreWithoutPersistenceNamesDataThatItDoesNotRead) {
  sim::SimulatedFileSystem disk;
  ASSERT_EQ(AfterStart(disk, "SET a 1"), "OK");
  RecordingLogger logger;
  Options options = OptionsOn(disk, kNoLog);
  options.logger = &logger;
  ASSERT_TRUE(Db::Open(options));
  EXPECT_THAT(logger.lines(), HasSubstr("appendonlydir/appendonly.aof.manifest is not read"));
  EXPECT_EQ(AfterStart(disk, "GET a"), "1");
}

// The old file stays the data set until the new log is complete.
TEST(FailedStart, ALogThatIsTurnedOnReplacesASingleFileAtOnePoint) {
  sim::SimulatedFileSystem disk;
  disk.SetContents(kSingleFile, BothKeys());
  {
    const auto db = MustOpen(disk, kNoLog);
    const auto session = db->NewSession();
    ASSERT_EQ(Execute(*session, "MSET a 3 b 4"), "OK");
    ASSERT_TRUE(TurnOn(*session));
  }
  for (size_t n = 0; n <= disk.operations(); ++n) {
    const auto after = disk.AfterPowerCut({.operation = n, .data = sim::PowerCut::Data::kKeepAll});
    EXPECT_THAT(AfterStart(*after, kAskForBoth), testing::AnyOf("1,2", "3,4")) << n;
  }
  EXPECT_EQ(AfterStart(disk, kAskForBoth), "3,4");
}

// Hands out one command, and cancels the replay when it is asked for more.
class CancellingPreamble final : public aof::Preamble {
 public:
  CancellingPreamble(ReplayProgress& progress, uint64_t size) : progress_(progress), size_(size) {}
  Result<bool> Next(aof::LogBatch& batch) override {
    if (asked_) {
      progress_.cancelled = true;
      return false;
    }
    asked_ = true;
    batch.args = {"SET", "a", "1"};
    batch.commands.push_back({0, 3, 0});
    batch.groups.push_back({0, 0, 1, 0});
    return true;
  }
  uint64_t offset() const override { return size_; }
  std::string Describe() const override { return "test"; }

 private:
  ReplayProgress& progress_;
  const uint64_t size_;
  bool asked_ = false;
};

// Workers drop their queues then. A store that went on would save half of the data at its stop.
TEST(FailedStart, AReplayCancelledAfterItsLastBatchIsNotComplete) {
  sim::SimulatedFileSystem disk;
  disk.SetContents("/old/log", "REDIS0011");
  const auto db = MustOpen(disk, kNoLog);
  ReplayProgress progress;
  const auto open = [&](File&, uint64_t size) -> Result<std::unique_ptr<aof::Preamble>> {
    return std::make_unique<CancellingPreamble>(progress, size);
  };
  aof::LogReader reader(disk, {{"/old/log", false, true, std::nullopt}}, {.open_preamble = open});
  const Status replayed =
      ReplayLog(db->store().execution(), reader, {.workers = 1, .progress = &progress});
  ASSERT_FALSE(replayed);
  EXPECT_EQ(replayed.error().code, ErrorCode::kUnavailable);
}

}  // namespace
}  // namespace holdfast::engine_test
