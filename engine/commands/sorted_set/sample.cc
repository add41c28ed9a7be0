// Some of a sorted set's members: by chance, or one part after the other.
#include <charconv>
#include <string>
#include <vector>

#include "engine/commands/arguments.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/shared/sampling.h"
#include "engine/commands/shared/scan_arguments.h"
#include "engine/commands/shared/sources.h"
#include "engine/commands/shared/windows.h"
#include "engine/commands/sorted_set/handlers.h"
#include "holdfast/double_text.h"
#include "holdfast/number.h"
#include "memtable/tree/tree_window.h"
#include "memtable/types/hashed_items.h"
#include "memtable/types/sorted_items.h"

namespace holdfast::commands {

using memtable::CollectionView;
using memtable::ScoredName;
using memtable::ValueType;

namespace {

// Redis writes scores with 17 digits here once it holds a skiplist.
std::string ScannedScore(const CollectionView& set, double score) {
  if (!set.Has(memtable::kLargeEncoding)) return std::string(DoubleText(score).view());
  char text[32];
  constexpr int kDigits = 17;
  return {text,
          std::to_chars(text, text + sizeof(text), score, std::chars_format::general, kDigits).ptr};
}

// A large one by the hashes of its members, as scores change in between.
uint64_t Scan(CommandContext& ctx, const CollectionView& set, uint64_t cursor, uint64_t count,
              const std::function<void(const ScoredName&)>& show) {
  if (set.object() == nullptr) {
    memtable::ForEachIn(set, {.first = 0, .end = set.size()}, false, show);
    return 0;
  }
  const auto order = memtable::OrderOfMembers(ctx.access.keyspace().seed());
  return memtable::ScanPages(set.object()->second, order, cursor, count, [&](const char* name) {
    show({.score = memtable::ReadScore(name + memtable::ElementBytes(name)), .name = name});
  });
}

}  // namespace

void ZRandMember(CommandContext& ctx) {
  const auto sample = ParseSample(ctx, "withscores");
  if (!sample) return;
  auto set = ReadSource(ctx, ValueType::kSortedSet);
  if (!set) return;
  const uint64_t size = set->view().size();
  if (!set->ReadyToDraw(ItemsAnswered(sample->count.value_or(1), size))) return;
  memtable::RankedItems items(set->view(), OrderIn(ctx, ValueType::kSortedSet));
  if (!sample->count) {
    if (size == 0) return ctx.reply.Null();
    return ReplyElement(ctx, ScoredName::Of(items.At(ctx.random.Below(size))).member());
  }
  const auto answer = [&](const char* item) {
    const ScoredName member = ScoredName::Of(item);
    ReplyElement(ctx, member.member());
    if (sample->with_values) ctx.reply.Double(member.score);
  };
  ReplyRandomItems(ctx, *sample, {size, [&](uint64_t rank) { return items.At(rank); }, answer});
}

void ZScan(CommandContext& ctx) {
  const auto cursor = CursorArgument(ctx, 2);
  if (!cursor) return;
  const auto set = ReadCollection(ctx, ctx.keys[0], ValueType::kSortedSet);
  if (!set) return;
  // As in Redis, whose answer for an absent key comes before the options are looked at.
  const auto options =
      set->size() == 0 ? ScanOptions() : ParseScanOptions(ctx, 3, ScanOf::kSortedSet);
  if (!options) return;
  const auto answer = [&](ReplySink& reply, const CollectionView& view) {
    std::vector<ScoredName> shown;
    const uint64_t next = Scan(
        ctx, view, *cursor, static_cast<uint64_t>(options->count), [&](const ScoredName& member) {
          if (options->Matches(memtable::ElementText(member.member()).view()))
            shown.push_back({member.score, memtable::KeepElement(view, member.name)});
        });
    reply.Array(2);
    reply.BulkString(IntegerText(static_cast<int64_t>(next)).view());
    reply.Array((options->names_only ? 1 : 2) * shown.size());
    for (const ScoredName& member : shown) {
      ReplyElement(reply, member.member());
      if (!options->names_only) reply.BulkString(ScannedScore(view, member.score));
    }
  };
  NeedsWindow(ctx, *set) ? AnswerInWindow(ctx, answer) : answer(ctx.reply, *set);
}

}  // namespace holdfast::commands
