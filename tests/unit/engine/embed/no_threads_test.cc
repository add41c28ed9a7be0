// Where the system has no more threads a start says so, and a store that serves goes on.
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <string>

#include "holdfast/c.h"
#include "tests/unit/engine/cold_store_fixture.h"
#include "tests/unit/engine/parking_client.h"
#include "tests/unit/engine/persistence/log_switch.h"
#include "tests/unit/engine/thread_limit.h"

namespace holdfast::engine_test {
namespace {

constexpr char kCause[] = "cannot start another thread: Resource temporarily unavailable";

class NoThreadsTest : public testing::Test {
 protected:
  NoThreadsTest() : folder_(testing::TempDir() + "threads." + std::to_string(getpid())) {}
  ~NoThreadsTest() override { std::filesystem::remove_all(folder_); }

  const std::string folder_;
};

// With a log, a snapshot and keys in the tier: each thread of the start in turn is refused.
TEST_F(NoThreadsTest, AStoreSaysWhyItDoesNotOpen) {
  const Options options{.directory = folder_, .settings = {{"appendonly", "yes"}}};
  {
    const auto db = Db::Open(options);
    ASSERT_TRUE(db) << db.error().message;
    const auto session = (*db)->NewSession();
    for (int i = 0; i < 100; ++i) Execute(*session, "SET key:" + std::to_string(i) + " v");
    ASSERT_EQ(Execute(*session, "SAVE"), "OK");
    ASSERT_EQ(Execute(*session, "SET later v"), "OK");
  }
  constexpr int kFar = 200;
  int more = 0;
  for (; more < kFar; ++more) {
    const ThreadLimit limit(more);
    const auto db = Db::Open(options);
    if (db) break;
    EXPECT_TRUE(db.error().message.contains(kCause)) << more << ": " << db.error().message;
  }
  EXPECT_GT(more, 10);
  ASSERT_LT(more, kFar);
  const auto db = Db::Open(options);
  ASSERT_TRUE(db) << db.error().message;
  EXPECT_EQ(Execute(*(*db)->NewSession(), "DBSIZE"), "101");
}

TEST_F(NoThreadsTest, TheInterfaceForCAnswersAnError) {
  const ThreadLimit none(0);
  char* error = nullptr;
  EXPECT_EQ(hf_open(folder_.c_str(), nullptr, 0, &error), nullptr);
  ASSERT_NE(error, nullptr);
  EXPECT_TRUE(std::string_view(error).contains(kCause)) << error;
  hf_text_free(error);
}

TEST_F(NoThreadsTest, ALogIsTurnedOnLater) {
  sim::SimulatedFileSystem disk;
  const auto db = MustOpen(disk, kNoLog);
  const auto session = db->NewSession();
  ASSERT_EQ(Execute(*session, "SET a 1"), "OK");
  for (int more = 0; more < 3; ++more) {  // maintenance stays, then the log needs three
    const ThreadLimit limit(more);
    const std::string refusal = Set(*session, "yes");
    EXPECT_TRUE(refusal.contains(kCause)) << more << ": " << refusal;
    EXPECT_EQ(Execute(*session, "CONFIG GET appendonly"), "appendonly,no");
  }
  EXPECT_TRUE(TurnOn(*session));
  EXPECT_EQ(Execute(*session, "GET a"), "1");
}

TEST_F(NoThreadsTest, ACommandThatNeedsOneIsRefused) {
  TestClock clock;
  TieredStore store(true, clock);
  store.Run("SET a 1");
  store.EvictAll();
  ParkingClient client(store.executor());
  {
    const ThreadLimit none(0);
    EXPECT_TRUE(client.Run("KEYS *").contains("the system has none left"));
  }
  EXPECT_EQ(client.Run("KEYS *"), "a");
}

}  // namespace
}  // namespace holdfast::engine_test
