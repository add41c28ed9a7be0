// The load generator of bench/beyond_memory.py. Each client sends a batch of commands, waits for
// all of the replies and checks them, and then sends its next batch.
//
//   collection_load PORT WORK CLIENTS BATCH ELEMENTS COMMANDS SECONDS SEED [FILLED [VALUES]]
//
// WORK is a name in kWorks. ELEMENTS is the size of the data set. The load ends after COMMANDS
// commands or SECONDS seconds, whichever comes first; COMMANDS may be 0 for no limit. A WORK that
// starts with "fill" ends when it has added all elements, and skips the first FILLED of them. The
// fill of a stream needs one client. A WORK that starts with "hot" pauses for a millisecond before
// each batch. VALUES is json, which is the default, random, mixed or small (see load_values.h).
//
// The output is one line: the number of commands, the elapsed seconds, the p99 latency in seconds,
// and 1 if the time ran out or else 0. A latency runs from sending a batch to reading the reply.
// The program exits with status 2 at the first error reply or miss.
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <deque>
#include <initializer_list>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "bench/load_support.h"
#include "bench/load_values.h"

namespace {

using holdfast::bench::Clock;
using holdfast::bench::ConnectToLoopback;
using holdfast::bench::Die;
using holdfast::bench::Document;
using holdfast::bench::kReplyTimeoutMs;
using holdfast::bench::NextRandom;
using holdfast::bench::Parse;
using holdfast::bench::SecondsSince;
using holdfast::bench::Values;
using holdfast::bench::Zipf;

constexpr uint64_t kHotKeys = 4;
constexpr uint64_t kHashes = 240;
constexpr uint64_t kFieldsOfSmallHash = 10;
constexpr uint64_t kRangeLength = 10;
constexpr uint64_t kElementsPerFillCommand = 100;
constexpr uint64_t kShortestTtlSeconds = 43'200;  // No key expires during a benchmark.

// The reply that a command must get.
struct Expected {
  char type;            // The first byte of the reply. A null reply is never accepted.
  uint64_t documents;   // The number of documents in the reply.
  int64_t number = -1;  // The number in its first line, or -1 to accept any.
};

// Generates commands. Each public method that returns Expected appends one command to output().
class Commands {
 public:
  Commands(uint64_t elements, uint64_t seed, uint64_t filled, Values values)
      : values_(values),
        elements_(elements),
        zipf_(elements, 0.99),
        random_(NextRandom(seed)),
        added_(filled) {}

  std::string& output() { return output_; }
  bool filled() const { return added_ == elements_; }

  Expected FillStrings() { return SetString(added_++); }
  Expected GetAnyString() { return GetString(Below(elements_)); }
  Expected SetAnyString() { return SetString(Below(elements_)); }
  Expected SetAnyStringWithTtl() {
    Append({"SET", "key:" + std::to_string(Below(elements_)), NewDocument().text(), "EX",
            std::to_string(kShortestTtlSeconds + Below(kShortestTtlSeconds))});
    return {'+', 0};
  }
  Expected UsePopularString() {
    // The factor is a prime that scatters the popular keys, so that they were not added together.
    const uint64_t element = zipf_.Rank(NextRandom(random_)) * 2'654'435'761 % elements_;
    return Below(10) == 0 ? SetString(element) : GetString(element);
  }
  Expected GetHotString() { return GetString(turn_++ % kHotKeys); }
  Expected IncrementHotCounter() {
    Append({"INCR", "counter:" + std::to_string(turn_++ % kHotKeys)});
    return {':', 0};
  }

  Expected FillSmallHashes() {
    Append({"HSET", "hash:" + std::to_string(added_++)}, 2 * kFieldsOfSmallHash);
    for (uint64_t i = 0; i < kFieldsOfSmallHash; ++i) {
      AppendArgument("field:" + std::to_string(i));
      AppendArgument(NewDocument().text());
    }
    return {':', 0, kFieldsOfSmallHash};
  }
  Expected OverwriteFieldOfSmallHash() {
    Append({"HSET", "hash:" + std::to_string(Below(elements_)),
            "field:" + std::to_string(Below(kFieldsOfSmallHash)), NewDocument().text()});
    return {':', 0, 0};
  }

  Expected Push() {
    Append({"RPUSH", "list", NewDocument().text()});
    return {':', 0};
  }
  Expected PushOrPop() {
    if (turn_++ % 2 == 0) return Push();
    Append({"LPOP", "list"});
    return {'$', 1};
  }

  Expected FillStream() {
    ++added_;
    Append({"XADD", "stream", std::to_string(added_), "data", Document(values_, added_).text()});
    return {'$', 0};
  }
  Expected AddOrReadEntries() {
    if (turn_++ % 2 == 0) {
      Append({"XADD", "stream", "*", "data", NewDocument().text()});
      return {'$', 0};
    }
    Append({"XRANGE", "stream", std::to_string(1 + RangeStart()), "+", "COUNT",
            std::to_string(kRangeLength)});
    return {'*', kRangeLength};
  }

  Expected FillHashes() {
    const uint64_t left_in_hash = fields_per_hash() - added_ % fields_per_hash();
    const uint64_t count = std::min(kElementsPerFillCommand, left_in_hash);
    Append({"HSET", HashOf(added_)}, 2 * count);
    for (uint64_t i = 0; i < count; ++i, ++added_) {
      AppendArgument(FieldOf(added_));
      AppendArgument(Document(values_, added_).text());
    }
    return {':', 0, static_cast<int64_t>(count)};
  }
  Expected GetField() {
    const uint64_t element = Below(elements_);
    Append({"HGET", HashOf(element), FieldOf(element)});
    return {'$', 1};
  }
  Expected OverwriteField() {
    const uint64_t element = Below(elements_);
    Append({"HSET", HashOf(element), FieldOf(element), NewDocument().text()});
    return {':', 0, 0};
  }

  Expected FillSortedSet() {
    const uint64_t count = std::min(kElementsPerFillCommand, elements_ - added_);
    Append({"ZADD", "zset"}, 2 * count);
    for (uint64_t i = 0; i < count; ++i, ++added_) {
      AppendArgument(std::to_string(added_));
      AppendArgument(Document(values_, added_).text());
    }
    return {':', 0, static_cast<int64_t>(count)};
  }
  Expected GetScore() {
    Append({"ZSCORE", "zset", Document(values_, Below(elements_)).text()});
    return {'$', 0};
  }
  // This needs the scores that the fill gave, so it must run before ChangeScore.
  Expected ReadScoreRange() {
    Append({"ZRANGE", "zset", std::to_string(RangeStart()), "+inf", "BYSCORE", "LIMIT", "0",
            std::to_string(kRangeLength)});
    return {'*', kRangeLength};
  }
  Expected ChangeScore() {
    Append({"ZADD", "zset", std::to_string(Below(elements_)),
            Document(values_, Below(elements_)).text()});
    return {':', 0, 0};
  }

 private:
  uint64_t Below(uint64_t limit) { return NextRandom(random_) % limit; }
  uint64_t RangeStart() { return Below(elements_ - kRangeLength + 1); }
  Document NewDocument() { return {values_, NextRandom(random_)}; }

  Expected GetString(uint64_t element) {
    Append({"GET", "key:" + std::to_string(element)});
    return {'$', 1};
  }
  Expected SetString(uint64_t element) {
    Append({"SET", "key:" + std::to_string(element), NewDocument().text()});
    return {'+', 0};
  }

  uint64_t fields_per_hash() const {
    if (elements_ % kHashes != 0) Die("ELEMENTS must be a multiple of the number of hashes");
    return elements_ / kHashes;
  }
  std::string HashOf(uint64_t element) const {
    return "hash:" + std::to_string(element / fields_per_hash());
  }
  std::string FieldOf(uint64_t element) const {
    return "field:" + std::to_string(element % fields_per_hash());
  }

  // Starts a command. The caller appends `more` further arguments.
  void Append(std::initializer_list<std::string_view> arguments, size_t more = 0) {
    output_.append("*").append(std::to_string(arguments.size() + more)).append("\r\n");
    for (const std::string_view argument : arguments) AppendArgument(argument);
  }
  void AppendArgument(std::string_view argument) {
    output_.append("$").append(std::to_string(argument.size())).append("\r\n");
    output_.append(argument).append("\r\n");
  }

  const Values values_;
  const uint64_t elements_;
  const Zipf zipf_;
  uint64_t random_;
  uint64_t added_;
  uint64_t turn_ = 0;
  std::string output_;
};

struct Work {
  std::string_view name;
  Expected (Commands::*next)();
};

constexpr auto kWorks = std::to_array<Work>({
    {"fill-strings", &Commands::FillStrings},
    {"zipf", &Commands::UsePopularString},
    {"get", &Commands::GetAnyString},
    {"set", &Commands::SetAnyString},
    {"set-ttl", &Commands::SetAnyStringWithTtl},
    {"hot-get", &Commands::GetHotString},
    {"hot-incr", &Commands::IncrementHotCounter},
    {"fill-small-hashes", &Commands::FillSmallHashes},
    {"hset-small", &Commands::OverwriteFieldOfSmallHash},
    {"rpush", &Commands::Push},
    {"rpush-lpop", &Commands::PushOrPop},
    {"fill-stream", &Commands::FillStream},
    {"xadd-xrange", &Commands::AddOrReadEntries},
    {"fill-hashes", &Commands::FillHashes},
    {"hget", &Commands::GetField},
    {"hset", &Commands::OverwriteField},
    {"fill-zset", &Commands::FillSortedSet},
    {"zscore", &Commands::GetScore},
    {"zrange", &Commands::ReadScoreRange},
    {"zadd", &Commands::ChangeScore},
});

struct Reply {
  size_t end = 0;
  uint64_t documents = 0;
  int64_t number = 0;
};

// Advances reply.end over one RESP2 value. Returns false if the value has not fully arrived.
bool ScanValue(std::string_view input, Values values, Reply& reply) {
  if (reply.end >= input.size()) return false;
  const char type = input[reply.end];
  if (type != ':' && type != '$' && type != '*') {
    const size_t line_end = input.find('\r', reply.end);
    if (line_end == std::string_view::npos) return false;
    const std::string_view line = input.substr(reply.end, line_end - reply.end);
    if (line != "+OK") Die("the server replied " + std::string(line));
    reply.end = line_end + 2;
    return reply.end <= input.size();
  }
  // A range has dozens of lines, so each is parsed in one pass, without a search for its end.
  int64_t number = 0;
  const char* const stop =
      std::from_chars(input.data() + reply.end + 1, input.data() + input.size(), number).ptr;
  reply.end = static_cast<size_t>(stop - input.data()) + 2;
  if (reply.end > input.size()) return false;
  if (*stop != '\r') Die("the server sent a malformed reply");
  if (type == '$' && number >= 0) {
    reply.end += static_cast<size_t>(number) + 2;
    reply.documents += Document::CanHaveSize(values, static_cast<size_t>(number)) ? 1 : 0;
  }
  for (int64_t i = 0; type == '*' && i < number; ++i) {
    if (!ScanValue(input, values, reply)) return false;
  }
  reply.number = number;
  return reply.end <= input.size();
}

class Client {
 public:
  Client(uint16_t port, Values values) : socket_(ConnectToLoopback(port)), values_(values) {}
  ~Client() { ::close(socket_); }
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  int socket() const { return socket_; }
  bool idle() const { return expected_.empty(); }

  void Expect(Expected expected) { expected_.push_back(expected); }

  void Send(std::string_view batch) {
    sent_at_ = Clock::now();
    while (!batch.empty()) {
      const ssize_t sent = ::send(socket_, batch.data(), batch.size(), MSG_NOSIGNAL);
      if (sent < 0) Die("the server closed a connection");
      batch.remove_prefix(static_cast<size_t>(sent));
    }
  }

  // Checks the replies that have arrived, and records the latency of each.
  void Receive(std::deque<float>& latencies) {
    std::array<char, 64 << 10> bytes;
    const ssize_t got = ::recv(socket_, bytes.data(), bytes.size(), 0);
    if (got <= 0) Die("the server closed a connection");
    const auto latency = static_cast<float>(SecondsSince(sent_at_));
    std::string_view rest(bytes.data(), static_cast<size_t>(got));
    if (!input_.empty()) rest = input_.append(rest);
    for (Reply reply; ScanValue(rest, values_, reply); reply = {}) {
      Check(rest.substr(0, reply.end), reply);
      latencies.push_back(latency);
      rest.remove_prefix(reply.end);
    }
    input_ = std::string(rest);
  }

 private:
  void Check(std::string_view text, const Reply& reply) {
    if (expected_.empty()) Die("the server sent more replies than it got commands");
    const Expected expected = expected_.front();
    expected_.pop_front();
    if (text[0] != expected.type || reply.number < 0 || reply.documents != expected.documents ||
        (expected.number >= 0 && reply.number != expected.number))
      Die("a command missed or got a wrong reply: " + std::string(text.substr(0, text.find('\r'))));
  }

  const int socket_;
  const Values values_;
  std::string input_;  // The start of a reply that has not fully arrived.
  std::deque<Expected> expected_;
  Clock::time_point sent_at_;
};

struct Options {
  uint16_t port;
  Work work;
  size_t clients;
  size_t batch;
  uint64_t elements;
  uint64_t commands;
  double seconds;
  uint64_t seed;
  uint64_t filled;
  Values values;
};

Values ParseValues(std::string_view name) {
  if (name == "json") return Values::kJson;
  if (name == "random") return Values::kRandom;
  if (name == "mixed") return Values::kMixed;
  if (name == "small") return Values::kSmall;
  Die("there are no values named " + std::string(name));
}

class Load {
 public:
  explicit Load(const Options& options)
      : options_(options),
        commands_(options.elements, options.seed, options.filled, options.values) {
    for (size_t i = 0; i < options.clients; ++i)
      polled_.push_back({clients_.emplace_back(options.port, options.values).socket(), POLLIN, 0});
  }

  void Run() {
    start_ = Clock::now();
    for (Client& client : clients_) SendBatch(client);
    while (latencies_.size() < sent_) {
      if (::poll(polled_.data(), polled_.size(), kReplyTimeoutMs) <= 0)
        Die("the server stopped replying");
      for (size_t i = 0; i < clients_.size(); ++i) {
        if (polled_[i].revents == 0) continue;
        clients_[i].Receive(latencies_);
        if (clients_[i].idle() && SecondsSince(start_) < options_.seconds) SendBatch(clients_[i]);
      }
    }
    const double seconds = SecondsSince(start_);
    const auto p99 = latencies_.begin() + static_cast<ptrdiff_t>(latencies_.size() * 99 / 100);
    std::ranges::nth_element(latencies_, p99);
    std::printf("%zu %.6f %.6f %d\n", latencies_.size(), seconds, *p99, done() ? 0 : 1);
  }

 private:
  bool done() const {
    return commands_.filled() || (options_.commands != 0 && sent_ == options_.commands);
  }

  void SendBatch(Client& client) {
    if (options_.work.name.starts_with("hot"))
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    for (size_t i = 0; i < options_.batch && !done(); ++i, ++sent_)
      client.Expect((commands_.*options_.work.next)());
    client.Send(commands_.output());
    commands_.output().clear();
  }

  const Options options_;
  Commands commands_;
  std::deque<Client> clients_;
  std::vector<pollfd> polled_;
  std::deque<float> latencies_;
  uint64_t sent_ = 0;
  Clock::time_point start_;
};

}  // namespace

int main(int argc, char** argv) {
  if (argc < 9 || argc > 11)
    Die("usage: PORT WORK CLIENTS BATCH ELEMENTS COMMANDS SECONDS SEED [FILLED [VALUES]]");
  const auto work = std::ranges::find(kWorks, std::string_view(argv[2]), &Work::name);
  if (work == kWorks.end()) Die("there is no work named " + std::string(argv[2]));
  const Options options{.port = Parse<uint16_t>(argv[1]),
                        .work = *work,
                        .clients = Parse<size_t>(argv[3]),
                        .batch = Parse<size_t>(argv[4]),
                        .elements = Parse<uint64_t>(argv[5]),
                        .commands = Parse<uint64_t>(argv[6]),
                        .seconds = Parse<double>(argv[7]),
                        .seed = Parse<uint64_t>(argv[8]),
                        .filled = argc > 9 ? Parse<uint64_t>(argv[9]) : 0,
                        .values = ParseValues(argc > 10 ? argv[10] : "json")};
  if (options.clients == 0 || options.batch == 0) Die("CLIENTS and BATCH must be at least 1");
  if (options.elements < kRangeLength) Die("ELEMENTS is smaller than one range");
  if (options.filled >= options.elements) Die("FILLED must be smaller than ELEMENTS");
  Load(options).Run();
  return 0;
}
