// Refuses a command whose arguments are too long to be stored, before it changes anything.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "engine/commands/context.h"
#include "engine/commands/shared/long_value.h"
#include "engine/commands/spec/command_table.h"
#include "engine/execution/state/command_traits.h"

namespace holdfast {

// The most copies of its arguments that a write holds at once: in the table, in the buffer for the
// AOF's record, which doubles when it grows, and in the AOF's queue. tests/embed/no_memory_test.py
// fails if this is too low.
inline constexpr size_t kCopiesOfWrite = 8;

// Returns the error, or nothing. The store is going to make `copies` further copies of the
// arguments.
inline std::string_view RefusalOfLongArguments(const commands::CommandEntry& entry,
                                               std::span<const std::string_view> args,
                                               size_t copies) {
  const uint64_t bytes = ArgumentBytes(args);
  if (bytes < commands::kLongValueBytes) [[likely]]
    return {};
  // An element of a collection stores its length in 32 bits.
  const auto too_long = [](std::string_view arg) { return arg.size() > UINT32_MAX; };
  if (entry.spec->group != commands::Group::kString && std::ranges::any_of(args, too_long))
    return "ERR only a string value can be 4 GB or longer";
  return commands::HasMemoryFor(bytes, copies) ? std::string_view() : commands::errors::kNoMemory;
}

}  // namespace holdfast
