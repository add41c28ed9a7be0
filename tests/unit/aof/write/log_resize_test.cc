// The log's ring changes its size while it is in use.
#include <gtest/gtest.h>

#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "aof/write/log_ring.h"
#include "aof/write/log_writer.h"
#include "tests/unit/aof/log_fixture.h"

namespace holdfast::aof {
namespace {

constexpr uint64_t kSmallRing = LogRing::kMinBytes;
constexpr uint64_t kLargeRing = 8 * LogRing::kMinBytes;

std::string BytesBetween(LogRing& ring, LogPosition from, LogPosition to) {
  std::vector<ByteView> parts;
  ring.Gather(from, to, parts);
  std::string bytes;
  for (const ByteView part : parts) bytes += part;
  return bytes;
}

// Some of these can be copied into the large ring but not into the small one.
std::string NumberedRecord(size_t writer, size_t number) {
  return "<" + std::to_string(writer) + ":" + std::to_string(number) +
         std::string(number * 37 % 600, static_cast<char>('a' + number % 26)) + ">";
}

TEST(LogResizeTest, AnEmptyRingChangesAtOnce) {
  LogRing ring(kLargeRing);
  LogSlot& slot = ring.BorrowSlot();
  while (ring.tail() < kLargeRing) ring.Release(ring.Append(slot, NumberedRecord(0, 5)));
  EXPECT_EQ(ring.TouchedBytes(), kLargeRing);
  ring.Resize(kSmallRing + 1);
  EXPECT_FALSE(ring.Draining());
  EXPECT_EQ(ring.capacity(), kSmallRing);
  EXPECT_EQ(ring.TouchedBytes(), 0u);
  EXPECT_EQ(ring.full_at(), ring.tail() + kSmallRing / 4 * 3);
  ring.Resize(kLargeRing);
  EXPECT_EQ(ring.full_at(), ring.tail() + kLargeRing / 4 * 3);
  ring.ReturnSlot(slot);
}

TEST(LogResizeTest, KeepsMoreBytesThanTheNewSizeHolds) {
  LogRing ring(kLargeRing);
  LogSlot& slot = ring.BorrowSlot();
  std::string expected;
  const auto append = [&](size_t number) {
    const std::string record = NumberedRecord(0, number);
    const std::string_view args[] = {"SET", "key", record};
    expected += record;
    ring.Append(slot, record);
    AppendRequest(expected, args);
    ring.AppendRequest(slot, args);
  };
  for (size_t i = 0; ring.tail() < 3 * kSmallRing; ++i) append(i);
  const LogPosition middle = ring.tail();
  ring.Resize(kSmallRing);
  for (size_t i = 0; i < 100; ++i) append(i);
  EXPECT_TRUE(ring.Draining());
  EXPECT_TRUE(BytesBetween(ring, 0, ring.tail()) == expected);

  ring.Release(middle);
  EXPECT_FALSE(ring.Draining());
  EXPECT_LE(ring.TouchedBytes(), kSmallRing);
  for (size_t i = 0; i < 100; ++i) append(i);
  EXPECT_TRUE(BytesBetween(ring, middle, ring.tail()) == expected.substr(middle));
  ring.ReturnSlot(slot);
}

TEST(LogResizeTest, TheLastOfSeveralChangesWins) {
  LogRing ring(kLargeRing);
  LogSlot& slot = ring.BorrowSlot();
  const LogPosition first = ring.Append(slot, "<first>");
  ring.Resize(kSmallRing);
  const LogPosition second = ring.Append(slot, "<second>");
  ring.Resize(4 * kSmallRing);
  ring.Resize(2 * kSmallRing);
  ring.Release(first);
  EXPECT_EQ(ring.capacity(), 2 * kSmallRing);
  const LogPosition third = ring.Append(slot, "<third>");
  EXPECT_EQ(BytesBetween(ring, first, third), "<second><third>");
  ring.Release(second);
  EXPECT_FALSE(ring.Draining());
  ring.ReturnSlot(slot);
}

TEST(LogResizeTest, ConcurrentWritersLoseNothing) {
  constexpr size_t kWriters = 3;
  constexpr size_t kRecords = 10'000;
  LogRing ring(kLargeRing);
  std::atomic<size_t> running{kWriters};
  std::vector<std::thread> threads;
  for (size_t writer = 0; writer < kWriters; ++writer) {
    threads.emplace_back([&, writer] {
      LogSlot& slot = ring.BorrowSlot();
      for (size_t i = 0; i < kRecords; ++i) {
        while (ring.RetainedBytes() > ring.bound()) std::this_thread::yield();
        ring.Append(slot, NumberedRecord(writer, i));
        if (i % 50 == 0) ring.Resize(i % 100 == 0 ? kSmallRing : kLargeRing);
      }
      ring.ReturnSlot(slot);
      running.fetch_sub(1);
    });
  }
  std::string log;
  while (running.load() > 0 || ring.released() < ring.tail()) {
    const LogPosition end = ring.StableEnd();
    std::this_thread::yield();
    if (end <= ring.released()) continue;
    log += BytesBetween(ring, ring.released(), end);
    ring.Release(end);
  }
  for (std::thread& thread : threads) thread.join();
  std::vector<size_t> next(kWriters, 0);
  for (size_t at = 0; at < log.size();) {
    const auto writer = static_cast<size_t>(log[at + 1] - '0');
    ASSERT_LT(writer, kWriters);
    const std::string record = NumberedRecord(writer, next[writer]++);
    ASSERT_EQ(log.substr(at, record.size()), record);
    at += record.size();
  }
  EXPECT_EQ(next, std::vector<size_t>(kWriters, kRecords));
}

TEST(LogResizeTest, ShrinkingHoldsWritersUntilTheBacklogIsSynced) {
  sim::SimulatedFileSystem disk;
  LogHarness harness(disk, SyncPolicy::kNo, kLargeRing);
  ASSERT_TRUE(harness.Open());
  LogWriter& log = *harness.log;
  const std::string record = "*1\r\n" + std::string(200, 'x') + "\r\n";
  std::string expected;
  for (; log.tail() < 2 * kSmallRing; expected += record) harness.Append(record);
  ASSERT_TRUE(log.Admits());
  log.ResizeRing(kSmallRing);
  EXPECT_EQ(log.Admission(false), AdmissionState::kWait);
  harness.Append(record);  // this writer was admitted before
  log.WriterTurn();
  log.SyncTurn();
  EXPECT_TRUE(log.Admits());
  EXPECT_LE(log.touched_bytes(), kSmallRing);
  EXPECT_TRUE(ReadLog(disk).payload == expected + record);
}

TEST(LogResizeTest, TheOldBufferIsFreedEvenIfThePolicyNeverSyncs) {
  sim::SimulatedFileSystem disk;
  LogHarness harness(disk, SyncPolicy::kNo, kLargeRing);
  ASSERT_TRUE(harness.Open());
  LogWriter& log = *harness.log;
  harness.Append("*1\r\n$4\r\nPING\r\n");
  log.ResizeRing(kSmallRing);
  log.WriterTurn();
  log.SyncTurn();
  EXPECT_EQ(log.touched_bytes(), 0u);
}

}  // namespace
}  // namespace holdfast::aof
