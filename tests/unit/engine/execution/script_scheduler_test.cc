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

TEST(ScriptTurnsTest, AKillOfFunctionsMeetsNoScriptThatComesNext) {
  TestClock clock;
  TieredStore store(false, clock);
  ScriptTurns& turns = store.store().execution().script_turns();
  const ScriptTurns::Subject function{.is_function = true, .name = "f", .command = {}};
  const ScriptTurns::Subject script{.is_function = false, .name = "s", .command = {}};
  std::atomic<bool> ends{false};
  std::atomic<int> killed{0};
  std::thread killer([&] {
    while (!ends) killed += turns.Kill(true).empty() ? 1 : 0;
  });
  int wrongly = 0;
  for (int i = 0; i < 300'000 || killed == 0; ++i) {
    turns.Begin(function);
    turns.End();
    turns.Begin(script);
    wrongly += turns.Killed() ? 1 : 0;
    turns.End();
  }
  ends = true;
  killer.join();
  EXPECT_EQ(wrongly, 0);
}

// Another thread runs it, and the client looks its name up again when the reply is there.
TEST(ScriptTurnsTest, WhoHasCalledACommandThatIsRemovedGetsItsReply) {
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
