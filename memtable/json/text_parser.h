// Turns JSON text into records. It accepts what Redis accepts, and returns Redis's error messages,
// which do not begin with an error code. Of members with the same name, the last value is kept in
// the place of the first.
//
// This is a plain function for any thread. It builds no tree, and writes records as it reads. The
// parser is nlohmann/json, which has a fast path in front of it (quick_parser.h).
#pragma once

#include <string_view>

#include "holdfast/result.h"
#include "memtable/json/record.h"

namespace holdfast::memtable::json {

// Replaces `value` and reuses its buffer. After an error, the contents of `value` are unspecified.
// Unless `precision` is kNone, the leading numbers of each array are rounded to it (FPHA).
Status ParseText(std::string_view text, Precision precision, Value& value);

}  // namespace holdfast::memtable::json
