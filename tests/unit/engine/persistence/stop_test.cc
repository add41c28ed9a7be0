// A stop that was asked for: what no log has is saved while clients are still served.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <optional>
#include <string>
#include <thread>

#include "aof/posix_file_system.h"
#include "engine/config/config.h"
#include "engine/persistence/store_persistence.h"
#include "engine/store.h"
#include "engine/system_clock.h"
#include "tests/unit/engine/parking_client.h"
#include "tests/unit/engine/tier_fixture.h"

namespace holdfast::engine_test {
namespace {

constexpr char kRefused[] = "ERR Errors trying to SHUTDOWN. Check logs.";

// A disk on which no checkpoint can be completed, or not yet, once it is told so.
class StopFiles final : public aof::PosixFileSystem {
 public:
  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override {
    if (mode.write && path.contains("HOLDFAST")) {
      held = holds.load();
      holds.wait(true);
      if (fails) return MakeError(ErrorCode::kIoError, "opening fails, as the test wants it");
      ++checkpoints;
    }
    return aof::PosixFileSystem::Open(path, mode);
  }
  Result<std::unique_ptr<FileLock>> Lock(const std::string& path) override {
    if (busy > 0 && busy-- > 0) return MakeError(ErrorCode::kBusy, "another process has it");
    return aof::PosixFileSystem::Lock(path);
  }
  void LetGo() {
    holds = false;
    holds.notify_all();
  }
  std::atomic<bool> fails{false};
  std::atomic<bool> holds{false};
  std::atomic<bool> held{false};
  std::atomic<int> checkpoints{0};
  std::atomic<int> busy{0};  // locks that are refused
};

class StopTest : public TierFixture<StopFiles> {
 protected:
  void Serve(Settings settings) {
    Open(std::move(settings));
    db_->store().log().set_shutdown_handler([this](Shutdown::Ending) { ++stops_; });
  }
  std::atomic<int> stops_{0};
};

TEST_F(StopTest, IsRefusedIfWhatNoLogHasCannotBeSaved) {
  rules_ = true;
  Serve({{"appendonly", "no"}});
  Run("SET key 1");
  files_.fails = true;
  for (const char* ask : {"SHUTDOWN", "SHUTDOWN SAVE", "SHUTDOWN NOW"})
    EXPECT_EQ(Run(ask), kRefused) << ask;
  EXPECT_EQ(stops_, 0);
  EXPECT_EQ(Run("GET key"), "1");
  files_.fails = false;
  Run("SHUTDOWN");
  EXPECT_EQ(stops_, 1);
  EXPECT_EQ(files_.checkpoints, 1);
  Close();
  EXPECT_EQ(files_.checkpoints, 1) << "it was saved twice";
  Open({{"appendonly", "no"}});
  EXPECT_EQ(Run("GET key"), "1");
  Close();
}

TEST_F(StopTest, IsRefusedIfItIsToSaveAndThereIsNowhereToSaveTo) {
  Options options = OptionsOn(files_, {{"appendonly", "no"}, {"save", ""}});
  options.directory = folder_.string();
  db_ = *Db::Open(options);
  session_ = db_->NewSession();
  db_->store().log().set_shutdown_handler([this](Shutdown::Ending) { ++stops_; });
  EXPECT_EQ(Run("SHUTDOWN SAVE"), kRefused);
  EXPECT_EQ(stops_, 0);
  Run("SHUTDOWN");
  EXPECT_EQ(stops_, 1);
  Close();
}

TEST_F(StopTest, ForceAndNosaveStopAnyway) {
  rules_ = true;
  for (const char* ask : {"SHUTDOWN FORCE", "SHUTDOWN NOSAVE"}) {
    Serve({{"appendonly", "no"}});
    Run("SET key 1");
    files_.fails = true;
    stops_ = 0;
    Run(ask);
    EXPECT_EQ(stops_, 1) << ask;
    Close();  // without an error: it was asked for
    files_.fails = false;
  }
}

TEST_F(StopTest, NothingIsLostWithALogOrWithoutRules) {
  Serve({{"appendonly", "yes"}});
  Run("SET key 1");
  files_.fails = true;
  Run("SHUTDOWN");
  EXPECT_EQ(stops_, 1);
  Close();
  Serve({{"appendonly", "no"}});
  EXPECT_EQ(Run("GET key"), "1");
  Run("SET key 2");
  Run("SHUTDOWN");
  EXPECT_EQ(stops_, 2);
  EXPECT_EQ(Run("SHUTDOWN SAVE"), kRefused);
  EXPECT_EQ(stops_, 2);
  Run("SHUTDOWN");  // what SAVE wanted was of that one
  EXPECT_EQ(stops_, 3);
  Close();
}

// Until the log that was turned on is complete it holds nothing.
TEST_F(StopTest, IsRefusedWhileALogThatIsWantedCannotBeCompleted) {
  Serve({{"appendonly", "no"}});
  Run("SET key 1");
  files_.fails = true;
  EXPECT_EQ(Run("CONFIG SET appendonly yes"), "OK");
  EXPECT_EQ(Run("SHUTDOWN"), kRefused);
  files_.fails = false;
  Run("SHUTDOWN");
  EXPECT_EQ(stops_, 1);
  Close();
  Open();
  EXPECT_EQ(Run("GET key"), "1");
  Close();
}

TEST_F(StopTest, WritersWaitForTheLastSnapshotAndReadersDoNot) {
  rules_ = true;
  Serve({{"appendonly", "no"}});
  Run("SET key 1");
  Executor executor(db_->store().execution());
  {
    ParkingClient operator_client(executor);
    ParkingClient writer(executor);
    files_.holds = files_.fails = true;
    EXPECT_EQ(operator_client.Try("SHUTDOWN"), std::nullopt);
    ASSERT_TRUE(Eventually([&] { return files_.held.load(); }));
    EXPECT_EQ(writer.Try("SET key 2"), std::nullopt);
    EXPECT_EQ(writer.Try("CLIENT UNPAUSE"), "OK");
    EXPECT_EQ(writer.Try("SET key 2"), std::nullopt);
    EXPECT_EQ(writer.Try("GET key"), "1");
    files_.LetGo();
    operator_client.told.Await(1);
    EXPECT_EQ(operator_client.Try("SHUTDOWN"), kRefused);
    EXPECT_EQ(writer.Run("CONFIG SET stop-writes-on-bgsave-error no"), "OK");
    EXPECT_EQ(writer.Try("SET key 2"), "OK");
    files_.fails = false;
    operator_client.Run("SHUTDOWN");
    EXPECT_EQ(stops_, 1);
    EXPECT_EQ(writer.Try("SET key 3"), std::nullopt) << "acknowledged, and in no snapshot";
  }
}

TEST_F(StopTest, ADirectoryThatIsStillLockedIsWaitedForIfThatIsWanted) {
  config::Config config;
  MustSet(config, {{"dir", folder_.string()}});
  SystemClock clock;
  SystemRandom random;
  StoreParts parts{.config = &config, .clock = &clock, .random = &random, .file_system = &files_};
  files_.busy = 3;
  const auto refused = Store::Open(parts);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, ErrorCode::kBusy);
  EXPECT_EQ(files_.busy, 2);
  parts.lock_patience = std::chrono::hours(1);
  const auto opened = Store::Open(parts);
  ASSERT_TRUE(opened) << opened.error().message;
  EXPECT_EQ(files_.busy, 0);
  EXPECT_TRUE((*opened)->Close());
}

}  // namespace
}  // namespace holdfast::engine_test
