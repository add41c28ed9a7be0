// DbSession::ExecuteAll, the reply types of RESP2, and blocking commands of embedded sessions.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "tests/unit/engine/embed/embedded_fixture.h"
#include "tests/unit/engine/engine_fixture.h"

namespace holdfast::engine_test {
namespace {

using testing::Each;
using testing::ElementsAre;
using testing::StartsWith;
using Lines = std::vector<std::string>;

std::vector<Reply> BatchReplies(DbSession& session, const Lines& lines) {
  std::vector<Command> commands;
  for (const std::string& line : lines) commands.push_back(Split(line));
  std::vector<std::vector<std::string_view>> views;
  for (const Command& command : commands) views.emplace_back(command.begin(), command.end());
  const std::vector<std::span<const std::string_view>> spans(views.begin(), views.end());
  return session.ExecuteAll(spans);
}

Lines RunBatch(DbSession& session, const Lines& lines) {
  Lines texts;
  for (const Reply& reply : BatchReplies(session, lines)) texts.push_back(Text(reply));
  return texts;
}

std::future<Lines> StartBatch(DbSession& session, const Lines& lines) {
  return std::async(std::launch::async, [&session, lines] { return RunBatch(session, lines); });
}

Lines NumberedLines(const std::string& before, int count, const std::string& after = "") {
  Lines lines;
  for (int i = 0; i < count; ++i)
    lines.push_back(std::string(before).append(std::to_string(i)).append(after));
  return lines;
}

TEST(ExecuteAllTest, AnswersEachCommandInOrder) {
  const auto db = OpenTransient("drop");
  const auto session = db->NewSession();
  EXPECT_TRUE(RunBatch(*session, {}).empty());
  EXPECT_THAT(RunBatch(*session, {"SET a 1", "", "NOSUCH", "LPOP a", "SELECT 1", "GET a", "MULTI",
                                  "INCR a", "EXEC", "EVAL return(redis.call('INCR','a')) 0"}),
              ElementsAre("OK", "ERR empty command", StartsWith("ERR unknown"),
                          StartsWith("WRONGTYPE"), "OK", "nil", "OK", "QUEUED", "1", "2"));
  EXPECT_EQ(Execute(*db->NewSession(), "GET a"), "1");
}

TEST(ExecuteAllTest, WritesAndSyncsTheLogOnceBeforeItReturns) {
  sim::SimulatedFileSystem disk;
  const auto db = MustOpen(disk, {{"appendfsync", "always"}});
  const auto session = db->NewSession();
  ASSERT_EQ(Execute(*session, "SET first 1"), "OK");
  const uint64_t syncs = disk.CallCount(sim::kSync);
  EXPECT_THAT(RunBatch(*session, NumberedLines("SET key", 100, " value")), Each("OK"));
  // A background thread may add a sync of its own.
  EXPECT_LT(disk.CallCount(sim::kSync) - syncs, 10U);
  const auto after_cut = disk.AfterPowerCut({.operation = disk.operations()});
  EXPECT_EQ(Execute(*MustOpen(*after_cut)->NewSession(), "DBSIZE"), "101");
}

TEST(ExecuteAllTest, ALongBatchReadsTheClockAgain) {
  TestClock clock;
  auto db = Db::Open({.directory = "", .clock = &clock});
  ASSERT_TRUE(db);
  ASSERT_TRUE((*db)->AddCommand({.name = "tick"}, [&clock](CommandCall& call) {
    clock.SetMs(clock.NowMs() + 1000);
    call.reply().Ok();
  }));
  Lines lines = {"SET a 1 PX 10", "TICK"};
  lines.resize(1200, "GET a");
  const Lines replies = RunBatch(*(*db)->NewSession(), lines);
  ASSERT_EQ(replies.size(), lines.size());
  EXPECT_EQ(replies[2], "1");
  EXPECT_EQ(replies.back(), "nil");
}

TEST(ExecuteAllTest, StaysWithinTheMemoryLimit) {
  const Lines lines = NumberedLines("SET key", 1500, " " + std::string(8000, 'v'));
  for (const char* policy : {"noeviction", "allkeys-lru"}) {
    const auto db = OpenTransient("drop", {{"maxmemory", "4mb"}, {"maxmemory-policy", policy}});
    const auto session = db->NewSession();
    const Lines replies = RunBatch(*session, lines);
    EXPECT_EQ(replies.front(), "OK");
    EXPECT_THAT(replies.back(), StartsWith(policy[0] == 'n' ? "OOM" : "OK"));
    EXPECT_LT(std::stoi(Execute(*session, "DBSIZE")), 600) << policy;
  }
}

TEST(ExecuteAllTest, ContinuesAfterBlockingCommands) {
  const auto db = OpenTransient("drop");
  const auto session = db->NewSession();
  const auto other = db->NewSession();
  auto replies = StartBatch(*session, {"SET a 1", "BLPOP list 0", "GET b"});
  EXPECT_TRUE(OneClientBlocks(*other));
  EXPECT_THAT(RunBatch(*other, {"GET a", "SET b 2", "RPUSH list x"}), ElementsAre("1", "OK", "1"));
  EXPECT_THAT(replies.get(), ElementsAre("OK", "list,x", "2"));
  replies = StartBatch(*session, {"BLPOP list 0", "BLPOP list 0.001", "GET b"});
  EXPECT_TRUE(OneClientBlocks(*other));
  session->Interrupt();
  EXPECT_THAT(replies.get(), ElementsAre("nil", "nil", "2"));
}

TEST(ExecuteAllTest, CloseFailsOnlyTheCommandsThatDidNotRun) {
  sim::SimulatedFileSystem disk;
  const auto db = MustOpen(disk, {{"appendfsync", "always"}});
  const auto session = db->NewSession();
  auto replies = StartBatch(*session, {"SET a kept", "BLPOP list 0", "SET a lost"});
  EXPECT_TRUE(OneClientBlocks(*db->NewSession()));
  EXPECT_TRUE(db->Close());
  EXPECT_THAT(replies.get(), ElementsAre("OK", StartsWith("CLOSED"), StartsWith("CLOSED")));
  EXPECT_THAT(RunBatch(*session, {"GET a"}), ElementsAre(StartsWith("CLOSED")));
  EXPECT_EQ(Execute(*MustOpen(disk)->NewSession(), "GET a"), "kept");
}

TEST(ExecuteAllTest, AFailedLogFailsOnlyTheRepliesThatDependOnIt) {
  sim::SimulatedFileSystem disk;
  const auto db = MustOpen(disk, {{"appendfsync", "always"}});
  const auto session = db->NewSession();
  ASSERT_EQ(Execute(*session, "SET a saved"), "OK");
  FailOnUnsavedWrite(disk);
  auto replies = StartBatch(*session, {"GET a", "SET b unsaved", "LPOP a", "GET b"});
  const auto observer = db->NewSession();
  EXPECT_TRUE(Eventually([&] { return Persistence(*observer, "aof_last_write_status") == "err"; }));
  EXPECT_FALSE(db->Close());
  EXPECT_THAT(replies.get(),
              ElementsAre("saved", StartsWith("IOERR"),
                          testing::AnyOf(StartsWith("WRONGTYPE"), StartsWith("MISCONF")),
                          StartsWith("IOERR")));
  disk.set_before_sync({});
  disk.ClearFaults();
}

TEST(ExecuteAllTest, FailsInAForkedChild) {
  const auto db = OpenTransient("drop");
  const auto session = db->NewSession();
  EXPECT_TRUE(HoldsInForkedChild([&] {
    const Lines replies = RunBatch(*session, {"SET a 1", "GET a"});
    return replies.size() == 2 && replies[0].starts_with("FORKED") && replies[0] == replies[1];
  }));
}

TEST(ExecuteAllTest, ReadsColdKeysAhead) {
  const auto db = OpenTransient("spill");
  const auto session = db->NewSession();
  Lines sets;
  for (const std::string& number : NumberedLines("", 100))
    sets.push_back(std::string("SET key").append(number).append(" ").append(number));
  ASSERT_THAT(RunBatch(*session, sets), Each("OK"));
  ASSERT_EQ(Execute(*session, "DEBUG SPILL"), "OK");
  // The second key is read although its command has to wait, and never runs. The key need not stay
  // in memory, because the waiting batch may have unpinned it before the read ends.
  ASSERT_EQ(InfoNumber(*session, "cold_read_bytes"), 0);
  const auto waiting = db->NewSession();
  auto replies = StartBatch(*waiting, {"BLPOP list 0", "GET key0"});
  EXPECT_TRUE(Eventually([&] { return InfoNumber(*session, "cold_read_bytes") > 0; }));
  EXPECT_EQ(RunBatch(*session, NumberedLines("GET key", 100)), NumberedLines("", 100));
  EXPECT_TRUE(db->Close());
  EXPECT_THAT(replies.get(), Each(StartsWith("CLOSED")));
}

TEST(EmbeddedBlockingTest, AnElementThatWasPoppedJustBeforeCloseIsReturned) {
  for (int round = 0; round < 20; ++round) {
    const auto db = OpenTransient("drop");
    const auto worker = db->NewSession();
    const auto producer = db->NewSession();
    auto popped =
        std::async(std::launch::async, [&] { return worker->Execute({"BLPOP", "jobs", "0"}); });
    EXPECT_TRUE(OneClientBlocks(*producer));
    EXPECT_EQ(Execute(*producer, "RPUSH jobs x"), "1");
    EXPECT_TRUE(db->Close());
    const Reply reply = popped.get();
    ASSERT_EQ(reply.elements.size(), 2U) << reply.text;
  }
}

TEST(EmbeddedBlockingTest, WorksOnColdKeys) {
  const auto db = OpenTransient("spill");
  const auto session = db->NewSession();
  const auto other = db->NewSession();
  ASSERT_THAT(RunBatch(*session, {"RPUSH full a b", "RPUSH target old", "DEBUG SPILL"}),
              ElementsAre("2", "1", "OK"));
  EXPECT_EQ(Execute(*session, "BLPOP full 0"), "full,a");
  auto replies = StartBatch(*session, {"BLMOVE source target LEFT RIGHT 0", "LRANGE target 0 -1"});
  EXPECT_TRUE(OneClientBlocks(*other));
  EXPECT_THAT(RunBatch(*other, {"DEBUG SPILL", "RPUSH source new"}), ElementsAre("OK", "1"));
  EXPECT_THAT(replies.get(), ElementsAre("new", "old,new"));
}

TEST(EmbeddedBlockingTest, WorksAtTheMemoryLimit) {
  const Lines fill = NumberedLines("SET key", 700, " " + std::string(8000, 'v'));
  for (const char* action : {"drop", "spill"}) {
    const auto db = OpenTransient(action, {{"maxmemory-policy", "allkeys-lru"}});
    const auto session = db->NewSession();
    const auto other = db->NewSession();
    ASSERT_THAT(RunBatch(*other, fill), Each("OK"));
    auto replies = StartBatch(*session, {"BLPOP list 0"});
    EXPECT_TRUE(OneClientBlocks(*other));
    EXPECT_EQ(Execute(*other, "CONFIG SET maxmemory 4mb"), "OK");
    // A write is refused if the disk is too slow to make room in time.
    EXPECT_TRUE(Eventually([&] { return Execute(*other, "RPUSH list x") == "1"; })) << action;
    session->Interrupt();
    EXPECT_THAT(replies.get(), ElementsAre("list,x")) << action;
  }
}

TEST(EmbeddedBlockingTest, PopsWhileWritesAreRefusedForLackOfMemory) {
  const auto db = OpenTransient("drop", {{"maxmemory-policy", "noeviction"}});
  EXPECT_THAT(RunBatch(*db->NewSession(), {"RPUSH list x", "CONFIG SET maxmemory 1", "RPUSH list y",
                                           "BLPOP list 0", "BLPOP list 0.001"}),
              ElementsAre("1", "OK", StartsWith("OOM"), "list,x", "nil"));
}

TEST(EmbeddedBlockingTest, WaitAofInABatchWaitsForTheSync) {
  sim::SimulatedFileSystem disk;
  const auto db = MustOpen(disk, {{"appendfsync", "everysec"}});
  EXPECT_THAT(RunBatch(*db->NewSession(), {"SET a synced", "WAITAOF 1 0 0"}),
              ElementsAre("OK", "1,0"));
  const auto after_cut = disk.AfterPowerCut({.operation = disk.operations()});
  EXPECT_EQ(Execute(*MustOpen(*after_cut)->NewSession(), "GET a"), "synced");
}

TEST(ReplyShapeTest, FollowsTheProtocolVersion) {
  using Type = Reply::Type;
  const auto db = OpenTransient("drop");
  const auto session = db->NewSession();
  RunBatch(*session, {"ZADD z 1.5 m", "HSET h f v", "SADD s m"});
  const Lines lines = {"ZSCORE z m", "HGETALL h", "SMEMBERS s", "INFO server", "SUBSCRIBE news"};
  const Type resp3[] = {Type::kDouble, Type::kMap, Type::kSet, Type::kVerbatim, Type::kPush};
  const Type resp2[] = {Type::kBulkString, Type::kArray, Type::kArray, Type::kBulkString,
                        Type::kArray};
  const std::vector<Reply> replies3 = BatchReplies(*db->NewSession(), lines);
  session->SetProtocol(2);
  EXPECT_EQ(Execute(*session, Split("ZSCORE z m")).text, "1.5");
  EXPECT_EQ(Execute(*session, Split("ZMSCORE z m")).elements.at(0).type, Type::kBulkString);
  const std::vector<Reply> replies2 = BatchReplies(*session, lines);
  for (size_t i = 0; i < lines.size(); ++i) {
    EXPECT_EQ(replies3[i].type, resp3[i]) << lines[i];
    EXPECT_EQ(replies2[i].type, resp2[i]) << lines[i];
  }
  ASSERT_EQ(Execute(*db->NewSession(), "PUBLISH news text"), "1");
  EXPECT_EQ(session->NextMessage(0).value().type, Type::kArray);
}

}  // namespace
}  // namespace holdfast::engine_test
