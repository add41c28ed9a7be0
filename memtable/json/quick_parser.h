// The fast path of ParseText. With nlohmann/json alone, JSON.SET would take at least twice the CPU
// time that it takes in Redis.
//
// It is a plain function for any thread. It reports no errors: it gives up on invalid text and on
// `\u` escapes, and ParseText then starts again with nlohmann/json.
#pragma once

#include <string_view>

#include "memtable/json/record.h"

namespace holdfast::memtable::json {

// Replaces `value`. If it returns false, the contents of `value` are unspecified.
[[nodiscard]] bool TryQuickParse(std::string_view text, Precision precision, Value& value);

}  // namespace holdfast::memtable::json
