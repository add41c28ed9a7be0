#include "memtable/element.h"

#include <bit>
#include <cmath>

#include "holdfast/check.h"

namespace holdfast::memtable {
namespace {

static_assert(std::endian::native == std::endian::little, "codes are little-endian");

constexpr int64_t kSmallIntegers = 64;
constexpr size_t kShortStringBytes = 127;
constexpr size_t kMediumStringBytes = 128 + 0x1fff;
constexpr double kExactIntegers = 9007199254740992.0;  // 2^53

// Of a two's complement number, so that its sign survives.
size_t BytesOf(int64_t value) {
  const uint64_t folded = static_cast<uint64_t>(value < 0 ? ~value : value);
  return static_cast<size_t>(std::bit_width(folded)) / 8 + 1;
}

bool IsWhole(double score) {
  return std::abs(score) <= kExactIntegers && score == std::trunc(score);
}

size_t CheckInteger(std::string_view rest) {
  const size_t bytes = ElementBytes(rest.data());
  if (rest.size() < bytes) return 0;
  const int64_t value = ReadInteger(rest.data());
  if (bytes == 1) return 1;
  return BytesOf(value) == bytes - 1 && (value < 0 || value >= kSmallIntegers) ? bytes : 0;
}

}  // namespace

void ElementCode::PutInteger(int64_t value) {
  if (value >= 0 && value < kSmallIntegers) {
    head_[0] = static_cast<char>(value);
    head_bytes_ = 1;
    return;
  }
  const size_t bytes = BytesOf(value);
  head_[0] = static_cast<char>(kLongString + bytes);
  std::memcpy(head_ + 1, &value, bytes);
  head_bytes_ = static_cast<uint8_t>(1 + bytes);
}

// If ParseInteger is not inlined, reading its result from the stack stalls the processor.
[[gnu::flatten]] ElementCode::ElementCode(std::string_view text) {
  if (const auto integer = ParseInteger(text)) {
    PutInteger(*integer);
    return;
  }
  body_ = text;
  head_bytes_ = static_cast<uint8_t>(StringHeadBytes(text.size()));
  PutStringHead(head_, text.size());
}

void PutStringHead(char* out, size_t length) {
  if (length <= kShortStringBytes) [[likely]] {
    out[0] = static_cast<char>(kShortString + length);
  } else if (length <= kMediumStringBytes) {
    const size_t more = length - 128;
    out[0] = static_cast<char>(kMediumString | (more >> 8));
    out[1] = static_cast<char>(more);
  } else {
    HF_CHECK(length <= UINT32_MAX);
    const auto stored = static_cast<uint32_t>(length);
    out[0] = static_cast<char>(kLongString);
    std::memcpy(out + 1, &stored, sizeof(stored));
  }
}

ElementCode ElementCode::OfInteger(int64_t value) {
  ElementCode code;
  code.PutInteger(value);
  return code;
}

ElementCode ElementCode::OfScore(double score) {
  HF_CHECK(!std::isnan(score));
  if (IsWhole(score)) return OfInteger(static_cast<int64_t>(score));
  ElementCode code;
  code.head_[0] = static_cast<char>(kDouble);
  std::memcpy(code.head_ + 1, &score, sizeof(score));
  code.head_bytes_ = 1 + sizeof(score);
  return code;
}

Element ReadElement(const char* code) {
  auto first = static_cast<uint8_t>(*code);
  if (first == kExpiring) [[unlikely]]
    first = static_cast<uint8_t>(*(code += kExpiryBytes));
  if (first < kShortString || first >= kInteger8)
    return {.bytes = {}, .integer = ReadInteger(code), .is_integer = true};
  const size_t head = first < kMediumString ? 1 : first < kLongString ? 2 : 5;
  return {.bytes = {code + head, ElementBytes(code) - head}, .integer = 0, .is_integer = false};
}

uint64_t HashOfElement(const HashSeed& seed, const Element& element) {
  if (!element.is_integer) return KeyedHash(seed, element.bytes);
  char bytes[sizeof(int64_t)];
  std::memcpy(bytes, &element.integer, sizeof(bytes));
  return KeyedHash(seed, {bytes, sizeof(bytes)});
}

uint64_t ElementCode::Hash(const HashSeed& seed) const {
  const auto first = static_cast<uint8_t>(head_[0]);
  HF_DCHECK(first != kDouble);
  if (first >= kShortString && first <= kLongString) return KeyedHash(seed, body_);
  return HashOfElement(seed, {.bytes = {}, .integer = ReadInteger(head_), .is_integer = true});
}

size_t CheckElement(std::string_view rest) {
  if (rest.empty()) return 0;
  const auto first = static_cast<uint8_t>(rest.front());
  if (first > kLongString) return first < kDouble ? CheckInteger(rest) : 0;
  if (first < kShortString) return 1;
  const size_t head = first < kMediumString ? 1 : first < kLongString ? 2 : 5;
  if (rest.size() < head) return 0;
  const size_t bytes = ElementBytes(rest.data());
  if (rest.size() < bytes) return 0;
  if (head == 5 && bytes - head <= kMediumStringBytes) return 0;
  return ParseInteger(rest.substr(head, bytes - head)) ? 0 : bytes;
}

size_t CheckExpiringElement(std::string_view rest) {
  if (rest.empty() || static_cast<uint8_t>(rest.front()) != kExpiring) return CheckElement(rest);
  int64_t expiry_ms = 0;
  if (rest.size() < kExpiryBytes) return 0;
  std::memcpy(&expiry_ms, rest.data() + 1, sizeof(expiry_ms));
  const size_t bytes = expiry_ms < 0 ? 0 : CheckElement(rest.substr(kExpiryBytes));
  return bytes == 0 ? 0 : kExpiryBytes + bytes;
}

size_t CheckScore(std::string_view rest) {
  if (rest.empty()) return 0;
  const auto first = static_cast<uint8_t>(rest.front());
  if (first < kShortString) return 1;
  if (first <= kLongString) return 0;
  if (first < kDouble) {
    const size_t bytes = CheckInteger(rest);
    return bytes != 0 && IsWhole(static_cast<double>(ReadInteger(rest.data()))) ? bytes : 0;
  }
  if (first != kDouble || rest.size() < 1 + sizeof(double)) return 0;
  const double score = ReadScore(rest.data());
  return std::isnan(score) || IsWhole(score) ? 0 : 1 + sizeof(double);
}

}  // namespace holdfast::memtable
