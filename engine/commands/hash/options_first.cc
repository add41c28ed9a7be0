#include "engine/commands/hash/options_first.h"

#include <algorithm>
#include <utility>

#include "engine/commands/arguments.h"
#include "engine/commands/hash/access.h"
#include "holdfast/number.h"

namespace holdfast::commands {
namespace {

bool IsFieldOption(std::string_view word) {
  static constexpr std::string_view kOptions[] = {"nx", "xx", "gt",   "lt",   "fnx",     "fxx",
                                                  "ex", "px", "exat", "pxat", "keepttl", "persist"};
  return std::ranges::any_of(kOptions,
                             [word](std::string_view option) { return IsToken(word, option); });
}

}  // namespace

OptionsFirst::OptionsFirst(std::span<const std::string_view>& args, size_t first, size_t step)
    : args_(args), original_(args) {
  const auto word = FieldsWordIn(args, first);
  const auto count = word ? ParseInteger(args[*word + 1]) : std::nullopt;
  if (!count || *count < 1 || std::cmp_greater(*count, args.size())) return;
  const size_t end = *word + 2 + static_cast<size_t>(*count) * step;
  if (end >= args.size() || !IsFieldOption(args[end])) return;
  reordered_.assign(args.begin(), args.end());
  std::rotate(reordered_.begin() + static_cast<ptrdiff_t>(*word),
              reordered_.begin() + static_cast<ptrdiff_t>(end), reordered_.end());
  args_ = reordered_;
}

}  // namespace holdfast::commands
