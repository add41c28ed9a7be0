// Unions, intersections and differences of sorted sets and sets, whose members count with a score
// of 1: answered, stored or counted.
#include <algorithm>
#include <cmath>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "engine/commands/arguments.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/sources.h"
#include "engine/commands/sorted_set/handlers.h"
#include "engine/commands/sorted_set/members.h"
#include "memtable/tree/tree_window.h"
#include "memtable/types/hashed_items.h"

namespace holdfast::commands {

using memtable::CollectionView;
using memtable::Entry;
using memtable::HashSeed;
using memtable::PageOrder;
using memtable::ScoredName;
using memtable::ValueType;

namespace {

enum class Operation { kUnion, kInter, kDiff };
enum class Aggregate { kSum, kMin, kMax, kCount };

class Source {
 public:
  // With `by_hash`, members come in the order in which all sources keep their names. Looking them
  // up in a window then reads each page once.
  Source(const CollectionView& view, ValueType type, double weight, bool by_hash)
      : view_(view), type_(type), weight_(weight), by_hash_(by_hash) {}

  uint64_t size() const { return view_.size(); }
  double weight() const { return weight_; }

  // Of a member that may come from elsewhere.
  std::optional<double> ScoreOf(const HashSeed& seed, std::string_view member) const {
    memtable::SlideWindow(view_);
    if (type_ == ValueType::kSortedSet) return memtable::ScoreOf(view_, seed, member);
    if (!memtable::HasName(view_, PageOrder::Of(type_, seed), member)) return std::nullopt;
    return 1;
  }
  bool HasWindow() const { return memtable::WindowOf(view_) != nullptr; }
  // Returns a name of this source that stays valid when its window slides.
  const char* Keep(const char* name) const { return memtable::KeepElement(view_, name); }

  // Until `take` says no.
  template <typename Take>
  void ForEach(const Take& take) const {
    if (by_hash_ && view_.object() != nullptr) return ForEachByHash(take);
    bool goes_on = true;
    view_.ForEachRun([&](std::string_view run) {
      if (!goes_on) return;
      for (const char* item : memtable::ItemsIn(run, memtable::KindOf(type_))) {
        goes_on = take(type_ == ValueType::kSortedSet ? ScoredName::Of(item) : ScoredName{1, item});
        if (!goes_on) return;
      }
    });
  }

 private:
  template <typename Take>
  void ForEachByHash(const Take& take) const {
    const bool scored = type_ == ValueType::kSortedSet;
    const memtable::PageTree& names = scored ? view_.object()->second : view_.object()->pages;
    const memtable::ItemKind kind = memtable::KindOf(scored ? ValueType::kHash : ValueType::kSet);
    for (auto place = names.First(); place; memtable::NextPage(names, place)) {
      for (const char* name : memtable::ItemsIn(names.page(place), kind)) {
        const double score = scored ? memtable::ReadScore(name + memtable::ElementBytes(name)) : 1;
        if (!take(ScoredName{score, name})) return;
      }
    }
  }

  CollectionView view_;
  ValueType type_;
  double weight_;
  bool by_hash_;
};

struct Combination {
  Operation operation;
  bool stores = false;
  bool counts = false;               // ZINTERCARD
  std::vector<double> weights = {};  // of each source
  Aggregate aggregate = Aggregate::kSum;
  bool with_scores = false;
  uint64_t limit = 0;  // none
};

// Infinities of both signs, and one times 0, give 0.
double Known(double score) { return std::isnan(score) ? 0 : score; }

double Join(Aggregate aggregate, double first, double second) {
  switch (aggregate) {
    case Aggregate::kMin:
      return second < first ? second : first;
    case Aggregate::kMax:
      return second > first ? second : first;
    case Aggregate::kSum:
    case Aggregate::kCount:
      break;
  }
  return Known(first + second);
}

// COUNT ignores the scores and adds up the weights of the sources that have the member.
double Weighted(Aggregate aggregate, const Source& source, double score) {
  return aggregate == Aggregate::kCount ? source.weight() : source.weight() * score;
}

// ---- arguments, in Redis's order: the number of keys, their types, options

std::optional<Sources> ReadSources(CommandContext& ctx, size_t count) {
  const auto keys = ctx.keys.last(count);
  Sources sources(ctx, keys);
  for (const keyspace::KeyHandle& key : keys) {
    const Entry* entry = ctx.access.Read(key);
    const bool is_set = entry != nullptr && entry->type() == ValueType::kSet;
    if (!is_set && !IsTypeOrAbsent(ctx, entry, ValueType::kSortedSet)) return std::nullopt;
    sources.Add(entry);
  }
  return sources;
}

// `at` is that of the word itself, then that of its last argument.
bool ParseWeights(CommandContext& ctx, Combination& combination, size_t& at) {
  for (double& weight : combination.weights) {
    const auto given = DoubleArgument(ctx, ++at, "ERR weight value is not a float");
    if (!given) return false;
    weight = *given;
  }
  return true;
}

bool ParseAggregate(CommandContext& ctx, Combination& combination, size_t& at) {
  const std::string_view name = ctx.args[++at];
  if (IsToken(name, "sum")) {
    combination.aggregate = Aggregate::kSum;
  } else if (IsToken(name, "min")) {
    combination.aggregate = Aggregate::kMin;
  } else if (IsToken(name, "max")) {
    combination.aggregate = Aggregate::kMax;
  } else if (IsToken(name, "count")) {
    combination.aggregate = Aggregate::kCount;
  } else {
    ctx.reply.Error(errors::kSyntax);
    return false;
  }
  return true;
}

bool ParseOptions(CommandContext& ctx, Combination& combination, size_t first) {
  const bool aggregates = combination.operation != Operation::kDiff && !combination.counts;
  for (size_t i = first; i < ctx.args.size(); ++i) {
    const size_t behind = ctx.args.size() - i - 1;
    if (aggregates && behind >= combination.weights.size() && IsToken(ctx.args[i], "weights")) {
      if (!ParseWeights(ctx, combination, i)) return false;
    } else if (aggregates && behind >= 1 && IsToken(ctx.args[i], "aggregate")) {
      if (!ParseAggregate(ctx, combination, i)) return false;
    } else if (!combination.stores && !combination.counts && IsToken(ctx.args[i], "withscores")) {
      combination.with_scores = true;
    } else if (combination.counts && behind >= 1 && IsToken(ctx.args[i], "limit")) {
      const auto limit = PositiveArgument(ctx, ++i, "ERR LIMIT can't be negative");
      if (!limit) return false;
      combination.limit = static_cast<uint64_t>(*limit);
    } else {
      ctx.reply.Error(errors::kSyntax);
      return false;
    }
  }
  return true;
}

// Null: an error was answered.
std::optional<Sources> Parse(CommandContext& ctx, Combination& combination) {
  const size_t numkeys_at = combination.stores ? 2 : 1;
  const auto count = IntegerArgument(ctx, numkeys_at);
  if (!count) return std::nullopt;
  if (*count < 1) {
    ctx.reply.Error("ERR at least 1 input key is needed for '" + std::string(ctx.entry.spec->name) +
                    "' command");
    return std::nullopt;
  }
  const size_t behind = ctx.args.size() - numkeys_at - 1;
  if (std::cmp_greater(*count, behind)) {
    ctx.reply.Error(errors::kSyntax);
    return std::nullopt;
  }
  const auto keys = static_cast<size_t>(*count);
  auto sources = ReadSources(ctx, keys);
  combination.weights.assign(keys, 1);
  if (!sources || !ParseOptions(ctx, combination, numkeys_at + 1 + keys)) return std::nullopt;
  return sources;
}

// ---- results, whose members lie in the sources

// The sum of fractions depends on their order: it is Redis's, the smallest source first.
void SmallestFirst(std::vector<Source>& sources) {
  std::ranges::stable_sort(sources, {}, &Source::size);
}

std::vector<ScoredName> Union(const Combination& combination, std::span<const Source> sources) {
  std::unordered_map<std::string_view, double> scores;
  scores.reserve(sources.back().size());
  for (const Source& source : sources) {
    source.ForEach([&](const ScoredName& member) {
      const double score = Known(Weighted(combination.aggregate, source, member.score));
      const auto [known, is_new] = scores.try_emplace(member.code(), score);
      if (!is_new) known->second = Join(combination.aggregate, known->second, score);
      return true;
    });
  }
  std::vector<ScoredName> members;
  members.reserve(scores.size());
  for (const auto& [name, score] : scores) members.push_back({score, name.data()});
  return members;
}

// Calls `take(score, name)` for each common member until it says no. The name lies in the first
// source.
template <typename Take>
void ForEachCommon(const Combination& combination, std::span<const Source> sources,
                   const HashSeed& seed, const Take& take) {
  const Source& smallest = sources.front();
  smallest.ForEach([&](const ScoredName& member) {
    const memtable::ElementText name(member.member());
    double score = Known(Weighted(combination.aggregate, smallest, member.score));
    for (const Source& other : sources.subspan(1)) {
      const auto found = other.ScoreOf(seed, name.view());
      if (!found) return true;
      score = Join(combination.aggregate, score, Weighted(combination.aggregate, other, *found));
    }
    return take(score, member.name);
  });
}

std::vector<ScoredName> Inter(const Combination& combination, std::span<const Source> sources,
                              const HashSeed& seed) {
  std::vector<ScoredName> members;
  ForEachCommon(combination, sources, seed, [&](double score, const char* name) {
    members.push_back({score, sources.front().Keep(name)});
    return true;
  });
  return members;
}

uint64_t CountCommon(const Combination& combination, std::vector<Source> sources,
                     const HashSeed& seed) {
  SmallestFirst(sources);
  uint64_t common = 0;
  ForEachCommon(combination, sources, seed,
                [&](double, const char*) { return ++common != combination.limit; });
  return common;
}

// Of sources smaller than the first the members are remembered, unless they have a window. The
// others are asked.
std::vector<ScoredName> Difference(std::span<const Source> sources, const HashSeed& seed) {
  const Source& first = sources.front();
  std::unordered_set<std::string_view> gone;
  std::vector<const Source*> asked;
  for (const Source& other : sources.subspan(1)) {
    if (other.size() >= first.size() || other.HasWindow()) {
      asked.push_back(&other);
      continue;
    }
    other.ForEach([&](const ScoredName& member) {
      gone.insert(member.code());
      return true;
    });
  }
  std::vector<ScoredName> members;
  first.ForEach([&](const ScoredName& member) {
    if (gone.contains(member.code())) return true;
    const memtable::ElementText name(member.member());
    const auto has = [&](const Source* other) {
      return other->ScoreOf(seed, name.view()).has_value();
    };
    if (std::ranges::none_of(asked, has))
      members.push_back({member.score, first.Keep(member.name)});
    return true;
  });
  return members;
}

// In the order of a sorted set.
std::vector<ScoredName> ResultOf(const Combination& combination, std::vector<Source> sources,
                                 const HashSeed& seed) {
  std::vector<ScoredName> members;
  if (combination.operation == Operation::kDiff) {
    members = Difference(sources, seed);
  } else {
    SmallestFirst(sources);
    members = combination.operation == Operation::kUnion ? Union(combination, sources)
                                                         : Inter(combination, sources, seed);
  }
  std::ranges::sort(members, memtable::StandsBefore);
  return members;
}

std::string_view StoreEvent(Operation operation) {
  if (operation == Operation::kUnion) return "zunionstore";
  return operation == Operation::kInter ? "zinterstore" : "zdiffstore";
}

void StoreCombination(CommandContext& ctx, const Combination& combination, NewValue made) {
  const keyspace::KeyHandle& target = ctx.keys[0];
  EndExpired(ctx);
  const uint64_t changes = ctx.access.changes();
  StoreValue(ctx, target, ValueType::kSortedSet, std::move(made),
             StoreEvent(combination.operation));
  if (combination.aggregate != Aggregate::kCount) return;
  // Redis 7 could not load the command, so its result is logged instead.
  ctx.effects_only = true;
  if (ctx.access.changes() == changes) return;
  ctx.LogEffect({"DEL", target.name()});
  LogWhole(ctx, target);
}

void Combine(CommandContext& ctx, Combination combination) {
  auto sources = Parse(ctx, combination);
  if (!sources) return;
  const uint64_t items = combination.operation == Operation::kInter ? sources->LookupsOfSmallest()
                                                                    : sources->AllItems();
  const memtable::HashSeed& seed = ctx.access.keyspace().seed();
  const bool by_hash = sources->NeedWindows();
  const auto weighted = [&](std::span<const CollectionView> views) {
    std::vector<Source> all;
    all.reserve(views.size());
    for (size_t i = 0; i < views.size(); ++i)
      all.emplace_back(views[i], sources->type(i), combination.weights[i], by_hash);
    return all;
  };
  const auto result_of = [&](std::span<const CollectionView> views) {
    return ResultOf(combination, weighted(views), seed);
  };
  if (combination.stores) {
    auto made = sources->MakeValue(items, [&](std::span<const CollectionView> views) {
      return NewSortedSet(ctx, result_of(views));
    });
    if (!made) return;
    return StoreCombination(ctx, combination, *std::move(made));
  }
  if (combination.counts) {
    uint64_t common = 0;
    const auto count = [&] { common = CountCommon(combination, weighted(sources->views()), seed); };
    if (sources->Search(items, count)) ctx.reply.Integer(static_cast<int64_t>(common));
    return;
  }
  std::vector<ScoredName> members;
  if (!sources->Search(items, [&] { members = result_of(sources->views()); })) return;
  if (!ReserveResult(ctx, BytesOfMembers(members), members.size())) return;
  const MembersReply reply(ctx.reply, combination.with_scores);
  reply.Announce(members.size());
  for (const ScoredName& member : members) reply.Add(member);
}

}  // namespace

void ZUnion(CommandContext& ctx) { Combine(ctx, {.operation = Operation::kUnion}); }
void ZInter(CommandContext& ctx) { Combine(ctx, {.operation = Operation::kInter}); }
void ZDiff(CommandContext& ctx) { Combine(ctx, {.operation = Operation::kDiff}); }
void ZInterCard(CommandContext& ctx) {
  Combine(ctx, {.operation = Operation::kInter, .counts = true});
}
void ZUnionStore(CommandContext& ctx) {
  Combine(ctx, {.operation = Operation::kUnion, .stores = true});
}
void ZInterStore(CommandContext& ctx) {
  Combine(ctx, {.operation = Operation::kInter, .stores = true});
}
void ZDiffStore(CommandContext& ctx) {
  Combine(ctx, {.operation = Operation::kDiff, .stores = true});
}

}  // namespace holdfast::commands
