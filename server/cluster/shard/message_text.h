// The lines of words that messages between groups consist of (formats.md, "Messages between
// groups"). These are values and plain functions for any thread. The readers trust no byte.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/support/parse_text.h"
#include "holdfast/result.h"

namespace holdfast::cluster {

// Reads the words of one line. After a missing or invalid word, IsComplete is false.
class WordReader {
 public:
  explicit WordReader(std::string_view line) : rest_(line) {}

  std::string_view Word();
  template <typename Number>
  void Read(Number& number, int base = 10) {
    const std::optional<Number> parsed = ParseNumber<Number>(Word(), base);
    is_valid_ = is_valid_ && parsed.has_value();
    number = parsed.value_or(0);
  }
  void ReadFlag(bool& flag);
  // Reads the rest of the line, which may be empty.
  void ReadSentence(std::string& sentence);
  void Require(bool condition) { is_valid_ = is_valid_ && condition; }
  // Whether all words were valid, and none is left.
  bool IsComplete() const { return is_valid_ && rest_.empty(); }

 private:
  std::string_view rest_;
  bool is_valid_ = true;
};

// Removes the first line from `text`, and returns it without its line feed. It returns nothing if
// `text` has no whole line.
std::optional<std::string_view> TakeMessageLine(std::string_view& text);
// Shortens a text to 500 bytes, and replaces its control characters with spaces.
std::string MessageSentence(std::string_view text);
std::string MessageId(uint64_t id);

std::unexpected<Error> InvalidGroupMessage(std::string_view kind);
// The request is wrong, and has changed nothing.
std::unexpected<Error> RefuseRequest(std::string reason);
// The sender should repeat the request.
std::unexpected<Error> AskToRepeat(std::string_view reason);

}  // namespace holdfast::cluster
