// aof-check and the server agree on which directories can be opened, and after the repair that a
// refusal advises the server starts.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "engine/persistence/replay/replay_failures.h"
#include "tests/unit/aof/log_text.h"
#include "tests/unit/engine/persistence/log_switch.h"
#include "tests/unit/engine/persistence/repair_fixture.h"
#include "tests/unit/engine/recording_logger.h"
#include "tests/unit/snapshot/rdb/rdb_text.h"

namespace holdfast::engine_test {
namespace {

using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

constexpr char kOnlyLog[] = "/data/appendonlydir/appendonly.aof.1.incr.aof";
constexpr char kItsManifest[] = "/data/appendonlydir/appendonly.aof.manifest";

enum class Wrapping { kPlain, kTransaction, kFrame };
constexpr Wrapping kWrappings[] = {Wrapping::kPlain, Wrapping::kTransaction, Wrapping::kFrame};

// A log that sets a, has `line`, and sets b.
void PutLogAround(sim::SimulatedFileSystem& disk, std::string_view line, Wrapping wrapping) {
  const std::string before = PlainLog({"SET a text", "XADD s 5-0 f v", "RPUSH l x"});
  const std::string after = PlainLog({"SET b 2"});
  std::string log = before + PlainLog({line}) + after;
  if (wrapping == Wrapping::kTransaction)
    log = before + PlainLog({"MULTI", line, "SET b 2", "EXEC"});
  if (wrapping == Wrapping::kFrame) {
    log = aof::FileHeaderLine(7) + aof::FrameText(7, 1, before) +
          aof::FrameText(7, 2, after + PlainLog({line}));
  }
  disk.SetContents(kOnlyLog, log);
  disk.SetContents(kItsManifest, "file appendonly.aof.1.incr.aof seq 1 type i\n");
}

TEST(AdvisedRepair, ACommandThatDoesNotFitTheDataIsSkippedWithAWarning) {
  for (const char* line : {"RENAME gone x", "LPUSH a x", "INCR a", "INCRBYFLOAT a 1", "LSET l 9 x",
                           "PFADD a x", "XADD s 4-0 f v", "XSETID s 1-0", "XGROUP CREATE gone g 0",
                           "XCLAIM s g c 0 5-0", "SORT l STORE x", "FUNCTION DELETE gone"}) {
    for (const Wrapping wrapping : kWrappings) {
      sim::SimulatedFileSystem disk;
      PutLogAround(disk, line, wrapping);
      const CheckerRun check(disk, {"/data"});
      EXPECT_EQ(check.code, 0) << line << ": " << check.said;
      RecordingLogger logger;
      Options options = OptionsOn(disk);
      options.logger = &logger;
      const auto db = Db::Open(options);
      ASSERT_TRUE(db) << line << ": " << db.error().message;
      EXPECT_EQ(Execute(*(*db)->NewSession(), "MGET a b"), "text,2") << line;
      EXPECT_THAT(logger.lines(), HasSubstr("which failed and is skipped")) << line;
    }
  }
}

TEST(AdvisedRepair, ACommandThatChangesNoDataIsPassedOver) {
  for (const char* line : {"SCRIPT LOAD return", "SCRIPT FLUSH", "PUBLISH c m", "SHUTDOWN"}) {
    sim::SimulatedFileSystem disk;
    PutLogAround(disk, line, Wrapping::kPlain);
    EXPECT_EQ(CheckerRun(disk, {"/data"}).code, 0) << line;
    EXPECT_EQ(AfterStart(disk, "MGET a b"), "text,2") << line;
  }
}

TEST(AdvisedRepair, AnUnsupportedCommandIsRefusedByBothAndCutOff) {
  for (const char* line :
       {"TS.ADD t 1 1", "SET a 2 NEWOPTION", "HSET h f", "EVAL return 0",
        "XADD s NEWOPTION 6-0 f v", "RESTORE r 0 noise", "BITFIELD f NEWOPTION"}) {
    for (const Wrapping wrapping : kWrappings) {
      sim::SimulatedFileSystem disk;
      PutLogAround(disk, line, wrapping);
      const FileContents before = ContentsOf(disk);
      const std::string refusal = AfterStart(disk, "PING");
      EXPECT_THAT(refusal, HasSubstr("is not supported")) << line;
      EXPECT_THAT(refusal, HasSubstr("'aof-check --fix /data'")) << line;
      EXPECT_THAT(refusal, Not(HasSubstr("damage"))) << line;
      const CheckerRun check(disk, {"/data"});
      EXPECT_EQ(check.code, 1) << line;
      EXPECT_THAT(check.said, HasSubstr("unsupported command in")) << line;
      EXPECT_EQ(ContentsOf(disk), before) << line;
      EXPECT_EQ(CheckerRun(disk, {"--fix", "--yes", "/data"}).code, 0) << line;
      EXPECT_TRUE(Holds(disk, ".incr.aof.cut-")) << line;
      EXPECT_EQ(AfterStart(disk, "MGET a b"), "text,nil") << line;
    }
  }
}

TEST(AdvisedRepair, AnUnsupportedFirstCommandIsCutOffToo) {
  sim::SimulatedFileSystem disk;
  PutLogAround(disk, "PING", Wrapping::kPlain);
  disk.SetContents(kOnlyLog, PlainLog({"TS.ADD t 1 1"}));
  EXPECT_EQ(CheckerRun(disk, {"--fix", "--yes", "/data"}).code, 0);
  EXPECT_EQ(AfterStart(disk, "DBSIZE"), "0");
}

TEST(AdvisedRepair, ALibraryThatCannotBeLoadedIsNamed) {
  sim::SimulatedFileSystem disk;
  disk.SetContents("/data/dump.rdb",
                   snapshot::RdbText().Byte(0xf5).Text("#!lua name=shop\nnot Lua").End());
  const std::string refusal = AfterStart(disk, "PING");
  EXPECT_THAT(refusal, HasSubstr("name=shop"));
  EXPECT_THAT(refusal, HasSubstr("FUNCTION DELETE"));
  EXPECT_THAT(refusal, Not(HasSubstr("--fix")));
  const CheckerRun check(disk, {"/data"});
  EXPECT_EQ(check.code, 2);
  EXPECT_THAT(check.said, HasSubstr("name=shop"));
}

TEST(AdvisedRepair, AMissingDatabaseAsksForTheParameter) {
  for (const std::string& log : {PlainLog({"SELECT 20", "SET a 1"}), PlainLog({"SWAPDB 0 20"})}) {
    sim::SimulatedFileSystem disk;
    disk.SetContents("/data/appendonly.aof", log);
    EXPECT_THAT(AfterStart(disk, "PING"), testing::EndsWith("a higher value of 'databases'"));
    EXPECT_EQ(CheckerRun(disk, {"--fix", "--yes", "/data"}).code, 0);
    EXPECT_EQ(disk.Contents("/data/appendonly.aof"), log);
    EXPECT_EQ(AfterStart(disk, "PING", {{"databases", "21"}}), "PONG");
  }
}

// Returns whether the server starts, after comparing that with what aof-check has said.
bool StartsAsForecast(sim::SimulatedFileSystem& disk, const std::string& databases = "16") {
  const CheckerRun check(disk, {"--databases", databases, "/data"});
  const CheckerRun json(disk, {"--json", "--databases", databases, "/data"});
  const bool starts = AfterStart(disk, "PING", {{"databases", databases}}) == "PONG";
  EXPECT_EQ(check.said.contains("the server starts"), starts) << check.said;
  EXPECT_EQ(json.said.contains(R"("starts":true)"), starts) << json.said;
  EXPECT_TRUE(starts || check.code != 0) << check.said;
  return starts;
}

TEST(AdvisedRepair, TheForecastCountsEveryWayToNameADatabase) {
  for (const std::string& log :
       {PlainLog({"SELECT 20", "SET a 1"}), PlainLog({"swapdb 20 0"}), PlainLog({"SWAPDB 0 20"}),
        PlainLog({"SET a 1", "MOVE a 20"}), PlainLog({"SET a 1", "COPY a db REPLACE DB 20"})}) {
    sim::SimulatedFileSystem disk;
    disk.SetContents("/data/appendonly.aof", log);
    EXPECT_THAT(CheckerRun(disk, {"/data"}).said, HasSubstr("unless 'databases' is at least 21"));
    EXPECT_FALSE(StartsAsForecast(disk, "20")) << log;
    EXPECT_TRUE(StartsAsForecast(disk, "21")) << log;
    EXPECT_FALSE(StartsAsForecast(disk, "4")) << log;
  }
}

TEST(AdvisedRepair, TheForecastTellsATornEndFromDamage) {
  const std::string log = PlainLog({"SET a 1", "SET b 2"});
  for (const bool torn : {true, false}) {
    sim::SimulatedFileSystem disk;
    disk.SetContents("/data/appendonly.aof", torn ? log.substr(0, log.size() - 3) : log + "x\r\n");
    EXPECT_EQ(CheckerRun(disk, {"/data"}).code, 1);
    EXPECT_EQ(StartsAsForecast(disk), torn);
  }
}

TEST(AdvisedRepair, TheForecastIncludesAMovedSingleFile) {
  for (const bool empty : {true, false}) {
    sim::SimulatedFileSystem disk;
    disk.SetContents("/data/appendonlydir/appendonly.aof", PlainLog({"SET a 1"}));
    disk.SetContents("/data/appendonlydir/appendonly.aof.1.base.aof",
                     empty ? "" : PlainLog({"SET b 2"}));
    disk.SetContents(kItsManifest, "file appendonly.aof.1.base.aof seq 1 type b\n");
    EXPECT_THAT(CheckerRun(disk, {"/data"}).said, HasSubstr("the manifest does not list"));
    EXPECT_EQ(StartsAsForecast(disk), !empty);
    EXPECT_EQ(CheckerRun(disk, {"--fix", "--yes", "/data"}).code, 0);
    EXPECT_EQ(Holds(disk, "appendonly.aof.unlisted"), empty);
    EXPECT_TRUE(StartsAsForecast(disk));
  }
}

// An import that was interrupted leaves a manifest without files.
TEST(AdvisedRepair, TheForecastIncludesTheDumpThatAStartWouldLoad) {
  const std::string sound = snapshot::RdbText().Select(0).String("a", "value").End();
  for (const bool has_manifest : {false, true}) {
    for (const std::string& dump :
         {sound, sound.substr(0, sound.size() - 1), std::string(), PlainLog({"SET a 1"})}) {
      sim::SimulatedFileSystem disk;
      disk.SetContents("/data/dump.rdb", dump);
      aof::Manifest manifest;
      manifest.hash_key = aof::HashKey{1};
      if (has_manifest) disk.SetContents(kItsManifest, aof::FormatManifest(manifest).value());
      EXPECT_EQ(StartsAsForecast(disk), dump == sound);
    }
  }
}

TEST(AdvisedRepair, AFailureOfTheStoreIsNeverSkipped) {
  for (const Error& error : {Error{ErrorCode::kCorruption, "reading a row: checksum mismatch"},
                             Error{ErrorCode::kCorruption, "IOERR the cold tier cannot be read"},
                             Error{ErrorCode::kIoError, "ERR no such key"}})
    EXPECT_EQ(ClassifyReplayFailure(error), ReplayFailure::kOfTheStore) << error.message;
}

TEST(AdvisedRepair, ADamagedDumpIsNotSentToTheRepair) {
  sim::SimulatedFileSystem disk;
  std::string dump = snapshot::RdbText().Select(0).String("a", "value").End();
  dump[dump.find("value")] ^= 1;
  disk.SetContents("/data/dump.rdb", dump);
  EXPECT_THAT(AfterStart(disk, "PING"), testing::EndsWith("restore a copy instead"));
}

FileContents WrittenLog(bool rewritten) {
  sim::SimulatedFileSystem disk;
  {
    const auto db = MustOpen(disk);
    const auto session = db->NewSession();
    Execute(*session, "RPUSH l 1");
    if (rewritten) {
      EXPECT_TRUE(Rewrite(*session));
    }
    Execute(*session, "RPUSH l 2");
  }
  return ContentsOf(disk);
}

// The list has a prefix of its items after the repair, and all of them if no frame was hit.
void FlipAndRepair(const FileContents& files, const std::string& path, size_t at) {
  SCOPED_TRACE(path + " at " + std::to_string(at));
  sim::SimulatedFileSystem disk;
  FileContents changed = files;
  changed[path][at] = static_cast<char>(changed[path][at] ^ 2);
  PutFiles(disk, changed);
  EXPECT_NE(CheckerRun(disk, {"/data"}).code, 0);
  EXPECT_EQ(ContentsOf(disk), changed);
  std::string items = AfterStart(disk, "LRANGE l 0 -1");
  if (items.starts_with("refused: ")) {
    EXPECT_THAT(items, HasSubstr("'aof-check --fix /data'"));
    const CheckerRun fix(disk, {"--fix", "--yes", "/data"});
    ASSERT_EQ(fix.code, 0) << fix.said;
    EXPECT_TRUE(Holds(disk, ".cut-"));
    items = AfterStart(disk, "LRANGE l 0 -1");
  }
  if (path == kItsManifest || at < aof::kFileHeaderBytes) {
    EXPECT_EQ(items, "1,2");
  }
  EXPECT_THAT("1,2", StartsWith(items));
}

TEST(AdvisedRepair, WorksForAFlippedByteInAnyFile) {
  for (const bool rewritten : {false, true}) {
    const FileContents files = WrittenLog(rewritten);
    for (const auto& [path, contents] : files) {
      for (size_t at = 0; at < contents.size(); at += at < 8 ? 1 : 5)
        FlipAndRepair(files, path, at);
    }
  }
}

TEST(AdvisedRepair, ALogThatIsGoneIsNotSentToTheRepair) {
  sim::SimulatedFileSystem disk;
  PutFiles(disk, WrittenLog(false));
  ASSERT_TRUE(disk.Unlink(kOnlyLog));
  const std::string refusal = AfterStart(disk, "PING");
  EXPECT_THAT(refusal, HasSubstr("restore a copy"));
  EXPECT_THAT(refusal, Not(HasSubstr("--fix")));
}

TEST(AdvisedRepair, ALostManifestIsRebuiltAcrossPowerCuts) {
  FileContents files = WrittenLog(true);
  files.erase(kItsManifest);
  sim::SimulatedFileSystem disk;
  PutFiles(disk, files);
  EXPECT_THAT(AfterStart(disk, "PING"), HasSubstr("'aof-check --fix /data'"));
  EXPECT_EQ(CheckerRun(disk, {"/data"}).code, 1);
  EXPECT_EQ(CheckerRun(disk, {"--fix", "/data"}).code, 1);  // nobody agrees
  EXPECT_EQ(ContentsOf(disk), files);
  ASSERT_EQ(CheckerRun(disk, {"--fix", "--yes", "/data"}).code, 0);
  for (size_t n = 0; n <= disk.operations(); ++n) {
    const auto after =
        disk.AfterPowerCut({.operation = n, .names = sim::PowerCut::Names::kDropUnsynced});
    ASSERT_EQ(CheckerRun(*after, {"--fix", "--yes", "/data"}).code, 0) << n;
    EXPECT_EQ(AfterStart(*after, "LRANGE l 0 -1"), "1,2") << n;
  }
}

TEST(AdvisedRepair, ACopyOfTheLogDirectoryIsNotCheckedInItsPlace) {
  sim::SimulatedFileSystem disk;
  PutFiles(disk, WrittenLog(false));
  disk.SetContents("/data/copy/appendonly.aof.manifest", *disk.Contents(kItsManifest));
  disk.SetContents("/data/copy/appendonly.aof.1.incr.aof", *disk.Contents(kOnlyLog));
  ASSERT_TRUE(disk.Unlink(kItsManifest));
  EXPECT_THAT(CheckerRun(disk, {"/data"}).said, HasSubstr("give the path of either"));
  EXPECT_EQ(CheckerRun(disk, {"--fix", "--yes", kItsManifest}).code, 0);
  EXPECT_EQ(AfterStart(disk, "LRANGE l 0 -1"), "1,2");
}

TEST(AdvisedRepair, NamesAPathThatTheCheckerFinds) {
  const Settings named = {{"appendfilename", "x.log"}};
  sim::SimulatedFileSystem disk;
  disk.SetContents("/data/x.log", PlainLog({"SET a 1"}) + "noise\r\n");
  EXPECT_THAT(AfterStart(disk, "PING", named), HasSubstr("'aof-check --fix /data/x.log'"));
  EXPECT_EQ(CheckerRun(disk, {"--fix", "--yes", "/data/x.log"}).code, 0);
  EXPECT_EQ(AfterStart(disk, "INCR a", named), "2");
  const std::string manifest = "/data/appendonlydir/x.log.manifest";
  ASSERT_TRUE(disk.Unlink(manifest));
  EXPECT_THAT(AfterStart(disk, "PING", named), HasSubstr("'aof-check --fix " + manifest + "'"));
  EXPECT_EQ(CheckerRun(disk, {"--fix", "--yes", manifest}).code, 0);
  EXPECT_EQ(AfterStart(disk, "GET a", named), "2");
}

}  // namespace
}  // namespace holdfast::engine_test
