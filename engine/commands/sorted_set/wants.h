// The pages that the operations of memtable/types/sorted_items.h touch. The plans of sorted sets
// and of geo commands are built from these functions, under the rules of
// memtable/tree/page_wants.h.
//
// Unless it says otherwise, a function returns true if all that it asked for is in memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "engine/commands/sorted_set/add_request.h"
#include "engine/commands/spec/plan_context.h"
#include "memtable/types/sorted_items.h"

namespace holdfast::commands::sorted_set {

// Wants what ScoreOf reads.
bool WantName(PlanContext& plan, std::string_view member);
// Wants what ItemsBefore reads. Returns its result, or nullopt if a page is missing.
std::optional<uint64_t> WantBound(PlanContext& plan, const memtable::SortedBound& bound);
// Wants what ForEachIn reads.
bool WantRange(PlanContext& plan, const memtable::PositionRange& range,
               memtable::ReadAhead ahead = memtable::ReadAhead::kNone);

// Wants what ZADD touches. The member of scores[i] is args[first_member + i * stride].
void WantAdditions(PlanContext& plan, const AddOptions& options, std::span<const double> scores,
                   size_t first_member, size_t stride);
// Wants what ScoreOf and EraseMember touch for one member after the other.
void WantRemovals(PlanContext& plan, std::span<const std::string_view> members);
// Wants what EraseRange touches. It wants nothing for the whole set, whose key is deleted instead.
// Returns true if members are to be erased and can be read; their names may still be missing.
bool WantErasure(PlanContext& plan, const memtable::PositionRange& range,
                 memtable::ReadAhead ahead = memtable::ReadAhead::kNone);
// Wants what a pop of up to `count` members touches, and reads ahead for the next pops.
void WantPop(PlanContext& plan, uint64_t count, bool highest);

}  // namespace holdfast::commands::sorted_set
