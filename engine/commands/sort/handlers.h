// The handlers of SORT and SORT_RO, and the functions that inspect their arguments for the table.
#pragma once

#include "engine/commands/context.h"
#include "engine/commands/spec/plan_context.h"

namespace holdfast::commands {

// sort.cc
void Sort(CommandContext& ctx);
void SortRo(CommandContext& ctx);

// request.cc
// Of a hash that a pattern names, only the pages of the patterns' fields are needed.
void PlanSort(PlanContext& plan);
// Where a pattern names keys by the elements all shards are locked, else those of the key specs.
Locking LockingOfSort(std::span<const std::string_view> args);
// Whether a pattern may name keys whose slot differs from that of the sorted key.
bool SortMayLeaveSlot(std::span<const std::string_view> args);
// Where the key stands that STORE names; 0: nowhere.
size_t TargetOfSort(std::span<const std::string_view> args);

}  // namespace holdfast::commands
