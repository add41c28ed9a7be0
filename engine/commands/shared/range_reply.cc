#include "engine/commands/shared/range_reply.h"

#include <algorithm>
#include <memory>
#include <new>
#include <utility>

#include "engine/commands/shared/recording_sink.h"
#include "engine/commands/shared/tier_error.h"
#include "engine/keyspace/cold_store.h"
#include "holdfast/check.h"
#include "memtable/tree/tree_residency.h"

namespace holdfast::commands {

using memtable::RankRange;

namespace {

// The reply may be larger than the memory of the machine.
Result<std::unique_ptr<ReplyRecording>> RecordRange(const CommandContext& ctx,
                                                    const memtable::PageTree& pages,
                                                    const RankRange& range,
                                                    const AnswerPage& answer) {
  try {
    std::unique_ptr<ReplyRecording> recording = RecordingFor(ctx.reply);
    ReplySink& reply = recording->sink();
    if (ctx.locks.HoldsNothing()) reply.LetOthersGoFirst();
    HF_TRY_STATUS(
        memtable::WalkRange(pages, range, [&](std::string_view run, const RankRange& part) {
          return answer(reply, memtable::CollectionView(run), part);
        }));
    return recording;
  } catch (const std::bad_alloc&) {
    return std::unexpected(Error{.code = ErrorCode::kNoSpace, .message = {}});
  }
}

constexpr uint64_t kFramingBytesOfItem = 16;  // RESP adds about this much to an item.

class RangeRest final : public ReplyRest {
 public:
  RangeRest(keyspace::Keyspace& keyspace, const memtable::Collection& collection,
            const RankRange& range, AnswerPage answer)
      : keyspace_(keyspace),
        share_(std::make_unique<memtable::Collection>(collection.shape, collection.pages)),
        rest_(range),
        answer_(std::move(answer)) {}
  ~RangeRest() override { keyspace_.LetGo(std::move(share_)); }
  RangeRest(const RangeRest&) = delete;
  RangeRest& operator=(const RangeRest&) = delete;

  memtable::PageTree& pages() { return share_->pages; }

  // The share would keep pages in memory after eviction has taken them from the key. Unless memory
  // can be spared for that, it reads them from the tier instead. On a full disk it keeps them.
  void GiveUpResidentPages() {
    constexpr uint64_t kPartOfSpare = 16;
    const uint64_t affordable =
        std::max(keyspace_.requests().ReplyWindow(), keyspace_.requests().spare() / kPartOfSpare);
    if (pages().hold() == nullptr || pages().allocated_bytes() <= affordable) return;
    if (!pages().IsStored()) {
      static_cast<void>(keyspace_.cold_store()->LandPieces(
          {.shape = share_->shape, .pages = pages(), .second = {}}));
    }
    memtable::TreeResidency(pages()).EvictAll();
  }

  // The length of a part follows from that of the previous one, so that the walk seldom reads ahead
  // in vain. It ends early if the items have become much larger.
  Result<bool> Continue(ReplySink& reply) override {
    const uint64_t wanted_bytes = keyspace_.requests().ReplyWindow() / 2;
    const uint64_t items_before = rest_.size();
    const uint64_t bytes_before = reply.WrittenBytes();
    const auto written = [&] { return reply.WrittenBytes() - bytes_before; };
    bool goes_on = true;
    const auto visit = [&](std::string_view run, const RankRange& of_page) {
      const memtable::CollectionView page(run);
      goes_on = answer_(reply, page, TakeRestOfPage(of_page, page.size()));
      return goes_on && written() < 2 * wanted_bytes;
    };
    HF_TRY_STATUS(memtable::WalkRange(pages(), Next(wanted_bytes / bytes_per_item_ + 1), visit));
    HF_CHECK(rest_.size() < items_before);
    bytes_per_item_ = written() / (items_before - rest_.size()) + 1;
    return goes_on && rest_.size() > 0;
  }

  uint64_t RetainedBytes() const override { return memtable::UnsharedBytes(share_->pages); }

 private:
  RankRange Next(uint64_t items) const {
    items = std::min(items, rest_.size());
    if (rest_.backwards) return {.first = rest_.end - items, .end = rest_.end, .backwards = true};
    return {.first = rest_.first, .end = rest_.first + items};
  }

  // Hashes and sets can only be answered in whole pages, so a part never ends inside one.
  RankRange TakeRestOfPage(RankRange of_page, uint64_t page_items) {
    if (rest_.backwards) {
      of_page.first = of_page.end - std::min(of_page.end, rest_.size());
      rest_.end -= of_page.size();
    } else {
      of_page.end = std::min(page_items, of_page.first + rest_.size());
      rest_.first += of_page.size();
    }
    return of_page;
  }

  keyspace::Keyspace& keyspace_;
  std::unique_ptr<memtable::Collection> share_;
  RankRange rest_;
  const AnswerPage answer_;
  uint64_t bytes_per_item_ = kFramingBytesOfItem;
};

}  // namespace

void WantRangeToAnswer(PlanContext& plan, const RankRange& range, memtable::ReadAhead ahead) {
  if (!memtable::ColdBytesExceed(plan.view.object()->pages, range, plan.most_loaded_bytes))
    plan.wants.Ranks(memtable::WhichTree::kFirst, range.first, range.end, ahead);
}

void PlanAllItems(PlanContext& plan) { WantRangeToAnswer(plan, {.end = plan.view.size()}); }

void WalkAndAnswer(CommandContext& ctx, const memtable::Collection& collection,
                   const RankRange& range, const std::function<void()>& announce,
                   const AnswerPage& answer) {
  HF_CHECK(MayWalk(ctx));
  if (ctx.LeaveToOthers()) return keyspace::KeyAccess::Uncount(ctx.keys[0]);
  auto share = std::make_unique<memtable::Collection>(collection.shape, collection.pages);
  ctx.ReleaseLocks();
  const auto recording = RecordRange(ctx, share->pages, range, answer);
  ctx.access.keyspace().LetGo(std::move(share));
  if (!recording) return ReplyTierError(ctx, recording.error());
  announce();
  (*recording)->ReplayTo(ctx.reply);
}

bool IsStreamed(const CommandContext& ctx, const memtable::PageTree& pages,
                const RankRange& range) {
  if (range.size() == 0 || !ctx.may_stream || IsSurelyShort(pages, range.size(), pages.items()))
    return false;
  const uint64_t window = ctx.access.keyspace().requests().ReplyWindow();
  const memtable::RangeSize size = memtable::SizeOfRange(pages, range, window);
  return size.bytes + size.items * kFramingBytesOfItem > window;
}

void StreamAnswer(CommandContext& ctx, const memtable::Collection& collection,
                  const RankRange& range, const AnnounceStream& announce, AnswerPage answer) {
  HF_CHECK(ctx.may_stream && MayWalk(ctx) && ctx.session.reply_rest == nullptr);
  if (ctx.LeaveToOthers()) return keyspace::KeyAccess::Uncount(ctx.keys[0]);
  auto rest =
      std::make_unique<RangeRest>(ctx.access.keyspace(), collection, range, std::move(answer));
  ctx.ReleaseLocks();
  rest->GiveUpResidentPages();
  const std::unique_ptr<ReplyRecording> first_part = RecordingFor(ctx.reply);
  const Result<bool> has_more = rest->Continue(first_part->sink());
  if (!has_more) return ReplyTierError(ctx, has_more.error());
  if (const Status announced = announce(rest->pages()); !announced)
    return ReplyTierError(ctx, announced.error());
  first_part->ReplayTo(ctx.reply);
  if (*has_more) ctx.session.reply_rest = std::move(rest);
}

}  // namespace holdfast::commands
