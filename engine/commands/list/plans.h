// The plans of the list family, which table.cc names. Each runs under the lock of its key, as
// engine/commands/spec/plan_context.h describes, and cannot fail.
#pragma once

#include "engine/commands/spec/plan_context.h"

namespace holdfast::commands {

void PlanLPush(PlanContext& ctx);  // This is also the plan of LPUSHX.
void PlanRPush(PlanContext& ctx);  // This is also the plan of RPUSHX.

void PlanLPop(PlanContext& ctx);
void PlanRPop(PlanContext& ctx);
void PlanBLPop(PlanContext& ctx);
void PlanBRPop(PlanContext& ctx);
void PlanLMPop(PlanContext& ctx);
void PlanBLMPop(PlanContext& ctx);

void PlanLMove(PlanContext& ctx);      // This is also the plan of BLMOVE.
void PlanRPopLPush(PlanContext& ctx);  // This is also the plan of BRPOPLPUSH.

void PlanLIndex(PlanContext& ctx);
void PlanLRange(PlanContext& ctx);
void PlanLSet(PlanContext& ctx);
void PlanLTrim(PlanContext& ctx);

void PlanLPos(PlanContext& ctx);
void PlanLInsert(PlanContext& ctx);
void PlanLRem(PlanContext& ctx);

}  // namespace holdfast::commands
