#include "holdfast/double_text.h"

#include <charconv>
#include <cmath>
#include <cstdint>
#include <cstdlib>
#include <cstring>

#include "holdfast/check.h"

namespace holdfast {

void DoubleText::Put(std::string_view text) {
  HF_CHECK(size_ + text.size() <= sizeof(text_));
  std::memcpy(text_ + size_, text.data(), text.size());
  size_ += text.size();
}

void DoubleText::PutZeros(int count) {
  for (; count > 0; --count) Put("0");
}

void DoubleText::Write(double value) {
  constexpr double kMostInFull = 0x1p62;
  if (std::isnan(value)) return Put("nan");
  if (std::signbit(value)) Put("-");
  const double size = std::fabs(value);
  if (std::isinf(value)) return Put("inf");
  char text[32];
  if (size <= kMostInFull && size == std::trunc(size)) {
    const auto whole = static_cast<uint64_t>(size);
    return Put({text, std::to_chars(text, text + sizeof(text), whole).ptr});
  }
  // "1.25e-07": the digits, and the power of ten of the first.
  const char* end =
      std::to_chars(text, text + sizeof(text), size, std::chars_format::scientific).ptr;
  const std::string_view shortest(text, end);
  const size_t mark = shortest.find('e');
  int exponent = 0;
  const char* number = shortest.data() + mark + (shortest[mark + 1] == '+' ? 2 : 1);
  std::from_chars(number, end, exponent);
  if (mark > 1) std::memmove(text + 1, text + 2, mark - 2);
  PutDigits({text, mark > 1 ? mark - 1 : 1}, exponent);
}

// Where Redis's fpconv_dtoa has an exponent.
void DoubleText::PutDigits(std::string_view digits, int exponent) {
  const auto count = static_cast<int>(digits.size());
  const int last = exponent - count + 1;  // the power of ten of the last digit
  const int distance = std::abs(exponent);
  if (last >= 0 && distance < count + 7) {
    Put(digits);
    return PutZeros(last);
  }
  if (last < 0 && (last > -7 || distance < 4)) {
    if (exponent < 0) {
      Put("0.");
      PutZeros(-exponent - 1);
      return Put(digits);
    }
    const auto whole = static_cast<size_t>(exponent) + 1;
    Put(digits.substr(0, whole));
    Put(".");
    return Put(digits.substr(whole));
  }
  Put(digits.substr(0, 1));
  if (count > 1) Put(".");
  Put(digits.substr(1));
  Put(exponent < 0 ? "e-" : "e+");
  char text[8];
  Put({text, std::to_chars(text, text + sizeof(text), distance).ptr});
}

}  // namespace holdfast
