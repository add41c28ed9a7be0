#include "engine/commands/shared/scan_arguments.h"

#include "engine/commands/arguments.h"
#include "engine/support/parse_text.h"
#include "holdfast/glob.h"
#include "holdfast/number.h"

namespace holdfast::commands {

// Redis reads cursors with strtoul: nothing, a sign and leading zeros are fine, spaces are not.
std::optional<uint64_t> ParseCursor(std::string_view argument) {
  std::string_view text = UntilNul(argument);
  if (text.empty()) return 0;
  const bool negative = text.starts_with('-');
  if (negative || text.starts_with('+')) text.remove_prefix(1);
  uint64_t cursor = 0;
  if (!ParseNumberInto(text, cursor)) return std::nullopt;
  return negative ? 0 - cursor : cursor;
}

bool ScanOptions::Matches(std::string_view name) const {
  return pattern == "*" || GlobMatch(pattern, name);
}

std::optional<uint64_t> CursorArgument(CommandContext& ctx, size_t index) {
  const auto cursor = ParseCursor(ctx.args[index]);
  if (!cursor) ctx.reply.Error("ERR invalid cursor");
  return cursor;
}

std::expected<ScanOptions, std::string_view> ReadScanOptions(std::span<const std::string_view> args,
                                                             ScanOf subject) {
  ScanOptions options;
  for (size_t i = 0; i < args.size(); ++i) {
    const bool has_value = i + 1 < args.size();
    if (has_value && IsToken(args[i], "count")) {
      const auto count = ParseInteger(args[++i]);
      if (!count) return std::unexpected(errors::kNotInteger);
      if (*count < 1) return std::unexpected(errors::kSyntax);
      options.count = *count;
    } else if (has_value && IsToken(args[i], "match")) {
      options.pattern = args[++i];
    } else if (has_value && subject == ScanOf::kKeys && IsToken(args[i], "type")) {
      options.type = args[++i];
    } else if (IsToken(args[i], "novalues")) {
      if (subject != ScanOf::kHash)
        return std::unexpected("ERR NOVALUES option can only be used in HSCAN");
      options.names_only = true;
    } else if (IsToken(args[i], "noscores")) {
      if (subject != ScanOf::kSortedSet)
        return std::unexpected("ERR NOSCORES option can only be used in ZSCAN");
      options.names_only = true;
    } else {
      return std::unexpected(errors::kSyntax);
    }
  }
  return options;
}

std::optional<ScanOptions> ParseScanOptions(CommandContext& ctx, size_t first, ScanOf subject) {
  const auto options = ReadScanOptions(ctx.args.subspan(first), subject);
  if (options) return *options;
  ctx.reply.Error(options.error());
  return std::nullopt;
}

}  // namespace holdfast::commands
