#include "engine/core/escaping_logger.h"

#include <algorithm>
#include <cstdint>

#include "engine/support/printable.h"

namespace holdfast {
namespace {

// Passes the escaped text to `take`, one character or escape sequence at a time, until it refuses.
template <typename Take>
void ForEachEscaped(std::string_view text, Take take) {
  constexpr char kDigits[] = "0123456789abcdef";
  while (!text.empty()) {
    const size_t length = FirstPrintableCharacter(text).bytes;
    const auto byte = static_cast<uint8_t>(text[0]);
    const char hex[] = {'\\', 'x', kDigits[byte >> 4], kDigits[byte & 0xfU]};
    std::string_view piece(hex, sizeof(hex));
    if (length != 0) piece = text.substr(0, length);
    if (byte == '\n') piece = "\\n";
    if (byte == '\r') piece = "\\r";
    if (byte == '\t') piece = "\\t";
    if (!take(piece)) return;
    text.remove_prefix(std::max<size_t>(length, 1));
  }
}

}  // namespace

std::string EscapeForLog(std::string_view text) {
  std::string escaped;
  escaped.reserve(text.size());
  ForEachEscaped(text, [&escaped](std::string_view piece) {
    escaped += piece;
    return true;
  });
  return escaped;
}

size_t EscapeForLog(std::string_view text, std::span<char> out) {
  size_t size = 0;
  ForEachEscaped(text, [&size, out](std::string_view piece) {
    if (piece.size() > out.size() - size) return false;
    size += piece.copy(out.data() + size, piece.size());
    return true;
  });
  return size;
}

}  // namespace holdfast
