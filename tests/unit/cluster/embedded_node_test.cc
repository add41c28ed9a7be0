// Tests embedded nodes, up to three in one process, through the public interfaces.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <filesystem>
#include <fstream>
#include <future>
#include <memory>
#include <string>
#include <vector>

#include "aof/check/scratch_directory.h"
#include "aof/posix_file_system.h"
#include "engine/system_clock.h"
#include "holdfast/c_cluster.h"
#include "holdfast/cluster.h"
#include "holdfast/command_answer.h"
#include "holdfast/listen.h"
#include "holdfast/subscription.h"
#include "server/cluster/embed/reply_reader.h"
#include "server/cluster/node/node_setup.h"
#include "tests/sim/eventually.h"
#include "tests/sim/quiet_fork.h"
#include "tests/unit/engine/engine_fixture.h"

namespace holdfast::cluster {
namespace {

using sim::Eventually;
using testing::HasSubstr;
using testing::StartsWith;

class EmbeddedNodeTest : public testing::Test {
 protected:
  void SetUp() override {
    std::vector<int> sockets;
    for (uint16_t& port : ports_) {
      sockaddr_in address = {};
      address.sin_family = AF_INET;
      address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
      socklen_t size = sizeof(address);
      auto* generic = reinterpret_cast<sockaddr*>(&address);
      const int fd = sockets.emplace_back(::socket(AF_INET, SOCK_STREAM, 0));
      ASSERT_TRUE(fd >= 0 && ::bind(fd, generic, size) == 0 &&
                  ::getsockname(fd, generic, &size) == 0);
      port = ntohs(address.sin_port);
    }
    for (const int fd : sockets) ::close(fd);
    ASSERT_TRUE(MakeClusterCertificates(Path("tls"), 3));
  }

  std::string Path(const std::string& name) const { return folder_.path() + "/" + name; }
  ClusterOptions OptionsOf(size_t index) {
    const std::string name = "tls/node-" + std::to_string(index + 1);
    ClusterOptions options = {.peer_port = ports_[index],
                              .found = index == 0,
                              .certificate_file = Path(name + ".crt"),
                              .key_file = Path(name + ".key"),
                              .ca_file = Path("tls/ca.crt"),
                              .on_leader = [this, index](uint64_t term) { terms_[index] = term; },
                              .on_follower = [this, index] { terms_[index] = 0; }};
    for (const uint16_t port : ports_) options.peers.push_back("127.0.0.1:" + std::to_string(port));
    return options;
  }
  Options StoreOptionsOf(size_t index, const ClusterOptions& options) const {
    return {.directory = Path(std::to_string(index)),
            .settings = {{"cluster-election-timeout-ms", election_timeout_ms_},
                         {"cluster-leader-wait-ms", leader_wait_ms_},
                         {"requirepass", "secret"}},
            .cluster = Cluster(options)};
  }
  // Returns the error, or else an empty text.
  std::string Open(size_t index, const ClusterOptions& options) {
    auto db = Db::Open(StoreOptionsOf(index, options));
    if (!db) return db.error().message;
    nodes_[index] = *std::move(db);
    return "";
  }
  bool FoundAtFirstLevel() {
    const ClusterOptions options = OptionsOf(0);
    config::Config config;
    engine_test::MustSet(config, {{"dir", Path("0")},
                                  {"bind", "127.0.0.1"},
                                  {"cluster-port", std::to_string(ports_[0])},
                                  {"cluster-tls-cert-file", options.certificate_file},
                                  {"cluster-tls-key-file", options.key_file},
                                  {"cluster-tls-ca-cert-file", options.ca_file}});
    aof::PosixFileSystem files;
    SystemClock clock;
    SystemRandom random;
    return InitNode({.config = &config, .clock = &clock, .random = &random, .file_system = &files},
                    commands::kFirstLevel)
        .has_value();
  }
  std::string OpenAll() {
    std::string errors;
    for (size_t index = 0; index < nodes_.size(); ++index) errors += Open(index, OptionsOf(index));
    return errors;
  }
  // Closes the connections of all other sessions of the node, as the replacement of its store does.
  void DisconnectSessions(size_t index) {
    const auto session = nodes_[index]->NewSession();
    for (const char* type : {"normal", "pubsub"})
      session->Execute({"CLIENT", "KILL", "TYPE", type});
    ASSERT_TRUE(Eventually([&] { return Reports("connected_clients:1\r", *session); }));
  }
  static bool Reports(std::string_view line, DbSession& session) {
    return session.Execute({"INFO", "clients"}).text.contains(line);
  }
  bool OneClientBlocks(size_t index) {
    const auto session = nodes_[index]->NewSession();
    return Eventually([&] { return Reports("blocked_clients:1\r", *session); });
  }

  const aof::ScratchDirectory folder_ = aof::ScratchDirectory::Make().value();
  std::string election_timeout_ms_ = "2000";
  std::string leader_wait_ms_ = "60000";
  std::array<uint16_t, 3> ports_ = {};
  std::array<std::atomic<uint64_t>, 3> terms_ = {};
  std::array<std::unique_ptr<Db>, 3> nodes_;
};

void ExpectLongPipelineWorks(DbSession& session) {
  // Both the requests and the replies are larger than the buffers of the sockets.
  const std::string value(20'000, 'v');
  const std::string_view swap[] = {"SET", "large", value, "GET"};
  const std::vector<Reply> replies =
      session.ExecuteAll(std::vector<std::span<const std::string_view>>(60, swap));
  ASSERT_EQ(replies.size(), 60);
  EXPECT_EQ(replies.front().type, Reply::Type::kNull);
  EXPECT_EQ(replies.back().text, value);
}

void ExpectSubscriptionWorks(Db& listener, DbSession& publisher) {
  const auto subscription =
      listener.Subscribe({.channels = {"a", "b"}, .patterns = {"p*"}}).value();
  pollfd watched = {.fd = subscription->descriptor(), .events = POLLIN, .revents = 0};
  EXPECT_EQ(::poll(&watched, 1, 0), 0);
  for (const char* channel : {"b", "p1"})
    EXPECT_EQ(publisher.Execute({"PUBLISH", channel, "x"}).integer, 1);
  for (const char* channel : {"b", "p1"}) {
    ASSERT_EQ(::poll(&watched, 1, 60'000), 1);
    EXPECT_EQ(subscription->Next(std::chrono::minutes(1)).value().value().channel, channel);
  }
}

TEST_F(EmbeddedNodeTest, ANodeWithADamagedCheckpointRepairsItselfFromItsPeers) {
  ASSERT_EQ(OpenAll(), "");
  ASSERT_TRUE(Eventually(
      [&] { return nodes_[0]->NewSession()->Execute({"SET", "key", "value"}).text == "OK"; }));
  nodes_[2].reset();
  for (const auto& entry : std::filesystem::recursive_directory_iterator(Path("2"))) {
    if (entry.path().parent_path().extension() == ".checkpoint")
      std::ofstream(entry.path()) << "damaged";
  }
  ASSERT_EQ(Open(2, OptionsOf(2)), "");
  EXPECT_TRUE(Eventually([&] {
    const auto session = nodes_[2]->NewSession();
    const std::string info = session->Execute({"CLUSTER", "INFO"}).text;
    session->Execute({"READONLY"});
    return info.contains("raft_snapshots_installed:1") && info.contains("cluster_state:ok") &&
           session->Execute({"GET", "key"}).text == "value";
  }));
  EXPECT_FALSE(std::filesystem::is_empty(Path("2/damaged/checkpoint")));
}

TEST_F(EmbeddedNodeTest, SessionsWorkOnEveryNodeAndAcrossAHandover) {
  ASSERT_EQ(OpenAll(), "");
  ASSERT_TRUE(Eventually([&] { return terms_[0] != 0; }));
  const uint64_t first_term = terms_[0];
  for (const auto& node : nodes_) {
    ASSERT_TRUE(node->AddCommand({.name = "bump", .arity = 1, .flags = {"write"}},
                                 [](CommandCall& call) { call.Answer(call.Run({"INCR", "n"})); }));
  }
  const auto leader = nodes_[0]->NewSession();
  const auto follower = nodes_[1]->NewSession();
  EXPECT_EQ(leader->Execute({"BUMP"}).integer, 1);
  EXPECT_EQ(follower->Execute({"BUMP"}).integer, 2);
  ExpectLongPipelineWorks(*follower);
  ExpectSubscriptionWorks(*nodes_[2], *follower);
  for (DbSession* session : {leader.get(), follower.get()}) {
    auto blocked =
        std::async(std::launch::async, [&] { return session->Execute({"BLPOP", "none", "60"}); });
    EXPECT_TRUE(OneClientBlocks(0));
    session->Interrupt();
    ASSERT_EQ(blocked.wait_for(std::chrono::seconds(50)), std::future_status::ready);
    EXPECT_EQ(blocked.get().type, Reply::Type::kNull);
  }

  ASSERT_TRUE(nodes_[0]->Close());
  EXPECT_EQ(terms_[0], 0);
  EXPECT_THAT(leader->Execute({"PING"}).text, StartsWith("CLOSED "));
  ASSERT_TRUE(Eventually([&] { return terms_[1] > first_term || terms_[2] > first_term; }));
  EXPECT_EQ(follower->Execute({"BUMP"}).integer, 3);

  // A node's directory just starts, and does not found a second cluster.
  nodes_[0].reset();
  ASSERT_EQ(Open(0, OptionsOf(0)), "");
  EXPECT_EQ(nodes_[0]->NewSession()->Execute({"GET", "n"}).text, "3");
}

TEST_F(EmbeddedNodeTest, ASessionReconnectsAndFailsWhatWasLost) {
  ASSERT_EQ(Open(0, OptionsOf(0)), "");
  const auto session = nodes_[0]->NewSession();
  session->Execute({"ACL", "SETUSER", "ada", "on", ">pw", "~k*", "&*", "+@all"});
  session->Execute({"AUTH", "ada", "pw"});
  session->Execute({"CLUSTER", "CONSISTENCY", "lease"});
  session->Execute({"MULTI"});
  session->Execute({"SELECT", "3"});
  session->Execute({"EXEC"});
  session->SetProtocol(2);
  DisconnectSessions(0);
  EXPECT_THAT(session->Execute({"CLIENT", "INFO"}).text,
              testing::ContainsRegex("db=3 .*user=ada .*resp=2"));
  EXPECT_EQ(session->Execute({"CLUSTER", "CONSISTENCY"}).text, "lease");

  session->Execute({"MULTI"});
  session->Execute({"SET", "k1", "v"});
  DisconnectSessions(0);
  EXPECT_EQ(session->Execute({"SET", "k2", "v"}).text, "QUEUED");
  EXPECT_THAT(session->Execute({"EXEC"}).text, StartsWith("EXECABORT "));
  session->Execute({"WATCH", "k1"});
  DisconnectSessions(0);
  const std::string_view multi[] = {"MULTI"}, set[] = {"SET", "k1", "v"}, exec[] = {"EXEC"};
  const std::span<const std::string_view> transaction[] = {multi, set, exec};
  EXPECT_EQ(session->ExecuteAll(transaction).back().type, Reply::Type::kNullArray);
  EXPECT_EQ(session->Execute({"DBSIZE"}).integer, 0);
  EXPECT_EQ(session->ExecuteAll(transaction).back().elements.size(), 1);

  EXPECT_EQ(session->Execute({"SUBSCRIBE", "a", "b"}).elements.at(2).integer, 2);
  EXPECT_EQ(session->Execute({"UNSUBSCRIBE"}).elements.at(2).integer, 0);
  session->Execute({"SUBSCRIBE", "a"});
  DisconnectSessions(0);
  EXPECT_THAT(session->NextMessage(60'000).value_or(Reply()).text, StartsWith("DISCONNECTED "));
  EXPECT_THAT(session->Execute({"CLIENT", "REPLY", "OFF"}).text, StartsWith("ERR "));

  auto blocked =
      std::async(std::launch::async, [&] { return session->Execute({"BLPOP", "k3", "60"}); });
  EXPECT_TRUE(OneClientBlocks(0));
  nodes_[0]->NewSession()->Execute({"ACL", "SETUSER", "ada", "resetpass", ">new"});
  DisconnectSessions(0);
  EXPECT_THAT(blocked.get().text, StartsWith("UNCERTAIN "));
  // A login that is no longer valid must not fall back to full rights.
  EXPECT_THAT(session->Execute({"GET", "k1"}).text, StartsWith("WRONGPASS "));
  EXPECT_EQ(session->Execute({"AUTH", "ada", "new"}).text, "OK");
  EXPECT_EQ(session->Execute({"GET", "k1"}).text, "v");

  const pid_t child = sim::QuietFork();
  if (child == 0) {
    const bool refused = session->Execute({"PING"}).text.starts_with("FORKED ");
    nodes_[0].reset();
    ::_exit(refused ? 0 : 1);
  }
  int status = -1;
  ::waitpid(child, &status, 0);
  EXPECT_EQ(status, 0);
  EXPECT_EQ(session->Execute({"PING"}).text, "PONG");
  EXPECT_EQ(Listen(*nodes_[0]).error().code, ErrorCode::kUnsupported);
  nodes_[0].reset();
  EXPECT_THAT(session->NextMessage(-1).value_or(Reply()).text, StartsWith("CLOSED "));
}

// A leader that loses its majority with a write in its store has to replace the store. An attempt
// is repeated if the leader stepped down before the write.
TEST_F(EmbeddedNodeTest, SessionsAndAddedCommandsSurviveTheReplacementOfTheStore) {
  election_timeout_ms_ = "300";
  leader_wait_ms_ = "1000";
  std::unique_ptr<DbSession> session;
  size_t other = 0;
  ASSERT_TRUE(Eventually([&] {
    for (size_t index = 0; index < 2; ++index) {
      if (nodes_[index] == nullptr && !Open(index, OptionsOf(index)).empty()) return false;
    }
    if (terms_[0] == 0 && terms_[1] == 0) return false;
    other = terms_[0] != 0 ? 1 : 0;
    Db& leader = *nodes_[1 - other];
    static_cast<void>(leader.AddCommand({.name = "seven", .arity = 1},
                                        [](CommandCall& call) { call.reply().Integer(7); }));
    session = leader.NewSession();
    session->Execute({"SELECT", "2"});
    if (session->Execute({"SET", "kept", "v"}).IsError()) return false;
    nodes_[other].reset();
    return cmd::ErrorCodeOf(session->Execute({"SET", "doubtful", "v"}).text) ==
           ErrorCode::kUncertain;
  }));
  ASSERT_TRUE(Eventually(
      [&] { return session->Execute({"CLUSTER", "INFO"}).text.contains("raft_store_reopens:1"); }));
  const Reply refused = session->Execute({"INCR", "n"});
  EXPECT_EQ(cmd::ErrorCodeOf(refused.text), ErrorCode::kUnavailable) << refused.text;
  ASSERT_EQ(Open(other, OptionsOf(other)), "");
  EXPECT_TRUE(Eventually([&] { return session->Execute({"GET", "kept"}).text == "v"; }));
  EXPECT_EQ(session->Execute({"COMMAND", "INFO", "seven"}).elements.at(0).elements.at(0).text,
            "seven");
}

TEST_F(EmbeddedNodeTest, AFollowerWithStaleReadsCountsRightAndCallsItsScripts) {
  ASSERT_EQ(OpenAll(), "");
  const auto session = nodes_[2]->NewSession();
  session->Execute({"READONLY"});
  int64_t successes = 0;
  while (successes < 50) {
    ASSERT_EQ(session->Execute({"WATCH", "n"}).text, "OK");
    ASSERT_EQ(session->Execute({"STRLEN", "n"}).integer, successes);
    session->Execute({"MULTI"});
    session->Execute({"APPEND", "n", "x"});
    successes += std::ssize(session->Execute({"EXEC"}).elements);
  }
  const std::string digest = session->Execute({"SCRIPT", "LOAD", "return 7"}).text;
  EXPECT_EQ(session->Execute({"EVALSHA_RO", digest, "0"}).integer, 7);
  EXPECT_EQ(session->Execute({"BACKUP", "TO", Path("backup")}).text, "OK");
}

TEST_F(EmbeddedNodeTest, ANodeThatLostItsDirectoryFailsWithAdviceThatWorks) {
  ASSERT_EQ(OpenAll(), "");
  const auto other = nodes_[1]->NewSession();
  ASSERT_EQ(other->Execute({"SET", "k", "v"}).text, "OK");
  const std::string id = nodes_[2]->NewSession()->Execute({"CLUSTER", "MYID"}).text.substr(0, 16);
  nodes_[2].reset();
  std::filesystem::remove_all(Path("2"));
  ClusterOptions options = OptionsOf(2);
  options.join_timeout = std::chrono::hours(1);
  // The second attempt finds the directory that the first one has prepared.
  for (int attempt = 0; attempt < 2; ++attempt)
    ASSERT_THAT(Open(2, options), HasSubstr("CLUSTER FORGET " + id + " "));
  ASSERT_TRUE(Eventually([&] { return other->Execute({"CLUSTER", "FORGET", id}).text == "OK"; }));
  ASSERT_TRUE(Eventually([&] { return Open(2, options).empty(); }));
  EXPECT_EQ(nodes_[2]->NewSession()->Execute({"GET", "k"}).text, "v");
}

TEST_F(EmbeddedNodeTest, OneSettingFoundsTheClusterAndReplacesALostDirectory) {
  const std::string group = "main node-1=127.0.0.1:" + std::to_string(ports_[0]) +
                            " node-2=127.0.0.1:" + std::to_string(ports_[1]) +
                            " node-3=127.0.0.1:" + std::to_string(ports_[2]);
  const auto open = [&](size_t index, std::chrono::milliseconds timeout) -> std::string {
    ClusterOptions options = OptionsOf(index);
    options.peers.clear();
    options.found = false;
    options.join_timeout = timeout;
    auto db = Db::Open({.directory = Path(std::to_string(index)),
                        .settings = {{"cluster-election-timeout-ms", election_timeout_ms_},
                                     {"cluster-initial-group", group}},
                        .cluster = Cluster(options)});
    if (!db) return db.error().message;
    nodes_[index] = *std::move(db);
    return "";
  };
  constexpr std::chrono::minutes kPatience(2);
  EXPECT_THAT(open(0, std::chrono::milliseconds(50)), HasSubstr("has not joined its cluster"));
  std::vector<std::future<std::string>> openings;
  for (size_t index = 0; index < nodes_.size(); ++index)
    openings.push_back(std::async(std::launch::async, open, index, kPatience));
  for (std::future<std::string>& opening : openings) ASSERT_EQ(opening.get(), "");
  ASSERT_TRUE(
      Eventually([&] { return nodes_[1]->NewSession()->Execute({"SET", "k", "v"}).text == "OK"; }));
  nodes_[0].reset();
  std::filesystem::remove_all(Path("0"));
  ASSERT_EQ(open(0, kPatience), "");
  EXPECT_TRUE(
      Eventually([&] { return nodes_[0]->NewSession()->Execute({"GET", "k"}).text == "v"; }));
}

TEST(ErrorCodeOfTheCInterfaceTest, TellsUncertainFromUnavailable) {
  EXPECT_EQ(hf_error_code("UNCERTAIN this node is no longer the leader"), HF_ERROR_UNCERTAIN);
  EXPECT_EQ(hf_error_code("CLUSTERDOWN The cluster is down"), HF_ERROR_UNAVAILABLE);
  EXPECT_EQ(hf_error_code("OOM command not allowed"), HF_ERROR_NO_SPACE);
  EXPECT_EQ(hf_error_code("IOERR a key cannot be read"), HF_ERROR_IO);
  EXPECT_EQ(hf_error_code("NOAUTH Authentication required."), HF_ERROR_DENIED);
  EXPECT_EQ(hf_error_code("NOSCRIPT No matching script."), HF_ERROR_NOT_FOUND);
  EXPECT_EQ(hf_error_code("ERR UNCERTAIN"), HF_ERROR_OTHER);
  EXPECT_EQ(hf_error_code(nullptr), HF_ERROR_OTHER);
}

TEST_F(EmbeddedNodeTest, OnlyTheFirstPeerFounds) {
  ClusterOptions options = OptionsOf(1);
  options.join_timeout = {};
  EXPECT_THAT(Open(1, options), HasSubstr("no peer admitted"));
  options.found = true;
  EXPECT_THAT(Open(1, options), HasSubstr("first of the peers"));
  EXPECT_THAT(Open(1, {.peer_port = 0}), HasSubstr("peer_port"));
}

TEST_F(EmbeddedNodeTest, TheCInterfaceWorksOrFailsCleanly) {
  const ClusterOptions files = OptionsOf(0);
  hf_cluster_options options = {};
  EXPECT_EQ(hf_cluster_open(Path("c").c_str(), nullptr, 0, &options, nullptr), nullptr);
  options.size = sizeof(options);
  options.peer_port = ports_[0];
  options.found = 1;
  options.certificate_file = files.certificate_file.c_str();
  options.key_file = files.key_file.c_str();
  options.ca_file = files.ca_file.c_str();
  options.context = terms_.data();
  options.on_leader = [](void* term, uint64_t value) {
    *static_cast<std::atomic<uint64_t>*>(term) = value;
  };
  hf_db* db = hf_cluster_open(Path("c").c_str(), nullptr, 0, &options, nullptr);
  ASSERT_NE(db, nullptr);
  EXPECT_TRUE(Eventually([&] { return terms_[0] != 0; }));
  hf_session* session = hf_session_new(db);
  const char* bytes = nullptr;
  size_t size = 0;
  EXPECT_EQ(hf_session_feed(session, "PING\r\n", 6, &bytes, &size), HF_STREAM_CLOSED);
  EXPECT_THAT(std::string(bytes, size), HasSubstr("hf_cluster_connect"));
  hf_session_wake(session);
  const char* args[] = {"INCR", "n"};
  const size_t lengths[] = {4, 1};
  hf_reply* reply = hf_execute(session, args, lengths, 2);
  EXPECT_EQ(hf_reply_integer(reply), 1);
  hf_reply_free(reply);
  hf_session_free(session);
  EXPECT_EQ(::close(hf_cluster_connect(db, nullptr)), 0);
  EXPECT_EQ(hf_close(db, nullptr), 0);
}

TEST(ReplyReaderTest, ReadsRepliesThatAreCutAnywhere) {
  ReplyReader reader;
  std::optional<Reply> reply;
  for (const char& byte :
       std::string_view("%2\r\n$2\r\n\r\n\r\n~2\r\n,-1.5\r\n#t\r\n=6\r\ntxt:ab\r\n*0\r\n")) {
    ASSERT_FALSE(reply);
    reader.Append({&byte, 1});
    reply = reader.Next().value();
  }
  const std::vector<Reply> parts = reply.value_or(Reply()).elements;
  ASSERT_EQ(parts.size(), 4);
  EXPECT_EQ(parts[0].text, "\r\n");
  EXPECT_EQ(parts[1].elements.at(0).number, -1.5);
  EXPECT_EQ(parts[1].elements.at(1).integer, 1);
  EXPECT_EQ(parts[2].text, "ab");
  EXPECT_EQ(parts[3].type, Reply::Type::kArray);
  reader.Append("$-2\r\n");
  EXPECT_FALSE(reader.Next());
}

TEST_F(EmbeddedNodeTest, ANewClusterSharesItsUsers) {
  ASSERT_EQ(Open(0, OptionsOf(0)), "");
  ASSERT_EQ(Open(1, OptionsOf(1)), "");
  ASSERT_TRUE(Eventually([&] {
    return nodes_[0]->NewSession()->Execute({"ACL", "SETUSER", "ada", "on", ">pw"}).text == "OK";
  }));
  EXPECT_EQ(nodes_[1]->NewSession()->Execute({"AUTH", "ada", "pw"}).text, "OK");
}

TEST_F(EmbeddedNodeTest, AProgramUpgradesAppliesAndRecovers) {
  ASSERT_TRUE(FoundAtFirstLevel());
  ASSERT_EQ(OpenAll(), "");
  const auto run = [this](size_t index, std::initializer_list<std::string_view> command) {
    return nodes_[index]->NewSession()->Execute(command).text;
  };
  const auto accepts = [&](size_t index, std::string_view user) {
    return run(index, {"AUTH", user, "own"}) == "OK";
  };
  const auto error_of = [](const Status& status) { return status ? "" : status.error().message; };
  ASSERT_EQ(run(2, {"ACL", "SETUSER", "first", "on", ">own"}), "OK");
  EXPECT_TRUE(
      Eventually([&] { return error_of(ApplyClusterSettings(*nodes_[1])).contains("level 1"); }));
  ASSERT_TRUE(Eventually([&] { return run(0, {"CLUSTER", "STATUS"}).contains("users differ"); }));
  EXPECT_TRUE(
      Eventually([&] { return error_of(UpgradeCluster(*nodes_[1])).contains("users differ"); }));
  ASSERT_TRUE(Eventually([&] { return UpgradeCluster(*nodes_[2], true).has_value(); }));
  EXPECT_TRUE(accepts(0, "first") && accepts(1, "first"));

  ASSERT_TRUE(Eventually([&] { return ApplyClusterSettings(*nodes_[1]).has_value(); }));
  EXPECT_FALSE(accepts(0, "first") || accepts(2, "first"));
  ASSERT_TRUE(
      Eventually([&] { return run(2, {"ACL", "SETUSER", "second", "on", ">own"}) == "OK"; }));
  ASSERT_TRUE(accepts(1, "second"));
  {
    const auto session = nodes_[0]->NewSession();
    ASSERT_EQ(session->Execute({"AUTH", "second", "own"}).text, "OK");
    EXPECT_TRUE(session->Execute({"GET", "forbidden"}).text.starts_with("NOPERM User second"));
  }

  const Options survivor = StoreOptionsOf(1, OptionsOf(1));
  EXPECT_FALSE(RecoverCluster(survivor));
  for (std::unique_ptr<Db>& node : nodes_) node.reset();
  EXPECT_FALSE(RecoverCluster({.directory = survivor.directory}));
  ASSERT_EQ(error_of(RecoverCluster(survivor)), "");
  ASSERT_EQ(Open(1, OptionsOf(1)), "");
  EXPECT_TRUE(accepts(1, "second"));
  EXPECT_EQ(run(1, {"SET", "alone", "1"}), "OK");
}

}  // namespace
}  // namespace holdfast::cluster
