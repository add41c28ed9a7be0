#include "engine/commands/list/search_options.h"

#include "engine/commands/arguments.h"
#include "holdfast/number.h"

namespace holdfast::commands {
namespace {

constexpr std::string_view kRankOutOfRange =
    "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807";
constexpr std::string_view kRankIsZero =
    "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... "
    "or use negative to start from the end of the list";

}  // namespace

std::expected<ListSearchOptions, std::string_view> ParseListSearchOptions(
    std::span<const std::string_view> args) {
  ListSearchOptions options;
  for (size_t i = 0; i < args.size(); i += 2) {
    if (i + 1 == args.size()) return std::unexpected(errors::kSyntax);
    const std::optional<int64_t> value = ParseInteger(args[i + 1]);
    if (IsToken(args[i], "rank")) {
      if (!value) return std::unexpected(errors::kNotInteger);
      if (*value == INT64_MIN) return std::unexpected(kRankOutOfRange);
      if (*value == 0) return std::unexpected(kRankIsZero);
      options.rank = *value;
    } else if (IsToken(args[i], "count")) {
      if (!value || *value < 0) return std::unexpected("ERR COUNT can't be negative");
      options.count = value;
    } else if (IsToken(args[i], "maxlen")) {
      if (!value || *value < 0) return std::unexpected("ERR MAXLEN can't be negative");
      options.most_steps = *value;
    } else {
      return std::unexpected(errors::kSyntax);
    }
  }
  return options;
}

}  // namespace holdfast::commands
