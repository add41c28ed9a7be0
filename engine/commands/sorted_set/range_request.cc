#include "engine/commands/sorted_set/range_request.h"

#include <algorithm>

#include "engine/commands/shared/index_range.h"

namespace holdfast::commands::sorted_set {

using memtable::CollectionView;
using memtable::PositionRange;
using memtable::SortedBound;

namespace {

// "(1.5" is without what has that score.
std::optional<SortedBound> ScoreBound(std::string_view argument, bool is_end) {
  const bool open = argument.starts_with('(');
  const auto score = ParseBound(argument.substr(open ? 1 : 0));
  if (!score) return std::nullopt;
  return SortedBound{.score = score, .behind = open != is_end};
}

std::optional<SortedBound> TextBound(std::string_view argument, bool is_end) {
  // All, or nothing.
  const std::string_view whole = UntilNul(argument);
  if (whole == "-" || whole == "+") return SortedBound{.behind = whole == "+"};
  if (!argument.starts_with('(') && !argument.starts_with('[')) return std::nullopt;
  const bool open = argument.starts_with('(');
  return SortedBound{.member = argument.substr(1), .behind = open != is_end};
}

// LIMIT: a negative offset is behind everything, a negative count is all.
PositionRange Limited(const PositionRange& range, const RangeOptions& options) {
  const auto size = static_cast<int64_t>(range.size());
  if (options.offset < 0 || options.offset >= size) return {};
  const int64_t left = size - options.offset;
  const auto skipped = static_cast<uint64_t>(options.offset);
  const auto count =
      static_cast<uint64_t>(options.limit < 0 ? left : std::min(left, options.limit));
  const uint64_t first = *options.backwards ? range.end - skipped - count : range.first + skipped;
  return {.first = first, .end = first + count};
}

}  // namespace

std::optional<RangeOptions> ParseRangeOptions(const ArgumentReader& in, RangeOptions options,
                                              size_t first, bool stores) {
  const bool named = options.of.has_value();
  for (size_t i = first; i < in.args().size(); ++i) {
    const std::string_view option = in.args()[i];
    if (!stores && IsToken(option, "withscores")) {
      options.with_scores = true;
    } else if (IsToken(option, "limit") && i + 2 < in.args().size()) {
      const auto offset = in.Integer(++i);
      if (!offset) return std::nullopt;
      const auto limit = in.Integer(++i);
      if (!limit) return std::nullopt;
      options.offset = *offset;
      options.limit = *limit;
    } else if (!named && !options.backwards && IsToken(option, "rev")) {
      options.backwards = true;
    } else if (!options.of && IsToken(option, "bylex")) {
      options.of = RangeOf::kTexts;
    } else if (!options.of && IsToken(option, "byscore")) {
      options.of = RangeOf::kScores;
    } else {
      return in.Refuse(errors::kSyntax);
    }
  }
  options.of = options.of.value_or(RangeOf::kPositions);
  options.backwards = options.backwards.value_or(false);
  if (options.limit != -1 && options.of == RangeOf::kPositions) {
    return in.Refuse(
        "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
  }
  if (options.with_scores && options.of == RangeOf::kTexts) {
    return in.Refuse("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
  }
  return options;
}

std::optional<Range> ParseRange(const ArgumentReader& in, RangeOf of, size_t first,
                                bool backwards) {
  Range range;
  if (of == RangeOf::kPositions) {
    const auto start = in.Integer(first);
    if (!start) return std::nullopt;
    const auto stop = in.Integer(first + 1);
    if (!stop) return std::nullopt;
    range.start = *start;
    range.stop = *stop;
    return range;
  }
  const auto bound = of == RangeOf::kScores ? ScoreBound : TextBound;
  range.from = bound(in.args()[backwards ? first + 1 : first], false);
  const auto to = bound(in.args()[backwards ? first : first + 1], true);
  if (!range.from || !to) {
    return in.Refuse(of == RangeOf::kScores ? "ERR min or max is not a float"
                                            : "ERR min or max not valid string range item");
  }
  range.to = *to;
  return range;
}

PositionRange Positions(const Range& range, const CollectionView& set, bool backwards) {
  if (range.from) {
    const uint64_t first = memtable::ItemsBefore(set, *range.from);
    return {.first = first, .end = std::max(first, memtable::ItemsBefore(set, range.to))};
  }
  const IndexRange indexes = IndexRangeOf(range.start, range.stop, set.size());
  if (indexes.count == 0) return {};
  const uint64_t behind = indexes.first + indexes.count;
  const uint64_t first = backwards ? set.size() - behind : indexes.first;
  return {.first = first, .end = first + indexes.count};
}

PositionRange Chosen(const Range& range, const RangeOptions& options, const CollectionView& set) {
  const PositionRange positions = Positions(range, set, *options.backwards);
  return options.of == RangeOf::kPositions ? positions : Limited(positions, options);
}

}  // namespace holdfast::commands::sorted_set
