// The plans of the sorted set family, which table.cc names. Each asks for the pages of a partly
// cold sorted set that its handler is going to touch, as engine/commands/spec/plan_context.h
// describes.
#pragma once

#include "engine/commands/spec/plan_context.h"

namespace holdfast::commands {

void PlanBZPopMax(PlanContext& plan);
void PlanBZPopMin(PlanContext& plan);
void PlanZAdd(PlanContext& plan);
void PlanZCount(PlanContext& plan);
void PlanZIncrBy(PlanContext& plan);
void PlanZLexCount(PlanContext& plan);
void PlanZMPop(PlanContext& plan);
void PlanBZMPop(PlanContext& plan);
void PlanZPopMax(PlanContext& plan);
void PlanZPopMin(PlanContext& plan);
void PlanZRandMember(PlanContext& plan);
void PlanZRange(PlanContext& plan);
void PlanZRangeByLex(PlanContext& plan);
void PlanZRangeByScore(PlanContext& plan);
void PlanZRangeStore(PlanContext& plan);
void PlanZRank(PlanContext& plan);  // ZREVRANK uses it too.
void PlanZRem(PlanContext& plan);
void PlanZRemRangeByLex(PlanContext& plan);
void PlanZRemRangeByRank(PlanContext& plan);
void PlanZRemRangeByScore(PlanContext& plan);
void PlanZRevRange(PlanContext& plan);
void PlanZRevRangeByLex(PlanContext& plan);
void PlanZRevRangeByScore(PlanContext& plan);
void PlanZScan(PlanContext& plan);
void PlanZScore(PlanContext& plan);  // ZMSCORE uses it too.

}  // namespace holdfast::commands
