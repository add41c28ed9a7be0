// Who may end what runs.
#include "engine/execution/script_scheduler.h"

#include <gtest/gtest.h>

#include <atomic>
#include <thread>

#include "engine/execution/added_commands.h"
#include "engine/execution/execution.h"
#include "tests/unit/engine/cold_store_fixture.h"
#include "tests/unit/engine/parking_client.h"

namespace holdfast::engine_test {
namespace {

TEST(ScriptSchedulerTest, AKillOfFunctionsMeetsNoScriptThatComesNext) {
  TestClock clock;
  TieredStore store(false, clock);
  ScriptScheduler& scheduler = store.store().execution().script_scheduler();
  const ScriptScheduler::Subject function{.is_function = true, .name = "f", .command = {}};
  const ScriptScheduler::Subject script{.is_function = false, .name = "s", .command = {}};
  std::atomic<bool> ends{false};
  std::atomic<int> killed{0};
  std::thread killer([&] {
    while (!ends) killed += scheduler.Kill(true).empty() ? 1 : 0;
  });
  int wrongly = 0;
  for (int i = 0; i < 300'000 || killed == 0; ++i) {
    scheduler.Begin(function);
    scheduler.End();
    scheduler.Begin(script);
    wrongly += scheduler.Killed() ? 1 : 0;
    scheduler.End();
  }
  ends = true;
  killer.join();
  EXPECT_EQ(wrongly, 0);
}

// Another thread runs it, and the client looks its name up again when the reply is there.
TEST(ScriptSchedulerTest, WhoHasCalledACommandThatIsRemovedGetsItsReply) {
  TestClock clock;
  TieredStore store(false, clock);
  AddedCommands& added = store.store().execution().added_commands();
  ASSERT_TRUE(added.Add({.name = "p"}, [](CommandCall& call) { call.reply().Integer(1); }));
  ParkingClient client(store.executor());
  ASSERT_FALSE(client.Try("p"));
  client.told.Await(1);
  ASSERT_TRUE(added.Remove("p"));
  EXPECT_EQ(client.Run("p"), "1");
}

}  // namespace
}  // namespace holdfast::engine_test
