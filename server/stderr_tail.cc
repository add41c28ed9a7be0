#include "server/stderr_tail.h"

#include <poll.h>
#include <sys/types.h>
#include <unistd.h>

#include <algorithm>
#include <climits>

namespace holdfast::server {
namespace {

// A pipe that nobody reads must not keep a thread from aborting.
constexpr int kStderrPatienceMs = 500;

}  // namespace

StderrTail::StderrTail() : original_(stderr) {
  cookie_io_functions_t functions{};
  functions.write = [](void* cookie, const char* bytes, size_t size) {
    auto* const tail = static_cast<StderrTail*>(cookie);
    tail->Record({bytes, size});
    tail->Forward({bytes, size});
    return static_cast<ssize_t>(size);
  };
  stream_ = ::fopencookie(this, "w", functions);
  if (stream_ == nullptr) return;
  static_cast<void>(std::setvbuf(stream_, nullptr, _IONBF, 0));
  stream_->_fileno = STDERR_FILENO;  // for libraries and modules that call fileno(stderr)
  stderr = stream_;
}

StderrTail::~StderrTail() {
  if (stream_ == nullptr) return;
  stderr = original_;
  static_cast<void>(std::fclose(stream_));
}

void StderrTail::Record(std::string_view text) {
  size_t end = recorded_bytes_.load();
  for (const char byte : text) text_[end++ % text_.size()].store(byte, std::memory_order_relaxed);
  recorded_bytes_.store(end);
}

void StderrTail::Forward(std::string_view text) const {
  while (!text.empty()) {
    pollfd output{.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0};
    if (::poll(&output, 1, kStderrPatienceMs) == 0) return;
    const size_t size = std::min<size_t>(text.size(), PIPE_BUF);
    if (std::fwrite(text.data(), 1, size, original_) != size) return;
    text.remove_prefix(size);
  }
}

std::string_view StderrTail::Read(Buffer& buffer) const {
  const size_t end = recorded_bytes_.load();
  const size_t size = std::min(end, buffer.size());
  for (size_t i = 0; i < size; ++i)
    buffer[i] = text_[(end - size + i) % text_.size()].load(std::memory_order_relaxed);
  return {buffer.data(), size};
}

}  // namespace holdfast::server
