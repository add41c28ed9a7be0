// Normalizes the encodings and line ends of text files. Any thread may call these pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace holdfast::config {

// In UTF-8, without a byte-order mark, each line ended by \n: from UTF-8 and UTF-16, from line ends
// of Windows and of old Macs. nullopt: it is neither, as what it says would be a guess.
std::optional<std::string> PlainText(std::string_view bytes);

// What editors, mail programs and web pages put in the place of a plain character, by its name, if
// `text` begins with it; else empty. Nobody sees them, and in a password nobody would look for
// them. `at_start` of a word typographic quotes are among them: elsewhere people write them, as in
// o’clock.
std::string_view SlipAt(std::string_view text, bool at_start);

// For the error about a line that was refused: the name of the first such character in it, or of a
// terminal's escape code. The result is empty if there is none.
std::string_view SlipInLine(std::string_view line);

}  // namespace holdfast::config
