// Tracks whether OBJECT ENCODING calls a list listpack or quicklist, as in Redis 7.2. Only lists
// return to the small encoding. They do so when a removal leaves them at no more than half of its
// limit. (Redis also requires the rest to be in one quicklist node, which depends on how the list
// was filled.)
//
// These plain functions are called under the lock of the list's key.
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
