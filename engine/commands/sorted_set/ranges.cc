// Members in a range of positions, scores or texts: answered, stored, counted, removed. Whatever
// the range is of, it becomes one of positions, from which the rest follows.
#include <algorithm>
#include <vector>

#include "engine/commands/arguments.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/index_range.h"
#include "engine/commands/shared/long_change.h"
#include "engine/commands/sorted_set/handlers.h"
#include "engine/commands/sorted_set/members.h"

namespace holdfast::commands {

using memtable::CollectionView;
using memtable::PositionRange;
using memtable::ScoredName;
using memtable::SortedCut;
using memtable::ValueType;

namespace {

enum class RangeOf { kPositions, kScores, kTexts };

struct RangeOptions {
  std::optional<RangeOf> of;
  std::optional<bool> backwards;
  bool with_scores = false;
  int64_t offset = 0;
  int64_t limit = -1;
};

struct Range {
  int64_t start = 0;  // of positions, as they were given
  int64_t stop = 0;
  std::optional<SortedCut> from;  // of scores and texts
  SortedCut to;
};

// "(1.5" is without what has that score.
std::optional<SortedCut> ScoreCut(std::string_view argument, bool is_end) {
  const bool open = argument.starts_with('(');
  const auto score = ParseBound(argument.substr(open ? 1 : 0));
  if (!score) return std::nullopt;
  return SortedCut{.score = score, .behind = open != is_end};
}

std::optional<SortedCut> TextCut(std::string_view argument, bool is_end) {
  // All, or nothing.
  const std::string_view whole = UntilNul(argument);
  if (whole == "-" || whole == "+") return SortedCut{.behind = whole == "+"};
  if (!argument.starts_with('(') && !argument.starts_with('[')) return std::nullopt;
  const bool open = argument.starts_with('(');
  return SortedCut{.member = argument.substr(1), .behind = open != is_end};
}

// Its ends are args[first] and the next one, the higher one first if `backwards`.
std::optional<Range> ParseRange(CommandContext& ctx, RangeOf of, size_t first, bool backwards) {
  Range range;
  if (of == RangeOf::kPositions) {
    const auto start = IntegerArgument(ctx, first);
    if (!start) return std::nullopt;
    const auto stop = IntegerArgument(ctx, first + 1);
    if (!stop) return std::nullopt;
    range.start = *start;
    range.stop = *stop;
    return range;
  }
  const auto cut = of == RangeOf::kScores ? ScoreCut : TextCut;
  range.from = cut(ctx.args[backwards ? first + 1 : first], false);
  const auto to = cut(ctx.args[backwards ? first : first + 1], true);
  if (!range.from || !to) {
    ctx.reply.Error(of == RangeOf::kScores ? "ERR min or max is not a float"
                                           : "ERR min or max not valid string range item");
    return std::nullopt;
  }
  range.to = *to;
  return range;
}

// Where it lies in a set; backwards its positions count from the highest.
PositionRange Positions(const Range& range, const CollectionView& set, bool backwards = false) {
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

// Those from args[first] on, beside what the command's name says. Null: an error was answered.
std::optional<RangeOptions> ParseOptions(CommandContext& ctx, RangeOptions options, size_t first,
                                         bool stores) {
  const bool named = options.of.has_value();
  const auto syntax_error = [&](std::string_view error) {
    ctx.reply.Error(error);
    return std::nullopt;
  };
  for (size_t i = first; i < ctx.args.size(); ++i) {
    const std::string_view option = ctx.args[i];
    if (!stores && IsToken(option, "withscores")) {
      options.with_scores = true;
    } else if (IsToken(option, "limit") && i + 2 < ctx.args.size()) {
      const auto offset = IntegerArgument(ctx, ++i);
      if (!offset) return std::nullopt;
      const auto limit = IntegerArgument(ctx, ++i);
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
      return syntax_error(errors::kSyntax);
    }
  }
  options.of = options.of.value_or(RangeOf::kPositions);
  options.backwards = options.backwards.value_or(false);
  if (options.limit != -1 && options.of == RangeOf::kPositions) {
    return syntax_error(
        "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
  }
  if (options.with_scores && options.of == RangeOf::kTexts) {
    return syntax_error("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
  }
  return options;
}

PositionRange Chosen(const Range& range, const RangeOptions& options, const CollectionView& set) {
  const PositionRange positions = Positions(range, set, *options.backwards);
  return options.of == RangeOf::kPositions ? positions : Limited(positions, options);
}

void ReplyRange(CommandContext& ctx, const RangeOptions& named) {
  const auto options = ParseOptions(ctx, named, 4, false);
  if (!options) return;
  const auto range = ParseRange(ctx, *options->of, 2, *options->backwards);
  if (!range) return;
  const auto set = ReadCollection(ctx, ctx.keys[0], ValueType::kSortedSet);
  if (!set) return;
  const PositionRange chosen = Chosen(*range, *options, *set);
  AnswerItems(ctx, *set, chosen.size(), [&](const CollectionView& view) {
    const MembersReply reply(ctx, chosen.size(), options->with_scores);
    memtable::ForEachIn(view, chosen, *options->backwards,
                        [&](const ScoredName& member) { reply.Add(member); });
  });
}

void CountRange(CommandContext& ctx, RangeOf of) {
  const auto range = ParseRange(ctx, of, 2, false);
  if (!range) return;
  const auto set = ReadCollection(ctx, ctx.keys[0], ValueType::kSortedSet);
  if (set) ctx.reply.Integer(static_cast<int64_t>(Positions(*range, *set).size()));
}

void RemoveRange(CommandContext& ctx, RangeOf of, std::string_view event) {
  const auto range = ParseRange(ctx, of, 2, false);
  if (!range) return;
  memtable::Entry* entry = ctx.access.ForWrite(ctx.keys[0]);
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kSortedSet)) return;
  keyspace::CollectionChange change(ctx.access, ctx.keys[0], entry, ValueType::kSortedSet);
  const PositionRange positions = Positions(*range, change.view());
  const auto count = static_cast<int64_t>(positions.size());
  if (count == 0) return ctx.reply.Integer(0);
  if (positions.size() == change.view().size()) {
    change.EraseAll();
    NotifyTaken(ctx, change, EventClass::kSortedSet, event);
    return ctx.reply.Integer(count);
  }
  // Each member is looked for in the second tree as well.
  const auto erased = ChangeItems(ctx, change, positions.size(), [&](auto& set) {
    memtable::EraseRange(set.Edit(), positions);
    return count;
  });
  if (!erased) return;
  ctx.Notify(EventClass::kSortedSet, event, ctx.keys[0]);
  ctx.reply.Integer(*erased);
}

}  // namespace

void ZRange(CommandContext& ctx) { ReplyRange(ctx, {}); }
void ZRevRange(CommandContext& ctx) {
  ReplyRange(ctx, {.of = RangeOf::kPositions, .backwards = true});
}
void ZRangeByScore(CommandContext& ctx) {
  ReplyRange(ctx, {.of = RangeOf::kScores, .backwards = false});
}
void ZRevRangeByScore(CommandContext& ctx) {
  ReplyRange(ctx, {.of = RangeOf::kScores, .backwards = true});
}
void ZRangeByLex(CommandContext& ctx) {
  ReplyRange(ctx, {.of = RangeOf::kTexts, .backwards = false});
}
void ZRevRangeByLex(CommandContext& ctx) {
  ReplyRange(ctx, {.of = RangeOf::kTexts, .backwards = true});
}

void ZCount(CommandContext& ctx) { CountRange(ctx, RangeOf::kScores); }
void ZLexCount(CommandContext& ctx) { CountRange(ctx, RangeOf::kTexts); }

void ZRemRangeByRank(CommandContext& ctx) {
  RemoveRange(ctx, RangeOf::kPositions, "zremrangebyrank");
}
void ZRemRangeByScore(CommandContext& ctx) {
  RemoveRange(ctx, RangeOf::kScores, "zremrangebyscore");
}
void ZRemRangeByLex(CommandContext& ctx) { RemoveRange(ctx, RangeOf::kTexts, "zremrangebylex"); }

void ZRangeStore(CommandContext& ctx) {
  const auto options = ParseOptions(ctx, {}, 5, true);
  if (!options) return;
  const auto range = ParseRange(ctx, *options->of, 3, *options->backwards);
  if (!range) return;
  const memtable::Entry* entry = ctx.access.Read(ctx.keys[1]);
  if (!IsTypeOrAbsent(ctx, entry, ValueType::kSortedSet)) return;
  Sources source(ctx, ctx.keys.subspan(1));
  source.Add(entry);
  const PositionRange chosen = Chosen(*range, *options, CollectionView(entry));
  auto made = source.MakeValue(chosen.size(), [&](std::span<const CollectionView> set) {
    std::vector<ScoredName> members;
    members.reserve(chosen.size());
    memtable::ForEachIn(set[0], chosen, false,
                        [&](const ScoredName& member) { members.push_back(member); });
    return NewSortedSet(ctx, members);
  });
  if (!made) return;
  EndExpired(ctx);
  StoreValue(ctx, ctx.keys[0], ValueType::kSortedSet, *std::move(made), "zrangestore");
}

}  // namespace holdfast::commands
