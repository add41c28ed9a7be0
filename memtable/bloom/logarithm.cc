#include "memtable/bloom/logarithm.h"

#include <cmath>

#include "holdfast/check.h"

namespace holdfast::memtable::bloom {
namespace {

// The unevaluated sum of two doubles, which has a precision of about 106 bits.
struct DoubleDouble {
  double high = 0;
  double low = 0;
};

DoubleDouble ExactSum(double one, double other) {
  const double sum = one + other;
  const double part = sum - one;
  return {sum, (one - (sum - part)) + (other - part)};
}

DoubleDouble Sum(const DoubleDouble& one, const DoubleDouble& other) {
  const DoubleDouble sum = ExactSum(one.high, other.high);
  return ExactSum(sum.high, sum.low + (one.low + other.low));
}

DoubleDouble Product(const DoubleDouble& one, const DoubleDouble& other) {
  const double product = one.high * other.high;
  const double error = std::fma(one.high, other.high, -product);
  return ExactSum(product, std::fma(one.high, other.low, std::fma(one.low, other.high, error)));
}

DoubleDouble Quotient(double dividend, const DoubleDouble& divisor) {
  const double quotient = dividend / divisor.high;
  const double rest = std::fma(-quotient, divisor.low, std::fma(-quotient, divisor.high, dividend));
  return ExactSum(quotient, rest / divisor.high);
}

}  // namespace

// With s = (m - 1) / (m + 1), log(m) is 2 * (s + s^3 / 3 + s^5 / 5 + ...). For m between the square
// roots of 1/2 and 2, each term adds five bits.
double Logarithm(double value) {
  constexpr DoubleDouble kLogOfTwo = {0x1.62e42fefa39efp-1, 0x1.abc9e3b39803fp-56};
  constexpr double kRootOfHalf = 0x1.6a09e667f3bcdp-1;
  constexpr int kLastPower = 41;
  HF_CHECK(value > 0 && std::isfinite(value));
  int exponent = 0;
  double mantissa = std::frexp(value, &exponent);
  if (mantissa < kRootOfHalf) {
    mantissa *= 2;
    --exponent;
  }
  const DoubleDouble ratio = Quotient(mantissa - 1, ExactSum(mantissa, 1));
  const DoubleDouble square = Product(ratio, ratio);
  DoubleDouble series;
  for (int power = kLastPower; power > 0; power -= 2)
    series = Sum(Product(series, square), Quotient(2, {static_cast<double>(power)}));
  return Sum(Product(kLogOfTwo, {static_cast<double>(exponent)}), Product(series, ratio)).high;
}

}  // namespace holdfast::memtable::bloom
