// RDB files through the log reader, as recovery and aof-check see them.
#include "snapshot/rdb/rdb_preamble.h"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "aof/check/checker.h"
#include "aof/read/log_recovery.h"
#include "memtable/rdb/stream_rdb.h"
#include "memtable/stream/stream_groups.h"
#include "snapshot/rdb/rdb_reader.h"
#include "tests/sim/simulated_file_system.h"
#include "tests/unit/aof/check/recorded_replay.h"
#include "tests/unit/aof/log_text.h"
#include "tests/unit/snapshot/rdb/rdb_text.h"

namespace holdfast::snapshot {
namespace {

using aof::LogBatch;
using aof::LogContents;
using aof::LogReader;
using aof::LogSource;
using aof::Resp;
using Groups = std::vector<std::string>;
using memtable::ValueType;
using Kind = aof::LogVerdict::Kind;
using sim::SimulatedFileSystem;

const std::string kRdb =
    RdbText().Select(0).String("a", "1").Select(3).ExpireMs(5000).String("b", "two").End();
const Groups kRdbGroups = {"0:SET a 1", "3:SET b two PXAT 5000"};
const std::string kSetC = Resp({"SET", "c", "3"});

LogContents ReadFiles(SimulatedFileSystem& disk, std::vector<LogSource> sources,
                      const RdbReadOptions& options = {}) {
  LogReader reader(disk, std::move(sources), {.open_preamble = RdbPreambles(options)});
  return Drain(reader);
}

LogContents ReadFile(std::string_view text, const RdbReadOptions& options = {}) {
  SimulatedFileSystem disk;
  disk.SetContents("f", text);
  return ReadFiles(disk, {{"f", false, true, std::nullopt}}, options);
}

TEST(RdbPreambleTest, KeysComeAsCommands) {
  const LogContents log = ReadFile(kRdb);
  EXPECT_EQ(log.groups, kRdbGroups);
  EXPECT_EQ(log.verdict.kind, Kind::kSound);
}

TEST(RdbPreambleTest, CommandsMayFollow) {
  const LogContents log = ReadFile(kRdb + kSetC + Resp({"MULTI"}) + kSetC);
  EXPECT_EQ(log.groups, (Groups{kRdbGroups[0], kRdbGroups[1], "0:SET c 3"}));
  EXPECT_EQ(log.verdict.Text(),
            fmt::format("torn end of f at offset {}: the file ends inside a command or transaction",
                        kRdb.size() + kSetC.size()));
  EXPECT_EQ(ReadFile(kRdb + std::string(300, '\0')).verdict.kind, Kind::kSound);
  EXPECT_EQ(ReadFile(kRdb + "garbage").verdict.kind, Kind::kDamage);
  EXPECT_EQ(ReadFile(kRdb + kRdb).verdict.kind, Kind::kDamage);
}

TEST(RdbPreambleTest, TheLogGoesOnInTheNextFile) {
  SimulatedFileSystem disk;
  disk.SetContents("1.base.rdb", kRdb);
  disk.SetContents("1.incr.aof", kSetC);
  disk.SetContents("2.incr.aof", aof::FileHeaderLine(7) + aof::FrameText(7, 1, kSetC));
  LogReader reader(disk,
                   {{"1.base.rdb", true, true, std::nullopt},
                    {"1.incr.aof", false, true, std::nullopt},
                    {"2.incr.aof", false, false, std::nullopt}},
                   {.open_preamble = RdbPreambles()});
  const LogContents log = Drain(reader);
  EXPECT_EQ(log.groups, (Groups{kRdbGroups[0], kRdbGroups[1], "0:SET c 3", "0:SET c 3"}));
  EXPECT_EQ(log.verdict.kind, Kind::kSound);
  EXPECT_EQ(reader.states()[0].preamble, "RDB version 10, checksum right");
  EXPECT_EQ(reader.states()[0].end, kRdb.size());
  EXPECT_EQ(reader.next_frame(), 2U);
  EXPECT_EQ(reader.bytes_read(), kRdb.size() + kSetC.size() + aof::FrameText(7, 1, kSetC).size());
}

// Only where a log begins.
TEST(RdbPreambleTest, ElsewhereItIsDamage) {
  SimulatedFileSystem disk;
  disk.SetContents("1", kSetC);
  disk.SetContents("2", kRdb);
  EXPECT_EQ(ReadFiles(disk, {{"1", false, true, std::nullopt}, {"2", false, true, std::nullopt}})
                .verdict.kind,
            Kind::kDamage);
  EXPECT_EQ(ReadFiles(disk, {{"1", false, true, std::nullopt}, {"2", false, false, std::nullopt}})
                .verdict.kind,
            Kind::kTorn);
  // The manifest says that it is one of ours.
  EXPECT_EQ(ReadFiles(disk, {{"2", true, true, 77}}).verdict.kind, Kind::kDamage);
}

TEST(RdbPreambleTest, EveryCutAndEveryChangedByteIsDamage) {
  for (size_t at = 5; at < kRdb.size(); ++at) {
    std::string changed = kRdb;
    changed[at] = static_cast<char>(changed[at] ^ 0x21);
    for (const std::string& text : {kRdb.substr(0, at), changed}) {
      const LogContents log = ReadFile(text);
      EXPECT_TRUE(!log.error.empty() || log.verdict.kind == Kind::kDamage) << at;
    }
    EXPECT_LE(ReadFile(kRdb.substr(0, at)).verdict.offset, at);
  }
  const LogContents cut = ReadFile(kRdb.substr(0, kRdb.size() - 3));
  EXPECT_EQ(
      cut.verdict.Text(),
      fmt::format("damage in f at offset {}: 8 bytes should follow at offset {}, but the file "
                  "ends at {}",
                  kRdb.size() - 9, kRdb.size() - 8, kRdb.size() - 3));
}

TEST(RdbPreambleTest, WhatCannotBeKeptIsNamedWithItsFile) {
  const LogContents log = ReadFile(RdbText().String("a", "1").Byte(7).Text("q").End());
  EXPECT_EQ(log.error,
            "f at offset 14: the key 'q' of database 0 is a module, which is not supported yet");
}

// ---- collections

std::vector<std::string> Numbered(int count, size_t size = 0) {
  std::vector<std::string> names;
  for (int i = 0; i < count; ++i) {
    std::string name = std::to_string(i);
    if (name.size() < size) name.append(size - name.size(), 'x');
    names.push_back(std::move(name));
  }
  return names;
}

TEST(RdbPreambleTest, CollectionsComeAsCommandsToo) {
  RdbText text;
  text.Select(2).Value("l", CollectionBody(ValueType::kList, {"b", "a"}));
  text.ExpireMs(5000).Value("s", CollectionBody(ValueType::kSet, {"c"}));
  text.ExpireMs(-7).Value("h", CollectionBody(ValueType::kHash, {"f", "g"}));
  text.Value("z",
             "\x03\x04\x01"
             "a\x13"
             "0.10000000000000001\x01"
             "b\x05"
             "1e+30\x01"
             "c\xff\x01"
             "d\x01"
             "7");
  text.String("k", "v");
  RdbCounts counts;
  const LogContents log = ReadFile(text.End(), {.counts = &counts});
  EXPECT_EQ(log.groups,
            (Groups{"2:RPUSH l b a", "2:SADD s c", "2:PEXPIREAT s 5000", "2:HSET h f f g g",
                    "2:PEXPIREAT h 1", "2:ZADD z 0.1 a 1e+30 b -inf c 7 d", "2:SET k v"}));
  EXPECT_EQ(log.verdict.kind, Kind::kSound);
  EXPECT_EQ(counts.loaded, 5U);
}

// A table as redis-server 7.4 writes it, and a listpack of its release candidate.
TEST(RdbPreambleTest, TimesOfFieldsComeBehindThem) {
  using std::string_literals::operator""s;
  RdbText text("0012");
  text.ExpireMs(9000).Value("h",
                            "\x18\xe8\x03\0\0\0\0\0\0"s
                            "\x03\x01\x01"s
                            "a\x01"s
                            "1\0\x01"s
                            "b\x01"s
                            "2\x06\x01"s
                            "c\x01"s
                            "3"s);
  text.Value("p",
             "\x17\x0f\x0f\0\0\0\x03\0\x81"s
             "f\x02\x81"s
             "v\x02\x07\x01\xff"s);
  EXPECT_EQ(ReadFile(text.End()).groups,
            (Groups{"0:HSET h a 1 b 2 c 3", "0:HPEXPIREAT h 1000 FIELDS 1 a",
                    "0:HPEXPIREAT h 1005 FIELDS 1 c", "0:PEXPIREAT h 9000", "0:HSET p f v",
                    "0:HPEXPIREAT p 7 FIELDS 1 f"}));
}

// Up to 64 items, or 64 KiB, or one item that is longer.
TEST(RdbPreambleTest, CollectionsComeInPieces) {
  const auto items_by_command = [](std::string_view body) {
    const LogContents log = ReadFile(RdbText().ExpireMs(9).Value("k", body).End());
    EXPECT_EQ(log.verdict.kind, Kind::kSound);
    std::vector<size_t> items;
    for (const std::string& group : log.groups)
      items.push_back(static_cast<size_t>(std::ranges::count(group, ' ')) - 1);
    return items;
  };
  using Counts = std::vector<size_t>;
  const auto list = [](int count, size_t size) {
    return CollectionBody(ValueType::kList, Numbered(count, size));
  };
  EXPECT_EQ(items_by_command(list(64, 0)), (Counts{64, 1}));
  EXPECT_EQ(items_by_command(list(150, 0)), (Counts{64, 64, 22, 1}));
  EXPECT_EQ(items_by_command(list(5, 32'768)), (Counts{2, 2, 1, 1}));
  EXPECT_EQ(items_by_command(list(3, 32'769)), (Counts{1, 1, 1, 1}));
  EXPECT_EQ(items_by_command(list(2, 100'000)), (Counts{1, 1, 1}));
  for (const bool large : {false, true}) {
    EXPECT_EQ(items_by_command(CollectionBody(ValueType::kHash, Numbered(65), large)),
              (Counts{128, 2, 1}));
  }
}

// In bounded batches, from which the whole collection can be put together again.
TEST(RdbPreambleTest, NoBatchHoldsALargeCollection) {
  const struct {
    ValueType type;
    int items;
    size_t item_bytes;
    size_t key_bytes;
  } cases[] = {{ValueType::kList, 200'000, 0, 3},         {ValueType::kHash, 100'000, 0, 3},
               {ValueType::kSortedSet, 50'000, 100, 3},   {ValueType::kSet, 1'000, 5'000, 3},
               {ValueType::kList, 5'000, 1'000, 200'000}, {ValueType::kHash, 5'000, 0, 1'500'000}};
  for (const auto& [type, items, item_bytes, key_bytes] : cases) {
    const std::vector<std::string> names = Numbered(items, item_bytes);
    const std::string key(key_bytes, 'k');
    SimulatedFileSystem disk;
    disk.SetContents("f", RdbText().Value(key, CollectionBody(type, names, true)).End());
    LogReader reader(disk, {{"f", false, true, std::nullopt}}, {.open_preamble = RdbPreambles()});
    LogBatch batch;
    std::vector<std::string> found;
    size_t batches = 0;
    for (; *reader.Next(batch); ++batches) {
      EXPECT_LE(batch.held_bytes(), 2'500'000 + key_bytes);
      EXPECT_LE(batch.args.size(), 90'000U);
      for (const aof::LogCommand& command : batch.commands) {
        const auto args = batch.Args(command);
        EXPECT_TRUE(args[1] == key);
        const size_t step = type == ValueType::kHash || type == ValueType::kSortedSet ? 2 : 1;
        for (size_t i = type == ValueType::kSortedSet ? 3 : 2; i < args.size(); i += step)
          found.emplace_back(args[i]);
      }
    }
    EXPECT_EQ(reader.verdict().kind, Kind::kSound);
    if (type == ValueType::kSortedSet) std::ranges::reverse(found);
    EXPECT_TRUE(found == names);
    // A long key does not come again every few items.
    EXPECT_EQ(batches == 1, key_bytes > 1'000'000);
    EXPECT_LT(batches, 20U);
  }
}

TEST(RdbPreambleTest, ExpiredCollectionsAreLeftOut) {
  RdbText text;
  const std::string list = CollectionBody(ValueType::kList, Numbered(200));
  text.ExpireMs(999)
      .Value("gone", list)
      .ExpireMs(1001)
      .Value("there", CollectionBody(ValueType::kList, {"a"}));
  text.ExpireMs(998).Value("gone too", list);
  RdbCounts counts;
  const LogContents log = ReadFile(text.End(), {.drop_expired_at_ms = 1000, .counts = &counts});
  EXPECT_EQ(log.groups, (Groups{"0:RPUSH there a", "0:PEXPIREAT there 1001"}));
  EXPECT_EQ(counts.expired, 2U);
  EXPECT_EQ(counts.loaded, 1U);
}

TEST(RdbPreambleTest, DamageInACollectionIsNamedWithItsKey) {
  RdbText text;
  text.String("a", "1").Value("k",
                              "\x01\x02\x01"
                              "a\xc9");
  EXPECT_EQ(
      ReadFile(text.End()).verdict.Text(),
      "damage in f at offset 14: the key 'k' of database 0: a string has an unknown encoding");
}

TEST(RdbPreambleTest, ExpiredKeysAreLeftOutOfADumpAlone) {
  for (const bool base : {false, true}) {
    RdbText text;
    text.Aux("aof-base", base ? "1" : "0");
    text.ExpireMs(999).String("a", "1").ExpireMs(1000).String("b", "1").ExpireMs(1001).String("c",
                                                                                              "1");
    text.ExpireMs(-7).String("d", "1").String("e", "1");
    RdbCounts counts;
    const LogContents log = ReadFile(text.End(), {.drop_expired_at_ms = 1000, .counts = &counts});
    const Groups all = {"0:SET a 1 PXAT 999", "0:SET b 1 PXAT 1000", "0:SET c 1 PXAT 1001",
                        "0:SET d 1 PXAT 1", "0:SET e 1"};
    EXPECT_EQ(log.groups, base ? all : (Groups{all[2], all[4]}));
    EXPECT_EQ(counts.expired, base ? 0U : 3U);
    EXPECT_EQ(counts.loaded, log.groups.size());
    EXPECT_EQ(ReadFile(text.End()).groups, all);
  }
}

// Memory for a batch is bounded by bytes and by keys; nothing is lost between batches.
TEST(RdbPreambleTest, BatchesAreBounded) {
  RdbText text;
  Groups expected;
  for (int i = 0; i < 40'000; ++i) text.String("", "");
  for (size_t size : {4096UL, 4097UL, 700'000UL, 700'000UL, 3'000'000UL, 10UL}) {
    for (int i = 0; i < 3; ++i) text.String(std::string(size, 'k'), std::string(size, 'v'), false);
  }
  SimulatedFileSystem disk;
  disk.SetContents("f", text.End());
  LogReader reader(disk, {{"f", false, true, std::nullopt}}, {.open_preamble = RdbPreambles()});
  LogBatch batch;
  size_t groups = 0;
  uint64_t bytes = 0;
  while (*reader.Next(batch)) {
    groups += batch.groups.size();
    EXPECT_LE(batch.groups.size(), 16'384U);
    EXPECT_LE(batch.held_bytes(), 8'000'000U);
    for (const aof::LogCommand& command : batch.commands) {
      EXPECT_EQ(batch.Args(command)[1].size(), batch.Args(command)[2].size());
      bytes += batch.Args(command)[1].size();
    }
  }
  EXPECT_EQ(groups, 40'018U);
  EXPECT_EQ(bytes, 3U * (4096 + 4097 + 700'000 + 700'000 + 3'000'000 + 10));
  EXPECT_EQ(reader.verdict().kind, Kind::kSound);
}

// ---- aof-check

class TestConsole final : public aof::CheckConsole {
 public:
  void Print(std::string_view line) override { (text += line) += '\n'; }
  void PrintError(std::string_view line) override { (text += line) += '\n'; }
  void Progress(uint64_t done_bytes, uint64_t all_bytes) override {
    EXPECT_LE(done_bytes, all_bytes);
  }
  bool Confirm(const std::string&) override {
    asked = true;
    return true;
  }
  bool Says(std::string_view part) const { return text.find(part) != std::string::npos; }

  std::string text;
  std::string replayed;
  bool asked = false;
};

int Check(SimulatedFileSystem& disk, std::initializer_list<std::string_view> args,
          TestConsole& console) {
  aof::RecordedReplay replay(disk);
  const int code = aof::RunAofCheck(disk, {args.begin(), args.size()}, console, RdbPreambles(),
                                    aof::OpenNoCheckpoint, {}, {.replay = &replay});
  console.replayed = replay.recorded();
  return code;
}

constexpr std::string_view kManifest =
    "file a.aof.1.base.rdb seq 1 type b\nfile a.aof.1.incr.aof seq 1 type i\n";

TEST(RdbCheckTest, ADumpByItselfAndInADirectory) {
  SimulatedFileSystem disk;
  disk.SetContents("/d/dump.rdb", kRdb);
  for (const char* path : {"/d/dump.rdb", "/d"}) {
    TestConsole console;
    EXPECT_EQ(Check(disk, {"--stats", path}, console), aof::kCheckSound) << console.text;
    EXPECT_TRUE(console.Says("2 commands, RDB version 10, checksum right")) << console.text;
  }
  TestConsole console;
  EXPECT_EQ(Check(disk, {"--export", "/out", "/d"}, console), aof::kCheckSound);
  EXPECT_EQ(console.replayed, "|0:SET a 1|3:SET b two PXAT 5000");
}

// Returns a stream with one entry, which is pending, as an RDB file holds it.
std::string StreamWithValueOf(size_t bytes) {
  const auto order = memtable::PageOrder::Of(ValueType::kStream, {});
  const auto object = memtable::Collection::Of(memtable::EmptyStreamRun(), order);
  memtable::CollectionEditor stream(*object, order);
  memtable::StreamHead head;
  const std::string value(bytes, 'v');
  const std::string_view fields[] = {"f", value};
  memtable::AppendEntry(stream, head, {3, 0}, fields, {});
  memtable::SetHead(stream, head);
  memtable::StreamGroup group = memtable::AddGroup(stream, "g", {3, 0}, 1);
  memtable::StreamConsumer consumer = memtable::AddConsumer(stream, group, "c", 1);
  memtable::PutPending(stream, group.number, {.id = {3, 0}, .consumer = consumer.number});
  group.pending = consumer.pending = 1;
  memtable::PutConsumer(stream, consumer);
  memtable::PutGroup(stream, group);
  std::string body;
  memtable::EncodeStream(body, stream.view(), memtable::RdbType::kStreamListpacks3, true);
  return body;
}

TEST(RdbCheckTest, AStreamIsOneKeyAndNoWrite) {
  for (const size_t bytes : {size_t{1}, size_t{RdbReader::kSmallStreamBytes}}) {
    const std::string body = StreamWithValueOf(bytes);
    SimulatedFileSystem disk;
    disk.SetContents("/dump.rdb", RdbText().Value("s", body).ExpireMs(5000).Value("t", body).End());
    TestConsole console;
    ASSERT_EQ(Check(disk, {"--stats", "/dump.rdb"}, console), aof::kCheckSound) << console.text;
    EXPECT_TRUE(console.Says(bytes == 1 ? "  RESTORE" : "  XCLAIM")) << console.text;
    EXPECT_TRUE(console.Says(" 2  stream keys, 1 of them with a time to live")) << console.text;
    EXPECT_FALSE(console.Says("the biggest writes")) << console.text;
  }
}

TEST(RdbCheckTest, DamageInABaseIsNamedAndNeverCut) {
  SimulatedFileSystem disk;
  disk.SetContents("/d/l/a.aof.manifest", kManifest);
  disk.SetContents("/d/l/a.aof.1.incr.aof", kSetC);
  std::string damaged = kRdb;
  damaged[kRdb.size() - 12] ^= 1;
  disk.SetContents("/d/l/a.aof.1.base.rdb", damaged);
  disk.SetContents("/alone/appendonly.aof", damaged);
  TestConsole console;
  EXPECT_EQ(Check(disk, {"/d"}, console), aof::kCheckDamaged);
  EXPECT_TRUE(console.Says("damage in /d/l/a.aof.1.base.rdb at offset ")) << console.text;
  EXPECT_TRUE(console.Says("the checksum of the file is ")) << console.text;
  const auto before = disk.operations();
  for (const char* path : {"/d", "/d/l/a.aof.1.base.rdb", "/alone"}) {
    TestConsole fix;
    EXPECT_EQ(Check(disk, {"--fix", path}, fix), aof::kCheckFailed) << fix.text;
    EXPECT_TRUE(fix.Says("a damaged RDB file cannot be repaired")) << fix.text;
    EXPECT_FALSE(fix.asked);
  }
  EXPECT_EQ(disk.operations(), before);
  TestConsole no_export;
  EXPECT_EQ(Check(disk, {"--export", "/out", "/d"}, no_export), aof::kCheckDamaged);
  EXPECT_EQ(disk.Contents("/out"), std::nullopt);
}

TEST(RdbCheckTest, ATornEndBehindABaseIsCut) {
  SimulatedFileSystem disk;
  disk.SetContents("/d/l/a.aof.manifest", kManifest);
  disk.SetContents("/d/l/a.aof.1.base.rdb", kRdb);
  disk.SetContents("/d/l/a.aof.1.incr.aof", kSetC + "*2\r\n$3\r\n");
  disk.SetContents("/alone/appendonly.aof", kRdb + kSetC + "*2\r\n");
  TestConsole console;
  EXPECT_EQ(Check(disk, {"--fix", "/d"}, console), aof::kCheckSound) << console.text;
  EXPECT_EQ(disk.Contents("/d/l/a.aof.1.base.rdb"), kRdb);
  EXPECT_EQ(disk.Contents("/d/l/a.aof.1.incr.aof"), kSetC);
  EXPECT_EQ(Check(disk, {"--fix", "/alone"}, console), aof::kCheckSound) << console.text;
  EXPECT_EQ(disk.Contents("/alone/appendonly.aof"), kRdb + kSetC);
}

}  // namespace
}  // namespace holdfast::snapshot
