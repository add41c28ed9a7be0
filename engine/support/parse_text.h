// Reads numbers, and the fields of an INFO reply. These are pure functions for any thread, and they
// accept any bytes.
#pragma once

#include <charconv>
#include <concepts>
#include <optional>
#include <string_view>

namespace holdfast {

// Returns nothing unless the whole text is a number that fits the type. Unlike ParseInteger, it
// accepts leading zeros. It accepts no spaces, no '+' and no "0x".
template <std::integral Number>
std::optional<Number> ParseNumber(std::string_view text, int base = 10) {
  Number number = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number, base);
  if (error != std::errc() || end != text.end()) return std::nullopt;
  return number;
}

// Does the same, but leaves `number` unchanged and returns false if the text is not valid.
template <std::integral Number>
bool ParseNumberInto(std::string_view text, Number& number, int base = 10) {
  const std::optional<Number> parsed = ParseNumber<Number>(text, base);
  number = parsed.value_or(number);
  return parsed.has_value();
}

// Removes the text up to and including the first separator, or all of it if there is none. Returns
// the part before the separator.
std::string_view TakeUntil(std::string_view& text, std::string_view separator);

// Returns the value of the first line "name:value" in a reply to INFO or CLUSTER INFO, or an empty
// text if there is no such line.
std::string_view FindInfoField(std::string_view info, std::string_view name);

}  // namespace holdfast
