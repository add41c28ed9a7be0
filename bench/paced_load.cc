// A client that asks at a fixed pace, whatever the server does, and says how long answers took:
// each latency counts from the instant at which the request was due, so a server that stands still
// for a while is charged for all that was due meanwhile.
//
//   paced_load PORT SECONDS STREAM...
//   STREAM = NAME:OP:RATE:FIRST:KEYS:BYTES   OP get, set, or mixed (9 GETs to each SET)
//   ...:HOT                                  HOT percent of the requests ask for a tenth of the
//   keys
//
//   STREAM = NAME:file:RATE:FIRST:KEYS:CONNECTIONS:PIPELINE:PATH
//
// With `file`, a request consists of all the RESP commands in PATH. Each __rand_int__ in them
// becomes the request's key number, and an argument __cursor__ continues the connection's SCAN. A
// RATE of 0 keeps the pipelines full.
//
// Each other stream has four connections and asks for "key:<n>", n from FIRST on. It ends early on
// SIGTERM. One line of CSV each: name, requests, per second, p50, p99, p99.9, longest
// (microseconds), nil replies, error replies.
#include <fmt/core.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <deque>
#include <fstream>
#include <memory>
#include <random>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "bench/load_support.h"
#include "holdfast/number.h"
#include "holdfast/random.h"

namespace holdfast {
namespace {

using bench::Clock;
using bench::Die;

constexpr auto kLongestWait = std::chrono::milliseconds(10);

// Returns the end of the RESP2 value that begins at `at`, or npos if it is incomplete.
size_t ValueEnd(std::string_view input, size_t at) {
  for (int64_t values = 1; values > 0; --values) {
    const size_t line = input.find("\r\n", at);
    if (line == std::string::npos) return line;
    const char type = input[at];
    const std::string_view digits = input.substr(at + 1, line - at - 1);
    at = line + 2;
    if (type != '$' && type != '*') continue;
    const auto length = ParseInteger(digits);
    if (!length) Die("a length is not a number");
    if (*length < 0) continue;
    if (type == '*') values += *length;
    if (type == '$') at += static_cast<size_t>(*length) + 2;
  }
  return at <= input.size() ? at : std::string::npos;
}

// One connection: requests go out when they are due, replies are matched in their order.
class Connection {
 public:
  Connection(uint16_t port, size_t commands, bool scans)
      : socket_(bench::ConnectToLoopback(port)), commands_(commands), scans_(scans) {}
  ~Connection() { ::close(socket_); }
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  int socket() const { return socket_; }
  bool has_output() const { return !output_.empty(); }
  bool idle() const { return due_.empty(); }
  size_t in_flight() const { return due_.size(); }
  const std::string& cursor() const { return cursor_; }

  void Ask(std::string_view request, Clock::time_point due) {
    output_.append(request);
    due_.push_back(due);
  }
  void Write() {
    if (output_.empty()) return;
    const ssize_t sent =
        ::send(socket_, output_.data(), output_.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent < 0 && errno != EAGAIN) Die("the server closed a connection");
    if (sent > 0) output_.erase(0, static_cast<size_t>(sent));
  }
  // Calls `take(due, first byte of the reply, nil, whether it ends its request)` for each reply
  // that is there.
  template <typename Take>
  void Read(const Take& take) {
    std::array<char, 256 << 10> bytes;
    const ssize_t got = ::recv(socket_, bytes.data(), bytes.size(), MSG_DONTWAIT);
    if (got == 0 || (got < 0 && errno != EAGAIN)) Die("the server closed a connection");
    if (got > 0) input_.append(bytes.data(), static_cast<size_t>(got));
    size_t at = 0;
    for (size_t end = ValueEnd(input_, at); end != std::string::npos; end = ValueEnd(input_, at)) {
      if (due_.empty()) Die("a reply that nobody asked for");
      if (scans_ && input_[at] == '*') {
        const size_t first = input_.find('$', at);
        cursor_.assign(input_, first, ValueEnd(input_, first) - first);
      }
      const bool is_last = ++replies_ % commands_ == 0;
      take(due_.front(), input_[at], input_[at] == '$' && input_[at + 1] == '-', is_last);
      if (is_last) due_.pop_front();
      at = end;
    }
    input_.erase(0, at);
  }

 private:
  const int socket_;
  const size_t commands_;  // Each request has so many.
  const bool scans_;
  size_t replies_ = 0;
  std::string cursor_ = "$1\r\n0\r\n";
  std::string output_;
  std::string input_;
  std::deque<Clock::time_point> due_;
};

class Stream {
 public:
  Stream(std::string_view text, uint16_t port) : random_(std::random_device{}()) {
    latencies_.reserve(kLatenciesAtFirst);  // growing takes a millisecond, which would be charged
    std::vector<std::string> fields;
    for (size_t from = 0; from <= text.size();) {
      const size_t to = std::min(text.find(':', from), text.size());
      fields.emplace_back(text.substr(from, to - from));
      from = to + 1;
    }
    const bool has_file = fields.size() == 8 && fields[1] == "file";
    if (!has_file && fields.size() != 6 && fields.size() != 7)
      Die("NAME:OP:RATE:FIRST:KEYS:BYTES[:HOT]");
    name_ = fields[0];
    sets_of_ten_ = fields[1] == "set" ? 10 : fields[1] == "mixed" ? 1 : 0;
    if (const uint64_t rate = Number(fields[2]); rate != 0)
      interval_ = std::chrono::nanoseconds(1'000'000'000 / rate);
    first_ = Number(fields[3]);
    keys_ = Number(fields[4]);
    if (has_file) {
      pipeline_ = burst_ = Number(fields[6]);
      Connect(port, Number(fields[5]), ReadCommands(fields[7]));
      return;
    }
    value_.assign(Number(fields[5]), 'v');
    if (fields.size() == 7) hot_percent_ = Number(fields[6]);
    Connect(port, kConnections, 1);
  }

  void Start(Clock::time_point at) { due_ = at; }
  // When to ask next.
  Clock::time_point due() const {
    if (interval_ != Clock::duration::zero()) return due_;
    const auto full = [this](const auto& one) { return one->in_flight() == pipeline_; };
    return std::ranges::all_of(connections_, full) ? Clock::time_point::max() : due_;
  }
  bool idle() const {
    return std::ranges::all_of(connections_, [](const auto& one) { return one->idle(); });
  }
  void Watch(std::vector<pollfd>& polled) const {
    for (const auto& one : connections_) {
      const auto events = static_cast<short>(one->has_output() ? POLLIN | POLLOUT : POLLIN);
      polled.push_back({one->socket(), events, 0});
    }
  }
  void AskWhatIsDue(Clock::time_point now) {
    if (interval_ == Clock::duration::zero()) return AskAtOnce(now);
    for (; due_ <= now; due_ += interval_ * static_cast<int64_t>(burst_)) {
      Connection& one = *connections_[asked_++ % connections_.size()];
      for (size_t i = 0; i < burst_; ++i) one.Ask(Request(one), due_);
    }
  }
  void Write() {
    for (const auto& one : connections_) one->Write();
  }
  // Advances `polled` over the entries that Watch has added.
  void Read(const pollfd*& polled) {
    for (const auto& one : connections_) {
      if ((polled++)->revents == 0) continue;
      one->Read([&](Clock::time_point due, char type, bool nil, bool is_last) {
        if (is_last) latencies_.push_back(Clock::now() - due);
        nils_ += nil ? 1 : 0;
        errors_ += type == '-' ? 1 : 0;
      });
    }
  }
  void Print(double seconds) {
    std::ranges::sort(latencies_);
    fmt::print("{},{},{:.0f},{:.0f},{:.0f},{:.0f},{:.0f},{},{}\n", name_, latencies_.size(),
               static_cast<double>(latencies_.size()) / seconds, Percentile(50), Percentile(99),
               Percentile(99.9), Percentile(100), nils_, errors_);
  }

 private:
  static constexpr size_t kConnections = 4;
  static constexpr std::string_view kNumber = "__rand_int__";
  static constexpr std::string_view kCursor = "$10\r\n__cursor__\r\n";
  static constexpr size_t kLatenciesAtFirst = size_t{1} << 20;

  void Connect(uint16_t port, size_t connections, size_t commands) {
    if (connections == 0 || commands == 0 || pipeline_ == 0) Die("a stream would send nothing");
    for (size_t i = 0; i < connections; ++i)
      connections_.push_back(
          std::make_unique<Connection>(port, commands, cursor_at_ != std::string::npos));
  }
  // Returns their number.
  size_t ReadCommands(const std::string& path) {
    std::ifstream file(path, std::ios::binary);
    std::ostringstream text;
    text << file.rdbuf();
    commands_ = text.str();
    cursor_at_ = commands_.find(kCursor);
    for (size_t at = commands_.find(kNumber); at != std::string::npos;
         at = commands_.find(kNumber, at + 1))
      numbers_at_.push_back(at);
    size_t count = 0;
    for (size_t at = 0; at < commands_.size(); at = ValueEnd(commands_, at)) ++count;
    return count;
  }
  std::string FillCommands(uint64_t number, const Connection& connection) const {
    std::string request = commands_;
    const std::string digits = fmt::format("{:012}", number);
    for (const size_t at : numbers_at_) digits.copy(&request[at], kNumber.size());
    if (cursor_at_ != std::string::npos)
      request.replace(cursor_at_, kCursor.size(), connection.cursor());
    return request;
  }

  void AskAtOnce(Clock::time_point now) {
    for (const auto& one : connections_) {
      while (one->in_flight() < pipeline_) one->Ask(Request(*one), now);
    }
  }

  static uint64_t Number(std::string_view text) {
    const auto number = ParseInteger(text);
    if (!number || *number < 0) Die("a field that is no number");
    return static_cast<uint64_t>(*number);
  }
  std::string Request(const Connection& connection) {
    uint64_t number = random_.Below(keys_);
    if (!commands_.empty()) return FillCommands(first_ + number, connection);
    if (hot_percent_ != 0)
      number = random_.Below(100) < hot_percent_ ? number / 10 : keys_ / 10 + number * 9 / 10;
    const std::string key = fmt::format("key:{}", first_ + number);
    if (random_.Below(10) >= sets_of_ten_)
      return fmt::format("*2\r\n$3\r\nGET\r\n${}\r\n{}\r\n", key.size(), key);
    return fmt::format("*3\r\n$3\r\nSET\r\n${}\r\n{}\r\n${}\r\n{}\r\n", key.size(), key,
                       value_.size(), value_);
  }
  double Percentile(double percent) const {
    if (latencies_.empty()) return 0;
    const auto last = static_cast<double>(latencies_.size() - 1);
    const auto at = static_cast<size_t>(last * percent / 100);
    return std::chrono::duration<double, std::micro>(latencies_[at]).count();
  }

  std::string name_;
  uint64_t sets_of_ten_ = 0;
  Clock::duration interval_{};
  uint64_t first_ = 0;
  uint64_t keys_ = 0;
  uint64_t hot_percent_ = 0;  // 0: all keys alike
  std::string value_;
  size_t pipeline_ = 16;
  size_t burst_ = 1;  // At a fixed rate, so many requests are due together.
  std::string commands_;
  std::vector<size_t> numbers_at_;
  size_t cursor_at_ = std::string::npos;
  SeededRandom random_;
  std::vector<std::unique_ptr<Connection>> connections_;
  Clock::time_point due_;
  uint64_t asked_ = 0;
  std::vector<Clock::duration> latencies_;
  uint64_t nils_ = 0;
  uint64_t errors_ = 0;
};

void ReadReplies(const std::vector<std::unique_ptr<Stream>>& streams, Clock::time_point until) {
  std::vector<pollfd> polled;
  for (const auto& stream : streams) stream->Watch(polled);
  const auto left = std::max(until - Clock::now(), Clock::duration::zero());
  const auto ns = std::chrono::duration_cast<std::chrono::nanoseconds>(left).count();
  const timespec timeout{.tv_sec = ns / 1'000'000'000, .tv_nsec = ns % 1'000'000'000};
  ::ppoll(polled.data(), polled.size(), &timeout, nullptr);
  const pollfd* next = polled.data();
  for (const auto& stream : streams) stream->Read(next);
}

bool InputEnded() {
  pollfd input{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
  char byte;
  return ::poll(&input, 1, 0) > 0 && ::read(STDIN_FILENO, &byte, 1) == 0;
}

int Run(uint16_t port, double seconds, const std::vector<std::string>& texts) {
  std::vector<std::unique_ptr<Stream>> streams;
  for (const std::string& text : texts) streams.push_back(std::make_unique<Stream>(text, port));
  const auto start = Clock::now();
  for (const auto& stream : streams) stream->Start(start);
  const auto over = [&](Clock::time_point now) {
    return seconds == 0 ? InputEnded()
                        : std::chrono::duration<double>(now - start).count() > seconds;
  };
  const auto idle = [](const auto& stream) { return stream->idle(); };
  for (bool ended = false; !ended || !std::ranges::all_of(streams, idle);) {
    const auto now = Clock::now();
    ended = ended || over(now);
    auto next = now + kLongestWait;
    for (const auto& stream : streams) {
      if (!ended) stream->AskWhatIsDue(now);
      stream->Write();
      if (!ended) next = std::min(next, std::max(stream->due(), now));
    }
    ReadReplies(streams, next);
  }
  const double took = std::chrono::duration<double>(Clock::now() - start).count();
  for (const auto& stream : streams) stream->Print(took);
  return 0;
}

}  // namespace
}  // namespace holdfast

int main(int argc, char** argv) {
  if (argc < 4) holdfast::Die("PORT SECONDS STREAM...");
  const auto port = holdfast::ParseInteger(argv[1]);
  if (!port || *port <= 0 || *port > 65535) holdfast::Die("PORT is no port");
  return holdfast::Run(static_cast<uint16_t>(*port), std::strtod(argv[2], nullptr),
                       {argv + 3, argv + argc});
}
