#include "aof/read/log_reader.h"

#include <gtest/gtest.h>

#include "aof/read/log_recovery.h"
#include "tests/sim/simulated_file_system.h"
#include "tests/unit/aof/log_text.h"

namespace holdfast::aof {
namespace {

using Groups = std::vector<std::string>;
using Kind = LogVerdict::Kind;
using sim::SimulatedFileSystem;

constexpr uint64_t kId = 0x1111222233334444;
constexpr uint64_t kId2 = 0x5555666677778888;

const std::string kSetA = Resp({"SET", "a", "1"});
const std::string kSetB = Resp({"SET", "b", "2"});
const std::string kMulti =
    Resp({"MULTI"}) + Resp({"INCR", "x"}) + Resp({"INCR", "y"}) + Resp({"EXEC"});

std::vector<LogSource> Listed(std::initializer_list<std::string> paths) {
  std::vector<LogSource> sources;
  for (const std::string& path : paths) sources.push_back({path, false, true, std::nullopt});
  return sources;
}

LogContents ReadOne(const std::string& text, LogReadOptions options = {}) {
  SimulatedFileSystem disk;
  disk.SetContents("f", text);
  LogReader reader(disk, Listed({"f"}), options);
  LogContents log = Drain(reader);
  if (log.error.empty()) {
    // The size of the pieces that are read makes no difference.
    options.piece_bytes = kMaxAnnotationBytes;
    LogReader small(disk, Listed({"f"}), options);
    const LogContents again = Drain(small);
    EXPECT_EQ(again.groups, log.groups);
    EXPECT_EQ(again.verdict.Text(), log.verdict.Text());
  }
  return log;
}

TEST(LogReaderTest, FramesGiveWholeGroupsWithTheirDatabase) {
  const std::string text =
      FileHeaderLine(kId) + FrameText(kId, 1, kSetA) +
      FrameText(kId, 2,
                kMulti + Resp({"SELECT", "3"}) + Resp({"DEL", "q"}) + Resp({"SELECT", "0"}) + kSetB,
                1, 2000);
  SimulatedFileSystem disk;
  disk.SetContents("f", text);
  LogReader reader(disk, Listed({"f"}));
  LogBatch batch;
  ASSERT_TRUE(*reader.Next(batch));
  ASSERT_EQ(batch.frames.size(), 2U);
  EXPECT_EQ(batch.frames[1].number, 2U);
  EXPECT_EQ(batch.frames[1].unix_ms, 2000);
  EXPECT_EQ(batch.frames[0].offset, FileHeaderLine(kId).size());
  ASSERT_EQ(batch.groups.size(), 4U);
  Groups groups;
  for (const LogGroup& group : batch.groups) groups.push_back(GroupText(batch, group));
  EXPECT_EQ(groups, (Groups{"0:SET a 1", "0:INCR x;0:INCR y", "3:DEL q", "0:SET b 2"}));
  EXPECT_EQ(batch.groups[0].frame, 0U);
  EXPECT_EQ(batch.groups[3].frame, 1U);
  EXPECT_EQ(batch.groups[3].offset, text.size() - kSetB.size());
  EXPECT_FALSE(*reader.Next(batch));
  EXPECT_FALSE(*reader.Next(batch));
  EXPECT_EQ(reader.verdict().kind, Kind::kSound);
  EXPECT_EQ(reader.next_frame(), 3U);
  EXPECT_EQ(reader.states()[0].end, text.size());
  EXPECT_EQ(reader.states()[0].commands, 5U);
  ReadOne(text);
}

TEST(LogReaderTest, ZerosAtTheEndAreACleanEnd) {
  const std::string text = FileHeaderLine(kId) + FrameText(kId, 1, kSetA);
  for (size_t zeros : {1, 511, 5000}) {
    const LogContents log = ReadOne(text + std::string(zeros, '\0'));
    EXPECT_EQ(log.verdict.kind, Kind::kSound);
    EXPECT_EQ(log.groups, Groups{"0:SET a 1"});
  }
  EXPECT_EQ(ReadOne(std::string(100, '\0')).verdict.kind, Kind::kSound);
  EXPECT_EQ(ReadOne("").verdict.kind, Kind::kSound);
}

TEST(LogReaderTest, AFileCutAnywhereIsTornAtTheLastWholeFrame) {
  const std::string one = FileHeaderLine(kId) + FrameText(kId, 1, kSetA);
  const std::string text = one + FrameText(kId, 2, kMulti);
  for (size_t size = one.size() + 1; size < text.size(); ++size) {
    for (const std::string& tail : {std::string(), std::string(700, '\0')}) {
      const LogContents log = ReadOne(text.substr(0, size) + tail);
      EXPECT_EQ(log.verdict.kind, Kind::kTorn) << size;
      EXPECT_EQ(log.verdict.offset, one.size());
      EXPECT_EQ(log.groups, Groups{"0:SET a 1"});
    }
  }
}

TEST(LogReaderTest, GoodFramesBehindABadOneDoNotMakeItDamageUnlessTheySayItWasSynced) {
  const std::string start = FileHeaderLine(kId) + FrameText(kId, 1, kSetA);
  const std::string bad = FrameText(kId, 2, kMulti);
  for (uint64_t synced : {0, 1, 2, 3}) {
    for (const std::string& hole :
         {std::string(bad.size(), '\0'), bad.substr(0, bad.size() - 8) + std::string(8, '\0')}) {
      const std::string later = FrameText(kId, 4, kSetB, synced);
      std::string text = start + hole;
      text += FrameText(kId, 3, kSetB) + later;
      const LogContents log = ReadOne(text);
      EXPECT_EQ(log.verdict.kind, synced >= 2 ? Kind::kDamage : Kind::kTorn) << synced;
      EXPECT_EQ(log.verdict.offset, start.size());
      EXPECT_EQ(log.groups, Groups{"0:SET a 1"});
    }
  }
  // The proof may lie far behind, across the pieces in which it is looked for.
  for (size_t gap = (1 << 20) - 300; gap < (1 << 20) + 300; gap += 50) {
    EXPECT_EQ(
        ReadOne(start + bad.substr(0, 10) + std::string(gap, '\0') + FrameText(kId, 4, kSetB, 2))
            .verdict.kind,
        Kind::kDamage);
  }
}

TEST(LogReaderTest, AFileWithAListedSuccessorMustBeWhole) {
  SimulatedFileSystem disk;
  const std::string first = FileHeaderLine(kId) + FrameText(kId, 1, kSetA);
  disk.SetContents("1", first + "garbage");
  disk.SetContents("2", FileHeaderLine(kId2) + FrameText(kId2, 2, kSetB));
  LogReader reader(disk, Listed({"1", "2"}));
  const LogContents log = Drain(reader);
  EXPECT_EQ(log.verdict.kind, Kind::kDamage);
  EXPECT_EQ(log.verdict.file, "1");
  EXPECT_EQ(log.verdict.offset, first.size());
  disk.SetContents("1", first);
  LogReader whole(disk, Listed({"1", "2"}));
  EXPECT_EQ(Drain(whole).groups, (Groups{"0:SET a 1", "0:SET b 2"}));
  LogReader missing(disk, Listed({"1", "0", "2"}));
  EXPECT_EQ(Drain(missing).verdict.Text(),
            "damage in 0 at offset 0: the file is listed in the manifest but does not exist");
}

TEST(LogReaderTest, NumbersContinueOverFiles) {
  SimulatedFileSystem disk;
  const auto verdict = [&](uint64_t first_of_two, bool listed, uint64_t synced = 0) {
    disk.SetContents("1", FileHeaderLine(kId) + FrameText(kId, 1, kSetA));
    disk.SetContents("2", FileHeaderLine(kId2) + FrameText(kId2, first_of_two, kSetB, synced));
    auto sources = Listed({"1", "2"});
    sources[1].listed = listed;
    LogReader reader(disk, sources);
    return Drain(reader).verdict;
  };
  EXPECT_EQ(verdict(2, true).kind, Kind::kSound);
  EXPECT_EQ(verdict(2, false).kind, Kind::kSound);
  EXPECT_EQ(verdict(3, true).kind, Kind::kDamage);
  EXPECT_EQ(verdict(3, false).kind, Kind::kTorn);  // the end of file 1 was lost
  EXPECT_EQ(verdict(3, false).file, "2");
  EXPECT_EQ(verdict(3, false, 2).kind, Kind::kDamage);
  EXPECT_EQ(verdict(1, false).kind, Kind::kDamage);  // not what file 1 holds
  EXPECT_EQ(ReadOne(FileHeaderLine(kId) + FrameText(kId, 2, kSetA)).verdict.kind, Kind::kDamage);
  EXPECT_EQ(
      ReadOne(FileHeaderLine(kId) + FrameText(kId, 2, kSetA), {.first_frame = 2}).verdict.kind,
      Kind::kSound);
  EXPECT_EQ(ReadOne(FileHeaderLine(kId) + FrameText(kId, 1, kSetA) + FrameText(kId, 1, kSetA))
                .verdict.kind,
            Kind::kDamage);
  EXPECT_EQ(ReadOne(FileHeaderLine(kId) + FrameText(kId2, 1, kSetA)).verdict.kind, Kind::kTorn);
}

TEST(LogReaderTest, ABaseEndsWithTheNumberOfItsCut) {
  SimulatedFileSystem disk;
  const std::string frames =
      FileHeaderLine(kId) + FrameText(kId, 1, kSetA) + FrameText(kId, 2, kSetB);
  const auto read = [&](const std::string& base) {
    disk.SetContents("b", base);
    disk.SetContents("i", FileHeaderLine(kId2) + FrameText(kId2, 78, kMulti));
    auto sources = Listed({"b", "i"});
    sources[0].base = true;
    LogReader reader(disk, sources);
    return Drain(reader);
  };
  const LogContents log = read(frames + FrameText(kId, 77, ""));
  EXPECT_EQ(log.verdict.kind, Kind::kSound);
  EXPECT_EQ(log.groups.size(), 3U);
  EXPECT_EQ(read(frames + FrameText(kId, 76, "")).verdict.kind, Kind::kDamage);
  EXPECT_EQ(read(frames).verdict.kind, Kind::kDamage);
  EXPECT_EQ(read(frames + FrameText(kId, 77, "") + "x").verdict.kind, Kind::kDamage);
  EXPECT_EQ(read(frames + FrameText(kId, 77, "") + std::string(9, '\0')).verdict.kind,
            Kind::kSound);
  // Alone it may not be torn either.
  disk.SetContents("b", frames.substr(0, frames.size() - 3));
  auto sources = Listed({"b"});
  sources[0].base = true;
  LogReader reader(disk, sources);
  EXPECT_EQ(Drain(reader).verdict.kind, Kind::kDamage);
}

TEST(LogReaderTest, AClosingFrameHoldsNothingAndSaysThatAllIsSynced) {
  const std::string start =
      FileHeaderLine(kId) + FrameText(kId, 1, kSetA) + FrameText(kId, 2, kSetB);
  const std::string closed = start + FrameText(kId, 3, "", 2);
  const Groups groups = {"0:SET a 1", "0:SET b 2"};
  for (const std::string& tail : {std::string(), std::string(600, '\0')}) {
    SimulatedFileSystem disk;
    disk.SetContents("f", closed + tail);
    LogReader reader(disk, Listed({"f"}));
    EXPECT_EQ(Drain(reader).groups, groups);
    EXPECT_EQ(reader.verdict().kind, Kind::kSound);
    EXPECT_EQ(reader.next_frame(), 4U);
    EXPECT_TRUE(reader.states()[0].closed);
    EXPECT_EQ(reader.states()[0].frames, 3U);
    EXPECT_EQ(reader.states()[0].end, closed.size());
    ASSERT_EQ(reader.unsynced().size(), 1U);  // only itself is written once more
    EXPECT_EQ(reader.unsynced()[0].number, 3U);
  }
  std::string changed = closed;
  changed[start.size() - 3] ^= 1;
  const LogContents damaged = ReadOne(changed);
  EXPECT_EQ(damaged.verdict.kind, Kind::kDamage);
  EXPECT_EQ(damaged.verdict.offset, start.size() - FrameText(kId, 2, kSetB).size());
  EXPECT_EQ(damaged.verdict.reason,
            "the checksum of frame 2 does not match; frame 2 had been synced to disk, according to "
            "the header at offset " +
                std::to_string(start.size()) + " of f");
  changed[start.size() - 3] ^= 1;
  for (size_t size = start.size() + 1; size < closed.size(); ++size) {
    EXPECT_EQ(ReadOne(closed.substr(0, size)).verdict.kind, Kind::kTorn) << size;
    EXPECT_EQ(ReadOne(closed.substr(0, size)).groups, groups) << size;
  }
  // The log goes on behind it: then it is a frame like any other.
  const std::string later = FrameText(kId, 4, kMulti, 3);
  SimulatedFileSystem disk;
  disk.SetContents("f", closed + later);
  LogReader reader(disk, Listed({"f"}));
  EXPECT_EQ(Drain(reader).groups.size(), 3U);
  EXPECT_FALSE(reader.states()[0].closed);
  changed = closed;
  changed[closed.size() - 20] ^= 1;
  EXPECT_EQ(ReadOne(changed + later).verdict.kind, Kind::kDamage);
  EXPECT_EQ(ReadOne(start + later).verdict.kind, Kind::kDamage);
  EXPECT_EQ(ReadOne(closed + FrameText(kId, 3, kSetA, 2)).verdict.kind, Kind::kDamage);
  EXPECT_EQ(ReadOne(start + FrameText(kId, 4, "", 2)).verdict.kind, Kind::kDamage);
}

// It says when the store was stopped, not how new what it holds is.
TEST(LogReaderTest, TheTimeOfAClosingFrameIsNoLimit) {
  const std::string closed =
      FileHeaderLine(kId) + FrameText(kId, 1, kSetA, 0, 1000) + FrameText(kId, 2, "", 1, 9000);
  EXPECT_EQ(ReadOne(closed, {.stop = LogPlace{"f", kFileHeaderBytes + 1}}).verdict.kind,
            Kind::kSound);
  const LogContents log = ReadOne(closed + FrameText(kId, 3, kSetB, 2, 10'000),
                                  {.stop = LogPlace{"f", kFileHeaderBytes + 1}});
  EXPECT_EQ(log.verdict.kind, Kind::kReachedTime);
  EXPECT_EQ(log.verdict.offset, closed.size());
  EXPECT_EQ(log.groups, Groups{"0:SET a 1"});
}

TEST(LogReaderTest, HeaderLines) {
  std::string text = FileHeaderLine(kId) + FrameText(kId, 1, kSetA);
  EXPECT_NE(ReadOne("#HF:v=2" + text.substr(7)).error.find("f: log format version 2"),
            std::string::npos);
  EXPECT_EQ(ReadOne("#HF:v=1,id=z" + text.substr(12)).verdict.kind, Kind::kDamage);
  EXPECT_EQ(ReadOne(text.substr(FileHeaderLine(kId).size())).verdict.kind, Kind::kDamage);
  SimulatedFileSystem disk;
  disk.SetContents("f", text);
  auto sources = Listed({"f"});
  sources[0].id = kId;
  LogReader right(disk, sources);
  EXPECT_EQ(Drain(right).verdict.kind, Kind::kSound);
  sources[0].id = kId2;
  LogReader wrong(disk, sources);
  EXPECT_EQ(Drain(wrong).verdict.kind, Kind::kDamage);
  for (const std::string& contents : {std::string(), std::string(50, '\0'), kSetA}) {
    disk.SetContents("f", contents);
    LogReader headless(disk, sources);
    EXPECT_EQ(Drain(headless).verdict.kind, Kind::kDamage);
  }
  // A file that was being made when the power went off holds nothing yet.
  sources[0].id = std::nullopt;
  sources[0].listed = false;
  for (const std::string& contents : {std::string(), std::string(50, '\0')}) {
    disk.SetContents("f", contents);
    LogReader unused(disk, sources);
    EXPECT_EQ(Drain(unused).verdict.kind, Kind::kSound);
  }
  for (const std::string& contents :
       {kSetA, FileHeaderLine(kId).substr(0, 20), FileHeaderLine(kId) + kSetA}) {
    disk.SetContents("f", contents);
    LogReader unused(disk, sources);
    EXPECT_EQ(Drain(unused).verdict.kind, Kind::kTorn);
  }
}

TEST(LogReaderTest, FramesWithMatchingChecksumsMustHoldWholeGroups) {
  const auto kind = [](const std::string& payload) {
    return ReadOne(FileHeaderLine(kId) + FrameText(kId, 1, payload)).verdict.kind;
  };
  EXPECT_EQ(kind(Resp({"SELECT", "1"}) + kSetA + Resp({"SELECT", "0"})), Kind::kSound);
  EXPECT_EQ(kind(Resp({"MULTI"}) + Resp({"EXEC"})), Kind::kSound);
  for (const std::string& payload :
       {Resp({"SELECT", "1"}) + kSetA, Resp({"MULTI"}) + kSetA, kSetA.substr(0, 8), kSetA + "*",
        Resp({"EXEC"}), Resp({"MULTI"}) + Resp({"MULTI"}), Resp({"SELECT", "x"}),
        Resp({"SELECT", "-1"}), Resp({"SELECT"}), kSetA + "#TS:1\r\n", std::string("garbage")}) {
    EXPECT_EQ(kind(payload), Kind::kDamage) << payload;
  }
}

TEST(LogReaderTest, PlainLogsOfRedis) {
  const std::string text = Resp({"SELECT", "2"}) + kSetA + "#TS:1700000000\r\n" + kMulti +
                           Resp({"multi"}) + "#TS:1700000001\r\n" + Resp({"select", "0"}) + kSetB +
                           Resp({"exec"}) + "# a remark\n" + kSetA;
  const LogContents log = ReadOne(text);
  EXPECT_EQ(log.groups, (Groups{"2:SET a 1", "2:INCR x;2:INCR y", "0:SET b 2", "0:SET a 1"}));
  EXPECT_EQ(log.verdict.kind, Kind::kSound);
  SimulatedFileSystem disk;
  disk.SetContents("f", text);
  LogReader reader(disk, Listed({"f"}));
  LogBatch batch;
  ASSERT_TRUE(*reader.Next(batch));
  EXPECT_EQ(batch.frames[batch.groups[0].frame].unix_ms, 0);
  EXPECT_EQ(batch.frames[batch.groups[1].frame].unix_ms, 1700000000000);
  EXPECT_EQ(batch.frames[0].number, 0U);
}

TEST(LogReaderTest, PlainLogsMayBeCutAnywhere) {
  const std::string whole = kSetA + kMulti;
  for (const std::string& group : {kMulti, Resp({"SET", "long", std::string(3000, 'x')})}) {
    const std::string text = whole + group;
    for (size_t size = whole.size() + 1; size < text.size(); size += size % 97 == 0 ? 50 : 1) {
      for (const std::string& tail :
           {std::string(), std::string(40, '\0'), std::string(4000, '\0')}) {
        const LogContents log = ReadOne(text.substr(0, size) + tail);
        ASSERT_EQ(log.verdict.kind, Kind::kTorn) << size << " " << log.verdict.Text();
        ASSERT_EQ(log.verdict.offset, whole.size());
        ASSERT_EQ(log.groups.size(), 2U);
      }
    }
  }
}

// Found by fuzzing: what follows a command of Redis's was judged by another rule where the command
// ended with a piece that was read. ReadOne compares with small pieces.
TEST(LogReaderTest, WhereAPieceEndsMakesNoDifferenceToTheVerdict) {
  for (const std::string& start : {std::string(), FileHeaderLine(kId) + FrameText(kId, 1, kSetA)}) {
    for (size_t length = 1; length < 3 * kMaxAnnotationBytes; ++length) {
      const std::string text = start + Resp({"SET", "k", std::string(length, 'v')});
      const LogVerdict damage = ReadOne(text + "1\r\nno command\r\n").verdict;
      ASSERT_EQ(damage.kind, Kind::kDamage) << length;
      ASSERT_EQ(damage.offset, text.size());
      ASSERT_EQ(ReadOne(text + std::string(300, '\0')).verdict.kind, Kind::kSound) << length;
      ASSERT_EQ(ReadOne(text + "1\r\n" + std::string(300, '\0')).verdict.kind, Kind::kDamage);
    }
  }
}

TEST(LogReaderTest, PlainLogsWithDamageInTheMiddleAreRefused) {
  EXPECT_EQ(ReadOne(kSetA + "xx" + kSetB).verdict.kind, Kind::kDamage);
  EXPECT_EQ(ReadOne(kSetA + std::string(30, '\0') + kSetB).verdict.kind, Kind::kDamage);
  EXPECT_EQ(ReadOne(kSetA + "*2\r\n$1\r\n").verdict.kind, Kind::kTorn);
  EXPECT_EQ(ReadOne(kSetA + "$3\r\nabc\r\n").verdict.kind, Kind::kDamage);
  // A damaged length swallows what follows: that is not the end of the file.
  std::string long_length = kSetA;
  long_length.replace(long_length.find("$1\r\n1"), 2, "$9999");
  const LogContents log = ReadOne(kSetA + long_length + kSetB + kSetB);
  EXPECT_EQ(log.verdict.kind, Kind::kDamage);
  EXPECT_EQ(log.verdict.offset, kSetA.size());
  EXPECT_EQ(ReadOne(kSetA + long_length).verdict.kind, Kind::kTorn);
  EXPECT_EQ(ReadOne(kSetA.substr(4)).verdict.kind, Kind::kDamage);
  SimulatedFileSystem disk;
  disk.SetContents("1", kSetA + "*1\r\n");
  disk.SetContents("2", kSetB);
  LogReader reader(disk, Listed({"1", "2"}));
  EXPECT_EQ(Drain(reader).verdict.kind, Kind::kDamage);
}

TEST(LogReaderTest, RedisMayHaveAppendedToOurFile) {
  const std::string ours = FileHeaderLine(kId) + FrameText(kId, 1, kSetA);
  const LogContents log = ReadOne(ours + Resp({"SELECT", "1"}) + kSetB + kMulti);
  EXPECT_EQ(log.groups, (Groups{"0:SET a 1", "1:SET b 2", "1:INCR x;1:INCR y"}));
  EXPECT_EQ(log.verdict.kind, Kind::kSound);
  const LogContents mixed = ReadOne(ours + kSetB + FrameText(kId, 2, kMulti) + kSetB);
  EXPECT_EQ(mixed.groups.size(), 4U);
  EXPECT_EQ(ReadOne(ours + kSetB + "*2\r\n$").verdict.kind, Kind::kTorn);
}

TEST(LogReaderTest, RdbIsNamed) {
  const LogContents log = ReadOne("REDIS0010\xfa");
  EXPECT_NE(log.error.find("f is an RDB file"), std::string::npos);
}

TEST(LogReaderTest, StopsAtAPlace) {
  const std::string text =
      FileHeaderLine(kId) + FrameText(kId, 1, kSetA, 0, 5000) + FrameText(kId, 2, kSetB, 0, 6000);
  const LogContents log = ReadOne(text, {.stop = LogPlace{"f", kFileHeaderBytes + 1}});
  EXPECT_EQ(log.verdict.kind, Kind::kReachedTime);
  EXPECT_EQ(log.groups.size(), 1U);
  EXPECT_EQ(log.verdict.offset, text.size() - FrameText(kId, 2, kSetB, 0, 6000).size());
  EXPECT_EQ(ReadOne(text, {.stop = LogPlace{"f", log.verdict.offset + 1}}).verdict.kind,
            Kind::kSound);
  const LogContents plain =
      ReadOne("#TS:5\r\n" + kSetA + "#TS:6\r\n" + kSetB, {.stop = LogPlace{"f", 1}});
  EXPECT_EQ(plain.groups.size(), 1U);
  EXPECT_EQ(plain.verdict.kind, Kind::kReachedTime);
}

TEST(LogReaderTest, GroupsLongerThanAPiece) {
  const std::string value(3 << 20, 'v');
  const std::string group =
      Resp({"MULTI"}) + Resp({"SET", "k", value}) + Resp({"SET", "l", value}) + Resp({"EXEC"});
  for (const std::string& text :
       {FileHeaderLine(kId) + FrameText(kId, 1, group) + FrameText(kId, 2, kSetA), group + kSetA}) {
    SimulatedFileSystem disk;
    disk.SetContents("f", text);
    LogReader reader(disk, Listed({"f"}), {.piece_bytes = 4096});
    const LogContents log = Drain(reader);
    EXPECT_EQ(log.verdict.kind, Kind::kSound);
    ASSERT_EQ(log.groups.size(), 2U);
    EXPECT_EQ(log.groups[0].size(), 2 * value.size() + 2 * 8 + 1);
  }
}

TEST(LogReaderTest, CommandsWithVeryManyArguments) {
  std::vector<std::string_view> args(5000, "element");
  args[0] = "RPUSH";
  std::string text;
  AppendRequest(text, args);
  SimulatedFileSystem disk;
  disk.SetContents("f", text + kSetA);
  LogReader reader(disk, Listed({"f"}));
  LogBatch batch;
  ASSERT_TRUE(*reader.Next(batch));
  ASSERT_EQ(batch.groups.size(), 2U);
  EXPECT_EQ(batch.Args(batch.commands[0]).size(), 5000U);
  EXPECT_EQ(batch.Args(batch.commands[1])[2], "1");
}

TEST(LogReaderTest, DeclaredLengthsReserveNoMemory) {
  const std::string header(
      FormatFrameHeader({.number = 1, .bytes = uint64_t{1} << 60}, kId).view());
  EXPECT_EQ(ReadOne(FileHeaderLine(kId) + header + kSetA).verdict.kind, Kind::kTorn);
  EXPECT_EQ(ReadOne("*3\r\n$3\r\nSET\r\n$4611686018427387904\r\nx").verdict.kind, Kind::kTorn);
  EXPECT_EQ(ReadOne("*2147483647\r\n$3\r\nSET\r\n").verdict.kind, Kind::kTorn);
}

TEST(LogReaderTest, FailingReadsAreErrorsNotVerdicts) {
  const std::string text = FileHeaderLine(kId) + FrameText(kId, 1, kSetA) + "torn";
  for (uint64_t n = 1;; ++n) {
    SimulatedFileSystem disk;
    disk.SetContents("f", text);
    disk.FailAt({.nth = n});
    LogReader reader(disk, Listed({"f"}));
    const LogContents log = Drain(reader);
    if (disk.FaultsRaised() == 0) break;
    EXPECT_NE(log.error, "") << n;
  }
}

TEST(LogReaderTest, FramesWrittenAgainAreTakenOnce) {
  SimulatedFileSystem disk;
  const std::string one = FileHeaderLine(kId) + FrameText(kId, 1, kSetA);
  const std::string again = FrameText(kId2, 2, kSetB, 1, 7) + FrameText(kId2, 3, kMulti, 1, 7);
  auto sources = Listed({"1", "2"});
  sources[1].listed = false;
  const auto read = [&](const std::string& old_tail, const std::string& rest) {
    disk.SetContents("1", one + old_tail);
    disk.SetContents("2", FileHeaderLine(kId2) + rest);
    LogReader reader(disk, sources);
    LogContents log = Drain(reader);
    EXPECT_EQ(reader.written_again().has_value(), log.verdict.kind == Kind::kSound);
    if (reader.written_again()) {
      EXPECT_EQ(reader.written_again()->offset, one.size());
    }
    return log;
  };
  const std::string old_tail = FrameText(kId, 2, kSetB, 1) + FrameText(kId, 3, kMulti, 1);
  const LogContents log = read(old_tail, again + FrameText(kId2, 4, kSetA, 3));
  EXPECT_EQ(log.groups, (Groups{"0:SET a 1", "0:SET b 2", "0:INCR x;0:INCR y", "0:SET a 1"}));
  EXPECT_EQ(log.verdict.kind, Kind::kSound);
  // Other bytes under the same number are no repetition.
  EXPECT_EQ(read(old_tail, FrameText(kId2, 2, kSetA, 1)).verdict.kind, Kind::kDamage);
  // Nor is something that was known to be synced.
  EXPECT_EQ(read(FrameText(kId, 2, kSetB, 1) + FrameText(kId, 3, kMulti, 2), again).verdict.kind,
            Kind::kDamage);
}

TEST(LogReaderTest, ARepetitionThatIsNotCompleteTakesNothingAway) {
  const std::string one = FileHeaderLine(kId) + FrameText(kId, 1, kSetA);
  const std::string tail = FrameText(kId, 2, kSetB, 1) + FrameText(kId, 3, kMulti, 1);
  const std::string two = FrameText(kId2, 2, kSetB, 1);
  const std::string three = FrameText(kId2, 3, kMulti, 1);
  const std::string broken = three.substr(0, three.size() - 5) + "xxxxx";
  const std::string by_redis = kSetA;
  for (const std::string& rest :
       {two, two + three.substr(0, 40), two + broken, two + std::string(99, '\0'),
        two + FrameText(kId2, 4, kSetA, 1)}) {
    SimulatedFileSystem disk;
    disk.SetContents("1", one + tail);
    disk.SetContents("2", FileHeaderLine(kId2) + rest);
    auto sources = Listed({"1", "2"});
    sources[1].listed = false;
    LogReader reader(disk, sources);
    const LogContents log = Drain(reader);
    EXPECT_EQ(log.groups, (Groups{"0:SET a 1", "0:SET b 2", "0:INCR x;0:INCR y"}));
    EXPECT_FALSE(reader.written_again());
    if (log.verdict.kind == Kind::kDamage) continue;
    const auto end = CutTornEnd(disk, reader);
    ASSERT_TRUE(end);
    EXPECT_EQ(disk.Contents("1"), one + tail);
    EXPECT_EQ(disk.Contents("2"), std::nullopt);
    EXPECT_EQ(end->next_frame, 4U);
  }
  // Nor does one of a file that Redis went on writing to since.
  SimulatedFileSystem disk;
  disk.SetContents("1", one + tail + by_redis);
  disk.SetContents("2", FileHeaderLine(kId2) + two + three);
  auto sources = Listed({"1", "2"});
  sources[1].listed = false;
  LogReader reader(disk, sources);
  EXPECT_EQ(Drain(reader).groups.size(), 4U);
  EXPECT_EQ(reader.verdict().kind, Kind::kTorn);
  ASSERT_TRUE(CutTornEnd(disk, reader));
  EXPECT_EQ(disk.Contents("1"), one + tail + by_redis);
}

// This compares what GroupText would show. Formatting millions of groups would take much longer.
bool HasSameCommands(const LogBatch& left, const LogGroup& left_group, const LogBatch& right,
                     const LogGroup& right_group) {
  if (left_group.command_count != right_group.command_count) return false;
  for (uint32_t i = 0; i < left_group.command_count; ++i) {
    const LogCommand& a = left.commands[left_group.first_command + i];
    const LogCommand& b = right.commands[right_group.first_command + i];
    if (a.database != b.database || a.arg_count != b.arg_count) return false;
    for (uint32_t arg = 0; arg < a.arg_count; ++arg) {
      if (left.args[a.first_arg + arg] != right.args[b.first_arg + arg]) return false;
    }
  }
  return true;
}

// Each byte in turn: reported, or (in what is not covered by a checksum: nothing) without effect.
// Sanitizers look at the code, not at every byte: some of them are enough there.
#ifdef HF_SANITIZED
constexpr size_t kByteStep = 11;
#else
constexpr size_t kByteStep = 1;
#endif

TEST(LogReaderTest, EveryChangedByteIsReportedOrHarmless) {
  std::string text = FileHeaderLine(kId);
  Groups groups;
  for (uint64_t number = 1; text.size() < 64 << 10; ++number) {
    const std::string key = "key" + std::to_string(number);
    text += FrameText(kId, number, Resp({"SET", key, std::string(number % 300, 'v')}) + kMulti,
                      number - 1, static_cast<UnixMs>(number));
    groups.push_back("0:SET " + key + " " + std::string(number % 300, 'v'));
    groups.push_back("0:INCR x;0:INCR y");
  }
  SimulatedFileSystem disk;
  disk.SetContents("intact", text);
  LogReader intact_reader(disk, Listed({"intact"}));
  LogBatch intact;
  ASSERT_TRUE(*intact_reader.Next(intact));
  ASSERT_EQ(intact.groups.size(), groups.size());
  for (size_t i = 0; i < groups.size(); ++i)
    ASSERT_EQ(GroupText(intact, intact.groups[i]), groups[i]);
  size_t torn = 0;
  for (size_t at = 0; at < text.size(); at += kByteStep) {
    std::string changed = text;
    changed[at] = static_cast<char>(changed[at] ^ (1 << (at % 8)));
    disk.SetContents("f", changed);
    LogReader reader(disk, Listed({"f"}));
    LogBatch batch;
    size_t count = 0;
    bool are_right = true;
    Result<bool> more = reader.Next(batch);
    for (; more && *more; more = reader.Next(batch)) {
      ASSERT_LE(count + batch.groups.size(), groups.size()) << at;
      for (const LogGroup& group : batch.groups) {
        if (!HasSameCommands(batch, group, intact, intact.groups[count++])) are_right = false;
      }
    }
    if (!more) continue;  // another format version: reported
    ASSERT_NE(reader.verdict().kind, Kind::kSound) << at;
    // What was handed out before is right, and damage is never taken for a torn end but in the
    // last frame, of which nobody says that it was synced.
    ASSERT_TRUE(are_right) << at;
    if (reader.verdict().kind == Kind::kTorn) {
      ++torn;
      ASSERT_EQ(count, groups.size() - 2) << at;
    }
  }
  EXPECT_LT(torn, 500U);
  EXPECT_GT(torn, 10U / kByteStep);
}

}  // namespace
}  // namespace holdfast::aof
