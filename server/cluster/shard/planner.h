// Computes the desired owners of a map's shards (M3). These are plain functions for any thread.
// They change only the map that they are given, and an error is a sentence for the operator.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/commands/slot_map.h"
#include "holdfast/result.h"

namespace holdfast::cluster {

// The shards that one group owns and that are wanted in another.
struct ShardRoute {
  std::string source;
  std::string target;
  commands::ShardSet shards;
};

std::vector<ShardRoute> FindRoutes(const commands::SlotMap& map);

// Each of these also drops the open moves that no longer lead where their shards are wanted.
// Gives each group its share by weight, and moves as few shards as possible. Each of `weights` has
// the form NAME=WEIGHT.
Status PlanRebalance(commands::SlotMap& map, std::span<const std::string_view> weights);
// Sets the group's weight to 0, and deals only its shards to the others.
Status PlanDrain(commands::SlotMap& map, std::string_view name);
Status PlanMove(commands::SlotMap& map, std::string_view slots, std::string_view name);
void PlanCancellation(commands::SlotMap& map);
Status PlanRemoval(commands::SlotMap& map, std::string_view name);

// Fails unless the map has a group of this name, which may be any text.
Status CheckGroupExists(const commands::SlotMap& map, std::string_view name);
Status CheckGroupName(std::string_view name);

}  // namespace holdfast::cluster
