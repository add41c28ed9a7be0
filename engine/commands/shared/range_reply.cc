#include "engine/commands/shared/range_reply.h"

#include <memory>
#include <new>
#include <utility>

#include "engine/commands/shared/recording_sink.h"
#include "engine/commands/shared/tier_error.h"
#include "holdfast/check.h"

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

}  // namespace holdfast::commands
