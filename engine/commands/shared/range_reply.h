// Replies that list a range of one collection, which may be larger than memory.
//
// The plan of such a command loads the cold pages of the range only if there is room for them. The
// handler does not repeat that decision. If it finds a cold page in its range, it takes a share of
// the tree, releases its locks and reads the pages a window at a time, on a thread that may block.
// The reply is recorded until the last page has been read, so a failed read gives only an error.
//
// A client that may get its reply in parts gets a long range in the same way, whether or not it is
// cold. Only the first part is produced by the handler, and the share stays with the ReplyRest.
//
// All functions are called under the lock of the key's shard.
#pragma once

#include <cstdint>
#include <functional>

#include "engine/commands/context.h"
#include "engine/commands/shared/collections.h"
#include "engine/commands/spec/plan_context.h"
#include "memtable/tree/page_walk.h"

namespace holdfast::commands {

// The plan that belongs to AnswerRange.
void WantRangeToAnswer(PlanContext& plan, const memtable::RankRange& range,
                       memtable::ReadAhead ahead = memtable::ReadAhead::kNone);
void PlanAllItems(PlanContext& plan);

// Whether the handler can release its locks before it reads cold pages.
inline bool MayWalk(const CommandContext& ctx) {
  return !ctx.in_transaction && !ctx.access.replaying();
}

// Adds the items of `part` to the reply. `page` is one page, seen as a small collection. The
// function returns false to end the walk.
using AnswerPage = std::function<bool(ReplySink& reply, const memtable::CollectionView& page,
                                      const memtable::RankRange& part)>;
// The last thing that a handler does, if MayWalk allows it. `announce` writes the length to
// `ctx.reply`. It is called after the walk, so `answer` may count the items.
void WalkAndAnswer(CommandContext& ctx, const memtable::Collection& collection,
                   const memtable::RankRange& range, const std::function<void()>& announce,
                   const AnswerPage& answer);

// Whether so many of the tree's `all` elements are too few to be worth measuring.
inline bool IsSurelyShort(const memtable::PageTree& pages, uint64_t elements, uint64_t all) {
  constexpr uint64_t kFewElements = 1000;
  constexpr uint64_t kShortBytes = eviction::RequestBudget::kReplyWindow / 8;
  return elements <= kFewElements && !pages.HasColdParts() &&
         elements * pages.allocated_bytes() <= kShortBytes * all;
}
// Whether the reply to this range is long, and may be sent in parts.
bool IsStreamed(const CommandContext& ctx, const memtable::PageTree& pages,
                const memtable::RankRange& range);
// The last thing that a handler does for such a range. `announce` gets the share, of which it may
// read pages. Unless it fails, it writes the length to `ctx.reply`. `answer` outlives the handler.
using AnnounceStream = std::function<Status(memtable::PageTree& share)>;
void StreamAnswer(CommandContext& ctx, const memtable::Collection& collection,
                  const memtable::RankRange& range, const AnnounceStream& announce,
                  AnswerPage answer);

// The last thing that a handler does. `announce()` writes the length to `ctx.reply`.
// `answer(reply, items, part)` adds the items of a part of `items` that is not empty. It is called
// either once for the collection or once for each page. It may be copied and called after the
// handler has returned, so it captures nothing by reference.
template <typename Announce, typename Answer>
void AnswerRange(CommandContext& ctx, const memtable::CollectionView& view,
                 const memtable::RankRange& range, const Announce& announce, const Answer& answer) {
  const auto answer_page = [answer](ReplySink& reply, const auto& page, const auto& part) {
    answer(reply, page, part);
    return true;
  };
  if (view.object() != nullptr && IsStreamed(ctx, view.object()->pages, range)) [[unlikely]] {
    const auto announce_stream = [&announce](memtable::PageTree&) -> Status {
      announce();
      return {};
    };
    return StreamAnswer(ctx, *view.object(), range, announce_stream, answer_page);
  }
  if (view.HasColdParts() && MayWalk(ctx) &&
      memtable::ColdBytesExceed(view.object()->pages, range, 0)) [[unlikely]]
    return WalkAndAnswer(ctx, *view.object(), range, std::cref(announce), answer_page);
  AnswerItems(ctx, view, range.size(), [&](const memtable::CollectionView& items) {
    announce();
    if (range.size() > 0) answer(ctx.reply, items, range);
  });
}

}  // namespace holdfast::commands
