#include "aof/check/checker.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "aof/check/log_export.h"
#include "aof/format/manifest.h"
#include "aof/format/request_parser.h"
#include "tests/sim/simulated_file_system.h"
#include "tests/unit/aof/check/recorded_replay.h"
#include "tests/unit/aof/log_text.h"

namespace holdfast::aof {
namespace {

using sim::SimulatedFileSystem;

class TestConsole final : public CheckConsole {
 public:
  void Print(std::string_view line) override { (out += line) += '\n'; }
  void PrintError(std::string_view line) override { (errors += line) += '\n'; }
  void Progress(uint64_t done_bytes, uint64_t all_bytes) override {
    EXPECT_LE(done_bytes, all_bytes);
    ++progress_calls;
    if (at_start) std::exchange(at_start, nullptr)();
    if (done_bytes == all_bytes && at_end) std::exchange(at_end, nullptr)();
  }
  bool Confirm(const std::string& text) override {
    question = text;
    return answer;
  }

  std::string out;
  std::string errors;
  std::string question;
  bool answer = false;
  int progress_calls = 0;
  std::function<void()> at_start;  // of the first reading, which has taken in a piece
  std::function<void()> at_end;    // of the first reading
};

struct CheckRun {
  int code;
  TestConsole console;
  std::string replayed;
  bool Says(std::string_view text) const { return console.out.find(text) != std::string::npos; }
};

CheckRun Check(SimulatedFileSystem& disk, std::initializer_list<std::string_view> args,
               bool answer = false) {
  CheckRun run;
  run.console.answer = answer;
  RecordedReplay replay(disk);
  run.code = RunAofCheck(disk, {args.begin(), args.size()}, run.console, {}, OpenNoCheckpoint, {},
                         {.replay = &replay});
  run.replayed = replay.recorded();
  return run;
}

constexpr uint64_t kBaseId = 1;
constexpr uint64_t kFirstId = 2;
constexpr uint64_t kSecondId = 3;
const std::string kSetA = Resp({"SET", "a", "1"});
const std::string kSetB = Resp({"set", "b", "2"});
const std::string kMulti = Resp({"MULTI"}) + kSetA + Resp({"SELECT", "3"}) + kSetB +
                           Resp({"EXEC"}) + Resp({"SELECT", "0"});
const std::string kBase =
    FileHeaderLine(kBaseId) + FrameText(kBaseId, 1, kSetA) + FrameText(kBaseId, 10, "");
const std::string kFirst =
    FileHeaderLine(kFirstId) + FrameText(kFirstId, 11, kMulti, 0, 1'700'000'000'000);
const std::string kSecond = FileHeaderLine(kSecondId) +
                            FrameText(kSecondId, 12, kSetB, 11, 1'700'000'005'000) +
                            FrameText(kSecondId, 13, kSetA, 11, 1'700'000'009'000);
constexpr char kDirectory[] = "/db/appendonlydir/";

Manifest SampleManifest() {
  Manifest manifest;
  manifest.hash_key = HashKey{7};
  manifest.base = LogFileEntry{"a.aof.4.base.aof", 4, LogFileType::kBase, kBaseId};
  manifest.incremental = {{"a.aof.4.incr.aof", 4, LogFileType::kIncremental, kFirstId},
                          {"a.aof.5.incr.aof", 5, LogFileType::kIncremental, kSecondId}};
  return manifest;
}

void MakeLog(SimulatedFileSystem& disk) {
  const std::string directory = kDirectory;
  disk.SetContents(directory + "a.aof.manifest", *FormatManifest(SampleManifest()));
  disk.SetContents(directory + "a.aof.4.base.aof", kBase);
  disk.SetContents(directory + "a.aof.4.incr.aof", kFirst);
  disk.SetContents(directory + "a.aof.5.incr.aof", kSecond);
}

Manifest ManifestOn(SimulatedFileSystem& disk) {
  return *ReadManifest(disk, std::string(kDirectory) + "a.aof.manifest");
}

TEST(CheckerTest, ArgumentsAreChecked) {
  SimulatedFileSystem disk;
  for (const auto& args : std::vector<std::vector<std::string_view>>{
           {},
           {"--frobnicate", "x"},
           {"a", "b"},
           {""},
           {"--export"},
           {"--export", ""},
           {"x", "--export-rdb"},
           {"x", "--rdb-format", "valkey"},
           {"x", "--truncate-to-timestamp"},
           {"x", "--truncate-to-timestamp", "soon"},
           {"x", "--truncate-to-timestamp", "-1"},
           {"x", "--truncate-to-timestamp", "5.5"},
           {"x", "--truncate-to-timestamp", "5.-12"},
           {"x", "--truncate-to-timestamp", "99999999999999999999"},
           {"x", "--fix", "--truncate-to-timestamp", "5"},
           {"x", "--fix", "--export", "y"}}) {
    TestConsole console;
    EXPECT_EQ(RunAofCheck(disk, args, console), kCheckFailed);
    EXPECT_NE(console.errors.find("usage: aof-check"), std::string::npos);
  }
  EXPECT_EQ(Check(disk, {"--help"}).code, kCheckSound);
  EXPECT_EQ(Check(disk, {"nowhere"}).code, kCheckFailed);
  disk.SetContents("-x", kSetA);
  EXPECT_EQ(Check(disk, {"--", "-x"}).code, kCheckSound);
}

TEST(CheckerTest, ASoundLogFoundByDirectoryManifestOrFile) {
  SimulatedFileSystem disk;
  MakeLog(disk);
  for (const char* path :
       {"/db", "/db/", "/db/appendonlydir", "/db/appendonlydir/a.aof.manifest"}) {
    const CheckRun run = Check(disk, {path});
    EXPECT_EQ(run.code, kCheckSound) << run.console.out << run.console.errors;
    EXPECT_TRUE(run.Says("sound: 3 files, 4 groups, 5 commands, next frame 14")) << run.console.out;
    EXPECT_TRUE(run.Says("14\nthe data is a log of 5 commands\n")) << run.console.out;
    EXPECT_GT(run.console.progress_calls, 0);
  }
  for (const char* name : {"a.aof.4.base.aof", "a.aof.4.incr.aof", "a.aof.5.incr.aof"}) {
    EXPECT_EQ(Check(disk, {std::string(kDirectory) + name}).code, kCheckSound) << name;
  }
  disk.SetContents("/old/appendonly.aof", kSetA);
  EXPECT_EQ(Check(disk, {"/old"}).code, kCheckSound);
  disk.SetContents("/db/other/b.manifest", "file x seq 1 type i\n");
  const CheckRun two = Check(disk, {"/db"});
  EXPECT_EQ(two.code, kCheckFailed);
  EXPECT_NE(two.console.errors.find("more than one manifest"), std::string::npos);
  disk.SetContents("/empty/x", "");
  EXPECT_EQ(Check(disk, {"/empty"}).code, kCheckFailed);
}

TEST(CheckerTest, StatsAndJson) {
  SimulatedFileSystem disk;
  MakeLog(disk);
  const CheckRun run = Check(disk, {"--stats", "/db"});
  EXPECT_TRUE(run.Says("/db/appendonlydir/a.aof.4.base.aof: ")) << run.console.out;
  EXPECT_TRUE(run.Says("           5  SET\n"));
  EXPECT_TRUE(run.Says("written between unix times 1.000 and 1700000009.000"));
  EXPECT_TRUE(
      run.Says("keys in the base file:\n           1  keys in database 0\n           1  string "
               "keys, 0 of them with a time to live; 1 bytes of keys, 1 of values\n           2  "
               "bytes: string a in database 0\n"))
      << run.console.out;
  EXPECT_TRUE(
      run.Says("the biggest writes in the log:\n           2  bytes: SET a in database 0\n"));
  const CheckRun json = Check(disk, {"--json", "--stats", "/db"});
  EXPECT_EQ(json.console.out.find(R"({"path":"/db","verdict":"sound","exit_code":0,"fixed":false)"),
            0U);
  EXPECT_TRUE(json.Says(R"("counts":{"SET":5})"));
  EXPECT_TRUE(json.Says(R"("types":{"string":{"keys":1,)")) << json.console.out;
  EXPECT_TRUE(json.Says(R"("biggest_writes":[{"database":0,"key":"a","command":"SET","bytes":2})"));
  disk.SetContents(std::string(kDirectory) + "a.aof.5.incr.aof", kSecond.substr(0, 50));
  const CheckRun torn = Check(disk, {"--json", "/db"});
  EXPECT_EQ(torn.code, kCheckDamaged);
  EXPECT_TRUE(torn.Says(R"("verdict":"torn","exit_code":1)")) << torn.console.out;
  EXPECT_TRUE(torn.Says(R"("offset":40,"bytes":10)"));
  EXPECT_TRUE(Check(disk, {"--json", "\"\x01"}).Says(R"("path":"\"\u0001","verdict":"error")"));
}

TEST(CheckerTest, ACollectionOfABaseIsOneKey) {
  SimulatedFileSystem disk;
  MakeLog(disk);
  const std::string keys = Resp({"HSET", "h", "f", "12"}) + Resp({"HSET", "h", "g", "3"}) +
                           Resp({"PEXPIREAT", "h", "77"}) + Resp({"RPUSH", "l", "1"}) + kSetA;
  disk.SetContents(
      std::string(kDirectory) + "a.aof.4.base.aof",
      FileHeaderLine(kBaseId) + FrameText(kBaseId, 1, keys) + FrameText(kBaseId, 10, ""));
  const CheckRun run = Check(disk, {"--stats", "/db"});
  EXPECT_TRUE(
      run.Says("           3  keys in database 0\n"
               "           1  hash keys, 1 of them with a time to live; 1 bytes of keys, "
               "5 of values\n           1  list keys, 0 of them"))
      << run.console.out;
}

// The server that writes it was in the middle of a frame.
TEST(CheckerTest, AFrameThatIsWholeByNowIsNoDamage) {
  SimulatedFileSystem disk;
  MakeLog(disk);
  const std::string path = std::string(kDirectory) + "a.aof.5.incr.aof";
  std::string half = kSecond;
  std::fill(half.end() - 20, half.end(), '\0');
  for (const std::string& before : {half, kSecond.substr(0, kSecond.size() - 20)}) {
    disk.SetContents(path, before);
    CheckRun run;
    run.console.at_end = [&] { disk.SetContents(path, kSecond); };
    const std::string_view args[] = {"/db"};
    EXPECT_EQ(RunAofCheck(disk, args, run.console), kCheckSound) << run.console.out;
    EXPECT_TRUE(run.Says("sound: 3 files")) << run.console.out;
    disk.SetContents(path, before);
    EXPECT_EQ(Check(disk, {"/db"}).code, kCheckDamaged);
  }
}

// The server has ended a file, and cut off what it had filled ahead.
TEST(CheckerTest, AFileThatIsCutToItsSizeMeanwhileIsReadAgain) {
  SimulatedFileSystem disk;
  MakeLog(disk);
  const std::string path = std::string(kDirectory) + "a.aof.5.incr.aof";
  std::string frames = FileHeaderLine(kSecondId);
  for (uint64_t number = 12; number < 16; ++number)
    frames += FrameText(kSecondId, number, Resp({"SET", "k", std::string(600'000, 'v')}));
  disk.SetContents(path, frames + std::string(3 << 20, '\0'));
  CheckRun run;
  run.console.at_start = [&] {
    EXPECT_TRUE((*disk.Open(path, {.write = true}))->Truncate(frames.size()));
  };
  const std::string_view args[] = {path};
  EXPECT_EQ(RunAofCheck(disk, args, run.console), kCheckSound) << run.console.errors;
  EXPECT_TRUE(run.Says("sound: 1 files, 4 groups")) << run.console.out;
}

TEST(CheckerTest, DamageIsNamedAndOnlyCutWhenConfirmed) {
  SimulatedFileSystem disk;
  MakeLog(disk);
  const std::string first_path = std::string(kDirectory) + "a.aof.4.incr.aof";
  std::string damaged = kFirst;
  damaged[kFirst.size() - 30] ^= 1;
  disk.SetContents(first_path, damaged);
  const CheckRun found = Check(disk, {"/db"});
  EXPECT_EQ(found.code, kCheckDamaged);
  EXPECT_TRUE(found.Says("damage in " + first_path + " at offset 40: the checksum of frame 11"));
  EXPECT_TRUE(found.Says("1 groups, 1 commands before it are good"));
  const size_t operations = disk.operations();
  const CheckRun no = Check(disk, {"--fix", "/db"}, false);
  EXPECT_EQ(no.code, kCheckDamaged);
  EXPECT_NE(no.console.question.find("Truncate the log at offset 40 of " + first_path),
            std::string::npos);
  EXPECT_EQ(disk.operations(), operations);

  const CheckRun yes = Check(disk, {"--fix", "/db"}, true);
  EXPECT_EQ(yes.code, kCheckSound) << yes.console.out << yes.console.errors;
  EXPECT_EQ(ManifestOn(disk).incremental.size(), 1U);
  EXPECT_EQ(disk.Contents(first_path), FileHeaderLine(kFirstId));
  size_t kept = 0;
  for (const std::string& path : disk.Paths()) {
    if (path.find(".cut-40-") != std::string::npos) {
      EXPECT_EQ(disk.Contents(path), damaged.substr(40));
      ++kept;
    }
    if (path.find("5.incr.aof.cut-0-") != std::string::npos) {
      EXPECT_EQ(disk.Contents(path), kSecond);
      ++kept;
    }
  }
  EXPECT_EQ(kept, 2U);
  const CheckRun again = Check(disk, {"--fix", "/db"});
  EXPECT_EQ(again.code, kCheckSound);
  EXPECT_TRUE(again.Says("nothing to cut"));
}

TEST(CheckerTest, EveryDamagedByteCanBeFixed) {
  const std::string second_path = std::string(kDirectory) + "a.aof.5.incr.aof";
  for (const auto& [path, text] : std::vector<std::pair<std::string, std::string>>{
           {std::string(kDirectory) + "a.aof.4.base.aof", kBase},
           {std::string(kDirectory) + "a.aof.4.incr.aof", kFirst},
           {second_path, kSecond}}) {
    for (size_t at = 0; at < text.size(); ++at) {
      SimulatedFileSystem disk;
      MakeLog(disk);
      std::string changed = text;
      changed[at] = static_cast<char>(changed[at] ^ 4);
      disk.SetContents(path, changed);
      const CheckRun fixed = Check(disk, {"--fix", "--yes", "/db"});
      if (at < kFileHeaderBytes) {
        EXPECT_EQ(disk.Contents(path), text) << at;  // the manifest has the file's id
      }
      ASSERT_EQ(fixed.code, kCheckSound) << path << " " << at << fixed.console.errors;
      const CheckRun after = Check(disk, {"/db"});
      ASSERT_EQ(after.code, kCheckSound) << path << " " << at << " " << after.console.out;
    }
  }
}

TEST(CheckerTest, ALogOfWhichNothingWouldBeLeftIsNotTouched) {
  SimulatedFileSystem disk;
  MakeLog(disk);
  disk.SetContents(std::string(kDirectory) + "a.aof.4.base.aof", "garbage");
  const CheckRun run = Check(disk, {"--fix", "--yes", "/db"});
  EXPECT_EQ(run.code, kCheckFailed);
  EXPECT_NE(run.console.errors.find("no log file would be left"), std::string::npos);
  EXPECT_EQ(disk.operations(), 0U);
}

TEST(CheckerTest, FixListsWhatACrashLeftUnlisted) {
  SimulatedFileSystem disk;
  MakeLog(disk);
  const std::string third = std::string(kDirectory) + "a.aof.6.incr.aof";
  disk.SetContents(third, FileHeaderLine(9) + FrameText(9, 14, kSetA, 13) + std::string(300, '\0'));
  const CheckRun run = Check(disk, {"/db"});
  EXPECT_EQ(run.code, kCheckSound);
  EXPECT_TRUE(run.Says("ends with 300 zero bytes"));
  EXPECT_EQ(Check(disk, {"--fix", "--yes", "/db"}).code, kCheckSound);
  ASSERT_EQ(ManifestOn(disk).incremental.size(), 3U);
  EXPECT_EQ(ManifestOn(disk).incremental[2],
            (LogFileEntry{"a.aof.6.incr.aof", 6, LogFileType::kIncremental, 9}));
  EXPECT_EQ(disk.Contents(third), FileHeaderLine(9) + FrameText(9, 14, kSetA, 13));
}

TEST(CheckerTest, FixListsFilesInAManifestOfRedisToo) {
  SimulatedFileSystem disk;
  disk.SetContents("/db/a.manifest", "file a.1.incr.aof seq 1 type i\n");
  disk.SetContents("/db/a.1.incr.aof", FileHeaderLine(1) + FrameText(1, 1, kSetA));
  disk.SetContents("/db/a.2.incr.aof", FileHeaderLine(2) + FrameText(2, 2, kSetB));
  EXPECT_EQ(Check(disk, {"--fix", "--yes", "/db"}).code, kCheckSound);
  EXPECT_EQ(disk.Contents("/db/a.manifest"),
            "file a.1.incr.aof seq 1 type i\nfile a.2.incr.aof seq 2 type i\n");
}

TEST(CheckerTest, FixRefusesWhileAServerHoldsTheLock) {
  SimulatedFileSystem disk;
  MakeLog(disk);
  disk.SetContents("/db/holdfast.lock", "");
  auto lock = disk.Lock("/db/holdfast.lock");
  EXPECT_EQ(Check(disk, {"/db"}).code, kCheckSound);
  EXPECT_EQ(Check(disk, {"--fix", "--yes", "/db"}).code, kCheckFailed);
  lock->reset();
  EXPECT_EQ(Check(disk, {"--fix", "--yes", "/db"}).code, kCheckSound);
}

TEST(CheckerTest, AnExportEndsAtTheRequestedTimeAndChangesNoFile) {
  SimulatedFileSystem disk;
  MakeLog(disk);
  const std::string base_at_time =
      FileHeaderLine(kBaseId) + FrameText(kBaseId, 10, "", 0, 1'600'000'000'000);
  disk.SetContents(std::string(kDirectory) + "a.aof.4.base.aof", base_at_time);
  const auto export_until = [&disk](std::string_view time) {
    static_cast<void>(disk.Unlink("/out"));
    const CheckRun run = Check(disk, {"--truncate-to-timestamp", time, "--export", "/out", "/db"});
    EXPECT_EQ(run.code, disk.Contents("/out") ? kCheckSound : kCheckFailed) << run.console.errors;
    return disk.Contents("/out") ? run.replayed : run.console.errors;
  };
  const std::string first = export_until("1700000004.999");
  EXPECT_EQ(first, "|0:SET a 1;3:set b 2");
  EXPECT_EQ(export_until("1700000005.000"), first + "|0:set b 2");
  EXPECT_EQ(export_until("1700000009"), first + "|0:set b 2|0:SET a 1");
  EXPECT_TRUE(export_until("1599999999").contains("earlier than the base file"));
  EXPECT_TRUE(export_until("1700000005000").contains("looks like milliseconds"));
  EXPECT_EQ(disk.Contents(std::string(kDirectory) + "a.aof.5.incr.aof"), kSecond);
}

TEST(CheckerTest, TruncateToTimestamp) {
  SimulatedFileSystem disk;
  MakeLog(disk);
  EXPECT_EQ(Check(disk, {"--truncate-to-timestamp", "1700000009", "/db"}, true).code, kCheckSound);
  EXPECT_EQ(disk.operations(), 0U);
  const CheckRun run = Check(disk, {"--truncate-to-timestamp", "1700000008", "/db"}, true);
  EXPECT_EQ(run.code, kCheckSound) << run.console.out << run.console.errors;
  EXPECT_TRUE(Check(disk, {"/db"}).Says("sound: 3 files, 3 groups, 4 commands, next frame 13"));
  EXPECT_EQ(Check(disk, {"--truncate-to-timestamp", "1", "/db"}, true).code, kCheckSound);
  EXPECT_TRUE(Check(disk, {"/db"}).Says("sound: 2 files, 1 groups, 1 commands"));
  SimulatedFileSystem plain;
  plain.SetContents("f", "#TS:100\r\n" + kSetA + "#TS:200\r\n" + kSetB);
  EXPECT_EQ(Check(plain, {"--truncate-to-timestamp", "150", "f"}, true).code, kCheckSound);
  EXPECT_EQ(plain.Contents("f"), "#TS:100\r\n" + kSetA);
}

TEST(CheckerTest, SaysWhatACutRemoves) {
  SimulatedFileSystem disk;
  MakeLog(disk);
  disk.SetContents(std::string(kDirectory) + "a.aof.5.incr.aof",
                   kSecond + std::string(70000, '\0'));
  const std::string bytes = std::to_string(kFirst.size() - kFileHeaderBytes + kSecond.size());
  EXPECT_TRUE(Check(disk, {"--truncate-to-timestamp", "1", "/db"})
                  .console.question.contains("The cut removes 4 commands (" + bytes +
                                             " bytes), written from 2023-11-14 22:13:20 UTC to "
                                             "2023-11-14 22:13:29 UTC."));
  EXPECT_TRUE(Check(disk, {"--truncate-to-timestamp", "1", "--json", "/db"})
                  .Says(R"("cut":{"commands":4,"exact":true,"bytes":)" + bytes +
                        R"(,"oldest_ms":1700000000000,"newest_ms":1700000009000})"));
  // The scan finds the frames behind a header that is damaged.
  std::string damaged = kFirst;
  damaged[kFileHeaderBytes + 8] ^= 1;
  disk.SetContents(std::string(kDirectory) + "a.aof.4.incr.aof", damaged);
  EXPECT_TRUE(
      Check(disk, {"--fix", "--yes", "/db"})
          .Says("about 4 commands (" + bytes + " bytes), written from 2023-11-14 22:13:25"));
}

TEST(CheckerTest, CountsTheCommandsBehindDamageInALogOfRedis) {
  const std::string large = Resp({"SET", "k", kSetA + std::string(200'000, 'v') + "\r\n" + kSetB});
  SimulatedFileSystem disk;
  disk.SetContents("f", kSetA + "*3\r\n$3\r\nSET\r\n$99\r\nk\r\n#TS:100\r\n" + large + kMulti);
  const std::string question = Check(disk, {"--fix", "f"}).console.question;
  EXPECT_TRUE(question.contains("The cut removes about 3 commands (")) << question;
  EXPECT_TRUE(question.contains("written at 1970-01-01 00:01:40 UTC.")) << question;
}

TEST(CheckerTest, ExplainsATimeAfterTheEndOfTheLog) {
  SimulatedFileSystem disk;
  MakeLog(disk);
  disk.SetContents(std::string(kDirectory) + "a.aof.5.incr.aof", kSecond + std::string(300, '\0'));
  const std::string end = "with a write at 2023-11-14 22:13:29 UTC (Unix time 1700000009)";
  const CheckRun late = Check(disk, {"--truncate-to-timestamp", "1700000010", "--yes", "/db"});
  EXPECT_EQ(late.code, kCheckSound);
  EXPECT_TRUE(late.Says(end)) << late.console.out;
  const CheckRun ms = Check(disk, {"--truncate-to-timestamp", "1700000005000", "--yes", "/db"});
  EXPECT_EQ(ms.code, kCheckFailed);
  EXPECT_TRUE(ms.console.errors.contains("looks like milliseconds")) << ms.console.errors;
  EXPECT_TRUE(ms.console.errors.contains(end));
  disk.SetContents("f", kSetA);
  EXPECT_TRUE(Check(disk, {"--truncate-to-timestamp", "5", "f"}).Says("has a timestamp"));
  EXPECT_EQ(disk.operations(), 0U);
}

TEST(CheckerTest, TellsOtherTextFilesFromDamagedLogs) {
  const auto code = [](const std::string& path, const std::string& text) {
    SimulatedFileSystem disk;
    disk.SetContents(path, text);
    return Check(disk, {path}).code;
  };
  EXPECT_EQ(code("redis.conf", "# A comment\r\n\r\nport 7000\r\n"), kCheckFailed);
  EXPECT_EQ(code("copy", "# A comment\n"), kCheckSound);
  EXPECT_EQ(code("appendonly.aof", "port 7000\n"), kCheckFailed);
  EXPECT_EQ(code("copy", "+" + kSetA.substr(1)), kCheckDamaged);
  EXPECT_EQ(code("copy", "+" + kFirst.substr(1)), kCheckDamaged);
}

// A store that was stopped: the newest file ends with a closing frame.
TEST(CheckerTest, AClosedLog) {
  const std::string newest = std::string(kDirectory) + "a.aof.5.incr.aof";
  const std::string closed = kSecond + FrameText(kSecondId, 14, "", 13, 1'700'000'700'000);
  SimulatedFileSystem disk;
  MakeLog(disk);
  disk.SetContents(newest, closed);
  EXPECT_TRUE(Check(disk, {"/db"}).Says("sound: 3 files, 4 groups, 5 commands, next frame 15"));
  EXPECT_TRUE(Check(disk, {"--fix", "/db"}).Says("nothing to cut"));
  EXPECT_TRUE(Check(disk, {"--truncate-to-timestamp", "1700000009", "/db"}).Says("nothing to cut"));
  EXPECT_EQ(disk.operations(), 0U);
  const CheckRun exported = Check(disk, {"--export", "/out.aof", "/db"});
  EXPECT_EQ(exported.code, kCheckSound);
  EXPECT_TRUE(exported.replayed.ends_with("|0:set b 2|0:SET a 1"));
  // A changed byte in the last frame.
  std::string changed = closed;
  changed[kSecond.size() - 3] ^= 1;
  disk.SetContents(newest, changed);
  const CheckRun damaged = Check(disk, {"/db"});
  EXPECT_EQ(damaged.code, kCheckDamaged);
  EXPECT_TRUE(
      damaged.Says("damage in " + newest + " at offset " +
                   std::to_string(kSecond.size() -
                                  FrameText(kSecondId, 13, kSetA, 11, 1'700'000'009'000).size())));
  // In the closing frame: cut, and nothing is missing.
  changed = closed;
  changed[kSecond.size() + 10] ^= 1;
  disk.SetContents(newest, changed);
  EXPECT_TRUE(Check(disk, {"/db"}).Says("torn end of " + newest));
  EXPECT_EQ(Check(disk, {"--fix", "--yes", "/db"}).code, kCheckSound);
  EXPECT_EQ(disk.Contents(newest), kSecond);
  // A time before its last frame goes with it.
  disk.SetContents(newest, closed);
  EXPECT_EQ(Check(disk, {"--truncate-to-timestamp", "1700000005", "/db"}, true).code, kCheckSound);
  EXPECT_TRUE(Check(disk, {"/db"}).Says("sound: 3 files, 3 groups, 4 commands, next frame 13"));
}

TEST(CheckerTest, ParsesTheOptionsOfAnRdbExport) {
  const auto parse = [](std::initializer_list<std::string_view> args) {
    return ParseCheckArguments({args.begin(), args.size()});
  };
  const auto options = parse({"--rdb-format", "valkey", "--export-rdb", "y", "x"});
  ASSERT_TRUE(options);
  EXPECT_TRUE(options->export_rdb && options->valkey_format);
  EXPECT_EQ(options->export_path, "y");
  EXPECT_FALSE(parse({"--export-rdb", "y", "x"}).value().valkey_format);
  EXPECT_FALSE(parse({"--export-rdb", "y", "--rdb-format", "other", "x"}));
  EXPECT_FALSE(parse({"--export-rdb", "y", "--export", "z", "x"}));
  EXPECT_FALSE(parse({"--export-rdb", "y", "--fix", "x"}));
}

TEST(CheckerTest, AnExportCapsTheTimesOfFieldsForRedis) {
  SimulatedFileSystem disk;
  const auto exporter = LogExporter::Create(disk, "/out.aof");
  ASSERT_TRUE(exporter);
  const auto commands = [](std::string_view ms, std::string_view seconds) {
    return std::vector<std::vector<std::string_view>>{
        {"hpexpireat", "h", ms, "FIELDS", "1", "a"},
        {"HEXPIREAT", "h", seconds, "FIELDS", "1", "a"},
        {"HSETEX", "h", "FNX", "PXAT", ms, "FIELDS", "1", "a", "1"},
        {"HGETEX", "h", "EXAT", seconds, "FIELDS", "1", "a"},
        {"HSETEX", "h", "FIELDS", "1", "PXAT", "70368744177664"},
        {"HPEXPIREAT", "h", "5", "FIELDS", "1", "a"},
        {"PEXPIREAT", "h", "70368744177664"}};
  };
  for (const auto& command : commands("70368744177664", "70368744178"))
    ASSERT_TRUE((*exporter)->AddCommand(0, command));
  ASSERT_TRUE((*exporter)->Finish());
  std::string capped;
  for (const auto& command : commands("70368744177663", "70368744177"))
    AppendRequest(capped, command);
  EXPECT_EQ(disk.Contents("/out.aof"), capped);
}

TEST(CheckerTest, ExportsOnePlainFile) {
  SimulatedFileSystem disk;
  MakeLog(disk);
  const CheckRun run = Check(disk, {"--export", "/out.aof", "/db"});
  EXPECT_EQ(run.code, kCheckSound) << run.console.errors;
  EXPECT_EQ(run.replayed, "|0:SET a 1|0:SET a 1;3:set b 2|0:set b 2|0:SET a 1");
  EXPECT_EQ(disk.Contents("/out.aof"), "");  // It has the replay's result, and none of the log.
  EXPECT_EQ(Check(disk, {"--export", "/out.aof", "/db"}).code, kCheckFailed);  // never overwrites
  disk.SetContents("/d.aof", "*1\r\nxx\r\n");
  const CheckRun damaged = Check(disk, {"--export", "/out2.aof", "/d.aof"});
  EXPECT_EQ(damaged.code, kCheckDamaged);
  EXPECT_EQ(disk.Contents("/out2.aof"), std::nullopt);
  EXPECT_EQ(disk.Contents("/out2.aof.temp"), std::nullopt);
}

TEST(CheckerTest, PlainLogsOfRedis) {
  SimulatedFileSystem disk;
  disk.SetContents("f", kSetA + Resp({"MULTI"}) + kSetB);
  const CheckRun found = Check(disk, {"f"});
  EXPECT_EQ(found.code, kCheckDamaged);
  EXPECT_TRUE(found.Says("torn end of f at offset " + std::to_string(kSetA.size())));
  EXPECT_EQ(Check(disk, {"--fix", "f"}, true).code, kCheckSound);
  EXPECT_EQ(disk.Contents("f"), kSetA);
  disk.SetContents("/x/rdb", "REDIS0010");
  const CheckRun rdb = Check(disk, {"/x/rdb"});
  EXPECT_EQ(rdb.code, kCheckFailed);
  EXPECT_NE(rdb.console.errors.find("RDB"), std::string::npos);
}

TEST(CheckerTest, EveryFailingCallIsReported) {
  for (const bool fix : {false, true}) {
    for (uint64_t n = 1;; ++n) {
      SimulatedFileSystem disk;
      MakeLog(disk);
      disk.SetContents(std::string(kDirectory) + "a.aof.5.incr.aof",
                       kSecond.substr(0, kSecond.size() - 3));
      disk.FailAt({.nth = n, .code = ErrorCode::kNoSpace});
      const CheckRun run = fix ? Check(disk, {"--fix", "--yes", "/db"}) : Check(disk, {"/db"});
      if (disk.FaultsRaised() == 0) break;
      EXPECT_EQ(run.code, kCheckFailed) << n << run.console.out;
      disk.ClearFaults();
      const CheckRun again = Check(disk, {"--fix", "--yes", "/db"});
      EXPECT_EQ(again.code, kCheckSound) << n << again.console.out << again.console.errors;
      EXPECT_TRUE(Check(disk, {"/db"}).Says("3 groups, 4 commands")) << n;
    }
  }
}

TEST(CheckerTest, GarbledManifestsAreDamage) {
  SimulatedFileSystem disk;
  MakeLog(disk);
  disk.SetContents(std::string(kDirectory) + "a.aof.manifest", "garbage\n");
  const CheckRun run = Check(disk, {"/db"});
  EXPECT_EQ(run.code, kCheckDamaged);
  EXPECT_NE(run.console.errors.find("a.aof.manifest line 1"), std::string::npos);
}

}  // namespace
}  // namespace holdfast::aof
