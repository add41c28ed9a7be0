// The functions and the Zipf distribution that the load generators share. Each of these programs
// has one thread. An error prints a message and ends the program with status 2.
#pragma once

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>

namespace holdfast::bench {

using Clock = std::chrono::steady_clock;

inline constexpr int kReplyTimeoutMs = 120'000;

[[noreturn]] inline void Die(const std::string& why) {
  std::fprintf(stderr, "%s: %s\n", program_invocation_short_name, why.c_str());
  std::exit(2);
}

template <typename Number>
Number Parse(std::string_view text) {
  Number number{};
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size())
    Die("expected a number, but got '" + std::string(text) + "'");
  return number;
}

inline double SecondsSince(Clock::time_point start) {
  return std::chrono::duration<double>(Clock::now() - start).count();
}

// Returns a connected socket, which the caller closes.
inline int ConnectToLoopback(uint16_t port) {
  const int socket = ::socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  if (socket < 0 || ::connect(socket, reinterpret_cast<sockaddr*>(&address), sizeof(address)) != 0)
    Die("cannot connect to the server");
  const int on = 1;
  ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  return socket;
}

// Draws ranks from 0 to count - 1 by inverting the integral of the density x^-exponent. Rank 0 gets
// the interval from `start` to `start` + 1. The exponent must not be 1.
class Zipf {
 public:
  Zipf(uint64_t count, double exponent, double start = 0.5)
      : count_(count),
        start_(start),
        power_(1 - exponent),
        first_(std::pow(start, power_)),
        last_(std::pow(static_cast<double>(count) + start, power_)) {}

  uint64_t Rank(uint64_t random) const {
    const double share = std::ldexp(static_cast<double>(random), -64);
    const double rank = std::pow(first_ + share * (last_ - first_), 1 / power_) - start_;
    return std::min(static_cast<uint64_t>(std::max(rank, 0.0)), count_ - 1);
  }

 private:
  const uint64_t count_;
  const double start_;
  const double power_;
  const double first_;
  const double last_;
};

}  // namespace holdfast::bench
