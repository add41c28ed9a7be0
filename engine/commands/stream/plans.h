// The plans of the stream commands (engine/commands/spec/plan_context.h); table.cc names them. Each
// asks for the pages that its handler, the logging of its effects and its `ready` function are
// going to touch.
#pragma once

#include "engine/commands/spec/plan_context.h"

namespace holdfast::commands {

// plans.cc
void PlanXAckDel(PlanContext& plan);
void PlanXAdd(PlanContext& plan);
void PlanXDel(PlanContext& plan);
void PlanXDelEx(PlanContext& plan);
void PlanXInfoConsumers(PlanContext& plan);
void PlanXInfoGroups(PlanContext& plan);
void PlanXInfoStream(PlanContext& plan);
void PlanXRange(PlanContext& plan);
void PlanXRead(PlanContext& plan);
void PlanXRevRange(PlanContext& plan);
void PlanXSetId(PlanContext& plan);
void PlanXTrim(PlanContext& plan);

// group_plans.cc
void PlanXAck(PlanContext& plan);
void PlanXAutoClaim(PlanContext& plan);
void PlanXClaim(PlanContext& plan);
void PlanXGroupCreate(PlanContext& plan);
void PlanXGroupCreateConsumer(PlanContext& plan);
void PlanXGroupDelConsumer(PlanContext& plan);
void PlanXGroupDestroy(PlanContext& plan);
void PlanXGroupSetId(PlanContext& plan);
void PlanXNack(PlanContext& plan);
void PlanXPending(PlanContext& plan);
void PlanXReadGroup(PlanContext& plan);

}  // namespace holdfast::commands
