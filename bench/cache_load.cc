// The load generator of bench/cache.py, bench/day.py and bench/real_size.py. A request is a GET
// and, after a miss, a SET with a TTL. The keys follow a Zipf distribution with exponent 0.8.
//
//   cache_load PORT PROTOCOL CLIENTS KEYS CONTENT SIZES SMALLEST LARGEST TTL REQUESTS SECONDS SEED
//              [RATE [MODE [BATCH]]]
//
// PROTOCOL is resp or memcached, and CONTENT is random or text. The values have from SMALLEST to
// LARGEST bytes, and SIZES is their distribution: uniform or log-uniform. The TTLs lie between half
// of TTL and TTL seconds. The load ends after REQUESTS requests or SECONDS seconds, whichever comes
// first, or when the server closes a connection. REQUESTS may be 0 for no limit.
//
// RATE is the requests a second of all clients together. If it is 0 or absent, they send as fast as
// they can. Otherwise each client follows a fixed schedule, and the time by which the server has
// put it behind counts toward the wait of its next GET. Every request that is due within SECONDS is
// sent, so the load lasts longer if the clients are behind at the end.
//
// MODE is cache-aside, which is the default, fill, overwrite or read. With fill and overwrite, a
// request is only a SET, and with read only a GET. A fill sets the keys in turn, from the least
// popular on, and the last two modes pick them uniformly.
//
// Each client sends BATCH requests at a time, which is 1 by default. A RATE needs that default.
//
// The output is one line of JSON with the fields of Result in bench/cache.py. A refused SET is
// counted, and the first refusal goes to the standard error. The program exits with status 2 at the
// first wrong value, failed GET or unexpected reply.
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cinttypes>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <ctime>
#include <deque>
#include <limits>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "bench/load_support.h"
#include "bench/load_values.h"

namespace holdfast::bench {
namespace {

constexpr size_t kPoolBytes = size_t{16} << 20;
constexpr size_t kSmallestValueBytes = 32;  // A value begins with its key.
constexpr double kNever = std::numeric_limits<double>::infinity();

enum class Mode : uint8_t { kCacheAside, kFill, kOverwrite, kRead };

struct Options {
  uint16_t port;
  bool memcached;
  size_t clients;
  uint64_t keys;
  bool text;
  bool log_uniform;
  size_t smallest_bytes;
  size_t largest_bytes;
  uint64_t ttl_seconds;
  uint64_t requests;
  double seconds;
  uint64_t seed;
  uint64_t rate;
  Mode mode;
  size_t batch;
};

std::string MakeRandomPool() {
  std::string pool;
  for (uint64_t state = 0; pool.size() < kPoolBytes;) {
    const uint64_t bits = NextRandom(state);
    pool.append(reinterpret_cast<const char*>(&bits), sizeof(bits));
  }
  return pool;
}

// The words are made up, and their frequencies follow Zipf's law as those of a language do.
std::string MakeTextPool() {
  uint64_t state = 0;
  std::vector<std::string> words(4096);
  for (std::string& word : words) {
    word.resize(2 + NextRandom(state) % 9);
    for (char& letter : word) letter = static_cast<char>('a' + NextRandom(state) % 26);
  }
  const Zipf zipf(words.size(), 1.07);
  std::string pool;
  while (pool.size() < kPoolBytes) pool.append(words[zipf.Rank(NextRandom(state))]).append(" ");
  return pool;
}

// A value is its key followed by a slice of a pool of bytes, so it costs little to make or compare.
// It depends only on the key, so that one run can verify what an earlier run has stored.
struct Item {
  std::string key;
  std::string_view slice;

  size_t value_size() const { return key.size() + slice.size(); }
  bool HasValue(std::string_view value) const {
    return value.starts_with(key) && value.substr(key.size()) == slice;
  }
};

Item MakeItem(const Options& options, std::string_view pool, uint64_t rank) {
  Item item{.key = "page:" + std::to_string(rank), .slice = {}};
  uint64_t state = rank;
  const double share = std::ldexp(static_cast<double>(NextRandom(state)), -64);
  const auto smallest = static_cast<double>(options.smallest_bytes);
  const auto largest = static_cast<double>(options.largest_bytes);
  const auto size =
      static_cast<size_t>(options.log_uniform ? smallest * std::pow(largest / smallest, share)
                                              : std::lerp(smallest, largest, share));
  item.slice = pool.substr(NextRandom(state) % (pool.size() - size), size - item.key.size());
  return item;
}

enum class Reply : uint8_t { kIncomplete, kHit, kMiss, kStored, kRefused };

// One connection, which sends the commands of a batch together.
class Client {
 public:
  Client(uint16_t port, bool memcached) : socket_(ConnectToLoopback(port)), memcached_(memcached) {}
  ~Client() { ::close(socket_); }
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  bool is_idle() const { return unanswered_.empty(); }
  // These two describe the command that was answered last.
  const Item& item() const { return answered_.item; }
  Clock::time_point sent_at() const { return answered_.sent_at; }
  const std::string& refusal() const { return refusal_; }
  pollfd events() const {
    return {socket_, static_cast<short>(output_.empty() ? POLLIN : POLLIN | POLLOUT), 0};
  }

  void Get(const Item& item) {
    output_.append(memcached_ ? "get " : "*2\r\n$3\r\nGET\r\n" + BulkHeader(item.key.size()));
    output_.append(item.key).append("\r\n");
    unanswered_.push_back({item, false, Clock::now()});
  }

  void Set(const Item& item, uint64_t ttl_seconds) {
    const std::string ttl = std::to_string(ttl_seconds);
    const size_t size = item.value_size();
    output_.append(memcached_
                       ? "set " + item.key + " 0 " + ttl + " " + std::to_string(size) + "\r\n"
                       : "*5\r\n$3\r\nSET\r\n" + Bulk(item.key) + BulkHeader(size));
    output_.append(item.key).append(item.slice).append("\r\n");
    if (!memcached_) output_.append(Bulk("EX")).append(Bulk(ttl));
    unanswered_.push_back({item, true, Clock::now()});
  }

  // It never blocks, so that one connection delays no other. Receive reports a closed connection.
  void Send() {
    if (output_.empty()) return;
    const ssize_t sent =
        ::send(socket_, output_.data(), output_.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent > 0) output_.erase(0, static_cast<size_t>(sent));
  }

  // Returns false if the server has closed the connection.
  bool Receive() {
    std::array<char, 256 << 10> bytes;
    const ssize_t got = ::recv(socket_, bytes.data(), bytes.size(), 0);
    if (got <= 0) return false;
    input_.erase(0, std::exchange(taken_, 0));
    input_.append(bytes.data(), static_cast<size_t>(got));
    return true;
  }

  Reply TakeReply() {
    const size_t line_end = input_.find("\r\n", taken_);
    if (line_end == std::string::npos) return Reply::kIncomplete;
    const std::string_view line = std::string_view(input_).substr(taken_, line_end - taken_);
    if (unanswered_.empty()) Die("no command was waiting for the reply " + std::string(line));
    std::string_view rest = std::string_view(input_).substr(line_end + 2);
    const Command& command = unanswered_.front();
    const Reply reply =
        command.sets ? CheckSetReply(command.item, line) : CheckGetReply(command.item, line, rest);
    if (reply == Reply::kIncomplete) return reply;
    taken_ = input_.size() - rest.size();
    answered_ = std::move(unanswered_.front());
    unanswered_.pop_front();
    return reply;
  }

 private:
  struct Command {
    Item item;
    bool sets = false;
    Clock::time_point sent_at;
  };

  static std::string BulkHeader(size_t size) { return "$" + std::to_string(size) + "\r\n"; }
  static std::string Bulk(const std::string& text) {
    return BulkHeader(text.size()) + text + "\r\n";
  }

  Reply CheckSetReply(const Item& item, std::string_view line) {
    if (line == (memcached_ ? "STORED" : "+OK")) return Reply::kStored;
    if (!line.starts_with(memcached_ ? "SERVER_ERROR" : "-"))
      Die("the SET of " + item.key + " got the unexpected reply " + std::string(line));
    refusal_ = line;
    return Reply::kRefused;
  }

  // Takes the value off `rest`.
  Reply CheckGetReply(const Item& item, std::string_view line, std::string_view& rest) const {
    if (line == (memcached_ ? "END" : "$-1")) return Reply::kMiss;
    const size_t size = item.value_size();
    const std::string expected =
        (memcached_ ? "VALUE " + item.key + " 0 " : "$") + std::to_string(size);
    if (line != expected)
      Die("the GET of " + item.key + " got " + std::string(line) + " instead of " + expected);
    const std::string_view ending = memcached_ ? "\r\nEND\r\n" : "\r\n";
    if (rest.size() < size + ending.size()) return Reply::kIncomplete;
    if (!item.HasValue(rest.substr(0, size)) || !rest.substr(size).starts_with(ending))
      Die("the GET of " + item.key + " got a wrong value");
    rest.remove_prefix(size + ending.size());
    return Reply::kHit;
  }

  const int socket_;
  const bool memcached_;
  std::deque<Command> unanswered_;
  Command answered_;
  std::string output_;  // These bytes have yet to be sent.
  std::string input_;
  size_t taken_ = 0;  // So many bytes of input_ belong to answered commands.
  std::string refusal_;
};

// When one client's requests are due. All times are seconds since the start of the load.
//
// The lag is computed from the durations of the requests alone, as if each had been sent on time or
// right after the previous one. A stall of the server is thus charged to every request that it
// delays, but neither oversleeping nor the backlog that it leaves is charged to any.
class Schedule {
 public:
  Schedule(double first_due, double interval) : due_(first_due), interval_(interval) {}

  double due() const { return in_flight_ ? kNever : due_; }
  double lag() const { return lag_; }

  void Start(double now) {
    in_flight_ = true;
    started_at_ = now;
  }

  void Finish(double now) {
    in_flight_ = false;
    due_ += interval_;
    if (interval_ > 0) lag_ = std::max(0.0, lag_ + (now - started_at_) - interval_);
  }

 private:
  double due_;
  const double interval_;  // This is 0 without pacing, so a request is always due and never late.
  double started_at_ = 0;
  double lag_ = 0;
  bool in_flight_ = false;
};

// A histogram whose buckets are 0.1% wide. Its size does not depend on the number of waits.
class Waits {
 public:
  void Add(double seconds) {
    const auto bucket = static_cast<size_t>(std::log1p(seconds / kUnitSeconds) / kWidth);
    ++counts_[std::min(bucket, counts_.size() - 1)];
    ++total_;
    longest_ = std::max(longest_, seconds);
  }

  double longest() const { return longest_; }

  // The result is rounded up to the end of its bucket.
  double P999() const {
    uint64_t seen = 0;
    for (size_t bucket = 0; bucket + 1 < counts_.size(); ++bucket) {
      seen += counts_[bucket];
      if (seen > total_ * 999 / 1000)
        return std::min(longest_,
                        std::expm1(static_cast<double>(bucket + 1) * kWidth) * kUnitSeconds);
    }
    return longest_;
  }

 private:
  static constexpr double kUnitSeconds = 1e-6;
  static constexpr double kWidth = 0.001;

  std::vector<uint64_t> counts_ = std::vector<uint64_t>(22'000);  // They reach about an hour.
  uint64_t total_ = 0;
  double longest_ = 0;
};

class Load {
 public:
  explicit Load(const Options& options)
      : options_(options),
        pool_(options.text ? MakeTextPool() : MakeRandomPool()),
        zipf_(options.keys, 0.8, 1),
        random_(options.seed) {
    random_ = NextRandom(random_);
    for (size_t i = 0; i < options.clients; ++i) {
      clients_.emplace_back(options.port, options.memcached);
      schedules_.emplace_back(SecondsFor(i), SecondsFor(options.clients));
    }
  }

  void Run() {
    start_ = Clock::now();
    std::vector<pollfd> polled(clients_.size());
    while (!disconnected_) {
      double next_due = kNever;
      for (size_t i = 0; i < clients_.size(); ++i)
        next_due = std::min(next_due, StartIfDue(clients_[i], schedules_[i]));
      if (next_due == kNever && finished_ == started_) break;
      std::ranges::transform(clients_, polled.begin(), &Client::events);
      Poll(polled, next_due);
      for (size_t i = 0; i < clients_.size(); ++i) {
        if ((polled[i].revents & ~POLLOUT) != 0) HandleReplies(clients_[i], schedules_[i]);
        clients_[i].Send();
      }
    }
    // The last request has its whole interval, or a short load would seem to exceed its rate.
    Print(std::max(SecondsSince(start_), SecondsFor(finished_)));
  }

 private:
  // Returns how long so many requests take at the given rate, or 0 without pacing.
  double SecondsFor(uint64_t requests) const {
    if (options_.rate == 0) return 0;
    return static_cast<double>(requests) / static_cast<double>(options_.rate);
  }

  // Returns when to call it again, which is kNever if the client is busy or has finished.
  double StartIfDue(Client& client, Schedule& schedule) {
    const double due = schedule.due();
    if (due == kNever || (options_.requests != 0 && started_ == options_.requests)) return kNever;
    const double now = SecondsSince(start_);
    if (started_ != 0 && (options_.rate == 0 ? now : due) >= options_.seconds) return kNever;
    if (now < due) return due;
    schedule.Start(now);
    uint64_t end = started_ + options_.batch;
    if (options_.requests != 0) end = std::min(end, options_.requests);
    for (; started_ < end; ++started_) {
      const Item item = MakeItem(options_, pool_, NextRank());
      if (options_.mode == Mode::kFill || options_.mode == Mode::kOverwrite) {
        client.Set(item, NextTtlSeconds());
      } else {
        client.Get(item);
      }
    }
    client.Send();
    return kNever;
  }

  uint64_t NextRank() {
    if (options_.mode == Mode::kFill) return options_.keys - 1 - started_ % options_.keys;
    if (options_.mode == Mode::kCacheAside) return zipf_.Rank(NextRandom(random_));
    return NextRandom(random_) % options_.keys;
  }

  // The TTL has its own generator, so that every server gets the same sequence of keys.
  uint64_t NextTtlSeconds() {
    return options_.ttl_seconds - NextRandom(ttl_random_) % (options_.ttl_seconds / 2 + 1);
  }

  // Waits until a connection is ready or the next request is due.
  void Poll(std::vector<pollfd>& polled, double next_due) const {
    const double seconds =
        next_due == kNever ? kReplyTimeoutMs / 1e3 : next_due - SecondsSince(start_);
    const auto ns = static_cast<int64_t>(std::max(seconds, 0.0) * 1e9);
    const timespec timeout{.tv_sec = ns / 1'000'000'000, .tv_nsec = ns % 1'000'000'000};
    const int ready = ::ppoll(polled.data(), polled.size(), &timeout, nullptr);
    if (ready < 0 || (ready == 0 && next_due == kNever)) Die("the server stopped replying");
  }

  void HandleReplies(Client& client, Schedule& schedule) {
    disconnected_ = disconnected_ || !client.Receive();
    for (Reply reply; !disconnected_ && (reply = client.TakeReply()) != Reply::kIncomplete;)
      Handle(client, schedule, reply);
  }

  void Handle(Client& client, Schedule& schedule, Reply reply) {
    const bool is_first_command =
        reply == Reply::kHit || reply == Reply::kMiss || options_.mode != Mode::kCacheAside;
    waits_.Add(SecondsSince(client.sent_at()) + (is_first_command ? schedule.lag() : 0));
    if (reply == Reply::kMiss && options_.mode == Mode::kCacheAside)
      return client.Set(client.item(), NextTtlSeconds());
    if (reply == Reply::kHit) ++hits_;
    if (reply == Reply::kStored) set_bytes_ += client.item().value_size();
    if (reply == Reply::kRefused && refused_++ == 0)
      std::fprintf(stderr, "%s\n", client.refusal().c_str());
    ++finished_;
    if (!client.is_idle()) return;
    schedule.Finish(SecondsSince(start_));
    StartIfDue(client, schedule);
  }

  void Print(double seconds) const {
    std::printf(R"({"requests":%)" PRIu64 R"(,"hits":%)" PRIu64 R"(,"refused":%)" PRIu64
                R"(,"set_bytes":%)" PRIu64,
                finished_, hits_, refused_, set_bytes_);
    std::printf(R"(,"seconds":%f,"p999_seconds":%f,"longest_seconds":%f,"disconnected":%s})"
                "\n",
                seconds, waits_.P999(), waits_.longest(), disconnected_ ? "true" : "false");
  }

  const Options options_;
  const std::string pool_;
  const Zipf zipf_;
  uint64_t random_;
  uint64_t ttl_random_ = 0;
  std::deque<Client> clients_;
  std::vector<Schedule> schedules_;  // Each client has one.
  Waits waits_;                      // Each GET and each SET has one.
  uint64_t started_ = 0;
  uint64_t finished_ = 0;
  uint64_t hits_ = 0;
  uint64_t refused_ = 0;
  uint64_t set_bytes_ = 0;
  bool disconnected_ = false;
  Clock::time_point start_;
};

// Returns whether `word` is the second of two choices.
bool IsSecondChoice(const std::string& word, const std::string& first, const std::string& second) {
  if (word != first && word != second)
    Die("expected " + first + " or " + second + ", but got '" + word + "'");
  return word == second;
}

Mode ParseMode(const std::string& word) {
  if (word == "cache-aside") return Mode::kCacheAside;
  if (word == "fill") return Mode::kFill;
  if (word == "overwrite") return Mode::kOverwrite;
  if (word == "read") return Mode::kRead;
  Die("expected cache-aside, fill, overwrite or read, but got '" + word + "'");
}

Options ParseOptions(int argc, char** argv) {
  if (argc < 13 || argc > 16)
    Die("usage: PORT PROTOCOL CLIENTS KEYS CONTENT SIZES SMALLEST LARGEST TTL REQUESTS SECONDS "
        "SEED [RATE [MODE [BATCH]]]");
  const Options options{.port = Parse<uint16_t>(argv[1]),
                        .memcached = IsSecondChoice(argv[2], "resp", "memcached"),
                        .clients = Parse<size_t>(argv[3]),
                        .keys = Parse<uint64_t>(argv[4]),
                        .text = IsSecondChoice(argv[5], "random", "text"),
                        .log_uniform = IsSecondChoice(argv[6], "uniform", "log-uniform"),
                        .smallest_bytes = Parse<size_t>(argv[7]),
                        .largest_bytes = Parse<size_t>(argv[8]),
                        .ttl_seconds = Parse<uint64_t>(argv[9]),
                        .requests = Parse<uint64_t>(argv[10]),
                        .seconds = Parse<double>(argv[11]),
                        .seed = Parse<uint64_t>(argv[12]),
                        .rate = argc > 13 ? Parse<uint64_t>(argv[13]) : 0,
                        .mode = argc > 14 ? ParseMode(argv[14]) : Mode::kCacheAside,
                        .batch = argc > 15 ? Parse<size_t>(argv[15]) : 1};
  if (options.clients == 0 || options.keys == 0 || options.ttl_seconds == 0 || options.batch == 0)
    Die("CLIENTS, KEYS, TTL and BATCH must be at least 1");
  if (options.rate != 0 && options.batch != 1) Die("a RATE needs a BATCH of 1");
  if (options.smallest_bytes < kSmallestValueBytes ||
      options.smallest_bytes > options.largest_bytes || options.largest_bytes > kPoolBytes / 2)
    Die("SMALLEST and LARGEST must be in order, and between 32 bytes and 8 MiB");
  return options;
}

}  // namespace
}  // namespace holdfast::bench

int main(int argc, char** argv) {
  holdfast::bench::Load(holdfast::bench::ParseOptions(argc, argv)).Run();
  return 0;
}
