// What a replay is about to need of the cold tier, where every key of the checkpoint is after a
// start: read for a stretch of the log at a time, in the order of the tier's keys. Each command
// would read its own key, at ten times the cost.
//
// Belongs to one worker, whose shards nobody else changes. Whatever is not brought here, the
// command asks for itself: nothing depends on it but time.
#pragma once

#include <deque>
#include <optional>
#include <vector>

#include "engine/keyspace/keyspace.h"
#include "engine/persistence/replay/replay_item.h"
#include "engine/tier/ordered_loads.h"

namespace holdfast {

class Execution;

class ReplayAhead {
 public:
  // Of a store without a tier it does nothing.
  explicit ReplayAhead(Execution& execution);

  void Load(const std::deque<ReplayShare>& shares);

 private:
  bool LookForCold();
  void Collect(const ReplayShare& share);
  bool LoadOfShard(size_t first, size_t end);

  Core& core_;
  std::optional<OrderedLoads> loads_;
  std::vector<bool> cold_;                   // of each shard: some of its keys are
  std::vector<keyspace::KeyHandle> wanted_;  // each once, in the tier's order
};

}  // namespace holdfast
