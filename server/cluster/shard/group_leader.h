// A GroupLeader does all sharding work of a group's leader during one term (sharding-design.md). It
// has no threads or sockets, so the simulation runs it unchanged.
//
// One thread calls StepMap, another one calls StepData, and any thread may call the other methods.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "engine/commands/cluster_node.h"
#include "engine/config/config.h"
#include "holdfast/clock.h"
#include "holdfast/logger.h"
#include "holdfast/result.h"
#include "server/cluster/shard/group_caller.h"
#include "server/cluster/shard/map_store.h"
#include "server/cluster/shard/move_store.h"
#include "server/cluster/shard/settings_store.h"

namespace holdfast::cluster {

// These outlive the GroupLeader.
struct GroupLeaderParts {
  MapStore* maps = nullptr;
  MoveStore* moves = nullptr;
  SettingsStore* settings = nullptr;  // It may be null.
  GroupCaller* caller = nullptr;
  const config::Config* config = nullptr;
  Clock* clock = nullptr;
  Logger* logger = nullptr;  // It may be null.
  // Returns the own group's cluster ID, level, term and members.
  std::function<commands::ClusterView()> view;
  // These make the threads call StepMap and StepData soon. They remain callable for as long as a
  // copy of them exists.
  std::function<void()> wake_map;
  std::function<void()> wake_data;
};

class GroupLeader {
 public:
  static std::unique_ptr<GroupLeader> Create(GroupLeaderParts parts);
  virtual ~GroupLeader() = default;

  // Each of these does a bounded piece of work, and returns the time of the monotonic clock, in
  // milliseconds, by which it has to be called again. Only StepData waits for the disk.
  virtual int64_t StepMap() = 0;
  virtual int64_t StepData() = 0;
  // Answers a request of another group or of the operator. See ShardingNode::Serve.
  virtual Result<std::string> Serve(std::span<const std::string_view> request) = 0;
  // A flush waits for the group's move, so the root is asked to cancel that (M10).
  virtual void CancelOwnMove() = 0;
};

}  // namespace holdfast::cluster
