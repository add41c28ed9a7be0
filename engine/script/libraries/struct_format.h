// Parses a format string of the `struct` library letter by letter, and gives each item's type,
// size, alignment and byte order. It lives on the stack of the calling function, and raises a Lua
// error for an invalid format.
#pragma once

#include <bit>
#include <cstddef>

struct lua_State;

namespace holdfast::script {

class StructFormat {
 public:
  // `text` ends with a NUL and outlives the reader.
  StructFormat(lua_State* lua, const char* text) : lua_(lua), rest_(text) {}

  // Goes to the next letter, and reads the size behind it if it takes one. False at the end.
  bool Next();
  char letter() const { return letter_; }
  // In bytes; 0 for what has none, or none yet: "s", "c0" and the settings.
  size_t size() const { return size_; }
  // The letter is b, h, l, T or i, or a capital of these.
  bool IsInteger() const;
  // How many bytes are skipped before the item if `position` bytes stand before it.
  size_t PaddingAt(size_t position) const;
  // Obeys the letter as a setting: the order of bytes, the alignment, a space.
  void Apply();

  bool big_endian() const { return big_endian_; }
  // Bytes of the processor's order as the format wants them, or back.
  void Arrange(char* bytes, size_t size) const;

 private:
  size_t ReadSize();
  int ReadNumber(int otherwise);

  lua_State* lua_;
  const char* rest_;
  char letter_ = '\0';
  size_t size_ = 0;
  bool big_endian_ = std::endian::native == std::endian::big;
  size_t max_alignment_ = 1;
};

}  // namespace holdfast::script
