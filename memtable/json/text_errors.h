// Explains why JSON text was refused, in the words and with the position that Redis reports. The
// parser calls this only after it has failed.
//
// It is a plain function for any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "memtable/json/record.h"

namespace holdfast::memtable::json {

// A number that is too large for the precision of its array.
struct OversizedNumber {
  uint64_t ordinal = 0;  // The numbers of the text count from 1, so 0 means none.
  Precision precision = Precision::kNone;
};

std::string DescribeTextError(std::string_view text, OversizedNumber oversized);

}  // namespace holdfast::memtable::json
