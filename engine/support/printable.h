// Turns arbitrary bytes into text that is safe to show. These are pure functions for any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace holdfast {

// Replaces each byte that is not printable ASCII with \xNN.
std::string Printable(std::string_view bytes);
// Does the same for the first `most_bytes` bytes, and appends "..." if there are more.
std::string PrintableExcerpt(std::string_view bytes, size_t most_bytes = 400);
// Returns valid UTF-8. Control characters, marks that change the direction of text, and bytes that
// are not UTF-8 become \xNN, and a backslash is doubled, so different inputs stay different.
std::string PrintableUtf8(std::string_view bytes);
// Puts the bytes in double quotes, with the escapes that Redis writes and reads.
std::string DoubleQuoted(std::string_view bytes);
// Replaces each CR and LF with a space, so that the text fits one line of a reply.
std::string CopyWithoutBreaks(std::string_view text);
// Returns two lower-case hexadecimal digits for each byte.
std::string BytesInHex(std::span<const uint8_t> bytes);

struct Utf8Character {
  uint32_t code = 0;
  size_t bytes = 0;
};

// Decodes the first character of a text that is not empty. The result has 0 bytes if that is
// invalid UTF-8, a control character, or a separator of lines or paragraphs. It does not allocate.
Utf8Character FirstPrintableCharacter(std::string_view text);

}  // namespace holdfast
