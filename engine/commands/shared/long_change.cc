#include "engine/commands/shared/long_change.h"

#include <memory>

#include "engine/commands/shared/window_size.h"
#include "engine/keyspace/cold_store.h"
#include "engine/keyspace/shard_residency.h"
#include "memtable/tree/tree_window.h"

namespace holdfast::commands {
namespace {

// Returns false after replying with the error.
bool ChangeCopyInWindow(CommandContext& ctx, const memtable::PageOrder& order,
                        PreparedChange& prepared,
                        const std::function<std::shared_ptr<void>(CopyChange&)>& make) {
  keyspace::Keyspace& keyspace = ctx.access.keyspace();
  const auto land = [&keyspace](const memtable::CollectionImage& image) {
    return keyspace.cold_store()->LandPieces(image);
  };
  memtable::TreeWindow window(prepared.after,
                              {.changed_bytes = ChangedBytesOfWindow(ctx), .land = land});
  CopyChange copy(prepared.after, order);
  const Status made = memtable::RunInWindows([&] { prepared.outcome = make(copy); });
  if (!made) FailInWindow(ctx, made.error());
  prepared.read_bytes = window.all_read_bytes();
  return made.has_value();
}

bool HasChangedCopy(const PreparedChange& prepared) {
  return !prepared.after.pages.SameAs(prepared.before.pages);
}

// A replay has to read the same pages, so they count towards its duration.
std::shared_ptr<void> PutCopyInPlace(keyspace::CollectionChange& change, PreparedChange& prepared) {
  if (HasChangedCopy(prepared)) {
    change.Edit().Swap(prepared.after);
    change.key().shard->residency->NoteNeededBytes(prepared.read_bytes);
  }
  return prepared.outcome;
}

}  // namespace

std::shared_ptr<void> MakeChangeInWindow(
    CommandContext& ctx, keyspace::CollectionChange& change,
    const std::function<std::shared_ptr<void>(CopyChange&)>& make) {
  const memtable::Collection& object = *change.view().object();
  // A command that has changed nothing counts as having run when the copy was made.
  const auto stands = [&](const PreparedWork& work) {
    const auto& prepared = static_cast<const PreparedChange&>(work);
    return prepared.outcome != nullptr && (RunsAsStep(ctx) || !HasChangedCopy(prepared) ||
                                           IsUnchangedSince(object, prepared.before));
  };
  const auto begin = [&object] { return std::make_shared<PreparedChange>(object); };
  switch (NextStepInWindow(ctx, stands, begin)) {
    case WorkStep::kHere: {
      PreparedChange prepared(object);
      if (!ChangeCopyInWindow(ctx, change.order(), prepared, make)) return nullptr;
      return PutCopyInPlace(change, prepared);
    }
    case WorkStep::kAside:
      ChangeCopyInWindow(ctx, change.order(), static_cast<PreparedChange&>(**ctx.prepared), make);
      return nullptr;
    case WorkStep::kDone:
      return PutCopyInPlace(change, static_cast<PreparedChange&>(**ctx.prepared));
    case WorkStep::kReturns:
      break;
  }
  return nullptr;
}

WorkStep NextStepOf(CommandContext& ctx, keyspace::CollectionChange& change,
                    uint64_t microseconds) {
  constexpr uint64_t kBriefMicroseconds = 500;
  const memtable::Collection* object = change.view().object();
  if (object == nullptr || microseconds <= kBriefMicroseconds) return WorkStep::kHere;
  const auto stands = [object](const PreparedWork& work) {
    const auto& prepared = static_cast<const PreparedChange&>(work);
    return prepared.outcome == nullptr && IsUnchangedSince(*object, prepared.before);
  };
  const WorkStep step =
      NextStep(ctx, stands, [object] { return std::make_shared<PreparedChange>(*object); });
  if (step == WorkStep::kDone) {
    auto& prepared = static_cast<PreparedChange&>(**ctx.prepared);
    if (HasChangedCopy(prepared)) change.Edit().Swap(prepared.after);
  }
  return step;
}

}  // namespace holdfast::commands
