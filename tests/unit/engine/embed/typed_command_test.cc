// What typed commands have in common: their words, results and errors, batches, transactions and
// iteration. typed_functions_test.cc tests each function.
#include <gtest/gtest.h>

#include <array>
#include <bit>
#include <chrono>
#include <cstdint>
#include <iterator>
#include <limits>
#include <map>
#include <memory>
#include <new>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <tuple>
#include <utility>
#include <vector>

#include "holdfast/commands.h"
#include "holdfast/random.h"
#include "tests/unit/engine/commands/comma_locale.h"
#include "tests/unit/engine/embed/typed_fixture.h"

namespace holdfast::cmd {
namespace test {

struct Stock {
  int64_t left = 0;
  std::string item;
};

}  // namespace test

template <>
struct Answer<test::Stock> {
  static bool Read(Reply& reply, test::Stock& stock) {
    return ReadElements(reply, stock.left, stock.item);
  }
};

namespace test {
namespace {

using namespace std::chrono_literals;

constexpr char kWrongTypeError[] =
    "WRONGTYPE Operation against a key holding the wrong kind of value";
constexpr char kDoesNotFit[] = "ERR The command ran, but its reply does not fit the requested type";

template <typename T>
bool FailsWith(const Result<T>& result, ErrorCode code, std::string_view start) {
  return !result && result.error().code == code && result.error().message.starts_with(start);
}

// Returns true if the list of words and all their bytes lie inside the object.
bool IsStoredInline(const Words& words) {
  const auto inside = [&words](const void* address) {
    return reinterpret_cast<uintptr_t>(address) - reinterpret_cast<uintptr_t>(&words) <
           sizeof(words);
  };
  bool all = inside(words.view().data());
  for (const std::string_view word : words.view()) all = all && inside(word.data());
  return all;
}

TEST(WordsTest, ShortCommandsNeedNoAllocation) {
  const std::string key(40, 'k');
  const std::string value(200, 'v');
  EXPECT_TRUE(IsStoredInline(Get(key).words));
  EXPECT_TRUE(IsStoredInline(Set(key, value, {.ttl = 60s, .when = When::kAbsent}).words));
  EXPECT_FALSE(IsStoredInline(Set(key, value + value).words));
}

TEST(WordsTest, EveryKindOfValueBecomesWords) {
  const std::map<std::string, int> pairs = {{"a", 1}, {"b", -2}};
  EXPECT_EQ(Joined(Words("X", true, uint8_t{7}, INT64_MIN, UINT64_MAX, -0.25, 1e300, 90s)
                       .Add(std::optional<int>())
                       .Add(pairs)
                       .Add(When::kAlways)
                       .Add(When::kAbsent)),
            "X 1 7 -9223372036854775808 18446744073709551615 -0.25 1e+300 90 a 1 b -2 NX");
  EXPECT_TRUE(Words("X", "", std::string_view()).view().size() == 3);
}

TEST(WordsTest, ListsComeFromBracesSingleItemsAndContainers) {
  const std::vector<std::string> strings = {"a", "b"};
  const std::string_view views[] = {"a", "b"};
  const std::map<std::string, std::string> fields = {{"f", "1"}, {"g", "2"}};
  const std::map<std::string, double> scores = {{"m", 0.5}};
  EXPECT_EQ(Joined(Del({"a", std::string("b")}).words), "DEL a b");
  EXPECT_EQ(Joined(Del(strings[0]).words), "DEL a");
  EXPECT_EQ(Joined(ZUnionStore("to", strings).words), "ZUNIONSTORE to 2 a b AGGREGATE SUM");
  EXPECT_EQ(Joined(Del(views).words), "DEL a b");
  EXPECT_EQ(Joined(HSetEx("h", fields, {}).words), "HSETEX h FIELDS 2 f 1 g 2");
  EXPECT_EQ(Joined(XRead(fields).words), "XREAD STREAMS f g 1 2");
  EXPECT_EQ(Joined(ZAdd("z", scores).words), "ZADD z 0.5 m");
}

TEST(WordsTest, OnlyBorrowedBytesAreNotCopied) {
  std::string value(1000, 'a');
  const Command<bool> owning = Set("k", value);
  const Command<bool> borrowing = Set("k", Borrowed(value));
  value[0] = 'b';
  EXPECT_TRUE(owning.words.view()[2][0] == 'a');
  EXPECT_TRUE(borrowing.As<void>().words.view()[2].data() == value.data());
}

// Each object is destroyed before its successor is read, so ASan reports a word that was not moved.
TEST(WordsTest, SurviveCopiesAndMovesAtEverySize) {
  SeededRandom random(1);
  for (int round = 0; round < 200; ++round) {
    auto words = std::make_unique<Words>("X");
    std::string expected = "X";
    for (int step = 0; step < 25; ++step) {
      std::string word = std::to_string(round * step);
      if (random.Next() % 2 == 0) {
        words->Add(round * step);
      } else if (random.Next() % 4 == 0) {
        word = words->view().back();
        words->Add(words->view().back());
      } else {
        word.assign(random.Next() % (round + 1), static_cast<char>('a' + step));
        words->Add(word);
      }
      expected += " " + word;
      auto next = std::make_unique<Words>("OLD", std::string(random.Next() % 400, 'o'));
      switch (random.Next() % 4) {
        case 0:
          *next = *words;
          break;
        case 1:
          *next = std::move(*words);
          break;
        case 2:
          next = std::make_unique<Words>(*words);
          break;
        default:
          next = std::make_unique<Words>(std::move(*words));
      }
      words = std::move(next);
      ASSERT_EQ(Joined(*words), expected);
    }
  }
}

TEST(ErrorCodeTest, FollowsTheFirstWordOfTheReply) {
  using enum ErrorCode;
  const std::pair<const char*, ErrorCode> cases[] = {
      {"ERR OOM", kInvalidArgument},
      {"BUSYKEY Target key name already exists.", kInvalidArgument},
      {"", kInvalidArgument},
      {"BUSY Redis is busy running a script.", kUnavailable},
      {"LOADING", kUnavailable},
      {"FORKED The store belongs to the process that opened it", kUnavailable},
      {"CLUSTERDOWN The cluster is down", kUnavailable},
      {"MOVED 1 10.0.0.1:6379", kUnavailable},
      {"TRYAGAIN the leader has changed", kUnavailable},
      {"DISCONNECTED The connection to the node was lost", kUnavailable},
      {"UNCERTAIN this node is no longer the leader", kUncertain},
      {"CLOSED The store was closed", kUnavailable},
      {"CLOSED The store was closed, and the command may or may not have run", kUncertain},
      {"IOERR read failed", kIoError},
      {"MISCONF Errors writing to the AOF file", kIoError},
      {"MAXDISK command not allowed", kNoSpace},
      {"NOAUTH Authentication required.", kDenied},
      {"EXECABORT Transaction discarded because of: OOM command not allowed", kNoSpace}};
  for (const auto& [message, code] : cases) EXPECT_TRUE(ErrorCodeOf(message) == code) << message;
}

class TypedCommandTest : public TypedFixture {
 protected:
  // Replaces the store by one with other settings and the system's clock.
  void Reopen(engine_test::Settings settings) {
    settings.emplace_back("enable-debug-command", "yes");
    db_ = Db::Open({.settings = std::move(settings)}).value();
    session_ = db_->NewSession();
    session_->SetProtocol(GetParam());
  }
  // Increments "a" and "b" in one transaction.
  std::string IncrementBoth(DbSession& session) {
    const auto done = session.Atomically(Incr("a"), Incr("b"));
    if (!done) return done.error().message;
    return *done ? Show(std::get<0>(**done)) + " " + Show(std::get<1>(**done)) : "aborted";
  }
};
INSTANTIATE_TEST_SUITE_P(Resp, TypedCommandTest, testing::Values(2, 3));

TEST_P(TypedCommandTest, AnyBytesAreStored) {
  std::string bytes;
  for (int i = 0; i < 100'000; ++i) bytes += static_cast<char>(i);
  const auto later = Set(bytes.substr(0, 300), bytes + "!");  // Both temporaries are gone.
  Expect(later, "true");
  Expect(Get(bytes.substr(0, 300)), bytes + "!");
  Expect(Set("", ""), "true");
  Expect(Get(""), "");
}

TEST_P(TypedCommandTest, DoublesRoundTripUnderALocaleWithAComma) {
  using Limits = std::numeric_limits<double>;
  const CommaLocale locale;
  ASSERT_TRUE(locale.chosen());
  std::vector<double> scores = {0.1,           -1.5,          1e22,       Limits::denorm_min(),
                                Limits::min(), Limits::max(), -kInfinity, -Limits::min()};
  SeededRandom random(2);
  // Clearing one bit of the exponent rules out NaN.
  while (scores.size() < 300)
    scores.push_back(std::bit_cast<double>(random.Next() & ~(1ULL << 52)));
  for (const double score : scores) {
    ASSERT_TRUE(session_->Run(ZAdd("z", score, "m")).has_value()) << score;
    EXPECT_TRUE(session_->Run(ZScore("z", "m")).value() == score) << score;
    Expect(ZCount("z", ScoreBound::Excluding(score), kInfinity), "0");
  }
  Expect(IncrByFloat("f", 1.25), "1.25");
  Expect(ZAdd("z", Limits::quiet_NaN(), "m"), "ERR value is not a valid float");
}

TEST_P(TypedCommandTest, ErrorsHaveACodeAndTheTextOfTheReply) {
  Do("SET k v");
  EXPECT_TRUE(FailsWith(session_->Run(LLen("k")), ErrorCode::kInvalidArgument, kWrongTypeError));
  EXPECT_TRUE(FailsWith(session_->Run(EvalSha("0")), ErrorCode::kNotFound, "NOSCRIPT"));
  EXPECT_TRUE(FailsWith(session_->Run(Auth("a", "b")), ErrorCode::kDenied, "WRONGPASS"));
  Expect(Del({}), "ERR wrong number of arguments for 'del' command");
  Expect(Command<void>{}, "ERR empty command");
  ASSERT_TRUE(db_->Close().has_value());
  EXPECT_TRUE(FailsWith(session_->Run(Get("k")), ErrorCode::kUnavailable, "CLOSED"));
  EXPECT_TRUE(IncrementBoth(*session_).starts_with("CLOSED"));
}

TEST_P(TypedCommandTest, ACommandCanHaveAnotherResultType) {
  Do("MSET n 300 text abc");
  Do("ZADD z 1.5 a 2 b");
  Expect(Get("n").As<std::optional<int64_t>>(), "300");
  Expect(Get("n").As<uint8_t>(), kDoesNotFit);
  Expect(IncrBy("n", 0).As<uint8_t>(), kDoesNotFit);
  Expect(Get("text").As<int64_t>(), kDoesNotFit);
  Expect(Get("text").As<bool>(), kDoesNotFit);
  Expect(Get("missing").As<std::string>(), kDoesNotFit);
  Expect(Get("text").As<std::vector<std::string>>(), kDoesNotFit);
  Expect(ZScore("z", "a").As<std::string>(), "1.5");
  Expect(ZScore("z", "b").As<int64_t>(), "2");
  Expect(ZRangeWithScores("z", 0, -1).As<std::map<std::string, std::string>>(), "[a=1.5 b=2]");
  Expect(Eval<std::map<std::string, std::string>>("return {1, 2, 3}"), kDoesNotFit);
  Expect(Eval<std::set<std::string>>("return {'b', 'a', 'b'}"), "[a b]");
  const auto tuple = session_->Run(Eval<std::tuple<bool, double>>("return {1, '0.5'}"));
  EXPECT_TRUE(tuple == std::tuple(true, 0.5));
}

TEST_P(TypedCommandTest, ACustomCommandRunsTypedCommandsAndHasACustomResult) {
  const auto reserve = [](CommandCall& call) {
    const Result<int64_t> left = cmd::Run(call, DecrBy(call.args()[1], 2));
    if (!left) return call.reply().Error(left.error().message);
    call.reply().Array(2);
    call.reply().Integer(*left);
    call.reply().BulkString(call.args()[1]);
  };
  ASSERT_TRUE(db_->AddCommand({.name = "reserve", .arity = 2, .flags = {"write"}}, reserve));
  const Command<Stock> command{Words("RESERVE", "pens")};
  Do("SET pens 10");
  const Stock stock = session_->Run(command).value();
  EXPECT_TRUE(stock.left == 8 && stock.item == "pens");
  Do("SET pens none");
  EXPECT_TRUE(FailsWith(session_->Run(command), ErrorCode::kInvalidArgument, "ERR value is not"));
}

TEST_P(TypedCommandTest, QueuedIsNotMistakenForAValue) {
  Do("MULTI");
  Expect(Get("k"), "ERR The command was queued, because the session is inside MULTI");
}

TEST_P(TypedCommandTest, BlockingCommandsAreEmptyAfterTheTimeout) {
  Reopen({});
  EXPECT_FALSE(session_->Run(BLPop("l", 1ms)).value().has_value());
  Expect(BLMove("l", "m", Side::kLeft, Side::kLeft, 1ms), "nil");
  Expect(XRead({{"s", "$"}}, {.block = 1ms}).As<std::vector<std::string>>(), "[]");
}

TEST_P(TypedCommandTest, ABatchHasOneResultForEachCommand) {
  const auto [set, failed, value] = session_->RunAll(Set("k", "v"), LLen("k"), Get("k"));
  EXPECT_EQ(Show(set) + Show(failed) + Show(value), std::string("true") + kWrongTypeError + "v");
  std::vector<Command<int64_t>> commands;
  EXPECT_TRUE(session_->RunAll(commands).empty());
  for (int i = 0; i < 1000; ++i) commands.push_back(IncrBy("n" + std::to_string(i % 2), 2));
  const auto results = session_->RunAll(commands);
  ASSERT_TRUE(results.size() == 1000);
  for (int i = 0; i < 1000; ++i) ASSERT_TRUE(results[i] == i / 2 * 2 + 2) << i;
  EXPECT_EQ(Show(RunAll(*session_, std::span(commands).first(3)).at(2)), "1004");
  EXPECT_EQ(Show(Atomically(*session_, commands).value().value().at(999)), "2002");
}

TEST_P(TypedCommandTest, ATransactionIsEmptyIfAWatchedKeyChanged) {
  Expect(Watch("w"), "done");
  db_->NewSession()->Execute({"SET", "w", "1"});
  EXPECT_EQ(IncrementBoth(*session_), "aborted");
  Expect(Watch("w"), "done");
  EXPECT_EQ(IncrementBoth(*session_), "1 1");
  Expect(Watch("w"), "done");
  Do("SET w 2");
  EXPECT_FALSE(Atomically(*session_, std::array{Incr("a")}).value().has_value());
}

TEST_P(TypedCommandTest, AnErrorWhileRunningFailsOnlyItsCommand) {
  Do("LPUSH a x");
  EXPECT_EQ(IncrementBoth(*session_), kWrongTypeError + std::string(" 1"));
}

TEST_P(TypedCommandTest, ARefusedTransactionRunsNothingAndEnds) {
  for (const char* denied : {"-multi", "-exec", "resetkeys ~a"}) {
    Do(std::string("ACL SETUSER ann reset on nopass +@all ~* ") + denied);
    Expect(Auth("ann", "any"), "done");
    EXPECT_TRUE(ErrorCodeOf(IncrementBoth(*session_)) == ErrorCode::kDenied) << denied;
    Expect(Get("a"), "nil");
  }
  for (const char* name : {"exec", "DISCARD", "Multi", "RESET", "QUIT", "WATCH", "UNKNOWN"}) {
    const auto done =
        Atomically(*session_, std::array{Incr("a"), Command<int64_t>{Words(name)}, Incr("a")});
    EXPECT_TRUE(!done && done.error().message.contains(name)) << name;
    Expect(Get("a"), "nil");
  }
  EXPECT_FALSE(Atomically(*session_, std::array{Incr("a"), Command<int64_t>{}}).has_value());
  Expect(Get("a"), "nil");
}

TEST_P(TypedCommandTest, ATransactionLeavesTheCallersMultiAlone) {
  Do("MULTI");
  Do("INCR c");
  EXPECT_EQ(IncrementBoth(*session_), "ERR MULTI calls can not be nested");
  EXPECT_EQ(Do("EXEC"), "1");
}

// A session that runs out of memory after it has queued a command.
class ThrowingSession final : public DbSession {
 public:
  explicit ThrowingSession(DbSession& real) : real_(real) {}
  Reply Execute(std::span<const std::string_view> args) override {
    if (args.back() == "b") throw std::bad_alloc();
    return real_.Execute(args);
  }
  void SetProtocol(int) override {}
  std::optional<Reply> NextMessage(int64_t) override { return {}; }
  void Interrupt() override {}

 private:
  DbSession& real_;
};

TEST_P(TypedCommandTest, AnExceptionDiscardsTheTransaction) {
  ThrowingSession throwing(*session_);
  EXPECT_THROW(IncrementBoth(throwing), std::bad_alloc);
  Expect(Get("a"), "nil");
}

TEST_P(TypedCommandTest, TransactionsOfSeveralThreadsDoNotInterleave) {
  const auto work = [this] {
    const auto session = db_->NewSession();
    for (int i = 0; i < 200; ++i) {
      const std::string both = IncrementBoth(*session);
      ASSERT_EQ(both.substr(0, both.find(' ')), both.substr(both.find(' ') + 1));
    }
  };
  std::thread other(work);
  work();
  other.join();
  Expect(Get("b"), "400");
}

TEST_P(TypedCommandTest, TheMemoryLimitRefusesWrites) {
  Do("SET a 1");
  Expect(ConfigSet({{"maxmemory-policy", "noeviction"}, {"maxmemory", "1"}}), "done");
  EXPECT_TRUE(FailsWith(session_->Run(Set("k", "v")), ErrorCode::kNoSpace, "OOM"));
  EXPECT_TRUE(IncrementBoth(*session_).starts_with("OOM"));
  Expect(Get("a"), "1");
}

static_assert(std::input_iterator<ScanRange<std::string>::Iterator>);

TEST_P(TypedCommandTest, ScansVisitEverythingInMemoryAndOnDisk) {
  Reopen({{"eviction-action", "spill"}});
  constexpr int kCount = 600;  // This is more than a listpack or an intset holds.
  std::set<std::string> names;
  for (int i = 0; i < kCount; ++i) {
    const std::string name = *names.insert("n" + std::to_string(i)).first;
    session_->Execute({"SET", name, "v"});
    session_->Execute({"HSET", "h", name, name});
    session_->Execute({"SADD", "s", name});
    session_->Execute({"ZADD", "z", std::to_string(i), name});
  }
  for (const bool cold : {false, true}) {
    if (cold) {
      ASSERT_EQ(Do("DEBUG SPILL"), "OK");
      ASSERT_TRUE(Do("INFO tiering").contains("cold_keys:603"));
    }
    std::set<std::string> seen[4];
    auto keys = Scan(*session_, {.match = "n*", .count = 50});
    for (std::string& key : keys) seen[0].insert(std::move(key));
    EXPECT_TRUE(keys.status().has_value());
    for (const auto& [field, value] : HScan(*session_, std::string("h")))
      seen[1].insert(field == value ? field : "wrong");
    for (const std::string& member : SScan(*session_, "s")) seen[2].insert(member);
    for (const auto& [member, score] : ZScan(*session_, "z"))
      seen[3].insert(std::stoi(member.substr(1)) == score ? member : "wrong");
    for (const auto& found : seen) EXPECT_TRUE(found == names) << &found - seen;
    // Most pages of this iteration are empty.
    auto one = Scan(*session_, {.match = "n599", .count = 5});
    EXPECT_TRUE(one.begin() != one.end() && *one.begin() == "n599");
  }
}

TEST_P(TypedCommandTest, ColdKeysAreReadInEveryWay) {
  Reopen({{"eviction-action", "spill"}});
  Do("MSET a 1 b 2 c 3 d 4");
  Do("HSET h f v");
  ASSERT_EQ(Do("DEBUG SPILL"), "OK");
  ASSERT_TRUE(Do("INFO tiering").contains("cold_keys:5"));
  Expect(HGetAll("h"), "[f=v]");
  EXPECT_EQ(Show(session_->RunAll(std::vector{Get("c"), Get("d")}).at(1)), "4");
  EXPECT_EQ(IncrementBoth(*session_), "2 3");
}

TEST_P(TypedCommandTest, AnErrorEndsAScan) {
  for (int i = 0; i < 1000; ++i) Do("SADD s m" + std::to_string(i));
  auto members = SScan(*session_, "s", {.count = 10});
  int seen = 0;
  for ([[maybe_unused]] const std::string& member : members) {
    if (++seen == 1) Do("SET s text");
  }
  EXPECT_TRUE(seen >= 1 && seen < 1000);
  EXPECT_EQ(Show(members.status()), kWrongTypeError);
  auto nothing = SScan(*session_, "missing");
  EXPECT_TRUE(nothing.begin() == nothing.end() && nothing.status().has_value());
}

}  // namespace
}  // namespace test
}  // namespace holdfast::cmd
