// The clock on the wall is set while a store is open: what is written now expires when it should,
// and whatever lasts for a while lasts that long.
#include <gtest/gtest.h>

#include <mutex>

#include "tests/unit/engine/engine_fixture.h"
#include "tests/unit/engine/recording_logger.h"

namespace holdfast::engine_test {
namespace {

constexpr int64_t kHourMs = 3'600'000;

// Goes on when told to; the wall can be set by itself.
class SteppingClock final : public Clock {
 public:
  UnixMs NowMs() override { return wall_ms_.load(); }
  int64_t MonotonicNs() override { return monotonic_ms_.load() * 1'000'000; }
  void Advance(int64_t ms) {
    wall_ms_ += ms;
    monotonic_ms_ += ms;
  }
  void Set(int64_t by_ms) { wall_ms_ += by_ms; }

 private:
  std::atomic<UnixMs> wall_ms_{1'700'000'000'000};
  std::atomic<int64_t> monotonic_ms_{5'000};
};

class ClockStepsTest : public testing::Test {
 protected:
  ClockStepsTest() {
    Options options = OptionsOn(disk_);
    options.clock = &clock_;
    options.logger = &logger_;
    db_ = std::move(*Db::Open(options));
    session_ = db_->NewSession();
  }
  std::string Do(std::string_view line) { return Execute(*session_, line); }
  std::string Field(std::string_view section, std::string_view name) {
    const std::string info = Do("INFO " + std::string(section));
    const size_t at = info.find("\n" + std::string(name) + ":");
    if (at == std::string::npos) return {};
    const size_t start = at + name.size() + 2;
    return info.substr(start, info.find('\r', start) - start);
  }

  sim::SimulatedFileSystem disk_;
  SteppingClock clock_;
  RecordingLogger logger_;
  std::unique_ptr<Db> db_;
  std::unique_ptr<DbSession> session_;
};

TEST_F(ClockStepsTest, KeysExpireByTheWallAfterAStep) {
  for (const int64_t step_ms : {-8 * kHourMs, int64_t{-3000}, kHourMs / 2}) {
    clock_.Set(step_ms);
    EXPECT_EQ(Do("SET lock mine PX 300"), "OK");
    EXPECT_EQ(Do("PTTL lock"), "300");
    clock_.Advance(299);
    EXPECT_EQ(Do("GET lock"), "mine");
    clock_.Advance(1);
    EXPECT_EQ(Do("GET lock"), "nil") << step_ms;
  }
}

TEST_F(ClockStepsTest, UptimeAndAgesGoOn) {
  clock_.Advance(100'000);
  EXPECT_EQ(Field("server", "uptime_in_seconds"), "100");
  clock_.Set(-8 * kHourMs);
  EXPECT_EQ(Field("server", "uptime_in_seconds"), "100");
  EXPECT_TRUE(Do("CLIENT LIST").contains(" age=100 idle=0 "));
  clock_.Set(48 * kHourMs);
  clock_.Advance(1000);
  EXPECT_EQ(Field("server", "uptime_in_seconds"), "101");
  EXPECT_EQ(Field("server", "uptime_in_days"), "0");
}

TEST_F(ClockStepsTest, APauseEndsWhenItShould) {
  ASSERT_EQ(Do("CLIENT PAUSE 1000 WRITE"), "OK");
  clock_.Set(-8 * kHourMs);
  clock_.Advance(1000);
  EXPECT_EQ(Do("SET a 1"), "OK");
}

TEST_F(ClockStepsTest, TheLogTellsOfASetClock) {
  // The watcher looks for the first time.
  EXPECT_TRUE(Eventually([&] {
    clock_.Set(-20'000);
    return logger_.Has("the clock was set back by ");
  }));
  EXPECT_FALSE(logger_.Has("forward"));
}

}  // namespace
}  // namespace holdfast::engine_test
