#include "engine/config/conf_line.h"

#include <utility>

#include "engine/support/printable.h"
#include "holdfast/quoted.h"

namespace holdfast::config {
namespace {

// Reads the word at `at`, and advances `at` to its end. Returns nothing if quotes do not balance.
// Unlike in an inline request, any white space ends a word, and so does a zero byte.
std::optional<std::string> ReadConfWord(std::string_view line, size_t& at) {
  const auto is_end = [line](size_t i) {
    return i == line.size() || IsBlank(line[i]) || line[i] == '\0';
  };
  std::vector<char> word;
  while (!is_end(at) && line[at] != '"' && line[at] != '\'') word.push_back(line[at++]);
  if (!is_end(at)) {
    QuotedArgument quoted(line, at);
    const bool is_valid = quoted.Read(word);
    at = quoted.end();
    // Read stops before the end of the line only behind the closing quote.
    if (!is_valid && (at == line.size() || !is_end(at))) return std::nullopt;
  }
  return std::string(word.begin(), word.end());
}

}  // namespace

std::optional<std::vector<std::string>> SplitArguments(std::string_view line) {
  std::vector<std::string> words;
  for (size_t at = 0;;) {
    while (at < line.size() && IsBlank(line[at])) ++at;
    // A zero byte ends the line, as it ends a C string in Redis.
    if (at == line.size() || line[at] == '\0') return words;
    std::optional<std::string> word = ReadConfWord(line, at);
    if (!word) return std::nullopt;
    words.push_back(std::move(*word));
  }
}

size_t FindEqualsSign(std::string_view line) {
  const size_t end = line.find_first_of("= \t\n\v\f\r\"'");
  const bool found = end != std::string_view::npos && end > 0 && line[end] == '=';
  return found ? end : std::string_view::npos;
}

std::optional<std::vector<std::string>> SplitConfLine(std::string_view line) {
  const size_t equals = FindEqualsSign(line);
  if (equals == std::string_view::npos) return SplitArguments(line);
  std::string spaced(line);
  spaced[equals] = ' ';
  return SplitArguments(spaced);
}

std::string QuoteArgument(std::string_view text) { return DoubleQuoted(text); }

std::string_view TrimLine(std::string_view line) {
  constexpr std::string_view kBlank = " \t\r\n";
  const size_t first = line.find_first_not_of(kBlank);
  if (first == std::string_view::npos) return {};
  return line.substr(first, line.find_last_not_of(kBlank) - first + 1);
}

}  // namespace holdfast::config
