#include "engine/script/libraries/struct_format.h"

#include <algorithm>
#include <lua5.1/lua.hpp>
#include <string_view>

#include "holdfast/bytes.h"

namespace holdfast::script {

namespace {

constexpr int kMaxIntegerSize = 32;
constexpr int kNaturalAlignment = alignof(double);

constexpr bool IsSizeDigit(char c) { return c >= '0' && c <= '9'; }

}  // namespace

bool StructFormat::Next() {
  if (*rest_ == '\0') return false;
  letter_ = *rest_++;
  size_ = ReadSize();
  return true;
}

size_t StructFormat::ReadSize() {
  switch (letter_) {
    case 'x':
    case 'b':
    case 'B':
      return 1;
    case 'h':
    case 'H':
      return sizeof(short);  // NOLINT(google-runtime-int): these are C's types
    case 'l':
    case 'L':
      return sizeof(long);  // NOLINT(google-runtime-int)
    case 'T':
      return sizeof(size_t);
    case 'f':
      return sizeof(float);
    case 'd':
      return sizeof(double);
    case 'c':
      return static_cast<size_t>(ReadNumber(1));
    case 'i':
    case 'I': {
      const int size = ReadNumber(sizeof(int));
      if (size > kMaxIntegerSize) {
        luaL_error(lua_, "integral size %d is larger than limit of %d", size, kMaxIntegerSize);
      }
      return static_cast<size_t>(size);
    }
    default:
      return 0;
  }
}

int StructFormat::ReadNumber(int otherwise) {
  if (!IsSizeDigit(*rest_)) return otherwise;
  int number = 0;
  for (; IsSizeDigit(*rest_); ++rest_) {
    const auto tenfold = CheckedMul(number, 10);
    const auto sum = tenfold ? CheckedAdd(*tenfold, *rest_ - '0') : std::nullopt;
    if (!sum) luaL_error(lua_, "integral size overflow");
    number = *sum;
  }
  return number;
}

bool StructFormat::IsInteger() const {
  return std::string_view("bBhHlLTiI").find(letter_) != std::string_view::npos;
}

size_t StructFormat::PaddingAt(size_t position) const {
  if (size_ == 0 || letter_ == 'c') return 0;
  // An odd size, as of "i3", gives odd places: Redis's.
  const size_t alignment = std::min(size_, max_alignment_);
  return (alignment - (position & (alignment - 1))) & (alignment - 1);
}

void StructFormat::Apply() {
  switch (letter_) {
    case ' ':
      return;
    case '>':
      big_endian_ = true;
      return;
    case '<':
      big_endian_ = false;
      return;
    case '!': {
      const int alignment = ReadNumber(kNaturalAlignment);
      if (alignment == 0 || !std::has_single_bit(static_cast<unsigned>(alignment))) {
        luaL_error(lua_, "alignment %d is not a power of 2", alignment);
      }
      max_alignment_ = static_cast<size_t>(alignment);
      return;
    }
    default:
      luaL_argerror(lua_, 1, lua_pushfstring(lua_, "invalid format option '%c'", letter_));
  }
}

void StructFormat::Arrange(char* bytes, size_t size) const {
  if (big_endian_ != (std::endian::native == std::endian::big)) std::reverse(bytes, bytes + size);
}

}  // namespace holdfast::script
