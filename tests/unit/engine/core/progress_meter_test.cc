#include "engine/core/progress_meter.h"

#include <gtest/gtest.h>

#include "tests/unit/engine/engine_fixture.h"
#include "tests/unit/engine/recording_logger.h"

namespace holdfast::engine_test {
namespace {

class ProgressMeterTest : public testing::Test {
 protected:
  void Pass(int64_t ms) { clock_.SetMs(clock_.NowMs() + ms); }

  TestClock clock_;
  RecordingLogger logger_;
  ProgressMeter meter_{clock_, &logger_};
};

TEST_F(ProgressMeterTest, ShortTasksWriteNoLine) {
  for (int i = 0; i < 100; ++i) {
    const ProgressMeter::Task task(meter_, "Saving", ProgressUnit::kKeys, 10);
    Pass(ProgressMeter::kLineIntervalMs - 1);
    meter_.Update(10);
  }
  Pass(60'000);
  meter_.Tick();
  EXPECT_EQ(logger_.lines(), "");
  EXPECT_FALSE(meter_.Read().running);
  EXPECT_EQ(meter_.Read().total, 0U);
}

TEST_F(ProgressMeterTest, ALongTaskWritesALineEveryFiveSeconds) {
  const ProgressMeter::Task task(meter_, "Replaying", ProgressUnit::kBytes, 20 << 20);
  for (uint64_t second = 1; second <= 14; ++second) {
    Pass(1000);
    meter_.Update(second << 20);
    meter_.Tick();
  }
  EXPECT_EQ(logger_.lines(),
            "Replaying: 25% (5.0 of 20.0 MiB) after 5 s, about 15 s left\n"
            "Replaying: 50% (10.0 of 20.0 MiB) after 10 s, about 10 s left\n");
}

TEST_F(ProgressMeterTest, ATimerReportsABlockedTask) {
  const ProgressMeter::Task task(meter_, "Saving", ProgressUnit::kKeys);
  const auto tick_later = [this] {
    Pass(5000);
    meter_.Tick();
  };
  tick_later();
  meter_.SetTotal(1000);
  tick_later();
  meter_.Update(2000);
  tick_later();
  EXPECT_EQ(logger_.lines(),
            "Saving: still running after 5 s\n"
            "Saving: 0% (0 of 1000 keys) after 10 s\n"
            "Saving: 100% (1000 of 1000 keys) after 15 s, finishing\n");
}

TEST_F(ProgressMeterTest, TheEstimateFollowsTheRecentSpeed) {
  const ProgressMeter::Task task(meter_, "Replaying", ProgressUnit::kShare, 2000);
  uint64_t done = 0;
  const auto work = [&](int seconds, uint64_t per_second) {
    for (int i = 0; i < seconds; ++i) {
      Pass(1000);
      meter_.Update(done += per_second);
    }
  };
  EXPECT_EQ(meter_.Read().seconds_left, std::nullopt);
  work(10, 100);
  EXPECT_EQ(meter_.Read().seconds_left, 10U);
  work(20, 10);
  EXPECT_EQ(meter_.Read().seconds_left, 80U);  // The average speed would give 20.
  work(30, 0);
  EXPECT_EQ(meter_.Read().seconds_left, 40U);  // Now only the average speed is known.
}

}  // namespace
}  // namespace holdfast::engine_test
