// Embedded sessions: as many as a program wants, from any thread, ended in any order, and in a
// process that was forked.
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <thread>

#include "engine/embed/process_mark.h"
#include "tests/sim/quiet_fork.h"
#include "tests/unit/engine/engine_fixture.h"
#include "tests/unit/engine/recording_logger.h"

namespace holdfast::engine_test {
namespace {

using Sessions = std::vector<std::unique_ptr<DbSession>>;

constexpr char kClosed[] = "CLOSED The store was closed";

TEST(SessionTest, TenThousandFromSixtyFourThreads) {
  constexpr int kThreads = 64;
  constexpr int kSessionsEach = 157;
  sim::SimulatedFileSystem disk;
  const auto db = MustOpen(disk);
  std::array<Sessions, kThreads> sessions;
  std::vector<std::thread> threads;
  for (Sessions& mine : sessions) {
    threads.emplace_back([&] {
      for (int i = 0; i < kSessionsEach; ++i) mine.push_back(db->NewSession());
      for (const auto& session : mine) Execute(*session, "INCR count");
      for (const auto& session : mine) Execute(*session, "SELECT 1");
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(Execute(*db->NewSession(), "GET count"), std::to_string(kThreads * kSessionsEach));
  // Each has a state of its own: these chose another database.
  EXPECT_EQ(Execute(*sessions[5][7], "GET count"), "nil");
}

TEST(SessionTest, MoreCallsAtOnceThanExecutorsTakeTurns) {
  constexpr int kThreads = 200;
  constexpr int kCalls = 50;
  sim::SimulatedFileSystem disk;
  const auto db = MustOpen(disk);
  std::vector<std::thread> threads;
  for (int i = 0; i < kThreads; ++i) {
    threads.emplace_back([&] {
      const auto session = db->NewSession();
      for (int call = 0; call < kCalls; ++call) Execute(*session, "INCR count");
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(Execute(*db->NewSession(), "GET count"), std::to_string(kThreads * kCalls));
}

TEST(DbTest, TakesNoMoreCommandsOnceItIsClosed) {
  sim::SimulatedFileSystem disk;
  const auto db = MustOpen(disk);
  ASSERT_TRUE(db->Close());
  for (const Status& late : {db->AddCommand({.name = "late"}, [](CommandCall&) {}),
                             db->LoadModule("/no/such/module.so")}) {
    ASSERT_FALSE(late);
    EXPECT_EQ(late.error().message, "the store was closed");
  }
}

TEST(SessionTest, AnswersAnErrorOnceTheStoreIsClosed) {
  sim::SimulatedFileSystem disk;
  auto db = MustOpen(disk);
  auto session = db->NewSession();
  ASSERT_EQ(Execute(*session, "SET a kept"), "OK");
  ASSERT_EQ(Execute(*session, "WATCH a"), "OK");
  ASSERT_TRUE(db->Close());
  EXPECT_EQ(Execute(*session, "SET a lost"), kClosed);
  EXPECT_EQ(Execute(*session, "GET a"), kClosed);
  const auto late = db->NewSession();
  EXPECT_EQ(Execute(*late, "GET a"), kClosed);
  session.reset();  // after Close, before the Db
  const auto next = MustOpen(disk);
  EXPECT_EQ(Execute(*next->NewSession(), "GET a"), "kept");
}

TEST(SessionTest, MayOutliveItsStore) {
  sim::SimulatedFileSystem disk;
  TestClock clock;
  auto db = MustOpen(disk);
  const auto session = db->NewSession();
  ASSERT_EQ(Execute(*session, "SET a kept"), "OK");
  ASSERT_EQ(Execute(*session, "MULTI"), "OK");
  ASSERT_EQ(Execute(*session, "INCR b"), "QUEUED");
  db.reset();
  EXPECT_EQ(Execute(*session, "EXEC"), kClosed);
  db = MustOpen(disk);
  EXPECT_EQ(Execute(*db->NewSession(), "GET a"), "kept");
  EXPECT_EQ(Execute(*session, "GET a"), kClosed);  // of the other store
}

// Of a command that is held up nothing has happened yet.
TEST(SessionTest, CloseSendsHomeWhoIsHeldUp) {
  sim::SimulatedFileSystem disk;
  auto db = MustOpen(disk);
  const auto session = db->NewSession();
  ASSERT_EQ(Execute(*session, "SET a kept"), "OK");
  ASSERT_EQ(Execute(*session, "CLIENT PAUSE 1000000000"), "OK");
  std::string reply;
  std::thread writer([&] { reply = Execute(*session, "SET a lost"); });
  const auto observer = db->NewSession();
  EXPECT_TRUE(Eventually([&] { return Execute(*observer, "CLIENT LIST").contains(" flags=b "); }));
  ASSERT_TRUE(db->Close());
  writer.join();
  EXPECT_EQ(reply, kClosed);
  EXPECT_EQ(Execute(*MustOpen(disk)->NewSession(), "GET a"), "kept");
}

// It waits for a disk that will not come back; Close says so and returns.
TEST(SessionTest, CloseSendsHomeWhoWaitsForALogThatFails) {
  constexpr char kLog[] = "/data/appendonlydir/appendonly.aof.1.incr.aof";
  sim::SimulatedFileSystem disk;
  auto db = MustOpen(disk, {{"appendfsync", "always"}});
  const auto session = db->NewSession();
  // Not before the write has passed admission, which would refuse it.
  disk.set_before_sync([&](const std::string&) {
    if (disk.Contents(kLog)->contains("unsaved"))
      disk.FailAt({.calls = sim::kSync | sim::kOpen, .for_ever = true});
  });
  std::string reply;
  std::thread writer([&] { reply = Execute(*session, "SET a unsaved"); });
  const auto observer = db->NewSession();
  EXPECT_TRUE(Eventually([&] { return Persistence(*observer, "aof_last_write_status") == "err"; }));
  EXPECT_FALSE(db->Close());
  writer.join();
  EXPECT_TRUE(reply.starts_with("IOERR ")) << reply;
  disk.set_before_sync({});
  disk.ClearFaults();
}

// Runs `body` in a forked child, which ends if it hangs; its exit code, or -1.
int InForkedChild(const std::function<int()>& body) {
  constexpr unsigned kBoundS = 20;
  const pid_t child = sim::QuietFork();
  if (child == 0) {
    alarm(kBoundS);
    _exit(body());
  }
  int status = 0;
  waitpid(child, &status, 0);
  return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

TEST(ProcessMarkTest, ShowsAForkedChild) {
  const ProcessMark mark;
  EXPECT_FALSE(mark.InForkedChild());
  EXPECT_EQ(InForkedChild([&] { return mark.InForkedChild() ? 7 : 1; }), 7);
  EXPECT_FALSE(mark.InForkedChild());
}

class ForkTest : public testing::Test {
 protected:
  ForkTest() {
    options_.directory = std::string(testing::TempDir()) + "fork_test." + std::to_string(getpid());
    options_.settings = {{"aof-ring-size", "1mb"}};
    db_ = std::move(*Db::Open(options_));
    session_ = db_->NewSession();
    Execute(*session_, "SET a parent");
  }
  ~ForkTest() override {
    session_.reset();
    db_.reset();
    std::filesystem::remove_all(options_.directory);
  }

  Options options_;
  std::unique_ptr<Db> db_;
  std::unique_ptr<DbSession> session_;
};

TEST_F(ForkTest, TheChildGetsErrorsAndHarmsNothing) {
  const int failed = InForkedChild([&] {
    const auto refuses = [](DbSession& session, std::string_view line) {
      return Execute(session, line).starts_with("FORKED ");
    };
    if (!refuses(*session_, "SET a child") || !refuses(*session_, "GET a")) return 1;
    if (!refuses(*db_->NewSession(), "SET a child")) return 2;
    session_.reset();
    if (!db_->Close()) return 3;
    db_.reset();
    return 0;
  });
  EXPECT_EQ(failed, 0);
  EXPECT_EQ(Execute(*session_, "GET a"), "parent");
  EXPECT_EQ(Execute(*session_, "SET b after"), "OK");
  const auto second = Db::Open(options_);
  ASSERT_FALSE(second) << "the child took the parent's lock along";
  EXPECT_EQ(second.error().code, ErrorCode::kBusy);
  session_.reset();
  ASSERT_TRUE(db_->Close());
  db_ = std::move(*Db::Open(options_));
  EXPECT_EQ(Execute(*db_->NewSession(), "GET b"), "after");
}

// A child that lives on (a worker, a daemon) keeps copies of all descriptors.
TEST_F(ForkTest, TheParentOpensAgainWhileTheChildLives) {
  std::array<int, 2> ends;
  ASSERT_EQ(pipe(ends.data()), 0);
  const pid_t child = fork();
  if (child == 0) {
    close(ends[1]);
    char byte;
    _exit(read(ends[0], &byte, 1) == 0 ? 0 : 1);  // until the parent closes its end
  }
  session_.reset();
  EXPECT_TRUE(db_->Close());
  auto again = Db::Open(options_);
  EXPECT_TRUE(again) << again.error().message;
  if (again) db_ = std::move(*again);
  close(ends[1]);
  close(ends[0]);
  waitpid(child, nullptr, 0);
}

// RocksDB would wait for a thread that only the parent has.
TEST_F(ForkTest, TheChildMayEndByExit) {
  std::fflush(nullptr);  // or the child writes it as well
  EXPECT_EQ(InForkedChild([]() -> int { std::exit(3); }), 3);
  EXPECT_EQ(Execute(*session_, "GET a"), "parent");
}

TEST_F(ForkTest, TheChildMayHaveAStoreOfItsOwn) {
  const int failed = InForkedChild([&] {
    Options options = options_;
    options.directory += ".child";
    auto own = Db::Open(options);
    if (!own) return 1;
    const auto session = (*own)->NewSession();
    if (Execute(*session, "SET a child") != "OK") return 2;
    if (Execute(*session, "SAVE") != "OK") return 3;
    return (*own)->Close() ? 0 : 4;
  });
  EXPECT_EQ(failed, 0);
  std::filesystem::remove_all(options_.directory + ".child");
}

// What a program does that becomes a daemon: it goes to another folder and closes its descriptors.
TEST(DbHome, StaysWhereItWasWhateverBecomesOfTheProgram) {
  namespace fs = std::filesystem;
  const fs::path before = fs::current_path();
  const fs::path home = fs::path(testing::TempDir()) / ("home." + std::to_string(getpid()));
  fs::create_directory(home);
  fs::current_path(home);
  auto db = std::move(*Db::Open({.directory = "data"}));
  fs::current_path("/");
  const int input = dup(STDIN_FILENO);
  close(STDIN_FILENO);
  const auto session = db->NewSession();
  EXPECT_EQ(Execute(*session, "SET a 1"), "OK");
  EXPECT_EQ(Execute(*session, "SAVE"), "OK");
  std::error_code closed;
  const std::string taken = fs::read_symlink("/proc/self/fd/0", closed);
  EXPECT_TRUE(closed || taken == "/dev/null") << taken;
  if (input >= 0) {
    dup2(input, STDIN_FILENO);
    close(input);
  }
  EXPECT_EQ(Execute(*session, Command{"CONFIG", "GET", "dir"}).elements.back().text,
            (home / "data").string());
  EXPECT_TRUE(db->Close());
  fs::current_path(before);
  fs::remove_all(home);
}

TEST(DbLogger, HearsWhatAnOperatorShouldKnow) {
  sim::SimulatedFileSystem disk;
  Execute(*MustOpen(disk)->NewSession(), "SET a 1");
  RecordingLogger logger;
  Options options = OptionsOn(disk, {{"port", "7000"}, {"maxmemory", "100mb"}});
  options.logger = &logger;
  const auto db = Db::Open(options);
  ASSERT_TRUE(db) << db.error().message;
  EXPECT_TRUE(logger.lines().contains("DB loaded: ")) << logger.lines();
  EXPECT_TRUE(logger.lines().contains("no effect in an embedded store: 'port 7000'\n"))
      << logger.lines();
}

TEST(DbLogger, HearsWhatOnlyAServerReads) {
  sim::SimulatedFileSystem disk;
  RecordingLogger logger;
  Options options = OptionsOn(disk, {{"TLS-Port", "7001"},
                                     {"tls-key-file-pass", "secret"},
                                     {"tls-cluster", "yes"},
                                     {"maxmemory-clients", "5%"},
                                     {"oom-score-adj", "yes"},
                                     {"shutdown-on-sigterm", "now"}});
  options.logger = &logger;
  ASSERT_TRUE(Db::Open(options));
  EXPECT_TRUE(
      logger.Has("no effect in an embedded store: "
                 "'oom-score-adj yes' 'shutdown-on-sigterm now'\n"))
      << logger.lines();
  EXPECT_TRUE(
      logger.Has("only while the store listens: 'TLS-Port 7001' "
                 "'tls-key-file-pass (redacted)' 'tls-cluster yes' 'maxmemory-clients 5%'\n"))
      << logger.lines();
}

}  // namespace
}  // namespace holdfast::engine_test
