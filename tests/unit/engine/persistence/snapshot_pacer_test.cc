// The share of the CPU that automatic snapshots may take.
#include "engine/persistence/save/snapshot_pacer.h"

#include <gtest/gtest.h>

namespace holdfast {
namespace {

SnapshotPacer::Reading PacerReading(int64_t now_s, int64_t thread_s, int64_t tier_s,
                                    uint64_t landed) {
  constexpr int64_t kNs = 1'000'000'000;
  return {.now_ns = now_s * kNs,
          .thread_cpu_ns = thread_s * kNs,
          .tier_cpu_ns = tier_s * kNs,
          .landed_bytes = landed};
}

TEST(SnapshotPacerTest, TheFirstSnapshotDoesNotWait) {
  EXPECT_TRUE(SnapshotPacer().Allows(PacerReading(0, 0, 100, 1000)));
}

TEST(SnapshotPacerTest, ASnapshotAndItsCompactionsTakeAnEighthOfTheTime) {
  SnapshotPacer pacer;
  pacer.RecordStart(PacerReading(100, 10, 50, 1000));
  pacer.RecordEnd(PacerReading(103, 11, 52, 2000));
  EXPECT_FALSE(pacer.Allows(PacerReading(123, 11, 52, 2000)));
  EXPECT_TRUE(pacer.Allows(PacerReading(124, 11, 52, 2000)));
  // A compaction of two seconds has ended since.
  EXPECT_FALSE(pacer.Allows(PacerReading(139, 11, 54, 2000)));
  EXPECT_TRUE(pacer.Allows(PacerReading(140, 11, 54, 2000)));
}

// Otherwise a store that spills all the time would never get another snapshot.
TEST(SnapshotPacerTest, LaterSpillsAreNotChargedToTheSnapshot) {
  SnapshotPacer pacer;
  pacer.RecordStart(PacerReading(0, 0, 0, 0));
  pacer.RecordEnd(PacerReading(2, 0, 2, 2000));
  EXPECT_FALSE(pacer.Allows(PacerReading(15, 0, 15, 15'000)));
  EXPECT_TRUE(pacer.Allows(PacerReading(17, 0, 17, 17'000)));
}

TEST(SnapshotPacerTest, HeavySpillsShortenTheWaitToTwiceTheReplayLimit) {
  constexpr int64_t kLimitNs = 1'000'000'000;
  SnapshotPacer pacer;
  pacer.RecordStart(PacerReading(10, 0, 0, 0));
  pacer.RecordEnd(PacerReading(11, 1, 1, 1000));
  EXPECT_FALSE(pacer.SpillsPayForSnapshot(PacerReading(11, 1, 1, 9000), 1000, kLimitNs));
  EXPECT_TRUE(pacer.SpillsPayForSnapshot(PacerReading(12, 1, 2, 1600), 1000, kLimitNs));
  // What the snapshot itself wrote does not count.
  EXPECT_FALSE(pacer.SpillsPayForSnapshot(PacerReading(15, 1, 2, 1400), 1000, kLimitNs));
}

TEST(SnapshotPacerTest, DeletedRowsPayForASnapshotOfFourTimesTheirSize) {
  constexpr uint64_t kMegabyte = uint64_t{1} << 20;
  constexpr int64_t kLimitNs = 1'000'000'000;
  SnapshotPacer pacer;
  const auto pay = [&pacer](int64_t now_ns, uint64_t megabytes) {
    return pacer.DeletionsPayForSnapshot({.now_ns = now_ns, .dropped_bytes = megabytes * kMegabyte},
                                         kLimitNs);
  };
  pacer.RecordStart({.dropped_bytes = 500 * kMegabyte});
  EXPECT_FALSE(pay(2 * kLimitNs, 547));
  EXPECT_TRUE(pay(2 * kLimitNs, 548));
  EXPECT_FALSE(pay(kLimitNs, 900));
  pacer.RecordEnd({.landed_bytes = 400 * kMegabyte, .dropped_bytes = 510 * kMegabyte});
  EXPECT_FALSE(pay(2 * kLimitNs, 599));
  EXPECT_TRUE(pay(2 * kLimitNs, 600));
}

TEST(SnapshotPacerTest, ALogOfFourGigabytesAndTwiceTheMemoryDoesNotWait) {
  constexpr uint64_t kGigabyte = uint64_t{1} << 30;
  EXPECT_FALSE(SnapshotPacer::IsTooLongToWait(4 * kGigabyte - 1, 0));
  EXPECT_TRUE(SnapshotPacer::IsTooLongToWait(4 * kGigabyte, 2 * kGigabyte));
  EXPECT_FALSE(SnapshotPacer::IsTooLongToWait(19 * kGigabyte, 10 * kGigabyte));
  EXPECT_TRUE(SnapshotPacer::IsTooLongToWait(20 * kGigabyte, 10 * kGigabyte));
}

}  // namespace
}  // namespace holdfast
