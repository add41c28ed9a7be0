// How a listener ends: by a stop, by SHUTDOWN, with its Db, and in a forked child.
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <filesystem>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "holdfast/listen.h"
#include "tests/sim/eventually.h"
#include "tests/sim/quiet_fork.h"
#include "tests/unit/server/embed/listen_fixture.h"

namespace holdfast::engine_test {
namespace {

class ListenStopTest : public ListenFixture {
 protected:
  // Destroys the listener on another thread, and returns when its I/O thread has begun to drain.
  std::jthread BeginStop() {
    SocketClient idle(Dial());
    idle.Run("PING");
    std::jthread stopper([this] { listening_.reset(); });
    EXPECT_EQ(idle.Read(), kDisconnected);
    return stopper;
  }
  void StartEndlessScript(const SocketClient& client, const std::string& next_line) {
    ASSERT_EQ(Run("CONFIG SET busy-reply-threshold 1"), "OK");
    client.Send("EVAL \"while true do end\" 0\r\n" + next_line);
    ASSERT_TRUE(sim::Eventually([&] { return Run("PING").starts_with("BUSY"); }));
  }
};

// Sends pipelines of INCR until it is disconnected, and keeps the last value that it was told.
void IncrementUntilDisconnected(int fd, const std::string& key, std::atomic<int>& acknowledged) {
  constexpr int kPipeline = 20;
  SocketClient client(fd);
  std::string pipeline = "INCR " + key;
  for (int i = 1; i < kPipeline; ++i) pipeline += "\r\nINCR " + key;
  while (true) {
    client.Send(pipeline);
    for (int i = 0; i < kPipeline; ++i) {
      const std::string reply = client.Read();
      if (reply == kDisconnected) return;
      ASSERT_EQ(reply, std::to_string(++acknowledged));
    }
  }
}

TEST_F(ListenStopTest, UnderLoadEveryWriteIsAcknowledgedAndKept) {
  for (const char* policy : {"always", "everysec"}) {
    Open({{"appendfsync", policy}});
    Start({.port = 0, .threads = 3, .stop_timeout = kPatientStop});
    std::array<std::atomic<int>, 6> acknowledged{};
    const auto key = [&](size_t i) { return policy + std::to_string(i); };
    {
      std::vector<std::jthread> writers;
      for (size_t i = 0; i < acknowledged.size(); ++i) {
        const int fd = i % 2 == 0 ? Dial() : Must(listening_->Connect());
        writers.emplace_back(
            [&, fd, i] { IncrementUntilDisconnected(fd, key(i), acknowledged[i]); });
      }
      EXPECT_TRUE(sim::Eventually([&] {
        Run("INCR host");
        return std::ranges::all_of(acknowledged, [](const auto& count) { return count >= 200; });
      }));
      listening_.reset();
    }
    ASSERT_TRUE(db_->Close());
    Open();
    for (size_t i = 0; i < acknowledged.size(); ++i)
      EXPECT_EQ(Run("GET " + key(i)), std::to_string(acknowledged[i])) << key(i);
  }
}

TEST_F(ListenStopTest, AReplyThatWaitsForTheLogIsSent) {
  // The hook shares these flags, because the log may still call it after the test's body.
  const auto held = std::make_shared<std::atomic<bool>>(false);
  const auto syncing = std::make_shared<std::atomic<bool>>(false);
  disk_.set_before_sync([held, syncing](const std::string&) {
    if (*held) *syncing = true;
    EXPECT_TRUE(sim::Eventually([&] { return !*held; }));
  });
  Open({{"appendfsync", "always"}});
  Start({.port = 0, .threads = 2, .stop_timeout = kPatientStop});
  SocketClient client(Dial());
  EXPECT_EQ(client.Run("PING"), "PONG");
  *held = true;
  client.Send("SET a 1");
  EXPECT_TRUE(sim::Eventually([&] { return syncing->load(); }));
  const std::jthread stopper = BeginStop();
  *held = false;
  EXPECT_EQ(client.Read(), "OK");
  EXPECT_EQ(client.Read(), kDisconnected);
}

// The unread request would make the kernel reset the connection and drop the end of the reply.
TEST_F(ListenStopTest, ALargeReplyArrivesWhole) {
  OpenWith({});
  Start();
  ASSERT_EQ(Run("SETRANGE large 7999999 x"), "8000000");
  SocketClient client(Dial());
  client.Send("GET large");
  ASSERT_TRUE(sim::Eventually([&] { return InfoHas("keyspace_hits:1"); }));
  const std::jthread stopper = BeginStop();
  client.Send("SET late 1");
  EXPECT_EQ(client.Read().size(), 8'000'000u);
  EXPECT_EQ(client.Read(), kDisconnected);
  EXPECT_EQ(Run("EXISTS late"), "0");
}

TEST_F(ListenStopTest, AClientThatDoesNotReadCannotPreventIt) {
  OpenWith({});
  const size_t descriptors = SocketsAndEvents().size();
  Start({.port = 0, .stop_timeout = std::chrono::milliseconds(20)});
  ASSERT_EQ(Run("SETRANGE large 7999999 x"), "8000000");
  SocketClient client(Must(listening_->Connect()));
  client.Send("GET large");
  ASSERT_TRUE(sim::Eventually([&] { return InfoHas("keyspace_hits:1"); }));
  listening_.reset();
  EXPECT_EQ(client.Read(), kDisconnected);
  EXPECT_EQ(SocketsAndEvents().size(), descriptors + 1);
}

TEST_F(ListenStopTest, WaitingClientsAreDisconnectedWithoutATrace) {
  Open();
  Start();
  SocketClient in_multi(Dial());
  EXPECT_EQ(in_multi.Run("WATCH a"), "OK");
  EXPECT_EQ(in_multi.Run("MULTI"), "OK");
  EXPECT_EQ(in_multi.Run("SET a queued"), "QUEUED");
  SocketClient subscribed(Dial());
  EXPECT_EQ(subscribed.Run("SUBSCRIBE news"), "subscribe,news,1");
  SocketClient blocked(Dial());
  blocked.Send("BLPOP jobs 0\r\nSET a after-blpop");
  ASSERT_TRUE(sim::Eventually([&] { return InfoHas("blocked_clients:1"); }));
  SocketClient paused(Dial());
  EXPECT_EQ(paused.Run("CLIENT PAUSE 1000000 WRITE\r\nSET a paused"), "OK");

  listening_.reset();
  for (SocketClient* client : {&in_multi, &subscribed, &blocked, &paused})
    EXPECT_EQ(client->Read(), kDisconnected);
  EXPECT_EQ(Run("CLIENT UNPAUSE"), "OK");
  EXPECT_EQ(Run("GET a"), "nil");
  EXPECT_EQ(Run("PUBLISH news hello"), "0");
  EXPECT_EQ(Run("RPUSH jobs first"), "1");
  EXPECT_EQ(Run("LLEN jobs"), "1");
  EXPECT_TRUE(InfoHas("blocked_clients:0"));
}

TEST_F(ListenStopTest, AnElementIsEitherDeliveredOrKept) {
  OpenWith({});
  for (int round = 0; round < 20; ++round) {
    Start();
    SocketClient blocked(Must(listening_->Connect()));
    blocked.Send("BLPOP jobs 0");
    ASSERT_TRUE(sim::Eventually([&] { return InfoHas("blocked_clients:1"); }));
    {
      const std::jthread pusher([&] { Run("RPUSH jobs job"); });
      std::this_thread::sleep_for(std::chrono::microseconds(20 * round));
      listening_.reset();
    }
    const std::string reply = blocked.Read();
    EXPECT_EQ(Run("LPOP jobs"), reply == "jobs,job" ? "nil" : "job") << reply;
  }
}

TEST_F(ListenStopTest, TheReplyOfARunningScriptIsSent) {
  OpenWith({});
  Start();
  SocketClient client(Dial());
  StartEndlessScript(client, "SET a after-script");
  {
    const std::jthread stopper = BeginStop();
    EXPECT_EQ(Run("SCRIPT KILL"), "OK");
    EXPECT_TRUE(client.Read().contains("Script killed"));
    EXPECT_EQ(client.Read(), kDisconnected);
  }
  EXPECT_EQ(Run("GET a"), "nil");
}

TEST_F(ListenStopTest, AnEndlessScriptCannotPreventIt) {
  OpenWith({});
  Start({.port = 0, .stop_timeout = std::chrono::milliseconds(20)});
  SocketClient client(Dial());
  StartEndlessScript(client, "PING");
  listening_.reset();
  EXPECT_EQ(client.Read(), kDisconnected);
  EXPECT_TRUE(db_->Close());
}

TEST_F(ListenStopTest, CloseIsRefusedUntilTheListenerIsGone) {
  const ReservedPort port;
  Open();
  for (const char* count : {"1", "2"}) {
    Start({.port = port.number()});
    SocketClient client(Dial());
    const Status closed = db_->Close();
    ASSERT_FALSE(closed);
    EXPECT_EQ(closed.error().code, ErrorCode::kBusy);
    EXPECT_EQ(client.Run("EVAL \"return redis.call('INCR', 'a')\" 0"), count);
    EXPECT_EQ(Run("GET a"), count);
    listening_.reset();
    EXPECT_EQ(ConnectTcp(port.number()), -1);
  }
  EXPECT_TRUE(db_->Close());
}

TEST_F(ListenStopTest, ObjectsMayBeDestroyedInAnyOrder) {
  std::array order{0, 1, 2};
  int count = 0;
  do {
    Open({{"unixsocket", socket_path_}});
    Start();
    SocketClient client(Dial());
    EXPECT_EQ(client.Run("INCR a"), std::to_string(++count));
    for (const int next : order) {
      if (next == 0) db_.reset();
      if (next == 1) listening_.reset();
      if (next == 2) session_.reset();
      if (db_ != nullptr || listening_ == nullptr) continue;
      EXPECT_EQ(listening_->port(), 0);
      EXPECT_FALSE(listening_->Connect());
      EXPECT_FALSE(std::filesystem::exists(socket_path_));
    }
    EXPECT_EQ(client.Read(), kDisconnected);
  } while (std::ranges::next_permutation(order).found);
}

TEST_F(ListenStopTest, TheDbMayBeDestroyedWhileAnotherThreadStops) {
  for (int round = 0; round < 10; ++round) {
    OpenWith({});
    Start({.port = 0, .threads = 2});
    SocketClient client(Must(listening_->Connect()));
    const std::jthread stopper([this] { listening_.reset(); });
    db_.reset();
    EXPECT_EQ(client.Read(), kDisconnected);
  }
}

TEST_F(ListenStopTest, ShutdownIsRefusedWithoutACallback) {
  Open();
  Start();
  SocketClient client(Dial());
  EXPECT_EQ(client.Run("SHUTDOWN NOSAVE"),
            "ERR SHUTDOWN is refused: the store is embedded in a program that has not enabled it");
  EXPECT_EQ(client.Run("SET a 1"), "OK");
}

TEST_F(ListenStopTest, TheHostMayIgnoreShutdown) {
  std::atomic<int> calls{0};
  Open();
  Start({.port = 0, .on_shutdown = [&] { ++calls; }});
  for (int expected = 1; expected <= 2; ++expected) {
    EXPECT_EQ(SocketClient(Dial()).Run("SHUTDOWN\r\nSET a after-shutdown"), kDisconnected);
    EXPECT_TRUE(sim::Eventually([&] { return calls == expected; }));
  }
  EXPECT_EQ(SocketClient(Dial()).Run("SET a 1 GET"), "nil");
  EXPECT_TRUE(Run("SHUTDOWN").starts_with("ERR"));
  listening_.reset();
  EXPECT_EQ(calls, 2);
}

TEST_F(ListenStopTest, TheCallbackMayDestroyTheListenerAndTheDb) {
  // The callback shares its state, because nothing joins its thread.
  const auto step = std::make_shared<std::atomic<int>>(0);
  Open();
  Start({.port = 0, .on_shutdown = [this, step] {
           EXPECT_TRUE(sim::Eventually([&] { return *step == 1; }));
           EXPECT_EQ(Run("SET a callback"), "OK");
           listening_.reset();
           EXPECT_TRUE(db_->Close());
           db_.reset();
           *step = 2;
         }});
  SocketClient client(Dial());
  *step = 1;
  EXPECT_EQ(client.Run("SHUTDOWN"), kDisconnected);
  ASSERT_TRUE(sim::Eventually([&] { return *step == 2 && step.use_count() == 1; }));
  Open();
  EXPECT_EQ(Run("GET a"), "callback");
}

TEST_F(ListenStopTest, AForkedChildLeavesTheListenerAlone) {
  OpenWith({.settings = {{"unixsocket", socket_path_}}});
  Start({.port = 0, .on_shutdown = [] {}});
  SocketClient client(Dial());
  EXPECT_EQ(client.Run("SET a parent"), "OK");
  const pid_t child = sim::QuietFork();
  if (child == 0) {
    ::alarm(60);
    const bool refused =
        listening_->port() == 0 && !listening_->Connect() && !Listen(*db_, {.addresses = {}});
    listening_.reset();
    db_.reset();
    ::_exit(refused ? 0 : 1);
  }
  int status = -1;
  ASSERT_EQ(::waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0);
  EXPECT_EQ(client.Run("GET a"), "parent");
  EXPECT_EQ(SocketClient(Dial()).Run("GET a"), "parent");
  EXPECT_EQ(SocketClient(ConnectUnix(socket_path_)).Run("GET a"), "parent");
}

TEST_F(ListenStopTest, AForkedChildKeepsNeitherThePortNorAClient) {
  const ReservedPort port;
  OpenWith({});
  Start({.port = port.number()});
  SocketClient client(Dial());
  EXPECT_EQ(client.Run("PING"), "PONG");
  std::array<int, 2> ends{};
  ASSERT_EQ(::pipe(ends.data()), 0);
  const pid_t child = sim::QuietFork();
  if (child == 0) {
    ::close(ends[1]);
    char byte = 0;
    ::_exit(::read(ends[0], &byte, 1) == 0 ? 0 : 1);  // It lives until the parent closes the pipe.
  }
  listening_.reset();
  EXPECT_EQ(client.Read(), kDisconnected);
  EXPECT_EQ(Refusal({.port = port.number()}), "(listens)");
  ::close(ends[0]);
  ::close(ends[1]);
  EXPECT_EQ(::waitpid(child, nullptr, 0), child);
}

}  // namespace
}  // namespace holdfast::engine_test
