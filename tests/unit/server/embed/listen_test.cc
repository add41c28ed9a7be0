// An embedded store serves clients over TCP, TLS, a unix socket and socket pairs.
#include "holdfast/listen.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "holdfast/c.h"
#include "holdfast/c_listen.h"
#include "holdfast/check.h"
#include "tests/sim/eventually.h"
#include "tests/unit/engine/thread_limit.h"
#include "tests/unit/server/embed/listen_fixture.h"

namespace holdfast::engine_test {
namespace {

using ListenTest = ListenFixture;

TEST_F(ListenTest, ClientsAndSessionsShareTheData) {
  Open();
  Start({.port = 0, .threads = 2});
  SocketClient tcp(Dial());
  SocketClient pair(Must(listening_->Connect()));
  EXPECT_EQ(Run("SET a host"), "OK");
  EXPECT_EQ(tcp.Run("SET a tcp GET"), "host");
  EXPECT_EQ(pair.Run("SET a pair GET"), "tcp");
  EXPECT_EQ(Run("GET a"), "pair");

  EXPECT_EQ(tcp.Run("SUBSCRIBE news"), "subscribe,news,1");
  EXPECT_EQ(Run("PUBLISH news hello"), "1");
  EXPECT_EQ(tcp.Read(), "message,news,hello");
  pair.Send("BLPOP jobs 0");
  ASSERT_TRUE(sim::Eventually([&] { return InfoHas("blocked_clients:1"); }));
  EXPECT_EQ(Run("RPUSH jobs first"), "1");
  EXPECT_EQ(pair.Read(), "jobs,first");
}

TEST_F(ListenTest, TwoStoresOnTwoPorts) {
  Open();
  Start();
  const auto other = Must(Db::Open({}));
  const auto other_listening = Must(Listen(*other, {.port = 0}));
  SocketClient first(Dial());
  SocketClient second(ConnectTcp(other_listening->port()));
  EXPECT_EQ(first.Run("SET a first"), "OK");
  EXPECT_EQ(second.Run("SET a second GET"), "nil");
  EXPECT_EQ(first.Run("GET a"), "first");
  listening_.reset();
  EXPECT_EQ(first.Read(), kDisconnected);
  EXPECT_EQ(second.Run("GET a"), "second");
}

TEST_F(ListenTest, ConfigAndInfoTellTheTruePort) {
  Open();
  Start({.addresses = {"127.0.0.1", "127.0.0.2"}, .port = 0});
  const std::string port = std::to_string(listening_->port());
  EXPECT_EQ(SocketClient(Dial()).Run("CONFIG GET port"), "port," + port);
  EXPECT_EQ(SocketClient(ConnectTcp(listening_->port(), "127.0.0.2")).Run("CONFIG GET bind"),
            "bind,127.0.0.1 127.0.0.2");
  EXPECT_TRUE(InfoHas("tcp_port:" + port));
  listening_.reset();
  EXPECT_TRUE(InfoHas("tcp_port:0"));
  EXPECT_EQ(Run("CONFIG GET bind"), "bind,127.0.0.1 -::1");
}

TEST_F(ListenTest, ConfigSetMovesThePort) {
  const ReservedPort first;
  const ReservedPort second;
  const ReservedPort taken;
  taken.Occupy();
  Open();
  Start({.port = first.number()});
  SocketClient client(Dial());
  EXPECT_TRUE(client.Run("CONFIG SET port " + taken.text()).contains("Unable to listen"));
  EXPECT_EQ(listening_->port(), first.number());
  EXPECT_EQ(Run("CONFIG SET port " + second.text()), "OK");
  EXPECT_EQ(listening_->port(), second.number());
  EXPECT_EQ(SocketClient(Dial()).Run("PING"), "PONG");
  EXPECT_EQ(ConnectTcp(first.number()), -1);
  EXPECT_EQ(client.Run("PING"), "PONG");
  listening_.reset();
  EXPECT_EQ(Run("CONFIG SET port " + first.text()), "OK");
  EXPECT_EQ(ConnectTcp(first.number()), -1);
}

TEST_F(ListenTest, SeveralListenersShareAStore) {
  Open({{"unixsocket", socket_path_}, {"unixsocketperm", "600"}});
  auto pairs = Must(Listen(*db_, {.socket_pairs_only = true}));
  EXPECT_EQ(pairs->port(), 0);
  EXPECT_FALSE(std::filesystem::exists(socket_path_));
  Start();
  EXPECT_EQ(Refusal({.port = 0}), "the store already has a listener with TCP addresses");
  EXPECT_EQ(Refusal({.addresses = {}}), "(listens)");
  SocketClient pair(Must(pairs->Connect()));
  EXPECT_EQ(SocketClient(ConnectUnix(socket_path_)).Run("SET a unix"), "OK");
  struct stat file{};
  ASSERT_EQ(::stat(socket_path_.c_str(), &file), 0);
  EXPECT_EQ(file.st_mode & 0777, 0600u);

  listening_.reset();
  EXPECT_FALSE(std::filesystem::exists(socket_path_));
  EXPECT_EQ(pair.Run("GET a"), "unix");
  Start({.addresses = {}});
  EXPECT_EQ(listening_->port(), 0);
  EXPECT_EQ(SocketClient(ConnectUnix(socket_path_)).Run("GET a"), "unix");
}

// Writes a self-signed certificate and its key into one file.
void WriteSelfSignedCertificate(const std::string& path, long serial) {
  EVP_PKEY* key = EVP_EC_gen("P-256");
  X509* certificate = X509_new();
  ASN1_INTEGER_set(X509_get_serialNumber(certificate), serial);
  X509_gmtime_adj(X509_getm_notBefore(certificate), -3600);
  X509_gmtime_adj(X509_getm_notAfter(certificate), 3600);
  X509_set_pubkey(certificate, key);
  X509_NAME* name = X509_get_subject_name(certificate);
  X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_UTF8,
                             reinterpret_cast<const unsigned char*>("localhost"), -1, -1, 0);
  X509_set_issuer_name(certificate, name);
  HF_CHECK(X509_sign(certificate, key, EVP_sha256()) > 0);
  std::FILE* file = std::fopen(path.c_str(), "we");
  HF_CHECK(file != nullptr && PEM_write_X509(file, certificate) == 1);
  HF_CHECK(PEM_write_PrivateKey(file, key, nullptr, nullptr, 0, nullptr, nullptr) == 1);
  HF_CHECK(std::fclose(file) == 0);
  X509_free(certificate);
  EVP_PKEY_free(key);
}

// Returns the serial number of the listener's certificate and the first bytes of its reply.
std::string RunOverTls(uint16_t port, const std::string& line) {
  const SocketClient socket(ConnectTcp(port));
  SSL_CTX* context = SSL_CTX_new(TLS_client_method());
  SSL* tls = SSL_new(context);
  SSL_set_fd(tls, socket.fd());
  const std::string request = line + "\r\n";
  std::string result = "(failed)";
  char reply[8];
  if (SSL_connect(tls) == 1 &&
      SSL_write(tls, request.data(), static_cast<int>(request.size())) > 0) {
    const long serial = ASN1_INTEGER_get(X509_get_serialNumber(SSL_get0_peer_certificate(tls)));
    const int size = SSL_read(tls, reply, sizeof(reply));
    if (size > 0) result = std::to_string(serial).append(reply, static_cast<size_t>(size));
  }
  SSL_free(tls);
  SSL_CTX_free(context);
  return result;
}

TEST_F(ListenTest, ServesTlsAndReloadsTheCertificate) {
  const ReservedPort port;
  const std::string pem = folder_ + "/server.pem";
  Open({{"tls-port", port.text()},
        {"tls-cert-file", pem},
        {"tls-key-file", pem},
        {"tls-auth-clients", "no"}});
  EXPECT_FALSE(logger_.Has("no effect")) << logger_.lines();
  EXPECT_TRUE(Refusal({.port = 0}).contains(pem));
  EXPECT_EQ(ConnectTcp(port.number()), -1);

  WriteSelfSignedCertificate(pem, 1);
  Start({.tls_only = true});
  EXPECT_EQ(listening_->port(), 0);
  EXPECT_TRUE(InfoHas("tcp_port:" + port.text()));
  EXPECT_EQ(RunOverTls(port.number(), "SET a secret"), "1+OK\r\n");
  EXPECT_EQ(Run("GET a"), "secret");
  WriteSelfSignedCertificate(pem, 2);
  EXPECT_EQ(Run("CONFIG SET tls-cert-file " + pem), "OK");
  EXPECT_TRUE(Run("CONFIG SET tls-key-file " + pem + ".missing").contains("Unable to update TLS"));
  // This client leaves in the middle of a reply, which must not raise SIGPIPE.
  EXPECT_EQ(Run("SETRANGE large 7999999 x"), "8000000");
  EXPECT_EQ(RunOverTls(port.number(), "GET large"), "2$8000000");
  EXPECT_TRUE(
      sim::Eventually([&] { return Run("CLIENT LIST").find("cmd=get") == std::string::npos; }));
}

TEST_F(ListenTest, ReadsColdKeys) {
  OpenWith({.directory = folder_ + "/data",
            .settings = {{"eviction-action", "spill"}, {"enable-debug-command", "local"}}});
  Start();
  constexpr int kKeys = 200;
  for (int i = 0; i < kKeys; ++i) Run("SET key" + std::to_string(i) + " " + std::to_string(i));
  SocketClient client(Dial());
  ASSERT_EQ(client.Run("DEBUG SPILL"), "OK");
  ASSERT_TRUE(InfoHas("cold_keys:200"));
  for (int i = 0; i < kKeys / 2; ++i) client.Send("GET key" + std::to_string(i));
  for (int i = 0; i < kKeys / 2; ++i) EXPECT_EQ(client.Read(), std::to_string(i));
  // The stop may come while keys are being read. Exactly the answered commands have run.
  for (int i = kKeys / 2; i < kKeys; ++i) client.Send("INCR key" + std::to_string(i));
  listening_.reset();
  for (int i = kKeys / 2; i < kKeys; ++i) {
    const std::string reply = client.Read();
    EXPECT_EQ(Run("GET key" + std::to_string(i)),
              reply == kDisconnected ? std::to_string(i) : reply);
  }
}

TEST_F(ListenTest, DangerousCommandsNeedASetting) {
  Open();
  Start();
  for (const int fd : {Dial(), Must(listening_->Connect())}) {
    SocketClient client(fd);
    EXPECT_TRUE(client.Run("DEBUG SLEEP 0").starts_with("ERR DEBUG command not allowed"));
    EXPECT_TRUE(client.Run("MODULE UNLOAD a").starts_with("ERR MODULE command not allowed"));
    EXPECT_TRUE(client.Run("CONFIG SET dir " + folder_).contains("can't set protected config"));
    EXPECT_TRUE(client.Run("CONFIG SET dbfilename a").contains("can't set protected config"));
  }
  Open({{"enable-debug-command", "local"}, {"enable-protected-configs", "local"}});
  Start({.socket_pairs_only = true});
  SocketClient local(Must(listening_->Connect()));
  EXPECT_EQ(local.Run("DEBUG SLEEP 0"), "OK");
  EXPECT_EQ(local.Run("CONFIG SET dbfilename a"), "OK");
}

TEST_F(ListenTest, ClientsMustLogIn) {
  Open({{"requirepass", "secret"}});
  Start();
  ASSERT_EQ(Run("ACL SETUSER reader on >word ~* +get"), "OK");
  for (const int fd : {Dial(), Must(listening_->Connect())}) {
    SocketClient client(fd);
    EXPECT_TRUE(client.Run("GET a").starts_with("NOAUTH"));
    EXPECT_EQ(client.Run("AUTH reader word"), "OK");
    EXPECT_EQ(client.Run("GET a"), "nil");
    EXPECT_TRUE(client.Run("SHUTDOWN").starts_with("NOPERM"));
  }
}

TEST_F(ListenTest, MaxClientsAppliesToSocketPairs) {
  Open({{"maxclients", "1"}});
  Start();
  const SocketClient first(Must(listening_->Connect()));
  const Result<int> second = listening_->Connect();
  ASSERT_FALSE(second);
  EXPECT_EQ(second.error().message, "max number of clients reached");
  EXPECT_EQ(SocketClient(Dial()).Read(), "ERR max number of clients reached");
}

TEST_F(ListenTest, InvalidOptionsAreRefused) {
  Open();
  EXPECT_EQ(Refusal({.port = 0, .threads = 0}), "a listener needs at least one thread");
  EXPECT_TRUE(Refusal({.port = 0, .threads = 129}).contains("at most 128 threads"));
  EXPECT_EQ(Refusal({.addresses = {""}, .port = 0}), "'' is not an address");
  EXPECT_TRUE(Refusal({.addresses = std::vector<std::string>(17, "127.0.0.1"), .port = 0})
                  .contains("Too many"));
  EXPECT_TRUE(Refusal({.tls_only = true}).contains("neither tls-port nor unixsocket"));
  EXPECT_TRUE(db_->Close());
  EXPECT_EQ(Refusal({.port = 0}), "the store was closed");
}

TEST_F(ListenTest, ATakenPortOrPathLeavesNothingBehind) {
  const ReservedPort free_port;
  const ReservedPort taken;
  taken.Occupy();
  OpenWith({.settings = {{"unixsocket", socket_path_}}});
  const size_t descriptors = SocketsAndEvents().size();
  EXPECT_EQ(Refusal({.port = taken.number()}),
            "could not listen on 127.0.0.1:" + taken.text() + ": Address already in use");
  std::ofstream(socket_path_) << "not a socket";
  EXPECT_TRUE(Refusal({.port = free_port.number()}).contains("is not a socket"));
  EXPECT_EQ(ConnectTcp(free_port.number()), -1);
  EXPECT_TRUE(std::filesystem::is_regular_file(socket_path_));
  EXPECT_EQ(SocketsAndEvents().size(), descriptors);
  EXPECT_TRUE(InfoHas("tcp_port:0"));
  EXPECT_TRUE(db_->Close());
}

TEST_F(ListenTest, ALackOfThreadsLeavesNothingBehind) {
  OpenWith({.settings = {{"unixsocket", socket_path_}}});
  const ListenOptions options{.port = 0, .threads = 3, .on_shutdown = [] {}};
  const size_t descriptors = SocketsAndEvents().size();
  for (int threads = 0; threads < 4; ++threads) {
    const ThreadLimit limit(threads);
    EXPECT_TRUE(Refusal(options).contains("Resource temporarily unavailable")) << threads;
    EXPECT_EQ(SocketsAndEvents().size(), descriptors);
    EXPECT_FALSE(std::filesystem::exists(socket_path_));
  }
  EXPECT_EQ(Refusal(options), "(listens)");
}

TEST_F(ListenTest, ALowFileLimitIsReportedAndNotRaised) {
  OpenWith({});
  rlimit original{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &original), 0);
  rlimit limit{.rlim_cur = 256, .rlim_max = original.rlim_max};
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &limit), 0);
  Start();
  EXPECT_TRUE(logger_.Has("maxclients is 10000, but the process may open only 256 files"));
  EXPECT_EQ(Run("CONFIG SET maxclients 20000"), "OK");
  std::vector<std::unique_ptr<SocketClient>> clients;
  Result<int> next = listening_->Connect();
  for (; next; next = listening_->Connect())
    clients.push_back(std::make_unique<SocketClient>(*next));
  EXPECT_TRUE(next.error().message.contains("raise 'ulimit -n'")) << next.error().message;
  EXPECT_EQ(::getrlimit(RLIMIT_NOFILE, &limit), 0);
  EXPECT_EQ(limit.rlim_cur, 256u);
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &original), 0);
  ASSERT_FALSE(clients.empty());
  EXPECT_EQ(clients.back()->Run("PING"), "PONG");
}

std::set<int> InheritableDescriptors() {
  std::set<int> inheritable = SocketsAndEvents();
  std::erase_if(inheritable, [](int fd) { return ::fcntl(fd, F_GETFD) != 0; });
  return inheritable;
}

TEST_F(ListenTest, DescriptorsAreClosedOnExec) {
  Open({{"unixsocket", socket_path_}});
  const std::set<int> before = InheritableDescriptors();
  Start();
  SocketClient clients[] = {SocketClient(Dial()), SocketClient(ConnectUnix(socket_path_)),
                            SocketClient(Must(listening_->Connect()))};
  for (SocketClient& client : clients) EXPECT_EQ(client.Run("PING"), "PONG");
  EXPECT_EQ(InheritableDescriptors(), before);
}

std::atomic<pid_t>& SignalledThread() {
  static std::atomic<pid_t> thread{0};
  return thread;
}

TEST_F(ListenTest, SigtermStaysWithTheHost) {
  SignalledThread() = 0;
  struct sigaction handler{};
  handler.sa_handler = [](int) { SignalledThread() = ::gettid(); };
  struct sigaction original{};
  struct sigaction pipe_before{};
  ASSERT_EQ(::sigaction(SIGTERM, &handler, &original), 0);
  ASSERT_EQ(::sigaction(SIGPIPE, nullptr, &pipe_before), 0);
  OpenWith({});
  Start({.port = 0, .threads = 2, .on_shutdown = [] {}});
  SocketClient client(Dial());
  EXPECT_EQ(client.Run("PING"), "PONG");

  // While the host blocks the signal, it stays pending, because no thread of the store takes it.
  sigset_t sigterm;
  sigemptyset(&sigterm);
  sigaddset(&sigterm, SIGTERM);
  ASSERT_EQ(::pthread_sigmask(SIG_BLOCK, &sigterm, nullptr), 0);
  EXPECT_EQ(::kill(::getpid(), SIGTERM), 0);
  EXPECT_EQ(client.Run("PING"), "PONG");
  EXPECT_EQ(SignalledThread(), 0);
  ASSERT_EQ(::pthread_sigmask(SIG_UNBLOCK, &sigterm, nullptr), 0);
  EXPECT_TRUE(sim::Eventually([] { return SignalledThread() != 0; }));
  EXPECT_EQ(SignalledThread(), ::gettid());
  EXPECT_EQ(client.Run("PING"), "PONG");

  listening_.reset();
  struct sigaction after{};
  ASSERT_EQ(::sigaction(SIGTERM, &original, &after), 0);
  EXPECT_EQ(after.sa_handler, handler.sa_handler);
  ASSERT_EQ(::sigaction(SIGPIPE, nullptr, &after), 0);
  EXPECT_EQ(after.sa_handler, pipe_before.sa_handler);
}

// A Db of the program's own, which forwards to a real one.
class ForwardingDb final : public Db {
 public:
  explicit ForwardingDb(Db& real) : real_(real) {}
  std::unique_ptr<DbSession> NewSession() override { return real_.NewSession(); }
  Status Close() override { return real_.Close(); }
  Status AddCommand(CommandDeclaration, CommandHandler) override { return {}; }
  Status RemoveCommand(std::string_view) override { return {}; }
  Status LoadModule(const std::string&, std::span<const std::string>) override { return {}; }
  Status UnloadModule(std::string_view) override { return {}; }
  Store& store() override { return real_.store(); }

 private:
  Db& real_;
};

TEST_F(ListenTest, ADerivedDbIsRefused) {
  OpenWith({});
  ForwardingDb derived(*db_);
  const auto listening = Listen(derived, {.port = 0});
  ASSERT_FALSE(listening);
  EXPECT_EQ(listening.error().code, ErrorCode::kUnsupported);
}

std::string TakeErrorText(char*& error) {
  std::string text = error == nullptr ? "(none)" : error;
  hf_text_free(std::exchange(error, nullptr));
  return text;
}

TEST(ListenInC, ServesUntilItIsFreed) {
  hf_db* db = hf_open(nullptr, nullptr, 0, nullptr);
  std::atomic<int> shutdowns{0};
  hf_listen_options options{};
  options.size = sizeof(options);
  options.on_shutdown = [](void* context) { ++*static_cast<std::atomic<int>*>(context); };
  options.context = &shutdowns;
  char* error = nullptr;
  hf_listener* listener = hf_listen(db, &options, &error);
  ASSERT_NE(listener, nullptr) << TakeErrorText(error);
  options.port = -1;
  hf_listener* pairs = hf_listen(db, &options, &error);
  ASSERT_NE(pairs, nullptr) << TakeErrorText(error);
  EXPECT_EQ(hf_listener_port(pairs), 0);

  SocketClient tcp(ConnectTcp(static_cast<uint16_t>(hf_listener_port(listener))));
  SocketClient pair(hf_listener_connect(pairs, nullptr));
  EXPECT_EQ(tcp.Run("SET a 1"), "OK");
  EXPECT_EQ(tcp.Run("SHUTDOWN"), kDisconnected);
  EXPECT_TRUE(sim::Eventually([&] { return shutdowns == 1; }));
  hf_listener_free(listener);
  EXPECT_NE(hf_close(db, &error), 0);
  EXPECT_TRUE(TakeErrorText(error).contains("still listening"));
  EXPECT_EQ(pair.Run("GET a"), "1");
  hf_listener_free(pairs);
  EXPECT_EQ(hf_close(db, nullptr), 0);
}

TEST(ListenInC, MistakesAreErrors) {
  hf_db* db = hf_open(nullptr, nullptr, 0, nullptr);
  struct {
    hf_listen_options known;
    long added_later;
  } options{};
  const auto refusal = [&](hf_db* store) {
    char* error = nullptr;
    hf_listener_free(hf_listen(store, &options.known, &error));
    return TakeErrorText(error);
  };
  EXPECT_TRUE(refusal(db).contains("too small"));
  options.known.size = offsetof(hf_listen_options, socket_pairs_only);
  EXPECT_EQ(refusal(db), "(none)");
  EXPECT_EQ(refusal(nullptr), "the store is NULL");
  options.known.size = sizeof(options);
  EXPECT_EQ(refusal(db), "(none)");
  options.added_later = 1;
  EXPECT_TRUE(refusal(db).contains("does not know"));
  options.known.size = sizeof(options.known);
  options.known.port = 65536;
  EXPECT_TRUE(refusal(db).contains("between -1 and 65535"));
  options.known.port = 0;
  options.known.threads = -1;
  EXPECT_TRUE(refusal(db).contains("at least one thread"));
  options.known.address_count = 1;
  EXPECT_EQ(refusal(db), "an address is NULL");
  EXPECT_EQ(hf_listener_connect(nullptr, nullptr), -1);
  EXPECT_EQ(hf_close(db, nullptr), 0);
}

}  // namespace
}  // namespace holdfast::engine_test
