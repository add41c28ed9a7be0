#include "engine/config/plain_text.h"

#include <cstddef>
#include <cstdint>

namespace holdfast::config {
namespace {

constexpr std::string_view kMarkOfUtf8 = "\xEF\xBB\xBF";

uint32_t Unit(std::string_view bytes, size_t at, bool big_endian) {
  const auto byte = [&](size_t i) { return static_cast<uint32_t>(static_cast<uint8_t>(bytes[i])); };
  return big_endian ? byte(at) << 8 | byte(at + 1) : byte(at + 1) << 8 | byte(at);
}

void AppendUtf8(uint32_t code, std::string& text) {
  const auto more = [&](int shift) { text += static_cast<char>(0x80 | (code >> shift & 0x3F)); };
  if (code < 0x80) {
    text += static_cast<char>(code);
  } else if (code < 0x800) {
    text += static_cast<char>(0xC0 | code >> 6);
    more(0);
  } else if (code < 0x10000) {
    text += static_cast<char>(0xE0 | code >> 12);
    more(6);
    more(0);
  } else {
    text += static_cast<char>(0xF0 | code >> 18);
    more(12);
    more(6);
    more(0);
  }
}

std::optional<std::string> FromUtf16(std::string_view bytes, bool big_endian) {
  if (bytes.size() % 2 != 0) return std::nullopt;
  std::string text;
  for (size_t at = 0; at < bytes.size(); at += 2) {
    uint32_t code = Unit(bytes, at, big_endian);
    if (code == 0) return std::nullopt;  // UTF-32
    if (code >= 0xD800 && code < 0xE000) {
      at += 2;
      const uint32_t second = at < bytes.size() ? Unit(bytes, at, big_endian) : 0;
      if (code >= 0xDC00 || second < 0xDC00 || second >= 0xE000) return std::nullopt;
      code = 0x10000 + ((code - 0xD800) << 10) + (second - 0xDC00);
    }
    AppendUtf8(code, text);
  }
  return text;
}

// Without a mark: what begins with a letter, a digit or # tells by its zeros.
std::optional<std::string> Decoded(std::string_view bytes) {
  if (bytes.starts_with(kMarkOfUtf8)) return std::string(bytes.substr(kMarkOfUtf8.size()));
  if (bytes.starts_with("\xFF\xFE")) return FromUtf16(bytes.substr(2), false);
  if (bytes.starts_with("\xFE\xFF")) return FromUtf16(bytes.substr(2), true);
  if (bytes.size() >= 2 && bytes[0] == '\0') return FromUtf16(bytes, true);
  if (bytes.size() >= 2 && bytes[1] == '\0') return FromUtf16(bytes, false);
  return std::string(bytes);
}

struct Slip {
  std::string_view bytes;
  std::string_view name;
  bool at_start = false;  // of a word alone
};
constexpr Slip kSlips[] = {
    {"\u00A0", "a no-break space"},         {"\u200B", "a zero-width space"},
    {"\uFEFF", "a byte-order mark"},        {"\u201C", "typographic quotes", true},
    {"\u201D", "typographic quotes", true}, {"\u201E", "typographic quotes", true},
    {"\u2018", "typographic quotes", true}, {"\u2019", "typographic quotes", true},
};

}  // namespace

std::optional<std::string> PlainText(std::string_view bytes) {
  std::optional<std::string> text = Decoded(bytes);
  if (!text) return text;
  size_t kept = 0;
  for (size_t at = 0; at < text->size(); ++at) {
    const bool is_return = (*text)[at] == '\r';
    if (is_return && at + 1 < text->size() && (*text)[at + 1] == '\n') continue;
    (*text)[kept++] = is_return ? '\n' : (*text)[at];
  }
  text->resize(kept);
  return text;
}

std::string_view SlipAt(std::string_view text, bool at_start) {
  for (const Slip& slip : kSlips) {
    if (text.starts_with(slip.bytes) && (at_start || !slip.at_start)) return slip.name;
  }
  return {};
}

std::string_view SlipInLine(std::string_view line) {
  for (size_t at = 0; at < line.size(); ++at) {
    if (line[at] == '\x1B') return "a terminal escape code";
    const std::string_view slip = SlipAt(line.substr(at), at == 0 || line[at - 1] == ' ');
    if (!slip.empty()) return slip;
  }
  return {};
}

}  // namespace holdfast::config
