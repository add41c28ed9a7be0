// The arguments of LMPOP, ZMPOP and their blocking forms. Handlers and plans share the parser.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/commands/shared/argument_reader.h"

namespace holdfast::commands {

struct MultiPop {
  bool second = false;  // Whether the second of the two words was given.
  uint64_t count = 1;
};
// Parses "numkeys key [key ...] FIRST|SECOND [COUNT count]" from args[first] on. Returns nullopt
// after it has passed an error to the reader.
std::optional<MultiPop> ParseMultiPop(const ArgumentReader& in, std::string_view first_word,
                                      std::string_view second_word, size_t first = 1);

}  // namespace holdfast::commands
