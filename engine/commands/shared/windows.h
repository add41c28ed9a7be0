// These functions let a command search or change more of a collection than is worth loading.
//
// The plan of such a command asks for its pages if they fit, and otherwise sets `in_window`. The
// handler then does the same work as always, but on a private copy of the collection that has a
// window (memtable/tree/tree_window.h). It does so without its locks and on a thread that may
// block, except in a replay. If a read fails, the copy is discarded and the reply is only an error.
//
// A handler uses AnswerInWindow to read one collection, Sources (sources.h) to read several or to
// store a result, and ChangeItems or ChangeInWindow (long_change.h) to change one.
//
// All functions are called under the locks of the command's keys.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "engine/commands/context.h"
#include "engine/commands/prepared_work.h"
#include "engine/commands/spec/plan_context.h"
#include "memtable/tree/collection.h"
#include "memtable/tree/page_walk.h"
#include "memtable/tree/page_wants.h"

namespace holdfast::commands {

// ---- plans

// Wants the pages of the ranks if they fit, and otherwise leaves them to a window. Returns true if
// they are in memory.
bool WantOrUseWindow(PlanContext& plan, const memtable::RankRange& range,
                     memtable::WhichTree which = memtable::WhichTree::kFirst);
// Whether all cold pages of the collection take at most so many bytes.
bool AllPagesFit(const PlanContext& plan, uint64_t most_bytes);
// Returns true if so many scattered pages fit. Otherwise it leaves the command to a window.
bool FitOrUseWindow(PlanContext& plan, uint64_t pages);
// The plan of each set or sorted set of an intersection or a difference.
void PlanOperand(PlanContext& plan);

// ---- handlers

inline bool NeedsWindow(const CommandContext& ctx, const memtable::CollectionView& items) {
  return ctx.in_window && items.HasColdParts();
}

// The last thing done by a handler that has read its first key and NeedsWindow for it.
using WindowAnswer = std::function<void(ReplySink& reply, const memtable::CollectionView& items)>;
void AnswerInWindow(CommandContext& ctx, const WindowAnswer& answer);

// ---- what Sources and ChangeInWindow share

// The same as NextStep. Work in a window takes long, so it is tried only once while other clients
// may change the keys. After that the command runs as a step (PreparedWork::needs_step).
WorkStep NextStepInWindow(CommandContext& ctx,
                          const std::function<bool(const PreparedWork&)>& stands,
                          const std::function<std::shared_ptr<PreparedWork>()>& begin);
// Whether the command is a step, so that nobody else can change its keys between two of its runs.
inline bool RunsAsStep(const CommandContext& ctx) { return ctx.outbox != nullptr; }
// Whether a collection has not changed since the copy was made. Pages may have come and gone.
bool IsUnchangedSince(const memtable::Collection& now, const memtable::Collection& copy);
// Replies with the error of a failed read. The handler does not run again.
void FailInWindow(CommandContext& ctx, const Error& error);

}  // namespace holdfast::commands
