// What is filled ahead of the log follows what is written, and a write is admitted by its place.
#include "aof/write/log_room.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace holdfast::aof {
namespace {

constexpr uint64_t kKilobyte = uint64_t{1} << 10;
constexpr uint64_t kMegabyte = uint64_t{1} << 20;
constexpr uint64_t kRing = 48 * kMegabyte;
constexpr uint64_t kReserve = 4 * kMegabyte;

// Fills as the fill thread does, on a disk that is never short of space.
uint64_t FillFrom(LogRoom& room, uint64_t ahead) {
  const uint64_t filled = std::max(ahead, room.Target(ahead));
  room.NoteFilled(filled, false);
  return filled;
}

// The same on one that is: piece by piece, with a look at what is left before each.
void FillOn(LogRoom& room, uint64_t& free, uint64_t& ahead) {
  constexpr uint64_t kPiece = 64 * kKilobyte;
  while (true) {
    room.Look(free);
    const uint64_t target = room.Target(ahead);
    if (target <= ahead) return room.NoteFilled(target, false);
    const uint64_t piece = std::min(kPiece, free);
    free -= piece;
    ahead += piece;
  }
}

TEST(LogRoomTest, AnIdleLogTakesKilobytes) {
  LogRoom room(kRing, kReserve);
  room.NoteWritten(0, 0, 100);
  EXPECT_LE(FillFrom(room, 0), 128 * kKilobyte);
  room.NoteWritten(40, 40, 140);
  EXPECT_LE(FillFrom(room, 0), 128 * kKilobyte);
}

TEST(LogRoomTest, ABoundAppliesOnlyWhileNoWriteDependsOnTheZeros) {
  LogRoom room(kRing, kReserve);
  room.Bound(2 * kMegabyte);
  room.NoteWritten(16 * kMegabyte, 0, 16 * kMegabyte);
  EXPECT_EQ(FillFrom(room, 0), 2 * kMegabyte);
  room.Look(500 * kMegabyte);
  EXPECT_EQ(FillFrom(room, 0), 17 * kMegabyte);
}

TEST(LogRoomTest, ABusyOneIsFilledAheadUpToTheRingsBound) {
  LogRoom room(kRing, kReserve);
  uint64_t before = 0;
  for (uint64_t written = kMegabyte; written <= 64 * kMegabyte; written *= 2) {
    room.NoteWritten(written, 10 * kKilobyte, written);
    const uint64_t filled = FillFrom(room, 0);
    EXPECT_GE(filled, std::min(written, kRing));
    EXPECT_LE(filled, std::min(written + kReserve, kRing + 2 * kReserve));
    EXPECT_GT(filled, before);
    before = filled;
  }
  // A new file begins with what the ring lately held.
  LogRoom bursts(kRing, kReserve);
  bursts.NoteWritten(8 * kMegabyte, 8 * kMegabyte, 8 * kMegabyte);
  bursts.NoteRotation(0);
  bursts.NoteWritten(1, 1, 1);
  EXPECT_GE(FillFrom(bursts, 0), 8 * kMegabyte);
}

TEST(LogRoomTest, OfASmallDiskItTakesAShare) {
  LogRoom room(kRing, kReserve);
  room.NoteWritten(20 * kMegabyte, 0, 20 * kMegabyte);
  uint64_t free = 9 * kMegabyte;
  uint64_t ahead = 0;
  FillOn(room, free, ahead);
  EXPECT_TRUE(room.Scarce());
  EXPECT_GT(ahead, kMegabyte);
  EXPECT_LE(ahead, 9 * kMegabyte / 4);
  free = uint64_t{100} << 30;
  FillOn(room, free, ahead);
  EXPECT_FALSE(room.Scarce());
  EXPECT_GE(ahead, 20 * kMegabyte);
}

TEST(LogRoomTest, ADiskThatDoesNotTellIsTakenForALargeOne) {
  LogRoom room(kRing, kReserve);
  room.NoteWritten(20 * kMegabyte, 0, 20 * kMegabyte);
  room.Look(UINT64_MAX);
  const uint64_t ahead = FillFrom(room, 0);
  EXPECT_GE(FillFrom(room, ahead), 20 * kMegabyte);
  EXPECT_FALSE(room.Scarce());
  room.NoteNoSpace();  // until the next fill
  EXPECT_EQ(FillFrom(room, ahead), ahead);
  EXPECT_FALSE(room.Scarce());
  EXPECT_EQ(room.PlaceFor(30 * kMegabyte, false, ahead, 0), Place::kSoon);
}

TEST(LogRoomTest, AReserveThatGrowsDuringAFillIsNotAFullDisk) {
  LogRoom room(kRing, kReserve);
  room.Look(100'000 * kMegabyte);
  const uint64_t target = room.Target(0);
  room.NoteWritten(8 * kMegabyte, 0, 8 * kMegabyte);
  ASSERT_LT(target, room.Least());
  room.NoteFilled(target, false);
  EXPECT_FALSE(room.Scarce());
  EXPECT_NE(room.PlaceFor(100, false, target, 0), Place::kNone);
}

// Others write all the time, so something is always retained.
TEST(LogRoomTest, ALongWriteGetsItsPlaceBesideShortOnes) {
  constexpr uint64_t kLong = 20 * kMegabyte;
  constexpr uint64_t kShort = 100 * kKilobyte;
  LogRoom room(kRing, kReserve);
  uint64_t free = 100 * kMegabyte;
  uint64_t ahead = 0;
  uint64_t written = kShort;
  room.NoteWritten(written, kShort, written);
  FillOn(room, free, ahead);
  int waits = 0;
  while (room.PlaceFor(kLong, false, ahead, kShort) != Place::kThere) {
    ASSERT_LT(++waits, 3);
    room.Want(kLong, false);
    FillOn(room, free, ahead);
    ahead -= kShort;
    written += kShort;
    room.NoteWritten(written, kShort, written);
  }
}

TEST(LogRoomTest, AWriteNeedsItsPlaceBesideTheReserve) {
  LogRoom room(kRing, kReserve);
  room.NoteWritten(0, 0, 0);
  room.Look(0);
  const uint64_t ahead = 200 * kKilobyte;
  room.NoteFilled(ahead, false);
  EXPECT_EQ(room.PlaceFor(100, false, ahead, 0), Place::kThere);
  EXPECT_EQ(room.PlaceFor(100, false, ahead, 180 * kKilobyte), Place::kSoon);  // after a sync
  EXPECT_EQ(room.PlaceFor(180 * kKilobyte, false, ahead, 0), Place::kNone);
  EXPECT_EQ(room.PlaceFor(180 * kKilobyte, true, ahead, 0), Place::kThere);
  // The reserve is left: what frees space goes on, until that is used up as well.
  EXPECT_EQ(room.PlaceFor(0, false, 60 * kKilobyte, 0), Place::kNone);
  EXPECT_EQ(room.PlaceFor(0, true, 60 * kKilobyte, 0), Place::kThere);
  EXPECT_EQ(room.PlaceFor(0, true, kKilobyte, 0), Place::kNone);
}

TEST(LogRoomTest, WhatWaitsForAFillGetsItOrIsRefused) {
  LogRoom room(kRing, kReserve);
  room.NoteWritten(0, 0, 0);
  room.Look(100 * kMegabyte);
  const uint64_t ahead = FillFrom(room, 0);
  constexpr uint64_t kLong = 30 * kMegabyte;
  ASSERT_EQ(room.PlaceFor(kLong, false, ahead, 0), Place::kSoon);
  EXPECT_LT(room.Target(ahead), kLong);
  room.Want(kLong, false);
  const uint64_t filled = FillFrom(room, ahead);
  EXPECT_EQ(room.PlaceFor(kLong, false, filled, 0), Place::kThere);
  // The disk promised more than it gives: a quota, or somebody was faster.
  room.NoteFilled(ahead, true);
  EXPECT_TRUE(room.Scarce());
  EXPECT_EQ(room.PlaceFor(kLong, false, ahead, 0), Place::kNone);
  EXPECT_EQ(room.PlaceFor(0, false, ahead, 0), Place::kThere);
}

// A start leaves no zeros: until they are filled again what frees space waits for its reserve.
TEST(LogRoomTest, TheReserveIsAwaitedAfterAStart) {
  LogRoom room(kRing, kReserve);
  room.NoteWritten(0, 0, 10 * kMegabyte);
  room.Look(300 * kKilobyte);
  EXPECT_EQ(room.PlaceFor(0, true, 0, 0), Place::kSoon);
  EXPECT_EQ(room.PlaceFor(0, false, 0, 0), Place::kNone);
  EXPECT_EQ(room.PlaceFor(0, true, FillFrom(room, 0), 0), Place::kThere);
  LogRoom full(kRing, kReserve);
  full.Look(0);
  EXPECT_EQ(full.PlaceFor(0, true, 0, 0), Place::kNone);
}

// Snapshots and the cold tier can only make room if there is some.
TEST(LogRoomTest, TheLastMegabyteIsLeftToOthers) {
  LogRoom room(kRing, kReserve);
  room.NoteWritten(0, 0, 0);
  room.Look(kMegabyte);
  // But for the reserve, which a start has to fill again.
  const uint64_t ahead = FillFrom(room, 0);
  EXPECT_TRUE(room.exhausted());
  EXPECT_EQ(room.PlaceFor(0, true, ahead, 0), Place::kThere);
  EXPECT_EQ(room.PlaceFor(0, false, ahead, 0), Place::kNone);
}

}  // namespace
}  // namespace holdfast::aof
