// These functions handle UTF-8 and escapes in JSON text and JSON paths. Any thread may call them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "holdfast/result.h"

namespace holdfast::memtable::json {

// Overlong forms, surrogates and code points above U+10FFFF are invalid.
bool IsUtf8(std::string_view text);
// Returns Redis's error for an argument that is not UTF-8.
std::unexpected<Error> NotUtf8();

size_t CountCodePoints(std::string_view text);
// Writes at most 4 bytes, and returns their end.
char* PutCodePoint(char* out, uint32_t code_point);

// Returns the length of the longest prefix that a JSON string can have without an escape.
size_t UnescapedPrefix(std::string_view text);
// Reads the four hexadecimal digits at the beginning of `text`.
std::optional<uint32_t> ReadCodeUnit(std::string_view text);
// Takes what follows `\u` from `text`, including the second escape of a surrogate pair.
std::optional<uint32_t> TakeEscapedCodePoint(std::string_view& text);
inline bool IsHighSurrogate(uint32_t unit) { return unit >= 0xd800 && unit <= 0xdbff; }
inline bool IsLowSurrogate(uint32_t unit) { return unit >= 0xdc00 && unit <= 0xdfff; }

}  // namespace holdfast::memtable::json
