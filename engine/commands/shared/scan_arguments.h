// Parses the cursor and the options of SCAN, HSCAN, SSCAN and ZSCAN as Redis does. The functions
// that take a context send the error reply themselves.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string_view>

#include "engine/commands/context.h"

namespace holdfast::commands {

// What is iterated decides which options there are.
enum class ScanOf : uint8_t { kKeys, kHash, kSet, kSortedSet };

struct ScanOptions {
  int64_t count = 10;
  std::string_view pattern = "*";
  std::optional<std::string_view> type;  // SCAN alone
  bool names_only = false;               // NOVALUES of HSCAN, or NOSCORES of ZSCAN

  bool Matches(std::string_view name) const;
};

std::optional<uint64_t> ParseCursor(std::string_view argument);
// Returns the options, or the text of the error.
std::expected<ScanOptions, std::string_view> ReadScanOptions(std::span<const std::string_view> args,
                                                             ScanOf subject);

std::optional<uint64_t> CursorArgument(CommandContext& ctx, size_t index);
// The options from args[first] on.
std::optional<ScanOptions> ParseScanOptions(CommandContext& ctx, size_t first, ScanOf subject);

}  // namespace holdfast::commands
