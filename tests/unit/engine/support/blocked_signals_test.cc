// The threads of a store leave the host program's signals alone.
#include <gtest/gtest.h>
#include <pthread.h>
#include <unistd.h>

#include <csignal>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <set>
#include <string>

#include "holdfast/db.h"
#include "tests/sim/eventually.h"

namespace holdfast {
namespace {

std::set<std::filesystem::path> ThreadsOfProcess() {
  return {std::filesystem::directory_iterator("/proc/self/task"), {}};
}

// A thread that has ended meanwhile counts as correct.
bool BlocksOnlyAsynchronousSignals(const std::filesystem::path& thread) {
  std::ifstream status(thread / "status");
  for (std::string line; std::getline(status, line);) {
    if (!line.starts_with("SigBlk:")) continue;
    const uint64_t mask = std::stoull(line.substr(line.find('\t')), nullptr, 16);
    const auto blocks = [mask](int signal) { return (mask >> (signal - 1) & 1) != 0; };
    return blocks(SIGINT) && blocks(SIGTERM) && blocks(SIGCHLD) && blocks(SIGUSR1) &&
           !blocks(SIGSEGV) && !blocks(SIGBUS) && !blocks(SIGFPE) && !blocks(SIGILL) &&
           !blocks(SIGABRT);
  }
  return true;
}

TEST(BlockedSignalsTest, EveryThreadOfAStoreBlocksThemAndTheCallerDoesNot) {
  const std::set<std::filesystem::path> before = ThreadsOfProcess();
  const std::string directory = testing::TempDir() + "signals." + std::to_string(getpid());
  auto db = Db::Open({.directory = directory});
  ASSERT_TRUE(db) << db.error().message;
  const auto session = (*db)->NewSession();
  EXPECT_EQ(session->Execute({"SET", "a", "1"}).text, "OK");
  EXPECT_EQ(session->Execute({"SAVE"}).text, "OK");

  const std::set<std::filesystem::path> after = ThreadsOfProcess();
  EXPECT_GT(after.size(), before.size() + 5);
  for (const std::filesystem::path& thread : after) {
    if (before.contains(thread)) continue;
    // glibc blocks every signal until a new thread has begun to run.
    EXPECT_TRUE(sim::Eventually([&] { return BlocksOnlyAsynchronousSignals(thread); }))
        << std::ifstream(thread / "comm").rdbuf();
  }
  sigset_t own;
  ASSERT_EQ(pthread_sigmask(SIG_BLOCK, nullptr, &own), 0);
  EXPECT_EQ(sigismember(&own, SIGTERM), 0);
  EXPECT_TRUE((*db)->Close());
  std::filesystem::remove_all(directory);
}

}  // namespace
}  // namespace holdfast
