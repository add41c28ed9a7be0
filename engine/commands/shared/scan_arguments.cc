#include "engine/commands/shared/scan_arguments.h"

#include <charconv>

#include "engine/commands/arguments.h"
#include "holdfast/glob.h"

namespace holdfast::commands {
namespace {

// Redis reads cursors with strtoul: nothing, a sign and leading zeros are fine, spaces are not.
std::optional<uint64_t> ParseCursor(std::string_view argument) {
  std::string_view text = UntilNul(argument);
  if (text.empty()) return 0;
  const bool negative = text.starts_with('-');
  if (negative || text.starts_with('+')) text.remove_prefix(1);
  uint64_t cursor = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), cursor);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return negative ? 0 - cursor : cursor;
}

}  // namespace

bool ScanOptions::Matches(std::string_view name) const {
  return pattern == "*" || GlobMatch(pattern, name);
}

std::optional<uint64_t> CursorArgument(CommandContext& ctx, size_t index) {
  const auto cursor = ParseCursor(ctx.args[index]);
  if (!cursor) ctx.reply.Error("ERR invalid cursor");
  return cursor;
}

std::optional<ScanOptions> ParseScanOptions(CommandContext& ctx, size_t first, bool knows_type) {
  ScanOptions options;
  for (size_t i = first; i < ctx.args.size(); ++i) {
    const bool has_value = i + 1 < ctx.args.size();
    if (has_value && IsToken(ctx.args[i], "count")) {
      const auto count = IntegerArgument(ctx, ++i);
      if (!count) return std::nullopt;
      if (*count < 1) {
        ctx.reply.Error(errors::kSyntax);
        return std::nullopt;
      }
      options.count = *count;
    } else if (has_value && IsToken(ctx.args[i], "match")) {
      options.pattern = ctx.args[++i];
    } else if (has_value && knows_type && IsToken(ctx.args[i], "type")) {
      options.type = ctx.args[++i];
    } else {
      ctx.reply.Error(errors::kSyntax);
      return std::nullopt;
    }
  }
  return options;
}

}  // namespace holdfast::commands
