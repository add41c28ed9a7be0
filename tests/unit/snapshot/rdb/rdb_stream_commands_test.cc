// Large streams of an RDB file, which the reader gives as commands.
#include "snapshot/rdb/rdb_stream_commands.h"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "snapshot/rdb/rdb_reader.h"
#include "tests/sim/simulated_file_system.h"
#include "tests/unit/snapshot/rdb/rdb_text.h"

namespace holdfast::snapshot {
namespace {

using Ids = std::vector<uint64_t>;
using Lines = std::vector<std::string>;

// The entries 3-0 and 5-0, without the number of groups. The first entry makes the stream large.
RdbText StreamEntries() {
  const auto order = memtable::PageOrder::Of(memtable::ValueType::kStream, {});
  const auto object = memtable::Collection::Of(memtable::EmptyStreamRun(), order);
  memtable::CollectionEditor stream(*object, order);
  memtable::StreamHead head;
  const std::string long_value(RdbReader::kSmallStreamBytes, 'v');
  const std::string_view fields[] = {"a", long_value, "b", "1"};
  memtable::AppendEntry(stream, head, {3, 0}, std::span(fields).first(2), {});
  memtable::AppendEntry(stream, head, {5, 0}, std::span(fields).last(2), {});
  memtable::SetHead(stream, head);
  std::string body;
  memtable::EncodeStream(body, stream.view(), memtable::RdbType::kStreamListpacks3, true);
  body.pop_back();
  return RdbText().Value("s", body);
}

std::string RawId(uint64_t ms) { return LittleEndian(ms << 56, 8) + LittleEndian(0, 8); }

struct Consumer {
  std::string name;
  Ids ids = {};
  int64_t active_ms = 80;
};

// The entry n-0 was delivered n times, last at the time 10 * n. Each consumer was seen at 90.
void AddGroup(RdbText& text, const Ids& pending, const std::vector<Consumer>& consumers) {
  text.Text("g").Length(5).Length(0).Length(2).Length(pending.size());
  for (const uint64_t ms : pending) text.Bytes(RawId(ms) + LittleEndian(10 * ms, 8)).Length(ms);
  text.Length(consumers.size());
  for (const Consumer& consumer : consumers) {
    text.Text(consumer.name).Bytes(LittleEndian(90, 8));
    text.Bytes(LittleEndian(static_cast<uint64_t>(consumer.active_ms), 8));
    text.Length(consumer.ids.size());
    for (const uint64_t ms : consumer.ids) text.Bytes(RawId(ms));
  }
}

std::string FileOf(const Ids& pending, const std::vector<Consumer>& consumers, int groups = 1) {
  RdbText text = StreamEntries();
  text.Length(groups);
  for (int i = 0; i < groups; ++i) AddGroup(text, pending, consumers);
  return text.End();
}

// Arguments are cut short, and a command that has a time ends with it.
Result<Lines> CommandsOf(const std::string& bytes) {
  sim::SimulatedFileSystem disk;
  disk.SetContents("f", bytes);
  const auto file = HF_TRY(disk.Open("f", {}));
  const auto reader = HF_TRY(RdbReader::Open(*file, bytes.size()));
  Lines lines;
  for (RdbEntry entry; HF_TRY(reader->Next(entry));) {
    RdbStreamCommands* stream = reader->large_stream();
    while (stream != nullptr && HF_TRY(stream->Next())) {
      std::string& line = lines.emplace_back();
      for (const std::string_view arg : stream->args()) line += fmt::format("{:.14} ", arg);
      line.pop_back();
      if (stream->now_ms() != 0) line += fmt::format(" @{}", stream->now_ms());
    }
  }
  return lines;
}

TEST(RdbStreamCommandsTest, EntriesAreClaimedAsTheyCome) {
  const auto lines = CommandsOf(FileOf(
      {2, 3, 4, 5}, {{"a", {3, 4}}, {"b", {2, 5}, 45}, {"new", {}, memtable::kNeverActive}}));
  ASSERT_TRUE(lines) << lines.error().message;
  const Lines wanted = {"XADD s 0-1 x y",
                        "XGROUP CREATE s g 5-0 ENTRIESREAD 2",
                        "XGROUP CREATECONSUMER s g a",
                        "XCLAIM s g a 0 0-1 JUSTID FORCE @80",
                        "XGROUP CREATECONSUMER s g b",
                        "XCLAIM s g b 0 0-1 JUSTID FORCE @45",
                        "XGROUP CREATECONSUMER s g new",
                        "XACK s g 0-1",
                        "XTRIM s MAXLEN 0",
                        "XSETID s 0-0",
                        "XADD s 2-0 x y",
                        "XCLAIM s g b 0 2-0 JUSTID FORCE TIME 20 RETRYCOUNT 2 @45",
                        "XTRIM s MAXLEN 0",
                        "XADD s 3-0 a vvvvvvvvvvvvvv",
                        "XCLAIM s g a 0 3-0 JUSTID FORCE TIME 30 RETRYCOUNT 3 @80",
                        "XADD s 4-0 x y",
                        "XCLAIM s g a 0 4-0 JUSTID FORCE TIME 40 RETRYCOUNT 4 @80",
                        "XDEL s 4-0",
                        "XADD s 5-0 b 1",
                        "XCLAIM s g b 0 5-0 JUSTID FORCE TIME 50 RETRYCOUNT 5 @50",
                        "XCLAIM s g a 0 0-0 JUSTID @90",
                        "XCLAIM s g b 0 0-0 JUSTID @90",
                        "XCLAIM s g new 0 0-0 JUSTID @90",
                        "XSETID s 5-0 ENTRIESADDED 2 MAXDELETEDID 0-1"};
  EXPECT_EQ(*lines, wanted);
}

TEST(RdbStreamCommandsTest, GroupsThatContradictThemselvesAreRefused) {
  const auto expect_refused = [](const std::string& bytes, std::string_view reason) {
    const auto lines = CommandsOf(bytes);
    ASSERT_FALSE(lines) << reason;
    EXPECT_EQ(lines.error().code, ErrorCode::kCorruption);
    EXPECT_TRUE(lines.error().message.starts_with("the key 's' of database 0: "));
    EXPECT_TRUE(lines.error().message.contains(reason)) << lines.error().message;
  };
  expect_refused(FileOf({}, {}, 2), "duplicate consumer group");
  expect_refused(FileOf({}, {{"a"}, {"a"}}), "duplicate consumer");
  expect_refused(FileOf({3, 3}, {{"a", {3, 3}}}), "duplicate pending entry");
  expect_refused(FileOf({5, 3}, {{"a", {5, 3}}}), "out of order");
  expect_refused(FileOf({0}, {{"a", {0}}}), "out of order");
  expect_refused(FileOf({3, 5}, {{"a", {3}}}), "belongs to no consumer");
  expect_refused(FileOf({3, 5}, {{"a", {5}}}), "belongs to no consumer");
  expect_refused(FileOf({3}, {{"a", {3, 5}}}), "not pending");
  expect_refused(FileOf({3, 5}, {{"a", {3, 5}}, {"b", {3}}}), "belongs to another consumer");
}

// Without a checksum, only the checks of the stream can notice damage.
TEST(RdbStreamCommandsTest, DamageIsRefusedOrHarmless) {
  std::string bytes = FileOf({2, 3, 4, 5}, {{"a", {3, 4}}, {"b", {2, 5}}});
  bytes.replace(bytes.size() - 8, 8, 8, '\0');
  ASSERT_TRUE(CommandsOf(bytes));
  int refused = 0;
  for (size_t at = bytes.size() - 300; at < bytes.size() - 9; ++at) {
    std::string damaged = bytes;
    damaged[at] = static_cast<char>(damaged[at] ^ (1 << at % 8));
    refused += CommandsOf(damaged) ? 0 : 1;
  }
  EXPECT_GT(refused, 150);
}

}  // namespace
}  // namespace holdfast::snapshot
