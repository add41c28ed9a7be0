#include "engine/support/printable.h"

#include <algorithm>
#include <bit>

#include "holdfast/check.h"

namespace holdfast {
namespace {

void AppendHexEscape(std::string& out, char c) {
  constexpr char kHexDigits[] = "0123456789abcdef";
  const auto byte = static_cast<uint8_t>(c);
  out += {'\\', 'x', kHexDigits[byte >> 4], kHexDigits[byte & 0xfU]};
}

bool ChangesTextDirection(uint32_t code) {
  return (code >= 0x202a && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069);
}

}  // namespace

std::string Printable(std::string_view bytes) {
  std::string text;
  for (const char c : bytes) {
    if (c >= ' ' && c <= '~') {
      text += c;
    } else {
      AppendHexEscape(text, c);
    }
  }
  return text;
}

std::string PrintableExcerpt(std::string_view bytes, size_t most_bytes) {
  return Printable(bytes.substr(0, most_bytes)) + (bytes.size() > most_bytes ? "..." : "");
}

std::string PrintableUtf8(std::string_view bytes) {
  std::string text;
  while (!bytes.empty()) {
    const Utf8Character first = FirstPrintableCharacter(bytes);
    const size_t length = ChangesTextDirection(first.code) ? 0 : first.bytes;
    if (length == 0) AppendHexEscape(text, bytes.front());
    if (bytes.front() == '\\') text += '\\';
    text += bytes.substr(0, length);
    bytes.remove_prefix(length == 0 ? 1 : length);
  }
  return text;
}

std::string DoubleQuoted(std::string_view bytes) {
  constexpr std::string_view kEscaped = "\\\"\n\r\t\a\b";
  constexpr std::string_view kLetters = "\\\"nrtab";
  std::string text = "\"";
  for (const char c : bytes) {
    if (c >= ' ' && c <= '~' && c != '\\' && c != '"') {
      text += c;
    } else if (const size_t escape = kEscaped.find(c); escape != std::string_view::npos) {
      text += {'\\', kLetters[escape]};
    } else {
      AppendHexEscape(text, c);
    }
  }
  text += '"';
  return text;
}

std::string CopyWithoutBreaks(std::string_view text) {
  std::string line(text);
  std::ranges::replace_if(line, [](char c) { return c == '\r' || c == '\n'; }, ' ');
  return line;
}

std::string BytesInHex(std::span<const uint8_t> bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  for (const uint8_t byte : bytes) text += {kDigits[byte >> 4], kDigits[byte & 15]};
  return text;
}

Utf8Character FirstPrintableCharacter(std::string_view text) {
  HF_DCHECK(!text.empty());
  const auto first = static_cast<uint8_t>(text[0]);
  if (first >= ' ' && first <= '~') return {.code = first, .bytes = 1};
  const auto length = static_cast<size_t>(std::countl_one(first));
  if (length < 2 || length > 4 || length > text.size()) return {};
  uint32_t code = first & (0x7fU >> length);
  for (const char next : text.substr(1, length - 1)) {
    if ((static_cast<uint8_t>(next) & 0xc0U) != 0x80) return {};
    code = code << 6 | (static_cast<uint8_t>(next) & 0x3fU);
  }
  // Lower values are overlong encodings or, with two bytes, control characters.
  constexpr uint32_t kLowestByLength[] = {0, 0, 0xa0, 0x800, 0x10000};
  const bool surrogate = code >= 0xd800 && code <= 0xdfff;
  const bool separator = code == 0x2028 || code == 0x2029;
  if (code < kLowestByLength[length] || code > 0x10ffff || surrogate || separator) return {};
  return {.code = code, .bytes = length};
}

}  // namespace holdfast
