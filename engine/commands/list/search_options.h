// The options of LPOS, which its handler and its plan both read. Any thread may call the parser.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string_view>

namespace holdfast::commands {

struct ListSearchOptions {
  int64_t rank = 1;              // The first match that counts. A negative rank is from the right.
  std::optional<int64_t> count;  // 0 asks for all matches.
  int64_t most_steps = 0;        // 0 means that there is no limit.
};

// Takes the arguments behind the element. Returns the options, or the text of the error.
std::expected<ListSearchOptions, std::string_view> ParseListSearchOptions(
    std::span<const std::string_view> args);

}  // namespace holdfast::commands
