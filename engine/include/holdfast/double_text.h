// Formats a double as Redis 7.2 does in replies, with the shortest text that parses to the same
// number. Whole numbers up to 2^62 are written in full, and an exponent is used only if the digits
// would be far from the point. It has no side effects, and any thread may use it.
#pragma once

#include <cstddef>
#include <string_view>

namespace holdfast {

class DoubleText {
 public:
  explicit DoubleText(double value) { Write(value); }
  DoubleText(const DoubleText&) = delete;
  DoubleText& operator=(const DoubleText&) = delete;
  std::string_view view() const { return {text_, size_}; }

 private:
  void Write(double value);
  void Put(std::string_view text);
  void PutZeros(int count);
  void PutDigits(std::string_view digits, int exponent);

  char text_[32];
  size_t size_ = 0;
};

}  // namespace holdfast
