// Converts Lua numbers to integers. C++ does not define the result for those that do not fit, so
// these pure functions give that of Redis on x86-64 on every processor. Any thread may call them.
#pragma once

#include <cstdint>
#include <limits>

namespace holdfast::script {

inline constexpr double kTwoTo63 = 9223372036854775808.0;

// The part before the point; what does not fit, NaN too, is the lowest integer.
constexpr int64_t ToSigned(double number) {
  const bool fits = number >= -kTwoTo63 && number < kTwoTo63;
  return fits ? static_cast<int64_t>(number) : std::numeric_limits<int64_t>::min();
}

// Negative numbers in two's complement; 0 from 2^64 on.
constexpr uint64_t ToUnsigned(double number) {
  if (number >= 2 * kTwoTo63) return 0;
  if (number >= kTwoTo63) return static_cast<uint64_t>(number);
  return static_cast<uint64_t>(ToSigned(number));
}

}  // namespace holdfast::script
