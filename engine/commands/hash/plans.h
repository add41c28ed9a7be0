// The plans of the hash family, which table.cc names. Each runs under the lock of its key, as
// engine/commands/spec/plan_context.h describes, and cannot fail.
#pragma once

#include "engine/commands/spec/plan_context.h"

namespace holdfast::commands {

void PlanHGet(PlanContext& ctx);  // This is also the plan of HMGET, HEXISTS and HSTRLEN.
void PlanHTtl(PlanContext& ctx);  // This is also the plan of HPTTL and of both HEXPIRETIME forms.
void PlanHRandField(PlanContext& ctx);
void PlanHScan(PlanContext& ctx);

void PlanHSet(PlanContext& ctx);     // This is also the plan of HMSET.
void PlanHIncrBy(PlanContext& ctx);  // This is also the plan of HINCRBYFLOAT and HSETNX.
void PlanHDel(PlanContext& ctx);
void PlanHGetDel(PlanContext& ctx);
void PlanHGetEx(PlanContext& ctx);
void PlanHSetEx(PlanContext& ctx);

void PlanHExpire(PlanContext& ctx);
void PlanHPExpire(PlanContext& ctx);
void PlanHExpireAt(PlanContext& ctx);
void PlanHPExpireAt(PlanContext& ctx);
void PlanHPersist(PlanContext& ctx);

}  // namespace holdfast::commands
