// One element of a collection as a run stores it (formats.md, "Run"): a string, an integer, or the
// score of a sorted set's member. The encoding is canonical: equal texts have equal codes, so a
// search encodes its argument once and compares bytes. The value of a hash field may be preceded by
// its expiration time (field_expiry.h), which readers of the value can ignore.
//
// Any thread may use these values and functions. Only CheckElement validates the code it reads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

#include "holdfast/check.h"
#include "holdfast/number.h"
#include "memtable/key.h"

namespace holdfast::memtable {

// Stored on disk: never renumber. First bytes of codes.
enum ElementByte : uint8_t {
  kSmallInteger = 0x00,  // to 0x3f: the integer itself
  kShortString = 0x40,   // to 0xbf: a string of so many bytes more
  kMediumString = 0xc0,  // to 0xdf: with the next byte the length less 128
  kLongString = 0xe0,    // 4 bytes of length
  kInteger8 = 0xe1,      // to 0xe8: an integer in 1 to 8 bytes
  kDouble = 0xe9,        // only of scores
  kExpiring = 0xea,      // only of a hash's values: 8 bytes of unix ms, then the value's code
};
inline constexpr size_t kExpiryBytes = 1 + sizeof(int64_t);  // before such a value

// An element that was read; a string refers to the run.
struct Element {
  std::string_view bytes;  // unless it is an integer
  int64_t integer = 0;
  bool is_integer = false;
};

// The text of an element, on the stack.
class ElementText {
 public:
  explicit ElementText(const Element& element) : view_(element.bytes) {
    if (!element.is_integer) [[likely]]
      return;
    const auto end = std::to_chars(digits_, digits_ + sizeof(digits_), element.integer).ptr;
    view_ = {digits_, static_cast<size_t>(end - digits_)};
  }
  ElementText(const ElementText&) = delete;
  ElementText& operator=(const ElementText&) = delete;
  std::string_view view() const { return view_; }

 private:
  char digits_[21];
  std::string_view view_;
};

// The code of a text, which it refers to, or of a number.
class ElementCode {
 public:
  explicit ElementCode(std::string_view text);
  static ElementCode OfInteger(int64_t value);
  static ElementCode OfScore(double score);  // not NaN

  size_t size() const { return head_bytes_ + body_.size(); }
  char* CopyTo(char* out) const {
    *out = head_[0];
    if (head_bytes_ > 1) std::memcpy(out, head_, head_bytes_);
    if (!body_.empty()) std::memcpy(out + head_bytes_, body_.data(), body_.size());
    return out + size();
  }
  // Whether the code that begins there is this one: the first byte says how far it reaches.
  bool IsAt(const char* code) const { return HasHeadOf(code) && HasBodyOf(code); }
  // The two halves of IsAt. Codes with equal heads have equal sizes.
  bool HasHeadOf(const char* code) const {
    if (*code != head_[0]) return false;
    return head_bytes_ == 1 ||
           (code[1] == head_[1] && std::memcmp(code + 1, head_ + 1, head_bytes_ - size_t{1}) == 0);
  }
  bool HasBodyOf(const char* code) const { return body_.empty() || IsBody(code + head_bytes_); }
  // Of a name: that of the element.
  uint64_t Hash(const HashSeed& seed) const;

 private:
  // Names of one collection mostly begin alike and differ at their ends, so these come first.
  bool IsBody(const char* other) const {
    const size_t bytes = body_.size();
    if (bytes < sizeof(uint64_t)) {
      return other[bytes - 1] == body_[bytes - 1] &&
             std::memcmp(other, body_.data(), bytes - 1) == 0;
    }
    const size_t rest = bytes - sizeof(uint64_t);
    uint64_t ends[2];
    std::memcpy(&ends[0], other + rest, sizeof(uint64_t));
    std::memcpy(&ends[1], body_.data() + rest, sizeof(uint64_t));
    return ends[0] == ends[1] && std::memcmp(other, body_.data(), rest) == 0;
  }
  ElementCode() = default;
  void PutInteger(int64_t value);

  char head_[9];
  uint8_t head_bytes_ = 0;
  std::string_view body_;
};

// What stands before the bytes of a string of that length.
inline size_t StringHeadBytes(size_t length) {
  if (length < 128) [[likely]]
    return 1;
  return length < 128 + 0x2000 ? 2 : 5;
}
void PutStringHead(char* out, size_t length);

inline size_t ElementBytes(const char* code) {
  const auto first = static_cast<uint8_t>(*code);
  if (first < kShortString) return 1;
  if (first < kMediumString) [[likely]]
    return 1 + size_t{first} - kShortString;
  if (first < kLongString)
    return 2 + 128 + (size_t{first & 0x1fU} << 8 | static_cast<uint8_t>(code[1]));
  if (first == kDouble) return 9;
  if (first == kExpiring) return kExpiryBytes + ElementBytes(code + kExpiryBytes);
  if (first != kLongString) return 1 + size_t{first} - kLongString;
  uint32_t length;
  std::memcpy(&length, code + 1, sizeof(length));
  return 5 + size_t{length};
}

template <size_t kBytes>
inline int64_t LoadInteger(const char* bytes) {
  uint64_t value = 0;
  std::memcpy(&value, bytes, kBytes);
  constexpr size_t kUnusedBits = 64 - 8 * kBytes;
  return static_cast<int64_t>(value << kUnusedBits) >> kUnusedBits;
}

// Each length has a load of its own: a copy of any length would be a call.
inline int64_t ReadInteger(const char* code) {
  const auto first = static_cast<uint8_t>(*code);
  if (first < kShortString) return first;
  HF_DCHECK(first >= kInteger8 && first < kDouble);
  switch (first - kInteger8) {
    case 0:
      return LoadInteger<1>(code + 1);
    case 1:
      return LoadInteger<2>(code + 1);
    case 2:
      return LoadInteger<3>(code + 1);
    case 3:
      return LoadInteger<4>(code + 1);
    case 4:
      return LoadInteger<5>(code + 1);
    case 5:
      return LoadInteger<6>(code + 1);
    case 6:
      return LoadInteger<7>(code + 1);
    default:
      return LoadInteger<8>(code + 1);
  }
}

inline double ReadScore(const char* code) {
  if (static_cast<uint8_t>(*code) != kDouble) return static_cast<double>(ReadInteger(code));
  double score;
  std::memcpy(&score, code + 1, sizeof(score));
  return score;
}

Element ReadElement(const char* code);
// Of an element wherever it stands: what pages are found by, and random picks are made by.
uint64_t HashOfElement(const HashSeed& seed, const Element& element);

// How long the code is that `rest` begins with; 0 if that is none, or not written the one way that
// there is.
size_t CheckElement(std::string_view rest);
size_t CheckScore(std::string_view rest);
size_t CheckExpiringElement(std::string_view rest);  // or one that does not expire

}  // namespace holdfast::memtable
