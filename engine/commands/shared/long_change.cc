#include "engine/commands/shared/long_change.h"

#include <memory>

namespace holdfast::commands {

WorkStep NextStepOf(CommandContext& ctx, keyspace::CollectionChange& change,
                    uint64_t microseconds) {
  constexpr uint64_t kBriefMicroseconds = 500;
  const memtable::Collection* object = change.view().object();
  if (object == nullptr || microseconds <= kBriefMicroseconds) return WorkStep::kHere;
  const auto stands = [object](const PreparedWork& work) {
    const memtable::Collection& before = static_cast<const PreparedChange&>(work).before;
    return object->shape == before.shape && object->pages.SameAs(before.pages);
  };
  const WorkStep step =
      NextStep(ctx, stands, [object] { return std::make_shared<PreparedChange>(*object); });
  if (step == WorkStep::kDone) {
    auto& prepared = static_cast<PreparedChange&>(**ctx.prepared);
    if (!prepared.after.pages.SameAs(prepared.before.pages)) change.Edit().Swap(prepared.after);
  }
  return step;
}

}  // namespace holdfast::commands
