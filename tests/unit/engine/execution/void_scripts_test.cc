// A script that runs on an I/O thread may be given up before its first change, and begins anew on a
// thread of its own: nobody must notice. Each script here is given up at each of its commands, and
// leaves the same reply, data, log and messages as one that ran to its end at once.
#include <fmt/core.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <ostream>
#include <regex>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "engine/execution/execution.h"
#include "engine/execution/script_scheduler.h"
#include "engine/session/clients.h"
#include "tests/sim/test_size.h"
#include "tests/unit/aof/log_text.h"
#include "tests/unit/engine/cold_store_fixture.h"
#include "tests/unit/engine/parking_client.h"
#include "tests/unit/engine/pubsub/hearing_thread.h"

namespace holdfast::engine_test {
namespace {

// What a script leaves.
struct Traces {
  std::string reply;
  std::string after;  // what its client is answered next
  std::string digest;
  std::vector<std::string> heard;  // by who subscribes to everything
  std::string shown;               // by MONITOR
  std::string reported;            // by redis.log
  std::string counted;             // in INFO and the slow log
  std::vector<std::string> logged;
  bool operator==(const Traces&) const = default;
};

void PrintTo(const Traces& traces, std::ostream* out) {
  *out << "reply: " << traces.reply << "\nafter: " << traces.after << "\ndigest: " << traces.digest;
  *out << "\nshown: " << traces.shown << "\nreported: " << traces.reported;
  *out << "\ncounted: " << traces.counted;
  for (const std::string& message : traces.heard) *out << "\nheard: " << message;
  for (const std::string& group : traces.logged) *out << "\nlogged: " << group;
}

class MonitorConnection final : public commands::ClientConnection {
 public:
  std::string PeerAddress() const override { return {}; }
  std::string LocalAddress() const override { return {}; }
  int FileDescriptor() const override { return 7; }
  bool UnixSocket() const override { return false; }
  uint64_t OutputBytes() const override { return 0; }
  uint64_t SharedOutputBytes() const override { return 0; }
  uint64_t QueryBufferBytes() const override { return 0; }
  uint64_t QueryBufferFreeBytes() const override { return 0; }
  void Close(bool) override {}
  void Push(BlockRef bytes, uint64_t) override { shown += bytes->view(); }
  std::string shown;
};

class Monitor {
 public:
  explicit Monitor(commands::Clients& clients) : clients_(clients) {
    session_.connection = &connection_;
    clients_.Add(session_, 0);
    clients_.StartMonitor(session_);
  }
  ~Monitor() {
    clients_.StopMonitor(session_);
    clients_.Remove(session_);
  }
  Monitor(const Monitor&) = delete;
  Monitor& operator=(const Monitor&) = delete;
  const std::string& shown() const { return connection_.shown; }

 private:
  commands::Clients& clients_;
  MonitorConnection connection_;
  commands::Session session_;
};

// Keeps what the scripts say, which begins with "script".
class ScriptLogger final : public Logger {
 public:
  void Write(LogLevel, std::string_view line) override {
    if (line.starts_with("script")) reported.append(line).append("\n");
  }
  std::string reported;
};

enum class Kind : uint8_t { kScript, kFunction };

// Some keys of each type are in the tier, others in memory; the times of those named "late" are
// over.
constexpr std::string_view kColdKeys[] = {
    "SET key:1 cold",     "SET key:2 2",         "HSET hash:1 f v g w", "RPUSH list:1 3 1 2",
    "SADD set:1 a b c d", "ZADD zset:1 1 a 2 b", "SET late:1 x PX 10",  "SET late:2 x PX 10"};
constexpr std::string_view kHotKeys[] = {"SET key:3 hot",
                                         "SET key:4 4",
                                         "HSET hash:2 f v g w",
                                         "RPUSH list:2 3 1 2",
                                         "SADD set:2 a b c d",
                                         "ZADD zset:2 1 a 2 b",
                                         "SET late:3 x PX 10",
                                         "SET late:4 x PX 10",
                                         "SELECT 1",
                                         "SET key:1 other",
                                         "SET late:3 x PX 10",
                                         "SELECT 0",
                                         "HSET late:5 f v",
                                         "HPEXPIRE late:5 10 FIELDS 1 f"};

void FillStore(TieredStore& store, TestClock& clock, bool with_cold_keys = true) {
  store.Run("FLUSHALL");
  for (const std::string_view line : kColdKeys) store.Run(line);
  if (with_cold_keys) store.EvictAll();
  for (const std::string_view line : kHotKeys) store.Run(line);
  clock.SetMs(clock.NowMs() + 1000);
}

Command CallOf(TieredStore& store, const std::string& script, Kind kind) {
  if (kind == Kind::kScript) return {"EVAL", script, "0"};
  const std::string registers = "redis.register_function('f', function(KEYS, ARGV) ";
  EXPECT_EQ(store.Run({"FUNCTION", "LOAD", "#!lua name=lib\n" + registers + script + " end)"}),
            "lib");
  return {"FCALL", "f", "0"};
}

std::vector<std::string> LogOn(sim::SimulatedFileSystem& disk) {
  std::vector<aof::LogSource> sources;
  for (const std::string& path : disk.Paths()) {
    if (path.ends_with(".incr.aof")) sources.push_back({.path = path, .id = {}});
  }
  aof::LogReader reader(disk, sources);
  aof::LogContents log = aof::Drain(reader);
  EXPECT_EQ(log.error, "");
  EXPECT_EQ(log.verdict.reason, "");
  EXPECT_FALSE(log.groups.empty());
  return log.groups;
}

// Without the times that commands took.
std::string Counted(ParkingClient& client) {
  std::string counted = "slow: " + client.Run("SLOWLOG LEN") + "\n";
  for (const char* section : {"INFO commandstats", "INFO errorstats", "INFO stats"}) {
    std::istringstream lines(client.Run(section));
    for (std::string line; std::getline(lines, line);) {
      const bool is_of_steps = line.starts_with("cmdstat_") || line.starts_with("errorstat_") ||
                               line.starts_with("keyspace_") ||
                               line.starts_with("total_error_replies");
      if (is_of_steps) counted += std::regex_replace(line, std::regex("usec[^,]*,"), "") + "\n";
    }
  }
  return counted;
}

// What a script finds expired it tells even if it is given up: before the keys that it missed
// earlier, which it will miss again.
std::vector<std::string> ExpiredFirst(std::vector<std::string> heard) {
  std::ranges::stable_partition(
      heard, [](const std::string& message) { return message.contains("expired"); });
  return heard;
}

// `voided`: the command at which the script is given up, from 1 on; 0: it runs to its end at once.
// False: it had changed something before that command, or has fewer.
bool Play(const std::string& script, Kind kind, bool with_cold_keys, int voided, Traces& traces) {
  TestClock clock;
  sim::SimulatedFileSystem disk;
  ScriptLogger logger;
  bool was_voided = false;
  {
    TieredStore store(true, clock, &disk, &logger);
    const Command call = CallOf(store, script, kind);
    store.Run(call);  // it is known to be quick from now on
    FillStore(store, clock, with_cold_keys);
    store.Run("CONFIG SET notify-keyspace-events KEAm slowlog-log-slower-than 0");
    store.Run("CONFIG RESETSTAT");
    store.Run("SLOWLOG RESET");
    pubsub::HearingThread thread(store.store().core().pubsub());
    pubsub::Listener listener(thread);
    listener.Subscribe(pubsub::Kind::kPattern, "*");
    const Monitor monitor(store.store().clients());
    logger.reported.clear();
    // Begins with the random numbers that the scripts' thread begins with.
    Executor executor(store.store().execution());
    ParkingClient client(executor);
    if (voided == 0) client.session.load_listener = nullptr;
    ScriptScheduler& scheduler = store.store().execution().script_scheduler();
    scheduler.VoidAt(voided);
    traces.reply = client.Run(call);
    traces.counted = Counted(client);
    was_voided = scheduler.commands_to_void() == 0;
    traces.after = client.Run("GET key:3");
    traces.after += " " + client.Run("DBSIZE");
    traces.digest = client.Run("DEBUG DIGEST");
    thread.WorkOff();
    traces.heard = ExpiredFirst(listener.Heard());
    traces.shown = monitor.shown();
    traces.reported = logger.reported;
  }
  traces.logged = LogOn(disk);
  return was_voided;
}

// How often it was given up. Only without cold keys does a script write on the I/O thread.
int ExpectUnnoticed(const std::string& script, Kind kind, bool with_cold_keys = true) {
  SCOPED_TRACE(script);
  Traces expected;
  Play(script, kind, with_cold_keys, 0, expected);
  for (int voided = 1;; ++voided) {
    Traces traces;
    const bool was_voided = Play(script, kind, with_cold_keys, voided, traces);
    EXPECT_EQ(traces, expected) << "given up at command " << voided;
    if (!was_voided || testing::Test::HasFailure()) return voided - 1;
  }
}

struct ScriptCase {
  std::string_view script;
  int commands;  // at which it can be given up
};

void PrintTo(const ScriptCase& script, std::ostream* out) { *out << script.script; }

class VoidScripts : public testing::TestWithParam<ScriptCase> {};

TEST_P(VoidScripts, NobodyNotices) {
  const std::string script(GetParam().script);
  EXPECT_EQ(ExpectUnnoticed(script, Kind::kScript), GetParam().commands);
  EXPECT_EQ(ExpectUnnoticed(script, Kind::kFunction), GetParam().commands);
  EXPECT_GE(ExpectUnnoticed(script, Kind::kScript, false), GetParam().commands);
}

// What has a loop or a function writes on no I/O thread, so these have none.
constexpr ScriptCase kCases[] = {
    {"local a = redis.call('GET', 'key:3') local b = redis.call('GET', 'key:4') "
     "redis.call('SET', 'key:4', a) return {a, b, redis.call('GET', 'key:4')}",
     3},
    {"return {redis.call('GET', 'key:3'), redis.call('LRANGE', 'list:2', 0, -1)}", 2},
    {"redis.log(redis.LOG_WARNING, 'script begins') redis.call('GET', 'key:3') "
     "redis.log(redis.LOG_WARNING, 'script goes on') redis.call('SET', 'key:3', 'x') "
     "redis.log(redis.LOG_WARNING, 'script ends')",
     2},
    // By itself it is given up at the cold key.
    {"local a = redis.call('GET', 'key:3') return {a, redis.call('GET', 'key:1'), "
     "redis.call('INCR', 'key:2')}",
     2},
    {"local a = redis.call('GET', 'late:3') local b = redis.call('TTL', 'late:4') "
     "redis.call('APPEND', 'late:3', 'new') return {a, b, redis.call('GET', 'late:3')}",
     3},
    {"local a = redis.call('GET', 'late:1') redis.call('SET', 'late:2', 'new') return a", 1},
    {"redis.call('GET', 'key:3') local keys = redis.call('KEYS', '*') "
     "redis.call('SET', 'key:9', #keys) return {#keys, redis.call('DBSIZE')}",
     2},
    {"redis.call('SELECT', 1) local a = redis.call('GET', 'key:1') redis.call('GET', 'late:3') "
     "redis.call('SET', 'key:3', a) redis.call('SELECT', 0) redis.call('SET', 'key:4', a) return a",
     4},
    {"local a = math.random(1e9) local b = redis.call('SRANDMEMBER', 'set:2') "
     "redis.call('SET', 'key:3', math.random(1e9)) "
     "return {a, b, redis.call('SPOP', 'set:2'), math.random(1e9)}",
     2},
    {"local a = redis.call('TIME') redis.call('SET', 'key:3', a[1] .. a[2]) "
     "return {a, redis.call('TIME')}",
     2},
    {"local a = redis.pcall('LLEN', 'key:3') local b = redis.pcall('NOSUCH') "
     "local c, d = pcall(redis.call, 'HLEN', 'key:3') local e, f = pcall(redis.call, 'GET', "
     "'key:3') "
     "redis.call('SET', 'key:4', a.err .. b.err .. f) return {a, b, tostring(c), tostring(e), f}",
     5},
    {"local a = redis.call('GET', 'key:3') redis.call('PUBLISH', 'news', a) "
     "redis.call('SET', 'key:4', a) return redis.call('PUBLISH', 'news', 'more')",
     2},
    {"redis.call('GET', 'late:4') redis.call('SET', 'key:3', 'x') redis.call('LLEN', 'key:3')", 2},
    {"redis.call('GET', 'key:3') return redis.call('LLEN', 'key:3')", 2},
    {"redis.setresp(3) local a = redis.call('HGETALL', 'hash:2') redis.setresp(2) "
     "local b = redis.call('HGETALL', 'hash:2') redis.call('HSET', 'hash:2', 'f', #b) "
     "return {a.map.f, b}",
     3},
    {"redis.call('GET', 'key:3') redis.call('FLUSHALL') redis.call('SET', 'key:3', 'x') return 1",
     2},
};
INSTANTIATE_TEST_SUITE_P(Each, VoidScripts, testing::ValuesIn(kCases));

// Its variables are no part of the store: nobody could take back what a void run has done to them.
TEST(FunctionWithState, RunsOnceForEachCall) {
  TestClock clock;
  sim::SimulatedFileSystem disk;
  ScriptLogger logger;
  TieredStore store(true, clock, &disk, &logger);
  ASSERT_EQ(store.Run({"FUNCTION", "LOAD",
                       "#!lua name=lib\nlocal calls = 0 "
                       "redis.register_function('f', function() calls = calls + 1 "
                       "redis.call('GET', 'key:3') return calls end)"}),
            "lib");
  FillStore(store, clock);
  Executor executor(store.store().execution());
  ParkingClient client(executor);
  for (int call = 1; call <= 5; ++call) {
    store.store().execution().script_scheduler().VoidAt(1);
    EXPECT_EQ(client.Run({"FCALL", "f", "0"}), std::to_string(call));
  }
}

std::string AnyOf(SeededRandom& random, std::span<const std::string_view> lines) {
  std::string line(lines[random.Below(lines.size())]);
  // "#": a key of any kind, hot or cold or gone.
  constexpr std::string_view kKinds[] = {"key", "hash", "list", "set", "zset", "late"};
  for (size_t at = line.find('#'); at != std::string::npos; at = line.find('#'))
    line.replace(at, 1, fmt::format("{}:{}", kKinds[random.Below(6)], 1 + random.Below(5)));
  return line;
}

std::string Statement(std::string_view line) {
  std::string words;
  for (const std::string& word : Split(line)) words += fmt::format(", '{}'", word);
  return fmt::format("r[#r + 1] = redis.pcall({}) ", words.substr(2));
}

std::string RandomScript(SeededRandom& random) {
  constexpr std::string_view kReads[] = {"GET #",
                                         "MGET # # #",
                                         "TYPE #",
                                         "TTL #",
                                         "EXISTS # # #",
                                         "STRLEN #",
                                         "HGETALL #",
                                         "HLEN #",
                                         "LRANGE # 0 -1",
                                         "SMEMBERS #",
                                         "ZRANGE # 0 9",
                                         "SRANDMEMBER #",
                                         "KEYS *",
                                         "SCAN 0 COUNT 5",
                                         "DBSIZE",
                                         "RANDOMKEY",
                                         "SELECT 1",
                                         "SELECT 0",
                                         "TIME",
                                         "NOSUCH",
                                         "GET",
                                         "DUMP #",
                                         "OBJECT ENCODING #",
                                         "SUNION # #",
                                         "SORT_RO # ALPHA",
                                         "PTTL #"};
  constexpr std::string_view kWrites[] = {
      "SET # x",    "INCR #",           "APPEND # more",     "DEL # #",        "RENAME # #",
      "LPUSH # a",  "RPOP #",           "SADD # n",          "SPOP #",         "ZADD # 3 c",
      "HSET # f 2", "EXPIRE # 100",     "PERSIST #",         "PUBLISH news #", "FLUSHDB",
      "SWAPDB 0 1", "COPY # # REPLACE", "SUNIONSTORE # # #", "MOVE # 1",       "GETDEL #"};
  std::string script = "local r = {} ";
  for (uint64_t left = random.Below(5); left > 0; --left)
    script += Statement(AnyOf(random, kReads));
  for (uint64_t left = random.Below(6); left > 0; --left)
    script += Statement(random.Below(3) == 0 ? AnyOf(random, kReads) : AnyOf(random, kWrites));
  return script + "return cjson.encode(r)";
}

TEST(VoidRandomScripts, NobodyNotices) {
  SeededRandom random(1);
  int voided = 0;
  for (int i = 0; i < TestRounds(60) && !HasFailure(); ++i)
    voided += ExpectUnnoticed(RandomScript(random), i % 2 == 0 ? Kind::kScript : Kind::kFunction,
                              i % 4 < 2);
  EXPECT_GT(voided, TestRounds(60));
}

}  // namespace
}  // namespace holdfast::engine_test
