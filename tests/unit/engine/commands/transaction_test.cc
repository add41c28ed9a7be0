// MULTI, EXEC, DISCARD, WATCH and UNWATCH.
#include "tests/unit/engine/commands/command_fixture.h"

namespace holdfast::commands {
namespace {

class TransactionTest : public CommandTest {
 protected:
  // MULTI, SET seen 1, EXEC on the fixture's session: whether it went through.
  bool ExecGoesThrough() {
    Run("MULTI");
    Run("SET seen 1");
    return Run("EXEC") == "[OK]";
  }
  void Other(std::string_view line) { RunIn(*other_, line); }

  std::unique_ptr<DbSession> other_ = NewSession();
};

TEST_F(TransactionTest, QueuesAndExecutes) {
  Expect({{"MULTI", "OK"},
          {"SET a 1", "QUEUED"},
          {"INCR a", "QUEUED"},
          {"GET a", "QUEUED"},
          {"EXEC", "[OK, 2, \"2\"]"},
          {"GET a", "\"2\""},
          {"MULTI", "OK"},
          {"EXEC", "[]"}});
}

TEST_F(TransactionTest, ErrorsInsideDoNotStopIt) {
  Expect({{"SET a text", "OK"},
          {"MULTI", "OK"},
          {"INCR a", "QUEUED"},
          {"SET b 1", "QUEUED"},
          {"EXEC", "[ERR value is not an integer or out of range, OK]"},
          {"GET b", "\"1\""}});
}

TEST_F(TransactionTest, RefusedCommandsAbortIt) {
  Expect({{"MULTI", "OK"},
          {"SET a 1", "QUEUED"},
          {"SET a", "ERR wrong number of arguments for 'set' command"},
          {"EXEC", "EXECABORT Transaction discarded because of previous errors."},
          {"EXISTS a", "0"},
          {"EXEC", "ERR EXEC without MULTI"}});
}

TEST_F(TransactionTest, RefusedExecEndsIt) {
  constexpr std::string_view kAbort =
      "EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command";
  Expect({{"MULTI", "OK"},
          {"SET a 1", "QUEUED"},
          {"EXEC now", kAbort},
          {"DISCARD", "ERR DISCARD without MULTI"},
          {"EXISTS a", "0"},
          {"EXEC now", kAbort}});
}

TEST_F(TransactionTest, ItsOwnWritesDoNotMarkIt) {
  Run("WATCH a");
  Run("MULTI");
  Run("SET a 1");
  Run("CLIENT INFO");
  EXPECT_THAT(Run("EXEC"), testing::HasSubstr(" flags=x "));
}

TEST_F(TransactionTest, NestingAndMisplacement) {
  Expect({{"EXEC", "ERR EXEC without MULTI"},
          {"DISCARD", "ERR DISCARD without MULTI"},
          {"MULTI", "OK"},
          {"MULTI", "ERR MULTI calls can not be nested"},
          {"WATCH a", "ERR WATCH inside MULTI is not allowed"},
          {"SET a 1", "QUEUED"},
          {"EXEC", "[OK]"},
          {"UNWATCH", "OK"}});
}

TEST_F(TransactionTest, DiscardDropsQueueAndWatches) {
  Expect({{"WATCH a", "OK"}, {"MULTI", "OK"}, {"SET a 1", "QUEUED"}, {"DISCARD", "OK"}});
  EXPECT_EQ(Run("EXISTS a"), "0");
  Other("SET a 2");
  EXPECT_TRUE(ExecGoesThrough());
}

TEST_F(TransactionTest, WatchedKeysDecide) {
  struct Case {
    std::string_view before;
    std::string_view change;
    bool breaks;
  };
  const Case cases[] = {
      {"DEL w", "SET w 1", true},
      {"SET w 1", "SET w 1", true},
      {"SET w 1", "DEL w", true},
      {"SET w 1", "EXPIRE w 10", true},
      {"SET w 1", "PERSIST w", false},
      {"SET w 1", "GET w", false},
      {"SET w 1", "TOUCH w", false},
      {"SET w 1", "SETNX w 2", false},
      {"SET w 1", "RENAME w x", true},
      {"SET w 1", "COPY w y", false},
      {"SET y 1", "COPY y w REPLACE", true},
      {"SET w 1", "SET unrelated 1", false},
      {"SET w 1", "SWAPDB 0 1", true},
      {"SET w 1", "SWAPDB 2 3", false},
      {"DEL w", "DEL w", false},
  };
  for (const Case& one : cases) {
    Other(one.before);
    EXPECT_EQ(Run("WATCH w"), "OK");
    Other(one.change);
    EXPECT_EQ(ExecGoesThrough(), !one.breaks) << one.before << ", " << one.change;
    EXPECT_TRUE(ExecGoesThrough()) << "watches end with EXEC";
  }
}

TEST_F(TransactionTest, UnwatchForgets) {
  Run("WATCH a b a");
  Other("SET b 1");
  Run("UNWATCH");
  EXPECT_TRUE(ExecGoesThrough());
}

TEST_F(TransactionTest, OwnChangesCount) {
  Expect({{"WATCH a", "OK"}, {"SET a 1", "OK"}});
  EXPECT_FALSE(ExecGoesThrough());
}

TEST_F(TransactionTest, ExpiryOfAWatchedKeyBreaks) {
  Run("SET w 1 PX 10");
  Run("WATCH w");
  AdvanceMs(10);
  EXPECT_FALSE(ExecGoesThrough());
}

TEST_F(TransactionTest, DeletionOfAKeyThatExpiredSinceWatchBreaks) {
  Run("DEBUG SET-ACTIVE-EXPIRE 0");
  Run("SET w 1 PX 10");
  Run("WATCH w");
  AdvanceMs(10);
  EXPECT_EQ(RunIn(*other_, "DEL w"), "0");  // deletes it, as its time has come
  EXPECT_FALSE(ExecGoesThrough());
}

// A key that had expired before WATCH is absent for the client: it need not hear of its deletion,
// and hears of the next key of that name.
TEST_F(TransactionTest, KeyExpiredBeforeWatchIsAbsent) {
  struct Case {
    std::string_view change;
    bool breaks;
  };
  const Case cases[] = {
      {"PING", false},        {"DEL w", false},         {"GETDEL w", false},  {"FLUSHDB", false},
      {"FLUSHALL", false},    {"SWAPDB 0 1", false},    {"SWAPDB 2 0", true}, {"SET w 2", true},
      {"SET w 2 PX 1", true}, {"RENAME other w", true},
  };
  Run("DEBUG SET-ACTIVE-EXPIRE 0");
  for (const Case& one : cases) {
    Other("FLUSHALL");
    Other("SELECT 2");
    Other("SET w lives");
    Other("SELECT 0");
    Other("SET other 1");
    Other("SET w 1 PX 10");
    AdvanceMs(10);
    EXPECT_EQ(Run("WATCH w"), "OK");
    Other(one.change);
    EXPECT_EQ(ExecGoesThrough(), !one.breaks) << one.change;
  }
}

// SWAPDB brings a key that has expired where there was none, or one that had expired as well.
TEST_F(TransactionTest, AnExpiredKeyFromAnotherDatabaseIsAbsent) {
  Run("DEBUG SET-ACTIVE-EXPIRE 0");
  for (const std::string_view before : {"PING", "SET w 1 PX 10"}) {
    Other("FLUSHALL");
    Other(before);
    Other("SELECT 1");
    Other("SET w 1 PX 10");
    Other("SELECT 0");
    AdvanceMs(10);
    EXPECT_EQ(Run("WATCH w"), "OK");
    Other("SWAPDB 0 1");
    EXPECT_TRUE(ExecGoesThrough()) << before;
  }
}

TEST_F(TransactionTest, SessionThatEndsLeavesNoWatch) {
  {
    const auto short_lived = NewSession();
    RunIn(*short_lived, "WATCH w");
  }
  Other("SET w 1");
  EXPECT_TRUE(ExecGoesThrough());
}

// What failed inside is counted there, and once.
TEST_F(TransactionTest, AnErrorIsCountedOnce) {
  for (const std::string_view more : {"PING", "EVAL 'return 1' 0"}) {
    Run("CONFIG RESETSTAT");
    Expect({{"MULTI", "OK"}, {"AUTH a", "QUEUED"}, {more, "QUEUED"}});
    Run("EXEC");
    Run("GET k v");
    EXPECT_THAT(Run("INFO errorstats"), testing::HasSubstr("errorstat_ERR:count=2\r"));
    const std::string stats = Run("INFO commandstats");
    EXPECT_THAT(stats, testing::ContainsRegex("cmdstat_exec:calls=1,[^\r]*failed_calls=0\r"));
    EXPECT_THAT(stats, testing::ContainsRegex("cmdstat_auth:calls=1,[^\r]*failed_calls=1\r"));
  }
}

}  // namespace
}  // namespace holdfast::commands
