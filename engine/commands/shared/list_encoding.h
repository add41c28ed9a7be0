// Which lists Redis 7.2 holds as a listpack and which as a quicklist, as OBJECT ENCODING says it.
// Lists alone go back to the small encoding: when something was taken from them and they are no
// longer than half of what it may have. (Redis also wants what is left to lie in one node of its
// quicklist, which depends on how that was filled.)
//
// Plain functions, under the lock of the list's key.
#pragma once

#include <span>
#include <string_view>

#include "engine/commands/context.h"
#include "engine/commands/spec/plan_context.h"
#include "memtable/tree/collection.h"
#include "memtable/types/listpack_size.h"

namespace holdfast::commands {

// Before elements come in. Without any: of a list that was made at once, afterwards.
void NoteGrowingList(const CommandContext& ctx, memtable::CollectionEditor& list,
                     std::span<const std::string_view> added);
// After elements went or were replaced.
void NoteShrunkList(const CommandContext& ctx, memtable::CollectionEditor& list);

// Plans call these to want what the two functions above read when this part of the list is left.
void WantForGrowingList(PlanContext& ctx, const memtable::ListPart& part);
void WantForShrunkList(PlanContext& ctx, const memtable::ListPart& part);

}  // namespace holdfast::commands
