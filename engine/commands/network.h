// The connections that a store opens itself: to its primary, and to the target of MIGRATE. Whoever
// opens the store provides the Dialer, so a test can replace the network.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "holdfast/result.h"

namespace holdfast::commands {

struct Endpoint {
  std::string host;
  uint16_t port = 0;

  std::string Text() const { return host + ":" + std::to_string(port); }
  friend bool operator==(const Endpoint&, const Endpoint&) = default;
};

// Whether the text can be a host name or an address. Such a text is safe in logs and in INFO.
bool IsHostName(std::string_view text);

// Limits a wait for the other side. A wait that ends early fails with kUnavailable.
struct IoTimeout {
  static constexpr std::chrono::milliseconds kCheckInterval{50};

  std::chrono::milliseconds timeout;  // It starts again whenever there is progress.
  std::function<bool()> keep_going;   // It is asked once in each kCheckInterval of waiting.
};

// One thread at a time uses a link, and destroying it closes the connection.
class Link {
 public:
  virtual ~Link() = default;
  // Returns the number of bytes read, or 0 if none have arrived within `wait`. The end of the
  // connection is an error.
  virtual Result<size_t> Read(std::span<char> room, std::chrono::milliseconds wait) = 0;
  // Sends all the bytes.
  virtual Status Write(std::string_view bytes, const IoTimeout& io_timeout) = 0;
  virtual int FileDescriptor() const = 0;
};

// Any thread may call it.
class Dialer {
 public:
  virtual ~Dialer() = default;
  virtual Result<std::unique_ptr<Link>> Dial(const Endpoint& endpoint, bool tls,
                                             const IoTimeout& io_timeout) = 0;
};

// Reads the replies of another server line by line.
class LineReader {
 public:
  explicit LineReader(Link& link) : link_(link) {}

  // Returns the next line without its ending. A line of more than 4 KiB is an error.
  Result<std::string> Next(const IoTimeout& io_timeout);
  // Returns the bytes that have been read beyond the last line, and forgets them.
  std::string TakeRest();

 private:
  Link& link_;
  std::string buffer_;
};

}  // namespace holdfast::commands
