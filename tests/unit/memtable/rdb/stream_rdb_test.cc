// Streams in Redis's serial form, and as the commands that make them.
#include "memtable/rdb/stream_rdb.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "holdfast/random.h"
#include "memtable/rdb/stream_commands.h"
#include "memtable/stream/stream_groups.h"
#include "memtable/stream/stream_items.h"

namespace holdfast::memtable {
namespace {

const PageOrder kOrder = PageOrder::Of(ValueType::kStream, HashSeed());

std::unique_ptr<Collection> NewStream() { return Collection::Of(EmptyStreamRun(), kOrder); }

// 300 entries, some deleted; two groups, one with entries pending that are there or not.
std::unique_ptr<Collection> SampleStream() {
  auto object = NewStream();
  CollectionEditor stream(*object, kOrder);
  StreamHead head;
  for (uint64_t i = 1; i <= 300; ++i) {
    const std::string number = std::to_string(i);
    const std::string_view fields[] = {"n", number, i % 7 == 0 ? "odd" : "name", "text"};
    AppendEntry(stream, head, {i / 4 + 1, i}, fields, {});
  }
  for (const uint64_t i : {5, 6, 150}) EXPECT_TRUE(EraseEntry(stream, head, {i / 4 + 1, i}));
  head.max_deleted_id = {38, 150};
  SetHead(stream, head);
  StreamGroup group = AddGroup(stream, "g", {20, 77}, 76);
  StreamConsumer consumer = AddConsumer(stream, group, "a", 1000);
  consumer.active_ms = 900;
  for (uint64_t i = 1; i <= 76; ++i, ++group.pending, ++consumer.pending)
    PutPending(stream, group.number, {{i / 4 + 1, i}, 800, 1 + i % 2, consumer.number});
  AddConsumer(stream, group, "idle", 1001);
  PutConsumer(stream, consumer);
  PutGroup(stream, group);
  AddGroup(stream, "empty", {}, kUnknownReads);
  return object;
}

std::string Encoded(const Collection& stream, RdbType form = RdbType::kStreamListpacks3) {
  std::string bytes;
  EncodeStream(bytes, CollectionView(stream), form, true);
  return bytes;
}

Status DecodeStream(std::string_view bytes, Collection& stream) {
  CollectionEditor editor(stream, kOrder);
  RdbDecoder decoder(bytes.substr(1));
  return DecodeStream(static_cast<uint8_t>(bytes[0]), decoder, editor);
}

int64_t ActiveMs(const Collection& stream) {
  const CollectionView view(stream);
  return FindConsumer(view, FindGroup(view, "g")->number, "a")->active_ms;
}

TEST(StreamRdbTest, ComesBack) {
  const std::string bytes = Encoded(*SampleStream());
  auto read = NewStream();
  ASSERT_TRUE(DecodeStream(bytes, *read));
  EXPECT_EQ(Encoded(*read), bytes);
  EXPECT_EQ(ActiveMs(*read), 900);
  // An older form does not say when a consumer was active.
  auto older = NewStream();
  ASSERT_TRUE(DecodeStream(Encoded(*read, RdbType::kStreamListpacks2), *older));
  EXPECT_EQ(ActiveMs(*older), 1000);
}

// As redis-server 7.0 gives it: XADD s 1-1 a 1, XGROUP CREATE s g 0.
TEST(StreamRdbTest, IsRedisForm) {
  auto object = NewStream();
  CollectionEditor stream(*object, kOrder);
  StreamHead head;
  const std::string_view fields[] = {"a", "1"};
  AppendEntry(stream, head, {1, 1}, fields, {});
  SetHead(stream, head);
  AddGroup(stream, "g", {}, kUnknownReads);
  using std::string_literals::operator""s;
  const std::string wanted =
      "\x13\x01\x10\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x01"
      "\x1c\x1c\0\0\0\x0a\0\x01\x01\0\x01\x01\x01\x81\x61\x02\0\x01\x02\x01\0\x01\0\x01\x01\x01"
      "\x04\x01\xff"
      "\x01\x01\x01\x01\x01\0\0\x01\x01\x01g\0\0\x81\xff\xff\xff\xff\xff\xff\xff\xff\0\0"s;
  EXPECT_EQ(Encoded(*object, RdbType::kStreamListpacks2), wanted);
}

// Whatever is taken is a whole stream; nothing ends the process.
TEST(StreamRdbTest, DamageIsRefusedOrHarmless) {
  const std::string bytes = [] {
    std::string plain;
    EncodeStream(plain, CollectionView(*SampleStream()), RdbType::kStreamListpacks3, false);
    return plain;
  }();
  SeededRandom random(5);
  int refused = 0;
  for (int round = 0; round < 1000; ++round) {
    std::string damaged = bytes;
    const size_t at = 1 + random.Below(bytes.size() - 1);
    damaged[at] = static_cast<char>(damaged[at] ^ (1 + random.Below(255)));
    if (round % 3 == 0) damaged.resize(at);
    auto read = NewStream();
    if (!DecodeStream(damaged, *read)) {
      ++refused;
      continue;
    }
    CollectionView(*read).ForEachRun(
        [](std::string_view run) { ASSERT_TRUE(CheckRun(run, KindOf(ValueType::kStream))); });
    EXPECT_FALSE(Encoded(*read).empty());
  }
  EXPECT_GT(refused, 600);
}

TEST(StreamCommandsTest, MissingEntriesComeAndGo) {
  auto object = NewStream();
  CollectionEditor stream(*object, kOrder);
  StreamHead head;
  const std::string_view fields[] = {"a", "1"};
  for (uint64_t i = 1; i <= 5; ++i) AppendEntry(stream, head, {i, 0}, fields, {});
  for (const uint64_t i : {1, 2, 4}) EXPECT_TRUE(EraseEntry(stream, head, {i, 0}));
  head.max_deleted_id = {4, 0};
  SetHead(stream, head);
  StreamGroup group = AddGroup(stream, "g", {5, 0}, 5);
  StreamConsumer consumer = AddConsumer(stream, group, "c", 1);
  for (uint64_t i = 2; i <= 5; ++i, ++group.pending, ++consumer.pending)
    PutPending(stream, group.number, {{i, 0}, 7, 1 + i / 5, consumer.number});
  PutConsumer(stream, consumer);
  PutGroup(stream, group);
  std::vector<std::string> lines;
  ForEachStreamCommand("s", CollectionView(*object), [&](std::span<const std::string_view> args) {
    std::string& line = lines.emplace_back();
    for (const std::string_view arg : args) line += std::string(arg) + " ";
  });
  const std::vector<std::string> wanted = {
      "XADD s 2-0 x y ",
      "XADD s 3-0 a 1 ",
      "XADD s 4-0 x y ",
      "XADD s 5-0 a 1 ",
      "XGROUP CREATE s g 5-0 ENTRIESREAD 5 ",
      "XGROUP CREATECONSUMER s g c ",
      "XCLAIM s g c 0 2-0 3-0 4-0 TIME 7 RETRYCOUNT 1 JUSTID FORCE ",
      "XCLAIM s g c 0 5-0 TIME 7 RETRYCOUNT 2 JUSTID FORCE ",
      "XDEL s 4-0 ",
      "XTRIM s MAXLEN 2 ",
      "XSETID s 5-0 ENTRIESADDED 5 MAXDELETEDID 4-0 ",
      "XGROUP SETID s g 5-0 ENTRIESREAD 5 "};
  EXPECT_EQ(lines, wanted);
}

}  // namespace
}  // namespace holdfast::memtable
