// Parses quoted arguments as Redis does (sdssplitargs), in inline requests and where a script names
// its engine. Any thread may use this pure code. Read returns false for unbalanced quotes.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

namespace holdfast {

// What lies between arguments.
constexpr bool IsBlank(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

// Walks one argument of a quoted line.
class QuotedArgument {
 public:
  QuotedArgument(std::string_view line, size_t start) : line_(line), at_(start) {}

  // Appends the argument's bytes to `out`. False: unbalanced quotes.
  bool Read(std::vector<char>& out);
  size_t end() const { return at_; }

 private:
  bool ReadDouble(std::vector<char>& out);
  char ReadEscape();
  bool ReadSingle(std::vector<char>& out);

  std::string_view line_;
  size_t at_;
};

}  // namespace holdfast
