// Tunnels over streams in memory. tests/cluster/tunnel_test.py covers them between real nodes.
#include "server/net/peer/tunnel.h"

#include <gtest/gtest.h>

#include <array>
#include <asio/io_context.hpp>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/net/peer/tunnel_client.h"
#include "server/net/peer/tunnel_frames.h"
#include "server/net/peer/tunnel_socket.h"

namespace holdfast::server {
namespace {

using FrameKind = TunnelFrame::Kind;

std::string FrameBytes(const TunnelFrame& frame) {
  return EncodeTunnelFrameStart(frame).append(frame.data);
}

// Returns the frames in their encoded form, or nothing if the bytes are malformed.
std::optional<std::vector<std::string>> ParseFrames(std::string_view bytes, size_t piece_bytes) {
  TunnelFrameParser parser;
  std::vector<std::string> frames;
  for (size_t at = 0; at < bytes.size(); at += piece_bytes) {
    std::string_view piece = bytes.substr(at, piece_bytes);
    TunnelFrame frame;
    for (auto found = parser.Next(piece, frame); found != TunnelFrameParser::Found::kNothing;
         found = parser.Next(piece, frame)) {
      if (found == TunnelFrameParser::Found::kMalformed) return std::nullopt;
      frames.push_back(FrameBytes(frame));
    }
  }
  return frames;
}

TEST(TunnelFrames, HaveTheDocumentedBytes) {
  EXPECT_EQ(FrameBytes({.twin = 0x0102, .kind = FrameKind::kData, .data = "ab"}),
            std::string("\x02\x01\0\0\0\0\0\0\x01\x02\0\0\0ab", 15));
  EXPECT_EQ(FrameBytes({.twin = 1, .kind = FrameKind::kCredit, .credit = 0x010203}),
            std::string("\x01\0\0\0\0\0\0\0\x02\x04\0\0\0\x03\x02\x01\0", 17));
}

TEST(TunnelFrames, AreTheSameHoweverTheBytesArrive) {
  const std::vector<std::string> frames = {
      FrameBytes({.twin = 1, .kind = FrameKind::kOpen}),
      FrameBytes({.twin = UINT64_MAX, .kind = FrameKind::kData, .data = "some bytes of a twin"}),
      FrameBytes({.twin = 2, .kind = FrameKind::kCredit, .credit = kTunnelWindowBytes}),
      FrameBytes({.twin = 2, .kind = FrameKind::kData, .data = "x"}),
      FrameBytes({.twin = 1, .kind = FrameKind::kClose})};
  std::string bytes;
  for (const std::string& frame : frames) bytes += frame;
  for (size_t piece = 1; piece <= bytes.size(); ++piece)
    ASSERT_EQ(ParseFrames(bytes, piece), frames) << piece;
}

TEST(TunnelFrames, AreRefusedIfAFieldIsOutOfRange) {
  const std::string most(kMostTunnelDataBytes, 'x');
  const std::string longest = FrameBytes({.twin = 1, .kind = FrameKind::kData, .data = most});
  EXPECT_EQ(ParseFrames(longest, 1000), std::vector{longest});
  const auto header = [](char twin, char kind, char low, char high) {
    return std::string{twin, 0, 0, 0, 0, 0, 0, 0, kind, low, 0, high, 0};
  };
  for (const std::string& bytes :
       {header(0, 0, 0, 0), header(1, 4, 0, 0), header(1, 0, 1, 0), header(1, 1, 0, 0),
        header(1, 1, 1, 1), header(1, 2, 3, 0), header(1, 3, 1, 0),
        FrameBytes({.twin = 1, .kind = FrameKind::kCredit, .credit = 0}),
        FrameBytes({.twin = 1, .kind = FrameKind::kCredit, .credit = kTunnelWindowBytes + 1})}) {
    EXPECT_EQ(ParseFrames(bytes, 1), std::nullopt);
    EXPECT_EQ(ParseFrames(bytes, bytes.size()), std::nullopt);
  }
}

// One end of a connection. Its output stays queued until the test delivers it.
struct MemoryWire {
  PeerStream::Callbacks callbacks;
  std::string output;
  bool closed = false;
};

class MemoryPeerStream final : public PeerStream {
 public:
  explicit MemoryPeerStream(MemoryWire& wire) : wire_(wire) {}
  ~MemoryPeerStream() override { wire_.closed = true; }

  bool open() const override { return true; }
  std::string PeerName() const override { return "peer"; }
  void Write(std::string_view bytes) override { wire_.output += bytes; }
  void WriteShared(std::string_view bytes, std::shared_ptr<const void> /*owner*/) override {
    Write(bytes);
  }
  void Flush() override {}
  uint64_t QueuedBytes() const override { return wire_.output.size(); }
  void SetReadingPaused(bool /*paused*/) override { ADD_FAILURE() << "a tunnel is always read"; }

 private:
  MemoryWire& wire_;
};

class TunnelTest : public testing::Test {
 protected:
  struct Client {
    std::unique_ptr<PeerStream> stream;
    std::string input;
    std::string end;
  };

  TunnelTest() {
    follower_ = MakeTunnel(follower_wire_, {});
    leader_ = MakeTunnel(leader_wire_, {.on_twin = [this](Tunnel& tunnel, uint64_t twin) {
                           sockets_[twin] =
                               std::make_unique<TunnelSocket>(tunnel.shared_from_this(), twin, 3);
                           sockets_[twin]->SetHandler([this, twin](TunnelSocket::Event event) {
                             if (event == TunnelSocket::Event::kEnded) sockets_.erase(twin);
                           });
                         }});
  }

  std::shared_ptr<Tunnel> MakeTunnel(MemoryWire& wire, Tunnel::Callbacks callbacks) {
    const auto connect = [&wire](PeerStream::Callbacks of_stream) {
      wire.callbacks = std::move(of_stream);
      return std::make_unique<MemoryPeerStream>(wire);
    };
    auto tunnel = std::make_shared<Tunnel>(context_, connect, std::move(callbacks));
    wire.callbacks.on_open();
    return tunnel;
  }

  // The twins have the numbers 1, 2 and so on. Like a real owner, it destroys a twin that has
  // ended.
  Client& OpenTwin() {
    Client& client = clients_[clients_.size() + 1];
    PeerStream::Callbacks callbacks;
    callbacks.on_data = [&client](std::string_view bytes) { client.input += bytes; };
    callbacks.on_closed = [&client](const std::string& reason) {
      client.stream.reset();
      client.end = reason;
    };
    client.stream = OpenTunnelledStream(follower_, std::move(callbacks));
    return client;
  }

  void RunHandlers() {
    context_.restart();
    context_.poll();
  }

  bool Deliver(MemoryWire& from, MemoryWire& to) {
    RunHandlers();
    const std::string bytes = std::exchange(from.output, {});
    if (bytes.empty() || from.closed || to.closed) return false;
    to.callbacks.on_data(bytes);
    from.callbacks.on_drained();
    return true;
  }

  void Exchange() {
    while (Deliver(follower_wire_, leader_wire_) || Deliver(leader_wire_, follower_wire_)) {
    }
  }

  std::ptrdiff_t Answer(uint64_t twin, std::string_view bytes) {
    return sockets_.at(twin)->Write(std::array{bytes});
  }

  std::string ReadRequests(uint64_t twin) {
    std::string bytes(2 * kTunnelWindowBytes, '\0');
    const std::ptrdiff_t size = sockets_.at(twin)->Read(bytes.data(), bytes.size());
    bytes.resize(size < 0 ? 0 : static_cast<size_t>(size));
    return bytes;
  }

  asio::io_context context_;
  MemoryWire follower_wire_;
  MemoryWire leader_wire_;
  std::shared_ptr<Tunnel> follower_;
  std::shared_ptr<Tunnel> leader_;
  std::map<uint64_t, Client> clients_;
  std::map<uint64_t, std::unique_ptr<TunnelSocket>> sockets_;
  const std::string window_ = std::string(kTunnelWindowBytes, 'w');
};

TEST_F(TunnelTest, ATwinThatIsNotReadGetsOneWindowAndDelaysNoOther) {
  Client& slow = OpenTwin();
  const Client& other = OpenTwin();
  slow.stream->SetReadingPaused(true);
  Exchange();
  EXPECT_EQ(Answer(1, window_ + "more"), std::ptrdiff_t{kTunnelWindowBytes});
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(Answer(2, window_), std::ptrdiff_t{kTunnelWindowBytes});
    Exchange();
    EXPECT_EQ(Answer(1, "more"), -1);
  }
  EXPECT_EQ(other.input.size(), 3 * window_.size());
  slow.stream->SetReadingPaused(false);
  Exchange();
  EXPECT_EQ(Answer(1, "more"), 4);
  Exchange();
  EXPECT_TRUE(slow.input == window_ + "more");
}

TEST_F(TunnelTest, RequestsWaitOnTheFollowerUntilTheLeaderReads) {
  const auto requests = std::make_shared<const std::string>(window_ + window_ + "end");
  const Client& client = OpenTwin();
  client.stream->WriteShared(*requests, requests);
  std::string received;
  for (const size_t waiting : {window_.size() + 3, size_t{3}, size_t{0}}) {
    Exchange();
    EXPECT_EQ(client.stream->QueuedBytes(), waiting);
    received += ReadRequests(1);
  }
  EXPECT_TRUE(received == *requests);
}

TEST_F(TunnelTest, AShortReplyOvertakesLongOnes) {
  const Client& first = OpenTwin();
  OpenTwin();
  const Client& last = OpenTwin();
  Exchange();
  Answer(1, window_);
  Answer(2, window_);
  Answer(3, "short");
  RunHandlers();
  EXPECT_LT(leader_wire_.output.size(), 3 * window_.size() / 2);
  Deliver(leader_wire_, follower_wire_);
  EXPECT_EQ(last.input, "short");
  EXPECT_LT(first.input.size(), window_.size());
}

TEST_F(TunnelTest, TheLeaderClosesATwinAfterItsOutput) {
  const Client& client = OpenTwin();
  Exchange();
  Answer(1, window_);
  sockets_.clear();
  client.stream->Write("This request crosses the close.");
  EXPECT_TRUE(leader_->HasOutput());
  Exchange();
  EXPECT_EQ(client.input.size(), window_.size());
  EXPECT_EQ(client.end, "the peer has closed the connection");
  EXPECT_FALSE(leader_->HasOutput() || leader_wire_.closed || follower_wire_.closed);
}

TEST_F(TunnelTest, TheFollowerClosesATwinAtOnce) {
  OpenTwin().stream.reset();
  RunHandlers();
  EXPECT_EQ(follower_wire_.output, "");
  Client& client = OpenTwin();
  client.stream->Write(window_ + "This needs more credit.");
  Exchange();
  Answer(2, "This reply crosses the close.");
  client.stream.reset();
  Deliver(leader_wire_, follower_wire_);
  Exchange();
  EXPECT_TRUE(sockets_.empty());
  EXPECT_EQ(client.input, "");
  EXPECT_FALSE(leader_wire_.closed || follower_wire_.closed);
}

TEST_F(TunnelTest, ABrokenTunnelEndsAllTwinsAndIsFreedWithThem) {
  OpenTwin();
  Exchange();
  OpenTwin();  // The leader does not know this one yet.
  const std::weak_ptr<Tunnel> tunnel = std::exchange(follower_, nullptr);
  follower_wire_.callbacks.on_closed("broken");
  for (const auto& [twin, client] : clients_) EXPECT_EQ(client.end, "broken") << twin;
  EXPECT_TRUE(tunnel.expired());
  RunHandlers();
  EXPECT_EQ(sockets_.size(), 1U);
  leader_wire_.callbacks.on_closed("broken");
  EXPECT_TRUE(sockets_.empty());
}

TEST_F(TunnelTest, OnlyTheFollowerOpensTwins) {
  const Client& client = OpenTwin();
  follower_wire_.callbacks.on_data(FrameBytes({.twin = 2, .kind = FrameKind::kOpen}));
  EXPECT_EQ(client.end, kInvalidTunnelFrame);
  EXPECT_FALSE(follower_->TakesNewTwins());
}

class TunnelViolationTest : public TunnelTest, public testing::WithParamInterface<TunnelFrame> {};

TEST_P(TunnelViolationTest, EndsTheTunnel) {
  OpenTwin().stream->Write(window_);
  Exchange();
  ASSERT_EQ(sockets_.size(), 1U);
  leader_wire_.callbacks.on_data(FrameBytes(GetParam()));
  EXPECT_TRUE(leader_wire_.closed && sockets_.empty());
}

INSTANTIATE_TEST_SUITE_P(
    Frames, TunnelViolationTest,
    testing::Values(TunnelFrame{.twin = 1, .kind = FrameKind::kOpen},
                    TunnelFrame{.twin = 1, .kind = FrameKind::kData, .data = "beyond its credit"},
                    TunnelFrame{.twin = 1, .kind = FrameKind::kCredit, .credit = 1},
                    TunnelFrame{.twin = 2, .kind = FrameKind::kClose}));

}  // namespace
}  // namespace holdfast::server
