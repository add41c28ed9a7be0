#include "server/process/file_limit.h"

#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

namespace holdfast::server {
namespace {

constexpr size_t kThreads = 2;

TEST(FileLimit, TheStoreGetsItsFilesBeforeTheClients) {
  EXPECT_EQ(FilesForClients(200, kThreads, true), 0u);
  EXPECT_EQ(FilesForClients(256, kThreads, true), 40u);
  EXPECT_EQ(FilesForClients(1024, kThreads, true), 632u);
  EXPECT_EQ(FilesForClients(1024, kThreads, false), 984u);
  // From here on the tier's share is whole.
  EXPECT_EQ(FilesForClients(2048, kThreads, true), 2048u - 520);
  EXPECT_EQ(FilesForClients(10520, kThreads, true), 10000u);
  EXPECT_LT(FilesForClients(256, 16, true), FilesForClients(256, kThreads, true));
}

// redis-server starts where there are few files and many processors, too.
TEST(FileLimit, ThreadsThatNobodyAskedForLeaveFilesForClients) {
  const pid_t child = ::fork();  // a limit that was lowered stays so
  if (child == 0) {
    const rlimit few{.rlim_cur = 48, .rlim_max = 48};
    config::Config config;
    ::_exit(::setrlimit(RLIMIT_NOFILE, &few) == 0 && IoThreadCount(config) == 1 ? 0 : 1);
  }
  int status = 0;
  ASSERT_EQ(::waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0);
}

TEST(FileLimit, MoreClientsThanThereCanBeFilesAreRefused) {
  config::Config config;
  const std::string words[] = {"4294967295"};
  ASSERT_TRUE(config.SetAtStart("maxclients", words));
  const Status status = CheckClientsFit(config);
  ASSERT_FALSE(status);
  EXPECT_TRUE(status.error().message.starts_with(
      "The operating system is not able to handle the specified number of clients, try with "));
}

}  // namespace
}  // namespace holdfast::server
