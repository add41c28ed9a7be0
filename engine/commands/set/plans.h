// The plans of the set family, which table.cc names. Each runs under the lock of its key, as
// engine/commands/spec/plan_context.h describes, and cannot fail.
#pragma once

#include "engine/commands/spec/plan_context.h"

namespace holdfast::commands {

void PlanSIsMember(PlanContext& ctx);  // This is also the plan of SMISMEMBER.
void PlanSRandMember(PlanContext& ctx);
void PlanSScan(PlanContext& ctx);

void PlanSAdd(PlanContext& ctx);
void PlanSRem(PlanContext& ctx);
void PlanSMove(PlanContext& ctx);
void PlanSPop(PlanContext& ctx);

}  // namespace holdfast::commands
