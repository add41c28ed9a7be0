// What the server's log and INFO show while a snapshot, a log rewrite or a backup is running.
#include <fmt/core.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <atomic>
#include <filesystem>
#include <thread>

#include "aof/posix_file_system.h"
#include "engine/core/progress_meter.h"
#include "tests/unit/engine/engine_fixture.h"
#include "tests/unit/engine/recording_logger.h"

namespace holdfast::engine_test {
namespace {

// Makes one task look slow, and holds it up at its first line with a percentage. From the line
// "<name> started" on, five seconds pass whenever the thread of that task reads the clock.
class SlowTaskObserver final : public Clock, public Logger {
 public:
  explicit SlowTaskObserver(std::string name) : name_(std::move(name)) {}

  UnixMs NowMs() override { return 1'700'000'000'000; }
  int64_t MonotonicNs() override {
    if (slow_thread_ == std::this_thread::get_id()) now_ms_ += ProgressMeter::kLineIntervalMs;
    return now_ms_ * 1'000'000;
  }
  void Write(LogLevel level, std::string_view line) override {
    log.Write(level, line);
    if (line.starts_with(name_ + " started") && !released)
      slow_thread_ = std::this_thread::get_id();
    if (slow_thread_ != std::this_thread::get_id() || !line.starts_with(name_ + ": ") ||
        !line.contains('%') || line.contains(": 0%"))
      return;
    slow_thread_ = std::thread::id();
    held = true;
    EXPECT_TRUE(Eventually([this] { return released.load(); }, 60));
  }

  RecordingLogger log;
  std::atomic<bool> held{false};
  std::atomic<bool> released{false};

 private:
  const std::string name_;
  std::atomic<int64_t> now_ms_{0};
  std::atomic<std::thread::id> slow_thread_{};
};

class TaskProgressTest : public testing::Test {
 protected:
  TaskProgressTest() { std::filesystem::create_directory(folder_); }
  ~TaskProgressTest() override {
    session_.reset();
    db_.reset();
    std::filesystem::remove_all(folder_);
  }

  void Open(const std::string& task, const std::string& eviction_action) {
    observer_.emplace(task);
    Options options = OptionsOn(
        files_,
        {{"eviction-action", eviction_action}, {"save", ""}, {"auto-aof-rewrite-percentage", "0"}});
    options.directory = folder_ + "/store";
    options.clock = &*observer_;
    options.logger = &*observer_;
    auto opened = Db::Open(options);
    ASSERT_TRUE(opened) << opened.error().message;
    db_ = *std::move(opened);
    session_ = db_->NewSession();
    ASSERT_EQ(Execute(*session_, "DEBUG POPULATE 2000"), "OK");
  }
  std::string Field(std::string_view name) { return Persistence(*session_, name); }

  void ExpectProgressOfSave() {
    Execute(*session_, "BGSAVE");
    ASSERT_TRUE(Eventually([this] { return observer_->held.load(); })) << observer_->log.lines();
    EXPECT_EQ(Field("current_save_keys_total"), "2000");
    const int processed = std::stoi(Field("current_save_keys_processed"));
    EXPECT_GT(processed, 0);
    EXPECT_LT(processed, 2000);
    EXPECT_EQ(Field("current_fork_perc"), fmt::format("{:.2f}", processed / 20.0));
    EXPECT_TRUE(observer_->log.Has(fmt::format("% ({} of 2000 keys) after ", processed)));
    observer_->released = true;
    ASSERT_TRUE(Eventually([this] { return NothingRewrites(*session_); }));
    EXPECT_EQ(Field("current_save_keys_total"), "0");
    EXPECT_EQ(Field("current_fork_perc"), "0.00");
  }

  const std::string folder_ =
      std::filesystem::temp_directory_path() / fmt::format("holdfast-progress-{}", getpid());
  aof::PosixFileSystem files_;
  std::optional<SlowTaskObserver> observer_;
  std::unique_ptr<Db> db_;
  std::unique_ptr<DbSession> session_;
};

TEST_F(TaskProgressTest, ASnapshotCountsItsKeys) {
  ASSERT_NO_FATAL_FAILURE(Open("Background saving", "spill"));
  ExpectProgressOfSave();
}

TEST_F(TaskProgressTest, ALogRewriteCountsItsKeys) {
  ASSERT_NO_FATAL_FAILURE(Open("Background AOF rewrite", "drop"));
  ExpectProgressOfSave();
}

TEST_F(TaskProgressTest, ABackupShowsItsProgressAndItsOutcome) {
  const std::string target = folder_ + "/backup";
  ASSERT_NO_FATAL_FAILURE(Open("Backup to " + target, "spill"));
  std::thread client([&] { EXPECT_EQ(Execute(*db_->NewSession(), "BACKUP TO " + target), "OK"); });
  EXPECT_TRUE(Eventually([this] { return observer_->held.load(); })) << observer_->log.lines();
  EXPECT_EQ(Field("backup_in_progress"), "1");
  EXPECT_GT(std::stod(Field("backup_current_perc")), 0);
  EXPECT_GE(std::stoi(Field("backup_current_duration_sec")), 5);
  EXPECT_GE(std::stoi(Field("backup_eta_seconds")), 0);
  EXPECT_EQ(Field("backup_last_time"), "0");
  observer_->released = true;
  client.join();
  EXPECT_EQ(Field("backup_in_progress"), "0");
  EXPECT_EQ(Field("backup_current_duration_sec"), "-1");
  EXPECT_EQ(Field("backup_eta_seconds"), "-1");
  EXPECT_GE(std::stoi(Field("backup_last_duration_sec")), 5);
  EXPECT_EQ(Field("backup_last_time"), "1700000000");
}

TEST(EmbeddedLogLevel, FiltersMessagesOnlyIfItIsSet) {
  const auto heard = [](const Settings& settings, const Command& first = {"PING"}) {
    RecordingLogger logger;
    const auto db = Db::Open({.settings = settings, .logger = &logger});
    const auto session = (*db)->NewSession();
    Execute(*session, first);
    Execute(*session, Command{"EVAL", "for i = 0, 3 do redis.log(i, 'level' .. i) end", "0"});
    std::string levels;
    for (const char level : {'0', '1', '2', '3'}) {
      if (logger.Has(std::string("level") + level)) levels += level;
    }
    EXPECT_FALSE(logger.Has("no effect")) << logger.lines();
    return levels;
  };
  EXPECT_EQ(heard({}), "0123");
  EXPECT_EQ(heard({{"loglevel", "notice"}}), "23");
  EXPECT_EQ(heard({{"loglevel", "nothing"}}), "");
  EXPECT_EQ(heard({}, {"CONFIG", "SET", "loglevel", "warning"}), "3");
}

}  // namespace
}  // namespace holdfast::engine_test
