#include "engine/commands/sorted_set/add_request.h"

#include "holdfast/number.h"

namespace holdfast::commands::sorted_set {

std::optional<AddOptions> ParseAddOptions(const ArgumentReader& in, AddOptions options) {
  for (; options.first < in.args().size(); ++options.first) {
    const std::string_view option = in.args()[options.first];
    if (IsToken(option, "nx")) {
      options.only_new = true;
    } else if (IsToken(option, "xx")) {
      options.only_existing = true;
    } else if (IsToken(option, "ch")) {
      options.counts_changed = true;
    } else if (IsToken(option, "incr")) {
      options.increments = true;
    } else if (IsToken(option, "gt")) {
      options.only_greater = true;
    } else if (IsToken(option, "lt")) {
      options.only_less = true;
    } else {
      break;
    }
  }
  const size_t rest = in.args().size() - options.first;
  if (rest == 0 || rest % 2 != 0) return in.Refuse(errors::kSyntax);
  if (options.only_new && options.only_existing)
    return in.Refuse("ERR XX and NX options at the same time are not compatible");
  if (options.only_new + options.only_greater + options.only_less > 1)
    return in.Refuse("ERR GT, LT, and/or NX options at the same time are not compatible");
  if (options.increments && rest > 2)
    return in.Refuse("ERR INCR option supports a single increment-element pair");
  return options;
}

std::optional<std::vector<double>> ParseScores(const ArgumentReader& in, size_t first) {
  std::vector<double> scores;
  scores.reserve((in.args().size() - first) / 2);
  for (size_t i = first; i < in.args().size(); i += 2) {
    const auto whole = ParseInteger(in.args()[i]);
    const auto score = whole ? static_cast<double>(*whole) : in.Double(i);
    if (!score) return std::nullopt;
    scores.push_back(*score);
  }
  return scores;
}

Addition AdditionOf(const AddOptions& options, std::optional<double> old, double score) {
  if (!old) return {.old = old, .score = score, .wanted = !options.only_existing};
  if (options.only_new) return {.old = old, .score = *old, .wanted = false};
  if (options.increments) score += *old;
  const bool stays =
      (options.only_less && score >= *old) || (options.only_greater && score <= *old);
  return {.old = old, .score = score, .wanted = !stays};
}

}  // namespace holdfast::commands::sorted_set
