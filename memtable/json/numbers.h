// The numbers of JSON documents: their text, and the precisions of the option FPHA.
//
// Redis does not round the text of a double correctly. It multiplies or divides the digits by a
// power of ten, which can be wrong in the last place if there are more than 15 digits or the power
// is above 22. ScanNumber gives the same result, so the shortest text of a double does not always
// read back as that double. Text that is going to be parsed again must come from NumberText::Exact.
//
// These are plain functions for any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "memtable/json/record.h"

namespace holdfast::memtable::json {

enum class NumberScan : uint8_t { kValid, kInvalid, kTruncated, kOutOfRange };
// Reads the number at the beginning of `text` into the kind and the value of `number`. `bytes`
// becomes its length, or the column of the error. The log depends on the results, which must not
// change.
NumberScan ScanNumber(std::string_view text, Record& number, size_t& bytes);

// The text of a number, on the stack.
class NumberText {
 public:
  // Formats it as Redis's replies do. The precision is that of the array around the number.
  explicit NumberText(const Record& number, Precision precision = Precision::kNone);
  // ScanNumber reads this text as the same number. So does Redis, unless there is no such text.
  static NumberText Exact(const Record& number);
  std::string_view view() const { return {text_, size_}; }

 private:
  bool ReadsAs(double value) const;
  bool FindExactDigits(double value);

  char text_[40];
  size_t size_ = 0;
};

// Rounds to the nearest number of that precision. The result is infinite if it is out of range.
double RoundToPrecision(double value, Precision precision);
// Returns the precision of an array that is not empty after it has gained this element. It is
// widened until the element fits, and it is kNone unless the element is a double.
Precision PrecisionWith(Precision precision, const Record& element);

// These convert between doubles and the bits of kFp16, kBf16 or kFp32. ToBits takes a rounded
// value.
double FromBits(uint32_t bits, Precision precision);
uint32_t ToBits(double value, Precision precision);

}  // namespace holdfast::memtable::json
