#include "engine/commands/shared/multi_pop.h"

#include <span>
#include <utility>

namespace holdfast::commands {

std::optional<MultiPop> ParseMultiPop(const ArgumentReader& in, std::string_view first_word,
                                      std::string_view second_word, size_t first) {
  const std::span<const std::string_view> args = in.args();
  const auto keys = in.IntegerIn(first, 1, INT64_MAX, "ERR numkeys should be greater than 0");
  if (!keys) return std::nullopt;
  if (std::cmp_greater_equal(*keys, args.size() - first - 1)) return in.Refuse(errors::kSyntax);
  const size_t word = static_cast<size_t>(*keys) + first + 1;
  MultiPop pop{.second = IsToken(args[word], second_word)};
  if (!pop.second && !IsToken(args[word], first_word)) return in.Refuse(errors::kSyntax);
  if (word + 1 == args.size()) return pop;
  if (word + 2 == args.size() || !IsToken(args[word + 1], "count"))
    return in.Refuse(errors::kSyntax);
  const auto count = in.IntegerIn(word + 2, 1, INT64_MAX, "ERR count should be greater than 0");
  if (!count) return std::nullopt;
  if (word + 3 < args.size()) return in.Refuse(errors::kSyntax);
  pop.count = static_cast<uint64_t>(*count);
  return pop;
}

}  // namespace holdfast::commands
