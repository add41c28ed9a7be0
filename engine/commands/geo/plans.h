// The plans of the geo family, which table.cc names. Each asks for the pages of a partly cold
// sorted set that its handler is going to touch, as engine/commands/spec/plan_context.h describes.
#pragma once

#include "engine/commands/spec/plan_context.h"

namespace holdfast::commands {

void PlanGeoAdd(PlanContext& plan);
void PlanGeoDist(PlanContext& plan);
void PlanGeoPos(PlanContext& plan);  // GEOHASH uses it too.
void PlanGeoRadius(PlanContext& plan);
void PlanGeoRadiusByMember(PlanContext& plan);
void PlanGeoRadiusByMemberRo(PlanContext& plan);
void PlanGeoRadiusRo(PlanContext& plan);
void PlanGeoSearch(PlanContext& plan);
void PlanGeoSearchStore(PlanContext& plan);

}  // namespace holdfast::commands
