#include "engine/core/escaping_logger.h"

#include <algorithm>
#include <bit>
#include <cstdint>

namespace holdfast {
namespace {

// The length of the printable UTF-8 character at the start of `text`, or 0 if there is none.
size_t PrintableLength(std::string_view text) {
  const auto first = static_cast<uint8_t>(text[0]);
  if (first < 0x80) return first >= 0x20 && first != 0x7f ? 1 : 0;
  const auto length = static_cast<size_t>(std::countl_one(first));
  if (length < 2 || length > 4 || length > text.size()) return 0;
  uint32_t code = first & (0x7fU >> length);
  for (const char next : text.substr(1, length - 1)) {
    if ((static_cast<uint8_t>(next) & 0xc0U) != 0x80) return 0;
    code = code << 6 | (static_cast<uint8_t>(next) & 0x3fU);
  }
  // Lower values are overlong encodings or, with two bytes, control characters.
  constexpr uint32_t kLowestByLength[] = {0, 0, 0xa0, 0x800, 0x10000};
  const bool surrogate = code >= 0xd800 && code <= 0xdfff;
  const bool separator = code == 0x2028 || code == 0x2029;
  return code < kLowestByLength[length] || code > 0x10ffff || surrogate || separator ? 0 : length;
}

// Passes the escaped text to `take`, one character or escape sequence at a time, until it refuses.
template <typename Take>
void ForEachEscaped(std::string_view text, Take take) {
  constexpr char kDigits[] = "0123456789abcdef";
  while (!text.empty()) {
    const size_t length = PrintableLength(text);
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
