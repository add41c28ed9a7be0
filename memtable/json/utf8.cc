#include "memtable/json/utf8.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cstring>

#include "holdfast/check.h"

namespace holdfast::memtable::json {
namespace {

constexpr uint64_t kEachByte = 0x0101010101010101;
constexpr uint64_t kHighBits = 0x80 * kEachByte;

uint64_t LoadWord(const char* bytes) {
  uint64_t word;
  std::memcpy(&word, bytes, sizeof(word));
  return word;
}

// The lowest bit of the result marks the first byte below the limit. Higher bits may be wrong.
uint64_t BytesBelow(uint64_t word, uint8_t limit) {
  return (word - limit * kEachByte) & ~word & kHighBits;
}

bool IsContinuation(char byte) { return (static_cast<uint8_t>(byte) & 0xc0) == 0x80; }

// Returns the length of the sequence of several bytes at the beginning, or 0 if it is invalid.
size_t SequenceBytes(std::string_view text) {
  const auto lead = static_cast<uint8_t>(text.front());
  const auto bytes = static_cast<size_t>(std::countl_one(lead));
  if (bytes < 2 || bytes > 4 || bytes > text.size()) return 0;
  uint32_t code_point = lead & (0x7fU >> bytes);
  for (const char byte : text.substr(1, bytes - 1)) {
    if (!IsContinuation(byte)) return 0;
    code_point = code_point << 6 | (static_cast<uint8_t>(byte) & 0x3fU);
  }
  const uint32_t least = bytes == 2 ? 0x80 : bytes == 3 ? 0x800 : 0x10000;
  const bool is_surrogate = IsHighSurrogate(code_point) || IsLowSurrogate(code_point);
  return code_point >= least && code_point <= 0x10ffff && !is_surrogate ? bytes : 0;
}

}  // namespace

bool IsUtf8(std::string_view text) {
  while (!text.empty()) {
    size_t bytes = 1;
    if (text.size() >= sizeof(uint64_t) && (LoadWord(text.data()) & kHighBits) == 0) {
      bytes = sizeof(uint64_t);
    } else if (static_cast<uint8_t>(text.front()) >= 0x80) {
      bytes = SequenceBytes(text);
      if (bytes == 0) return false;
    }
    text.remove_prefix(bytes);
  }
  return true;
}

std::unexpected<Error> NotUtf8() {
  return MakeError(ErrorCode::kInvalidArgument, "Couldn't parse as UTF-8 string");
}

size_t CountCodePoints(std::string_view text) {
  return text.size() - static_cast<size_t>(std::ranges::count_if(text, IsContinuation));
}

char* PutCodePoint(char* out, uint32_t code_point) {
  HF_DCHECK(code_point <= 0x10ffff && !IsHighSurrogate(code_point) && !IsLowSurrogate(code_point));
  if (code_point < 0x80) {
    *out = static_cast<char>(code_point);
    return out + 1;
  }
  const unsigned bytes = code_point < 0x800 ? 2 : code_point < 0x10000 ? 3 : 4;
  for (unsigned i = bytes - 1; i > 0; --i, code_point >>= 6)
    out[i] = static_cast<char>(0x80 | (code_point & 0x3f));
  out[0] = static_cast<char>(0xff00U >> bytes | code_point);
  return out + bytes;
}

size_t UnescapedPrefix(std::string_view text) {
  size_t at = 0;
  for (; at + sizeof(uint64_t) <= text.size(); at += sizeof(uint64_t)) {
    const uint64_t word = LoadWord(text.data() + at);
    const uint64_t found = BytesBelow(word, ' ') | BytesBelow(word ^ ('"' * kEachByte), 1) |
                           BytesBelow(word ^ ('\\' * kEachByte), 1);
    if (found != 0) return at + static_cast<size_t>(std::countr_zero(found)) / 8;
  }
  for (; at < text.size(); ++at) {
    if (static_cast<uint8_t>(text[at]) < ' ' || text[at] == '"' || text[at] == '\\') break;
  }
  return at;
}

std::optional<uint32_t> ReadCodeUnit(std::string_view text) {
  if (text.size() < 4) return std::nullopt;
  uint32_t unit = 0;
  if (std::from_chars(text.data(), text.data() + 4, unit, 16).ptr != text.data() + 4)
    return std::nullopt;
  return unit;
}

}  // namespace holdfast::memtable::json
