// SORT over a cold tier: the keys that its patterns name are read although nobody could ask for
// them beforehand, by embedded callers, connections, inside EXEC and in replay.
#include <fmt/core.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <thread>

#include "tests/unit/engine/cold_store_fixture.h"
#include "tests/unit/server/net/peer.h"
#include "tests/unit/server/net/running_io_thread.h"

namespace holdfast::engine_test {
namespace {

class ColdSort : public testing::Test {
 protected:
  static constexpr int kElements = 60;

  ColdSort() {
    for (int i = 0; i < kElements; ++i) {
      Both(fmt::format("RPUSH l {}", i));
      Both(fmt::format("SET w:{} {}", i, i * 37 % kElements));
      if (i % 3 != 0) Both(fmt::format("HSET o:{} name n{} other x", i, i * 7));
    }
    Both({"SET", "w:5", std::string(100'000, '7')});  // too long for its row
    tiered_.EvictAll();
  }

  std::string Both(const Command& command) {
    const std::string expected = plain_.Run(command);
    const std::string got = tiered_.Run(command);
    EXPECT_EQ(got.substr(0, 2000), expected.substr(0, 2000)) << command[0];
    return got;
  }
  std::string Both(std::string_view line) { return Both(Split(line)); }

  TestClock clock_;
  TieredStore plain_{false, clock_};
  TieredStore tiered_{true, clock_};
};

constexpr std::string_view kSorts[] = {
    "SORT l BY w:* ALPHA GET # GET o:*->name GET w:*",
    "SORT l BY o:*->name ALPHA LIMIT 3 10",
    "SORT_RO l BY nosort GET o:*->name LIMIT 5 20",
    "SORT l GET w:* STORE t",
    "SORT l BY w:* ALPHA STORE t",
    "SORT l DESC",
};

TEST_F(ColdSort, FindsItsKeysInTheTier) {
  for (const std::string_view line : kSorts) {
    Both(line);
    Both("LRANGE t 0 -1");
    tiered_.EvictAll();
  }
  Both("DEBUG DIGEST");
}

// What the transaction did before may name other keys than anybody could have asked for.
TEST_F(ColdSort, FindsThemInsideATransaction) {
  for (const std::string_view line : kSorts) {
    Both("MULTI");
    Both("RPUSH l 100 3");
    Both("RENAME w:5 w:100");
    Both("DEL w:4 o:4");
    Both("PEXPIRE w:7 1000");
    Both(line);
    Both("EXEC");
    Both("LRANGE t 0 -1");
    Both("RENAME w:100 w:5");
    tiered_.EvictAll();
  }
  clock_.SetMs(clock_.NowMs() + 2000);
  Both("MULTI");
  Both("SORT l BY w:* ALPHA GET w:*");
  Both("EXEC");
}

TEST_F(ColdSort, SaysSoIfTheyCannotBeRead) {
  tiered_.Run("LLEN l");
  tiered_.tier().list_fails = true;
  tiered_.Run("MULTI");
  tiered_.Run("SORT l BY w:* ALPHA");
  tiered_.Run("PING");
  const std::string reply = tiered_.Run("EXEC");
  tiered_.tier().list_fails = false;
  EXPECT_NE(reply.find("IOERR the cold tier cannot be read"), std::string::npos) << reply;
}

// The thread goes on while keys are read, and the command runs once all are there.
TEST_F(ColdSort, AConnectionWaitsForThem) {
  const std::string expected = "*2\r\n$2\r\nn7\r\n$3\r\nn14\r\n";
  RunningIoThread thread(tiered_.store());
  Peer peer(*thread);
  for (const bool in_transaction : {false, true}) {
    std::atomic<bool> done = false;
    std::thread finisher([&] {
      while (!done.load()) {
        tiered_.tier().FinishAll();
        std::this_thread::yield();
      }
    });
    const std::string sort = "SORT l BY nosort GET o:*->name LIMIT 1 2";
    if (in_transaction) {
      peer.SendLines({"MULTI", sort, "EXEC"});
      peer.Expect("+OK\r\n+QUEUED\r\n*1\r\n" + expected);
    } else {
      peer.SendLines({sort, "PING"});
      peer.Expect(expected + "+PONG\r\n");
    }
    done = true;
    finisher.join();
  }
}

}  // namespace
}  // namespace holdfast::engine_test
