#include "server/cluster/peers/mesh.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <asio/ip/tcp.hpp>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <future>
#include <string>
#include <vector>

#include "aof/format/crc32c.h"
#include "aof/posix_file_system.h"
#include "server/cluster/node/node_settings.h"
#include "server/cluster/peers/hello_check.h"
#include "server/cluster/peers/wire.h"
#include "server/net/peer/peer_stream.h"
#include "server/tls/certificate_maker.h"
#include "tests/sim/eventually.h"

namespace holdfast::cluster {
namespace {

using server::PeerStream;
using ::testing::HasSubstr;

constexpr char kMeshHost[] = "127.0.0.1";

Entry WireEntry(uint64_t term, std::string payload) {
  const auto owner = std::make_shared<const std::string>(std::move(payload));
  return {term, 1234, aof::Crc32c(0, *owner), *owner, owner};
}

Hello WireHello(const std::string& name, uint16_t port = 1) {
  return {7, 0, MakeNodeId(name, 1), {kMeshHost, 0, port}, 16, 3000};
}

// Returns what the decoded messages encode to, or the error.
std::string WireRoundTrip(const std::string& messages, size_t piece_bytes) {
  const std::string bytes = EncodeGreeting({WireHello("a")}) + messages;
  WireDecoder decoder;
  std::string again;
  for (size_t at = 0; at < bytes.size(); at += piece_bytes) {
    for (std::string_view piece = std::string_view(bytes).substr(at, piece_bytes);
         !piece.empty();) {
      const auto next = decoder.Next(piece);
      if (!next) return next.error().message;
      if (*next && (*next)->index() == 1) again += EncodeMessage(std::get<Message>(**next));
    }
  }
  return again;
}

TEST(PeerWire, EveryMessageSurvivesAnySplit) {
  Members members;
  members.Put({5, true, {"db-1", 1, 2}});
  const std::vector<Message> messages = {
      AppendEntries{9, 4, 2, 3, {WireEntry(2, std::string(5000, 'x')), WireEntry(9, "y")}},
      AppendResult{1, 2, 3},
      RequestVote{1, 2, 3, true, false},
      VoteResult{1, false, true},
      TimeoutNow{1, 2, 3},
      CommitNotice{1, 2, 3},
      HotKeyRanks{15, {HotKeyRanks::Pack((uint64_t{1} << 54) - 1, 255), 7}},
      Probe{1, 2},
      ProbeResult{1, 2, 3},
      FollowerReport{1, 2, 3, 4},
      SnapshotOffer{1, 2, {3, 4, members}},
      ChunkRequest{1, "file", 2},
      Chunk{1, UINT64_MAX, "file", 2, 3, std::string(300, '\0')},
      JoinRequest{UINT64_MAX, {"::1", 1, 2}, 3},
      RemoveRequest{UINT64_MAX},
      TransferRequest{0},
      Refusal{"no"},
      SettingsNotice{2, 3},
      SettingsReceipt{3},
      SettingsSummary{"a b\n"}};
  ASSERT_EQ(messages.size(), std::variant_size_v<Message>);
  std::string bytes;
  for (const Message& message : messages) {
    EXPECT_EQ(EncodedBytes(message), EncodeMessage(message).size());
    bytes += EncodeMessage(message);
  }
  for (const size_t piece_bytes : {1, 7, 100, 1 << 20})
    EXPECT_EQ(WireRoundTrip(bytes, piece_bytes), bytes);
  EXPECT_EQ(EncodeMessage(Refusal{"a\n"}), std::string("\17\6\0\0\0\0\0\0\0\2\0\0\0a?", 15));
}

TEST(PeerWire, RejectsInvalidMessages) {
  Entry damaged = WireEntry(1, "x");
  damaged.crc ^= 1;
  Members members;
  members.Put({5, true, {"db-1", 1, 2}});
  const std::string note = FormatMembersNote(members);
  const auto append = [](std::vector<Entry> entries) {
    return EncodeMessage(AppendEntries{5, 9, 2, 0, std::move(entries)});
  };
  const std::vector<std::pair<std::string, std::string>> cases = {
      {append({WireEntry(2, "x"), damaged}), "checksum"},
      {append({WireEntry(2, "")}), "empty entry"},
      {append({WireEntry(1, "x")}), "out of order"},
      {append({WireEntry(6, "x")}), "out of order"},
      {append({WireEntry(4, "x"), WireEntry(3, "x")}), "out of order"},
      {append({WireEntry(2, note.substr(0, note.size() - 1))}), "members note"},
      {EncodeMessage(AppendEntries{5, 0, 0, 0, {WireEntry(0, "x")}}), "out of order"},
      {EncodeMessage(AppendEntries{5, 0, 1, 0}), "previous entry"},
      {EncodeMessage(AppendEntries{5, 1, 0, 0}), "previous entry"},
      {EncodeMessage(Probe{1, uint64_t{1} << 62}), "out of range"},
      {EncodeMessage(JoinRequest{1, {"a b", 1, 2}}), "invalid address"},
      {EncodeMessage(ChunkRequest{1, "a\n"}), "file name"},
      {std::string("\77\0\0\0\0\0\0\0\0", 9), "unknown type"},
      {std::string("\6\0\0\0\1\0\0\0\0", 9), "too large"},
      {std::string("\6\1\0\0\0\0\0\0\0x", 10), "shorter"},
      {std::string("\16\11\0\0\0\0\0\0\0", 9) + "123456789", "longer"}};
  for (const auto& [bytes, reason] : cases) {
    EXPECT_THAT(WireRoundTrip(bytes, 1), HasSubstr(reason));
    EXPECT_THAT(WireRoundTrip(bytes, 1000), HasSubstr(reason));
  }
}

class MeshTest : public ::testing::Test {
 protected:
  struct Node final : Logger {
    void Write(LogLevel /*level*/, std::string_view line) override { log.append(line) += '\n'; }
    Member member() const { return {hello.id, true, hello.address}; }
    Hello hello;
    std::unique_ptr<Mesh> mesh;
    std::vector<Message> received;
    std::vector<NodeId> ended;
    int partial_messages = 0;
    int writable = 0;
    std::unique_ptr<PeerStream> twin;
    std::string twin_input;
    std::string log;
  };

  // This is a connection on which the test chooses every byte.
  struct RawLink {
    std::unique_ptr<PeerStream> stream;
    std::string input;
    bool closed = false;
  };

  void SetUp() override {
    folder_ = std::filesystem::temp_directory_path() / "holdfast-mesh-XXXXXX";
    ASSERT_NE(::mkdtemp(folder_.data()), nullptr);
    ASSERT_TRUE(MakeCertificates("good", {"a", "b"}));
    Start(a_, "a");
    Start(b_, "b");
  }
  void TearDown() override { std::filesystem::remove_all(folder_); }

  Status MakeCertificates(const std::string& directory, const std::vector<std::string>& names) {
    return server::tls::MakePeerCertificates(files_, folder_ + "/" + directory, names);
  }

  std::shared_ptr<const server::tls::Context> Tls(const std::string& name,
                                                  const std::string& signer = "good",
                                                  const std::string& trusted = "good") {
    const std::string stem = folder_ + "/" + signer + "/" + name;
    return server::tls::Context::Make(
               server::tls::Settings::ForPeers({stem + ".crt", stem + ".key"},
                                               folder_ + "/" + trusted + "/ca.crt"))
        .value();
  }

  MeshOptions OptionsOf(Node& node, const std::shared_ptr<const server::tls::Context>& tls) {
    return {.bind = {kMeshHost},
            .port = node.hello.address.peer_port,
            .tls = [tls] { return tls; },
            .logger = &node,
            .hello = [&node] { return node.hello; },
            .on_message = [&node](NodeId, Message m) { node.received.push_back(std::move(m)); },
            .on_partial_message = [&node](NodeId) { ++node.partial_messages; },
            .on_link_ended = [&node](NodeId from) { node.ended.push_back(from); },
            .on_writable = [&node](NodeId) { ++node.writable; },
            .on_twin =
                [this, &node, tls](char /*mark*/, int fd, const std::string&) {
                  PeerStream::Callbacks callbacks;
                  callbacks.on_data = [&node](std::string_view bytes) { node.twin_input += bytes; };
                  node.twin = PeerStream::Accept(context_, tls, fd, callbacks);
                }};
  }

  // Another process may take the free port first, so there are several attempts.
  void Start(Node& node, const std::string& name) {
    node.mesh.reset();
    for (int attempt = 0; attempt < 20 && !node.mesh; ++attempt) {
      const uint16_t port =
          asio::ip::tcp::acceptor(context_, {asio::ip::make_address(kMeshHost), 0})
              .local_endpoint()
              .port();
      node.hello = WireHello(name, port);
      if (auto mesh = Mesh::Open(context_, OptionsOf(node, Tls(name))))
        node.mesh = *std::move(mesh);
    }
    ASSERT_NE(node.mesh, nullptr);
  }

  bool RunUntil(const std::function<bool()>& holds) {
    return sim::Eventually([&] {
      context_.restart();
      while (!holds() && context_.run_one_for(std::chrono::milliseconds(1)) > 0) {
      }
      return holds();
    });
  }

  bool BothConnect() {
    return RunUntil(
        [&] { return a_.mesh->Connected(b_.hello.id) && b_.mesh->Connected(a_.hello.id); });
  }

  std::unique_ptr<RawLink> DialB(const std::string& name, const std::string& bytes,
                                 char mark = server::kRaftMark) {
    auto link = std::make_unique<RawLink>();
    PeerStream::Callbacks callbacks;
    callbacks.on_data = [raw = link.get()](std::string_view more) { raw->input += more; };
    callbacks.on_closed = [raw = link.get()](const std::string&) { raw->closed = true; };
    link->stream = PeerStream::Dial(context_, Tls(name), kMeshHost, b_.hello.address.peer_port,
                                    mark, callbacks);
    link->stream->Write(bytes);
    return link;
  }

  // Returns all that b sends before it closes the connection.
  std::string LastWordsOfB(const std::string& name, const std::string& bytes,
                           char mark = server::kRaftMark) {
    const auto link = DialB(name, bytes, mark);
    EXPECT_TRUE(RunUntil([&] { return link->closed; }));
    return link->input;
  }

  Result<Hello> AskB(Hello own, const std::shared_ptr<const server::tls::Context>& tls) {
    own.cluster_id = 0;
    auto answer = std::async(std::launch::async, AskToJoin, b_.hello.address, own, tls);
    EXPECT_TRUE(RunUntil(
        [&] { return answer.wait_for(std::chrono::seconds(0)) == std::future_status::ready; }));
    return answer.get();
  }

  aof::PosixFileSystem files_;
  std::string folder_;
  asio::io_context context_;
  Node a_;
  Node b_;
};

TEST_F(MeshTest, DeliversInOrderAroundALargeMessage) {
  constexpr uint64_t kRounds = 2000;
  a_.mesh->SetPeers({a_.member(), b_.member()});
  a_.mesh->Send(b_.hello.id, Probe{1, 0});  // It waits for the dial, but the next one is too large.
  a_.mesh->Send(b_.hello.id, Chunk{.bytes = std::string(1 << 20, 'x')});
  ASSERT_TRUE(BothConnect());
  EXPECT_EQ(a_.writable, 1);
  std::string payload(12 << 20, 'x');
  for (size_t i = 0; i < payload.size(); i += 1009) payload[i] = static_cast<char>(i);
  for (uint64_t round = 1; round < kRounds; ++round) {
    if (round == 1000) {
      a_.mesh->Send(b_.hello.id, AppendEntries{1, 0, 0, 0, {WireEntry(1, payload)}});
    } else {
      a_.mesh->Send(b_.hello.id, Probe{1, round});
    }
  }
  a_.mesh->Flush();
  EXPECT_GT(a_.mesh->QueuedBytes(b_.hello.id), 10U << 20);  // One call does a bounded amount.
  ASSERT_TRUE(RunUntil([&] { return b_.received.size() == kRounds; }));
  for (uint64_t round = 0; round < kRounds; ++round) {
    if (round == 1000) continue;
    ASSERT_EQ(std::get<Probe>(b_.received[round]).round, round);
  }
  EXPECT_TRUE(std::get<AppendEntries>(b_.received[1000]).entries.at(0).payload == payload);
  EXPECT_GT(b_.partial_messages, 0);
  EXPECT_EQ(a_.writable, 2);
  EXPECT_EQ(a_.mesh->QueuedBytes(b_.hello.id), 0U);
}

TEST_F(MeshTest, ReportsADeadPeerAndFindsItAtItsNewAddress) {
  const Member old_b = b_.member();
  a_.mesh->SetPeers({old_b});
  ASSERT_TRUE(BothConnect());
  b_.mesh.reset();
  ASSERT_TRUE(RunUntil([&] { return !a_.ended.empty() && !a_.mesh->Connected(old_b.id); }));
  EXPECT_EQ(a_.ended, std::vector{old_b.id});
  EXPECT_EQ(a_.mesh->LastRefusal(), "");
  Start(b_, "b");
  b_.mesh->SetPeers({a_.member()});
  ASSERT_TRUE(BothConnect());
  a_.mesh->SetPeers({old_b});
  EXPECT_TRUE(a_.mesh->Connected(old_b.id));
}

TEST_F(MeshTest, ANewLinkReplacesTheOldOne) {
  const std::string opening = EncodeGreeting({a_.hello}) + EncodeMessage(Probe{});
  const auto first = DialB("a", opening);
  ASSERT_TRUE(RunUntil([&] { return b_.received.size() == 1; }));
  auto second = DialB("a", opening);
  ASSERT_TRUE(RunUntil([&] { return b_.received.size() >= 2 && first->closed; }));
  EXPECT_TRUE(b_.ended.empty());
  EXPECT_THAT(b_.log, testing::Not(HasSubstr("copies of one directory")));
  const auto copy = DialB("a", EncodeGreeting({WireHello("a", b_.hello.address.peer_port)}));
  ASSERT_TRUE(RunUntil([&] { return second->closed; }));
  EXPECT_THAT(b_.log, HasSubstr("copies of one directory"));
}

TEST_F(MeshTest, SeedsAreIdentifiedAndMayIncludeTheNodeItself) {
  a_.mesh->SetSeeds({a_.hello.address, {"localhost", 0, b_.hello.address.peer_port}});
  ASSERT_TRUE(BothConnect());
  EXPECT_EQ(a_.mesh->SeedIds(), std::vector{b_.hello.id});
  EXPECT_EQ(a_.mesh->LastRefusal(), "");
  EXPECT_TRUE(b_.ended.empty());
}

TEST_F(MeshTest, RefusalsNameBothValues) {
  const auto refusal = [&](const std::function<void(Hello&)>& change, const char* name = "a") {
    Hello hello = a_.hello;
    change(hello);
    return LastWordsOfB(name, EncodeGreeting({hello}) + EncodeMessage(Probe{}));
  };
  const std::string on_a = " on node " + NodeIdText(a_.hello.id) + ", but ";
  EXPECT_THAT(refusal([](Hello& h) { h.cluster_id = 8; }),
              HasSubstr("cluster id is 0000000000000008" + on_a + "0000000000000007"));
  EXPECT_THAT(refusal([](Hello& h) { h.group_id = 1; }), HasSubstr("group is 1" + on_a + "0"));
  EXPECT_THAT(refusal([](Hello& h) { h.databases = 4; }),
              HasSubstr("databases is 4" + on_a + "16"));
  EXPECT_THAT(refusal([](Hello& h) { h.hll_sparse_max_bytes = 5; }),
              HasSubstr("hll-sparse-max-bytes is 5" + on_a + "3000"));
  EXPECT_THAT(refusal([](Hello& h) { h.newest_level = 0; }),
              HasSubstr("supports only level 0, but the cluster is at level 1"));
  EXPECT_THAT(refusal([&](Hello& h) { h.id = b_.hello.id; }, "b"), HasSubstr("the same id"));
  // This is the unchanged hello of a, with the certificate of b.
  EXPECT_THAT(refusal([](Hello&) {}, "b"), HasSubstr("does not belong to the name 'b'"));
  EXPECT_THAT(LastWordsOfB("a", std::string("HFPW\2\0\0\0", 8)),
              HasSubstr("wire version 2, but this node has version 1"));
  EXPECT_TRUE(b_.received.empty());
  EXPECT_TRUE(b_.ended.empty());
  EXPECT_THAT(b_.log, HasSubstr("databases is 4"));
}

TEST_F(MeshTest, TheDiallerChecksWhoAnswers) {
  const NodeId expected = MakeNodeId("c", 1);
  a_.mesh->SetPeers({{expected, true, b_.hello.address}});
  a_.mesh->Send(expected, Probe{});
  ASSERT_TRUE(RunUntil([&] { return !a_.mesh->LastRefusal().empty(); }));
  EXPECT_THAT(a_.mesh->LastRefusal(), HasSubstr("instead of node " + NodeIdText(expected)));
  EXPECT_EQ(a_.mesh->QueuedBytes(expected), 0U);
  EXPECT_TRUE(b_.received.empty());
  EXPECT_THAT(b_.log, HasSubstr("instead of node"));
  EXPECT_TRUE(b_.ended.empty());
  b_.hello.id = expected;  // Now b has the expected id, but not the certificate for it.
  EXPECT_THAT(AskB(a_.hello, Tls("a")).error().message, HasSubstr("the name 'b'"));
}

TEST_F(MeshTest, AskToJoinNeedsTheSameCaAndSettings) {
  EXPECT_EQ(AskB(a_.hello, Tls("a")).value().cluster_id, 7U);
  ASSERT_TRUE(MakeCertificates("other", {"a"}));
  EXPECT_THAT(AskB(a_.hello, Tls("a", "good", "other")).error().message,
              HasSubstr("certificate is not accepted"));
  EXPECT_THAT(AskB(a_.hello, Tls("a", "other", "good")).error().message, HasSubstr("alert"));
  a_.hello.databases = 2;
  EXPECT_THAT(AskB(a_.hello, Tls("a")).error().message, HasSubstr("databases is 2"));
  EXPECT_TRUE(b_.ended.empty());
}

TEST_F(MeshTest, GarbageEndsOnlyItsOwnLink) {
  a_.mesh->SetPeers({b_.member()});
  ASSERT_TRUE(BothConnect());
  for (int i = 0; i < 2; ++i) EXPECT_EQ(LastWordsOfB("a", "", '*'), "");
  EXPECT_EQ(b_.log.find("only for other nodes"), b_.log.rfind("only for other nodes"));
  EXPECT_EQ(LastWordsOfB("a", "PING\r\n"), "");
  EXPECT_EQ(LastWordsOfB("a", std::string("HFPW\1\0\0\0\0\0\1\0\0\0\0\0", 16)), "");
  EXPECT_TRUE(b_.ended.empty());
  Hello other = a_.hello;
  other.id = MakeNodeId("a", 2);
  EXPECT_EQ(LastWordsOfB("a", EncodeGreeting({other}) + "this is garbage"),
            EncodeGreeting({b_.hello}));
  EXPECT_EQ(b_.ended, std::vector{other.id});
  a_.mesh->Send(b_.hello.id, Probe{});
  a_.mesh->Flush();
  EXPECT_TRUE(RunUntil([&] { return b_.received.size() == 1; }));
}

TEST_F(MeshTest, IdleSocketsMakeRoomForPeersAndTwins) {
  std::vector<asio::ip::tcp::socket> idle;
  for (int i = 0; i < 70; ++i) {
    idle.emplace_back(context_).connect(
        {asio::ip::make_address(kMeshHost), b_.hello.address.peer_port});
    idle.back().send(asio::buffer(&server::kRaftMark, 1));
  }
  const auto twin = DialB("a", "PING", server::kTwinMark);
  a_.mesh->SetPeers({b_.member()});
  ASSERT_TRUE(BothConnect());
  EXPECT_TRUE(RunUntil([&] { return b_.twin_input == "PING"; }));
  EXPECT_EQ(b_.twin->PeerName(), "a");
  char byte = 0;
  EXPECT_EQ(::recv(idle.front().native_handle(), &byte, 1, MSG_DONTWAIT), 0);
}

TEST_F(MeshTest, CertificatesAreNeverOverwritten) {
  using std::filesystem::perms;
  const std::string key = folder_ + "/good/a.key";
  const std::string before = server::tls::ReadPem(key).value();
  ASSERT_TRUE(MakeCertificates("good", {"a", "c", "c"}));
  EXPECT_EQ(server::tls::ReadPem(key).value(), before);
  EXPECT_TRUE(AskB(WireHello("c"), Tls("c")));
  for (const char* file : {"/good/ca.key", "/good/c.key"}) {
    EXPECT_EQ(std::filesystem::status(folder_ + file).permissions(),
              perms::owner_read | perms::owner_write);
  }
  for (const char* name : {"", "CA", "../x", "a/b", "-a", "a b"})
    EXPECT_FALSE(MakeCertificates("good", {name})) << name;
  std::filesystem::remove(key);
  EXPECT_THAT(MakeCertificates("good", {"a"}).error().message, HasSubstr("a.key is missing"));
}

TEST_F(MeshTest, SettingsNameTheParameterToSet) {
  config::Config config;
  const auto set = [&](std::string_view name, const std::string& value) {
    ASSERT_TRUE(config.SetAtStart(name, std::vector{value}));
  };
  EXPECT_EQ(AnnouncedAddress(config).value(), (NodeAddress{kMeshHost, 6379, 16379}));
  for (const char* port : {"0", "55536"}) {
    set("port", port);
    EXPECT_THAT(PeerPort(config).error().message, HasSubstr("cluster-port"));
  }
  set("cluster-port", "7");
  set("bind", "0.0.0.0");
  EXPECT_THAT(AnnouncedAddress(config).error().message, HasSubstr("cluster-announce-ip"));
  set("cluster-announce-hostname", "db-1");
  EXPECT_EQ(AnnouncedAddress(config).value(), (NodeAddress{"db-1", 55536, 7}));
  set("dir", folder_);
  set("cluster-tls-cert-file", "good/a.crt");
  set("cluster-tls-key-file", "good/a.key");
  EXPECT_THAT(LoadPeerCredentials(config).error().message, HasSubstr("ca-cert-file is not set"));
  set("cluster-tls-ca-cert-file", "good/ca.crt");
  const PeerCredentials credentials = LoadPeerCredentials(config).value();
  EXPECT_EQ(credentials.name, "a");
  EXPECT_EQ(credentials.file_stamp, PeerFileStamp(config));
  std::filesystem::rename(folder_ + "/good/b.crt", folder_ + "/good/a.crt");
  EXPECT_NE(credentials.file_stamp, PeerFileStamp(config));
  EXPECT_FALSE(LoadPeerCredentials(config));
}

}  // namespace
}  // namespace holdfast::cluster
