// DEBUG POPULATE: its keys are written like any, so they are in the log and in the tier.
#include "engine/execution/populate.h"

#include <gtest/gtest.h>

#include <string>

#include "tests/unit/engine/cold_store_fixture.h"
#include "tests/unit/engine/parking_client.h"
#include "tests/unit/engine/persistence/log_switch.h"

namespace holdfast::engine_test {
namespace {

TEST(Populate, IsLogged) {
  sim::SimulatedFileSystem disk;
  const auto db = MustOpen(disk);
  const auto session = db->NewSession();
  EXPECT_EQ(Execute(*session, "SELECT 1"), "OK");
  EXPECT_EQ(Execute(*session, "DEBUG POPULATE 1000 k 100"), "OK");
  EXPECT_EQ(Execute(*session, "DBSIZE"), "1000");
  EXPECT_EQ(StateOf(*MustOpen(*Killed(disk))), StateOf(*db));
}

TEST(Populate, RunsElsewhereForAClientWhoseThreadMustNotWait) {
  sim::SimulatedFileSystem disk;
  const auto db = MustOpen(disk, {{"appendfsync", "no"}});
  Executor executor(db->store().execution());
  ParkingClient client(executor);
  EXPECT_EQ(client.Try("DEBUG POPULATE 3"), std::nullopt);
  client.told.Await(1);
  EXPECT_EQ(client.Try("DEBUG POPULATE 3"), "OK");
  EXPECT_EQ(client.Try("MGET key:0 key:2 key:3"), "value:0,value:2,nil");
  EXPECT_EQ(client.Try("WAITAOF 1 0 0"), std::nullopt) << "the client's writes";
}

TEST(Populate, LeavesColdKeysAsTheyAre) {
  TestClock clock;
  TieredStore store(true, clock);
  store.Run("SET key:1 mine");
  store.EvictAll();
  EXPECT_EQ(store.Run("DEBUG POPULATE 3"), "OK");
  EXPECT_EQ(store.Run("MGET key:0 key:1 key:2"), "value:0,mine,value:2");
}

TEST(Populate, EndsWithTheFirstThatIsRefused) {
  sim::SimulatedFileSystem disk;
  const auto db = MustOpen(disk);
  const auto session = db->NewSession();
  EXPECT_EQ(Execute(*session, "CONFIG SET maxmemory 1 maxmemory-policy noeviction"), "OK");
  EXPECT_EQ(Execute(*session, "DEBUG POPULATE 1000000000"),
            "OOM command not allowed when used memory > 'maxmemory'.");
  EXPECT_LT(std::stoi(Execute(*session, "DBSIZE")), 100);
}

}  // namespace
}  // namespace holdfast::engine_test
