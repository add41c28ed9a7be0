// hf_session_feed and hf_session_read. tests/embed/stream_test.py compares them with a server.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <new>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "engine/embed/c_handles.h"
#include "engine/store.h"
#include "engine/system_clock.h"
#include "holdfast/c.h"
#include "tests/unit/engine/embed/embedded_fixture.h"
#include "tests/unit/engine/engine_fixture.h"

namespace holdfast::engine_test {
namespace {

// A status and the bytes that came with it.
using Got = std::pair<int, std::string>;

Got Answered(std::string bytes) { return {HF_STREAM_OK, std::move(bytes)}; }
Got Waiting(std::string bytes) { return {HF_STREAM_WAITING, std::move(bytes)}; }
Got Ended(std::string bytes) { return {HF_STREAM_CLOSED, std::move(bytes)}; }

std::string Bulk(const std::string& text) {
  return "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
}

class StreamClient {
 public:
  explicit StreamClient(hf_db& db) : session_(hf_session_new(&db), hf_session_free) {
    hf_session_set_protocol(get(), 2);
  }
  hf_session* get() const { return session_.get(); }
  void Free() { session_.reset(); }

  Got Feed(std::string_view requests) const {
    // The copy lets ASan see any use of the requests after the call.
    const std::vector<char> copy(requests.begin(), requests.end());
    const char* bytes = nullptr;
    size_t size = 0;
    const int status = hf_session_feed(get(), copy.data(), copy.size(), &bytes, &size);
    return {status, std::string(bytes, size)};
  }
  Got Read(int64_t timeout_ms) const {
    const char* bytes = nullptr;
    size_t size = 0;
    const int status = hf_session_read(get(), timeout_ms, &bytes, &size);
    return {status, std::string(bytes, size)};
  }
  // Feeds the requests, and reads until all are answered.
  Got Exchange(std::string_view requests) const {
    Got all = Feed(requests);
    while (all.first == HF_STREAM_WAITING) {
      const Got more = Read(-1);
      all.first = more.first;
      all.second += more.second;
    }
    return all;
  }
  std::future<Got> StartRead() const {
    return std::async(std::launch::async, [this] { return Read(-1); });
  }

 private:
  std::unique_ptr<hf_session, void (*)(hf_session*)> session_;
};

class StreamTest : public testing::Test {
 protected:
  StreamTest() { Use(OpenTransient("drop")); }
  void Use(std::unique_ptr<Db> db) {
    db_.db = std::move(db);
    other_ = db_.db->NewSession();
  }

  sim::SimulatedFileSystem disk_;
  hf_db db_;
  std::unique_ptr<DbSession> other_;
};

TEST_F(StreamTest, RequestsMayBeCutAtEveryByte) {
  const std::string requests =
      "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$4\r\na\r\nb\r\n\r\n*0\r\nECHO \"x\\ty\"\r\nMULTI\r\n"
      "*2\r\n$3\r\nGET\r\n$1\r\nk\r\nEXEC\r\nSUBSCRIBE a b\nRESET\r\n*1\r\n+PING\r\n";
  const Got expected = Ended(
      "+OK\r\n$3\r\nx\ty\r\n+OK\r\n+QUEUED\r\n*1\r\n$4\r\na\r\nb\r\n"
      "*3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n*3\r\n$9\r\nsubscribe\r\n$1\r\nb\r\n:2\r\n"
      "+RESET\r\n-ERR Protocol error: expected '$', got '+'\r\n");
  for (size_t cut = 0; cut <= requests.size(); ++cut) {
    const StreamClient client(db_);
    const Got first = client.Feed(requests.substr(0, cut));
    const Got second = client.Feed(requests.substr(cut));
    EXPECT_EQ(Got(second.first, first.second + second.second), expected) << cut;
  }
  const StreamClient client(db_);
  Got all;
  for (const char byte : requests) {
    const Got got = client.Feed({&byte, 1});
    all = {got.first, all.second + got.second};
  }
  EXPECT_EQ(all, expected);
}

TEST_F(StreamTest, RequestsBehindABlockingCommandMayBeCutAtEveryByte) {
  const std::string requests = "PING\r\nBLPOP list 0\r\n*2\r\n$4\r\nLLEN\r\n$4\r\nlist\r\nQUIT\r\n";
  for (size_t cut = 0; cut <= requests.size(); ++cut) {
    const StreamClient client(db_);
    const std::string first = client.Feed(requests.substr(0, cut)).second;
    const Got second = client.Feed(requests.substr(cut));
    ASSERT_EQ(Got(second.first, first + second.second), Waiting("+PONG\r\n")) << cut;
    ASSERT_EQ(client.Read(0), Waiting(""));
    ASSERT_EQ(Execute(*other_, "RPUSH list x"), "1");
    ASSERT_EQ(client.Read(-1), Ended("*2\r\n$4\r\nlist\r\n$1\r\nx\r\n:0\r\n+OK\r\n")) << cut;
  }
}

TEST_F(StreamTest, ABlockingCommandEndsByTimeoutOrInterrupt) {
  const StreamClient client(db_);
  EXPECT_EQ(client.Exchange("BLPOP list 0.005\r\nWAIT 1 5\r\n"), Answered("*-1\r\n:0\r\n"));
  ASSERT_EQ(client.Feed("BLPOP list 0\r\n"), Waiting(""));
  EXPECT_EQ(client.Read(2), Waiting(""));
  std::future<Got> got = client.StartRead();
  hf_session_interrupt(client.get());
  EXPECT_EQ(got.get(), Answered("*-1\r\n"));
}

TEST_F(StreamTest, AnInterruptBeforeAReadEndsThatRead) {
  const StreamClient client(db_);
  hf_session_interrupt(client.get());
  EXPECT_EQ(client.Feed("PING\r\n"), Answered("+PONG\r\n"));
  EXPECT_EQ(client.Read(INT64_MAX), Answered(""));
  EXPECT_EQ(client.Exchange("BLPOP list 0.002\r\n"), Answered("*-1\r\n"));
}

TEST_F(StreamTest, AnAbandonedBlockingCommandTakesNoElement) {
  StreamClient freed(db_);
  const StreamClient killed(db_);
  ASSERT_EQ(freed.Feed("BLPOP list 0\r\nSET later 1\r\n"), Waiting(""));
  const Got id = killed.Feed("CLIENT ID\r\nBLPOP list 0\r\n");
  std::future<Got> got = killed.StartRead();
  freed.Free();
  EXPECT_EQ(Execute(*other_, "CLIENT KILL ID " + std::to_string(std::stoi(id.second.substr(1)))),
            "1");
  EXPECT_EQ(Execute(*other_, "RPUSH list x"), "1");
  EXPECT_EQ(got.get(), Ended(""));
  EXPECT_EQ(killed.Feed("LPOP list\r\n"), Ended(""));
  EXPECT_EQ(Execute(*other_, "LRANGE list 0 -1"), "x");
  EXPECT_EQ(Execute(*other_, "EXISTS later"), "0");
  EXPECT_EQ(InfoNumber(*other_, "connected_clients"), 1U);
}

TEST_F(StreamTest, FeedDoesNotWaitForAPause) {
  const StreamClient client(db_);
  ASSERT_EQ(Execute(*other_, "CLIENT PAUSE 100000000 WRITE"), "OK");
  ASSERT_EQ(client.Feed("GET a\r\nSET a 1\r\n"), Waiting("$-1\r\n"));
  std::future<Got> got = client.StartRead();
  ASSERT_EQ(Execute(*other_, "CLIENT UNPAUSE"), "OK");
  EXPECT_EQ(got.get(), Answered("+OK\r\n"));
}

TEST_F(StreamTest, APushWakesAReadAndKeepsItsPlaceAmongTheReplies) {
  const StreamClient client(db_);
  hf_session_set_protocol(client.get(), 3);
  client.Feed("SUBSCRIBE news\r\n");
  const std::string message = ">3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$1\r\nm\r\n";
  std::future<Got> got = client.StartRead();
  EXPECT_EQ(Execute(*other_, "PUBLISH news m"), "1");
  EXPECT_EQ(got.get(), Answered(message));
  ASSERT_EQ(client.Feed("BLPOP list 0\r\n"), Waiting(""));
  Execute(*other_, "RPUSH list x");
  Execute(*other_, "PUBLISH news m");
  EXPECT_EQ(client.Feed("PING\r\n"),
            Answered("*2\r\n$4\r\nlist\r\n$1\r\nx\r\n" + message + "+PONG\r\n"));
}

TEST_F(StreamTest, PushesThatAreNeverReadEndTheStream) {
  const std::string name(1 << 20, 'n');
  const std::pair<const char*, std::function<void()>> cases[] = {
      {"SUBSCRIBE news\r\n", [&] { Execute(*other_, Command{"PUBLISH", "news", name}); }},
      {"CLIENT TRACKING ON BCAST\r\n", [&] { Execute(*other_, Command{"INCR", name}); }},
      // A real command would spend seconds on quoting so many bytes in a build for debugging.
      {"MONITOR\r\n", [&] { db_.db->store().clients().FeedMonitors(name, 0); }}};
  for (const auto& [request, cause_push] : cases) {
    const StreamClient client(db_);
    ASSERT_EQ(client.Feed(request).first, HF_STREAM_OK);
    for (int i = 0; i < 36; ++i) cause_push();
    const std::string clients = Execute(*other_, "CLIENT LIST");
    EXPECT_LT(std::stoull(clients.substr(clients.rfind("omem=") + 5)), 34U << 20) << request;
    EXPECT_EQ(client.Read(0),
              Ended("-ERR the session was closed because its pushes were not read in time\r\n"));
  }
}

TEST_F(StreamTest, LongRepliesComeInSeveralCalls) {
  const std::string value(3 << 20, 'v');
  Execute(*other_, Command{"SET", "k", value});
  std::string requests;
  for (int i = 0; i < 8; ++i) requests += "GET k\r\n";
  const StreamClient client(db_);
  const Got first = client.Feed(requests + "PING\r\n");
  EXPECT_EQ(first.first, HF_STREAM_WAITING);
  EXPECT_EQ(first.second.size(), 6 * Bulk(value).size());
  EXPECT_TRUE(client.Read(0) == Answered(Bulk(value) + Bulk(value) + "+PONG\r\n"));
}

TEST_F(StreamTest, TheLimitsOfClientBuffersApply) {
  const Got too_much = Ended("-ERR the session's requests exceed client-query-buffer-limit\r\n");
  const std::string value(2 << 20, 'v');
  const std::string request = "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n" + Bulk(value);
  ASSERT_EQ(Execute(*other_, "CONFIG SET client-query-buffer-limit 1mb"), "OK");
  EXPECT_EQ(StreamClient(db_).Feed(request), too_much);
  EXPECT_EQ(StreamClient(db_).Feed(request.substr(0, request.size() - 9)), too_much);
  const StreamClient blocked(db_);
  EXPECT_EQ(blocked.Feed("BLPOP list 0\r\n" + request), Waiting(""));
  EXPECT_EQ(blocked.Feed("PING\r\n"), too_much);
  EXPECT_EQ(Execute(*other_, "EXISTS k"), "0");
  Execute(*other_, Command{"SET", "k", value});
  Execute(*other_, Command{"CONFIG", "SET", "client-output-buffer-limit", "normal 1mb 0 0"});
  EXPECT_EQ(StreamClient(db_).Feed("GET k\r\n"),
            Ended("-ERR the session's replies exceed client-output-buffer-limit\r\n"));
}

TEST_F(StreamTest, FeedWaitsForColdKeys) {
  Use(OpenTransient("spill"));
  const StreamClient client(db_);
  std::string gets;
  std::string values;
  for (int i = 0; i < 300; ++i) {
    const std::string key = std::to_string(i);
    Execute(*other_, Command{"SET", key, key});
    gets.append("GET ").append(key).append("\r\n");
    values += Bulk(key);
  }
  ASSERT_EQ(client.Exchange("RPUSH target old\r\nDEBUG SPILL\r\n"), Answered(":1\r\n+OK\r\n"));
  ASSERT_EQ(InfoNumber(*other_, "cold_keys"), 301U);
  EXPECT_EQ(client.Feed(gets), Answered(values));
  ASSERT_EQ(client.Feed("BLMOVE source target LEFT RIGHT 0\r\n"), Waiting(""));
  ASSERT_EQ(Execute(*other_, "DEBUG SPILL"), "OK");
  ASSERT_EQ(Execute(*other_, "RPUSH source new"), "1");
  EXPECT_EQ(client.Exchange("KEYS t*\r\nLLEN target\r\n"),
            Answered("$3\r\nnew\r\n*1\r\n$6\r\ntarget\r\n:2\r\n"));
}

TEST_F(StreamTest, RepliesComeAfterTheSyncAndAFailedLogEndsTheStream) {
  Use(MustOpen(disk_, {{"appendfsync", "always"}}));
  const StreamClient client(db_);
  ASSERT_EQ(client.Feed("SET a saved\r\n"), Answered("+OK\r\n"));
  const auto after_cut = disk_.AfterPowerCut({.operation = disk_.operations()});
  EXPECT_EQ(Execute(*MustOpen(*after_cut)->NewSession(), "GET a"), "saved");
  FailOnUnsavedWrite(disk_);
  auto feeding = std::async(std::launch::async, [&] { return client.Feed("SET b unsaved\r\n"); });
  EXPECT_TRUE(Eventually([&] { return Persistence(*other_, "aof_last_write_status") == "err"; }));
  EXPECT_FALSE(db_.db->Close());
  const Got got = feeding.get();
  EXPECT_EQ(got.first, HF_STREAM_CLOSED);
  EXPECT_THAT(got.second, testing::StartsWith("-IOERR "));
  disk_.set_before_sync({});
  disk_.ClearFaults();
}

TEST_F(StreamTest, CloseEndsStreamsInEveryState) {
  const Got closed = Ended("-CLOSED The store was closed\r\n");
  const StreamClient blocked(db_);
  const StreamClient paused(db_);
  const StreamClient subscribed(db_);
  const StreamClient unused(db_);
  blocked.Feed("WATCH a\r\nBLPOP list 0\r\n");
  paused.Feed("CLIENT PAUSE 100000000 WRITE\r\nSET a 1\r\n");
  subscribed.Feed("SUBSCRIBE news\r\n");
  std::future<Got> of_blocked = blocked.StartRead();
  std::future<Got> of_subscribed = subscribed.StartRead();
  db_.db.reset();
  EXPECT_EQ(of_blocked.get(), closed);
  EXPECT_EQ(of_subscribed.get(), closed);
  hf_session_interrupt(paused.get());
  EXPECT_EQ(paused.Read(-1), closed);
  EXPECT_EQ(unused.Feed("PING\r\n"), closed);
}

TEST_F(StreamTest, FailsInAForkedChild) {
  StreamClient client(db_);
  ASSERT_EQ(client.Feed("BLPOP list 0\r\n"), Waiting(""));
  EXPECT_TRUE(HoldsInForkedChild([&] {
    const Got forked = Ended("-FORKED The store belongs to the process that opened it\r\n");
    hf_session_interrupt(client.get());
    const bool refused = client.Read(-1) == forked && StreamClient(db_).Feed("PING\r\n") == forked;
    client.Free();
    return refused;
  }));
}

TEST_F(StreamTest, KeepsTheStateOfItsSessionAndRefusesOtherCalls) {
  const StreamClient client(db_);
  DbSession& session = *client.get()->session;
  ASSERT_EQ(Execute(session, "SELECT 1"), "OK");
  ASSERT_EQ(Execute(session, "SET a 1"), "OK");
  Execute(session, "SUBSCRIBE news");
  ASSERT_EQ(Execute(*other_, "PUBLISH news m"), "1");
  EXPECT_EQ(client.Feed("GET a\r\n"), Answered("$1\r\n1\r\n"));
  EXPECT_EQ(Execute(*other_, "PUBLISH news m"), "0");
  EXPECT_THAT(Execute(session, "GET a"), testing::HasSubstr("hf_session_feed"));
  EXPECT_TRUE(session.NextMessage(-1).value().IsError());
}

TEST_F(StreamTest, ANullArgumentIsAnErrorAndLeavesTheSessionAlone) {
  const StreamClient client(db_);
  const char* bytes = nullptr;
  size_t size = 0;
  EXPECT_EQ(hf_session_feed(nullptr, "PING\r\n", 6, &bytes, &size), HF_STREAM_CLOSED);
  EXPECT_EQ(std::string(bytes, size), "-ERR a required argument is NULL\r\n");
  EXPECT_EQ(hf_session_feed(client.get(), nullptr, 6, &bytes, &size), HF_STREAM_CLOSED);
  EXPECT_EQ(hf_session_feed(client.get(), "INCR a\r\n", 8, nullptr, &size), HF_STREAM_CLOSED);
  EXPECT_EQ(hf_session_read(client.get(), -1, &bytes, nullptr), HF_STREAM_CLOSED);
  EXPECT_EQ(hf_session_read(nullptr, -1, nullptr, nullptr), HF_STREAM_CLOSED);
  const char* args[] = {"GET", nullptr};
  const size_t lengths[] = {3, 1};
  for (hf_reply* reply :
       {hf_execute(nullptr, args, lengths, 1), hf_execute(client.get(), nullptr, lengths, 1),
        hf_execute(client.get(), args, nullptr, 1), hf_execute(client.get(), args, lengths, 2),
        hf_next_message(nullptr, -1)}) {
    EXPECT_STREQ(hf_reply_text(reply, nullptr), "ERR a required argument is NULL");
    hf_reply_free(reply);
  }
  EXPECT_EQ(hf_reply_type_of(nullptr), HF_REPLY_ERROR);
  EXPECT_STREQ(hf_reply_text(nullptr, nullptr), "ERR the reply is NULL");
  EXPECT_EQ(hf_reply_element(nullptr, 0), nullptr);
  EXPECT_EQ(hf_session_new(nullptr), nullptr);
  EXPECT_EQ(hf_open(nullptr, args, 1, nullptr), nullptr);
  hf_session_set_protocol(nullptr, 2);
  hf_session_interrupt(nullptr);
  EXPECT_EQ(client.Feed("INCR a\r\n"), Answered(":1\r\n"));
}

// A clock of the program's is the simplest way to get an exception into a call.
TEST_F(StreamTest, NoExceptionLeavesACall) {
  struct ThrowingClock final : Clock {
    UnixMs NowMs() override {
      if (std::this_thread::get_id() == owner && std::exchange(throws, false))
        throw std::bad_alloc();
      return real.NowMs();
    }
    int64_t MonotonicNs() override { return real.MonotonicNs(); }
    const std::thread::id owner = std::this_thread::get_id();
    bool throws = false;
    SystemClock real;
  } clock;
  hf_db db;
  db.db = Db::Open({.directory = "", .clock = &clock}).value();
  const StreamClient client(db);
  const char* args[] = {"PING"};
  const size_t lengths[] = {4};
  hf_reply_free(hf_execute(client.get(), args, lengths, 1));
  clock.throws = true;
  hf_reply* reply = hf_execute(client.get(), args, lengths, 1);
  EXPECT_EQ(hf_reply_type_of(reply), HF_REPLY_ERROR);
  EXPECT_THAT(hf_reply_text(reply, nullptr), testing::HasSubstr("out of memory"));
  hf_reply_free(reply);
  clock.throws = true;
  EXPECT_THAT(client.Feed("PING\r\n").second, testing::HasSubstr("out of memory"));
  EXPECT_EQ(client.Feed("PING\r\n"), Ended(""));
  EXPECT_EQ(Execute(*db.db->NewSession(), "PING"), "PONG");
}

}  // namespace
}  // namespace holdfast::engine_test
