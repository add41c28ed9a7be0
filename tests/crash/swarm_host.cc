// The program in which the swarm test embeds a store:
//
//   swarm_host --bind ADDRESS --port PORT --dir DIRECTORY [--PARAMETER VALUE]...
//
// It serves TCP clients with hf_listen, and stops cleanly on SIGTERM. It also accepts connections
// on the abstract Unix socket "holdfast-swarm-PID". Each of these gets a thread that relays RESP2
// between the socket and an embedded session. The first byte of a connection selects the interface:
//
//   f   hf_session_feed and hf_session_read
//   e   DbSession::Execute
//   a   DbSession::ExecuteAll
#include <poll.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <atomic>
#include <charconv>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "engine/embed/c_handles.h"
#include "holdfast/c.h"
#include "holdfast/c_listen.h"
#include "holdfast/check.h"
#include "holdfast/db.h"
#include "holdfast/random.h"
#include "holdfast/reply.h"
#include "holdfast/start_thread.h"

namespace holdfast {
namespace {

// How often the host looks for pub/sub messages, and for clients that have left.
constexpr int kPollMs = 5;
constexpr int kMaxReadBits = 17;

// The host's end of a relayed connection.
class Socket {
 public:
  explicit Socket(int descriptor) : descriptor_(descriptor) {}
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;
  ~Socket() { ::close(descriptor_); }

  bool AwaitInput() const { return Poll(POLLIN, kPollMs); }
  bool ClientHasLeft() const { return Poll(POLLRDHUP, 0); }
  void Disconnect() const { ::shutdown(descriptor_, SHUT_RDWR); }

  // Returns no bytes at the end of the connection.
  std::string Receive(size_t limit) const {
    std::string bytes(limit, '\0');
    const ssize_t size = ::recv(descriptor_, bytes.data(), limit, 0);
    bytes.resize(size > 0 ? static_cast<size_t>(size) : 0);
    return bytes;
  }

  // Blocks while the client does not read. Returns false if the client has left.
  bool Send(std::string_view bytes) const {
    while (!bytes.empty()) {
      const ssize_t size = ::send(descriptor_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (size < 0) return false;
      bytes.remove_prefix(static_cast<size_t>(size));
    }
    return true;
  }

 private:
  bool Poll(int16_t events, int timeout_ms) const {
    pollfd entry{.fd = descriptor_, .events = events, .revents = 0};
    return ::poll(&entry, 1, timeout_ms) > 0;
  }

  const int descriptor_;
};

// One way to pass a client's bytes to an embedded session. The functions that return a bool return
// false when the connection is over.
class Route {
 public:
  virtual ~Route() = default;
  // Runs the requests that `bytes` completes, and sends their replies.
  virtual bool Run(std::string_view bytes, const Socket& socket) = 0;
  // Sends the pub/sub messages and invalidations that have arrived.
  virtual bool SendPushes(const Socket& socket) = 0;
  // Ends a blocking command. Any thread may call this.
  virtual void Interrupt() = 0;
};

class FeedRoute final : public Route {
 public:
  explicit FeedRoute(hf_db* db) : session_(hf_session_new(db), hf_session_free) {
    hf_session_set_protocol(session_.get(), 2);
  }

  bool Run(std::string_view bytes, const Socket& socket) override {
    return SendReplies(
        hf_session_feed(session_.get(), bytes.data(), bytes.size(), &replies_, &size_), socket);
  }
  bool SendPushes(const Socket& socket) override { return SendReplies(Read(0), socket); }
  void Interrupt() override { hf_session_interrupt(session_.get()); }

 private:
  int Read(int64_t timeout_ms) {
    return hf_session_read(session_.get(), timeout_ms, &replies_, &size_);
  }

  // The wait has no timeout, so that a lost wake-up shows as a hang.
  bool SendReplies(int state, const Socket& socket) {
    while (socket.Send({replies_, size_})) {
      if (state != HF_STREAM_WAITING) return state == HF_STREAM_OK;
      if (socket.ClientHasLeft()) break;
      state = Read(-1);
    }
    return false;
  }

  const std::unique_ptr<hf_session, void (*)(hf_session*)> session_;
  const char* replies_ = nullptr;
  size_t size_ = 0;
};

using Arguments = std::vector<std::string_view>;

// Removes a line such as "*3\r\n" from `input`, if the line is complete, and returns its number.
std::optional<size_t> TakeLength(std::string_view& input, char kind) {
  const size_t end = input.find("\r\n");
  if (end == std::string_view::npos) return std::nullopt;
  size_t length = 0;
  HF_CHECK(input[0] == kind && std::from_chars(&input[1], &input[end], length).ptr == &input[end]);
  input.remove_prefix(end + 2);
  return length;
}

// Removes the first request from `input`, if the request is complete.
std::optional<Arguments> TakeRequest(std::string_view& input) {
  std::string_view rest = input;
  const std::optional<size_t> count = TakeLength(rest, '*');
  if (!count) return std::nullopt;
  Arguments arguments;
  while (arguments.size() < *count) {
    const std::optional<size_t> length = TakeLength(rest, '$');
    if (!length || rest.size() < *length + 2) return std::nullopt;
    arguments.push_back(rest.substr(0, *length));
    rest.remove_prefix(*length + 2);
  }
  input = rest;
  return arguments;
}

void AppendLine(std::string& output, std::string_view prefix, std::string_view text = "") {
  output.append(prefix).append(text).append("\r\n");
}

// A session that uses RESP2 must not return the types of RESP3, so these become errors.
void AppendReply(std::string& output, const Reply& reply) {
  switch (reply.type) {
    case Reply::Type::kNull:
      return AppendLine(output, "$-1");
    case Reply::Type::kNullArray:
      return AppendLine(output, "*-1");
    case Reply::Type::kSimpleString:
      return AppendLine(output, "+", reply.text);
    case Reply::Type::kError:
      return AppendLine(output, "-", reply.text);
    case Reply::Type::kInteger:
      return AppendLine(output, ":", std::to_string(reply.integer));
    case Reply::Type::kBulkString:
      AppendLine(output, "$", std::to_string(reply.text.size()));
      return AppendLine(output, reply.text);
    case Reply::Type::kArray:
    case Reply::Type::kPush:
      AppendLine(output, "*", std::to_string(reply.elements.size()));
      for (const Reply& element : reply.elements) AppendReply(output, element);
      return;
    default:
      return AppendLine(output, "-HOST RESP2 has no reply of type ",
                        std::to_string(static_cast<int>(reply.type)));
  }
}

// Whether this is one of the commands with which the swarm test waits for a key.
bool WaitsForKey(std::string_view name) {
  return name.starts_with("BL") || name.starts_with("BZ") || name == "XREAD";
}

class ExecuteRoute final : public Route {
 public:
  ExecuteRoute(Db& db, bool in_batches) : session_(db.NewSession()), in_batches_(in_batches) {
    session_->SetProtocol(2);
  }

  bool Run(std::string_view bytes, const Socket& socket) override {
    input_.append(bytes);
    std::string_view rest = input_;
    std::vector<Arguments> batch;
    while (std::optional<Arguments> request = TakeRequest(rest)) {
      // The client expects the earlier replies of its pipeline while such a command waits.
      if (WaitsForKey(request->front()) && !RunBatch(std::exchange(batch, {}), socket))
        return false;
      subscribed_ = subscribed_ || request->front().ends_with("SUBSCRIBE");
      batch.push_back(*std::move(request));
    }
    if (!RunBatch(batch, socket)) return false;
    input_.erase(0, input_.size() - rest.size());
    return true;
  }

  bool SendPushes(const Socket& socket) override {
    while (subscribed_) {
      const std::optional<Reply> message = session_->NextMessage(0);
      if (!message) break;
      if (!Send({&*message, 1}, socket) || message->IsError()) return false;
    }
    return true;
  }

  void Interrupt() override { session_->Interrupt(); }

 private:
  static bool Send(std::span<const Reply> replies, const Socket& socket) {
    std::string output;
    for (const Reply& reply : replies) AppendReply(output, reply);
    return socket.Send(output);
  }

  bool RunBatch(const std::vector<Arguments>& batch, const Socket& socket) {
    const std::vector<std::span<const std::string_view>> commands(batch.begin(), batch.end());
    if (in_batches_) return Send(session_->ExecuteAll(commands), socket);
    for (const std::span<const std::string_view> command : commands) {
      const Reply reply = session_->Execute(command);
      if (!Send({&reply, 1}, socket)) return false;
    }
    return true;
  }

  const std::unique_ptr<DbSession> session_;
  const bool in_batches_;
  bool subscribed_ = false;
  std::string input_;
};

// One relayed connection with its session and its thread.
class Relay {
 public:
  Relay(hf_db* db, int descriptor, uint64_t seed) : socket_(descriptor) {
    const std::string choice = socket_.Receive(1);
    if (choice == "f") {
      route_ = std::make_unique<FeedRoute>(db);
    } else {
      HF_CHECK(choice == "e" || choice == "a" || choice.empty());
      route_ = std::make_unique<ExecuteRoute>(*db->db, choice == "a");
    }
    HF_CHECK(StartThread(thread_, [this, seed] { Serve(seed); }));
  }
  ~Relay() { thread_.join(); }

  void Disconnect() { socket_.Disconnect(); }

  // Interrupts the session if its client has left. Returns whether the thread has finished.
  bool Supervise() {
    if (socket_.ClientHasLeft()) route_->Interrupt();
    return finished_.load();
  }

 private:
  void Serve(uint64_t seed) {
    SeededRandom random(seed);
    while (route_->SendPushes(socket_)) {
      if (!socket_.AwaitInput()) continue;
      // Reads of random sizes cut the requests at any byte, and vary the size of the batches.
      const uint64_t limit = uint64_t{1} << random.Below(kMaxReadBits + 1);
      const std::string bytes = socket_.Receive(1 + random.Below(limit));
      if (bytes.empty() || !route_->Run(bytes, socket_)) break;
    }
    finished_.store(true);
  }

  const Socket socket_;
  std::unique_ptr<Route> route_;
  std::atomic<bool> finished_{false};
  std::thread thread_;
};

int ListenForRelays() {
  const std::string name = "holdfast-swarm-" + std::to_string(::getpid());
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  name.copy(&address.sun_path[1], name.size());
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + name.size());
  const int listener = ::socket(AF_UNIX, SOCK_STREAM, 0);
  HF_CHECK(listener >= 0);
  HF_CHECK(::bind(listener, reinterpret_cast<const sockaddr*>(&address), size) == 0);
  HF_CHECK(::listen(listener, SOMAXCONN) == 0);
  return listener;
}

// The store's threads already run when this blocks SIGTERM. If one of them accepted the signal, the
// process would end with it, and the swarm test would report that.
int CatchStopSignal() {
  sigset_t signals;
  ::sigemptyset(&signals);
  ::sigaddset(&signals, SIGTERM);
  HF_CHECK(::pthread_sigmask(SIG_BLOCK, &signals, nullptr) == 0);
  const int descriptor = ::signalfd(-1, &signals, 0);
  HF_CHECK(descriptor >= 0);
  return descriptor;
}

void RelayUntilStopped(hf_db* db, int listener, int stop_signal) {
  std::list<Relay> relays;
  uint64_t accepted = 0;
  bool stopping = false;
  while (!stopping || !relays.empty()) {
    pollfd entries[] = {{.fd = listener, .events = POLLIN, .revents = 0},
                        {.fd = stop_signal, .events = POLLIN, .revents = 0}};
    ::poll(entries, stopping ? 0 : 2, kPollMs);
    if (entries[0].revents != 0) {
      const int descriptor = ::accept(listener, nullptr, nullptr);
      HF_CHECK(descriptor >= 0);
      relays.emplace_back(db, descriptor, ++accepted);
    }
    if (entries[1].revents != 0) {
      stopping = true;
      for (Relay& relay : relays) relay.Disconnect();
    }
    relays.remove_if([](Relay& relay) { return relay.Supervise(); });
  }
}

struct CommandLine {
  const char* address = "127.0.0.1";
  const char* directory = nullptr;
  int port = 0;
  int threads = 1;
  std::vector<const char*> settings;  // Names and values alternate.
};

CommandLine ParseCommandLine(std::span<char*> words) {
  HF_CHECK(words.size() % 2 == 0);
  CommandLine line;
  for (size_t i = 0; i < words.size(); i += 2) {
    const std::string_view flag = words[i];
    const char* value = words[i + 1];
    HF_CHECK(flag.starts_with("--"));
    if (flag == "--bind") {
      line.address = value;
    } else if (flag == "--dir") {
      line.directory = value;
    } else if (flag == "--port") {
      line.port = std::stoi(value);
    } else if (flag == "--io-threads") {
      line.threads = std::stoi(value);
      if (line.threads == 0) line.threads = 3;  // A listener needs an explicit number.
    } else {
      line.settings.push_back(words[i] + 2);
      line.settings.push_back(value);
    }
  }
  return line;
}

void Log(void* /*context*/, int level, const char* line) {
  if (level > 0) std::fprintf(stderr, "%s\n", line);
}

int Fail(char* error) {
  std::fprintf(stderr, "swarm_host: %s\n", error);
  hf_text_free(error);
  return 1;
}

int Host(const CommandLine& line) {
  char* error = nullptr;
  hf_db* db = hf_open_with_log(line.directory, line.settings.data(), line.settings.size() / 2, Log,
                               nullptr, &error);
  if (db == nullptr) return Fail(error);
  // The test takes a reply over TCP as the sign that the host is ready, so TCP comes last.
  const int stop_signal = CatchStopSignal();
  const int relay_listener = ListenForRelays();
  hf_listen_options options{};
  options.size = sizeof(options);
  options.addresses = &line.address;
  options.address_count = 1;
  options.port = line.port;
  options.threads = line.threads;
  int status = 0;
  if (hf_listener* listener = hf_listen(db, &options, &error); listener != nullptr) {
    RelayUntilStopped(db, relay_listener, stop_signal);
    hf_listener_free(listener);
  } else {
    status = Fail(error);
  }
  return hf_close(db, &error) == 0 ? status : Fail(error);
}

}  // namespace
}  // namespace holdfast

int main(int argc, char** argv) {
  return holdfast::Host(holdfast::ParseCommandLine({argv + 1, argv + argc}));
}
