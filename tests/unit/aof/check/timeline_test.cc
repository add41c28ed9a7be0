#include "aof/check/timeline.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "aof/check/deletion_finder.h"

namespace holdfast::aof {
namespace {

LogBatch BatchWithOneWrite(uint64_t frame, UnixMs unix_ms, const std::string& key = "key") {
  LogBatch batch;
  batch.frames.push_back({frame, 0, unix_ms, 100 * frame});
  batch.args = {"UNLINK", batch.Keep(key)};
  batch.commands.push_back({0, 2, 0});
  batch.groups.push_back({100 * frame + 50, 0, 1, 0});
  return batch;
}

// The start is frame 10 at the time 1000, and the writes follow it. A time of 0 stands for a gap,
// after which the next number is the time of another start.
std::string ResolveIn(const std::vector<UnixMs>& times, const HistoryRequest& request) {
  Timeline timeline(request);
  uint64_t frame = 10;
  timeline.Begin(0, {1000, frame});
  for (const UnixMs unix_ms : times) {
    const LogBatch batch = BatchWithOneWrite(++frame, unix_ms);
    if (unix_ms == 0) {
      timeline.AddGap("a flipped bit", 0);
    } else if (timeline.is_in_stretch()) {
      timeline.Add(batch, batch.groups.front());
    } else {
      timeline.Begin(1, {unix_ms, frame});
    }
  }
  const Result<std::optional<HistoryPoint>> resolved = timeline.Resolve();
  if (!resolved) return resolved.error().message;
  const std::optional<HistoryPoint>& point = *resolved;
  if (!point) return "too early";
  return std::to_string(point->last_frame) + (point->precedes_damage ? " and damage" : "");
}

TEST(TimelineTest, ResolvesTimesThatAreInOrder) {
  const std::vector<UnixMs> times = {2000, 2000, 3000};
  EXPECT_EQ(ResolveIn(times, {999}), "too early");
  EXPECT_EQ(ResolveIn(times, {1999}), "10");
  EXPECT_EQ(ResolveIn(times, {2000}), "12");
  EXPECT_EQ(ResolveIn(times, {9000}), "13");
  EXPECT_EQ(ResolveIn(times, {2000, 11}), "11");
  EXPECT_EQ(ResolveIn(times, {1000, 10}), "10");
  EXPECT_TRUE(ResolveIn(times, {2001, 11}).contains("does not have the position 2.001@11"));
}

TEST(TimelineTest, RefusesATimeThatTheClockHasShownTwice) {
  const std::vector<UnixMs> times = {5000, 7000, 500, 6000, 8000};
  EXPECT_TRUE(ResolveIn(times, {6500}).ends_with(": 5.000@11, 6.000@14"));
  EXPECT_EQ(ResolveIn(times, {600}), "13");
  EXPECT_EQ(ResolveIn(times, {7500}), "14");
  EXPECT_EQ(ResolveIn(times, {7000, 12}), "12");
  // Nothing tells whether this time was before the step or after the last write.
  EXPECT_TRUE(ResolveIn({7000, 5000}, {7500}).ends_with(": 7.000@11, 5.000@12"));
  EXPECT_EQ(ResolveIn({7000, 5000}, {9500}), "12");
}

TEST(TimelineTest, NeverCrossesAGap) {
  const std::vector<UnixMs> times = {2000, 3000, 0, 6000, 7000, 0};
  EXPECT_EQ(ResolveIn(times, {2999}), "11");
  for (const UnixMs unix_ms : {3000, 5999}) {
    EXPECT_TRUE(ResolveIn(times, {unix_ms})
                    .ends_with("use 3.000@12 for the last state before the gap, or 6.000@14 for "
                               "the first after it"));
  }
  EXPECT_EQ(ResolveIn(times, {3000, 12}), "12");
  EXPECT_EQ(ResolveIn(times, {6000}), "14");
  EXPECT_EQ(ResolveIn(times, {7000}), "15 and damage");
}

TEST(TimelineTest, ReadsThePositionsThatItPrints) {
  const HistoryPosition position{1'798'122'600'005, 17};
  EXPECT_EQ(ParseHistoryPosition(position.Text()), position);
  for (const char* text : {"", "@1", "5@1", "5.25@1", "5.-25@1", "5.250@", "5.250@-1", "5.250"})
    EXPECT_EQ(ParseHistoryPosition(text), std::nullopt) << text;
}

// Each pair has a number of keys that are deleted at once, and the pause after them.
DeletionList FindDeletionsIn(const std::vector<std::pair<int, UnixMs>>& deletions) {
  DeletionFinder finder;
  HistoryPosition last{1'000'000, 0};
  UnixMs unix_ms = last.unix_ms;
  for (const auto& [keys, pause_ms] : deletions) {
    for (int i = 0; i < keys; ++i) {
      const LogBatch batch = BatchWithOneWrite(last.frame + 1, unix_ms, "session:1");
      finder.Add(batch, batch.groups.front(), last);
      last = {unix_ms, last.frame + 1};
    }
    unix_ms += pause_ms;
  }
  return finder.Finish();
}

TEST(DeletionFinderTest, ListsTheBurstsAmongRoutineDeletions) {
  std::vector<std::pair<int, UnixMs>> deletions(20, {2, 1000});
  deletions.insert(deletions.end(), {{30, 1000}, {500, 1000}, {500, 1000}});
  deletions.insert(deletions.end(), 60, {2, 1000});
  deletions.emplace_back(200, 1000);
  const DeletionList list = FindDeletionsIn(deletions);
  ASSERT_EQ(list.events.size(), 1U);
  const std::vector<DeletionEvent::Burst>& bursts = list.events[0].bursts;
  ASSERT_EQ(bursts.size(), 2U);
  EXPECT_EQ(bursts[0].first.before.frame, 40U);
  EXPECT_EQ(bursts[1].first.before.frame, 40U + 1030U + 120U);
}

TEST(DeletionFinderTest, KeepsTheOrderOfTheLogWhenTheClockGoesBack) {
  const DeletionList list = FindDeletionsIn({{150, -600'000}, {120, 0}});
  ASSERT_EQ(list.events.size(), 2U);
  EXPECT_EQ(list.events[0].keys, 150U);
  EXPECT_EQ(list.events[1].first.before.frame, 150U);
}

}  // namespace
}  // namespace holdfast::aof
