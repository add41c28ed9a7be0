// Reads the replies of a Redis to CLUSTER NODES and INFO. These are plain functions for any thread,
// and they trust no byte.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "engine/commands/network.h"
#include "holdfast/result.h"
#include "server/cluster/import/import_output.h"

namespace holdfast::cluster {

struct RedisNode {
  std::string id;
  commands::Endpoint endpoint;  // A node that has met no other one may have an empty host.
  std::string hostname = {};    // It is empty unless the node announces one.
  SlotSet slots = {};
  bool has_open_slots = false;  // Only a node's own line shows that it is moving a slot.
};

// Returns the nodes in the order of their IDs. It fails with kCorruption.
Result<std::vector<RedisNode>> ParseRedisNodes(std::string_view text);

}  // namespace holdfast::cluster
