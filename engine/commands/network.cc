#include "engine/commands/network.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <utility>

#include "engine/support/printable.h"

namespace holdfast::commands {

bool IsHostName(std::string_view text) {
  constexpr size_t kMostBytes = 255;
  return !text.empty() && text.size() <= kMostBytes && std::ranges::all_of(text, [](char c) {
    return c > ' ' && c <= '~' && !std::string_view("\"'\\,=").contains(c);
  });
}

Result<std::string> LineReader::Next(const IoTimeout& io_timeout) {
  constexpr size_t kMostLineBytes = 4096;
  const auto deadline = std::chrono::steady_clock::now() + io_timeout.timeout;
  size_t end = buffer_.find('\n');
  while (end == std::string::npos) {
    if (buffer_.size() > kMostLineBytes) {
      return MakeError(ErrorCode::kCorruption,
                       fmt::format("a reply does not end: '{}'", PrintableExcerpt(buffer_)));
    }
    if (!io_timeout.keep_going()) return MakeError(ErrorCode::kUnavailable, "cancelled");
    if (std::chrono::steady_clock::now() >= deadline)
      return MakeError(ErrorCode::kUnavailable, "timed out while waiting for a reply");
    std::array<char, kMostLineBytes> room{};
    const size_t read =
        HF_TRY(link_.Read(room, std::min(io_timeout.timeout, IoTimeout::kCheckInterval)));
    buffer_.append(room.data(), read);
    end = buffer_.find('\n');
  }
  std::string line = buffer_.substr(0, end);
  buffer_.erase(0, end + 1);
  if (line.ends_with('\r')) line.pop_back();
  return line;
}

std::string LineReader::TakeRest() { return std::exchange(buffer_, {}); }

}  // namespace holdfast::commands
