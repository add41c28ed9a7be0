// A disk that fills up: writes are refused in time, DEL goes on, and what is retained still fits.
#include <gtest/gtest.h>

#include <string>

#include "aof/write/reserve_file.h"
#include "tests/unit/aof/log_fixture.h"
#include "tests/unit/aof/small_disk.h"

namespace holdfast::aof {
namespace {

using sim::SimulatedFileSystem;

constexpr uint64_t kRoomy = uint64_t{8} << 20;
const std::string kRecord = "*1\r\n" + std::string(500, 'x') + "\r\n";

void FillUp(LogWriter& log) {
  for (int i = 0; i < 100; ++i) log.FillTurn();
}

// A log on a disk that another program has just filled.
class LogWriterFullDiskTest : public testing::Test {
 protected:
  void SetUp() override {
    harness_.options.environment.reserve_file = &reserve_file_;
    ASSERT_TRUE(harness_.Open());
    FillUp(log());
    ASSERT_TRUE(log().Admits());
    small_.set_capacity(small_.Used());
    log().FillTurn();  // which looks at the disk
  }
  LogWriter& log() { return *harness_.log; }
  void Append() {
    harness_.Append(kRecord);
    all_ += kRecord;
  }
  // Writes, with all that the threads do, until one is refused: how many were admitted.
  int WriteUntilRefused(bool frees) {
    constexpr int kMostTurns = 10'000;
    int admitted = 0;
    for (int turn = 0; turn < kMostTurns; ++turn) {
      const AdmissionState state = log().Admission(frees);
      if (state == AdmissionState::kRefused) return admitted;
      if (state == AdmissionState::kOpen) {
        Append();
        ++admitted;
      }
      log().FlushTurn();
      log().FillTurn();
      log().SyncTurn();
      harness_.clock.AdvanceMs(100);
    }
    ADD_FAILURE() << "neither refused nor used up";
    return admitted;
  }
  void MakeRoom() {
    small_.set_capacity(kRoomy);
    harness_.clock.AdvanceMs(3000);
    log().SyncTurn();
    FillUp(log());
  }

  SimulatedFileSystem disk_;
  SmallDisk small_{disk_, kRoomy};
  ReserveFile reserve_file_;  // It is not open, so it holds no space.
  LogHarness harness_{small_};
  std::string all_;
};

// Everything that was filled is used up, without one frame that failed, and each state leads on.
TEST_F(LogWriterFullDiskTest, RefusesInTimeAndResumesByItself) {
  EXPECT_GT(WriteUntilRefused(false), 50);
  EXPECT_EQ(log().RefusalReason(),
            "MISCONF Errors writing to the AOF file: No space left on device");
  EXPECT_FALSE(log().Stats().last_write_ok);
  // DEL, UNLINK and FLUSH go on in the reserve, and are refused when that is used up.
  EXPECT_GT(WriteUntilRefused(true), 50);
  EXPECT_EQ(log().Stats().errors, 0u);
  EXPECT_EQ(log().covered(), log().tail());
  MakeRoom();
  EXPECT_TRUE(log().Admits());
  EXPECT_TRUE(log().Stats().last_write_ok);
  ASSERT_TRUE(log().Close());
  EXPECT_TRUE(ReadLog(disk_).payload == all_);
}

// A write that has no place beside what is retained waits for a sync, and for no more than that.
TEST_F(LogWriterFullDiskTest, AWaitEndsWithASync) {
  while (log().Admits()) Append();
  EXPECT_EQ(log().Admission(false), AdmissionState::kWait);
  log().SyncTurn();  // no second has passed, and nothing was flushed
  EXPECT_EQ(log().synced(), log().tail());
  log().FillTurn();
  EXPECT_EQ(log().Admission(false), AdmissionState::kRefused);
  EXPECT_EQ(log().Admission(true), AdmissionState::kOpen);
}

TEST_F(LogWriterFullDiskTest, ALongValueIsRefusedAlone) {
  EXPECT_EQ(log().Admission(false, uint64_t{1} << 20), AdmissionState::kRefused);
  EXPECT_EQ(log().Admission(false, 100), AdmissionState::kOpen);
  MakeRoom();
  EXPECT_EQ(log().Admission(false, uint64_t{1} << 20), AdmissionState::kWait);
  FillUp(log());
  EXPECT_EQ(log().Admission(false, uint64_t{1} << 20), AdmissionState::kOpen);
  EXPECT_EQ(log().Admission(false, 2 * kRoomy), AdmissionState::kRefused);
}

TEST_F(LogWriterFullDiskTest, AWriteWaitsForTheRoomThatTheStoreExpects) {
  constexpr uint64_t kLongBytes = uint64_t{1} << 20;
  ASSERT_EQ(log().Admission(false, kLongBytes), AdmissionState::kRefused);
  reserve_file_.ExpectRoomFor(3 * kLongBytes);
  EXPECT_EQ(log().Admission(false, 4 * kLongBytes), AdmissionState::kRefused);
  EXPECT_EQ(log().Admission(true, 2 * kLongBytes), AdmissionState::kRefused);
  EXPECT_EQ(log().Admission(false, kLongBytes), AdmissionState::kWait);
  small_.set_capacity(kRoomy);
  FillUp(log());
  EXPECT_EQ(log().Admission(false, kLongBytes), AdmissionState::kWait);  // It asks for its place.
  FillUp(log());
  EXPECT_EQ(log().Admission(false, kLongBytes), AdmissionState::kOpen);
  EXPECT_FALSE(reserve_file_.MayHaveWaiters(harness_.clock.MonotonicNs()));
}

TEST_F(LogWriterFullDiskTest, AWaitForExpectedRoomEndsInARefusalAfterTwoSeconds) {
  constexpr uint64_t kLongBytes = uint64_t{1} << 20;
  reserve_file_.ExpectRoomFor(kRoomy);
  EXPECT_EQ(log().Admission(false, kLongBytes), AdmissionState::kWait);
  harness_.clock.AdvanceMs(1999);
  EXPECT_EQ(log().Admission(false, 100), AdmissionState::kOpen);
  EXPECT_EQ(log().Admission(false, kLongBytes), AdmissionState::kWait);
  harness_.clock.AdvanceMs(1);
  EXPECT_EQ(log().Admission(false, kLongBytes), AdmissionState::kRefused);
}

TEST_F(LogWriterFullDiskTest, AWriteWaitsForTheRepairOfTheLogIfRoomIsExpected) {
  Append();
  disk_.FailAt({.calls = sim::kWrite, .code = ErrorCode::kNoSpace});
  log().WriterTurn();
  ASSERT_EQ(log().Admission(false, 100), AdmissionState::kRefused);
  reserve_file_.ExpectRoomFor(kRoomy);
  EXPECT_EQ(log().Admission(false, 100), AdmissionState::kWait);
  MakeRoom();
  EXPECT_EQ(log().Admission(false, 100), AdmissionState::kOpen);
}

TEST_F(LogWriterFullDiskTest, TwoWritesDoNotGetOnePlace) {
  const uint64_t bytes = log().Stats().filled_bytes / 3 * 2;
  PlaceClaim first;
  PlaceClaim second;
  EXPECT_EQ(log().Admission(true, bytes, first), AdmissionState::kOpen);
  EXPECT_EQ(log().Admission(true, bytes, second), AdmissionState::kWait);
  first.End();
  EXPECT_EQ(log().Admission(true, bytes, second), AdmissionState::kOpen);
}

// The free space that was seen is gone when it is wanted.
TEST_F(LogWriterFullDiskTest, AWaitForSpaceThatIsTakenEndsInARefusal) {
  MakeRoom();
  ASSERT_EQ(log().Admission(false, uint64_t{1} << 20), AdmissionState::kWait);
  small_.set_capacity(small_.Used());
  FillUp(log());
  EXPECT_EQ(log().Admission(false, uint64_t{1} << 20), AdmissionState::kRefused);
}

TEST_F(LogWriterFullDiskTest, ThePartOfAFailedAllocationThatFitsIsUsed) {
  constexpr uint64_t kPiece = uint64_t{1} << 20;
  small_.SupportAllocation();
  small_.set_capacity(small_.Used() + (uint64_t{200} << 10));
  const auto created = Segment::Create(small_, "/data/other", 1);
  ASSERT_TRUE(created);
  Segment& segment = **created;
  bool sync_failed = false;
  const auto more = segment.FillAhead(kPiece, kPiece, FillMethod::kAllocate, sync_failed);
  ASSERT_FALSE(more);
  EXPECT_EQ(more.error().code, ErrorCode::kNoSpace);
  EXPECT_FALSE(sync_failed);
  EXPECT_EQ(segment.FilledAhead(), uint64_t{192} << 10);
  small_.set_capacity(kRoomy);
  ASSERT_TRUE(segment.FillAhead(kPiece, kPiece, FillMethod::kAllocate, sync_failed));
  EXPECT_EQ(segment.end() + segment.FilledAhead(), disk_.Contents("/data/other")->size());
}

// A new file without a reserve would be no place to go on in.
TEST_F(LogWriterFullDiskTest, TheLogStaysWhereItsReserveIs) {
  const size_t files = disk_.Paths().size();
  EXPECT_FALSE(log().PrepareRotation());
  EXPECT_EQ(disk_.Paths().size(), files);
  EXPECT_TRUE(log().Admits(true));
  MakeRoom();
  EXPECT_TRUE(log().PrepareRotation());
}

// The old file is sealed, the new one in use, and the manifest that names it has no place but that
// of the zeros ahead of the log.
TEST_F(LogWriterFullDiskTest, ARotationIsListedInTheReserve) {
  MakeRoom();
  Append();
  log().FlushTurn();
  const uint64_t given_back = log().Stats().filled_bytes;
  ASSERT_TRUE(log().PrepareRotation());
  ASSERT_TRUE(log().Rotate());
  small_.set_capacity(small_.Used() - given_back);
  log().SyncTurn();
  ASSERT_EQ(log().Admission(false), AdmissionState::kRefused);
  ASSERT_EQ(log().Admission(true), AdmissionState::kWait);
  harness_.clock.AdvanceMs(1000);
  log().SyncTurn();
  EXPECT_EQ(log().Stats().recoveries, 1u) << log().RefusalReason();
  EXPECT_TRUE(log().FinishRotation());
  FillUp(log());
  EXPECT_EQ(log().Admission(true), AdmissionState::kOpen);
  Append();
  ASSERT_TRUE(log().Close());
  EXPECT_TRUE(ReadLog(disk_).payload == all_);
}

// The worst moment: the disk is full, the ring holds all that it may, and a sync fails. The zeros
// that were filled ahead are the place for what must be written again.
TEST_F(LogWriterFullDiskTest, WhatIsRetainedFitsOnAFullDisk) {
  while (log().Admits()) Append();
  log().WriterTurn();
  EXPECT_EQ(log().covered(), log().tail());
  disk_.FailAt({.calls = sim::kSync});
  log().SyncTurn();
  EXPECT_EQ(log().Admission(true), AdmissionState::kRefused);
  EXPECT_EQ(log().Stats().syncs, 0u);
  harness_.clock.AdvanceMs(1000);
  log().SyncTurn();
  EXPECT_EQ(log().Stats().recoveries, 1u) << log().RefusalReason();
  EXPECT_EQ(log().synced(), log().tail());
  const auto cut = disk_.AfterPowerCut({.operation = disk_.operations(),
                                        .data = sim::PowerCut::Data::kDropUnsynced,
                                        .names = sim::PowerCut::Names::kDropUnsynced});
  EXPECT_TRUE(ReadLog(*cut).payload == all_);
}

// Another program takes the space of the zeros, so the copy would only fit in place of the
// original.
TEST_F(LogWriterFullDiskTest, AKillDuringARepairLosesNoAcknowledgedWrite) {
  for (int i = 0; i < 100; ++i) Append();
  log().WriterTurn();
  ASSERT_EQ(log().covered(), log().tail());
  small_.set_capacity(small_.Used() - log().Stats().filled_bytes + (uint64_t{24} << 10));
  const size_t first = disk_.operations();
  disk_.FailAt({.calls = sim::kSync});
  log().SyncTurn();
  harness_.clock.AdvanceMs(1000);
  log().SyncTurn();
  MakeRoom();
  EXPECT_EQ(log().Stats().recoveries, 1u) << log().RefusalReason();
  for (size_t operation = first; operation <= disk_.operations(); ++operation) {
    const auto killed =
        disk_.AfterPowerCut({.operation = operation, .data = sim::PowerCut::Data::kKeepAll});
    ASSERT_TRUE(ReadLog(*killed).payload == all_) << "killed at operation " << operation;
  }
}

// A snapshot is what makes room for such a log, and needs a new file first. There is less free than
// what is to be kept in reserve of a log so long.
TEST(LogWriterNoSpaceTest, ALogThatFilledTheDiskCanBeCut) {
  SimulatedFileSystem disk;
  SmallDisk small(disk, kRoomy);
  LogHarness harness(small, SyncPolicy::kAlways);
  harness.options.environment.reserve_bytes = uint64_t{4} << 20;
  ASSERT_TRUE(harness.Open());
  LogWriter& log = *harness.log;
  FillUp(log);
  const std::string record = "*1\r\n" + std::string(20'000, 'x') + "\r\n";
  while (log.Stats().current_bytes < kRoomy / 2) {
    harness.Append(record);
    log.FlushTurn();
    log.SyncTurn();
    log.FillTurn();
  }
  small.set_capacity(small.Used() + (uint64_t{300} << 10));
  ASSERT_TRUE(log.PrepareRotation());
  ASSERT_TRUE(log.Rotate());
  EXPECT_TRUE(log.FinishRotation());
  FillUp(log);
  EXPECT_EQ(log.Admission(true), AdmissionState::kOpen);
}

// Whoever asked for the cut tries again when there is room.
TEST(LogWriterNoSpaceTest, ACutThatFoundNoSpaceSaysSo) {
  SimulatedFileSystem disk;
  LogHarness harness(disk, SyncPolicy::kAlways);
  ASSERT_TRUE(harness.Open());
  LogWriter& log = *harness.log;
  harness.Append(kRecord);
  log.FlushTurn();
  ASSERT_TRUE(log.PrepareRotation());
  ASSERT_TRUE(log.Rotate());
  disk.FailAt({.calls = sim::kSync, .code = ErrorCode::kNoSpace});
  log.SyncTurn();
  harness.clock.AdvanceMs(500);
  log.SyncTurn();
  EXPECT_EQ(log.Stats().recoveries, 1u);
  const auto cut = log.FinishRotation();
  ASSERT_FALSE(cut);
  EXPECT_EQ(cut.error().code, ErrorCode::kNoSpace) << cut.error().message;
}

// No space at all: nothing is lost, nothing is admitted, and it ends when there is space.
TEST(LogWriterNoSpaceTest, NoSpaceForAFrame) {
  SimulatedFileSystem disk;
  SmallDisk small(disk, kRoomy);
  LogHarness harness(small, SyncPolicy::kAlways);
  ASSERT_TRUE(harness.Open());
  LogWriter& log = *harness.log;
  small.set_capacity(small.Used());  // before anything was filled ahead
  harness.Append(kRecord);
  log.FlushTurn();
  EXPECT_EQ(log.Admission(false), AdmissionState::kRefused);
  EXPECT_EQ(log.Admission(true), AdmissionState::kWait);  // for a second at most
  for (int i = 0; i < 10; ++i) {
    harness.clock.AdvanceMs(3000);
    log.SyncTurn();
    log.FillTurn();
  }
  EXPECT_EQ(log.Admission(true), AdmissionState::kRefused);
  EXPECT_EQ(log.covered(), 0u);
  small.set_capacity(kRoomy);
  harness.clock.AdvanceMs(3000);
  log.SyncTurn();
  EXPECT_EQ(log.covered(), log.tail());
  EXPECT_EQ(log.Admission(false), AdmissionState::kRefused);  // until the reserve is there again
  FillUp(log);
  EXPECT_TRUE(log.Admits());
  ASSERT_TRUE(log.Close());
  EXPECT_TRUE(ReadLog(disk).payload == kRecord);
}

}  // namespace
}  // namespace holdfast::aof
