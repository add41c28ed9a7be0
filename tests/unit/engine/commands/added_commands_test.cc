// Commands that a program adds to its store (holdfast/added_command.h).
#include <gmock/gmock.h>

#include <atomic>
#include <limits>
#include <stdexcept>
#include <thread>

#include "engine/store.h"
#include "tests/sim/simulated_file_system.h"
#include "tests/unit/engine/commands/command_fixture.h"
#include "tests/unit/engine/commands/shop.h"
#include "tests/unit/server/net/peer.h"
#include "tests/unit/server/net/running_io_thread.h"

namespace holdfast::commands {
namespace {

using namespace std::string_literals;
using testing::HasSubstr;
using testing::Not;

int64_t NumberIn(CommandCall& call, std::string_view key) {
  const Reply value = call.Run({"GET", key});
  return value.text.empty() ? 0 : std::stoll(value.text);
}

void Reserve(CommandCall& call) {
  const std::string_view count = call.args()[3];
  const int64_t left = NumberIn(call, call.args()[1]);
  if (left < std::stoll(std::string(count)))
    return call.reply().Error("OUTOFSTOCK only " + std::to_string(left) + " left");
  const Reply rest = call.Run({"DECRBY", call.args()[1], count});
  const Reply basket = call.Run({"INCRBY", call.args()[2], count});
  call.reply().Array(2);
  call.Answer(rest);
  call.Answer(basket);
}

void Total(CommandCall& call) {
  int64_t sum = 0;
  for (const std::string_view key : call.args().subspan(1)) sum += NumberIn(call, key);
  call.reply().Integer(sum);
}

void Show(CommandCall& call) {
  ReplySink& reply = call.reply();
  reply.Array(6);
  reply.BulkString(std::string_view("bulk\0", 5));
  reply.SimpleString("plain");
  reply.Integer(5);
  reply.Double(2.5);
  reply.Null();
  reply.Map(1);
  reply.BulkString("a");
  reply.Integer(1);
}

void AddShop(Db& db) {
  const auto add = [&db](CommandDeclaration declaration, CommandHandler handler) {
    const Status added = db.AddCommand(std::move(declaration), std::move(handler));
    ASSERT_TRUE(added) << added.error().message;
  };
  add({.name = "Shop.Reserve",
       .arity = 4,
       .flags = {"write", "denyoom"},
       .categories = {"string"},
       .keys = {{.first = 1, .last = 2}},
       .summary = "Moves some of the stock into a basket."},
      Reserve);
  add({.name = "shop.total", .arity = -2, .flags = {"readonly"}, .keys = {{.last = -1}}}, Total);
  add({.name = "shop.cheat", .arity = 2, .flags = {"readonly"}, .keys = {{.first = 1}}},
      [](CommandCall& call) { call.Answer(call.Run({"SET", call.args()[1], "x"})); });
  add({.name = "shop.show", .arity = 1}, Show);
  add({.name = "shelf|clear", .arity = 3, .flags = {"write"}, .keys = {{.first = 2}}},
      [](CommandCall& call) { call.Answer(call.Run({"DEL", call.args()[2]})); });
  add({.name = "shelf|size", .arity = 3, .flags = {"readonly"}, .keys = {{.first = 2}}},
      [](CommandCall& call) { call.Answer(call.Run({"STRLEN", call.args()[2]})); });
}

void Pong(CommandCall& call) { call.reply().SimpleString("PONG"); }

class AddedCommandsTest : public CommandTest {
 protected:
  // With the users' rights that ACL SETUSER gives it.
  std::string RunAs(std::string_view user, std::string_view line) {
    const auto session = NewSession();
    const std::string login = RunIn(*session, "AUTH " + std::string(user) + " pw");
    return login == "OK" ? RunIn(*session, line) : login;
  }
};

TEST_F(AddedCommandsTest, DoWhatAnyCommandDoes) {
  EXPECT_THAT(Run("shop.total k"), HasSubstr("ERR unknown command 'shop.total'"));
  const std::string count = Run("COMMAND COUNT");
  AddShop(db());
  EXPECT_EQ(Run("COMMAND COUNT"), std::to_string(std::stoi(count) + 5));
  for (const auto& [line, reply] : kShopExchanges) EXPECT_EQ(Run(line), reply) << line;
  EXPECT_EQ(Run("COMMAND INFO shop.reserve"),
            "[[\"shop.reserve\", 4, ~[write, denyoom, module], 1, 2, 1, ~[@write, @string, @slow], "
            "~[], ~[{\"flags\": ~[RW, access, update], \"begin_search\": {\"type\": \"index\", "
            "\"spec\": {\"index\": 1}}, \"find_keys\": {\"type\": \"range\", \"spec\": "
            "{\"lastkey\": 1, \"keystep\": 1, \"limit\": 0}}}], ~[]]]");
  EXPECT_EQ(Run("COMMAND DOCS shop.reserve"),
            "{\"shop.reserve\": {\"summary\": \"Moves some of the stock into a basket.\", "
            "\"group\": \"module\"}}");
  EXPECT_THAT(Run("COMMAND DOCS"), HasSubstr("\"shelf|size\": {\"group\": \"module\"}"));
  EXPECT_THAT(Run("INFO commandstats"), HasSubstr("cmdstat_shop.reserve:calls=5,"));
}

TEST_F(AddedCommandsTest, AreToldFromOthersByTheirNames) {
  AddShop(db());
  const auto error = [this](CommandDeclaration declaration) {
    const Status added = db().AddCommand(std::move(declaration), Pong);
    return added ? "" : added.error().message;
  };
  EXPECT_EQ(error({.name = "GET"}), "the command 'get' already exists");
  EXPECT_EQ(error({.name = "shop.total"}), "the command 'shop.total' already exists");
  EXPECT_EQ(error({.name = "shelf|size"}), "the command 'shelf|size' already exists");
  EXPECT_EQ(error({.name = "shelf"}), "the command 'shelf' already exists");
  EXPECT_EQ(error({.name = "client|mine"}), "subcommands cannot be added to the command 'client'");
  EXPECT_EQ(error({.name = "shop.total|x"}),
            "subcommands cannot be added to the command 'shop.total'");
  for (const char* name : {"", "a b", "a|", "|a", "a|b|c", "@a", "a\n"})
    EXPECT_THAT(error({.name = name}), HasSubstr("not a valid command name")) << name;
  EXPECT_THAT(error({.name = std::string(64, 'a')}), HasSubstr("not a valid command name"));
  EXPECT_THAT(error({.name = "a", .arity = 0}), HasSubstr("arity"));
  EXPECT_THAT(error({.name = "a", .flags = {"blocking"}}),
              HasSubstr("flag 'blocking' is not supported"));
  EXPECT_THAT(error({.name = "a", .flags = {"write", "readonly"}}),
              HasSubstr("write and readonly"));
  EXPECT_THAT(error({.name = "a", .categories = {"shop"}}),
              HasSubstr("unknown ACL category 'shop'"));
  EXPECT_THAT(error({.name = "a", .keys = {{.first = 0}}}), HasSubstr("key positions"));
  EXPECT_THAT(error({.name = "a", .keys = {{.first = 2, .last = 1}}}), HasSubstr("key positions"));
  constexpr int kLeast = std::numeric_limits<int>::min();
  EXPECT_THAT(error({.name = "a", .keys = {{.first = 1, .last = kLeast}}}),
              HasSubstr("key positions"));
  EXPECT_THAT(error({.name = "a", .arity = kLeast}), HasSubstr("arity"));
  EXPECT_THAT(error({.name = "a", .arity = 0}), HasSubstr("arity"));
  EXPECT_FALSE(db().AddCommand({.name = "a"}, nullptr));
  EXPECT_THAT(Run("a"), HasSubstr("unknown command"));
}

TEST_F(AddedCommandsTest, ComeAndGo) {
  AddShop(db());
  Run("shop.show");
  EXPECT_EQ(Run("MULTI"), "OK");
  EXPECT_EQ(Run("shop.show"), "QUEUED");
  ASSERT_TRUE(db().RemoveCommand("SHOP.show"));
  EXPECT_EQ(db().RemoveCommand("shop.show").error().code, ErrorCode::kNotFound);
  EXPECT_EQ(db().RemoveCommand("get").error().code, ErrorCode::kNotFound);
  EXPECT_THAT(Run("EXEC"), HasSubstr("ERR unknown command 'shop.show'"));
  EXPECT_THAT(Run("shop.show"), HasSubstr("ERR unknown command 'shop.show'"));
  EXPECT_EQ(Run("COMMAND INFO shop.show"), "[nil]");
  EXPECT_THAT(Run("INFO commandstats"), Not(HasSubstr("cmdstat_shop.show")));
  ASSERT_TRUE(db().AddCommand({.name = "shop.show"}, Pong));
  EXPECT_EQ(Run("shop.show"), "PONG");
  EXPECT_THAT(Run("INFO commandstats"), HasSubstr("cmdstat_shop.show:calls=3,"));
  // A container goes with its last subcommand, or takes them along.
  ASSERT_TRUE(db().RemoveCommand("shelf|size"));
  EXPECT_EQ(Run("shelf size k"), "ERR unknown subcommand 'size'. Try SHELF HELP.");
  EXPECT_EQ(Run("shelf clear k"), "0");
  ASSERT_TRUE(db().RemoveCommand("shelf|clear"));
  EXPECT_THAT(Run("shelf clear k"), HasSubstr("ERR unknown command 'shelf'"));
  ASSERT_TRUE(db().AddCommand({.name = "shelf|size"}, Pong));
  EXPECT_EQ(Run("shelf size"), "PONG");
  ASSERT_TRUE(db().RemoveCommand("shelf"));
  EXPECT_THAT(Run("shelf size"), HasSubstr("ERR unknown command 'shelf'"));
  ASSERT_TRUE(db().AddCommand({.name = "shelf"}, Pong));
  EXPECT_EQ(Run("shelf size"), "PONG");
}

TEST_F(AddedCommandsTest, NeedRights) {
  AddShop(db());
  Run("ACL SETUSER clerk on >pw +shop.reserve +get +decrby +incrby ~stock ~basket");
  Run("ACL SETUSER reader on >pw +@read ~*");
  Run("ACL SETUSER all on >pw +@all -@string ~*");
  Run("SET stock 5");
  EXPECT_EQ(RunAs("clerk", "shop.reserve stock basket 1"), "[4, 1]");
  EXPECT_THAT(RunAs("clerk", "shop.reserve stock other 1"), HasSubstr("NOPERM"));
  EXPECT_THAT(RunAs("clerk", "shop.total stock"), HasSubstr("NOPERM"));
  EXPECT_EQ(RunAs("reader", "shop.total stock"), "4");
  EXPECT_THAT(RunAs("reader", "shop.reserve stock basket 1"), HasSubstr("NOPERM"));
  EXPECT_THAT(RunAs("all", "shop.reserve stock basket 1"), HasSubstr("NOPERM"));
  EXPECT_EQ(RunAs("all", "shop.show"), Run("shop.show"));
  // The caller's rights hold for what the handler runs.
  Run("ACL SETUSER clerk -incrby");
  EXPECT_THAT(RunAs("clerk", "shop.reserve stock basket 1"), HasSubstr("ERR ACL failure"));
}

// What a user may do with a command that comes follows from the rules that were there before.
TEST_F(AddedCommandsTest, RulesCountForCommandsThatComeAgain) {
  Run("ACL SETUSER reader on >pw +@read ~*");
  Run("ACL SETUSER all on >pw +@all -@dangerous ~*");
  ASSERT_TRUE(db().AddCommand({.name = "p", .flags = {"readonly"}}, Pong));
  Run("ACL SETUSER named on >pw +p ~*");
  for (const char* user : {"reader", "all", "named"}) EXPECT_EQ(RunAs(user, "p"), "PONG") << user;
  ASSERT_TRUE(db().RemoveCommand("p"));
  ASSERT_TRUE(db().AddCommand({.name = "q"}, Pong));  // all users are looked at again
  EXPECT_THAT(Run("ACL GETUSER named"), HasSubstr("-@all +p"));
  ASSERT_TRUE(
      db().AddCommand({.name = "p", .flags = {"write"}, .categories = {"dangerous"}}, Pong));
  EXPECT_THAT(RunAs("reader", "p"), HasSubstr("NOPERM"));
  EXPECT_THAT(RunAs("all", "p"), HasSubstr("NOPERM"));
  EXPECT_EQ(RunAs("named", "p"), "PONG");
}

TEST_F(AddedCommandsTest, AnswerWholeRepliesWhateverTheirHandlersDo) {
  const auto add = [this](std::string name, CommandHandler handler) {
    ASSERT_TRUE(db().AddCommand({.name = std::move(name)}, std::move(handler)));
  };
  add("silent", [](CommandCall&) {});
  add("short", [](CommandCall& call) {
    call.reply().Array(2);
    call.reply().Array(3);
    call.reply().Integer(1);
  });
  add("long", [](CommandCall& call) {
    for (int i = 0; i < 3; ++i) call.reply().Integer(i);
  });
  add("broken", [](CommandCall& call) { call.reply().SimpleString("a\r\n+b"); });
  add("throws", [](CommandCall&) { throw std::runtime_error("no luck"); });
  add("negative", [](CommandCall& call) { call.reply().Array(static_cast<size_t>(-1)); });
  add("wraps", [](CommandCall& call) { call.reply().Map(size_t{1} << 63); });
  add("deep", [](CommandCall& call) {
    for (int i = 0; i < 20'000; ++i) call.reply().Map(1), call.reply().Integer(i);
  });
  add("empty", [](CommandCall& call) { call.Answer(call.Run({})); });
  add("again", [](CommandCall& call) { call.Answer(call.Run({"again"})); });
  Expect({{"silent", "ERR The command 'silent' gave no reply"},
          {"short", "[[1, nil, nil], nil]"},
          {"long", "0"},
          {"broken", "\"a\\x0d\\x0a+b\""},
          {"throws", "ERR The command 'throws' has failed: no luck"},
          {"negative", "ERR The command announced a reply that is too long, or too deep"},
          {"wraps", "ERR The command announced a reply that is too long, or too deep"},
          {"EVAL \"return type(redis.call('deep'))\" 0", "\"table\""},
          {"empty", "ERR empty command"},
          {"again", "ERR Too many commands that call each other"}});
}

TEST_F(AddedCommandsTest, HandlersCannotRemoveCommands) {
  ASSERT_TRUE(db().AddCommand({.name = "p"}, Pong));
  Status removed;
  ASSERT_TRUE(db().AddCommand({.name = "q"}, [&](CommandCall& call) {
    removed = db().RemoveCommand("p");
    const Status added = db().AddCommand({.name = "r"}, Pong);
    call.reply().Integer(added ? 1 : 0);
  }));
  EXPECT_EQ(Run("q"), "1");
  ASSERT_FALSE(removed);
  EXPECT_EQ(removed.error().code, ErrorCode::kBusy);
  EXPECT_EQ(Run("p") + Run("r"), "PONGPONG");
}

// A script's own end: what has written nothing can be killed.
TEST_F(AddedCommandsTest, CanBeKilled) {
  ASSERT_TRUE(db().AddCommand({.name = "endless"}, [](CommandCall& call) {
    Reply reply;
    while (!reply.IsError()) reply = call.Run({"GET", "k"});
    call.Answer(reply);
  }));
  std::string ending;
  std::thread runs([&] { ending = RunIn(*NewSession(), "endless"); });
  while (Run("SCRIPT KILL") != "OK") std::this_thread::yield();
  runs.join();
  EXPECT_EQ(ending, "ERR The command was ended by SCRIPT KILL, or as the store closes");
}

TEST_F(AddedCommandsTest, AreShownToMonitorsAndInTheSlowlog) {
  AddShop(db());
  Run("CONFIG SET slowlog-log-slower-than 0");
  Run("shop.total a");
  EXPECT_THAT(Run("SLOWLOG GET 3"), HasSubstr("[\"shop.total\", \"a\"]"));
}

// The log has what they did, and no word of them.
TEST(AddedCommandsLogTest, IsReadWithoutThem) {
  sim::SimulatedFileSystem disk;
  const Options options{.directory = "/data", .settings = {}, .file_system = &disk};
  {
    const auto db = Db::Open(options);
    ASSERT_TRUE(db) << db.error().message;
    AddShop(**db);
    const auto session = (*db)->NewSession();
    session->Execute({"SET", "stock", "9"});
    EXPECT_EQ(Text(session->Execute({"shop.reserve", "stock", "basket", "4"})), "[5, 4]");
    session->Execute({"MULTI"});
    session->Execute({"shop.reserve", "stock", "basket", "1"});
    EXPECT_EQ(Text(session->Execute({"EXEC"})), "[[4, 5]]");
  }
  for (const std::string& path : disk.Paths())
    EXPECT_THAT(disk.Contents(path).value_or(""), Not(HasSubstr("shop"))) << path;
  const auto db = Db::Open(options);
  ASSERT_TRUE(db) << db.error().message;
  const auto session = (*db)->NewSession();
  EXPECT_EQ(Text(session->Execute({"MGET", "stock", "basket"})), "[\"4\", \"5\"]");
  EXPECT_TRUE(session->Execute({"shop.show"}).IsError());
}

// Clients whose thread must not wait get the same.
TEST_F(AddedCommandsTest, AnswerClientsOfIoThreads) {
  AddShop(db());
  engine_test::RunningIoThread thread(store());
  engine_test::Peer peer(*thread);
  peer.SendLines({"SET stock 5", "shop.reserve stock basket 2", "shop.total stock basket", "MULTI",
                  "shop.reserve stock basket 1", "EXEC", "shop.show"});
  peer.Expect(
      "+OK\r\n*2\r\n:3\r\n:2\r\n:5\r\n+OK\r\n+QUEUED\r\n*1\r\n*2\r\n:2\r\n:3\r\n"
      "*6\r\n$5\r\nbulk\0\r\n+plain\r\n:5\r\n$3\r\n2.5\r\n$-1\r\n*2\r\n$1\r\na\r\n:1\r\n"s);
}

// Callers see a command that is whole, or none; what the handler holds is there while it runs.
TEST_F(AddedCommandsTest, ComeAndGoUnderLoad) {
  constexpr int kRounds = 100;
  std::atomic<bool> ends{false};
  std::atomic<int> served{0};
  std::vector<std::thread> callers;
  for (int i = 0; i < 3; ++i) {
    callers.emplace_back([&] {
      const auto session = NewSession();
      while (!ends) {
        const Reply reply = session->Execute({"count", "hits"});
        if (!reply.IsError()) ++served;
        EXPECT_TRUE(!reply.IsError() || reply.text.starts_with("ERR unknown command"))
            << reply.text;
        session->Execute({"COMMAND", "DOCS", "count"});
        session->Execute({"INFO", "commandstats"});
        session->Execute({"GET", "hits"});
      }
    });
  }
  for (int i = 0; i < kRounds; ++i) {
    auto alive = std::make_shared<std::atomic<bool>>(true);
    ASSERT_TRUE(db().AddCommand({.name = "count", .flags = {"write"}, .keys = {{.first = 1}}},
                                [alive](CommandCall& call) {
                                  EXPECT_TRUE(alive->load());
                                  call.Answer(call.Run({"INCR", call.args()[1]}));
                                }));
    const int before = served;
    while (served == before) std::this_thread::yield();
    ASSERT_TRUE(db().RemoveCommand("count"));
    EXPECT_EQ(alive.use_count(), 1);
    alive->store(false);
  }
  ends = true;
  for (std::thread& caller : callers) caller.join();
  EXPECT_EQ(Run("GET hits"), "\"" + std::to_string(served) + "\"");
}

}  // namespace
}  // namespace holdfast::commands
