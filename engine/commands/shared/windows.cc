#include "engine/commands/shared/windows.h"

#include "engine/commands/shared/recording_sink.h"
#include "engine/commands/shared/sources.h"
#include "engine/commands/shared/tier_error.h"
#include "memtable/tree/stored_value.h"
#include "memtable/tree/tree_residency.h"

namespace holdfast::commands {

bool WantOrUseWindow(PlanContext& plan, const memtable::RankRange& range,
                     memtable::WhichTree which) {
  const memtable::Collection& items = *plan.view.object();
  const memtable::PageTree& tree =
      which == memtable::WhichTree::kFirst ? items.pages : items.second;
  if (!memtable::ColdBytesExceed(tree, range, plan.most_searched_bytes))
    return plan.wants.Ranks(which, range.first, range.end);
  plan.in_window = true;
  return false;
}

bool AllPagesFit(const PlanContext& plan, uint64_t most_bytes) {
  const memtable::Collection& items = *plan.view.object();
  if (most_bytes != UINT64_MAX && items.second.HasColdParts()) most_bytes /= 2;
  const memtable::RankRange all{.end = UINT64_MAX};
  return !memtable::ColdBytesExceed(items.pages, all, most_bytes) &&
         !memtable::ColdBytesExceed(items.second, all, most_bytes);
}

bool FitOrUseWindow(PlanContext& plan, uint64_t pages) {
  const uint64_t most_bytes = plan.most_searched_bytes;
  if (pages <= most_bytes / memtable::kMostPageBytes || AllPagesFit(plan, most_bytes)) return true;
  plan.in_window = true;
  return false;
}

// All operands share the room. The command refuses a key of any other type.
void PlanOperand(PlanContext& plan) {
  const memtable::ValueType type = plan.type;
  if (type != memtable::ValueType::kSet && type != memtable::ValueType::kSortedSet) return;
  if (AllPagesFit(plan, plan.most_searched_bytes / (plan.args.size() - 1))) {
    plan.wants.All();
  } else {
    plan.in_window = true;
  }
}

void AnswerInWindow(CommandContext& ctx, const WindowAnswer& answer) {
  Sources source(ctx, ctx.keys.first(1));
  source.Add(ctx.access.Peek(ctx.keys[0]));
  HF_CHECK(source.NeedWindows());
  const std::unique_ptr<ReplyRecording> recording = RecordingFor(ctx.reply);
  if (source.Search(0, [&] { answer(recording->sink(), source.view()); }))
    recording->ReplayTo(ctx.reply);
}

WorkStep NextStepInWindow(CommandContext& ctx,
                          const std::function<bool(const PreparedWork&)>& stands,
                          const std::function<std::shared_ptr<PreparedWork>()>& begin) {
  PreparedWork* last = ctx.prepared != nullptr ? ctx.prepared->get() : nullptr;
  if (last == nullptr || RunsAsStep(ctx) || stands(*last)) {
    const WorkStep step = NextStep(ctx, stands, begin);
    if (step == WorkStep::kAside) (*ctx.prepared)->waits_for_scripts = true;
    return step;
  }
  if (ctx.LeaveToOthers()) return WorkStep::kReturns;
  last->needs_step = true;
  ctx.run_again = true;
  return WorkStep::kReturns;
}

// N3: the copy of a landed root keeps its number, and no other piece of the value has it.
bool IsUnchangedSince(const memtable::Collection& now, const memtable::Collection& copy) {
  if (now.shape != copy.shape) return false;
  if (now.pages.SameAs(copy.pages)) return true;
  const auto is_stored = [](const memtable::PageTree& tree) {
    return tree.hold() != nullptr && tree.IsStored();
  };
  return is_stored(now.pages) && is_stored(copy.pages) &&
         now.pages.hold()->value() == copy.pages.hold()->value() &&
         memtable::RootRefOf(now.pages).number == memtable::RootRefOf(copy.pages).number;
}

void FailInWindow(CommandContext& ctx, const Error& error) {
  ctx.run_again = false;
  if (ctx.window_status != nullptr) *ctx.window_status = std::unexpected(error);
  ReplyTierError(ctx, error);
}

}  // namespace holdfast::commands
